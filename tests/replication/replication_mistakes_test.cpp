// SPDX-License-Identifier: BSL-1.0

// Mistakes that others have made in stores without a leader, each a patch of
// replication/mutants.txt. Each one stands with the seed that finds it; four more are found by
// replication/replicated_map_mistakes_test.cpp. `replication_slow_mutant_tests "[.sweep]"` finds these seeds again.
//
// A few nodes hold three copies of a few keys, through a storm and then through a calm. Clients go from node to node. What was
// promised depends on the seed (`promise`), and is judged at each answer: values are lattices, so "sees a write" is <=.
// `operations` of the setup is how many reads and writes there are.
//
// map_swarm.hpp cannot replace this cluster. Its clients use neither PR, PW, zones nor `read_since`, and its runs end
// before a tombstone expires.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/regular.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/replication/detail/leaderless/store_mark.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/trace.hpp>

#include "support/catch.hpp"
#include "support/mutants.hpp"
#include "support/scenarios/planted.hpp"
#include "support/scenarios/sweep.hpp"
#include "support/scenarios/witness.hpp"

using namespace std::chrono_literals;

namespace coterie::test {

namespace {

using quorum::consistency_level;
using std::chrono::nanoseconds;

/// Satisfies sim::scenario.
struct store_storm {
    /// What is wrong, if anything is.
    mutant mistake{};
    /// Whether writes that do not know of each other both stay; else the last one wins.
    bool keeps_siblings = false;

    [[nodiscard]] sim::scenario_setup setup(std::uint64_t seed) const;
    [[nodiscard]] sim::scenario_result run(const sim::scenario_setup& s,
                                           trace::trace* recorder) const;
};

/// What clients ask for, and what they may rely on.
enum class promise : std::uint8_t {
    counts,     ///< R + W > N: a read sees what was written before
    levels,     ///< the same by data centres
    primaries,  ///< the same where others stand in, by PR + PW > N
    atomic,     ///< a read sees what was read before, too
    arrival,    ///< others stand in and count: what was written arrives
    deletion,   ///< what was deleted everywhere never comes back, however late a node is
};

/// What a run is like, beside its faults. It follows from the seed.
struct plan {
    promise what = promise::counts;
    replication::replicated_map_options options{};
    std::uint32_t zones = 0;  // 0: each node is one
    unsigned r = 2, w = 2;
    consistency_level read_level = consistency_level::quorum;
    consistency_level write_level = consistency_level::quorum;
    std::uint64_t keys = 3;
    nanoseconds duration{}, pause{};
    bool loses_disks = false;
    bool changes_ring = false;
    nanoseconds clock_error{0};
    bool has_crashes = true;
    sim::link_profile links{};

