// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/memory_table.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/wire.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/raft/key_table.hpp"
#include "kv/engines/raft/keys_digest.hpp"

namespace kv {

std::int64_t decode_time(coterie::reader& r) {
    constexpr std::int64_t most = std::int64_t{1} << 60;
    const std::int64_t time = r.svarint();
    if (-most <= time && time <= most) return time;
    (void)r.fail(coterie::decode_errc::invalid_value);
    return 0;
}

memory_table::memory_table(const memory_table& other)
    : key_table(other), entries_(other.entries_), deadlines_(other.deadlines_), time_(other.time_) {
    for (const auto& [key, e] : entries_) order_.insert(key);
}

std::optional<key_value> memory_table::find(std::string_view key) const {
    const auto at = entries_.find(key);
    if (at == entries_.end()) return std::nullopt;
    const auto& [value, deadline] = at->second;
    if (const set* const members = std::get_if<set>(&value))
        return key_value{deadline, members->size(), {}};
    return key_value{deadline, 0, std::get<std::string>(value)};
}

bool memory_table::has_ended(std::string_view key, std::int64_t now) const {
    if (deadlines_.empty() || deadlines_.begin()->first > now) return false;
    const auto at = entries_.find(key);
    return at != entries_.end() && at->second.deadline != 0 && at->second.deadline <= now;
}

key_page memory_table::scan(std::uint64_t cursor, std::size_t count) const {
    key_page page;
    page.cursor = order_.list(cursor, count, [&](std::string_view key) {
        page.keys.push_back(
            {std::string(key), std::holds_alternative<set>(entries_.find(key)->second.value)});
    });
    return page;
}

bool memory_table::contains(std::string_view key, const std::string& member) const {
    return std::get<set>(entries_.find(key)->second.value).contains(member);
}

void memory_table::each_member(std::string_view key, member_visitor visit) const {
    for (const std::string& member : std::get<set>(entries_.find(key)->second.value))
        if (!visit(member)) return;
}

void memory_table::set_text(const std::string& key, const std::string& text,
                            std::optional<std::int64_t> deadline) {
    const auto at = find_or_add(key);
    at->second.value = text;
    if (deadline.has_value()) set_deadline(at, *deadline);
    pass_time(time_);  // The key may have ended already.
}

void memory_table::set_deadline(const std::string& key, std::int64_t deadline) {
    set_deadline(entries_.find(key), deadline);
    pass_time(time_);
}

bool memory_table::erase(const std::string& key) {
    const auto at = entries_.find(key);
    if (at == entries_.end()) return false;
    erase(at);
    return true;
}

std::size_t memory_table::change_set(const std::string& key, std::span<const std::string> members,
                                     bool inserts) {
    const auto at = find_or_add(key);
    if (!std::holds_alternative<set>(at->second.value)) at->second.value = set();
    set& all = std::get<set>(at->second.value);
    std::size_t changed = 0;
    for (const std::string& m : members)
        changed += inserts ? static_cast<std::size_t>(all.insert(m).second) : all.erase(m);
    if (all.empty()) erase(at);
    return changed;
}

void memory_table::pass_time(std::int64_t now) {
    time_ = std::max(time_, now);
    while (!deadlines_.empty() && deadlines_.begin()->first <= time_)
        erase(entries_.find(deadlines_.begin()->second));
}

void memory_table::copy_to(key_table& other) const {
    other.pass_time(time_);
    for (const auto& [key, e] : entries_) {
        if (const set* const members = std::get_if<set>(&e.value)) {
            other.change_set(key, std::vector(members->begin(), members->end()), true);
            other.set_deadline(key, e.deadline);
        } else {
            other.set_text(key, std::get<std::string>(e.value), e.deadline);
        }
    }
    other.end_batch();
}

std::uint64_t memory_table::digest() const {
    std::uint64_t sum = digest_of_time(time_);
    for (const auto& [key, e] : entries_) {
        const std::uint64_t salt = salt_of_key(key);
        if (const set* const members = std::get_if<set>(&e.value)) {
            sum += digest_of_value(salt, {e.deadline, members->size(), {}});
            for (const std::string& member : *members) sum += digest_of_member(salt, member);
        } else {
            sum += digest_of_value(salt, {e.deadline, 0, std::get<std::string>(e.value)});
        }
    }
    return sum;
}

memory_table::entries::iterator memory_table::find_or_add(const std::string& key) {
    const auto [at, is_new] = entries_.try_emplace(key);
    if (is_new) order_.insert(at->first);
    return at;
}

void memory_table::set_deadline(entries::iterator at, std::int64_t deadline) {
    if (at->second.deadline == deadline) return;
    if (at->second.deadline != 0) deadlines_.erase({at->second.deadline, at->first});
    if (deadline != 0) deadlines_.emplace(deadline, at->first);
    at->second.deadline = deadline;
}

void memory_table::erase(entries::iterator at) {
    set_deadline(at, 0);
    order_.erase(at->first);
    entries_.erase(at);
}

}  // namespace kv

namespace coterie::inline v0 {

void codec<kv::memory_table>::encode(writer& w, const kv::memory_table& k) {
    w.svarint(k.time_);
    w.varint(k.entries_.size());
    for (const auto& [key, e] : k.entries_) {
        w.string(key);
        w.svarint(e.deadline);
        const auto* const members = std::get_if<kv::memory_table::set>(&e.value);
        w.boolean(members != nullptr);
        if (members == nullptr) {
            w.string(std::get<std::string>(e.value));
            continue;
        }
        w.varint(members->size());
        for (const std::string& m : *members) w.string(m);
    }
}

std::expected<kv::memory_table, decode_error> codec<kv::memory_table>::decode(reader& r) {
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
    for (std::size_t left = r.count(4), i = 0; left > 0 && r.ok(); --left, ++i) {
        std::string key = next(i == 0);
        const std::string_view last_key = last;
        const std::int64_t deadline = r.svarint();
        if (deadline != 0 && deadline <= k.time_) (void)r.fail(decode_errc::invalid_value);
        constexpr std::size_t node = sizeof(memory_table::entries::value_type) + 4 * sizeof(void*);
        if (!r.ok() || !r.count_memory(deadline == 0 ? 1 : 2, node)) break;
        const auto at = k.entries_.try_emplace(k.entries_.end(), std::move(key));
        k.order_.insert(at->first);
        k.set_deadline(at, deadline);
        if (!r.boolean()) {
            at->second.value = r.value<std::string>();
            continue;
        }
        memory_table::set members;
        const std::size_t size = r.count();
        if (size == 0) (void)r.fail(decode_errc::invalid_value);
        if (!r.count_memory(size, sizeof(std::string) + 4 * sizeof(void*))) break;
        for (std::size_t n = 0; n < size && r.ok(); ++n)
            members.emplace_hint(members.end(), next(n == 0));
        at->second.value = std::move(members);
        last = last_key;
    }
    return r.result(std::move(k));
}

}  // namespace coterie::inline v0
