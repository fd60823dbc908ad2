// SPDX-License-Identifier: BSL-1.0
#pragma once

// One seed of a `replicated` ledger on simulated hosts, under the drawn actions of an operator who follows
// docs/raft-operations.md. The oracle is the list of acknowledged commands, by their position.
//
//   raft_operators::tally counts;
//   CHECK(raft_operators::first_failure(raft_operators::trouble::only_stops, 1, 10, counts).empty());

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/backup.hpp>  // IWYU pragma: keep
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/cluster_operator.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/permanent_faults.hpp>
#include <coterie/sim/world.hpp>

#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"

namespace coterie::test::raft_operators {

using std::chrono::milliseconds;
using std::chrono::seconds;

enum class trouble : std::uint8_t {
    /// Some kinds of action, with crashes and partitions during them. Versions and priorities are mixed.
    any,
    /// Partitions, restores and empty disks. Their rare orders would take hundreds of seeds of `any`.
    restores,
    /// Graceful stops of a minority. Each must succeed, leave no outcome unknown, and cost no election timeout.
    only_stops,
    /// Followers return with older copies of their disks. That is safe only while the leader stays.
    older_copies,
    /// As `any`, but a minority never recovers, calls have short timeouts, and some repairs are left to the list of waits.
    permanent,
};

/// What has happened in all runs so far.
struct tally {
    std::map<sim::fault_kind, std::uint64_t> completed;
    std::uint64_t acknowledged = 0;
    std::uint64_t ready = 0;
    std::uint64_t raised = 0;
    std::uint64_t refused_raises = 0;
    std::uint64_t refused_commands = 0;
    std::uint64_t old_programs = 0;
    std::uint64_t forwarded_changes = 0;
    std::uint64_t removals_learned = 0;
    std::uint64_t cancelled_backups = 0;
    std::uint64_t refused_lost_disks = 0;
    std::map<wait_cause, std::uint64_t> ended_waits;
};

inline sim::nemesis_profile draw_profile(trouble kind, rng& random) {
    sim::nemesis_profile profile{.between = milliseconds(500),
                                 .weights = {.partition = 0,
                                             .cut = 0,
                                             .hold = 0,
                                             .bad_link = 0,
                                             .bad_links = 0,
                                             .crash = 0,
                                             .pause = 0,
                                             .step = 0,
                                             .drift = 0,
                                             .freeze = 0,
                                             .disk_full = 0,
                                             .disk_slow = 0,
                                             .disk_failing = 0},
                                 .minority_down = false};
    sim::fault_weights& w = profile.weights;
    if (kind == trouble::only_stops) w.stop = w.leave = w.upgrade = w.downgrade = 1;
    if (kind == trouble::older_copies) w.disk_revert = 1;
    if (kind == trouble::restores) {
        profile.between = milliseconds(250);
        w.partition = 16;
        w.restore = w.disk_empty = 4;
    }
    if (kind != trouble::any && kind != trouble::permanent) return profile;

    profile.minority_down = uniform_below(random, 2) == 0;
    w.partition = 6;
    w.crash = 2;
    for (std::uint32_t* fault : {&w.cut, &w.hold, &w.bad_links, &w.pause, &w.disk_slow})
        *fault = uniform_below(random, 4) == 0 ? 1 : 0;
    for (std::uint32_t* action : {&w.stop, &w.leave, &w.upgrade, &w.downgrade, &w.disk_empty,
                                  &w.replace, &w.scale_up, &w.scale_down, &w.restore})
        *action = uniform_below(random, 2) == 0 ? 0 : 1U << uniform_below(random, 4);
    if (kind == trouble::permanent) w.cut = w.bad_link = w.bad_links = 2;
    return profile;
}

/// A ledger whose key "v2" needs version 2. A replica takes the version that is set when it is constructed.
template <class Ledger>
struct with_versions : Ledger {
    static inline std::uint32_t machine_version = 0;
    static std::uint32_t required_version(const typename Ledger::command& c) {
        return c.first[0] == 'v' ? static_cast<std::uint32_t>(c.first[1] - '0') : 0;
    }
};

}  // namespace coterie::test::raft_operators

