// SPDX-License-Identifier: BSL-1.0
#include "kv/keyspace.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/wire.hpp>

#include "kv/engine.hpp"
#include "kv/operation.hpp"
#include "kv/reply.hpp"

namespace kv {

namespace {

/// A time, or a difference of times, that can be added to another one.
std::int64_t decode_time(coterie::reader& r) {
    constexpr std::int64_t most = std::int64_t{1} << 60;
    const std::int64_t time = r.svarint();
    if (-most <= time && time <= most) return time;
    (void)r.fail(coterie::decode_errc::invalid_value);
    return 0;
}

/// Whether an operation has the keys and values that its command takes.
bool is_well_formed(const operation& o) {
    if (o.when != condition::always && (o.what != action::set || o.keys.size() != 1)) return false;
    switch (o.what) {
        case action::set: return !o.keys.empty() && o.values.size() == o.keys.size();
        case action::get_all:
        case action::erase:
        case action::exists: return !o.keys.empty() && o.values.empty();
        case action::insert:
        case action::remove: return o.keys.size() == 1 && !o.values.empty();
        case action::contains: return o.keys.size() == 1 && o.values.size() == 1;
        default: return o.keys.size() == 1 && o.values.empty();
    }
}

}  // namespace

/// The value of a key, or null; and whether it has one of another type.
template <class T>
std::pair<const T*, bool> keyspace::find(const std::string& key) const {
    const auto at = entries_.find(key);
    if (at == entries_.end()) return {nullptr, false};
    const T* const found = std::get_if<T>(&at->second.value);
    return {found, found == nullptr};
}

keyspace::keyspace(const keyspace& other)
    : entries_(other.entries_), deadlines_(other.deadlines_), time_(other.time_) {
    for (const auto& [key, e] : entries_) order_.insert(key);
}

bool keyspace::has_ended(std::string_view key, std::int64_t now) const {
    if (deadlines_.empty() || deadlines_.begin()->first > now) return false;
    const auto at = entries_.find(key);
    return at != entries_.end() && at->second.deadline != 0 && at->second.deadline <= now;
}

key_page keyspace::scan(std::uint64_t cursor, std::size_t count) const {
    key_page page;
    page.cursor = order_.list(cursor, count, [&](std::string_view key) {
        page.keys.push_back(
            {std::string(key), std::holds_alternative<set>(entries_.find(key)->second.value)});
    });
    return page;
}

std::string keyspace::read(std::span<const operation> commands, std::int64_t now) const {
    std::string replies;
    std::size_t room = most_answer;
    for (const operation& o : commands) {
        // Outside a transaction, a session passes only a few reads at a time. One that has failed need not fail the others.
        if (!o.is_in_transaction) room = most_answer - std::min(most_answer, replies.size());
        read(o, now, room, replies);
    }
    return replies;
}

/// `room` is the bytes that values may still take. A reply that fails uses it up, so that the work is bounded too.
void keyspace::read(const operation& o, std::int64_t now, std::size_t& room,
                    std::string& reply) const {
    const std::string& key = o.keys.front();
    const std::size_t before = reply.size();
    const auto fits = [&](const std::string& text) {
        const std::size_t size = bulk_size(text);
        if (size <= room) {
            room -= size;
            return true;
        }
        room = 0;
        reply.resize(before);
        append_error(reply, too_large_answer);
        return false;
    };
    switch (o.what) {
        case action::get: {
            const auto [text, is_other] = find<std::string>(key);
            if (is_other) return append_error(reply, wrong_type);
            if (text == nullptr) return void(reply += nil);
            if (fits(*text)) append_bulk(reply, *text);
            return;
        }
        case action::get_all:
            append_array(reply, o.keys.size());
            for (const std::string& k : o.keys) {
                const std::string* const text = find<std::string>(k).first;
                if (text == nullptr) {
                    reply += nil;
                    continue;
                }
                if (!fits(*text)) return;
                append_bulk(reply, *text);
            }
            return;
        case action::exists:
            return append_integer(reply, std::ranges::count_if(o.keys, [&](const std::string& k) {
                                      return entries_.contains(k);
                                  }));
        case action::type: {
            const auto at = entries_.find(key);
            reply += at == entries_.end()                                    ? "+none\r\n"
                     : std::holds_alternative<std::string>(at->second.value) ? "+string\r\n"
                                                                             : "+set\r\n";
            return;
        }
        case action::ttl:
        case action::pttl: {
            const auto at = entries_.find(key);
            if (at == entries_.end()) return append_integer(reply, -2);
            if (at->second.deadline == 0) return append_integer(reply, -1);
            const std::int64_t left =
                std::max<std::int64_t>(at->second.deadline - std::max(now, time_), 0);
            return append_integer(reply, o.what == action::ttl ? (left + 500) / 1000 : left);
        }
        case action::members:
        case action::contains:
        case action::count: {
            const auto [members, is_other] = find<set>(key);
            if (is_other) return append_error(reply, wrong_type);
            if (o.what == action::contains)
                return append_integer(reply,
                                      members != nullptr && members->contains(o.values.front()));
            const std::size_t size = members == nullptr ? 0 : members->size();
            if (o.what == action::count)
                return append_integer(reply, static_cast<std::int64_t>(size));
            append_array(reply, size);
            if (members == nullptr) return;
            for (const std::string& m : *members) {
                if (!fits(m)) return;
                append_bulk(reply, m);
            }
            return;
        }
        default: return;
    }
}

command_batch::command_batch(std::int64_t time, std::int64_t clock,
                             std::vector<operation> operations)
    : time_(time), clock_(clock) {
    for (const operation& o : operations) held_bytes_ += sizeof o + o.held_bytes();
    operations_ = std::make_shared<const std::vector<operation>>(std::move(operations));
}

keyspace::answer keyspace::apply(const command& batch) {
    pass_time(batch.time());
    shift_ = time_ - batch.clock();
    answer replies;
    std::size_t room = most_answer;
    replies.reserve(batch.operations().size());
    for (const operation& o : batch.operations()) {
        std::string& reply = replies.emplace_back();
        if (is_write(o.what))
            write(o, reply);
        else
            read(o, time_, room, reply);
    }
    return replies;
}

/// A time that a command has named, by the time of all.
std::int64_t keyspace::shifted(std::int64_t time) const {
    std::int64_t sum = 0;
    if (!__builtin_add_overflow(time, shift_, &sum)) return std::max<std::int64_t>(sum, 1);
    return time < 0 ? 1 : std::numeric_limits<std::int64_t>::max();
}

/// Keys that end by now are gone. Time never steps back.
void keyspace::pass_time(std::int64_t now) {
    time_ = std::max(time_, now);
    while (!deadlines_.empty() && deadlines_.begin()->first <= time_)
        erase(entries_.find(deadlines_.begin()->second));
}

void keyspace::set_deadline(entries::iterator at, std::int64_t deadline) {
    if (at->second.deadline == deadline) return;
    if (at->second.deadline != 0) deadlines_.erase({at->second.deadline, at->first});
    if (deadline != 0) deadlines_.emplace(deadline, at->first);
    at->second.deadline = deadline;
}

keyspace::entries::iterator keyspace::find_or_add(const std::string& key) {
    const auto [at, is_new] = entries_.try_emplace(key);
    if (is_new) order_.insert(at->first);
    return at;
}

void keyspace::erase(entries::iterator at) {
    set_deadline(at, 0);
    order_.erase(at->first);
    entries_.erase(at);
}

void keyspace::write(const operation& o, std::string& reply) {
    switch (o.what) {
        case action::set: return write_texts(o, reply);
        case action::add: return add(o, reply);
        case action::insert:
        case action::remove: return change_set(o, reply);
        case action::erase: {
            std::int64_t erased = 0;
            for (const std::string& key : o.keys) {
                const auto at = entries_.find(key);
                if (at == entries_.end()) continue;
                erase(at);
                ++erased;
            }
            return append_integer(reply, erased);
        }
        case action::expire:
        case action::persist: {
            const auto at = entries_.find(o.keys.front());
            const bool is_there = at != entries_.end();
            const bool changes = is_there && (o.what == action::expire || at->second.deadline != 0);
            if (changes) set_deadline(at, o.what == action::expire ? shifted(o.number) : 0);
            if (changes) pass_time(time_);  // it may have ended already
            return append_integer(reply, changes);
        }
        default: return;
    }
}

void keyspace::write_texts(const operation& o, std::string& reply) {
    const bool is_there = entries_.contains(o.keys.front());
    if ((o.when == condition::if_absent && is_there) ||
        (o.when == condition::if_present && !is_there))
        return void(reply += o.answers_by_number ? ":0\r\n" : nil);
    for (std::size_t i = 0; i < o.keys.size(); ++i) {
        const auto at = find_or_add(o.keys[i]);
        at->second.value = o.values[i];
        if (!o.keeps_deadline) set_deadline(at, o.number == 0 ? 0 : shifted(o.number));
    }
    pass_time(time_);
    reply += o.answers_by_number ? ":1\r\n" : ok;
}

void keyspace::add(const operation& o, std::string& reply) {
    const std::string& key = o.keys.front();
    const auto [text, is_other] = find<std::string>(key);
    if (is_other) return append_error(reply, wrong_type);
    const std::optional<std::int64_t> before = text == nullptr ? 0 : parse_integer(*text);
    if (!before.has_value()) return append_error(reply, not_an_integer);
    std::int64_t n = 0;
    if (__builtin_add_overflow(*before, o.number, &n)) return append_error(reply, would_overflow);
    find_or_add(key)->second.value = std::to_string(n);
    append_integer(reply, n);
}

void keyspace::change_set(const operation& o, std::string& reply) {
    const std::string& key = o.keys.front();
    const auto [found, is_other] = find<set>(key);
    if (is_other) return append_error(reply, wrong_type);
    if (found == nullptr && o.what == action::remove) return append_integer(reply, 0);
    const auto at = find_or_add(key);
    if (found == nullptr) at->second.value = set();
    set& members = std::get<set>(at->second.value);
    const std::size_t before = members.size();
    for (const std::string& m : o.values) {
        if (o.what == action::insert)
            members.insert(m);
        else
            members.erase(m);
    }
    const std::size_t after = members.size();
    if (members.empty()) erase(at);
    append_integer(reply,
                   static_cast<std::int64_t>(std::max(before, after) - std::min(before, after)));
}

}  // namespace kv

