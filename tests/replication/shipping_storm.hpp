// SPDX-License-Identifier: BSL-1.0
#pragma once

// A fault-injection run of log shipping. A few nodes suffer faults, and then everything heals. The outside chooses
// leaders as the documentation says. No acknowledged entry may be lost, and in the end all nodes have the same state.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_options.hpp>

#include "replication/leader_follower_cluster.hpp"
#include "support/catch.hpp"

namespace coterie::test {

class shipping_storm {
public:
    /// What can happen. Each seed has a few of these, so that some come thick and fast.
    enum class trouble : std::uint8_t {
        replace_leader,
        crash,
        restart,
        isolate,
        cut,
        save_snapshot,
        slow_application,
        change_sync,
        // Only a swarm has the following ones.
        unreadable_snapshots,
        add_member,
        take_backup,
        // Nodes that send version 1 cannot detect these.
        wipe_disk,
        shorten_disk,
        restore_backup,
        foreign_disk,
    };
    static constexpr std::size_t trouble_kinds =
        static_cast<std::size_t>(trouble::foreign_disk) + 1;
    /// How often each fault and each event has occurred.
    struct tally {
        std::map<trouble, std::uint64_t> troubles;
        std::map<leader_follower_cluster::kind, std::uint64_t> events;
    };

    /// With a tally, the run is one of a swarm: it also draws the options, the clock and the host of each start.
    explicit shipping_storm(std::uint64_t seed, tally* swarm = nullptr)
        : random_(seed, "storm"), swarm_(swarm), c_{draw_members(), draw_options()} {
        const std::size_t n = c_.members().size();
        // An asynchronous cluster also has outsides that ask too few. It then loses entries, and must still end in one state.
        asks_enough_ = options_.mode != shipping_mode::asynchronous || one_in(2);
        if (swarm_ != nullptr)
            draw_swarm();
        else
            found_cluster();
        c_.set_keeps_applied(asks_enough_);
        if (options_.mode == shipping_mode::semi_synchronous)
            least_asked_ = n - options_.acknowledging_followers;
        if (options_.mode == shipping_mode::asynchronous) least_asked_ = asks_enough_ ? n : 1;
        in_sync_ = {c_.members().begin(), c_.members().end()};
        c_.on_event([this](const std::string& name, const event& e) { hear(name, e); });
        for (const std::string& name : c_.members()) c_.set_writing(name, false);
    }

    /// Returns: what was wrong first; empty: nothing.
    std::string run() {
        begin_election();
        for (int step = 0; step < 600 && c_.faults().empty(); ++step) {
            do_something();
            if (std::exchange(has_news_, false)) end_election();
            if (!struck_.empty()) make_trouble(std::exchange(struck_, {}));
        }
        if (c_.faults().empty()) calm_down();
        return c_.faults().empty() ? std::string() : c_.faults().front();
    }
    /// Describes what the seed has drawn, with the last start of each node.
    [[nodiscard]] std::string setup() const {
        std::string line = std::string(describe(options_.mode)) + ", k " +
                           std::to_string(options_.acknowledging_followers) + ", faults";
        for (const trouble t : troubles_) line += ' ' + std::to_string(static_cast<int>(t));
        for (const auto& [name, drawn] : starts_) ((line += '\n') += name) += drawn;
        return line;
    }

private:
    using leader_follower_options = replication::leader_follower_options;
    using log_position = replication::log_position;
    using shipping_mode = replication::shipping_mode;
    using event = leader_follower_cluster::event;
    using kind = leader_follower_cluster::kind;
    using milliseconds = std::chrono::milliseconds;
    using seconds = std::chrono::seconds;
    using names = std::vector<std::string>;

    /// The outside asks nodes to join an epoch, and waits for them.
    struct election {
        names asked;
        std::map<std::string, log_position> joined;
    };

    std::uint64_t below(std::uint64_t n) { return random_() % n; }
    bool one_in(std::uint64_t n) { return below(n) == 0; }