    plan(std::uint64_t seed, bool keeps_siblings) {
        rng random(seed, "plan");
        constexpr std::array<promise, 10> all{
            promise::counts,    promise::counts,  promise::arrival, promise::primaries,
            promise::primaries, promise::counts,  promise::atomic,  promise::levels,
            promise::levels,    promise::deletion};
        what = all[uniform_below(random, keeps_siblings ? 5 : all.size())];
        auto& requests = options.requests;
        auto& copies = options.copies;
        requests.timeout = 20ms * uniform_between(random, 2, 10);
        requests.speculate_at = bernoulli(random, 0.5) ? 900 : 0;
        requests.hint_after = 10ms * uniform_between(random, 0, 5);
        copies.grace = 15s;
        copies.page = uniform_between(random, 1uz, 5uz);
        copies.page_interval = 50ms;
        copies.hint_retry = 50ms;
        copies.compare_interval = 100ms * uniform_between(random, 1, 15);
        copies.compare_retry = 50ms;
        keys = uniform_between(random, 1U, 4U);
        duration = 100ms * uniform_between(random, 5, 15);
        pause = 1ms * uniform_between(random, 2, 20);
        links = {.delay = sim::latency::uniform(500us, bernoulli(random, 0.5) ? 1ms : 10ms),
                 .loss = bernoulli(random, 0.3) ? 0.05 : 0,
                 .duplication = bernoulli(random, 0.5) ? 0.2 : 0};
        const std::uint64_t extra = uniform_below(random, 6);
        if (what == promise::counts) {
            const std::uint64_t split = uniform_below(random, 6);
            if (split < 3) std::tie(r, w) = std::pair(static_cast<unsigned>(split) + 1, 3U);
            copies.least_w = std::min(w, 2U);
            loses_disks = extra == 1 && w > 1;
        }
        if (what == promise::levels) be_by_levels(random);
        if (what == promise::levels) has_crashes = false;
        if (what == promise::deletion) {
            w = 3;
            copies.grace = 1s;
            copies.page_interval = 20ms;
            duration = 4s;
            pause = 20ms;
            keys = 2;
        } else {
            changes_ring = extra == 2 || extra == 3;
            if (extra == 4) clock_error = bernoulli(random, 0.5) ? 200ms : 3s;
        }
        // Two reads can disagree only while a write is on a minority, which takes a busy key and some very late messages.
        if (what == promise::atomic && bernoulli(random, 0.5)) {
            keys = 1;
            pause = 1ms;
            links.delay = sim::latency::exponential(500us, 10ms);
        }
    }

private:
    void be_by_levels(rng& random) {
        using enum consistency_level;
        constexpr std::array<std::pair<consistency_level, consistency_level>, 6> pairs{
            {{each_quorum, local_quorum},
             {each_quorum, quorum},
             {each_quorum, local_quorum},
             {quorum, quorum},
             {all, one},
             {all, local_one}}};
        std::tie(write_level, read_level) = pairs[uniform_below(random, pairs.size())];
        r = w = 0;
        zones = uniform_between(random, 2U, 3U);
    }
};

/// A register of which the last writer wins.
using number = replication::last_writer_wins<std::uint64_t>;
/// All that nobody has seen who wrote later.
using numbers = replication::siblings<std::uint64_t>;

std::vector<std::uint64_t> numbers_in(const number& v) {
    return v.has_value() ? std::vector{*v.get_if()} : std::vector<std::uint64_t>();
}
std::vector<std::uint64_t> numbers_in(const numbers& v) { return v.values(); }

number::update update_of(const number& /*seen*/, std::optional<std::uint64_t> what) { return what; }
numbers::update update_of(const numbers& seen, std::optional<std::uint64_t> what) {
    return {.seen = seen.context(), .value = what};
}

std::uint64_t token_of(const std::uint64_t& key) {
    return hash_of(hash_key{.k0 = 1, .k1 = 2}, key);
}

template <class Value>
class cluster {
    using map = replication::replicated_map<std::uint64_t, Value>;
    using output = typename map::output;
    using hosted_map = hosted<map>;
    using answered = replication::answered<Value>;
    using store = replication::logged_store<std::uint64_t, Value, sim::disk>;
    static constexpr hash_key secret{.k0 = 3, .k1 = 4};

    /// A store that this class can look at as well.
    struct shared_store {
        store* it;

        auto get(std::uint64_t token, const std::uint64_t& key,
                 replication::stored<Value>& into) const {
            return it->get(token, key, into);
        }
        auto put(std::uint64_t token, const std::uint64_t& key,
                 const replication::stored<Value>& what) {
            return it->put(token, key, what);
        }
        auto erase(std::uint64_t token, const std::uint64_t& key) { return it->erase(token, key); }
        auto set_mark(std::uint64_t n) { return it->set_mark(n); }
        [[nodiscard]] std::uint64_t mark() const { return it->mark(); }
        auto commit() { return it->commit(); }
        template <class Visit>
        auto scan(std::uint64_t first, std::uint64_t last, const std::uint64_t* after,
                  Visit&& visit) const {
            return it->scan(first, last, after, visit);
        }
        auto sync() { return it->sync(); }
    };

public:
    cluster(const sim::scenario_setup& s, bool keeps_siblings, trace::trace* recorder)
        : setup_(s),
          plan_(s.seed, keeps_siblings),
          world_(s.seed),
          random_(world_.random("clients")),
          trouble_(world_.random("trouble")),
          net_(world_),
          names_(sim::node_names(s.nodes)),
          machines_(s.nodes),
          clients_(4),
          keys_(plan_.keys),
          left_(s.operations) {
        world_.record_to(recorder);
        views_.emplace_back(any_ring());
        for (client& c : clients_) c.seen.resize(plan_.keys);
        for (const std::string& name : names_) net_.add(name, [this](host& node) { run(node); });
        world_.links().set_profile(plan_.links);
        sim::run_script(world_, s.faults);
    }