namespace coterie::inline v0 {

void codec<kv::keyspace>::encode(writer& w, const kv::keyspace& k) {
    w.svarint(k.time_);
    w.varint(k.entries_.size());
    for (const auto& [key, e] : k.entries_) {
        w.string(key);
        w.svarint(e.deadline);
        const auto* const members = std::get_if<kv::keyspace::set>(&e.value);
        w.boolean(members != nullptr);
        if (members == nullptr) {
            w.string(std::get<std::string>(e.value));
            continue;
        }
        w.varint(members->size());
        for (const std::string& m : *members) w.string(m);
    }
}

std::expected<kv::keyspace, decode_error> codec<kv::keyspace>::decode(reader& r) {
    using kv::keyspace;
    keyspace k;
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
        constexpr std::size_t node = sizeof(keyspace::entries::value_type) + 4 * sizeof(void*);
        if (!r.ok() || !r.count_memory(deadline == 0 ? 1 : 2, node)) break;
        const auto at = k.entries_.try_emplace(k.entries_.end(), std::move(key));
        k.order_.insert(at->first);
        k.set_deadline(at, deadline);
        if (!r.boolean()) {
            at->second.value = r.value<std::string>();
            continue;
        }
        keyspace::set members;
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

void codec<kv::command_batch>::encode(writer& w, const kv::command_batch& c) {
    w.svarint(c.time());
    w.svarint(c.clock() - c.time());
    w.varint(c.operations().size());
    for (const kv::operation& o : c.operations()) encode_to(w, o);
}

std::expected<kv::command_batch, decode_error> codec<kv::command_batch>::decode(reader& r) {
    const std::int64_t time = kv::decode_time(r);
    const std::int64_t clock = time + kv::decode_time(r);
    auto operations = r.value<std::vector<kv::operation>>();
    if (!std::ranges::all_of(operations, kv::is_well_formed))
        return r.fail(decode_errc::invalid_value);
    return r.result(kv::command_batch(time, clock, std::move(operations)));
}

}  // namespace coterie::inline v0
