// SPDX-License-Identifier: BSL-1.0
#pragma once

// One run of the swarm test of `replicated_map`. Its seed draws the size of the cluster, the options of each start of
// each node, and the kinds of fault that occur. Clients check each response; after healing, all replicas must agree.
// With last-writer-wins values, one key has only atomic requests, and its history must be linearizable.
// One wall clock at a time may be wrong by any amount.

#include <algorithm>
#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"
#include "support/fault_counts.hpp"

namespace coterie::test {

inline constexpr std::array<const char*, 16> map_faults{
    "loss",        "duplication", "delay",        "partition",
    "crash",       "lost disk",   "restore",      "slow sync",
    "full disk",   "skew",        "drift",        "suspicion",
    "ring change", "clock step",  "clock glitch", "wrong boot clock"};

/// Thrown when a check fails, so that a test can also expect that.
struct map_violation : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// A `Disk` may have faults of its own: see replication/sqlite_map_disk.hpp.
template <class Value, class Disk = memory_map_disk<Value>>
class map_swarm {
    using cluster = map_cluster<Value, Disk>;
    using milliseconds = std::chrono::milliseconds;
    static constexpr bool has_siblings = std::same_as<Value, texts>;
    static constexpr bool has_disk_faults = requires { Disk::faults; };
    static constexpr unsigned keys = 4;
    static constexpr unsigned atomic_key = 3;

public:
    map_swarm(std::uint64_t seed, fault_counts& counts)
        : counts_(&counts), random_(seed, "map swarm") {
        for (const char* fault : map_faults)
            if (chance(0.45)) faults_.emplace_back(fault);
        if constexpr (has_disk_faults)
            for (const char* fault : Disk::faults)
                if (chance(0.6)) faults_.emplace_back(fault);
        // A single replica cannot survive the loss of its disk.
        loses_disks_ = has("lost disk") || has("restore") || has("flipped bit");
        // A wrong clock shows only beside a right one.
        has_wrong_clock_ = has("clock step") || has("clock glitch") || has("wrong boot clock");
        if (has_wrong_clock_) std::erase(faults_, "skew");
        least_ = loses_disks_ || has_wrong_clock_ ? 2 : 1;
        copies_ = chance(0.5) ? 3 : between(least_, 5);
        for (unsigned n = between(least_, 6); n > 0; --n)
            nodes_.push_back({.name = "n" + std::to_string(n)});
        if constexpr (has_disk_faults)
            for (const node& n : nodes_) s_.device(n.name).set_up(random_(), counts);
        views_.emplace_back(any_ring());
        setup_ = "seed " + std::to_string(seed) + ": " + std::to_string(nodes_.size()) +
                 " nodes, " + std::to_string(copies_) + " replicas, boot " + std::to_string(boot_) +
                 (has_siblings ? ", siblings" : ", last writer wins");
        for (const std::string& fault : faults_) setup_ += ", " + fault;
    }

    /// Returns the disks of all nodes.
    std::vector<Disk*> disks() {
        std::vector<Disk*> all;
        all.reserve(nodes_.size());
        for (const node& n : nodes_) all.push_back(&s_.device(n.name));
        return all;
    }

    /// Throws: map_violation.
    void run() {
        INFO(setup_);
        const bool is_new_cluster = chance(0.3);
        for (node& n : nodes_) start(n, is_new_cluster);
        s_.run(milliseconds(10));
        if (has("loss")) s_.lose_if([this](const auto&) { return counted("loss", chance(0.05)); });
        for (unsigned step = 0; step < 100; ++step) {
            for (unsigned i = between(0, 2); i > 0; --i) begin_request(any_node(), any_key());
            // A fault may strike between any two messages.
            for (unsigned i = between(0, 12); i > 0 && !s_.mail().empty(); --i) s_.deliver_next();
            if (check_responses() && strikes_at_events_) strike();
            if (chance(0.2)) strike();
            if (chance(0.2)) mend(any_node());
            if (step_ring(0.3) && strikes_at_events_) strike();
            if (chance(0.6)) pass(one_of({1, 10, 50, 400}));
        }
        heal();
        check_timestamps();
        check_convergence();
        const check::verdict verdict = check::linearizable(history_, check::key_value_model());
        if (!verdict) violate("not linearizable: " + verdict.reason);
    }

private:
    struct node {
        std::string name;
        std::size_t view = 0;  // It learns views in order, and remembers them.
        std::uint64_t starts = 0;
        unsigned drift = 0;  // in percent
        // Its disk was replaced, and it has not yet copied and synced all its keys.
        bool is_recovering = false;
        bool is_restored = false;  // Its disk came from a backup.
        std::optional<typename Disk::backup> backup = std::nullopt;
    };
    /// What a quorum read must return: all of `state`, and each of `values` that no client has replaced.
    struct expectation {
        Value state{};
        std::vector<std::string> values;
    };
    struct request {
        std::uint64_t id = 0;
        const node* at = nullptr;
        std::uint64_t starts = 0;
        unsigned key = 0;
        bool is_read = false;
        bool binds = false;  // If it succeeds, later reads must see its value.
        std::string written;
        expectation expected;
        steady_time began;
        std::optional<check::operation_id> recorded;  // in the history
    };

