// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/operation.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <iterator>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "kv/engines/reply.hpp"

namespace kv {

namespace {

// In the order of their names.
constexpr std::array all_commands = std::to_array<command_info>({
    {"decr", 2, action::add},         {"decrby", 3, action::add},
    {"del", -2, action::erase},       {"exists", -2, action::exists},
    {"expire", -3, action::expire},   {"expireat", -3, action::expire},
    {"get", 2, action::get},          {"incr", 2, action::add},
    {"incrby", 3, action::add},       {"mget", -2, action::get_all},
    {"mset", -3, action::set},        {"persist", 2, action::persist},
    {"pexpire", -3, action::expire},  {"pexpireat", -3, action::expire},
    {"psetex", 4, action::set},       {"pttl", 2, action::pttl},
    {"sadd", -3, action::insert},     {"scard", 2, action::count},
    {"set", -3, action::set},         {"setex", 4, action::set},
    {"setnx", 3, action::set},        {"sismember", 3, action::contains},
    {"smembers", 2, action::members}, {"srem", -3, action::remove},
    {"ttl", 2, action::ttl},          {"type", 2, action::type},
    {"unlink", -2, action::erase},
});
static_assert(std::ranges::is_sorted(all_commands, {}, &command_info::name));

constexpr char small(char c) noexcept {
    return 'A' <= c && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

std::unexpected<std::string> refuse(std::string_view why) {
    return std::unexpected(std::string(why));
}

/// Reads a number of seconds, or of milliseconds, and adds it to a time.
std::expected<std::int64_t, std::string> read_time(const command_info& info, std::string_view text,
                                                   bool is_seconds, std::int64_t from) {
    const auto n = parse_integer(text);
    if (!n.has_value()) return refuse(not_an_integer);
    std::int64_t time = 0;
    if (__builtin_mul_overflow(*n, is_seconds ? 1000 : 1, &time) ||
        __builtin_add_overflow(time, from, &time) || (info.what == action::set && *n <= 0))
        return refuse("ERR invalid expire time in '" + std::string(info.name) + "' command");
    return time;
}

/// Reads what may follow the value of a SET.
std::expected<void, std::string> read_set_options(operation& o, const command_info& info,
                                                  const words& command, std::int64_t now) {
    std::string_view unit, time;
    for (std::size_t i = 3; i < command.size(); ++i) {
        const auto is = [&](std::string_view name) { return is_word(command[i], name); };
        if (is("NX") && o.when != condition::if_present) {
            o.when = condition::if_absent;
        } else if (is("XX") && o.when != condition::if_absent) {
            o.when = condition::if_present;
        } else if (is("KEEPTTL") && unit.empty()) {
            o.keeps_deadline = true;
        } else {
            constexpr std::array<std::string_view, 4> units{"EX", "PX", "EXAT", "PXAT"};
            const auto* const found = std::ranges::find_if(units, is);
            if (found == units.end() || o.keeps_deadline || (!unit.empty() && unit != *found) ||
                i + 1 == command.size())
                return refuse("ERR syntax error");
            unit = *found;
            time = command[++i];
        }
    }
    if (unit.empty()) return {};
    const auto read = read_time(info, time, unit.front() == 'E', unit.ends_with("AT") ? 0 : now);
    if (!read.has_value()) return refuse(read.error());
    o.number = *read;
    if (!unit.ends_with("AT")) o.ttl_start = now;
    return {};
}

}  // namespace

void count_ttl_from(operation& o, std::int64_t now) noexcept {
    if (!o.ttl_start.has_value()) return;
    if (__builtin_add_overflow(o.number, now - *o.ttl_start, &o.number))
        o.number = std::numeric_limits<std::int64_t>::max();
    o.number = std::max<std::int64_t>(o.number, 1);
    o.ttl_start.reset();
}

std::span<const command_info> commands_on_keys() noexcept { return all_commands; }

const command_info* find_command(std::string_view name) noexcept {
    std::array<char, 16> letters;  // more than any name has
    if (name.size() > letters.size()) return nullptr;
    std::ranges::transform(name, letters.begin(), small);
    const std::string_view lower(letters.data(), name.size());
    const auto* const found =
        std::lower_bound(all_commands.begin(), all_commands.end(), lower,
                         [](const command_info& c, std::string_view n) { return c.name < n; });
    return found != all_commands.end() && found->name == lower ? found : nullptr;
}

std::string wrong_arity(std::string_view name) {
    return "ERR wrong number of arguments for '" + std::string(name) + "' command";
}

std::string unknown_command(const words& command) {
    std::string arguments;
    for (std::size_t i = 1; i < command.size() && arguments.size() < 128; ++i)
        arguments += "'" + command[i].substr(0, 128 - arguments.size()) + "' ";
    return "ERR unknown command '" + command.front().substr(0, 128) +
           "', with args beginning with: " + arguments;
}

bool is_word(std::string_view word, std::string_view name) noexcept {
    return std::ranges::equal(word, name, {}, small, small);
}

std::optional<std::int64_t> parse_integer(std::string_view text) noexcept {
    std::int64_t n = 0;
    const auto [at, error] = std::from_chars(text.data(), text.data() + text.size(), n);
    if (error != std::errc() || at != text.data() + text.size()) return std::nullopt;
    const std::string_view digits = text.substr(text.front() == '-' ? 1 : 0);
    if (digits.front() == '0' && text.size() > 1) return std::nullopt;
    return n;
}

std::expected<operation, std::string> parse_operation(const command_info& info, words& command,
                                                      std::int64_t now) {
    const std::string_view name = info.name;
    const bool is_mset = name == "mset";
    if (!fits(info.arity, command.size()) || (is_mset && command.size() % 2 == 0))
        return refuse(wrong_arity(name));

    operation o{.what = info.what};
    const auto begin = std::make_move_iterator(command.begin());
    const auto end = std::make_move_iterator(command.end());
    std::size_t value = 0;  // where a text is that belongs to the one key
    switch (o.what) {
        case action::set:
            if (is_mset) {
                for (std::size_t i = 1; i < command.size(); i += 2) {
                    o.keys.push_back(std::move(command[i]));
                    o.values.push_back(std::move(command[i + 1]));
                }
                return o;
            }
            value = 2;
            if (name == "setnx") {
                o.when = condition::if_absent;
                o.answers_by_number = true;
            } else if (name.ends_with("setex")) {
                value = 3;
                const auto time = read_time(info, command[2], name == "setex", now);
                if (!time.has_value()) return refuse(time.error());
                o.number = *time;
                o.ttl_start = now;
            } else if (const auto read = read_set_options(o, info, command, now);
                       !read.has_value()) {
                return refuse(read.error());
            }
            break;
        case action::expire: {
            const auto time =
                read_time(info, command[2], name.front() == 'e', name.ends_with("at") ? 0 : now);
            if (command.size() > 3) return refuse("ERR Unsupported option " + command[3]);
            if (!time.has_value()) return refuse(time.error());
            o.number = std::max<std::int64_t>(*time, 1);
            if (!name.ends_with("at")) o.ttl_start = now;
            break;
        }
        case action::add: {
            o.number = 1;
            if (command.size() == 3) {
                const auto n = parse_integer(command[2]);
                if (!n.has_value()) return refuse(not_an_integer);
                o.number = *n;
            }
            if (name.starts_with("decr") && __builtin_sub_overflow(0, o.number, &o.number))
                return refuse("ERR decrement would overflow");
            break;
        }
        case action::ttl:
        case action::pttl: o.number = now; break;
        case action::insert:
        case action::remove:
        case action::contains: o.values.assign(begin + 2, end); break;
        case action::get_all:
        case action::erase:
        case action::exists: o.keys.assign(begin + 1, end); return o;
        default: break;
    }
    o.keys.push_back(std::move(command[1]));
    if (value > 0) o.values.push_back(std::move(command[value]));
    return o;
}

std::expected<operation, std::string> parse_operation(words command, std::int64_t now) {
    if (const command_info* const info = find_command(command.front()))
        return parse_operation(*info, command, now);
    return refuse(unknown_command(command));
}

}  // namespace kv
