// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/engine_dynamo.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/coordinator.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/value.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/dynamo/expiry_sweep.hpp"
#include "kv/engines/dynamo/key_listing.hpp"
#include "kv/engines/dynamo/own_pages.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"

namespace kv {

namespace {

using namespace std::chrono_literals;
using coterie::steady_time;
using coterie::replication::not_sent;
using coterie::replication::outcome;
using kind = entry_update::kind;

constexpr std::size_t most_together = 256;  // keys of commands that are under way for one client
constexpr unsigned most_attempts =
    5;                              // of a change that a replica refuses, since the key has changed
constexpr auto most_patience = 5s;  // a command that could not begin by then is refused
constexpr auto start_of_replica = 2s;  // a replica compares its keys a second after it is reached

/// A command that is under way: its keys are read or written one beside another.
struct task {
    operation command;
    std::size_t left = 0;  // keys
    std::int64_t count = 0;
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::vector<std::string> parts{};  // of an array
    std::size_t size = 0;              // of these, in bytes
    std::string reply{};
    std::string error{};
    // NOLINTEND(readability-redundant-member-init)
    bool has_written = false;   // some key
    bool is_surely_not = true;  // the error says that its key was not written

    void end() {
        if (!error.empty()) {
            if (is_surely_not && has_written)
                error = "TIMEOUT some keys have been written. One was not: " + error;
            reply.clear();
            append_error(reply, error);
        } else if (command.what == action::set) {
            reply = ok;
        } else if (command.what == action::get_all) {
            append_array(reply, parts.size());
            for (const std::string& p : parts) reply += p;
        } else if (reply.empty()) {
            append_integer(reply, count);
        }
    }
};

/// Commands that are carried out together.
struct batch {
    std::vector<task> tasks;
    std::size_t left;
    std::int64_t now;
    steady_time began;
    reply_handler done;
};

/// What is being done with one key of a command; or of several commands, where these are done by one request.
struct step {
    std::shared_ptr<batch> of;
    std::uint32_t place = 0;  // of its task
    std::uint32_t key = 0;
    unsigned attempts = 0;
    bool is_write = false;
    bool replaces = false;  // it writes a SET or a DEL
    bool is_sure = false;   // what was read stays
    std::int64_t gain = 0;  // what the command has counted when this has been written
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::optional<entry> seen{};  // what INCR has added to
    bool leads = false;           // it counts in its crowd
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::vector<step> others{};  // that came before it, and are done with it

    [[nodiscard]] task& command() const { return of->tasks[place]; }
    [[nodiscard]] const operation& what() const { return command().command; }
    [[nodiscard]] const std::string& name() const { return what().keys[key]; }
};

/// Commands of one kind on one key. Those that come while some are under way wait, and are then done together.
struct crowd {
    std::size_t under_way = 0;
    std::vector<step> next;
};
using crowd_name = std::pair<action, std::string>;

/// Whether commands of this kind can be done together: they take nothing from each other.
bool can_gather(const operation& o) {
    return o.what == action::add || o.what == action::insert ||
           (o.what == action::set && !o.keeps_deadline);
}

/// A write's stamp as a text. Texts have the order of the writes.
std::string text_of(const coterie::replication::write_stamp& s) {
    return fmt::format("{:016x}-{:016x}{:016x}", s.time.word(), s.writer.id, s.writer.incarnation);
}

bool is_of_set(action what) {
    return what == action::members || what == action::contains || what == action::count ||
           what == action::insert || what == action::remove;
}

/// Returns the number of replicas that a read must ask to see every acknowledged write.
unsigned sure_quorum(const dynamo_engine_options& o) { return std::max(o.r, o.n - o.w + 1); }

/// A node whose clock is ahead takes keys to have expired that have not. Without a clock guard it trusts its clock.
bool is_clock_right(const coterie::host& node) {
    const auto* const watch = node.find<clock_watch>("clocks");
    return watch == nullptr || watch->protocol().judge(node.now()) == clock_state::right;
}

class dynamo_engine final : public engine {
public:
    dynamo_engine(coterie::host& node, coterie::hosted<entry_map>& map,
                  coterie::hosted<key_listing::notes>& peers,
                  const coterie::placement::hash_ring& ring, const dynamo_engine_options& options,
                  const store_connector& connect)
        : node_(&node),
          map_(&map),
          options_(options),
          pages_(map),
          listing_(node, peers, map, pages_, ring, sure_quorum(options)),
          sweep_(node, map, pages_, sure_quorum(options),
                 [&node] { return is_clock_right(node); }) {
        waiting_.reserve(options.max_under_way);
        map.on_event(connect(map, [this](const entry_answer& a) { on_answer(a); }));
    }

