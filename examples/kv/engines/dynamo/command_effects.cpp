// SPDX-License-Identifier: BSL-1.0

// What each command of the engine dynamo does with the value that it has read.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/dynamo/command_runner.hpp"
#include "kv/engines/dynamo/command_step.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"

namespace kv::dynamo {

void command_runner::on_value(step s, const entry& found) {
    task& t = s.command();
    if (skips(s)) return finish_key(s);
    const operation& o = t.command;
    if (!s.of->now.has_value()) s.of->now = command_time(*node_, options_);
    if (!s.of->now.has_value() && found.deadline() != 0)
        return fail(s, std::string(no_cluster_time), true);
    const std::int64_t now = s.now();
    const entry_type type = found.type(now);
    const bool is_set = is_of_set(o.what);
    const bool is_text = o.what == action::get || o.what == action::add;
    if ((is_set && type == entry_type::text) || (is_text && type == entry_type::set))
        return fail(s, std::string(wrong_type), true);
    switch (o.what) {
        case action::get:
        case action::get_all: {
            std::string& reply = o.what == action::get ? t.reply : t.parts[s.key];
            if (type == entry_type::text)
                append_bulk(reply, found.text());
            else
                reply = nil;
            t.size += reply.size();
            s.of->size += reply.size();
            if (t.size <= most_answer) break;
            t.parts.clear();
            return fail(s, std::string(too_large_answer), true);
        }
        case action::exists: t.count += type != entry_type::none; break;
        case action::type:
            t.reply = type == entry_type::none   ? "+none\r\n"
                      : type == entry_type::text ? "+string\r\n"
                                                 : "+set\r\n";
            break;
        case action::ttl:
        case action::pttl: {
            const std::int64_t left = std::max<std::int64_t>(found.deadline() - now, 0);
            t.count = type == entry_type::none ? -2
                      : found.deadline() == 0  ? -1
                      : o.what == action::ttl  ? (left + 500) / 1000
                                               : left;
            break;
        }
        case action::members:
            append_array(t.reply, type == entry_type::none ? 0 : found.members().size());
            if (type != entry_type::none)
                for (const std::string& m : found.members()) append_bulk(t.reply, m);
            s.of->size += t.reply.size();
            break;
        case action::contains:
            t.count = type == entry_type::set && found.members().contains(o.values.front());
            break;
        case action::count:
            t.count =
                type == entry_type::set ? static_cast<std::int64_t>(found.members().size()) : 0;
            break;
        case action::set: {  // KEEPTTL
            const entry_update u =
                text_update(o.values[s.key], type == entry_type::none ? 0 : found.deadline());
            return write(std::move(s), u);
        }
        default: return change(std::move(s), found, type);
    }
    finish_key(s);
}

void command_runner::change(step s, const entry& found, entry_type type) {
    const operation& o = s.what();
    const std::int64_t now = s.now();
    s.gain = 1;
    switch (o.what) {
        case action::erase:
            if (type == entry_type::none) break;
            return write(std::move(s), {});
        case action::expire:
        case action::persist:
            if (type == entry_type::none || (o.what == action::persist && found.deadline() == 0))
                break;
            if (o.what == action::expire && o.number <= now) return write(std::move(s), {});
            {
                entry_update u = found.change(entry_update::kind::expire, now);
                u.number = o.what == action::expire ? o.number : 0;
                return write(std::move(s), u);
            }
        case action::add: {
            const auto n = type == entry_type::none ? 0 : found.number();
            if (!n.has_value()) return fail(s, std::string(not_an_integer), true);
            return add(std::move(s), found, *n);
        }
        case action::insert: return insert(std::move(s), found, type);
        case action::remove: {
            entry_update u = found.change(entry_update::kind::remove, now);
            s.gain = 0;
            for (const std::string& m : std::set(o.values.begin(), o.values.end())) {
                if (type != entry_type::set || !found.members().contains(m)) continue;
                ++s.gain;
                u.removed.merge(found.members().observed(m));
            }
            if (s.gain == 0) break;
            return write(std::move(s), u);
        }
        default: break;
    }
    finish_unchanged(std::move(s));
}

void command_runner::add(step s, const entry& found, std::int64_t n) {
    const crowd_name name(s.what().what, s.name());
    entry_update u = found.change(entry_update::kind::add, s.now());
    std::vector<step> fitting, too_large;
    for (step& x : split(std::move(s))) {
        std::int64_t added = 0, sum = 0;
        if (__builtin_add_overflow(u.number, x.what().number, &added) ||
            __builtin_add_overflow(n, added, &sum)) {
            too_large.push_back(std::move(x));
            continue;
        }
        u.number = x.gain = added;
        fitting.push_back(std::move(x));
    }
    if (!too_large.empty()) fail(join(std::move(too_large)), std::string(would_overflow), true);
    if (!fitting.empty()) {
        step all = join(std::move(fitting));
        all.seen = found;
        write(std::move(all), u);
    }
    end_turn(name);
}

void command_runner::insert(step s, const entry& found, entry_type type) {
    const crowd_name name(s.what().what, s.name());
    entry_update u = found.change(entry_update::kind::insert, s.now());
    std::size_t bytes = type == entry_type::set ? found.content_bytes() : 0;
    std::set<std::string> all_new;
    std::vector<step> fitting, too_large, unchanged;
    for (step& x : split(std::move(s))) {
        std::set<std::string> missing(x.what().values.begin(), x.what().values.end());
        if (type == entry_type::set)
            std::erase_if(missing,
                          [&](const std::string& m) { return found.members().contains(m); });
        if (missing.empty()) {
            unchanged.push_back(std::move(x));
            continue;
        }
        // Each counts for the first who adds it.
        std::erase_if(missing, [&](const std::string& m) { return all_new.contains(m); });
        std::size_t more = 0;
        for (const std::string& m : missing) more += m.size();
        if (more > 0 && bytes + more > options_.max_set) {
            too_large.push_back(std::move(x));
            continue;
        }
        bytes += more;
        x.gain = static_cast<std::int64_t>(missing.size());
        all_new.merge(missing);
        fitting.push_back(std::move(x));
    }
    u.members.assign(all_new.begin(), all_new.end());
    if (!too_large.empty())
        fail(join(std::move(too_large)),
             fmt::format("ERR the set would be above its limit of {} bytes", options_.max_set),
             true);
    if (!unchanged.empty()) finish_unchanged(join(std::move(unchanged)));
    if (!fitting.empty()) write(join(std::move(fitting)), u);
    end_turn(name);
}

void command_runner::finish_unchanged(step s) {
    if (s.is_sure) return finish_key(s);
    s.is_sure = true;
    read(std::move(s));
}

}  // namespace kv::dynamo
