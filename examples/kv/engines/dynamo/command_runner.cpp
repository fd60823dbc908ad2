// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/command_runner.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/coordinator.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/dynamo/command_step.hpp"
#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"

namespace kv::dynamo {

using coterie::steady_time;
using coterie::replication::not_sent;
using coterie::replication::outcome;

namespace {

constexpr std::size_t most_together = 256;  // keys of commands that are under way for one client
constexpr std::size_t least_under_way = 8;  // keys, however large their values are
constexpr std::size_t sets_per_sample = 16;
constexpr unsigned most_attempts =
    5;  // of a change that a replica refuses, since the key has changed
constexpr auto most_patience =
    std::chrono::seconds(5);  // a command that could not begin by then is refused
constexpr auto start_of_replica =
    std::chrono::seconds(2);  // a replica compares its keys a second after it is reached

/// Whether commands of this kind can be done together: they take nothing from each other.
bool can_gather(const operation& o) {
    return o.what == action::add || o.what == action::insert ||
           (o.what == action::set && !o.keeps_deadline);
}

}  // namespace

std::size_t command_runner::execute(std::span<operation> commands, reply_handler done) {
    std::size_t count = 0, keys = 0;
    while (count < commands.size() && (count == 0 || keys < most_together) &&
           is_free(commands.first(count), commands[count]))
        keys += commands[count++].keys.size();
    const std::shared_ptr<batch> all(new batch{.number = ++batches_,
                                               .keys = keys,
                                               .tasks = {},
                                               .left = count,
                                               .now = command_time(*node_, options_),
                                               .began = node_->now(),
                                               .done = std::move(done),
                                               .origin = commands.first(count)});
    all->tasks.reserve(count);
    for (operation& o : commands.first(count)) {
        if (o.what == action::erase) {  // each key counts once
            std::ranges::sort(o.keys);
            o.keys.erase(std::unique(o.keys.begin(), o.keys.end()), o.keys.end());
        }
        if (all->now.has_value()) count_ttl_from(o, *all->now);
        if (is_write(o.what)) all->least_answered = all->tasks.size() + 1;
        all->tasks.push_back({.command = std::move(o)});
        all->tasks.back().left = all->tasks.back().command.keys.size();
    }
    for (std::uint32_t i = 0; i < count; ++i) begin(all, i);
    return count;
}

bool command_runner::is_free(std::span<const operation> before, const operation& next) {
    constexpr std::size_t many = 64;  // to be compared with all others
    if (!before.empty() && next.keys.size() > many) return false;
    return std::ranges::none_of(before, [&](const operation& o) {
        return (is_write(o.what) || is_write(next.what)) &&
               !(o.what == next.what && can_gather(o) && can_gather(next)) &&
               std::ranges::find_first_of(o.keys, next.keys) != o.keys.end();
    });
}

void command_runner::begin(const std::shared_ptr<batch>& all, std::uint32_t place) {
    task& t = all->tasks[place];
    const operation& o = t.command;
    const auto refuse = [&](std::string_view why) {
        t.error = why;
        t.end();
        finish(all);
    };
    if (o.when != condition::always)
        return refuse("ERR NX and XX need the engine raft: they need consensus");
    if (o.what == action::set && std::ranges::any_of(o.values, [&](const std::string& v) {
            return v.size() > options_.max_text;
        }))
        return refuse(
            fmt::format("ERR a string is above the limit of {} bytes", options_.max_text));
    if (sets_deadline(o) && !all->now.has_value()) return refuse(no_cluster_time);
    if (queue_.size() + gathered_ > options_.max_waiting)
        return refuse("BUSY too many commands wait. Try again later");
    if (o.what == action::get_all) t.parts.resize(o.keys.size());
    const auto size = static_cast<std::uint32_t>(o.keys.size());
    for (std::uint32_t i = 0; i < size; ++i) {
        step s{.of = all, .place = place, .key = i};
        // The first values tell how many may follow.
        if (i < 16 && queue_.empty() && has_room_for(s))
            start(std::move(s));
        else
            queue_.push_back(std::move(s));
    }
    if (waiting_.empty()) go_on();
}

std::size_t command_runner::most_under_way() const {
    constexpr std::size_t most_bytes = std::size_t{8} << 20;
    return std::min(options_.max_under_way,
                    std::max<std::size_t>(most_bytes / (usual_size_ + 1), least_under_way));
}

bool command_runner::has_room_for(const step& s) const {
    return waiting_.size() < most_under_way() && (!fetches(s.what()) || values_.has_room());
}

bool command_runner::fetches(const operation& o) const {
    return o.what != action::set || o.keeps_deadline || reads_first(options_);
}

void command_runner::note_size(const entry& found) {
    usual_size_ = std::max(found.estimated_bytes(), usual_size_ - usual_size_ / 16);
}

void command_runner::sample_size(const std::string& key) {
    if (++unsampled_ < sets_per_sample || waiting_.size() + 1 < least_under_way) return;
    unsampled_ = 0;
    map_->read(key, {.r = 1, .repair = coterie::replication::read_repair::none},
               [this](const auto& found) {
                   if (!found.has_value()) return;
                   note_size(*found);
                   // So the window doubles with each sample's round trip, and need not wait for disks.
                   values_.widen(2 * sets_per_sample, node_->now());
                   go_on();
               });
}

bool command_runner::skips(const step& s) {
    batch& all = *s.of;
    if (all.size >= enough_replies && s.place >= all.least_answered)
        all.answered = std::min<std::size_t>(all.answered, s.place);
    return s.place >= all.answered || s.command().size > most_answer;
}

void command_runner::start(step s) {
    const operation& o = s.what();
    // The other keys of a command that has failed would only load the replicas.
    if (skips(s) || (s.others.empty() && !s.command().error.empty())) return finish_key(s);
    if (can_gather(o) && !s.leads) {
        crowd& c = crowds_[{o.what, s.name()}];
        if (c.under_way > 0) {
            ++gathered_;
            return c.next.push_back(std::move(s));
        }
        ++c.under_way;
        s.leads = true;
    }
    if (s.others.empty() && is_late(s)) return refuse_late(s);
    if (o.what != action::set || o.keeps_deadline) return read(std::move(s));
    if (reads_first(options_)) sample_size(s.name());
    const entry_update u = text_update(o.values[s.key], o.number);
    write(std::move(s), u);
}

bool command_runner::is_late(const step& s) const {
    return node_->now() - s.of->began > most_patience &&
           (!is_write(s.what().what) || s.command().left == s.what().keys.size());
}

void command_runner::refuse_late(const step& s) {
    const bool has_begun = s.command().left < s.what().keys.size();
    fail(s,
         has_begun ? "TIMEOUT the command has read for 5 s; ask for fewer keys at a time"
                   : "BUSY the command has waited too long behind others. Try again later",
         true);
}

step command_runner::join(std::vector<step> some) {
    step s = std::move(some.back());
    some.pop_back();
    s.others = std::move(some);
    s.leads = true;
    ++crowds_[{s.what().what, s.name()}].under_way;
    return s;
}

std::vector<step> command_runner::split(step s) {
    std::vector<step> all = std::exchange(s.others, {});
    all.push_back(std::move(s));
    return all;
}

void command_runner::end_turn(const crowd_name& name) {
    const auto found = crowds_.find(name);
    if (--found->second.under_way > 0) return;
    std::vector<step> in_time, late;
    for (step& s : found->second.next) (is_late(s) ? late : in_time).push_back(std::move(s));
    gathered_ -= found->second.next.size();
    crowds_.erase(found);
    if (!in_time.empty()) queue_.push_front(join(std::move(in_time)));
    if (!late.empty()) refuse_late(join(std::move(late)));
}

void command_runner::go_on() {
    while (!queue_.empty() && !is_paused_ && has_room_for(queue_.front())) {
        const std::size_t before = waiting_.size();
        start(queue_.take());
        if (waiting_.size() > before) queue_.pass_turn();
    }
}

void command_runner::read(step s) {
    s.is_write = false;
    send(std::move(s), [&](const step& x, entry_map& m, steady_time now, auto& out) {
        return m.read(x.name(),
                      {.r = options_.r,
                       .is_atomic = x.is_sure,
                       .by_fingerprint = usual_size_ >= 1024 || is_of_set(x.what().what)},
                      now, out);
    });
}

void command_runner::write(step s, const entry_update& u) {
    s.is_write = true;
    s.replaces = u.what == entry_update::kind::replace;
    send(std::move(s), [&](const step& x, entry_map& m, steady_time now, auto& out) {
        return m.write(x.name(), u, how_to_write(options_, u), now, out);
    });
}

template <class F>
void command_runner::send(step s, F request) {
    const auto why = map_->call([&](entry_map& m, steady_time now, auto& out) {
        const auto number = request(s, m, now, out);
        if (!number.has_value()) return std::optional<not_sent>(number.error());
        if (fetches(s.what())) values_.begin_read(now);
        waiting_.emplace(*number,
                         std::move(s));  // before the call ends: then the answer may come
        return std::optional<not_sent>();
    });
    if (!why.has_value()) return;
    if (*why == not_sent::too_large) return fail(s, std::string("ERR ") + describe(*why), true);
    if (*why != not_sent::overloaded)
        return fail(s, std::string("CLUSTERDOWN ") + describe(*why), true);
    // Requests to slow replicas have not been closed yet.
    queue_.push_front(std::move(s));
    if (std::exchange(is_paused_, true)) return;
    node_->after(std::chrono::milliseconds(5), [this] {
        is_paused_ = false;
        go_on();
    });
}

bool command_runner::on_answer(const entry_answer& a) {
    auto found = waiting_.extract(a.request);
    if (!found) return false;
    step& s = found.mapped();
    if (fetches(s.what())) values_.end_read(a.result == outcome::timeout, node_->now());
    if (a.result != outcome::ok) {
        on_failure(std::move(s), a.result);
    } else if (s.is_write) {
        if (s.seen.has_value()) {
            s.seen->merge(a.value);
            // What each of them has made of the number, as if they had come last.
            const auto before = static_cast<std::uint64_t>(s.seen->number().value_or(0)) -
                                static_cast<std::uint64_t>(s.gain);
            const auto count = [&](step& x) {
                x.gain = static_cast<std::int64_t>(before + static_cast<std::uint64_t>(x.gain));
            };
            std::ranges::for_each(s.others, count);
            count(s);
        }
        const auto note = [](const step& x) {
            x.command().count += x.gain;
            x.command().has_written = true;
        };
        std::ranges::for_each(s.others, note);
        note(s);
        finish_key(s);
    } else {
        note_size(a.value);
        on_value(std::move(s), a.value);
    }
    go_on();
    return true;
}

bool command_runner::is_starting() const {
    const auto copies = map_->protocol().status().copies;
    return copies.complete < copies.ranges || node_->now() < joined_at_ + start_of_replica;
}

void command_runner::on_failure(step s, outcome result) {
    const bool is_untimed = result == outcome::refused && s.replaces;
    if ((is_untimed || (result == outcome::partial && !s.is_write)) && is_starting())
        return fail(s,
                    "CLUSTERDOWN nodes are starting, and have not compared their keys with "
                    "the others yet; try again",
                    true);
    if (is_untimed)
        return fail(s,
                    "CLUSTERDOWN too few replicas respond or are complete, or the clocks of "
                    "nodes differ by more than 500 ms",
                    true);
    if (result == outcome::refused) {
        // The key is not any more what it was when it was read.
        if (++s.attempts >= most_attempts)
            return fail(s,
                        "BUSY the key changes all the time, or was written before the clock was "
                        "set back, or its value would not fit into a message",
                        true);
        s.is_sure = false;
        s.seen.reset();
        return read(std::move(s));
    }
    if (s.is_write)
        fail(s, std::string("TIMEOUT ") + describe(result) + "; it may still be done", false);
    else
        fail(s, std::string("CLUSTERDOWN ") + describe(result), true);
}

void command_runner::fail(const step& s, const std::string& why, bool is_surely_not) {
    const auto tell = [&](const step& x) {
        task& t = x.command();
        if (t.error.empty() || !is_surely_not) t.error = why;
        t.is_surely_not = t.is_surely_not && is_surely_not;
    };
    std::ranges::for_each(s.others, tell);
    tell(s);
    finish_key(s);
}

void command_runner::finish_key(const step& s) {
    for (const step& x : s.others) finish_one(x);
    finish_one(s);
    if (s.leads) end_turn({s.what().what, s.name()});
}

void command_runner::finish_one(const step& s) {
    task& t = s.command();
    if (--t.left > 0) return;
    t.end();
    finish(s.of);
}

void command_runner::finish(const std::shared_ptr<batch>& all) {
    if (--all->left > 0) return;
    std::string replies = std::move(all->tasks.front().reply);
    for (std::size_t i = 1; i < all->answered; ++i) replies += all->tasks[i].reply;
    for (std::size_t i = all->answered; i < all->tasks.size(); ++i)
        give_back(all->origin[i], std::move(all->tasks[i].command));
    all->done(std::move(replies));
}

}  // namespace kv::dynamo