template <>
struct coterie::codec<coterie::test::raft_operators::with_versions<coterie::test::memory_ledger>> {
    using ledger = test::memory_ledger;
    using machine = test::raft_operators::with_versions<ledger>;

    static void encode(writer& w, const machine& m) { codec<ledger>::encode(w, m); }
    static expected<machine, decode_error> decode(reader& r) {
        return r.result(machine{r.value<ledger>()});
    }
};

namespace coterie::test::raft_operators {

template <class Ledger, class Machine = with_versions<Ledger>>
class run {
public:
    run(trouble kind, std::uint64_t seed, tally& counts)
        : kind_(kind), counts_(&counts), random_(seed), mix_(seed, "mix"), world_(seed) {
        for (const std::string& name : first_voters_)
            network_.add(name, [this](host& node) { run_node(node); });
        sim::procedures& steps = operators_.steps;
        steps.add_member = [this](sim::node& n, const sim::step_done& done) {
            change(consensus::change_kind::add_voter, n, done);
        };
        steps.remove_member = [this](sim::node& n, const sim::step_done& done) {
            change(consensus::change_kind::remove, n, done);
        };
        steps.backup = [this](sim::node& n, const sim::step_done& done) { back_up(n, done); };
        steps.restore = [this](sim::node& n, const sim::step_done& done) { restore(n, done); };
        steps.wait_until_ready = [this](sim::node& n, const sim::step_done& done) {
            // A disk may also be lost while a voter of a restored cluster is late.
            if (operators_.unfinished().starts_with("restore")) return done();
            // A node is ready before its vote counts, and the next disk must not be lost until then.
            sim::host* const node = host_of(n.name());
            if (node == nullptr) return;
            node->wait_until_ready(seconds(5), [node, done](const auto& ready) {
                done(ready.has_value() && log_on(*node).members().counts(node->name()));
            });
        };
        steps.allows = [this](const sim::fault& f) {
            if (!allows(f)) return false;
            note_action(f);
            return true;
        };
        if (kind == trouble::older_copies)
            steps.repair = [](sim::node&, const sim::step_done& done) { done(); };
        if (kind == trouble::permanent) {
            timeout_ = milliseconds(100 << draw_below(5));
            steps.repair = [this](sim::node& n, const sim::step_done& done) { repair(n, done); };
            steps.end_wait = [this](host& node, const peer_wait& wait) { end_wait(node, wait); };
        }
        if (kind == trouble::only_stops)
            steps.stop = [this](sim::node& n, bool is_leaving, callback<void(bool)> done) {
                stop_under_load(n, is_leaving, std::move(done));
            };
    }

    /// Runs the seed. Returns: the first violation with the script and the nodes' status, or an empty text.
    std::string failure() {
        const sim::nemesis_profile profile = draw_profile(kind_, random_);
        std::vector<std::string> places = first_voters_;
        if (profile.weights.scale_up > 0) places.emplace_back("spare");
        sim::fault_script script = sim::draw_script(profile, places, random_);
        if (kind_ == trouble::permanent) {
            sim::add_permanent_faults(script, profile.duration, first_voters_, random_);
            world_.after(profile.duration, [this] { follow_waits(); });
        }
        sim::run_script(world_, script);

        // The last stop of the script may take its whole limit.
        serve_for(profile.duration + operators_.steps.stop_limit);
        for (int i = 0; i < 60 && !operators_.unfinished().empty(); ++i) {
            serve_for(seconds(1));
            empty_stray_nodes();
        }
        if (!operators_.unfinished().empty()) fail("unfinished: " + operators_.unfinished());
        // A permanent fault may have waited for the last procedure.
        world_.run_for(seconds(1));
        check_members();

        for (const sim::fault_kind action : begun_)
            counts_->completed[action] += operators_.completed(action);
        return failure_.empty() ? "" : failure_ + '\n' + to_string(script);
    }

private:
    using replica = consensus::replicated<Machine>;
    using commands = std::map<std::uint64_t, std::string>;
    static constexpr bool is_stored = consensus::stored_machine<Machine>;
    static constexpr seconds call_timeout{2};
    static constexpr std::uint32_t newest_version = 2;

