// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/entry.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/value.hpp>

#include "kv/engines/dynamo/additions.hpp"
#include "kv/engines/operation.hpp"

namespace kv {

using coterie::causality::hybrid_timestamp;
using coterie::replication::write_stamp;
using kind = entry_update::kind;

namespace {

/// The last timestamp of a millisecond; one that no clock reaches, where there is none.
hybrid_timestamp end_of(std::int64_t ms) {
    const auto last =
        hybrid_timestamp::compose(coterie::sys_milliseconds(std::chrono::milliseconds(ms)), 0xFFFF);
    if (last.has_value()) return *last;
    return hybrid_timestamp::from_word(ms < 0 ? 0 : std::numeric_limits<std::uint64_t>::max());
}

hybrid_timestamp after(hybrid_timestamp t) {
    return hybrid_timestamp::from_word(t.word() == ~std::uint64_t{0} ? t.word() : t.word() + 1);
}

std::optional<std::int64_t> number_of(const std::optional<std::string>& text) {
    return text.has_value() ? parse_integer(*text) : 0;
}

}  // namespace

std::size_t entry::content_bytes() const {
    std::size_t sum = base_.text.has_value() ? base_.text->size() : 0;
    for (const std::string& m : members()) sum += m.size();
    return sum;
}

std::size_t entry::estimated_bytes() const {
    const std::size_t text_bytes = base_.text.has_value() ? base_.text->size() : 0;
    if (added_.empty()) return text_bytes;
    constexpr std::size_t most_counted = 256;
    std::size_t bytes = 0, counted = 0;
    for (const std::string& m : members()) {
        bytes += sizeof m + m.size();
        if (++counted < most_counted) continue;
        bytes = bytes / counted * members().size();
        break;
    }
    return text_bytes + bytes;
}

std::optional<std::int64_t> entry::number() const {
    const auto first = number_of(base_.text);
    if (!first.has_value()) return std::nullopt;
    return added_->number.plus(*first);
}

std::string entry::text() const {
    if (has_number())
        if (const auto n = number()) return std::to_string(*n);
    return base_.text.value_or(std::string());
}

entry_update entry::change(kind what, std::int64_t now) const {
    entry_update u{.what = what};
    if (has_ended(now)) {
        // The deadline may be before the SET, where their nodes' clocks differ.
        u.base.since.time = std::max(end_of(deadline()), after(base_.since.time));
        return u;
    }
    u.base = base_;
    u.ends = deadline_;
    u.is_new = needs_state(u) && deadline() != 0 && type() == entry_type::none;
    return u;
}

std::optional<entry> entry::apply(const update& u, const write_stamp& s) {
    entry delta;
    if (u.what == kind::replace) {
        delta.base_ = {.since = s, .text = u.base.text};
        delta.changed_ = s.time;
        if (u.number != 0) (void)delta.deadline_.assign_at(s.writer, s.time, u.number);
        merge(delta);
        return delta;
    }
    // What the client's node has seen may be new here.
    delta.base_ = u.base;
    delta.deadline_ = u.ends;
    delta.changed_ = u.base.since.time;
    if (u.ends.has_value()) delta.changed_ = std::max(delta.changed_, *u.ends.assigned_at());
    // A node whose clock is far ahead takes a key to have ended that has not.
    if (needs_state(u) && delta.changed_.word() >> 16 > (s.time.word() >> 16) + 1000)
        return std::nullopt;
    merge(delta);
    // And what is here may be new to others.
    delta.base_ = base_;
    delta.deadline_ = deadline_;
    delta.changed_ = std::max(s.time, after(changed_));
    switch (u.what) {
        case kind::expire:
            delta.deadline_ = deadline_.assign_at(s.writer, delta.changed_, u.number);
            break;
        case kind::add: {
            const auto n = number();
            std::int64_t sum = 0;
            if (!members().empty() || !n.has_value() || __builtin_add_overflow(*n, u.number, &sum))
                return std::nullopt;
            const auto count = [&](std::int64_t by) {
                const auto made =
                    added_.change([&](additions& all) { return all.number.add(s.writer, by); });
                if (!made.has_value()) return false;
                delta.added_.change([&](additions& all) { all.number.merge(*made); });
                return true;
            };
            if (!count(u.number)) return std::nullopt;
            // A key to which 0 was added is there.
            if (is_deleted() && !(count(1) && count(-1))) return std::nullopt;
            break;
        }
        case kind::insert:
            if (type() == entry_type::text) return std::nullopt;
            for (const std::string& m : u.members) {
                const auto made =
                    added_.change([&](additions& all) { return all.members.add(s.writer, m); });
                if (!made.has_value()) return std::nullopt;
                delta.added_.change([&](additions& all) { all.members.merge(*made); });
            }
            break;
        case kind::remove:
            if (base_.text.has_value()) break;
            delta.added_.change([&](additions& news) {
                news.members = added_.change(
                    [&](additions& all) { return all.members.remove_observed(u.removed); });
            });
            break;
        case kind::replace: break;
    }
    if (u.is_new && needs_state(u) && u.ends.has_value()) {
        // That deadline goes, and none that came after it.
        (void)deadline_.assign_at(s.writer, after(*u.ends.assigned_at()), 0);
        delta.deadline_ = deadline_;
    }
    changed_ = delta.changed_;
    return delta;
}

void entry::merge(const entry& other) {
    changed_ = std::max(changed_, other.changed_);
    if (other.base_ < base_) return;
    if (base_ < other.base_) {
        base_ = other.base_;
        added_ = other.added_;
        deadline_ = other.deadline_;
        return;
    }
    if (added_.empty())
        added_ = other.added_;
    else if (!other.added_.empty())
        added_.change([&](additions& all) {
            all.number.merge(other.added_->number);
            all.members.merge(other.members());
        });
    deadline_.merge(other.deadline_);
}

bool entry::is_deleted_before(hybrid_timestamp time) const {
    if (!(changed_ < time)) return false;
    return is_deleted() || (deadline() != 0 && end_of(deadline()) < time);
}

// No two generations and no two deadlines have the same stamp. So a text needs not be read.
std::uint64_t entry::fingerprint(const coterie::hash_key& key) const {
    if (changed_ == hybrid_timestamp()) return 0;
    const write_stamp& s = base_.since;
    const write_stamp ends = deadline_.has_value()
                                 ? write_stamp{*deadline_.assigned_at(), *deadline_.assigned_by()}
                                 : write_stamp();
    const std::uint64_t stamps = hash_of(key, changed_, s.time, s.writer, ends.time, ends.writer);
    if (added_.empty()) return stamps;
    return added_.fingerprint(key, stamps);
}

bool operator<=(const entry& a, const entry& b) {
    if (!(a.changed_ <= b.changed_) || b.base_ < a.base_) return false;
    if (a.base_ < b.base_) return true;
    return a.deadline_ <= b.deadline_ &&
           (a.added_.empty() ||
            (a.added_->number <= b.added_->number && a.members() <= b.members()));
}

/// Whether it is a state that changes lead to.
bool entry::is_consistent() const {
    if (changed_ < base_.since.time) return false;
    if (deadline_.has_value() && changed_ < *deadline_.assigned_at()) return false;
    if (changed_ == hybrid_timestamp() && !(*this == entry())) return false;
    if (!base_.text.has_value()) return true;
    return members() == set() && (!has_number() || number_of(base_.text).has_value());
}

namespace {

void encode_generation(coterie::writer& w, const generation& g) {
    encode_to(w, g.since.time);
    encode_to(w, g.since.writer);
    encode_to(w, g.text);
}
generation decode_generation(coterie::reader& r) {
    generation g;
    g.since.time = r.value<hybrid_timestamp>();
    g.since.writer = r.value<coterie::causality::replica_id>();
    g.text = r.value<std::optional<std::string>>();
    return g;
}

}  // namespace

}  // namespace kv