    std::size_t execute(std::span<operation> commands, reply_handler done) override {
        std::size_t count = 0, keys = 0;
        while (count < commands.size() && (count == 0 || keys < most_together) &&
               is_free(commands.first(count), commands[count]))
            keys += commands[count++].keys.size();
        const std::shared_ptr<batch> all(new batch{.tasks = {},
                                                   .left = count,
                                                   .now = milliseconds_of(*node_),
                                                   .began = node_->now(),
                                                   .done = std::move(done)});
        all->tasks.reserve(count);
        for (operation& o : commands.first(count)) {
            if (o.what == action::erase) {  // each key counts once
                std::ranges::sort(o.keys);
                o.keys.erase(std::unique(o.keys.begin(), o.keys.end()), o.keys.end());
            }
            all->tasks.push_back({.command = std::move(o)});
            all->tasks.back().left = all->tasks.back().command.keys.size();
        }
        for (std::uint32_t i = 0; i < count; ++i) begin(all, i);
        return count;
    }

    void scan(std::uint64_t cursor, std::size_t count, page_handler done) override {
        listing_.scan(cursor, count, std::move(done));
    }

    void administer(const words& command, reply_handler done) override {
        const auto is = [&](std::string_view name, std::size_t size) {
            return command.size() >= size && is_word(command[1], name);
        };
        if (is("REPAIR", 2)) {
            map_->call([](entry_map& m, steady_time now, auto&) {
                m.compare_now(now);
                m.verify_now(now);
            });
            done(std::string(ok));
        } else if (is("ACCEPT-LOSS", 3)) {
            if (command[2] == node_->name() || !has_name(options_.nodes, command[2]))
                return done("-ERR expected the name of another node of the ring\r\n");
            map_->call(
                [&](entry_map& m, steady_time now, auto&) { m.accept_loss(command[2], now); });
            done(std::string(ok));
        } else if (is("COPY", 3)) {
            ask(std::move(done),
                {.repair = coterie::replication::read_repair::none, .is_own = true}, command[2],
                [](const entry& found) {
                    std::string reply(nil);
                    if (found == entry()) return reply;
                    reply.clear();
                    append_bulk(reply,
                                fmt::format("{:016x}", coterie::hash_of(coterie::hash_key(),
                                                                        coterie::encode(found))));
                    return reply;
                });
        } else if (is("STAMP", 3)) {
            ask(std::move(done), {.r = options_.r}, command[2], stamp_of);
        } else if (is("SET", 4)) {
            const auto o =
                parse_operation({command.begin() + 1, command.end()}, milliseconds_of(*node_));
            std::string reply;
            if (!o.has_value() || o->when != condition::always || o->keeps_deadline) {
                append_error(reply,
                             o.has_value() ? "ERR KV SET knows no NX, XX, KEEPTTL" : o.error());
                return done(std::move(reply));
            }
            const auto id = map_->call([&](entry_map& m, steady_time now, auto& out) {
                const entry_update u = text_update(o->values[0], o->number);
                return m.write(o->keys[0], u, how_to_write(u), now, out);
            });
            wait(std::move(done), id, stamp_of);
        } else {
            done(
                "-ERR the engine dynamo knows KV REPAIR, KV ACCEPT-LOSS node, KV COPY key, "
                "KV SET key value, KV STAMP key\r\n");
        }
    }

