// SPDX-License-Identifier: BSL-1.0

#include "coordination/storm.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/clock_faults.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/trace.hpp>

#include "coordination/proxied_client.hpp"
#include "support/refusal.hpp"

using namespace std::chrono_literals;

namespace coterie::test {

namespace {

using coordination::client_event;
using coordination::key_value;
using coordination::store_errc;

constexpr std::size_t clients = 4;
constexpr auto reserved_ahead = 4s;

/// Three runs in four have wrong clocks. The others show that a release is safe with a smaller `max_clock_error`.
constexpr bool has_wrong_clocks(std::uint64_t seed) { return seed / 2 % 4 != 3; }

/// A transaction that somebody has begun, and what came of it.
struct written {
    std::uint64_t boot = 0;
    std::string lock{};       // that it depends on; empty: on none
    std::uint64_t token = 0;  // of the lock
    std::optional<client_event> told{};
};

/// The ids that somebody has made with a worker id, as wall time.
struct claim {
    std::uint64_t worker = 0;
    wall_time first = wall_time::max();
    wall_time last = wall_time::min();
};

/// What somebody who watches was told, and up to which revision he had seen all.
struct sight {
    std::uint64_t after = 0;
    client_event told;
};

/// Everything that is known of a run.
struct record {
    sim::world& world;
    steady_time calm;  // No fault begins after it.
    std::string failure{};
    std::map<std::uint64_t, written> writes{};  // by what they write
    std::vector<claim> claims{};
    std::vector<sight> sights{};
    std::map<std::string, std::uint64_t> tokens{};  // of each lock, the last one that was told

    void require(bool holds, std::string_view what, std::string_view about = {}) {
        if (holds || !failure.empty()) return;
        ((failure = what) += ": ") += about;
        failure += " at " + std::to_string(world.now().time_since_epoch() / 1ms) + " ms";
    }
};

const coordination::key_range watched = coordination::all_below("written/");

/// What a client's process does. It begins anew after a crash.
class application {
public:
    application(host& node, record& r, const std::vector<std::string>& servers)
        : node_(&node), record_(&r) {
        const coordination::client_options options{
            .servers = servers, .lease = {.ttl = 2s}, .patience = 500ms, .poll_patience = 4s};
        client_ = node.add("coordination", proxied_client(options, node.random()())).value();
        client_->on_event([this](const client_event& e) { take(e); });
        go_on();
        write_on();
    }

    /// Calls f(name) for each lock that is this client's at this moment, also where nobody is awake to ask.
    template <class F>
    void for_each_held(steady_time now, F&& f) const {
        for (const auto& [number, l] : locks_)
            if (client_->protocol().holds(number, now))
                for (const std::string& name : l.names) f(name);
    }
    /// For how long somebody has waited for a lock who waits as long as it takes.
    [[nodiscard]] std::chrono::nanoseconds longest_wait() const {
        std::chrono::nanoseconds longest{};
        for (const auto& [number, l] : locks_)
            if (l.tokens.empty()) longest = std::max(longest, node_->now() - l.asked_at);
        return longest;
    }

    /// The store refuses this client's requests for a while.
    void refuse(const refusal& how, std::chrono::nanoseconds length) {
        const auto set = [this](const refusal& to) {
            begin([&](proxied_client& c, steady_time, auto&) { c.refusing = to; });
        };
        set(how);
        node_->after(length, [set] { set({}); });
    }
    /// The reader of the watch drops its changes and pauses it for a while, as that of a slow handler does.
    void fall_behind(std::chrono::nanoseconds length) {
        is_dropping_ = true;
        begin([&](auto& c, steady_time now, auto& out) { c.pause_watch(watch_, now, out); });
        node_->after(length, [this] {
            begin([&](auto& c, steady_time now, auto& out) { c.list_again(watch_, now, out); });
        });
    }
    void check_current(const std::map<std::string, key_value>& stored) const {
        const auto here = stored.find("here/" + name());
        record_->require(here != stored.end(), "a key is not kept", name());
        record_->require(here == stored.end() || here->second.value == std::to_string(updates_),
                         "a key has an old value", name());
        for (const std::uint64_t number : ended_)
            record_->require(!client_->protocol().holds(number, node_->now()),
                             "a lock is held after its end", name());
    }