namespace coterie::inline v0 {

void codec<kv::entry_update>::encode(writer& w, const kv::entry_update& u) {
    w.fixed(static_cast<std::uint8_t>(u.what));
    kv::encode_generation(w, u.base);
    encode_to(w, u.ends);
    w.boolean(u.is_new);
    w.svarint(u.number);
    encode_to(w, u.members);
    encode_to(w, u.removed);
}

std::expected<kv::entry_update, decode_error> codec<kv::entry_update>::decode(reader& r) {
    kv::entry_update u;
    const auto what = r.fixed<std::uint8_t>();
    if (what > static_cast<std::uint8_t>(kv::kind::remove))
        return r.fail(decode_errc::invalid_value);
    u.what = static_cast<kv::kind>(what);
    u.base = kv::decode_generation(r);
    u.ends = r.value<kv::deadline_register>();
    u.is_new = r.boolean();
    u.number = r.svarint();
    u.members = r.value<std::vector<std::string>>();
    u.removed = r.value<kv::entry_update::removals>();
    return r.result(std::move(u));
}

void codec<kv::entry>::encode(writer& w, const kv::entry& e) {
    encode_to(w, e.changed_);
    kv::encode_generation(w, e.base_);
    encode_to(w, e.deadline_);
    w.boolean(!e.added_.empty());
    if (!e.added_.empty()) e.added_.encode(w);
}

std::expected<kv::entry, decode_error> codec<kv::entry>::decode(reader& r) {
    kv::entry e;
    e.changed_ = r.value<causality::hybrid_timestamp>();
    e.base_ = kv::decode_generation(r);
    e.deadline_ = r.value<kv::deadline_register>();
    if (r.boolean()) {
        e.added_ = kv::some_additions::decode(r);
        if (r.ok() && e.added_.empty()) return r.fail(decode_errc::invalid_value);
    }
    if (r.ok() && !e.is_consistent()) return r.fail(decode_errc::invalid_value);
    return r.result(std::move(e));
}

}  // namespace coterie::inline v0