    void set_reachable(const std::string& node, bool is_reachable) override {
        if (is_reachable) joined_at_ = node_->now();
        listing_.set_reachable(node, is_reachable);
        map_->call([&](entry_map& m, steady_time now, auto&) {
            m.set_reachable(node, is_reachable, now);
        });
    }

    [[nodiscard]] status_fields status() const override {
        const auto s = map_->protocol().status();
        std::string nodes;
        for (const std::string& name : options_.nodes) nodes += (nodes.empty() ? "" : " ") + name;
        status_fields all{{"engine", "dynamo"}, {"nodes", std::move(nodes)}};
        const auto add = [&](const char* name, std::uint64_t n) {
            all.emplace_back(name, std::to_string(n));
        };
        add("keys", s.copies.keys);
        add("ring", s.copies.ring);
        add("n", options_.n);
        add("r", options_.r);
        add("w", options_.w);
        add("ranges", s.copies.ranges);
        add("complete", s.copies.complete);
        add("compared", s.copies.compared);
        add("to_compare", s.copies.to_compare);
        add("copied", s.copies.copied);
        add("hint_bytes", s.copies.hint_bytes);
        add("hint_nodes", s.copies.hint_nodes);
        add("under_way", waiting_.size());
        add("waiting", queue_.size() + gathered_);
        add("reads", s.requests.reads);
        add("writes", s.requests.writes);
        add("repairs", s.requests.repairs);
        add("hints", s.requests.hints);
        add("timeouts", s.requests.timeouts);
        add("partial", s.requests.partial);
        add("refused", s.copies.refused);
        add("forgotten", s.copies.forgotten);
        add("reclaimed", sweep_.reclaimed());
        add("damaged", s.copies.damaged);
        add("blocked", s.copies.blocked);
        add("to_verify", s.copies.to_verify);
        add("store_failures", s.copies.store_failures);
        all.emplace_back("awaits", join_names(map_->protocol().awaited_peers()));
        return all;
    }

private:
    using admin_answer = std::string (*)(const entry& found);
    struct admin_request {
        reply_handler done;
        admin_answer reply;
    };

    /// Whether a command can be carried out beside those before it: none has a key of it that one of them writes, or they keep their
    /// order in a crowd.
    static bool is_free(std::span<const operation> before, const operation& next) {
        constexpr std::size_t many = 64;  // to be compared with all others
        if (!before.empty() && next.keys.size() > many) return false;
        return std::ranges::none_of(before, [&](const operation& o) {
            return (is_write(o.what) || is_write(next.what)) &&
                   !(o.what == next.what && can_gather(o) && can_gather(next)) &&
                   std::ranges::find_first_of(o.keys, next.keys) != o.keys.end();
        });
    }
    static std::string stamp_of(const entry& found) {
        std::string reply;
        if (found.replaced() == coterie::replication::write_stamp()) return std::string(nil);
        append_bulk(reply, text_of(found.replaced()));
        return reply;
    }
    static entry_update text_update(const std::string& text, std::int64_t deadline) {
        return {.base = {.since = {}, .text = text}, .number = deadline};
    }
    /// A SET or a DEL is later than all that has ended, whatever the clocks say. Other changes carry what they are made on.
    [[nodiscard]] coterie::replication::write_options how_to_write(const entry_update& u) const {
        return {.w = options_.w,
                .dw = options_.syncs ? options_.w : 0,
                .is_atomic = u.what == kind::replace && options_.r + options_.w > options_.n};
    }

    // --- what an operator asks for --------------------------------------------------------------------

    void ask(reply_handler done, const coterie::replication::read_options& how,
             const std::string& key, admin_answer reply) {
        const auto id = map_->call(
            [&](entry_map& m, steady_time now, auto& out) { return m.read(key, how, now, out); });
        wait(std::move(done), id, reply);
    }
    void wait(reply_handler done, const std::expected<std::uint64_t, not_sent>& id,
              admin_answer reply) {
        if (id.has_value()) return void(asked_.emplace(*id, admin_request{std::move(done), reply}));
        std::string why;
        if (id.error() == not_sent::unavailable && reply != stamp_of)
            why = nil;  // this node is no replica of the key
        else
            append_error(why, std::string("CLUSTERDOWN ") + describe(id.error()));
        done(std::move(why));
    }

