// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/memory_table.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/wire.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/raft/key_table.hpp"
#include "kv/engines/raft/keys_digest.hpp"
#include "kv/engines/raft/scan_order.hpp"
#include "kv/engines/raft/shared_index.hpp"

namespace kv {

namespace {

/// Returns a number that sorts as the times do.
std::uint64_t rank_of_time(std::int64_t time) {
    return static_cast<std::uint64_t>(time) ^ std::uint64_t{1} << 63;
}

/// Returns the first bytes of a key as numbers that sort alike.
std::array<std::uint64_t, 3> prefix_of_key(std::string_view key) {
    std::array<std::uint64_t, 3> prefix{};
    std::memcpy(prefix.data(), key.data(), std::min(key.size(), sizeof prefix));
    if constexpr (std::endian::native == std::endian::little)
        for (std::uint64_t& word : prefix) word = std::byteswap(word);
    return prefix;
}

}  // namespace

std::int64_t decode_time(coterie::reader& r) {
    constexpr std::int64_t most = std::int64_t{1} << 60;
    const std::int64_t time = r.svarint();
    if (-most <= time && time <= most) return time;
    (void)r.fail(coterie::decode_errc::invalid_value);
    return 0;
}

// The lengths, the flag and an absent deadline take a byte or two each, and a deadline of our time six.
std::size_t memory_table::entry::encoded_size() const {
    const std::size_t member_bytes = set.has_value() ? set.read().bytes : 0;
    return key.size() + text.size() + member_bytes + (deadline == 0 ? 5 : 10);
}

const shared_index<memory_table::name>& memory_table::entry::members() const {
    static const shared_index<name> none;
    return set.has_value() ? set.read().members : none;
}

memory_table::member_set& memory_table::entry::edit_set() {
    if (!set.has_value()) set = decltype(set)(member_set());
    return set.edit();
}

// --- reads ---

std::size_t memory_table::size() const {
    return entries_.size() - deadlines_.count_below(rank_of_time(time_) + 1);
}

const memory_table::entry* memory_table::find_live(std::string_view key) const {
    const entry* const found = entries_.find(scan_position(key), key);
    return found != nullptr && is_live(*found) ? found : nullptr;
}

std::optional<key_value> memory_table::find(std::string_view key) const {
    if (const entry* const found = find_live(key)) return found->value();
    return std::nullopt;
}

void memory_table::prefetch(std::span<const std::uint64_t> positions) const {
    entries_.prefetch(positions, [](const entry& e) {
        constexpr std::size_t text_bytes = 128;  // The processor notices a longer read by itself.
        coterie::detail::prefetch(e.key.data());
        prefetch_all(std::span(e.text).first(std::min(e.text.size(), text_bytes)));
    });
}

bool memory_table::has_deadline_by(std::int64_t time) const {
    return !deadlines_.empty() && deadlines_.front().rank <= rank_of_time(time);
}

bool memory_table::has_ended(std::string_view key, std::int64_t now) const {
    if (!has_deadline_by(now)) return false;
    const entry* const found = find_live(key);
    return found != nullptr && found->deadline != 0 && found->deadline <= now;
}

key_page memory_table::scan(std::uint64_t cursor, std::size_t count) const {
    key_page page;
    std::size_t bytes = 0;
    entries_.visit_from(cursor, [&](std::uint64_t position, const entry& e) {
        // No cursor lies between two keys of one position, so they share a page.
        if ((page.keys.size() >= count || bytes >= scan_page_bytes) && position != cursor) {
            page.cursor = position;
            return false;
        }
        if (is_live(e)) page.keys.push_back({e.key, !e.members().empty()});
        cursor = position;
        bytes += e.key.size();
        return true;
    });
    return page;
}

bool memory_table::contains(std::string_view key, const std::string& member) const {
    const entry* const set = find_live(key);
    return set != nullptr && set->members().find(0, member) != nullptr;
}

void memory_table::each_member(std::string_view key, member_visitor visit) const {
    if (const entry* const set = find_live(key))
        set->members().visit_from(
            0, [&](std::uint64_t /*rank*/, const name& member) { return visit(member.key); });
}

// --- writes ---

// All changes of a key come here, so that its deadline and its size follow. One that has expired begins anew.
template <class Change>
void memory_table::change(const std::string& key, Change apply) {
    const auto [e, is_new] = entries_.find_or_add(scan_position(key), key);
    const std::int64_t deadline = e.deadline;
    if (!is_new) bytes_ -= e.encoded_size();
    if (!is_live(e)) e = {.key = key, .text = {}, .set = {}};
    apply(e);
    bytes_ += e.encoded_size();
    ++writes_;
    if (e.deadline == deadline) return;
    if (deadline != 0) deadlines_.erase(rank_of_time(deadline), key);
    if (e.deadline != 0) deadlines_.find_or_add(rank_of_time(e.deadline), key);
}

void memory_table::set_text(const std::string& key, const std::string& text,
                            std::optional<std::int64_t> deadline) {
    change(key, [&](entry& e) {
        e.text = text;
        e.set = {};
        e.deadline = deadline.value_or(e.deadline);
    });
}

void memory_table::set_deadline(const std::string& key, std::int64_t deadline) {
    change(key, [&](entry& e) { e.deadline = deadline; });
}

bool memory_table::erase(const std::string& key) {
    const std::uint64_t position = scan_position(key);
    const entry* const found = entries_.find(position, key);
    if (found == nullptr) return false;
    const bool was_live = is_live(*found);
    bytes_ -= found->encoded_size();
    if (found->deadline != 0) deadlines_.erase(rank_of_time(found->deadline), key);
    entries_.erase(position, key);
    return was_live;
}

std::size_t memory_table::change_set(const std::string& key, std::span<const std::string> members,
                                     bool inserts) {
    std::size_t changed = 0;
    bool is_empty = false;
    change(key, [&](entry& e) {
        member_set& set = e.edit_set();
        std::size_t bytes = 0;
        for (const std::string& member : members) {
            const bool is_change =
                inserts ? set.members.find_or_add(0, member).second : set.members.erase(0, member);
            if (!is_change) continue;
            ++changed;
            bytes += member.size() + 1;
        }
        set.bytes = inserts ? set.bytes + bytes : set.bytes - bytes;
        is_empty = e.members().empty();
    });
    if (is_empty) erase(key);
    return changed;
}

void memory_table::pass_time(std::int64_t now) { time_ = std::max(time_, now); }

void memory_table::end_batch() {
    for (std::size_t left = most_deleted_after(writes_); left > 0 && has_deadline_by(time_);
         --left) {
        const shared_value<name> expired = deadlines_.front().item;  // It outlives its slot.
        erase(expired.read().key);
    }
    writes_ = 0;
}

// --- all keys ---

void memory_table::copy_to(key_table& other) const {
    other.pass_time(time_);
    for (const entry* const e : sorted_by_key()) {
        if (e->members().empty()) {
            other.set_text(e->key, e->text, e->deadline);
            continue;
        }
        std::vector<std::string> members;
        e->members().for_each([&](const name& member) { members.push_back(member.key); });
        other.change_set(e->key, members, true);
        other.set_deadline(e->key, e->deadline);
    }
    other.end_batch();
}

std::uint64_t memory_table::digest() const {
    std::uint64_t sum = digest_of_time(time_);
    entries_.for_each([&](const entry& e) {
        if (!is_live(e)) return;
        const std::uint64_t salt = salt_of_key(e.key);
        sum += digest_of_value(salt, e.value());
        e.members().for_each(
            [&](const name& member) { sum += digest_of_member(salt, member.key); });
    });
    return sum;
}

// The prefixes lie side by side, while each key would be a cache miss.
std::vector<const memory_table::entry*> memory_table::sorted_by_key() const {
    std::vector<std::pair<std::array<std::uint64_t, 3>, const entry*>> live;
    live.reserve(entries_.size());
    entries_.for_each([&](const entry& e) {
        if (is_live(e)) live.emplace_back(prefix_of_key(e.key), &e);
    });
    std::ranges::sort(live, [](const auto& a, const auto& b) {
        const auto order = a.first <=> b.first;
        return order != 0 ? order < 0 : a.second->key < b.second->key;
    });
    std::vector<const entry*> sorted;
    sorted.reserve(live.size());
    for (const auto& [prefix, e] : live) sorted.push_back(e);
    return sorted;
}

}  // namespace kv