    bool chance(double p) { return bernoulli(random_, p); }
    unsigned between(unsigned low, unsigned high) { return uniform_between(random_, low, high); }
    unsigned one_of(std::initializer_list<unsigned> all) {
        return all.begin()[uniform_below(random_, all.size())];
    }
    node& any_node() { return nodes_[uniform_below(random_, nodes_.size())]; }
    unsigned any_key() { return between(0, keys - 1); }
    [[nodiscard]] static bool is_atomic(unsigned key) { return !has_siblings && key == atomic_key; }
    [[noreturn]] void violate(const std::string& what) const {
        throw map_violation(what + " (" + setup_ + ")");
    }
    [[nodiscard]] bool has(const char* fault) const {
        return std::ranges::count(faults_, fault) > 0;
    }
    bool counted(const std::string& what, bool happens = true) {
        if (happens) ++(*counts_)[what];
        return happens;
    }
    /// Returns whether a node asks itself for an update, in a run with a wrong clock.
    [[nodiscard]] bool is_own_update(const typename cluster::letter& l) const {
        return has_wrong_clock_ && l.from == l.to &&
               std::holds_alternative<replication::update_request<std::string, Value>>(l.what.what);
    }
    [[nodiscard]] bool is_up(const node& n) const { return s_.is_running(n.name); }
    [[nodiscard]] bool is_complete(const node& n) const {
        if (!is_up(n)) return false;
        const auto status = s_[n.name].status().copies;
        return status.complete == status.ranges;
    }
    /// A complete replica may still lack blocked keys, and may have its copies only in memory.
    [[nodiscard]] bool has_synced_all_keys(const node& n) const {
        if (!is_complete(n)) return false;
        const auto status = s_[n.name].status().copies;
        return status.blocked == 0 && status.unsynced == 0;
    }

    placement::hash_ring any_ring() {
        std::vector<placement::node> members;
        while (members.size() < least_) {
            members.clear();
            for (const node& n : nodes_)
                if (chance(0.8)) members.push_back({.name = n.name});
        }
        return placement::hash_ring::make(members, {.copies = copies_, .points = between(1, 2)})
            .value();
    }