    // --- commands -------------------------------------------------------------------------------------

    /// Begins with all keys of a command.
    void begin(const std::shared_ptr<batch>& all, std::uint32_t place) {
        task& t = all->tasks[place];
        const operation& o = t.command;
        const auto refuse = [&](std::string_view why) {
            t.error = why;
            t.end();
            finish(all);
        };
        if (o.when != condition::always)
            return refuse("ERR NX and XX need the engine raft: here nobody can decide them");
        if (o.what == action::set && std::ranges::any_of(o.values, [&](const std::string& v) {
                return v.size() > options_.max_text;
            }))
            return refuse(
                fmt::format("ERR a text is above the limit of {} bytes", options_.max_text));
        if (queue_.size() + gathered_ > options_.max_waiting)
            return refuse("BUSY too many commands wait. Try again later");
        if (o.what == action::get_all) t.parts.resize(o.keys.size());
        const auto size = static_cast<std::uint32_t>(o.keys.size());
        for (std::uint32_t i = 0; i < size; ++i) {
            step s{.of = all, .place = place, .key = i};
            // The first values tell how many may follow.
            if (i < 16 && queue_.empty() && waiting_.size() < most_under_way())
                start(std::move(s));
            else
                queue_.push_back(std::move(s));
        }
        if (waiting_.empty()) go_on();
    }

    /// Keys at a time. Too many large texts would be too late, and more than may wait for a node.
    [[nodiscard]] std::size_t most_under_way() const {
        constexpr std::size_t most_bytes = std::size_t{8} << 20;
        return std::min(options_.max_under_way,
                        std::max<std::size_t>(most_bytes / (usual_size_ + 1), 8));
    }

    void start(step s) {
        const operation& o = s.what();
        // Nobody wants the other values of an array that is too large.
        if (s.command().size > most_answer) return finish_key(s);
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
        if (o.what == action::set && !o.keeps_deadline)
            write(std::move(s), text_update(o.values[s.key], o.number));
        else
            read(std::move(s));
    }

    /// Whether nothing of its command was done for long. The client may have gone.
    [[nodiscard]] bool is_late(const step& s) const {
        return node_->now() - s.of->began > most_patience &&
               s.command().left == s.what().keys.size();
    }
    void refuse_late(const step& s) {
        fail(s, "BUSY too much was to be done before this. Try again later", true);
    }

    // --- crowds ---------------------------------------------------------------------------------------

    /// Some of a crowd go on together. The last one stands for all.
    step join(std::vector<step> some) {
        step s = std::move(some.back());
        some.pop_back();
        s.others = std::move(some);
        s.leads = true;
        ++crowds_[{s.what().what, s.name()}].under_way;
        return s;
    }
    /// The same in their order. Then `end_turn` is due, after the parts have joined.
    static std::vector<step> split(step s) {
        std::vector<step> all = std::exchange(s.others, {});
        all.push_back(std::move(s));
        return all;
    }
    /// Some of a crowd have ended. After the last of them those begin that have come meanwhile.
    void end_turn(const crowd_name& name) {
        const auto found = crowds_.find(name);
        if (--found->second.under_way > 0) return;
        std::vector<step> in_time, late;
        for (step& s : found->second.next) (is_late(s) ? late : in_time).push_back(std::move(s));
        gathered_ -= found->second.next.size();
        crowds_.erase(found);
        if (!in_time.empty()) queue_.push_front(join(std::move(in_time)));
        if (!late.empty()) refuse_late(join(std::move(late)));
    }

    /// Goes on with what waits.
    void go_on() {
        while (!queue_.empty() && !is_paused_ && waiting_.size() < most_under_way()) {
            step s = std::move(queue_.front());
            queue_.pop_front();
            start(std::move(s));
        }
    }