namespace coterie::inline v0 {

void codec<kv::memory_table>::encode(writer& w, const kv::memory_table& k) {
    const auto sorted = k.sorted_by_key();
    w.svarint(k.time_);
    w.varint(sorted.size());
    for (std::size_t i = 0; i < sorted.size(); ++i) {
        // Entries lie all over the heap. Their strings can be fetched only after the entries themselves.
        constexpr std::size_t ahead = 8;
        if (i + 2 * ahead < sorted.size()) {
            detail::prefetch(sorted[i + 2 * ahead]);
            detail::prefetch(&sorted[i + 2 * ahead]->set);
            detail::prefetch(sorted[i + ahead]->key.data());
            detail::prefetch(sorted[i + ahead]->text.data());
        }
        const kv::memory_table::entry& e = *sorted[i];
        w.string(e.key);
        w.svarint(e.deadline);
        w.boolean(!e.members().empty());
        if (e.members().empty()) {
            w.string(e.text);
            continue;
        }
        w.varint(e.members().size());
        e.members().for_each([&](const auto& member) { w.string(member.key); });
    }
}

std::expected<kv::memory_table, decode_error> codec<kv::memory_table>::decode(reader& r,
                                                                              bool keeps_keys) {
    using kv::memory_table;
    memory_table k;
    // Whether a text follows the one before it: each state has one encoding.
    std::string_view last;
    const auto next = [&](bool is_first) {
        const std::string_view text = r.string();
        if (!is_first && text <= last) (void)r.fail(decode_errc::invalid_value);
        last = text;
        return std::string(r.count_memory(text.size() + 1, 1) ? text : std::string_view());
    };
    k.time_ = kv::decode_time(r);
    std::vector<kv::shared_index<memory_table::entry>::slot> entries;
    std::vector<kv::shared_index<memory_table::name>::slot> deadlines;
    const std::size_t count = r.count(4);
    for (std::size_t i = 0; i < count && r.ok(); ++i) {
        memory_table::entry e;
        e.key = next(i == 0);
        const std::string_view last_key = last;
        e.deadline = r.svarint();
        if (!k.is_live(e)) (void)r.fail(decode_errc::invalid_value);
        if (!r.ok() || !r.count_memory(e.deadline == 0 ? 1 : 2, sizeof e + 3 * sizeof(void*)))
            break;
        if (r.boolean()) {
            const std::size_t size = r.count();
            if (size == 0) (void)r.fail(decode_errc::invalid_value);
            if (!r.count_memory(size, sizeof(std::string) + 4 * sizeof(void*))) break;
            for (std::size_t n = 0; n < size && r.ok(); ++n) {
                const std::string member = next(n == 0);
                if (!keeps_keys) continue;
                memory_table::member_set& set = e.edit_set();
                set.members.find_or_add(0, member);
                set.bytes += member.size() + 1;
            }
        } else {
            e.text = r.value<std::string>();
        }
        last = last_key;
        if (!keeps_keys) continue;
        k.bytes_ += e.encoded_size();
        if (e.deadline != 0)
            deadlines.push_back(
                {kv::rank_of_time(e.deadline), kv::shared_value(memory_table::name{e.key})});
        const std::uint64_t position = kv::scan_position(e.key);
        entries.push_back({position, kv::shared_value(std::move(e))});
    }
    k.entries_ = decltype(k.entries_)(std::move(entries));
    k.deadlines_ = decltype(k.deadlines_)(std::move(deadlines));
    return r.result(std::move(k));
}

}  // namespace coterie::inline v0
