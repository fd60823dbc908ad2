// SPDX-License-Identifier: BSL-1.0
#pragma once

// One run of the swarm test: faults and an operator's actions, then healing, then the checks of liveness.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>

#include "consensus/swarm_application.hpp"
#include "consensus/swarm_clients.hpp"
#include "consensus/swarm_setup.hpp"

namespace coterie::test::swarm {

template <class Node>
class run final : public clients<Node> {
    using base = clients<Node>;
    using base::after, base::crash, base::foreigner, base::is_awake, base::is_up, base::leads;
    using base::counts_, base::is_truce_, base::is_over_, base::machines_, base::now_;
    using base::is_established, base::random_, base::setup_, base::watches_;
    using base::node, base::note, base::raft, base::require, base::run_for, base::start;
    using typename base::output;
    using change_kind = consensus::change_kind;
    using change_path = consensus::change_path;
    using configuration = consensus::configuration;

public:
    run(const setup& s, tally& counts, std::string* story)
        : base(s, counts, story), backups_(s.nodes) {}

    /// Returns what went wrong first, or an empty string.
    std::string result() {
        for (std::size_t n = 0; n < setup_.nodes; ++n) start(n);
        if (setup_.has(fault::foreigner)) start(foreigner());
        use();
        make_trouble();
        look_after();
        run_for(setup_.storm);
        if (setup_.has(fault::rollback)) roll_back();
        end_faults();
        is_calm_ = true;
        note(last_leader_, "is the last leader at healing");
        check_liveness();
        counts_["acknowledged commands"] += this->answers_;
        counts_["reads"] += this->reads_;
        counts_["lease reads"] += this->lease_reads_;
        for (std::size_t n = 0; n < machines_.size() && this->story_ != nullptr; ++n)
            if (is_up(n)) note(n, to_string(node(n).status()));
        return this->failure_;
    }

private:
    // The longest election timeout is 3 s, and `replicated` waits up to eight of them before it sends a command again.
    static constexpr seconds patience{90};

    [[nodiscard]] std::size_t any_node() { return uniform_below(random_, setup_.nodes); }
    /// Returns the leader of the latest term that had one, if it still leads and is not paused.
    [[nodiscard]] std::optional<std::size_t> leader() {
        if (!is_awake(last_leader_) || !leads(last_leader_)) return {};
        return last_leader_;
    }
    /// Returns the applied configuration of a node and the later ones in its log.
    [[nodiscard]] std::vector<const configuration*> configurations(std::size_t n) {
        std::vector<const configuration*> all{&raft(n).members()};
        for (const consensus::entry_mark& mark : raft(n).log().marks())
            if (mark.kind == consensus::entry_kind::members && mark.index > raft(n).applied())
                all.push_back(&mark.members);
        return all;
    }
    /// Calls `f(raft, now, out)`. Returns: whether Raft accepts the call.
    template <class F>
    bool operate(std::size_t n, F f) {
        bool is_accepted = false;
        this->call(n, [&](Node& p, steady_time now, output& out) {
            is_accepted =
                p.with_log(now, out, [&](auto& log) { return f(log, now, out).has_value(); });
        });
        return is_accepted;
    }
    bool change(std::size_t l, const std::vector<consensus::member_change>& changes,
                change_path path = change_path::shortest) {
        return operate(l, [&](auto& log, steady_time now, output& out) {
            return log.change_members(changes, path, now, out);
        });
    }
    bool transfer(std::size_t l, const std::string& to) {
        return operate(l, [&](auto& log, steady_time now, output& out) {
            return log.transfer_to(to, now, out);
        });
    }

    // --- clients