    void read(step s) {
        s.is_write = false;
        send(std::move(s), [&](const step& x, entry_map& m, steady_time now, auto& out) {
            return m.read(x.name(),
                          {.r = options_.r,
                           .is_atomic = x.is_sure,
                           .by_fingerprint = usual_size_ >= 1024 || is_of_set(x.what().what)},
                          now, out);
        });
    }
    void write(step s, const entry_update& u) {
        s.is_write = true;
        s.replaces = u.what == kind::replace;
        send(std::move(s), [&](const step& x, entry_map& m, steady_time now, auto& out) {
            return m.write(x.name(), u, how_to_write(u), now, out);
        });
    }
    template <class F>
    void send(step s, F request) {
        const auto why = map_->call([&](entry_map& m, steady_time now, auto& out) {
            const auto number = request(s, m, now, out);
            if (!number.has_value()) return std::optional<not_sent>(number.error());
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
        node_->after(5ms, [this] {
            is_paused_ = false;
            go_on();
        });
    }

    void on_answer(const entry_answer& a) {
        auto found = waiting_.extract(a.request);
        if (!found) {
            if (pages_.take(a)) return;
            if (auto admin = asked_.extract(a.request)) answer_operator(admin.mapped(), a);
            return;
        }
        step& s = found.mapped();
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
            on_value(std::move(s), a.value);
        }
        go_on();
    }

    static void answer_operator(admin_request& admin, const entry_answer& a) {
        std::string reply;
        if (a.result == outcome::ok)
            reply = admin.reply(a.value);
        else
            append_error(reply, std::string("TIMEOUT ") + describe(a.result));
        admin.done(std::move(reply));
    }

    /// Whether replicas are likely to refuse because they have not compared their keys since their start.
    [[nodiscard]] bool is_starting() const {
        const auto copies = map_->protocol().status().copies;
        return copies.complete < copies.ranges || node_->now() < joined_at_ + start_of_replica;
    }

    void on_failure(step s, outcome result) {
        const bool is_untimed = result == outcome::refused && s.replaces;
        if ((is_untimed || (result == outcome::partial && !s.is_write)) && is_starting())
            return fail(s,
                        "CLUSTERDOWN nodes are starting, and have not compared their keys with "
                        "the others yet; try again",
                        true);
        if (is_untimed)
            return fail(s,
                        "CLUSTERDOWN too few replicas answer or are complete, or the clocks of "
                        "nodes differ by more than 500 ms",
                        true);
        if (result == outcome::refused) {
            // The key is not any more what it was when it was read.
            if (++s.attempts >= most_attempts)
                return fail(
                    s,
                    "BUSY the key changes all the time, or its value would not fit into a message",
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

    void fail(const step& s, const std::string& why, bool is_surely_not) {
        const auto tell = [&](const step& x) {
            task& t = x.command();
            if (t.error.empty() || !is_surely_not) t.error = why;
            t.is_surely_not = t.is_surely_not && is_surely_not;
        };
        std::ranges::for_each(s.others, tell);
        tell(s);
        finish_key(s);
    }
    void finish_key(const step& s) {
        for (const step& x : s.others) finish_one(x);
        finish_one(s);
        if (s.leads) end_turn({s.what().what, s.name()});
    }
    static void finish_one(const step& s) {
        task& t = s.command();
        if (--t.left > 0) return;
        t.end();
        finish(s.of);
    }
    static void finish(const std::shared_ptr<batch>& all) {
        if (--all->left > 0) return;
        std::string replies = std::move(all->tasks.front().reply);
        for (std::size_t i = 1; i < all->tasks.size(); ++i) replies += all->tasks[i].reply;
        all->done(std::move(replies));
    }

    /// A key has been read.
    void on_value(step s, const entry& found) {
        task& t = s.command();
        if (t.size > most_answer) return finish_key(s);
        const operation& o = t.command;
        const std::int64_t now = s.of->now;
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
                usual_size_ = std::max(reply.size(), usual_size_ - usual_size_ / 16);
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
                break;
            case action::contains:
                t.count = type == entry_type::set && found.members().contains(o.values.front());
                break;
            case action::count:
                t.count =
                    type == entry_type::set ? static_cast<std::int64_t>(found.members().size()) : 0;
                break;
            case action::set:  // KEEPTTL
                return write(
                    std::move(s),
                    text_update(o.values[s.key], type == entry_type::none ? 0 : found.deadline()));
            default: return change(std::move(s), found, type);
        }
        finish_key(s);
    }

    void change(step s, const entry& found, entry_type type) {
        const operation& o = s.what();
        const std::int64_t now = s.of->now;
        s.gain = 1;
        switch (o.what) {
            case action::erase:
                if (type == entry_type::none) break;
                return write(std::move(s), {});
            case action::expire:
            case action::persist:
                if (type == entry_type::none ||
                    (o.what == action::persist && found.deadline() == 0))
                    break;
                if (o.what == action::expire && o.number <= now) return write(std::move(s), {});
                {
                    entry_update u = found.change(kind::expire, now);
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
                entry_update u = found.change(kind::remove, now);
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

    /// INCR and its kin.
    void add(step s, const entry& found, std::int64_t n) {
        const crowd_name name(s.what().what, s.name());
        entry_update u = found.change(kind::add, s.of->now);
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

    /// SADD.
    void insert(step s, const entry& found, entry_type type) {
        const crowd_name name(s.what().what, s.name());
        entry_update u = found.change(kind::insert, s.of->now);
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

    /// There is nothing to do, if what was read is what a quorum has. Else it may be what nobody finds later.
    void finish_unchanged(step s) {
        if (s.is_sure) return finish_key(s);
        s.is_sure = true;
        read(std::move(s));
    }

    coterie::host* node_;
    coterie::hosted<entry_map>* map_;
    dynamo_engine_options options_;
    own_pages pages_;
    key_listing listing_;
    expiry_sweep sweep_;
    std::unordered_map<std::uint64_t, step> waiting_;  // by their requests
    std::unordered_map<std::uint64_t, admin_request> asked_;
    std::deque<step> queue_;
    std::map<crowd_name, crowd> crowds_;
    std::size_t gathered_ = 0;                    // that wait in crowds
    steady_time joined_at_ = steady_time::min();  // when a node last came into reach
    bool is_paused_ = false;
    std::size_t usual_size_ = 0;  // of texts that were read lately: rather that of the large ones
};

}  // namespace

std::expected<std::unique_ptr<engine>, coterie::host_error> start_dynamo_engine(
    coterie::host& node, const dynamo_engine_options& options, const store_connector& connect) {
    std::vector<coterie::placement::node> nodes;
    for (const std::string& name : options.nodes) nodes.push_back({.name = name});
    std::ranges::sort(nodes, {}, &coterie::placement::node::name);
    // Nodes with other rings have nothing to say to each other: writes of one would not meet the reads of another.
    std::string ring_text = std::to_string(options.n);
    for (const auto& n : nodes) ring_text += ' ' + n.name;
    const std::string ring_name =
        fmt::format("{:016x}", coterie::hash_of(coterie::hash_key(), ring_text));
    const auto ring = coterie::placement::hash_ring::make(nodes, {.copies = options.n});
    if (!ring.has_value())
        return std::unexpected(coterie::host_error{coterie::host_errc::bad_name, "the ring"});
    coterie::replication::replicated_map_options limits;
    limits.requests.max_requests = std::min<std::size_t>(8 * options.max_under_way, 65'536);
    limits.requests.via = limits.copies.via = coterie::channel::stream;
    limits.copies.grace = options.grace;
    limits.copies.is_new_cluster = options.is_new_cluster;
    const auto map =
        node.add("entries " + ring_name, entry_map(node, *ring, limits, options.secret));
    if (!map.has_value()) return std::unexpected(map.error());
    const auto peers = node.add("listing " + ring_name, key_listing::notes());
    if (!peers.has_value()) return std::unexpected(peers.error());
    return std::make_unique<dynamo_engine>(node, **map, **peers, *ring, options, connect);
}

}  // namespace kv