    /// Makes an id now, if there may be one.
    void make_id() {
        const wall_time now = node_->wall_now();
        if (!has_worker_ || now < from_ || now >= until_) return;
        claim& c = record_->claims[claim_];
        c.first = std::min(c.first, now);
        c.last = std::max(c.last, now);
        last_id_at_ = record_->world.now();
    }

    /// Gives everything back, one by one or at once.
    void stop(bool at_once) {
        has_stopped_ = true;
        if (at_once) {
            locks_.clear();
            has_worker_ = false;
            has_closed_ = true;
            return begin([](auto& c, steady_time now, auto& out) { return c.close(now, out); });
        }
        const auto all = locks_;
        for (const auto& [number, l] : all) end(number);
        end(kept_);
        end_worker();
    }
    /// Takes locks and gives them back, to show that this still works.
    void lock_once_more() { lock({"a", "a/b", "c"}, {}); }

    [[nodiscard]] const coordination::configuration& copy() const noexcept { return copy_; }
    [[nodiscard]] const std::string& name() const noexcept { return node_->name(); }
    [[nodiscard]] std::uint64_t boot() const noexcept { return node_->boot(); }
    [[nodiscard]] steady_time last_id_at() const noexcept { return last_id_at_; }
    [[nodiscard]] std::string why_behind() const { return client_->protocol().status().why_behind; }
    [[nodiscard]] bool has_closed() const noexcept { return has_closed_; }
    [[nodiscard]] std::uint64_t acquired() const noexcept { return acquired_; }

private:
    struct held {
        std::vector<std::string> names;
        steady_time asked_at;
        bool has_limit = false;
        std::map<std::string, std::uint64_t> tokens{};  // none: it is not held
    };

    /// What is told of the call comes when `f` has returned.
    template <class F>
    void begin(F&& f) {
        client_->call([&](proxied_client& c, steady_time now, proxied_client::output& out) {
            c.use(now, out, [&] { f(c, now, out); });
        });
    }
    /// From then on it makes no ids.
    void end_worker() {
        has_worker_ = false;
        end(worker_);
    }
    void end(std::uint64_t number) {
        begin([&](auto& c, steady_time now, auto& out) { c.end(number, now, out); });
    }
    std::chrono::milliseconds up_to(std::uint64_t ms) {
        return std::chrono::milliseconds(1 + uniform_below(node_->random(), ms));
    }

    void lock(std::vector<std::string> names, const coordination::lock_options& options) {
        begin([&](auto& c, steady_time now, auto& out) {
            locks_.emplace(c.lock_all(names, options, now, out),
                           held{names, node_->now(), options.wait != no_limit});
        });
    }

    /// Keeps its key with the next value, and then ends the older registration.
    void update_key() {
        begin([&](auto& c, steady_time now, auto& out) {
            const std::uint64_t older = kept_;
            kept_ = c.keep("here/" + name(), std::to_string(++updates_), now, out);
            c.end(older, now, out);
        });
    }