    /// Each option keeps its default with the same probability. `least_w` does always, since writes take a majority.
    replication::replicated_map_options any_options() {
        replication::replicated_map_options o;
        const auto vary = [this]<class T>(T& option, std::initializer_list<unsigned> values) {
            if (!chance(variety_)) return;
            if constexpr (std::same_as<T, std::chrono::nanoseconds>)
                option = milliseconds(one_of(values));
            else
                option = static_cast<T>(one_of(values));
        };
        vary(o.requests.timeout, {20, 300});
        vary(o.requests.speculate_at, {0, 500});
        vary(o.requests.hint_after, {0, 5});
        vary(o.requests.max_requests, {2, 16});
        vary(o.copies.grace, {3'600'000});
        vary(o.copies.max_waiting, {2, 16});
        vary(o.copies.max_hint_bytes, {0, 300});
        vary(o.copies.hint_retry, {100, 1000});
        vary(o.copies.hint_rate, {1000});
        vary(o.copies.compare_interval, {2000, 10'000});
        vary(o.copies.max_comparisons, {1, 2});
        vary(o.copies.compare_retry, {100, 2000});
        vary(o.copies.sync_interval, {0, 20});
        vary(o.copies.page_interval, {0, 1000});
        vary(o.copies.page, {1, 2});
        vary(o.copies.rejoin_delay, {2000});
        if (chance(variety_)) o.requests.via = o.copies.via = channel::stream;
        // The delay must cover the longest timeout also if this node's clock is the fastest.
        if (has("drift")) o.copies.rejoin_delay *= 2;
        return o;
    }

    void start(node& n, bool is_new_cluster = false) {
        auto options = any_options();
        options.copies.is_new_cluster = is_new_cluster;
        // The manual keeps this option until the node is ready, so also across a crash.
        options.copies.is_restored = n.is_restored && n.is_recovering;
        ++n.starts;
        // No host carries a node's messages to itself across a restart. A replica relies on that when it takes its own
        // coordinator's word that an update may go ahead without a confirmed time.
        lose_in_flight([this, &n](const auto& l) { return l.to == n.name && is_own_update(l); });
        // The boot number is left out, the same for all starts of all nodes, or a count on each node.
        s_.start(n.name, boot_ == 2 ? n.starts : boot_, views_[n.view], options);
        if (is_up(n)) return;
        // The store has refused its file, so the operator gives the node a new disk.
        if (flipped_ != &n) violate("a store without damage does not open");
        counted("refused disks");
        flipped_ = nullptr;
        wipe(n, false);
        start(n);
    }
    void wipe(node& n, bool is_restored) {
        s_.wipe(n.name);
        n.is_recovering = true;
        n.is_restored = is_restored;
    }
    void lose_in_flight(const typename cluster::letter_filter& which) {
        s_.lose_in_flight(which);
        std::erase_if(late_, which);
    }

    void pass(unsigned ms) {
        for (const node& n : nodes_) s_.drift(n.name, std::chrono::microseconds(10 * ms * n.drift));
        s_.run(milliseconds(ms));
        for (node& n : nodes_) n.is_recovering = n.is_recovering && !has_synced_all_keys(n);
        check_responses();
    }

    // --- clients

    void begin_request(node& n, unsigned key) {
        if (!is_up(n)) return;
        request q;
        q.at = &n;
        q.starts = n.starts;
        q.key = key;
        q.began = s_.now();
        q.is_read = chance(0.5);
        const auto id = q.is_read ? begin_read(q) : begin_write(q);
        if (!id.has_value()) return;
        q.id = *id;
        if (!q.written.empty()) written_[key].insert(q.written);
        if (is_atomic(key)) {
            const auto kind = q.is_read ? check::key_value_call::get : check::key_value_call::put;
            q.recorded = history_.invoke(q.id, {.kind = kind, .value = q.written}, next_instant());
        }
        requests_.push_back(std::move(q));
    }
    /// Many events share one simulated time, and the history must have their order.
    steady_time next_instant() { return steady_time(std::chrono::nanoseconds(++instants_)); }
    auto begin_read(request& q) {
        q.expected = expected_[q.key];
        q.binds = is_atomic(q.key) || chance(0.3);
        return s_.begin_read(q.at->name, std::to_string(q.key),
                             {.repair = static_cast<replication::read_repair>(between(0, 2)),
                              .is_atomic = q.binds,
                              .by_fingerprint = chance(0.3)});
    }
    auto begin_write(request& q) {
        const replication::ring_view& view = views_[q.at->view];
        const std::size_t most = std::max(
            view.now().replicas(placement::hash_token()).size(),
            view.next() != nullptr ? view.next()->replicas(placement::hash_token()).size() : 0);
        const bool is_sloppy = !is_atomic(q.key) && chance(0.1);
        const bool is_durable = is_atomic(q.key) || chance(0.8);
        const replication::write_options how{
            .dw = is_durable && chance(0.2) ? static_cast<unsigned>(most / 2 + 1) : 0,
            .is_atomic = is_atomic(q.key) || (!has_siblings && !is_sloppy && chance(0.3)),
            .is_sloppy = is_sloppy,
            .is_durable = is_durable};
        q.binds = !is_sloppy &&
                  (is_durable || !(has("crash") || has("wrong boot clock") || loses_disks_));
        std::optional<std::string> value;
        if (chance(0.9)) value = q.written = std::to_string(++writes_);
        if constexpr (has_siblings) {
            const texts seen = chance(0.7) ? last_read_[q.key] : texts();
            for (const std::string& x : seen.values()) replaced_.insert(x);
            return s_.begin_write(q.at->name, std::to_string(q.key), {seen.context(), value}, how);
        } else {
            return s_.begin_write(q.at->name, std::to_string(q.key), value, how);
        }
    }

    static std::vector<std::string> values_of(const Value& value) {
        if constexpr (has_siblings)
            return value.values();
        else
            return value.has_value() ? std::vector{*value.get_if()} : std::vector<std::string>();
    }
    void check_value(unsigned key, const Value& value, const expectation& expected) {
        if (!(expected.state <= value)) violate("an acknowledged write is missing");
        const std::vector<std::string> found = values_of(value);
        for (const std::string& x : found)
            if (!written_[key].contains(x)) violate("nobody has written the value " + x);
        if constexpr (has_siblings) {
            // Two writes with one dot would pass the comparison of states.
            for (const std::string& x : expected.values)
                if (!replaced_.contains(x) && std::ranges::count(found, x) == 0)
                    violate("the value " + x + " is lost");
        }
    }
    /// Returns whether all clocks but one are right.
    [[nodiscard]] bool are_clocks_exact() const { return !has("skew") && !has("drift"); }
    /// A write must not lose to one that was acknowledged clearly before it began.
    void check_order(const request& q, const Value& written) {
        if (has_siblings || !are_clocks_exact()) return;
        for (const auto& [at, earlier] : acknowledged_[q.key])
            if (at + milliseconds(1000) < q.began && written <= earlier)
                violate("an acknowledged write loses to an earlier one");
        acknowledged_[q.key].emplace_back(s_.now(), written);
    }
    /// A timestamp in the future would hide later writes, and one in the past lets a deletion be forgotten early.
    void check_timestamps() const {
        if (!are_clocks_exact()) return;
        for (const node& n : nodes_) {
            for (unsigned key = 0; key < keys; ++key) {
                const Value value = s_.at(n.name, std::to_string(key));
                const wall_time changed(milliseconds(value.changed().word() >> 16));
                if (value != Value() && (changed < began_ - milliseconds(1000) ||
                                         changed > s_.wall_now() + milliseconds(1000)))
                    violate(n.name + " has stored the timestamp of a wrong clock");
            }
        }
    }
    /// Returns whether a write was just acknowledged.
    bool check_responses() {
        bool has_written = false;
        std::erase_if(requests_, [&](const request& q) {
            const auto a = s_.answer_to(q.id);
            if (!a.has_value()) return q.starts != q.at->starts;
            if (has_siblings && a->result == replication::outcome::refused)
                violate("a valid update is refused");
            if (a->result != replication::outcome::ok) return true;
            counted(q.is_read ? "reads" : "writes");
            if (q.recorded.has_value()) {
                counted("atomic requests");
                const std::vector<std::string> found = values_of(a->value);
                history_.complete(*q.recorded, found.empty() ? "" : found.front(), next_instant());
            }
            if (q.is_read) {
                check_value(q.key, a->value, q.expected);
                last_read_[q.key] = a->value;
            }
            if (!q.is_read) check_order(q, a->value);
            if (q.binds) expected_[q.key].state.merge(a->value);
            if (q.binds && !q.written.empty()) expected_[q.key].values.push_back(q.written);
            has_written = has_written || !q.is_read;
            return true;
        });
        return has_written;
    }

    // --- faults

    void strike() {
        if (faults_.empty()) return;
        const std::string& fault = faults_[uniform_below(random_, faults_.size())];
        if constexpr (has_disk_faults)
            if (std::ranges::count(Disk::faults, fault) > 0) return strike_disk(fault, any_node());
        if (fault != "loss") counted(fault, inject(fault, any_node()));
    }
    /// The disk counts the faults that do occur.
    void strike_disk(const std::string& fault, node& n) {
        if (fault != "flipped bit") return s_.device(n.name).inject(fault);
        // The damage may cost the disk at any later time, so the other replicas must have its keys until then.
        if (can_lose_disk() && is_settled() && s_.device(n.name).flip_bit()) flipped_ = &n;
    }
    [[nodiscard]] bool can_lose_disk() const {
        const auto has_its_keys = [this](const node& n) {
            return is_complete(n) && !n.is_recovering;
        };
        return flipped_ == nullptr && std::ranges::all_of(nodes_, has_its_keys);
    }
    /// Returns whether the fault could occur.
    bool inject(const std::string& fault, node& n) {
        if (fault == "duplication") {
            if (s_.mail().empty()) return false;
            late_.push_back(s_.mail().front());
        } else if (fault == "delay") {
            s_.hold_back([this, to = n.name](const auto& l) {
                return l.to == to && !is_own_update(l) && chance(0.5);
            });
        } else if (fault == "partition") {
            std::vector<std::vector<std::string>> sides(2);
            for (const node& m : nodes_) sides[between(0, 1)].push_back(m.name);
            s_.part(sides);
        } else if (fault == "crash") {
            s_.crash(n.name);
        } else if (fault == "lost disk" || fault == "restore") {
            return replace_disk(n, fault == "restore");
        } else if (fault == "slow sync") {
            s_.hold_syncs(n.name);
        } else if (fault == "full disk") {
            s_.hold_syncs(n.name);
            s_.finish_sync(n.name, coterie::unexpected(replication::store_errc::no_space));
        } else if (fault == "skew") {
            s_.shift_clock(n.name, milliseconds(one_of({0, 30, 400, 2000})));
        } else if (fault == "clock step") {
            break_clock(n);
        } else if (fault == "clock glitch") {
            break_clock(n);
            begin_request(n, any_key());
            for (unsigned i = between(0, 12); i > 0 && !s_.mail().empty(); --i) s_.deliver_next();
            if (chance(0.5)) pass(one_of({1, 400}));
            s_.shift_clock(n.name, {});
        } else if (fault == "wrong boot clock") {
            s_.crash(n.name);
            break_clock(n);
            start(n);
        } else if (fault == "drift") {
            n.drift = one_of({0, 1, 50});
        } else if (fault == "suspicion") {
            if (!is_up(n)) return false;
            s_.call(n.name, [this](auto& map, steady_time now, auto&) {
                for (const node& other : nodes_) map.set_reachable(other.name, chance(0.8), now);
            });
        } else {
            return begin_ring_change();
        }
        return true;
    }
    /// Corrects all other clocks, and sets this one to 1970, or seconds to years ahead or back.
    void break_clock(const node& n) {
        for (const node& other : nodes_) s_.shift_clock(other.name, {});
        std::chrono::nanoseconds error =
            std::chrono::seconds(one_of({3, 3600, 30 * 86'400, 5 * 365 * 86'400}));
        if (!chance(0.5)) error = -error;
        if (chance(0.2)) error = -s_.wall_now().time_since_epoch();
        // Peers may still count a reading of a clock that was wrong before. The map tolerates one wrong clock, and two
        // that agree are a majority of three, so the errors of different nodes stay apart.
        constexpr std::chrono::seconds distance(2);
        const auto is_near = [&](const auto& earlier) {
            return earlier.first != &n && std::chrono::abs(earlier.second - error) < distance;
        };
        while (std::ranges::any_of(clock_errors_, is_near)) error += distance;
        clock_errors_.emplace_back(&n, error);
        s_.shift_clock(n.name, error);
    }
    /// Disks are replaced one after the other.
    bool replace_disk(node& n, bool from_backup) {
        if (from_backup && !n.backup.has_value()) {
            if (flipped_ != &n) n.backup = s_.disk(n.name);
            return false;
        }
        if (!can_lose_disk()) return false;
        wipe(n, from_backup);
        if (from_backup) s_.device(n.name).restore(n.backup.value_or(typename Disk::backup()));
        s_.hold_syncs(n.name, false);
        start(n);
        return true;
    }
    void mend(node& n) {
        if constexpr (has_disk_faults) s_.device(n.name).mend();
        if (!is_up(n)) start(n);
        s_.hold_syncs(n.name, false);
        s_.finish_sync(n.name);
        if (chance(0.5)) s_.heal();
        if (chance(0.5)) s_.release();
        for (const auto& l : std::exchange(late_, {})) s_.deliver(l);
    }

    // --- the ring

    [[nodiscard]] bool all_know() const {
        return std::ranges::all_of(nodes_,
                                   [this](const node& n) { return n.view + 1 == views_.size(); });
    }
    [[nodiscard]] bool is_settled() const { return all_know() && views_.back().next() == nullptr; }
    bool begin_ring_change() {
        if (!is_settled() || flipped_ != nullptr) return false;
        views_.push_back(views_.back());
        views_.back().begin_change(any_ring());
        return true;
    }
    /// Tells each node the latest view with some probability. Returns whether it has ended a change.
    bool step_ring(double p) {
        s_.view() = views_.back();
        for (node& n : nodes_) {
            if (n.view + 1 == views_.size() || !chance(p)) continue;
            ++n.view;
            s_.tell_view({n.name});
        }
        const placement::hash_ring* const next = views_.back().next();
        if (next == nullptr || !all_know() ||
            !std::ranges::all_of(next->nodes(),
                                 [this](const auto& n) { return s_.is_ready(n.name); }))
            return false;
        views_.push_back(views_.back());
        views_.back().end_change();
        return counted("ended ring changes");
    }

    // --- liveness

    void heal() {
        s_.lose_if({});
        s_.heal();
        s_.release();
        // A store reads all of its file when it opens, so a restart shows whether the damage matters.
        if (flipped_ != nullptr) s_.crash(flipped_->name);
        for (node& n : nodes_) {
            mend(n);
            s_.shift_clock(n.name, {});
            n.drift = 0;
        }
        s_.notice();
        pass(2000);
        // A node keeps a correction of its clock until its next round of probes, 5 s later. Skewed or drifting peers
        // can have outvoted it too.
        if (has_wrong_clock_ || !are_clocks_exact()) pass(5000);
        if (!requests_.empty()) violate("a request has no response");
    }
    [[nodiscard]] bool do_replicas_agree() const {
        for (unsigned key = 0; key < expected_.size(); ++key) {
            const std::string k = std::to_string(key);
            const std::vector<std::string> replicas = s_.replicas(k);
            for (const std::string& name : replicas)
                if (s_.at(name, k) != s_.at(replicas.front(), k)) return false;
        }
        return true;
    }
    void check_convergence() {
        // After a failure of its store, a replica refuses reads of some keys until it has fetched them again.
        const auto serves_all = [this](const node& n) {
            return is_complete(n) && s_[n.name].status().copies.blocked == 0;
        };
        const auto is_quiet = [&] {
            return is_settled() && do_replicas_agree() && std::ranges::all_of(nodes_, serves_all);
        };
        for (unsigned seconds = 0; !is_quiet(); ++seconds) {
            if (seconds == 200)
                violate("no convergence: ring " + std::to_string(is_settled()) + ", replicas " +
                        std::to_string(do_replicas_agree()));
            step_ring(1);
            pass(1000);
        }
        for (const node& n : nodes_) {
            const unsigned key = any_key();
            const auto read = s_.read(n.name, std::to_string(key));
            if (read.result != replication::outcome::ok) violate("a read fails after healing");
            check_value(key, read.value, expected_[key]);
            if (s_.write(n.name, std::string("last"), {}).result != replication::outcome::ok)
                violate("a write fails after healing");
            if (s_[n.name].status().copies.clock_error != 0)
                violate("a corrected clock is not believed");
            if (s_[n.name].status().requests.under_way != 0) violate("a request never ends");
        }
    }

    fault_counts* counts_;
    rng random_;
    double variety_ = 0.25 * between(0, 3);
    unsigned boot_ = between(0, 2);
    bool strikes_at_events_ = chance(0.5);
    bool loses_disks_ = false;
    bool has_wrong_clock_ = false;
    unsigned least_ = 1, copies_ = 1;
    std::vector<std::string> faults_;
    std::string setup_;
    std::vector<node> nodes_;
    std::vector<replication::ring_view> views_;
    cluster s_{{"outside"}, 1};
    wall_time began_ = s_.wall_now();
    std::vector<typename cluster::letter> late_;
    std::vector<request> requests_;
    std::array<expectation, keys> expected_{};
    std::array<std::vector<std::pair<steady_time, Value>>, keys> acknowledged_{};
    std::array<Value, keys> last_read_{};
    std::array<std::set<std::string>, keys> written_{};
    check::history_of<check::key_value_model> history_;
    std::int64_t instants_ = 0;
    const node* flipped_ = nullptr;  // Its disk may have a flipped bit.
    std::vector<std::pair<const node*, std::chrono::nanoseconds>> clock_errors_;
    std::set<std::string> replaced_;
    std::uint64_t writes_ = 0;
};

/// Runs one seed, which also chooses the type of the values.
template <template <class> class Disk>
void run_map_swarm(std::uint64_t seed, fault_counts& counts) {
    if (seed % 2 == 0)
        map_swarm<text, Disk<text>>(seed, counts).run();
    else
        map_swarm<texts, Disk<texts>>(seed, counts).run();
}

}  // namespace coterie::test
