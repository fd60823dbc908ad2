// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/keyspace.hpp"

#include <algorithm>
#include <array>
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
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/wire.hpp>

#include "kv/engines/operation.hpp"
#include "kv/engines/raft/key_table.hpp"
#include "kv/engines/raft/memory_table.hpp"
#include "kv/engines/raft/scan_order.hpp"
#include "kv/engines/raft/shared_index.hpp"
#include "kv/engines/reply.hpp"

namespace kv {

namespace {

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

void keyspace::prefetch_in_memory(std::span<const operation> commands) const {
    if (commands.size() < 2 || disk_.has_value()) return;
    std::array<std::uint64_t, most_prefetched> positions{};
    const std::size_t count = std::min(commands.size(), positions.size());
    for (std::size_t i = 0; i < count; ++i) positions[i] = scan_position(commands[i].keys.front());
    memory_.prefetch(std::span(positions).first(count));
}

std::string keyspace::read(std::span<const operation> commands, std::int64_t now) const {
    std::string replies;
    read_first(commands, now, replies, [] { return false; });
    return replies;
}

std::size_t keyspace::read_first(std::span<const operation> commands, std::int64_t now,
                                 std::string& replies, coterie::callback<bool()> is_enough) const {
    // Growing in steps would allocate several times for a pipeline.
    constexpr std::size_t usual_reply = 128;
    replies.reserve(commands.size() * usual_reply);
    std::size_t room = most_answer;
    for (std::size_t i = 0; i < commands.size(); ++i) {
        if (i % most_prefetched == 0) prefetch_in_memory(commands.subspan(i));
        const operation& o = commands[i];
        // Outside a transaction, a session passes only a few reads at a time. One that has failed need not fail the others.
        if (!o.is_in_transaction) room = most_answer - std::min(most_answer, replies.size());
        read(o, now, room, replies);
        if (!o.is_in_transaction && is_enough()) return i + 1;
    }
    return commands.size();
}

/// `room` is the bytes that values may still take. A reply that fails uses it up, so that the work is bounded too.
void keyspace::read(const operation& o, std::int64_t now, std::size_t& room,
                    std::string& reply) const {
    const std::string& key = o.keys.front();
    const std::size_t before = reply.size();
    const auto fits = [&](std::string_view text) {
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
    const key_table& keys = table();
    if (o.what == action::exists)
        return append_integer(reply, std::ranges::count_if(o.keys, [&](const std::string& k) {
                                  return keys.find(k).has_value();
                              }));
    if (o.what == action::get_all) {
        append_array(reply, o.keys.size());
        for (const std::string& k : o.keys) {
            const std::optional<key_value> value = keys.find(k);
            if (!value.has_value() || value->members > 0) {
                reply += nil;
                continue;
            }
            if (!fits(value->text)) return;
            append_bulk(reply, value->text);
        }
        return;
    }
    const std::optional<key_value> found = keys.find(key);
    const key_value value = found.value_or(key_value());
    const bool is_set = value.members > 0;
    switch (o.what) {
        case action::get:
            if (is_set) return append_error(reply, wrong_type);
            if (!found.has_value()) return void(reply += nil);
            if (fits(value.text)) append_bulk(reply, value.text);
            return;
        case action::type:
            reply += !found.has_value() ? "+none\r\n" : is_set ? "+set\r\n" : "+string\r\n";
            return;
        case action::ttl:
        case action::pttl: {
            if (!found.has_value()) return append_integer(reply, -2);
            if (value.deadline == 0) return append_integer(reply, -1);
            const std::int64_t left =
                std::max<std::int64_t>(value.deadline - std::max(now, keys.time()), 0);
            return append_integer(reply, o.what == action::ttl ? (left + 500) / 1000 : left);
        }
        case action::members:
        case action::contains:
        case action::count:
            if (found.has_value() && !is_set) return append_error(reply, wrong_type);
            if (o.what == action::contains)
                return append_integer(reply, is_set && keys.contains(key, o.values.front()));
            if (o.what == action::count)
                return append_integer(reply, static_cast<std::int64_t>(value.members));
            append_array(reply, value.members);
            if (!is_set) return;
            return keys.each_member(key, [&](std::string_view member) {
                if (!fits(member)) return false;
                append_bulk(reply, member);
                return true;
            });
        default: return;
    }
}

command_batch::command_batch(std::int64_t time, std::int64_t clock,
                             const std::vector<operation>& operations)
    : time_(time), clock_(clock) {
    for (const operation& o : operations) count(o);
    std::vector<std::byte> bytes;
    bytes.reserve(held_bytes_ - size_ * sizeof(operation));
    coterie::writer w(bytes);
    for (const operation& o : operations) encode_to(w, o);
    encoding_ = std::make_shared<const std::vector<std::byte>>(std::move(bytes));
}

void command_batch::count(const operation& o) {
    ++size_;
    held_bytes_ += sizeof o + o.held_bytes();
    may_grow_ =
        may_grow_ || o.what == action::set || o.what == action::add || o.what == action::insert;
}

keyspace::answer keyspace::apply(const command& batch) {
    table().pass_time(batch.time());
    shift_ = time() - batch.clock();
    answer replies;
    std::size_t room = most_answer;
    replies.reserve(batch.size());
    batch.in_groups(most_prefetched, [&](std::span<const operation> group) {
        prefetch_in_memory(group);
        for (const operation& o : group) {
            std::string& reply = replies.emplace_back();
            if (is_write(o.what))
                write(o, reply);
            else
                read(o, time(), room, reply);
        }
    });
    table().end_batch();
    return replies;
}

/// A time that a command has named, by the time of all.
std::int64_t keyspace::shifted(std::int64_t time) const {
    std::int64_t sum = 0;
    if (!__builtin_add_overflow(time, shift_, &sum)) return std::max<std::int64_t>(sum, 1);
    return time < 0 ? 1 : std::numeric_limits<std::int64_t>::max();
}

void keyspace::write(const operation& o, std::string& reply) {
    key_table& keys = table();
    const std::string& key = o.keys.front();
    switch (o.what) {
        case action::set: return write_texts(o, reply);
        case action::add: return add(o, reply);
        case action::insert:
        case action::remove: {
            const std::optional<key_value> found = keys.find(key);
            if (found.has_value() && found->members == 0) return append_error(reply, wrong_type);
            const std::size_t changed = keys.change_set(key, o.values, o.what == action::insert);
            return append_integer(reply, static_cast<std::int64_t>(changed));
        }
        case action::erase: {
            std::int64_t erased = 0;
            for (const std::string& k : o.keys) erased += keys.erase(k) ? 1 : 0;
            return append_integer(reply, erased);
        }
        case action::expire:
        case action::persist: {
            const std::optional<key_value> found = keys.find(key);
            const bool changes =
                found.has_value() && (o.what == action::expire || found->deadline != 0);
            if (changes) keys.set_deadline(key, o.what == action::expire ? shifted(o.number) : 0);
            return append_integer(reply, changes);
        }
        default: return;
    }
}

void keyspace::write_texts(const operation& o, std::string& reply) {
    if (o.when != condition::always &&
        table().find(o.keys.front()).has_value() != (o.when == condition::if_present))
        return void(reply += o.answers_by_number ? ":0\r\n" : nil);
    std::optional<std::int64_t> deadline;
    if (!o.keeps_deadline) deadline = o.number == 0 ? 0 : shifted(o.number);
    for (std::size_t i = 0; i < o.keys.size(); ++i)
        table().set_text(o.keys[i], o.values[i], deadline);
    reply += o.answers_by_number ? ":1\r\n" : ok;
}

void keyspace::add(const operation& o, std::string& reply) {
    const std::string& key = o.keys.front();
    const std::optional<key_value> found = table().find(key);
    if (found.has_value() && found->members > 0) return append_error(reply, wrong_type);
    const std::optional<std::int64_t> before = found.has_value() ? parse_integer(found->text) : 0;
    if (!before.has_value()) return append_error(reply, not_an_integer);
    std::int64_t n = 0;
    if (__builtin_add_overflow(*before, o.number, &n)) return append_error(reply, would_overflow);
    table().set_text(key, std::to_string(n), std::nullopt);
    append_integer(reply, n);
}

}  // namespace kv

namespace coterie::inline v0 {

void codec<kv::keyspace>::encode(writer& w, const kv::keyspace& k) { encode_to(w, k.memory_); }

std::expected<kv::keyspace, decode_error> codec<kv::keyspace>::decode(reader& r) {
    kv::keyspace k;
    k.memory_ = r.value<kv::memory_table>();
    return r.result(std::move(k));
}

void codec<kv::command_batch>::encode(writer& w, const kv::command_batch& c) {
    w.svarint(c.time());
    w.svarint(c.clock() - c.time());
    w.varint(c.size());
    w.raw(c.encoding());
}

std::expected<kv::command_batch, decode_error> codec<kv::command_batch>::decode(reader& r) {
    kv::command_batch batch;
    batch.time_ = kv::decode_time(r);
    batch.clock_ = batch.time_ + kv::decode_time(r);
    const std::size_t size = r.count();
    const std::size_t begin = r.offset();
    kv::operation o;
    for (std::size_t i = 0; i < size && r.count_memory(1, sizeof o); ++i) {
        codec<kv::operation>::decode_into(r, o);
        if (!r.ok() || !kv::is_well_formed(o)) return r.fail(decode_errc::invalid_value);
        batch.count(o);
    }
    if (!r.ok()) return std::unexpected(r.error());
    const std::span<const std::byte> bytes = r.read_since(begin);
    batch.encoding_ = std::make_shared<const std::vector<std::byte>>(bytes.begin(), bytes.end());
    return batch;
}

}  // namespace coterie::inline v0