    /// Now and then it wants a lock or a worker id. It begins again what has failed at once.
    void go_on() {
        if (has_stopped_) return;
        if (watch_ == 0)
            begin([&](auto& c, steady_time now, auto& out) {
                watch_ = c.watch(watched, 0, now, out);
            });
        if (kept_ == 0) update_key();
        const bool is_stormy = record_->world.now() < record_->calm;
        begin([&](proxied_client& c, steady_time, auto&) { c.reorders = is_stormy; });
        if (is_stormy && bernoulli(node_->random(), 0.3)) {
            update_key();
            update_key();
        }
        // On the slowest links, a queue of eight places alone would take as long as a wait may last in the calm.
        if (locks_.size() < (is_stormy ? 2U : 1U)) {
            static const std::vector<std::vector<std::string>> names = {
                {"a"}, {"a/b"}, {"c", "a"}, {"a", "c"}};
            coordination::lock_options options{.value = node_->name()};
            if (bernoulli(node_->random(), 0.3)) options.wait = up_to(1'000);
            lock(names[uniform_below(node_->random(), names.size())], options);
        }
        begin([&](auto& c, steady_time now, auto&) { c.set_wall(node_->wall_now(), now); });
        if (worker_ == 0)
            begin([&](auto& c, steady_time now, auto& out) {
                c.has_claim_waited = false;
                worker_ = c.claim_worker(
                    {.count = clients,
                     .max_clock_error =
                         has_wrong_clocks(record_->world.seed()) ? reserved_ahead : 2s,
                     .ahead = reserved_ahead},
                    node_->wall_now(), now, out);
            });
        else if (has_worker_ && bernoulli(node_->random(), 0.2))
            end_worker();
        // Somebody changes his mind while a key is on its way.
        if (bernoulli(node_->random(), 0.1))
            begin([&](auto& c, steady_time now, auto& out) {
                c.end(c.keep("here/not/" + name(), "", now, out), now, out);
            });
        node_->after(up_to(2'000), [this] { go_on(); });
    }

    /// Writes what depends on nothing.
    void write_on() {
        if (has_stopped_) return;
        write(0, {.boot = boot()});
        node_->after(up_to(1'000), [this] { write_on(); });
    }
    void write(std::uint64_t lock, written w) {
        const std::uint64_t text = record_->writes.size() + 1;
        coordination::transaction t{
            .then = {coordination::put("written/" + w.lock, std::to_string(text))}};
        record_->writes[text] = std::move(w);
        begin([&](auto& c, steady_time now, auto& out) {
            written_[lock == 0 ? c.commit(std::move(t), now, out)
                               : c.guarded(lock, std::move(t), now, out)] = text;
        });
    }

    /// A holder writes. It may be too late and not know it.
    void use(std::uint64_t lock) {
        const auto at = locks_.find(lock);
        if (at == locks_.end()) return;
        if (has_stopped_ || bernoulli(node_->random(), 0.3)) return end(lock);
        const auto& [name, token] = *at->second.tokens.begin();
        write(lock, {.boot = boot(), .lock = name, .token = token});
        node_->after(up_to(300), [this, lock] { use(lock); });
    }

    void take(const client_event& e) {
        record_->require(!ended_.contains(e.number), "an event after the last", name());
        if (e.is_last) ended_.insert(e.number);
        if (e.number == watch_) return see(e);
        if (e.number == kept_) return take_registration(e);
        if (e.number == worker_) return take_worker(e);
        if (const auto at = written_.find(e.number); at != written_.end()) {
            record_->writes[at->second].told = e;
            written_.erase(at);
            return;
        }
        const auto at = locks_.find(e.number);
        if (at == locks_.end()) return;
        if (e.what == client_event::acquired) take_lock(at->second, e);
        if (!e.is_last) return;
        const held& l = at->second;
        // Of several locks, a later one may be refused before it has ever worked.
        const bool must_last = l.names.size() == 1 && !l.has_limit &&
                               client_->protocol().queued_calls.contains(e.number);
        if (l.tokens.empty()) check_end_of_wait(e, must_last, "a wait for a lock has ended");
        locks_.erase(at);
    }

    void check_end_of_wait(const client_event& e, bool must_last, std::string_view what) {
        const bool is_allowed = has_stopped_ || (e.what != client_event::lost && !must_last);
        record_->require(is_allowed, what, name());
    }

    void take_registration(const client_event& e) {
        was_kept_ = was_kept_ || e.what == client_event::committed;
        if (!e.is_last) return;
        check_end_of_wait(e, was_kept_, "a registration has ended");
        kept_ = 0;
    }

    void take_lock(held& l, const client_event& e) {
        ++acquired_;
        record_->require(client_->protocol().holds(e.number, node_->now()),
                         "acquired when it is over", node_->name());
        for (const key_value& k : e.keys) {
            l.tokens[k.key] = k.created;
            record_->require(record_->tokens[k.key] < k.created, "a token that does not grow",
                             k.key);
            record_->tokens[k.key] = k.created;
        }
        node_->after(up_to(300), [this, number = e.number] { use(number); });
    }

    void take_worker(const client_event& e) {
        if (e.is_last && !was_worker_acquired_)
            check_end_of_wait(e, client_->protocol().has_claim_waited, "a claim has ended");
        was_worker_acquired_ = !e.is_last;
        if (e.what == client_event::acquired) {
            claim_ = record_->claims.size();
            record_->claims.push_back({.worker = e.worker});
            from_ = e.from;
        }
        if (!e.is_last) until_ = e.until;
        has_worker_ = !e.is_last;
        if (e.is_last) worker_ = 0;
    }

    void see(const client_event& e) {
        if (e.is_last) {
            check_end_of_wait(e, copy_.revision() != 0, "a watch has ended");
            watch_ = 0;
        }
        is_dropping_ = is_dropping_ && e.what != client_event::listed;
        if (is_dropping_) return;
        record_->sights.push_back({.after = copy_.revision(), .told = e});
        copy_.take(e, node_->now());
    }

    host* node_;
    record* record_;
    hosted<proxied_client>* client_ = nullptr;
    std::uint64_t watch_ = 0;
    bool is_dropping_ = false;
    std::uint64_t kept_ = 0;
    std::uint64_t updates_ = 0;
    bool was_kept_ = false;
    std::uint64_t worker_ = 0;
    bool has_worker_ = false;
    bool was_worker_acquired_ = false;
    std::set<std::uint64_t> ended_;
    std::size_t claim_ = 0;
    wall_time from_{};
    wall_time until_{};
    steady_time last_id_at_;
    std::map<std::uint64_t, held> locks_;
    std::map<std::uint64_t, std::uint64_t> written_;  // by number: what they write
    coordination::configuration copy_;
    std::uint64_t acquired_ = 0;
    bool has_stopped_ = false;
    bool has_closed_ = false;
};

/// A run: the storm, the calm, and the judgement.
class storm {
public:
    storm(const sim::scenario_setup& s, trace::trace* recorder)
        : setup_(s), world_(s.seed), net_(world_), random_(world_.random("storm")) {
        world_.record_to(recorder);
        servers_ = names(s.nodes - clients, 's');
        for (const std::string& name : servers_)
            net_.add(name, [this](host& node) { run_server(node); });
        for (const std::string& name : names(clients, 'c'))
            net_.add(name, [this](host& node) {
                applications_[node.name()] = std::make_unique<application>(node, record_, servers_);
            });
        // Raft has no leader for long where an answer takes as long as an election.
        constexpr std::chrono::milliseconds delays[] = {2ms, 60ms, 300ms};
        const auto delay = delays[uniform_below(random_, servers_.size() == 1 ? 3 : 2)];
        world_.links().set_profile({.delay = sim::latency::uniform(1ms, delay)});
        for (trace::node_id id = 0; id < s.nodes; ++id) {
            world_.set_drift(id, sim::ppm(bernoulli(random_, 0.5) ? 10'000 : -10'000));
            world_.step_clock(id, std::chrono::milliseconds(uniform_between(random_, -200, 200)));
        }
        sim::run_script(world_, s.faults);
    }

    static std::vector<std::string> names(std::size_t count, char kind) {
        std::vector<std::string> all;
        for (std::size_t i = 1; i <= count; ++i) all.push_back(kind + std::to_string(i));
        return all;
    }

    sim::scenario_result run_all() {
        run_storm();
        // Somebody may be down where it has failed before its end.
        if (record_.failure.empty()) judge_calm();
        return {record_.failure.empty(), record_.failure, world_.hash(), world_.events()};
    }

private:
    void run_storm() {
        const std::chrono::nanoseconds calm = setup_.faults.faults.back().at;
        while (world_.now() < steady_time(calm - 4s) && record_.failure.empty()) {
            run_for(std::chrono::milliseconds(uniform_between(random_, 500, 4'000)));
            cut_off_holder();
            disturb_any();
        }
        run_for(steady_time(calm + 40s) - world_.now());
        for_each_application([&](application& a) {
            record_.require(a.longest_wait() < 20s, "somebody waits for ever");
            record_.require(a.last_id_at() > steady_time(calm + 15s), "no ids in the calm",
                            a.name());
        });
    }

    void judge_calm() {
        // On the slowest links a request times out now and then, so each client gets some time.
        for_each_application([&](application& a) {
            for (int i = 0; i < 50 && !a.why_behind().empty(); ++i) run_for(100ms);
            record_.require(a.why_behind().empty(), "a client is behind", a.why_behind());
        });
        read_history();
        for_each_application([&](application& a) { a.check_current(state_); });
        bool at_once = false;
        for_each_application([&](application& a) { a.stop(std::exchange(at_once, !at_once)); });
        run_for(12s);
        read_history();
        for (const auto& [name, k] : state_)
            record_.require(name.starts_with("written/") || name.starts_with("workers/") ||
                                name.starts_with("coterie/"),
                            "something is left behind", name);
        for (const auto& [name, k] : state_)
            record_.require(!name.ends_with(".holder"), "a worker id is left behind", name);
        for_each_application([&](application& a) {
            const std::uint64_t before = a.acquired();
            a.lock_once_more();
            for (int i = 0; i < 20 && a.acquired() == before; ++i) run_for(500ms);
            record_.require(a.acquired() == before + 1, "no lock in the calm");
        });
        judge_writes();
        judge_claims();
        judge_sights();
    }

    void run_server(host& node) {
        const coordination::server_options options{
            .limits = {.max_answer_bytes = std::size_t{1} << 30, .max_history = 1'000'000},
            .poll_time = 3s,
            .lease_check = 10ms};
        if (servers_.size() == 1)
            (void)node.add("coordination", coordination::server(options)).value();
        else
            (void)coordination::add_replicated_server(
                node, "coordination",
                {.name = node.name(), .boot = node.boot(), .first_voters = servers_}, options)
                .value();
    }

    template <class F>
    void for_each_application(F&& f) {
        for (auto& [name, a] : applications_)
            if (world_.at(*world_.find(name)).state() != sim::node_state::down) f(*a);
    }

    /// Looks now and then whether a lock has two holders.
    void run_for(std::chrono::nanoseconds d) {
        for (const steady_time end = world_.now() + d;
             world_.now() < end && record_.failure.empty();) {
            world_.run_for(5ms);
            std::set<std::string> held;
            for (auto& [name, a] : applications_) {
                const trace::node_id id = *world_.find(name);
                const sim::node& n = world_.at(id);
                if (n.state() == sim::node_state::down) continue;
                a->for_each_held(n.now(), [&](const std::string& lock) {
                    record_.require(held.insert(lock).second, "two holders", lock);
                });
                // Of a process that is paused the thread that makes ids may go on.
                a->make_id();
            }
        }
    }

    /// Who has a lock cannot reach the store for longer than its lease lasts.
    void cut_off_holder() {
        for (auto& [name, a] : applications_) {
            const trace::node_id id = *world_.find(name);
            bool is_holder = false;
            if (world_.at(id).state() == sim::node_state::up)
                a->for_each_held(world_.at(id).now(), [&](const auto&) { is_holder = true; });
            if (!is_holder || bernoulli(random_, 0.3)) continue;
            return cut_off(id, 3s);
        }
    }

    void cut_off(trace::node_id id, std::chrono::nanoseconds length) {
        for (const std::string& server : servers_) {
            const trace::node_id s = *world_.find(server);
            world_.cut(id, s);
            world_.cut(s, id);
            world_.after(length, [this, id, s] {
                world_.release(id, s);
                world_.release(s, id);
            });
        }
    }

    /// Clients meet a refusal, an outage or a slow reader, for up to four leases.
    void disturb_any() {
        for (auto& [name, a] : applications_) {
            const trace::node_id id = *world_.find(name);
            if (world_.at(id).state() != sim::node_state::up) continue;
            const std::chrono::milliseconds length(uniform_between(random_, 100, 8'000));
            const std::uint64_t choice = uniform_below(random_, 10);
            if (choice < 2) a->refuse(refusal::draw(random_), length);
            if (choice == 2) cut_off(id, length);
            if (choice == 3) a->fall_behind(length);
        }
    }

    void read_history() {
        const coordination::keyspace* newest = nullptr;
        for (const std::string& name : servers_) {
            const auto* host = world_.program<sim::host>(*world_.find(name));
            const auto& found = host->find<coordination::server>("coordination")->protocol().keys();
            if (newest == nullptr || newest->revision() < found.revision()) newest = &found;
        }
        const auto poll = [&](std::uint64_t after, coordination::key_range range) {
            return newest->read({.what = coordination::request_kind::poll,
                                 .revision = after,
                                 .keys = std::move(range)});
        };
        // The first revision follows from when the store was started.
        std::uint64_t first = 1;
        for (std::uint64_t end = newest->revision(); first < end;) {
            const std::uint64_t middle = first + (end - first) / 2;
            if (poll(middle, {.key = "no key"}).is_whole)
                first = middle + 1;
            else
                end = middle;
        }
        history_ = poll(first, coordination::all_below("")).keys;
        state_.clear();
        for (const key_value& k : history_) change(state_, k);
    }

    using keys = std::map<std::string, key_value>;
    static void change(keys& all, const key_value& k) {
        if (k.exists())
            all[k.key] = k;
        else
            all.erase(k.key);
    }

    /// Each transaction was done once, or never, as its client was told; and those of a lock by its holder alone.
    void judge_writes() {
        read_history();
        std::map<std::uint64_t, int> done;
        keys now;
        for (const key_value& k : history_) {
            change(now, k);
            if (!k.key.starts_with("written/") || !k.exists()) continue;
            const std::uint64_t text = std::stoull(k.value);
            ++done[text];
            const written& w = record_.writes[text];
            if (w.lock.empty()) continue;
            std::uint64_t first = ~std::uint64_t{0};
            const std::string queue = w.lock + "/~";
            for (auto at = now.lower_bound(queue); at != now.end() && at->first.starts_with(queue);
                 ++at)
                first = std::min(first, at->second.created);
            record_.require(first == w.token, "written without the lock", k.value);
        }
        for (const auto& [text, w] : record_.writes) {
            const std::string about = std::to_string(text);
            record_.require(done[text] <= 1, "done twice", about);
            if (!w.told) {
                for_each_application([&](application& a) {
                    record_.require(a.boot() != w.boot || a.has_closed(), "never told", about);
                });
            } else if (w.told->what == client_event::committed) {
                record_.require(done[text] == 1, "told and not done", about);
            } else if (w.told->error != store_errc::no_answer) {
                record_.require(done[text] == 0, "done and not told", about);
            }
        }
    }

    /// No two processes have made the same id.
    void judge_claims() {
        for (const claim& a : record_.claims)
            for (const claim& b : record_.claims)
                if (&a != &b && a.worker == b.worker && a.first <= a.last && b.first <= b.last)
                    record_.require(a.last < b.first || b.last < a.first, "two equal ids",
                                    std::to_string(a.worker));
    }

    /// Who watches has seen each change once and in order, or all there was.
    void judge_sights() {
        std::map<std::uint64_t, keys> states;  // after each revision
        keys now;
        for (const key_value& k : history_) {
            if (!watched.contains(k.key)) continue;
            change(now, k);
            states[k.modified] = now;
        }
        for (const sight& s : record_.sights) {
            std::vector<key_value> expected;
            if (s.told.what == client_event::listed) {
                auto at = states.upper_bound(s.told.revision);
                if (at != states.begin())
                    for (const auto& [name, k] : std::prev(at)->second) expected.push_back(k);
            } else {
                for (const key_value& k : history_)
                    if (watched.contains(k.key) && s.after < k.modified &&
                        k.modified <= s.told.revision)
                        expected.push_back(k);
            }
            record_.require(s.told.is_last || s.told.keys == expected, "seen otherwise than it was",
                            std::to_string(s.told.revision));
        }
        for_each_application([&](application& a) {
            record_.require(a.has_closed() || std::ranges::equal(a.copy().keys(), now),
                            "a change was not seen");
        });
    }

    sim::scenario_setup setup_;
    sim::world world_;
    record record_{world_, steady_time(setup_.faults.faults.back().at)};
    std::vector<std::string> servers_;
    std::map<std::string, std::unique_ptr<application>> applications_;
    sim::host_network net_;
    rng random_;
    std::vector<key_value> history_;
    keys state_;
};

}  // namespace

sim::scenario_setup coordination_storm::setup(std::uint64_t seed) const {
    rng random(seed, "storm");
    const std::size_t servers = seed % 2 == 0 ? 1 : 3;
    std::vector<std::string> all = storm::names(servers, 's');
    for (std::string& name : storm::names(clients, 'c')) all.push_back(std::move(name));
    const sim::nemesis_profile rough{.duration = 25s,
                                     .between = 700ms,
                                     .lasting = 2s,
                                     .weights = {.partition = 8,
                                                 .crash = 6,
                                                 .pause = 5,
                                                 .step = 0,
                                                 .drift = 0,
                                                 .freeze = 0,
                                                 .disk_full = 0,
                                                 .disk_slow = 0,
                                                 .disk_failing = 0},
                                     .minority_down = false};
    sim::fault_script script = sim::draw_script(rough, all, random);
    // What is in memory does not outlive its process.
    if (servers == 1)
        std::erase_if(script.faults, [](const sim::fault& f) {
            return f.node == "s1" &&
                   (f.kind == sim::fault_kind::crash || f.kind == sim::fault_kind::restart);
        });
    if (has_wrong_clocks(seed))
        sim::add_clock_faults(script, {.duration = rough.duration, .max_wrong = 2}, all, random);
    return {seed, static_cast<trace::node_id>(all.size()), 1, std::move(script)};
}

sim::scenario_result coordination_storm::run(const sim::scenario_setup& s,
                                             trace::trace* recorder) const {
    return storm(s, recorder).run_all();
}

}  // namespace coterie::test