    sim::scenario_result run_all() {
        for (std::size_t c = 0; c < clients_.size(); ++c) act(c);
        operate();
        const steady_time calm(setup_.faults.faults.empty() ? 1s : setup_.faults.faults.back().at);
        run_until([] { return false; }, calm - world_.now());
        begin_calm();
        // Who has written by a clock that was ahead is believed when that time has come.
        run_until([] { return false; }, 500ms + 2 * plan_.clock_error);
        require_progress([this] { return views_.back().next() == nullptr && all_know(); }, 5s,
                         "the ring still changes");
        run_until([] { return false; }, 500ms + 2 * plan_.options.copies.compare_interval);
        judge_copies();
        for (std::size_t n = 0; n < setup_.nodes && !has_failed(); ++n) begin_last(n);
        run_until([] { return false; }, plan_.options.requests.timeout + 100ms);
        judge_requests();
        run_until([] { return false; }, plan_.options.copies.grace + 500ms);
        judge_deletions();
        if constexpr (std::same_as<Value, number>)
            if (!has_failed()) judge_history();
        return judge_.verdict(world_);
    }

    /// Why there was no progress.
    static thread_local std::string stuck;

private:
    enum class purpose : std::uint8_t {
        read,
        write,
        last,
    };
    struct request {
        purpose what = purpose::read;
        std::size_t client = 0;
        std::uint64_t key = 0;
        std::uint64_t number = 0;  // that it writes; 0: it deletes
        Value floor{};             // that a read must see
        std::vector<std::uint64_t> acknowledged{};
        std::optional<Value> seen{};  // by its client
        steady_time began{};
        std::optional<check::operation_id> id{};
    };
    struct machine {
        std::unique_ptr<store> kept{};
        std::map<std::uint64_t, request> requests{};
        std::uint64_t life = 0;
        std::size_t view = 0;     // it is told views in order, and does not forget them
        std::uint64_t ready = 0;  // for the end of that change
        std::vector<bool> reaches{};
    };
    struct client {
        std::vector<Value> seen{};  // of each key
        steady_time free_from{};    // or when it is answered
    };
    /// What is known of a key.
    struct key_facts {
        std::vector<std::pair<steady_time, Value>>
            floors{};  // what reads must see that begin later
        std::vector<std::uint64_t> acknowledged{};

        [[nodiscard]] Value floor(steady_time at = steady_time::max()) const {
            for (auto f = floors.rbegin(); f != floors.rend(); ++f)
                if (f->first <= at) return f->second;
            return {};
        }
        void raise(const Value& v, steady_time now) {
            Value higher = floor();
            higher.merge(v);
            floors.emplace_back(now, std::move(higher));
        }
    };
    using model = check::register_model<std::uint64_t>;

    [[nodiscard]] bool has_failed() const { return !judge_.verdict(world_).passed; }
    template <class Condition>
    void run_until(Condition condition, nanoseconds limit) {
        world_.run_until([&] { return has_failed() || condition(); }, limit);
    }
    template <class Condition>
    void require_progress(Condition condition, nanoseconds limit, const char* what) {
        run_until(condition, limit);
        judge_.require(has_failed() || condition(), [&] {
            stuck = what;
            return std::string("no progress in the calm");
        });
    }
    [[nodiscard]] hosted_map* find(std::size_t n) {
        const auto id = static_cast<trace::node_id>(n);
        if (world_.at(id).state() != sim::node_state::up) return nullptr;
        return world_.program<sim::host>(id)->template find<map>("store");
    }