    [[nodiscard]] bool is_mixed() const {
        return kind_ == trouble::any || kind_ == trouble::permanent;
    }
    void fail(const std::string& what) {
        if (!failure_.empty()) return;
        failure_ = what + ", at " +
                   std::to_string(world_.now().time_since_epoch() / milliseconds(1)) + " ms\n";
        for (const std::string& name : operators_.members())
            if (const sim::host* node = host_of(name)) describe_node(*node);
    }
    void describe_node(const host& node) {
        failure_ += node.name() + ' ' + node.status_text() + '\n';
        for (const peer_wait& wait : node.waits()) failure_ += "  " + to_string(wait) + '\n';
    }

    // --- the nodes ---------------------------------------------------------------------------------

    sim::host* host_of(const std::string& name) {
        return world_.program<sim::host>(world_.find(name).value_or(0));
    }
    static hosted<replica>& ledger_on(host& node) { return *node.find<replica>("ledger"); }

    static const typename replica::raft_type& log_on(host& node) {
        return ledger_on(node).protocol().log();
    }
    static std::uint64_t disk_of(const std::string& name, const consensus::configuration& members) {
        const consensus::member_disk* const disk = members.disk_of(name);
        return disk == nullptr ? 0 : disk->number;
    }
    template <class Use>
    void for_each_working(Use use) {
        const std::vector<std::string> working = operators_.working_members();
        operators_.for_each_host([&](host& node) {
            if (std::ranges::count(working, node.name()) > 0) use(node);
        });
    }