    names draw_members() {
        names all = {"a", "b", "c", "d", "e", "f"};
        all.resize(swarm_ != nullptr ? 1 + below(6) : 3 + below(3));
        return all;
    }
    leader_follower_options draw_options() {
        options_.mode = static_cast<shipping_mode>(below(3));
        options_.acknowledging_followers = 1 + below(2);
        options_.max_message_bytes = one_in(2) ? 1 : 100;
        options_.kept_bytes = one_in(2) ? 0 : 200;
        options_.snapshot_part_bytes = 40;
        return options_;
    }
    // Founding needs all nodes, and under faults it would take most of a run. Only a swarm begins with empty disks.
    void found_cluster() {
        if (options_.mode == shipping_mode::asynchronous) return;
        CHECK(c_.lead("a", ++epoch_).has_value());
        c_.settle();
        for (const std::string& name : c_.members()) c_.restart(name);
    }
    void draw_swarm() {
        const std::size_t n = c_.members().size();
        if (n == 1 && options_.mode == shipping_mode::semi_synchronous)
            options_.mode = shipping_mode::synchronous;
        options_.acknowledging_followers = n == 1 || one_in(2) ? 1 : 1 + below(n - 1);
        if (!one_in(3))
            host_ = {.max_message = one_in(2) ? 2'000U : 1U << 20,
                     .max_record = one_in(2) ? 1'000U : 1U << 20};
        if (one_in(5)) {
            std::erase_if(troubles_, [](trouble t) { return t >= trouble::wipe_disk; });
            for (const std::string& name : c_.members())
                if (one_in(2)) old_.insert(name);
        }
        strikes_at_events_ = one_in(2);
        for (const std::string& name : c_.members()) {
            c_.crash(name);
            draw_start(name);
            c_.start(name);
        }
    }
    // The mode and the number of followers are the same on all nodes, as the options require.
    void draw_start(const std::string& name) {
        std::string& line = starts_[name] = old_.contains(name) ? " version=1" : "";
        const auto draw = [&](const char* what, std::size_t usual, std::size_t least,
                              std::size_t most) {
            const std::size_t value = one_in(2) ? usual : least + below(most - least + 1);
            ((line += ' ') += what) += '=' + std::to_string(value);
            return value;
        };
        leader_follower_options o{.mode = options_.mode,
                                  .acknowledging_followers = options_.acknowledging_followers};
        o.acknowledges_at_once = !asks_enough_ && draw("at_once", 0, 0, 1) == 1;
        o.heartbeat_interval = milliseconds(draw("heartbeat_ms", 100, 20, 400));
        o.answer_timeout = milliseconds(draw("timeout_ms", 1'000, 400, 1'500));
        o.max_command_bytes = draw("command", o.max_command_bytes, 8, 100);
        o.max_message_bytes = draw("message", o.max_message_bytes, 1, 200);
        o.max_in_flight_bytes = draw("in_flight", o.max_in_flight_bytes, 1, 400);
        o.max_log_bytes = draw("log", o.max_log_bytes, 200, 2'000);
        o.max_waiting_bytes =
            std::min(o.max_log_bytes / 4, draw("waiting", o.max_waiting_bytes, 1, 500));
        o.kept_bytes = std::min(o.max_log_bytes / 4, draw("kept", o.kept_bytes, 0, 100));
        o.max_snapshot_bytes = draw("snapshot", o.max_snapshot_bytes, 100'000, 200'000);
        o.snapshot_part_bytes = draw("part", o.snapshot_part_bytes, 40, 400);
        c_.set_options(o);
        c_.set_clock(name, static_cast<std::int64_t>(draw("clock_percent", 100, 50, 200)));
        if (!host_.has_value()) return;
        host_->boot = draw("boot", 0, 1, 2);
        c_.set_host(*host_);
    }
    std::string any_node() { return c_.members()[below(c_.members().size())]; }
    [[nodiscard]] bool is_up(const std::string& name) const { return c_.is_running(name); }

    void do_something() {
        const std::string name = any_node();
        if (one_in(rarity_)) return make_trouble(name);
        const bool runs = is_up(name);
        switch (below(16)) {
            case 0:
                if (!runs) start(name);
                return;
            case 1: return c_.heal();
            case 2: c_.wait(milliseconds(1 + below(400))); return c_.tick();
            case 3:
            case 4: return append();
            case 5:
            case 6:
            case 7:
            case 8: {
                const std::size_t count = 1 + below(3);
                if (runs && one_in(slowness_)) c_.finish_writes(name, count);
                return;
            }
            default: return deliver();
        }
    }
    std::vector<trouble> draw_troubles() {
        std::vector<trouble> all = {trouble::replace_leader};
        const trouble last = swarm_ != nullptr ? trouble::foreign_disk : trouble::change_sync;
        for (int t = 1; t <= static_cast<int>(last); ++t)
            if (one_in(2)) all.push_back(static_cast<trouble>(t));
        return all;
    }
    void make_trouble(const std::string& name) {
        const bool runs = is_up(name);
        const trouble t = troubles_[below(troubles_.size())];
        if (t >= trouble::wipe_disk && !can_lose_disk(name)) return;
        if (swarm_ != nullptr) ++swarm_->troubles[t];
        switch (t) {
            case trouble::replace_leader: return replace_leader();
            case trouble::crash:
                if (runs) crash(name);
                return;
            case trouble::restart:
                if (runs) crash(name);
                return start(name);
            case trouble::isolate: return c_.isolate(name);
            case trouble::cut: return c_.cut(name, any_node());
            case trouble::save_snapshot:
                if (runs) c_.save_snapshot(name);
                return;
            case trouble::slow_application: return c_.set_applying(name, one_in(2));
            case trouble::change_sync: return change_sync(name);
            case trouble::unreadable_snapshots: return c_.set_loading(name, one_in(2));
            case trouble::add_member: return add_member();
            case trouble::take_backup: backups_[name] = c_.backup(name); return;
            case trouble::wipe_disk: return change_disk(name, {});
            case trouble::shorten_disk: {
                auto disk = c_.backup(name);
                disk.records.resize(below(disk.records.size() + 1));
                return change_disk(name, disk);
            }
            case trouble::restore_backup: return change_disk(name, backups_[name]);
            case trouble::foreign_disk: {
                leader_follower_cluster other({name}, {.mode = shipping_mode::asynchronous});
                CHECK(other.lead(name, 1).has_value());
                for (std::uint64_t left = below(20); left > 0; --left)
                    CHECK(other.append(name, "foreign").has_value());
                foreign_.insert(name);
                return change_disk(name, other.backup(name));
            }
        }
    }
    // The outside believes that the leader is gone. That may be so, or one node alone does not reach it.
    void replace_leader() {
        const std::string before = one_in(4) ? std::string() : leader_;
        if (one_in(2)) c_.heal();
        if (!before.empty() && one_in(2)) c_.isolate(before);
        if (!before.empty() && one_in(2)) c_.cut(before, any_node());
        begin_election(before);
        // What ends a leader may end others as well.
        const std::string name = any_node();
        if (name == before || !one_in(4)) return;
        if (is_up(name)) crash(name);
        start(name);
    }

    void append() {
        for (const std::string& name : c_.members()) {
            if (!is_up(name) || !c_[name].is_leader()) continue;
            std::string command = name + std::to_string(++commands_);
            if (swarm_ != nullptr && !is_calm_ && one_in(4))
                command.append(below(one_in(20) ? 2'000 : 60), '.');
            const auto index = c_.append(name, command);
            if (index.has_value() && *index > c_.acknowledged(name)) waiting_[name].insert(*index);
        }
    }
    void deliver() {
        auto& mail = c_.mail();
        for (std::uint64_t left = 1 + below(4); left > 0 && !mail.empty(); --left) {
            const std::size_t at = one_in(4) ? below(mail.size()) : 0;
            const leader_follower_cluster::letter l = mail[at];
            if (!one_in(10)) mail.erase(mail.begin() + static_cast<std::ptrdiff_t>(at));
            if (!one_in(10))
                (void)c_.deliver(old_.contains(l.from) || old_.contains(l.to) ? in_version_1(l)
                                                                              : l);
        }
        while (mail.size() > 100) mail.pop_front();
    }
    void crash(const std::string& name) {
        c_.crash(name);
        waiting_.erase(name);
        if (election_.has_value() && std::find(election_->asked.begin(), election_->asked.end(),
                                               name) != election_->asked.end())
            election_.reset();
    }
    void start(const std::string& name) {
        if (swarm_ != nullptr) {
            if (one_in(2)) old_.erase(name);
            draw_start(name);
        }
        c_.start(name);
        c_.set_writing(name, false);
    }

    // --- the outside -------------------------------------------------------------------------------

    void begin_election(const std::string& without = {}) {
        names asked;
        for (const std::string& name : c_.members())
            if (name != without && is_up(name) && in_sync_.contains(name)) asked.push_back(name);
        while (asked.size() > least_asked_ && one_in(2))
            asked.erase(asked.begin() + static_cast<std::ptrdiff_t>(below(asked.size())));
        if (asked.size() < least_asked_) return;
        ++epoch_;
        election_.emplace(election{.asked = asked, .joined = {}});
        for (const std::string& name : asked)
            if (!c_.follow(name, epoch_).has_value()) c_.fault(name + " refuses a new epoch");
        end_election();
    }
    void end_election() {
        if (!election_.has_value() || election_->joined.size() < election_->asked.size()) return;
        const election e = *std::exchange(election_, std::nullopt);
        std::vector<std::pair<log_position, std::string>> best;
        best.reserve(e.joined.size());
        for (const auto& [name, position] : e.joined) best.emplace_back(position, name);
        std::sort(best.begin(), best.end());
        // Where entries were lost, the first may have to wait for a state.
        while (!best.empty() && !lead(best.back().second)) best.pop_back();
    }
    bool lead(const std::string& name) {
        const bool leads = c_.call(name, [&](auto& n, steady_time now, auto& out) {
            if (!n.lead(epoch_, now, out).has_value()) return false;
            if (options_.mode != shipping_mode::synchronous) return true;
            for (const std::string& other : c_.members())
                if (!in_sync_.contains(other)) (void)n.drop(other, now, out);
            return true;
        });
        if (leads) leader_ = name;
        if (leads && epoch_ % 2 == 0) accept_empty_leader();
        return leads;
    }
    void accept_empty_leader() {
        const auto accept = [this](auto& n, steady_time now, auto& out) {
            return n.accept_loss(c_[leader_].epoch(), now, out).has_value();
        };
        for (const std::string& name : c_.members())
            if (options_.mode == shipping_mode::asynchronous && is_up(name) && is_up(leader_))
                c_.call(name, accept);
    }
    // The outside drops a node that counts, or admits one that does not.
    void change_sync(const std::string& name) {
        if (election_.has_value()) return;
        if (leader_.empty() || name == leader_ || !is_up(leader_) || !c_[leader_].is_leader())
            return;
        const bool counted =
            options_.mode == shipping_mode::synchronous && in_sync_.erase(name) > 0;
        if (counted)
            admitted_.erase(name);
        else
            admitted_.insert(name);
        c_.call(leader_, [&](auto& n, steady_time now, auto& out) {
            (void)(counted ? n.drop(name, now, out) : n.admit(name, now, out));
        });
    }

    void add_member() {
        if (election_.has_value() || c_.members().size() == 7) return;
        const std::string name(1, static_cast<char>('a' + c_.members().size()));
        c_.add(name);
        c_.crash(name);
        start(name);
        for (const std::string& member : c_.members())
            if (is_up(member))
                c_.call(member, [&](auto& n, steady_time, auto&) { n.set_members(c_.members()); });
        if (options_.mode != shipping_mode::synchronous) {
            in_sync_.insert(name);
            if (asks_enough_) ++least_asked_;
        }
        change_sync(name);
    }
    // Enough nodes with their disks must remain to choose a leader.
    [[nodiscard]] bool can_lose_disk(const std::string& name) const {
        return in_sync_.size() - in_sync_.count(name) >= least_asked_;
    }
    // The outside follows "Lost and restored disks" in docs/leader_follower.md.
    void change_disk(const std::string& name, const leader_follower_cluster::disk_image& disk) {
        crash(name);
        in_sync_.erase(name);
        admitted_.erase(name);
        c_.set_disk(name, disk);
        start(name);
        if (epoch_ > 0 && !c_.follow(name, epoch_).has_value())
            c_.fault(name + " refuses the epoch");
        c_.finish_writes(name);
        if (one_in(2)) change_sync(name);
    }

    void hear(const std::string& name, const event& e) {
        if (swarm_ != nullptr) ++swarm_->events[e.what];
        if (strikes_at_events_ && e.what != kind::committed && one_in(10)) struck_ = name;
        switch (e.what) {
            case kind::joined:
                if (!election_.has_value() || e.index != epoch_) return;
                if (std::find(election_->asked.begin(), election_->asked.end(), name) !=
                    election_->asked.end())
                    election_->joined[name] = c_[name].position();
                has_news_ = true;
                return;
            case kind::in_sync:
                if (name == leader_ && c_[name].is_leader() && admitted_.contains(e.node))
                    in_sync_.insert(e.node);
                return;
            case kind::snapshot_due: return c_.save_snapshot(name);
            case kind::acknowledged:
                for (std::uint64_t i = e.first; i <= e.index; ++i) {
                    waiting_[name].erase(i);
                    if (i <= c_[name].log().base()) continue;
                    const auto bytes = c_[name].log().command(i);
                    const std::string command(reinterpret_cast<const char*>(bytes.data()),
                                              bytes.size());
                    if (acknowledged_.emplace(i, command).first->second != command && asks_enough_)
                        c_.fault("two commands were acknowledged at " + std::to_string(i));
                }
                return;
            case kind::unknown:
                for (std::uint64_t i = e.first; i <= e.index; ++i) waiting_[name].erase(i);
                return;
            default: return;
        }
    }

    // --- the end -----------------------------------------------------------------------------------

    void calm_down() {
        is_calm_ = true;
        c_.heal();
        for (const std::string& name : c_.members()) {
            c_.set_loading(name, true);
            if (foreign_.contains(name) && !in_sync_.contains(name)) change_disk(name, {});
            if (!is_up(name)) start(name);
            c_.set_writing(name, true);
            c_.set_applying(name, true);
        }
        c_.run(seconds(5));
        // Where entries may be lost, every node that has kept its disk may have lost its state.
        if (!asks_enough_) in_sync_ = {c_.members().begin(), c_.members().end()};
        least_asked_ = in_sync_.size();
        // A node that has to be sent a state first may be the one with the greatest position.
        for (int i = 0; i < 20; ++i) {
            // Nobody sends a state to a leader, so one that could not load its own has to start again.
            if (has_leader() && c_[leader_].status().needs_state) {
                crash(leader_);
                c_.start(leader_);
            }
            // A leader without a log cannot found a cluster if a member that was not asked has one.
            if (has_leader() && c_[leader_].position().index > 0) break;
            begin_election();
            end_election();
            c_.run(seconds(5));
        }
        if (!has_leader()) return c_.fault("nobody leads");
        accept_empty_leader();
        // A cluster that was founded without a member does not overwrite the log that this one had begun.
        for (const std::string& name : c_.members()) {
            const std::uint64_t first = c_[name].log().epoch_at(1);
            const bool keeps_log = first != 0 && options_.mode != shipping_mode::asynchronous;
            if (!keeps_log || first == c_[leader_].log().epoch_at(1)) continue;
            change_disk(name, {});
            c_.set_writing(name, true);
        }
        for (const std::string& name : c_.members())
            if (!in_sync_.contains(name) || options_.mode != shipping_mode::synchronous)
                change_sync(name);
        c_.run(seconds(10));
        // A leader with a full log refuses the first command, and asks for a snapshot.
        for (int i = 0; i < 2; ++i) {
            append();
            c_.run(seconds(5));
        }
        for (const auto& f : c_[leader_].status().followers)
            if (f.lag > 0 || !f.counts || f.needs_state || f.is_other_cluster)
                return c_.fault(f.node + " is not shown as healthy");
        const auto& state = c_.applied(leader_);
        if (state.empty() || state.back().second != leader_ + std::to_string(commands_))
            return c_.fault("the last command was not applied");
        for (const std::string& name : c_.members()) {
            if (c_.applied(name) != state) return c_.fault(name + " has another state");
            if (!waiting_[name].empty())
                return c_.fault(name + " has left a client without an answer");
        }
        if (!asks_enough_) return;
        const std::map<std::uint64_t, std::string> kept(state.begin(), state.end());
        for (const auto& [index, command] : acknowledged_) {
            const auto found = kept.find(index);
            if (found == kept.end() || found->second != command)
                return c_.fault("lost what was acknowledged at " + std::to_string(index));
        }
    }
    [[nodiscard]] bool has_leader() const {
        return !leader_.empty() && c_[leader_].is_leader() && c_[leader_].epoch() == epoch_;
    }

    rng random_;
    tally* swarm_;
    leader_follower_options options_;
    leader_follower_cluster c_;
    std::uint64_t rarity_ = 5 + below(30);  // of troubles
    std::vector<trouble> troubles_ = draw_troubles();
    std::uint64_t slowness_ = 1 + below(4);  // of disks
    bool asks_enough_ = true;
    std::size_t least_asked_ = 1;
    std::uint64_t epoch_ = 0;
    std::string leader_;
    std::optional<election> election_;
    bool has_news_ = false;
    std::set<std::string> in_sync_;  // as the outside knows it
    std::uint64_t commands_ = 0;
    std::map<std::string, std::set<std::uint64_t>> waiting_;
    std::map<std::uint64_t, std::string> acknowledged_;
    std::set<std::string> admitted_;  // since they last got another disk
    bool is_calm_ = false;

    // Of a swarm.
    std::optional<host_traits> host_;
    std::set<std::string> old_;  // they exchange version 1 until a restart upgrades them
    std::set<std::string> foreign_;
    std::map<std::string, leader_follower_cluster::disk_image> backups_;
    std::map<std::string, std::string> starts_;
    bool strikes_at_events_ = false;
    std::string struck_;  // it has just had an event, and gets the next fault
};

}  // namespace coterie::test