    void use() {
        if (is_calm_) return;
        const std::size_t n = any_node();
        const std::size_t count = bernoulli(random_, 0.9) ? 1 : any_scale(random_, 2, 20);
        if (is_awake(n)) {
            if (bernoulli(random_, 0.6))
                this->submit(n, count,
                             std::string(any_scale(random_, 0, setup_.most_padding), '.'));
            else
                for (std::size_t i = 0; i < count; ++i) this->read(n);
        }
        for (std::size_t other = 0; other < setup_.nodes; ++other) {
            if (!is_awake(other)) continue;
            this->read_by_lease(other);
            this->read_stale(other, milliseconds(any_scale(random_, 50, 5'000)));
        }
        if (is_up(foreigner()) && bernoulli(random_, 0.1)) this->submit(foreigner(), 1, {});
        const bool rests = bernoulli(random_, 0.02);
        after(between(random_, {}, rests ? seconds(5) : setup_.client_gap), [this] { use(); });
    }

    // --- faults

    void make_trouble() {
        after(between(random_, {}, 2 * setup_.fault_gap), [this] {
            strike(bernoulli(random_, 0.4) ? last_leader_ : any_node());
            if (!is_truce_) make_trouble();
        });
    }
    void reached(std::size_t n, moment m) override {
        if (m == moment::elected && raft(n).term() > last_term_) {
            last_term_ = raft(n).term();
            last_leader_ = n;
        }
        // Raft promises nothing if the leader changes before a restored follower is repaired.
        if (m == moment::elected && is_rolled_back_) give_up();
        const auto at = static_cast<std::size_t>(m);
        if (is_truce_ || strikes_left_ == 0 || !bernoulli(random_, setup_.strikes[at])) return;
        --strikes_left_;
        after(between(random_, {}, setup_.sync_time + setup_.link_delay), [this, n, at] {
            if (strike(bernoulli(random_, 0.7) ? n : last_leader_))
                ++counts_[std::string("faults when ") + moment_names[at]];
        });
    }
    bool strike(std::size_t n) {
        if (is_truce_ || setup_.faults.empty()) return false;
        const fault f = setup_.faults[uniform_below(random_, setup_.faults.size())];
        const nanoseconds lasting =
            milliseconds(any_scale(random_, 1, 6'000) + 700 * uniform_below(random_, 4));
        if (!inject(f, n, lasting)) return false;
        const char* const name = fault_names[static_cast<std::size_t>(f)];
        note(n, name + (" for " + std::to_string(lasting / milliseconds(1))));
        ++counts_[name];
        return true;
    }
    /// Returns whether the fault was possible.
    bool inject(fault f, std::size_t n, nanoseconds lasting) {
        const std::optional<std::size_t> l = leader();
        switch (f) {
            case fault::partition:
            case fault::one_way: cut(n, f == fault::partition, lasting); return true;
            case fault::pause:
                if (!is_awake(n)) return false;
                machines_[n].running->paused_until = now_ + lasting;
                return true;
            case fault::crash: {
                const double others = bernoulli(random_, 0.7) ? 0 : 0.7;
                for (std::size_t other = 0; other < setup_.nodes; ++other)
                    if (other == n || bernoulli(random_, others)) restart(other, lasting);
                return true;
            }
            case fault::wipe: return l.has_value() && wipe(n, *l, lasting);
            case fault::rollback: backups_[n] = machines_[n].stored; return false;
            case fault::foreigner:
                return l.has_value() && !wiped_.has_value() && raft(foreigner()).applied() > 0 &&
                       change(*l, {{static_cast<change_kind>(uniform_below(random_, 2)),
                                    name_of(foreigner())}});
            case fault::unreadable:
                if (is_awake(n)) this->submit(n, 1, "!");
                return is_awake(n);
            case fault::campaign:
                return is_awake(n) && operate(n, [&](auto& log, steady_time now, output& out) {
                           if (bernoulli(random_, 0.3)) log.forget_leader();
                           if (bernoulli(random_, 0.3)) log.campaign_after(lasting);
                           return log.campaign(now, out);
                       });
            case fault::transfer: return l.has_value() && transfer(*l, name_of(any_node()));
            case fault::single_change:
            case fault::joint_change:
                return l.has_value() && !wiped_.has_value() &&
                       change_any(*l, f == fault::joint_change);
            default: machines_[n].until[static_cast<std::size_t>(f)] = now_ + lasting; return true;
        }
    }
    void restart(std::size_t n, nanoseconds most) {
        crash(n);
        after(bernoulli(random_, 0.4) ? milliseconds(1) : most, [this, n] {
            if (!is_truce_) start(n);
        });
    }
    /// Cuts the links between a group around `n` and the other nodes, or only some of these links.
    void cut(std::size_t n, bool is_both_ways, nanoseconds lasting) {
        const std::uint64_t group = (bernoulli(random_, 0.5) ? random_() : 0) | 1U << n;
        const double share = bernoulli(random_, 0.7) ? 1 : 0.5;
        const bool is_outward = bernoulli(random_, 0.5);
        for (std::size_t a = 0; a < setup_.nodes; ++a)
            for (std::size_t b = 0; b < setup_.nodes; ++b) {
                if ((group >> a & 1) <= (group >> b & 1) || !bernoulli(random_, share)) continue;
                if (is_both_ways || is_outward) machines_[a].cut_until[b] = now_ + lasting;
                if (is_both_ways || !is_outward) machines_[b].cut_until[a] = now_ + lasting;
            }
    }
    bool change_any(std::size_t l, bool is_joint) {
        if (raft(l).members().is_joint() && bernoulli(random_, 0.7)) return leave_joint(l);
        std::vector<consensus::member_change> changes;
        for (std::size_t left = is_joint ? uniform_between(random_, 1uz, 6uz) : 1; left > 0;
             --left) {
            const std::uint64_t what = uniform_below(random_, 4) % 3;
            changes.push_back({static_cast<change_kind>(what), name_of(any_node())});
        }
        return change(l, changes,
                      static_cast<change_path>(is_joint ? uniform_below(random_, 3) : 0));
    }
    bool leave_joint(std::size_t l) {
        return operate(
            l, [](auto& log, steady_time now, output& out) { return log.leave_joint(now, out); });
    }

    /// Returns whether the other voters have a quorum without the node.
    [[nodiscard]] bool can_spare(const configuration& c, const std::string& name) const {
        if (!c.is_voter(name)) return true;
        const auto is_enough = [&](const std::vector<std::string>& voters) {
            std::size_t known = 0;
            std::size_t left = 0;
            for (const std::string& v : voters) {
                const consensus::member_disk* const d = c.disk_of(v);
                known += static_cast<std::size_t>(d != nullptr || v == name);
                left += static_cast<std::size_t>(d != nullptr && d->number != 0 && v != name);
            }
            return std::ranges::count(voters, name) == 0 ||
                   left >= std::max(known / 2 + 1, setup_.election_quorum);
        };
        return is_enough(c.voters) && is_enough(c.outgoing);
    }
    /// Empties a disk, if no other one is lost and the cluster keeps a quorum.
    bool wipe(std::size_t n, std::size_t l, nanoseconds lasting) {
        const auto is_fine = [&](const configuration* c) {
            return can_spare(*c, name_of(n)) && !find_lost_disk(*c).has_value();
        };
        if (wiped_.has_value() || !is_established(l) ||
            !std::ranges::all_of(configurations(l), is_fine))
            return false;
        wiped_ = n;
        lost_until_ = raft(l).committed();
        restart(n, lasting);
        this->replace_disk(n, {});
        backups_[n].reset();
        this->disk_numbers_[n] = 0;
        this->is_reported_[n] = false;
        // A sole founder with its old list would found a second cluster.
        if (setup_.founders == 1 || bernoulli(random_, 0.5)) machines_[n].first_voters.clear();
        return true;
    }
    /// Restores a follower from an older copy of its disk, and waits for its repair. No other fault strikes meanwhile.
    void roll_back() {
        end_faults();
        run_for(seconds(4));
        const std::optional<std::size_t> l = leader();
        if (!l.has_value() || wiped_.has_value() || !is_established(*l)) return;
        const auto followers = raft(*l).status().followers;
        if (followers.empty()) return;
        const consensus::follower_status& f = followers[uniform_below(random_, followers.size())];
        const std::size_t n = node_of(f.node);
        if (f.matched == 0 || !backups_[n].has_value() || backups_[n]->durable == 0) return;
        const std::uint64_t last = raft(*l).log().next() - 1;
        const std::uint64_t term = raft(*l).term();
        crash(n);
        note(n, "is restored from a copy");
        this->replace_disk(n, *backups_[n]);
        is_rolled_back_ = true;
        start(n);
        eventually("a restored follower is not repaired", [&] {
            if (!leads(*l)) give_up();
            if (raft(n).term() == term && raft(n).committed() >= last &&
                raft(n).status().durable >= last)
                return true;
            // A leader that has removed the follower owes it nothing.
            if (!raft(*l).members().contains(name_of(n))) give_up();
            return false;
        });
        is_rolled_back_ = false;
        if (!is_over_) ++counts_["rollback"];
    }
    void give_up() {
        if (!std::exchange(is_over_, true)) ++counts_["runs outside of Raft's promise"];
    }

    // --- the operator

    [[nodiscard]] std::optional<std::size_t> find_lost_disk(const configuration& c) const {
        for (const consensus::member_disk& d : c.disks)
            if (d.number != 0 && d.number != this->disk_numbers_[node_of(d.node)])
                return node_of(d.node);
        return {};
    }
    void look_after() {
        if (is_calm_) return;
        const std::optional<std::size_t> l = leader();
        if (l.has_value() && !is_truce_ && bernoulli(random_, 0.5)) repair(*l);
        after(milliseconds(500), [this] { look_after(); });
    }
    /// Takes the next step of what the manual asks of an operator. Returns: whether none is left.
    bool repair(std::size_t l) {
        const configuration& members = raft(l).members();
        const std::optional<std::size_t> lost = find_lost_disk(members);
        const std::string foreign = name_of(foreigner());
        if (!is_established(l) || configurations(l).size() > 1) return false;
        if (!members.is_voter(name_of(l))) {
            transfer(l, members.voters[uniform_below(random_, members.voters.size())]);
        } else if (members.is_joint() && (is_calm_ || wiped_.has_value()) && leave_joint(l)) {
            return false;
        } else if (lost.has_value()) {
            if (!this->is_reported_[*lost]) return false;
            std::vector<consensus::member_change> changes{{change_kind::remove, name_of(*lost)}};
            if (bernoulli(random_, 0.5))
                changes.push_back({change_kind::add_voter, name_of(*lost)});
            change(l, changes);
        } else if (members.contains(foreign) && (is_calm_ || wiped_.has_value())) {
            change(l, {{change_kind::remove, foreign}});
        } else if (!wiped_.has_value()) {
            return !members.is_joint();
        } else if (!members.contains(name_of(*wiped_))) {
            const bool may_vote = setup_.election_quorum == 0 && bernoulli(random_, 0.7);
            change(l, {{may_vote ? change_kind::add_voter : change_kind::add_learner,
                        name_of(*wiped_)}});
        } else if (is_up(*wiped_) && raft(*wiped_).applied() >= lost_until_ &&
                   raft(*wiped_).status().durable >= lost_until_) {
            wiped_.reset();
        }
        return false;
    }

    // --- liveness

    void end_faults() {
        is_truce_ = true;
        for (std::size_t n = 0; n < setup_.nodes && !is_over_; ++n) {
            if (machines_[n].options.raft.max_snapshot_bytes < base::largest_state) crash(n);
            machines_[n].until = {};
            machines_[n].cut_until = {};
            start(n);
        }
    }
    template <class Condition>
    void eventually(const char* otherwise, Condition holds) {
        nanoseconds end = now_ + patience;
        std::uint64_t answers = this->answers_;
        for (nanoseconds pause = milliseconds(10); !is_over_ && !holds();) {
            // A leader with small limits takes the waiting commands one at a time.
            if (std::exchange(answers, this->answers_) != this->answers_ && is_draining_)
                end = now_ + patience;
            require(now_ < end, otherwise);
            run_for(pause);
            pause = std::min<nanoseconds>(2 * pause, milliseconds(330));
        }
    }
    /// Asks one node alone, so that no other request wakes the cluster.
    void check_service(std::size_t n, bool by_command) {
        if (is_over_) return;
        auto& w = watches_[n];
        const std::uint64_t before = w.answers + w.readings;
        note(n, by_command ? "must respond to a command" : "must respond to a read");
        eventually(by_command ? "a command gets no response" : "a read gets no response", [&] {
            if (w.answers + w.readings > before) return true;
            if (!is_awake(n)) return false;
            if (!by_command && w.reads.empty()) this->read(n);
            // Plain raft does not send a command again.
            if (by_command && (base::is_async || w.commands.empty())) this->submit(n, 1, {});
            return false;
        });
    }
    /// Lets the cluster fall asleep. Then a member restarts, or the leader fails for good. Returns: the failed node.
    std::optional<std::size_t> strike_last(const std::vector<std::size_t>& members) {
        const std::optional<std::size_t> l = leader();
        if (!l.has_value()) return {};
        const consensus::raft_options o = machines_[*l].options.raft;
        if (o.hibernate_after.count() > 0) run_for(o.hibernate_after + seconds(1));
        if (leader() != l) return {};
        const bool has_spare = can_spare(raft(*l).members(), name_of(*l));
        const std::uint64_t what = uniform_below(random_, 4);
        if (what == 0 && has_spare && setup_.has(fault::crash)) {
            crash(*l);
            ++counts_["leaders that stay down"];
            return l;
        }
        if (what == 1 && has_spare && setup_.has(fault::lost_appends) &&
            (o.check_quorum || o.leases)) {
            note(*l, "loses all appends");
            machines_[*l].until[static_cast<std::size_t>(fault::lost_appends)] = nanoseconds::max();
            ++counts_["leaders whose appends never arrive"];
            return l;
        }
        if (what == 2) {
            const std::size_t n = members[uniform_below(random_, members.size())];
            crash(n);
            start(n);
        }
        return {};
    }
    void check_liveness() {
        std::vector<std::size_t> members;
        eventually("no leader gets the members into order", [&] {
            // A cluster that hibernates needs a request to notice anything.
            if (const std::size_t n = any_node(); is_awake(n)) this->read(n);
            const std::optional<std::size_t> l = leader();
            if (!l.has_value() || !repair(*l)) return false;
            const configuration& c = raft(*l).members();
            members.clear();
            for (std::size_t n = 0; n < setup_.nodes; ++n)
                if (c.contains(name_of(n)))
                    members.push_back(n);
                else
                    crash(n);
            return std::ranges::all_of(c.voters, [&c](const auto& v) { return c.counts(v); });
        });
        if (is_over_) return;
        if (const auto failed = strike_last(members)) {
            std::erase(members, *failed);
            // Only a command shows a leader that its appends do not arrive.
            const bool by_command = is_up(*failed) || bernoulli(random_, 0.5);
            check_service(members[uniform_below(random_, members.size())], by_command);
            check_service(members.front(), true);
            machines_[*failed].until = {};
            start(*failed);
            members.push_back(*failed);
        }
        std::swap(members.front(), members[uniform_below(random_, members.size())]);
        for (const std::size_t n : members) {
            const bool command_first = bernoulli(random_, 0.5);
            check_service(n, command_first);
            check_service(n, !command_first);
        }
        is_draining_ = true;
        eventually("the members do not converge, or a request stays open", [&] {
            return std::ranges::all_of(members, [&](std::size_t n) {
                return node(n).machine().ids.size() >= this->seen() && watches_[n].reads.empty() &&
                       (base::is_async || watches_[n].commands.empty());
            });
        });
        if (!std::ranges::all_of(members,
                                 [&](std::size_t n) { return machines_[n].options.raft.leases; }))
            return;
        eventually("lease reads stay refused", [&] {
            if (std::ranges::any_of(members, [&](std::size_t n) { return this->read_by_lease(n); }))
                return true;
            if (is_awake(members.front())) this->read(members.front());
            return false;
        });
    }

    std::size_t last_leader_ = 0;
    std::uint64_t last_term_ = 0;
    int strikes_left_ = 30;
    std::optional<std::size_t> wiped_;  // until it is a member again and has what it lost
    std::uint64_t lost_until_ = 0;
    std::vector<std::optional<typename base::disk>> backups_;
    bool is_calm_ = false;  // clients and the operator have stopped
    bool is_rolled_back_ = false;
    bool is_draining_ = false;  // no new commands come
};

/// Runs a seed. Returns: what went wrong first, or an empty string. `story` gets the faults and the changes of role.
[[nodiscard]] inline std::string run_seed(const setup& s, tally& counts,
                                          std::string* story = nullptr) {
    ++counts[s.is_async ? "runs of raft" : "runs of replicated"];
    return s.is_async ? run<async_ledger>(s, counts, story).result()
                      : run<replicated_ledger>(s, counts, story).result();
}

}  // namespace coterie::test::swarm