    void run(host& node) {
        const std::size_t me = std::stoul(node.name().substr(1)) - 1;
        machine& m = machines_[me];
        m.requests.clear();
        ++m.life;
        m.reaches.assign(setup_.nodes, true);
        sim::node& self = world_.at(static_cast<trace::node_id>(me));
        auto kept = store::open(self.disk(), "copies");
        if (!kept.has_value()) return restart_soon(me);
        m.kept = std::make_unique<store>(*std::move(kept));
        const replication::store_identity<std::uint64_t> identity{
            .name = node.name(), .boot = node.boot(), .token_of = token_of, .secret = secret};
        hosted_map& ours =
            *node.add("store", map(identity, views_[m.view], plan_.options, self.wall_clock()))
                 .value();
        ours.on_event(replication::store_driver<map, shared_store>(
            ours, {m.kept.get()}, [this, me](const answered& a) { take(me, a); },
            [&self](callback<void()> then) {
                self.after(self.disk().draw_sync_time(), std::move(then));
            },
            [&m](const replication::ready_for_change& r) { m.ready = r.ring; }));
    }
    void restart_soon(std::size_t n) {
        world_.after(20ms, [this, n, life = machines_[n].life] {
            if (machines_[n].life == life) world_.restart(static_cast<trace::node_id>(n));
        });
    }

    // --- clients

    void act(std::size_t c) {
        const auto pause = nanoseconds(
            uniform_below(random_, static_cast<std::uint64_t>(2 * plan_.pause.count())));
        world_.after(pause, [this, c] {
            if (is_calm_) return;
            if (left_ > 0 && world_.now() >= clients_[c].free_from) {
                --left_;
                do_something(c);
            }
            act(c);
        });
    }
    void do_something(std::size_t c) {
        const std::size_t n = uniform_below(random_, setup_.nodes);
        const std::uint64_t key = uniform_below(random_, plan_.keys);
        const std::uint64_t what = uniform_below(random_, 10);
        if (find(n) == nullptr) return;
        if (what < 5)
            read(n, {.what = purpose::read, .client = c, .key = key});
        else
            write(n, {.what = purpose::write,
                      .client = c,
                      .key = key,
                      .number = what < 9 ? ++written_ : 0});
    }

    void begin(request& q) {
        q.began = world_.now();
        clients_[q.client].free_from = q.began + 2 * plan_.options.requests.timeout;
    }

    void read(std::size_t n, request q) {
        replication::read_options how{.r = plan_.r, .level = plan_.read_level};
        how.repair = static_cast<replication::read_repair>(uniform_below(random_, 3));
        how.by_fingerprint = bernoulli(random_, 0.3);
        how.is_atomic = plan_.what == promise::atomic;
        how.is_sloppy = plan_.what == promise::primaries || plan_.what == promise::arrival;
        if (plan_.what == promise::primaries) how.pr = 2;
        begin(q);
        const client& c = clients_[q.client];
        // A client that goes on from what it has seen needs no quorum for that.
        if (q.what == purpose::read && bernoulli(random_, 0.3)) {
            q.seen = c.seen[q.key];
            how.is_atomic = false;
            how.r = 1;
            how.pr = 0;
        } else if (!how.is_atomic && bernoulli(random_, 0.2)) {
            how.max_age = 20ms * uniform_below(random_, 20);
            q.floor = keys_[q.key].floor(q.began - how.max_age);
        } else {
            q.floor = keys_[q.key].floor();
            q.acknowledged = keys_[q.key].acknowledged;
            if (has_history()) q.id = history_[q.key].invoke(q.client, {}, q.began);
        }
        find(n)->call([&](map& m, steady_time now, output& out) {
            const auto id = q.seen.has_value() ? m.read_since(q.key, *q.seen, how, now, out)
                                               : m.read(q.key, how, now, out);
            note(n, id, std::move(q), out);
        });
    }
    void write(std::size_t n, request q) {
        replication::write_options how{.w = plan_.w, .level = plan_.write_level};
        how.is_sloppy = plan_.what == promise::primaries || plan_.what == promise::arrival;
        if (plan_.what == promise::primaries) how.pw = 2;
        begin(q);
        // Who has seen something replaces it.
        const Value seen = bernoulli(random_, 0.7) ? clients_[q.client].seen[q.key] : Value();
        for (const std::uint64_t x : numbers_in(seen)) set(was_seen_, x);
        const auto update = update_of(seen, q.number != 0 ? std::optional(q.number) : std::nullopt);
        if (has_history())
            q.id =
                history_[q.key].invoke(q.client,
                                       {.kind = check::register_call::write,
                                        .value = q.number != 0 ? q.number : deletion | ++written_},
                                       q.began);
        find(n)->call([&](map& m, steady_time now, output& out) {
            const auto id = m.write(q.key, update, how, now, out);
            note(n, id, std::move(q), out);
        });
    }
    void note(std::size_t n, const std::expected<std::uint64_t, replication::not_sent>& id,
              request q, const output& out) {
        if (id.has_value()) {
            const bool is_new = machines_[n].requests.emplace(*id, std::move(q)).second;
            return judge_.require(is_new, [] { return "two requests have one number"; });
        }
        judge_.require(out.messages.empty(), [] { return "not sent, but something was sent"; });
        has_not_happened(q);
    }
    void has_not_happened(const request& q) {
        if (q.number != 0) set(never_, q.number);
        if (q.id.has_value()) history_[q.key].fail(*q.id, world_.now());
        clients_[q.client].free_from = world_.now();
    }