    std::vector<std::string> draw_voters() {
        if (uniform_below(random_, 4) == 0) return {"a", "b", "c", "d", "e"};
        return {"a", "b", "c"};
    }
    Machine open_machine([[maybe_unused]] const std::string& name) {
        if constexpr (is_stored)
            return {{.rows = {stores_[name], random_()}}};
        else
            return {};
    }
    void run_node(host& node) {
        consensus::raft_identity identity{.name = node.name()};
        if (!operators_.is_joiner(node.name())) identity.first_voters = first_voters_;
        consensus::replicated_options options;
        if (operators_.is_upgraded(node.name()))
            options = {.raft = {.election_timeout = milliseconds(1'200),
                                .heartbeat_interval = milliseconds(70),
                                .leases = false,
                                .kept_entries = 8},
                       .snapshot_after_bytes = 2'000};
        if (kind_ == trouble::permanent) vary(options.raft);
        if (has_priorities_) options.raft.priority = draw_below(3);
        Machine::machine_version = first_version_ + (operators_.is_upgraded(node.name()) ? 1 : 0);
        // A drawn downgrade rarely follows a raise, so any start may pick an old program by mistake.
        if (version_ > 0 && draw_below(8) == 0) Machine::machine_version = version_ - 1;
        if (too_old_.erase(node.name()) > 0) Machine::machine_version = newest_version;
        auto added = node.add("ledger", replica(identity, options, open_machine(node.name())));
        if (!added.has_value()) {
            note_old_program(to_string(added.error()), Machine::machine_version);
            Machine::machine_version = newest_version;
            added = node.add("ledger", replica(identity, options, open_machine(node.name())));
        }
        REQUIRE(added.has_value());
        (*added)->on_event([this, &node](const auto& e) { take_event(node, e); });
    }
    void vary(consensus::raft_options& options) const {
        rng random(world_.seed(), "options");
        options.pre_vote = uniform_below(random, 4) != 0;
        if (uniform_below(random, 4) == 0) options.hibernate_after = milliseconds(50);
        // No wait asks for the promotion of a learner.
        if (uniform_below(random, 2) == 0 && !leaves_repairs_to_waits_)
            options.on_lost_disk = consensus::lost_disk::relearns;
    }
    void take_event(host& node, const typename replica::event& e) {
        if (e.what == e.removed) {
            ++counts_->removals_learned;
            if (!ever_removed_.contains(node.name())) fail(node.name() + " was never removed");
        }
        if (e.what != e.old_program) return;
        note_old_program(describe(consensus::raft_errc::old_program), version_on(node));
        too_old_.insert(node.name());
        stopped_as_old_.insert(node.boot());
        world_.after({}, [this, name = node.name()] {
            if (host_of(name) == nullptr) return;
            world_.restart(world_.find(name).value_or(0));
        });
    }
    std::uint32_t draw_below(std::uint32_t end) {
        return static_cast<std::uint32_t>(uniform_below(mix_, end));
    }
    static std::uint32_t version_on(host& node) {
        return ledger_on(node).protocol().status().raft.machine_version;
    }
    /// Returns the leader of the highest term, or null.
    sim::host* leader() {
        std::map<std::uint64_t, sim::host*> by_term{{0, nullptr}};
        operators_.for_each_host([&](sim::host& node) {
            const auto& log = ledger_on(node).protocol().log();
            if (log.leader() == node.name()) by_term[log.term()] = &node;
        });
        return by_term.rbegin()->second;
    }

    // --- the operator ------------------------------------------------------------------------------

    bool allows(const sim::fault& f) {
        using enum sim::fault_kind;
        const std::size_t size = operators_.members().size();
        if (kind_ == trouble::only_stops)
            return has_served_ && !stopped_.contains(f.node) && stopped_.size() < size / 2;
        if (kind_ == trouble::older_copies) return has_served_ && leader() != host_of(f.node);
        // Forced voters begin to count one at a time, so for a moment each of them is needed.
        if (f.kind >= keep_down) return !has_forced_;
        // The first election needs each first voter under its name.
        if (f.kind == replace && !has_served_) return false;
        return size >= 3 || (f.kind != disk_empty && f.kind != replace && f.kind != scale_down);
    }
    // The state store is not on the simulated disk, but must share its fate.
    void note_action(const sim::fault& f) {
        begun_.insert(f.kind);
        if (kind_ == trouble::only_stops) stopped_.insert(f.node);
        if (f.kind == sim::fault_kind::disk_empty) {
            stores_[f.node] = {};
            sim::host* const knowing = leader();
            lost_disk_ = knowing == nullptr ? 0 : disk_of(f.node, log_on(*knowing).members());
        }
        if (f.kind == sim::fault_kind::disk_copy) store_copies_[f.node] = stores_[f.node];
        if (f.kind == sim::fault_kind::disk_revert) stores_[f.node] = store_copies_[f.node];
    }
    void change(consensus::change_kind what, const sim::node& n, const sim::step_done& done) {
        if (what == consensus::change_kind::remove) ever_removed_.insert(n.name());
        sim::host* const node = is_mixed() ? any_member() : leader();
        if (node == nullptr) return;
        const auto take = [this, done, is_forwarded = node != leader()](const auto& members) {
            if (members.has_value() && is_forwarded) ++counts_->forwarded_changes;
            done(members);
        };
        ledger_on(*node).change_member(what, n.name(), call_timeout, take);
    }
    /// A controller adds each pod that starts, and replaces its disk only if it is told to.
    void repair(const sim::node& n, const sim::step_done& done) {
        if (leaves_repairs_to_waits_) return done();
        sim::host* const node = any_member();
        if (node == nullptr) return;
        const auto take = [this, done, name = n.name()](const auto& members) {
            if (members.has_value() && lost_disk_ != 0 && disk_of(name, *members) == lost_disk_)
                fail("add_voter has succeeded for the lost disk of " + name);
            if (!members.has_value() && members.error().cause == consensus::raft_errc::lost_disk) {
                ++counts_->refused_lost_disks;
                replace_disk(name);
            }
            done(members);
        };
        ledger_on(*node).change_member(consensus::change_kind::add_voter, n.name(), timeout_, take);
    }
    void replace_disk(const std::string& name) {
        using enum consensus::change_kind;
        if (sim::host* const node = leader())
            ledger_on(*node).change_members({{remove, name}, {add_voter, name}}, call_timeout,
                                            [](const auto&) {});
    }
    /// A late message from before a restore can take an emptied node into the old cluster. The manual empties it again.
    void empty_stray_nodes() {
        std::set<std::string> named;
        for_each_working([&named](host& node) {
            for (const peer_wait& wait : node.waits())
                if (wait.cause == wait_cause::other_cluster) named.insert(wait.peer);
        });
        for (const std::string& name : named) {
            sim::host* const stray = host_of(name);
            if (stray == nullptr || log_on(*stray).status().last > 0) continue;
            sim::node& machine = stray->machine();
            world_.crash(machine.id());
            machine.disk().wipe();
            stores_[name] = {};
            world_.restart(machine.id());
        }
    }
    void follow_waits() {
        operators_.follow_waits();
        world_.after(seconds(5), [this] { follow_waits(); });
    }
    /// Does what docs/hosts.md says for each cause.
    void end_wait(host& node, const peer_wait& wait) {
        const bool is_working = std::ranges::count(operators_.working_members(), wait.peer) > 0;
        const bool is_missing = wait.cause == wait_cause::founder ||
                                wait.cause == wait_cause::quorum ||
                                wait.cause == wait_cause::leader;
        if (is_missing && is_working)
            fail("a node that runs is named as missing: " + to_string(wait));
        if (wait.cause == wait_cause::founder) {
            if (&node != latest_working()) return;
            has_forced_ = true;
            for (const peer_wait& missing : node.waits()) ever_removed_.insert(missing.peer);
            ledger_on(node).call([this](replica& r, steady_time now, auto& out) {
                const auto force = [&](auto& log) {
                    return log.force_members(operators_.working_members(), now, out);
                };
                if (!r.with_log(now, out, force).has_value()) fail("not forced");
            });
        } else if (wait.cause == wait_cause::lost_disk && wait.peer == node.name()) {
            // The leader lists this wait too, and a second replacement would take the vote away again.
            replace_disk(wait.peer);
        } else {
            return;
        }
        ++counts_->ended_waits[wait.cause];
    }
    host* latest_working() {
        std::map<std::pair<std::uint64_t, std::uint64_t>, host*> by_log;
        for_each_working([&](host& node) {
            const std::uint64_t last = log_on(node).status().last;
            // An emptied node has no first voters, and so awaits none.
            if (!log_on(node).members().voters.empty())
                by_log[{log_on(node).term_of(last), last}] = &node;
        });
        return by_log.rbegin()->second;
    }
    sim::host* any_member() {
        return host_of(operators_.members()[uniform_below(mix_, operators_.members().size())]);
    }
    // The operator does not look first, and rolls nodes back at any time.
    void raise_version(host& node) {
        const std::uint32_t version = 1 + draw_below(newest_version);
        std::map<std::string, std::uint64_t> old_processes;
        operators_.for_each_host([&](host& member) {
            if (version_on(member) < version && highest_raise() < version &&
                ledger_on(node).protocol().log().members().contains(member.name()))
                old_processes[member.name()] = member.boot();
        });
        const auto raise = possible_raises_.insert(version);
        ledger_on(node).raise_version(version, call_timeout, [=, this](const auto& raised) {
            if (!raised.has_value()) {
                if (!raised.error().is_indeterminate) possible_raises_.erase(raise);
                if (raised.error().cause == consensus::raft_errc::old_member)
                    ++counts_->refused_raises;
                return;
            }
            if (version > version_) ++counts_->raised;
            version_ = std::max(version_, version);
            for (const auto& [name, boot] : old_processes)
                if (!ever_removed_.contains(name) &&
                    (stopped_as_old_.contains(boot) ||
                     (host_of(name) != nullptr && host_of(name)->boot() == boot)))
                    fail("the version was raised without " + name);
        });
    }
    [[nodiscard]] std::uint32_t highest_raise() const { return *possible_raises_.rbegin(); }
    void note_old_program(const std::string& why, std::uint32_t version) {
        ++counts_->old_programs;
        if (version >= highest_raise() || !why.contains("too old"))
            FAIL("cannot be rolled back: " << why);
    }
    void back_up(const sim::node& n, const sim::step_done& done) {
        if (n.state() != sim::node_state::up) return;
        backup_.clear();
        in_backup_ = acknowledged_;
        version_in_backup_ = version_;
        hosted<replica>& ledger = ledger_on(*host_of(n.name()));
        ledger.backup(call_timeout, part_writer{&ledger, &backup_, done});
    }
    /// A cancelled backup must give its place back, and leave the operator's own backup whole.
    void abandon_backup(host& node) {
        hosted<replica>& ledger = ledger_on(node);
        const auto call = ledger.backup(call_timeout, [this](const auto& part) {
            if (part.has_value()) return;
            if (part.error().code == call_errc::cancelled) ++counts_->cancelled_backups;
            if (part.error().cause == consensus::backup_errc::busy)
                fail("cancelled backups have kept their places");
        });
        node.after(milliseconds(draw_below(4)), [&ledger, call] { ledger.cancel(call); });
    }
    struct part_writer {
        hosted<replica>* ledger;
        std::vector<std::byte>* file;
        sim::step_done done;

        void operator()(const auto& part) const {
            if (!part.has_value()) return;
            file->insert(file->end(), part->bytes.begin(), part->bytes.end());
            if (part->is_last) return done();
            ledger->continue_backup(part->number, call_timeout, *this);
        }
    };
    void restore(sim::node& n, const sim::step_done& done) {
        acknowledged_ = in_backup_;
        version_ = version_in_backup_;
        Machine::machine_version = newest_version;
        has_served_ = false;
        stores_[n.name()] = {};
        Machine machine = open_machine(n.name());
        std::span<const std::byte> unread = backup_;
        const auto restored = consensus::restore_backup(
            [&] { return std::exchange(unread, {}); },
            {.name = n.name(), .boot = random_(), .first_voters = operators_.members()}, machine,
            n.disk(), "records/ledger");
        if (!restored.has_value()) fail("not restored: " + to_string(restored.error()));
        done();
    }
    void stop_under_load(sim::node& n, bool is_leaving, callback<void(bool)> done) {
        sim::host& stopping = *host_of(n.name());
        submit(stopping);
        world_.after({}, [this] { submit_to_all(); });
        auto ended = [=, this, &n, &stopping, then = std::move(done)](bool is_clean) mutable {
            const std::string expected =
                is_leaving ? "ledger: this node is a member, as far as it knows" : "";
            if (stopping.left_behind() != expected)
                fail("a stop has left behind: " + stopping.left_behind());
            world_.after(milliseconds(uniform_between(random_, 1, 2'000)), [this, &n] {
                if (n.state() == sim::node_state::down) world_.restart(n.id());
                host_of(n.name())->wait_until_ready(call_timeout, [this, &n](const auto& ready) {
                    if (!ready.has_value())
                        fail("not ready after a stop: " + to_string(ready.error()));
                    stopped_.erase(n.name());
                });
            });
            then(is_clean);
        };
        if (is_leaving) return stopping.leave(operators_.steps.stop_limit, std::move(ended));
        stopping.stop(operators_.steps.stop_limit, std::move(ended));
    }

    // --- the clients and the oracle ----------------------------------------------------------------

    [[nodiscard]] std::uint64_t last_position() const {
        return acknowledged_.empty() ? 0 : acknowledged_.rbegin()->first;
    }

    void serve_for(std::chrono::nanoseconds time) {
        const steady_time end = world_.now() + time;
        while (world_.now() < end && failure_.empty()) {
            submit_to_all();
            operators_.for_each_host([this](host& node) {
                if (uniform_below(random_, 8) == 0) check_ready(node);
                if (is_mixed() && draw_below(64) == 0) raise_version(node);
                if (is_mixed() && draw_below(16) == 0) abandon_backup(node);
                if (draw_below(8) == 0) check_version(node);
            });
            world_.run_for(milliseconds(uniform_between(random_, 1, 400)));
        }
    }
    void submit_to_all() {
        operators_.for_each_host([this](host& node) {
            if (!stopped_.contains(node.name())) submit(node);
        });
    }
    void submit(host& node) {
        const std::string value = std::to_string(++submitted_);
        const bool is_new = is_mixed() && draw_below(4) == 0;
        const std::string key = is_new ? 'v' + std::to_string(version_on(node)) : "key";
        const auto take = [this, key, value, before = last_position(), was_serving = has_served_,
                           began = world_.now()](const auto& position) {
            if (kind_ == trouble::only_stops && was_serving) {
                if (!position.has_value() && position.error().is_indeterminate)
                    fail("an outcome is unknown: " + to_string(position.error()));
                if (world_.now() - began >= consensus::raft_options().election_timeout)
                    fail("a command has waited for an election timeout");
            }
            if (!position.has_value()) {
                if (!position.error().is_indeterminate) refused_.insert(key + '=' + value);
                if (position.error().cause == consensus::raft_errc::needs_version)
                    ++counts_->refused_commands;
                return;
            }
            if (*position <= before || !acknowledged_.emplace(*position, key + '=' + value).second)
                fail("lost: position " + std::to_string(*position) + " is used again");
            has_served_ = true;
            ++counts_->acknowledged;
        };
        ledger_on(node).submit({key, value}, timeout_, take);
    }
    void check_version(host& node) {
        const auto& log = ledger_on(node).protocol().log().log();
        for (std::uint64_t i = log.first(); i < log.next(); ++i)
            if (Machine::required_version(log.command_at(i).command) >
                std::min(version_on(node), highest_raise()))
                fail(node.name() + " has stored a command of a later version");
    }
    void check_ready(host& node) {
        node.wait_until_ready(
            milliseconds(300), [this, &node, before = last_position()](const auto& ready) {
                if (!ready.has_value()) return;
                ++counts_->ready;
                if (ledger_on(node).protocol().machine().count < before)
                    fail("lost: " + node.name() + " is ready without an acknowledged command");
            });
    }
    /// Each working member must be ready, take a command and a read, count as a voter, and have each acknowledged command once.
    void check_members() {
        const auto on_each = [this](const char* what, auto make_call) {
            if (!failure_.empty()) return;
            const auto waiting = std::make_shared<std::size_t>(operators_.working_members().size());
            for_each_working([&](host& node) {
                make_call(node, [this, what, waiting, &node](const auto& result) {
                    if (!result.has_value())
                        fail(what + node.name() + ", " + to_string(result.error()));
                    --*waiting;
                });
            });
            if (!world_.run_until([&] { return *waiting == 0; }, seconds(31)))
                fail("a member is down");
        };
        on_each("not ready: ",
                [](host& node, const auto& done) { node.wait_until_ready(seconds(30), done); });
        on_each("no progress: ", [](host& node, const auto& done) {
            ledger_on(node).submit({"last", node.name()}, seconds(30), done);
        });
        on_each("no read: ", [](host& node, const auto& done) {
            ledger_on(node).read([](const Machine& m) { return m.count; }, seconds(30), done);
        });
        world_.run_for(call_timeout + seconds(1));
        for_each_working([this](host& node) {
            const consensus::configuration& members = log_on(node).members();
            const auto is_member = [this](const std::string& name) {
                return std::ranges::count(operators_.members(), name) > 0;
            };
            if (!members.counts(node.name()) || !std::ranges::all_of(members.voters, is_member))
                fail(node.name() + " has other voters");
            if (members.version < version_) fail("lost: the version of " + node.name());
            if (!node.waits().empty() && kind_ != trouble::permanent)
                fail(node.name() + " still waits");
            check_rows(ledger_on(node).protocol().machine());
        });
    }
    void check_rows(const Machine& machine) {
        commands applied;
        std::set<std::string> distinct;
        for (std::uint64_t i = 1; i <= machine.count; ++i) {
            const std::string key = '#' + std::to_string(i);
            if constexpr (is_stored)
                applied[i] = machine.rows.get(key).value_or("");
            else
                applied[i] = machine.rows.at(key);
            if (!distinct.insert(applied[i]).second) fail("applied twice: " + applied[i]);
            if (refused_.contains(applied[i])) fail("refused, and applied: " + applied[i]);
        }
        if (!std::ranges::includes(applied, acknowledged_))
            fail("lost: a member lacks an acknowledged command");
    }

    trouble kind_;
    tally* counts_;
    rng random_;
    rng mix_;  // for versions, priorities and abandoned backups
    bool has_priorities_ = (is_mixed() || kind_ == trouble::only_stops) && draw_below(2) == 0;
    bool leaves_repairs_to_waits_ = kind_ == trouble::permanent && draw_below(2) == 0;
    std::chrono::nanoseconds timeout_ = call_timeout;  // of commands, and of a controller's calls
    bool has_forced_ = false;
    std::uint64_t lost_disk_ = 0;                  // the last one that was emptied
    std::uint32_t first_version_ = draw_below(2);  // An upgrade adds one.
    std::vector<std::string> first_voters_ = draw_voters();
    std::string failure_;

    std::uint64_t submitted_ = 0;
    commands acknowledged_;
    bool has_served_ = false;  // since the first start or the last restore
    std::vector<std::byte> backup_;
    commands in_backup_;
    std::set<std::string> stopped_;  // with `only_stops`, until they are ready again
    std::set<sim::fault_kind> begun_;
    std::set<std::string> refused_;
    std::set<std::string> ever_removed_;

    std::uint32_t version_ = 0;  // the highest one that was acknowledged
    std::uint32_t version_in_backup_ = 0;
    std::multiset<std::uint32_t> possible_raises_{0};  // all that have not failed as not applied
    std::set<std::string> too_old_;           // They get the newest version at their next start.
    std::set<std::uint64_t> stopped_as_old_;  // by their boot numbers

    std::map<std::string, consensus::simulated_state::disk> stores_;
    std::map<std::string, consensus::simulated_state::disk> store_copies_;
    sim::world world_;
    sim::host_network network_{world_};
    sim::cluster_operator operators_{world_, first_voters_};
};

/// Runs `count` seeds from `first` on. Returns: the first failure and its seed, or an empty text.
template <class Machine = memory_ledger>
std::string first_failure(trouble kind, std::uint64_t first, std::uint64_t count, tally& counts) {
    for (std::uint64_t seed = first; seed < first + count; ++seed)
        if (const std::string failure = run<Machine>(kind, seed, counts).failure();
            !failure.empty())
            return "seed " + std::to_string(seed) + ": " + failure;
    return {};
}

}  // namespace coterie::test::raft_operators