    void take(std::size_t n, const answered& a) {
        const auto found = machines_[n].requests.find(a.request);
        if (found == machines_[n].requests.end())
            return judge_.require(false, [] { return "an answer to no question"; });
        const request q = std::move(found->second);
        machines_[n].requests.erase(found);
        world_.observe(a.request);
        client& c = clients_[q.client];
        c.free_from = world_.now();
        using replication::outcome;
        judge_time(n, q);
        if (q.what == purpose::last)
            judge_.require(a.result == outcome::ok, [&] {
                return std::string("a request fails in the calm: ") + describe(a.result);
            });
        const bool is_write = q.what == purpose::write;
        if (a.result == outcome::refused) {
            judge_.require(is_write, [] { return "a read is refused"; });
            return has_not_happened(q);
        }
        if (a.result != outcome::ok) return;
        if (is_write) {
            if (plan_.what != promise::deletion || q.number == 0)
                keys_[q.key].raise(a.value, world_.now());
            if (q.number != 0) keys_[q.key].acknowledged.push_back(q.number);
        } else {
            judge_read(q, a.value);
            if (plan_.what == promise::atomic && !q.seen.has_value())
                keys_[q.key].raise(a.value, world_.now());
        }
        c.seen[q.key].merge(a.value);
        if constexpr (std::same_as<Value, number>)
            if (q.id.has_value()) complete(q, a.value);
    }

    /// Who is paused may answer later.
    void judge_time(std::size_t n, const request& q) {
        if (world_.now() - q.began <= plan_.options.requests.timeout) return;
        judge_.require(std::ranges::any_of(setup_.faults.faults,
                                           [&](const sim::fault& f) {
                                               return f.kind == sim::fault_kind::pause &&
                                                      f.node == names_[n] &&
                                                      steady_time(f.at) <= world_.now() &&
                                                      steady_time(f.at + f.amount) >= q.began;
                                           }),
                       [] { return "an answer after the time-out"; });
    }
    void judge_read(const request& q, const Value& value) {
        const std::vector<std::uint64_t> all = numbers_in(value);
        for (const std::uint64_t x : all)
            judge_.require(!is_set(never_, x),
                           [&] { return "read what was never written: " + std::to_string(x); });
        // Of what was deleted nothing may be left.
        if (q.seen.has_value() && !(q.seen->is_deleted() && value == Value()))
            judge_.require(*q.seen <= value, [] { return "a client reads less than it has seen"; });
        if (plan_.what == promise::arrival) return;
        if (plan_.what == promise::deletion && all.empty()) return;
        judge_.require(q.floor <= value, [&] {
            return plan_.what == promise::deletion ? "what was deleted is back"
                                                   : "a read misses a write";
        });
        if constexpr (Value::needs_state)
            for (const std::uint64_t x : q.acknowledged)
                judge_.require(is_set(was_seen_, x) || std::ranges::count(all, x) > 0,
                               [&] { return "a read misses a sibling: " + std::to_string(x); });
    }

    // --- the history

    /// Of registers, as long as no clock is wrong.
    [[nodiscard]] bool has_history() const {
        return !Value::needs_state && plan_.clock_error.count() == 0 &&
               plan_.what != promise::arrival && plan_.what != promise::deletion && !is_calm_;
    }
    void complete(const request& q, const Value& value) {
        const std::uint64_t print = value.fingerprint(secret);
        const std::uint64_t written = history_[q.key][*q.id].input.value;
        if (q.what == purpose::write) {
            prints_[print] = written;
            return history_[q.key].complete(*q.id, {}, world_.now());
        }
        // Which deletion it was is known if that was answered.
        std::optional<std::uint64_t> found;
        if (value.has_value()) {
            found = *value.get_if();
        } else if (print != 0) {
            if (!prints_.contains(print)) return;
            found = prints_[print];
        }
        history_[q.key].complete(*q.id, {.value = found}, world_.now());
    }
    void judge_history() {
        for (const auto& [key, h] : history_) {
            const check::verdict v = plan_.what == promise::atomic
                                         ? check::linearizable(h, model(), {.steps = 100'000})
                                         : check::regular(h);
            judge_.require(v.answer != check::answer::no, [&] {
                return (plan_.what == promise::atomic ? "not linearizable: " : "not regular: ") +
                       v.reason;
            });
        }
    }

    // --- who runs the cluster

    [[nodiscard]] placement::hash_ring any_ring() {
        std::vector<placement::node> nodes;
        for (std::size_t n = 0; n < names_.size(); ++n)
            nodes.push_back({.name = names_[n],
                             .zone = plan_.zones == 0 ? "" : std::to_string(n % plan_.zones)});
        while (plan_.changes_ring && nodes.size() > 4 && bernoulli(trouble_, 0.6))
            nodes.erase(nodes.begin() +
                        static_cast<std::ptrdiff_t>(uniform_below(trouble_, nodes.size())));
        return placement::hash_ring::make(nodes, {.copies = 3, .points = 4}).value();
    }
    void operate() {
        world_.after(10ms, [this] {
            for (std::size_t n = 0; n < setup_.nodes; ++n)
                if (find(n) != nullptr) tell(n);
            if (plan_.changes_ring) change_ring();
            if (plan_.loses_disks && !is_calm_ && bernoulli(trouble_, 0.1)) lose_disk();
            operate();
        });
    }
    /// A node learns, late, who is in reach.
    void tell(std::size_t n) {
        machine& m = machines_[n];
        for (std::size_t other = 0; other < setup_.nodes; ++other) {
            const auto from = static_cast<trace::node_id>(n),
                       to = static_cast<trace::node_id>(other);
            const bool reaches =
                other == n || (find(other) != nullptr &&
                               world_.links().state_of(from, to) == sim::links::state::open &&
                               world_.links().state_of(to, from) == sim::links::state::open);
            if (m.reaches[other] == reaches || !bernoulli(trouble_, 0.2)) continue;
            m.reaches[other] = reaches;
            find(n)->call([&](map& it, steady_time now, output&) {
                it.set_reachable(names_[other], reaches, now);
            });
        }
        if (m.view + 1 == views_.size() || !bernoulli(trouble_, 0.3)) return;
        ++m.view;
        find(n)->call([&](map& it, steady_time, output&) { it.set_ring(views_[m.view]); });
    }
    [[nodiscard]] bool all_know() const {
        return std::ranges::all_of(machines_,
                                   [&](const machine& m) { return m.view + 1 == views_.size(); });
    }
    void change_ring() {
        if (!all_know()) return;
        replication::ring_view view = views_.back();
        if (view.next() != nullptr) {
            if (!std::ranges::all_of(machines_,
                                     [&](const machine& m) { return m.ready == view.number(); }))
                return;
            view.end_change();
        } else {
            if (is_calm_ || !bernoulli(trouble_, 0.1)) return;
            view.begin_change(any_ring());
        }
        views_.push_back(view);
    }
    /// A disk is lost when all others have what they should have.
    void lose_disk() {
        for (std::size_t n = 0; n < setup_.nodes; ++n) {
            const replication::detail::view_marks marks(
                secret, world_.at(static_cast<trace::node_id>(n)).name(), views_.back());
            if (find(n) == nullptr || !marks.is_complete(machines_[n].kept->mark()) ||
                !machines_[n].kept->sync().has_value())
                return;
        }
        const auto n = static_cast<trace::node_id>(uniform_below(trouble_, setup_.nodes));
        world_.crash(n);
        world_.at(n).disk().wipe();
        world_.restart(n);
    }

    // --- the calm

    void begin_calm() {
        is_calm_ = true;
        world_.heal();
        world_.links().set_profile({});
        for (trace::node_id n = 0; n < setup_.nodes; ++n) {
            world_.step_clock(n, world_.wall_now() - world_.at(n).wall_now());
            if (world_.at(n).state() == sim::node_state::down) world_.restart(n);
        }
    }
    /// Who should have a key has it, all the same, and nobody else does.
    void judge_copies() {
        for (std::uint64_t key = 0; key < plan_.keys && !has_failed(); ++key) {
            const auto& ring = views_.back().now();
            std::vector<bool> is_replica(setup_.nodes);
            for (const auto i : ring.replicas(placement::hash_token(token_of(key))))
                for (std::size_t n = 0; n < setup_.nodes; ++n)
                    if (ring.nodes()[i].name == names_[n]) is_replica[n] = true;
            std::optional<Value> first;
            for (std::size_t n = 0; n < setup_.nodes; ++n) {
                replication::stored<Value> here;
                (void)machines_[n].kept->get(token_of(key), key, here);
                if (!is_replica[n]) {
                    judge_.require(here.value == Value(), [&] {
                        return "a node has a key that is not its own: " + names_[n];
                    });
                    continue;
                }
                if (!first.has_value()) first = here.value;
                judge_.require(encode(*first) == encode(here.value),
                               [] { return "replicas differ in the calm"; });
            }
            judge_content(key, *first);
        }
    }
    void judge_content(std::uint64_t key, const Value& value) {
        const key_facts& k = keys_[key];
        const std::vector<std::uint64_t> all = numbers_in(value);
        if (plan_.what != promise::deletion || !all.empty())
            judge_.require(k.floor() <= value, [] { return "a write is gone"; });
        if constexpr (Value::needs_state)
            for (const std::uint64_t x : k.acknowledged)
                judge_.require(is_set(was_seen_, x) || std::ranges::count(all, x) > 0,
                               [&] { return "a sibling is gone: " + std::to_string(x); });
    }
    void begin_last(std::size_t n) {
        require_progress([&] { return find(n) != nullptr; }, 1s, "a node is down");
        if (find(n) != nullptr)
            read(n, {.what = purpose::last, .client = n % clients_.size(), .key = n % plan_.keys});
    }
    void judge_requests() {
        for (const machine& m : machines_)
            for (const auto& [id, q] : m.requests)
                judge_.require(false, [&] {
                    return "a request has no answer: " + std::to_string(id) + " at " +
                           std::to_string(q.began.time_since_epoch().count());
                });
    }
    /// Deletions are forgotten, and what they had deleted is so as well.
    void judge_deletions() {
        for (std::size_t n = 0; n < setup_.nodes && !has_failed(); ++n)
            for (const auto& [place, what] : machines_[n].kept->keys().all()) {
                judge_.require(!what.value.is_deleted(),
                               [] { return "a deletion is not forgotten"; });
                judge_content(place.second, what.value);
            }
    }

    static void set(std::vector<bool>& bits, std::uint64_t x) {
        if (bits.size() <= x) bits.resize(x + 64);
        bits[x] = true;
    }
    [[nodiscard]] static bool is_set(const std::vector<bool>& bits, std::uint64_t x) {
        return x < bits.size() && bits[x];
    }

    static constexpr std::uint64_t deletion = std::uint64_t{1} << 40;

    sim::scenario_setup setup_;
    plan plan_;
    sim::world world_;
    witness judge_;
    rng random_;
    rng trouble_;
    sim::host_network net_;
    std::vector<std::string> names_;
    std::vector<replication::ring_view> views_;
    std::vector<machine> machines_;
    std::vector<client> clients_;
    std::vector<key_facts> keys_;
    std::uint64_t left_;
    std::uint64_t written_ = 0;
    std::vector<bool> was_seen_;  // by somebody who wrote later
    std::vector<bool> never_;     // was written, as somebody was told
    std::map<std::uint64_t, check::history_of<model>> history_;
    std::map<std::uint64_t, std::uint64_t> prints_;
    bool is_calm_ = false;
};
template <class Value>
thread_local std::string cluster<Value>::stuck;

sim::scenario_setup store_storm::setup(std::uint64_t seed) const {
    rng random(seed, "storm");
    const plan p(seed, keeps_siblings);
    const auto nodes = static_cast<trace::node_id>(5 + uniform_below(random, 2));
    const bool is_slow = p.what == promise::deletion;
    sim::nemesis_profile rough{.duration = p.duration,
                               .between = is_slow ? 300ms : 10ms * uniform_between(random, 3, 15),
                               .lasting = is_slow ? 1s : 10ms * uniform_between(random, 3, 15),
                               .weights = {.hold = is_slow ? 0U : 1U,
                                           .crash = p.has_crashes ? 6U : 0U,
                                           .pause = 2,
                                           .step = p.clock_error.count() > 0 ? 8U : 0U,
                                           .drift = 0,
                                           .freeze = 0,
                                           .disk_failing = 0},
                               .delay = 20ms,
                               .step = p.clock_error,
                               .sync = 50ms,
                               .minority_down = bernoulli(random, 0.5)};
    const std::uint64_t operations = uniform_between(random, 50uz, 200uz);
    return {seed, nodes, operations, sim::draw_script(rough, sim::node_names(nodes), random)};
}

sim::scenario_result store_storm::run(const sim::scenario_setup& s, trace::trace* recorder) const {
    return with_mutant(mistake, [&] {
        return keeps_siblings ? cluster<numbers>(s, true, recorder).run_all()
                              : cluster<number>(s, false, recorder).run_all();
    });
}

std::vector<planted> all_mistakes() {
    const auto in_number = [](const char* what, mutant m, std::uint64_t seed) {
        return planted{what, store_storm{m}, store_storm{}, seed};
    };
    const auto in_siblings = [](const char* what, mutant m, std::uint64_t seed) {
        return planted{what, store_storm{m, true}, store_storm{{}, true}, seed};
    };
    return {
        in_number("an answer that is repeated counts as another replica", "answer_counts_twice",
                  12),
        in_number("a node that stands in counts as a primary", "fallback_is_primary", 2),
        in_number("a strict quorum counts nodes that stand in", "strict_counts_fallbacks", 41),
        in_number("PR and PW are not looked at", "primaries_ignored", 2),
        in_number("DW is not looked at", "durable_ignored", 128),
        in_number("EACH_QUORUM is a quorum of all", "level_ignores_zones", 170),
        in_number("a refusal counts as an answer", "refusal_counts", 1),
        in_number("an answer to an earlier request counts", "late_answer_counts", 36),
        in_number("a write that may have happened is called refused", "timeout_is_failure", 1),
        in_number("the answers are not merged", "first_answer_wins", 6),
        in_number("an atomic read answers before enough replicas have the value", "no_write_back",
                  695),
        in_number("a fingerprint that differs counts as an answer", "fingerprint_ignored", 30),
        in_number("a read may be older than what its client has seen", "session_ignored", 10),
        in_siblings("a repair replaces a value instead of being merged", "repair_overwrites", 28),
        in_number("a write is called durable before the sync has ended", "durable_too_early", 430),
        in_siblings("an update is named before it is on the disk", "update_not_durable", 988),
        in_siblings("a replica that gets a key again reuses its names", "lives_reused", 18),
        in_number("a hint is replayed after deletions are forgotten", "hint_never_expires", 696),
        in_number("a deletion is forgotten before its grace is over", "deletion_forgotten_early",
                  1),
        in_number("a deletion that was forgotten comes back from others for ever",
                  "deletion_learnt_again", 1),
        in_number("while the ring changes, a quorum of the old replicas is enough",
                  "old_quorum_alone", 1845),
        in_number("while the ring changes, a quorum of the new replicas is enough",
                  "new_quorum_alone", 23),
        in_number("a new replica copies a range from one old replica", "range_from_one", 993),
    };
}

}  // namespace

}  // namespace coterie::test

using namespace coterie::test;

TEST_CASE("a replicated map keeps its promises in a few fault-injection runs") {
    check_holds(store_storm{}, 5);
}

TEST_CASE("a replicated map keeps its promises in any storm", "[slow]") {
    check_holds(store_storm{}, 150);
    check_holds(store_storm{.keeps_siblings = true}, 150);
}

TEST_CASE("each mistake in a replicated map is found by its seed, and by nothing but the mistake",
          "[slow]") {
    check_caught(all_mistakes());
}

TEST_CASE("each mistake in a replicated map is found by a sweep of 10,000 seeds", "[.sweep]") {
    check_sweep(all_mistakes());
}
