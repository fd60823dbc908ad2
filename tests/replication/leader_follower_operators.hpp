// SPDX-License-Identifier: BSL-1.0
#pragma once

// One run of `leader_follower` under the actions of operators. A controller follows docs/leader_follower.md, and reaches
// every node that is up, whatever the network does. A client writes to every node that believes that it leads.
//
// With permanent faults, the controller cannot reach the nodes that have them, but the client can.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/sim/cluster_operator.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/draw_script.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/permanent_faults.hpp>
#include <coterie/sim/world.hpp>

namespace coterie::test {

class operated_shipping {
public:
    explicit operated_shipping(std::uint64_t seed, bool has_permanent_faults = false)
        : random_(seed, "operators"), has_permanent_faults_(has_permanent_faults), world_(seed) {
        if (is_careless_) late_ = founders_.back();
        for (const std::string& name : founders_)
            network_.add(name, [this](host& node) { run_node(node); });
        set_membership_steps();
        set_stop_and_backup_steps();
    }

    /// Returns: what was wrong, or an empty text.
    std::string run() {
        const sim::nemesis_profile profile = draw_profile();
        sim::fault_script script = sim::draw_script(profile, founders_, world_.random("faults"));
        if (has_permanent_faults_)
            sim::add_permanent_faults(script, profile.duration, founders_,
                                      world_.random("for good"));
        sim::run_script(world_, std::move(script));
        promote(founders_.front());
        while (world_.now() < steady_time(profile.duration)) step();
        start_late_node();

        const steady_time limit = world_.now() + seconds(60);
        for (int calm_steps = 0; calm_steps < 60; ++calm_steps) {
            step();
            if (!is_healthy()) calm_steps = 0;
            if (world_.now() > limit) return "stuck: " + operators_.unfinished() + statuses();
        }
        return check_states();
    }
    [[nodiscard]] const sim::cluster_operator& operators() const { return operators_; }
    [[nodiscard]] std::size_t acknowledged() const { return acknowledged_.size(); }

private:
    using protocol = replication::leader_follower;
    using event = replication::leader_follower_event;
    using mode = replication::shipping_mode;
    using milliseconds = std::chrono::milliseconds;
    using seconds = std::chrono::seconds;
    using name_set = std::set<std::string>;
    using numbers = std::vector<std::uint64_t>;

    bool one_in(std::uint64_t n) { return random_() % n == 0; }
    mode draw_mode() {
        if (one_in(5)) return mode::asynchronous;
        return one_in(3) ? mode::synchronous : mode::semi_synchronous;
    }
    std::vector<std::string> draw_founders() {
        std::vector<std::string> names{"n1", "n2", "n3", "n4", "n5"};
        names.resize(tolerated_ + (one_in(2) ? 2 : 3));
        return names;
    }
    sim::nemesis_profile draw_profile() {
        sim::nemesis_profile profile{.duration = seconds(20),
                                     .between = milliseconds(400),
                                     .lasting = seconds(1),
                                     .minority_down = one_in(2)};
        sim::fault_weights& w = profile.weights;
        for (std::uint32_t* weight : {&w.stop, &w.leave, &w.upgrade, &w.downgrade})
            *weight = one_in(2) ? 4 : 0;
        if (mode_ == mode::asynchronous) return profile;
        for (std::uint32_t* weight :
             {&w.disk_empty, &w.disk_revert, &w.replace, &w.scale_up, &w.scale_down, &w.restore})
            *weight = one_in(2) ? 6 : 0;
        return profile;
    }

    // --- the nodes ---------------------------------------------------------------------------------

    sim::node& machine(const std::string& name) { return world_.at(world_.find(name).value_or(0)); }
    /// Returns null if the node is down, paused or stopping.
    hosted<protocol>* log_on(const std::string& name) {
        if (!serving_.contains(name) || machine(name).state() != sim::node_state::up)
            return nullptr;
        return world_.program<sim::host>(machine(name).id())->find<protocol>("log");
    }
    [[nodiscard]] bool is_working(const std::string& name) const { return !faulty_.contains(name); }
    bool leads(const std::string& name) {
        return log_on(name) != nullptr && log_on(name)->protocol().is_leader();
    }
    void reboot(const std::string& name) {
        world_.crash(machine(name).id());
        world_.restart(machine(name).id());
    }
    void start_late_node() {
        if (!late_.empty()) reboot(std::exchange(late_, {}));
    }
    protocol configure(const std::string& name) {
        replication::leader_follower_identity self{.name = name};
        for (const std::string& member : members_)
            if (is_careless_ || std::ranges::count(founders_, member) > 0)
                self.members.push_back(member);
        replication::leader_follower_options options{.mode = mode_,
                                                     .acknowledging_followers = tolerated_};
        if (operators_.is_upgraded(name)) {
            options.max_message_bytes = 200;
            options.max_waiting_bytes = 500;
            options.max_log_bytes = 2'000;
            options.kept_bytes = 0;
            options.snapshot_part_bytes = 200;
        }
        return protocol(self, options);
    }
    void run_node(host& node) {
        const std::string& name = node.name();
        states_[name].clear();
        serving_.erase(name);
        if (name == late_) return;
        const auto restart_soon = [this, name] {
            serving_.erase(name);
            world_.after(milliseconds(300), [this, name] { reboot(name); });
        };
        const auto added = node.add("log", configure(name));
        if (!added.has_value()) return restart_soon();
        node.on_failure([restart_soon](const auto&) { restart_soon(); });
        serving_.insert(name);

        hosted<protocol>& log = **added;
        log.on_event([this, &log, name](const event& e) {
            log.call([&](protocol& p, steady_time now, auto& out) {
                handle(e, states_[name], p, now, out);
            });
            hear(name, log.protocol(), e);
        });
        if (!excluded_.contains(name) && !is_restored_) return;
        log.call([&](protocol& p, steady_time now, auto& out) {
            p.follow(epoch_, "", now, out).value();
            if (wrongly_promoted_.erase(name) == 0 || p.position().index > 0) return;
            begin_epoch();
            p.lead(epoch_, now, out).value();
        });
    }
    static void handle(const event& e, numbers& state, protocol& p, steady_time now,
                       protocol::output& out) {
        if (e.what == event::committed) {
            p.apply([&](std::uint64_t, std::span<const std::byte> command) {
                state.push_back(decode<std::uint64_t>(command).value());
            });
        } else if (e.what == event::snapshot_due) {
            p.save_snapshot(encode(state), out);
        } else if (e.what == event::snapshot_wanted) {
            p.send_snapshot(encode(state), now, out).value();
        } else if (e.what == event::snapshot_ready) {
            p.install_snapshot(out, [&](std::span<const std::byte> bytes) {
                state = decode<numbers>(bytes).value();
                return true;
            });
        }
    }
    void step() {
        for (const std::string& name : operators_.members()) {
            if (!leads(name)) continue;
            const std::uint64_t number = ++written_;
            log_on(name)->append(encode(number), seconds(2), [=, this](const auto& index) {
                // An asynchronous leader acknowledges writes although it is cut off.
                const bool is_doomed = mode_ == mode::asynchronous && !is_working(name);
                if (index.has_value() && !is_doomed) acknowledged_.push_back(number);
            });
        }
        control();
        world_.run_for(milliseconds(40));
    }

    // --- the controller ----------------------------------------------------------------------------

    void hear(const std::string& name, const protocol& p, const event& e) {
        if (e.what == event::joined && e.index == epoch_ && asked_.contains(name))
            positions_[name] = p.position();
        if (name != leader_ || p.epoch() != epoch_) return;
        if (e.what == event::in_sync && admitted_.contains(e.node)) excluded_.erase(e.node);
        if (e.what != event::acknowledged) return;
        progress_at_ = world_.now();
        if (!std::exchange(is_removal_led_, false)) return;
        members_.erase(removed_);
        excluded_.erase(std::exchange(removed_, {}));
    }
    void control() {
        if (!asked_.empty() && positions_.size() == asked_.size()) {
            const auto position = [](const auto& entry) { return entry.second; };
            return promote(std::ranges::max_element(positions_, {}, position)->first);
        }
        const bool must_change = !leads(leader_) || (!removed_.empty() && !is_removal_led_);
        if (!is_progressing(must_change ? milliseconds(400) : milliseconds(1'500))) fence();
        if (leads(leader_)) tend_followers();
    }
    [[nodiscard]] bool is_progressing(milliseconds within) const {
        const bool removal_waits = !removed_.empty() && !is_removal_led_;
        return world_.now() < (removal_waits ? epoch_at_ : progress_at_) + within;
    }
    void begin_epoch() {
        ++epoch_;
        epoch_at_ = progress_at_ = world_.now();
        leader_.clear();
        asked_.clear();
        positions_.clear();
        admitted_.clear();
        is_removal_led_ = false;
    }
    // It asks as few members as the page allows.
    void fence() {
        std::size_t needed = members_.size() - tolerated_;
        if (mode_ == mode::synchronous) needed = 1;
        const auto may_be_asked = [this](const std::string& name) {
            return name != handed_over_ && is_working(name);
        };
        if (mode_ == mode::asynchronous)
            needed = static_cast<std::size_t>(std::ranges::count_if(members_, may_be_asked));
        name_set asked;
        for (const std::string& name : members_)
            if (!excluded_.contains(name) && may_be_asked(name) && log_on(name) != nullptr)
                asked.insert(name);
        if (asked.size() < needed) return;
        while (asked.size() > needed)
            asked.erase(std::next(asked.begin(), static_cast<int>(random_() % asked.size())));
        begin_epoch();
        asked_ = asked;
        for (const std::string& name : asked)
            log_on(name)->call([&](protocol& p, steady_time now, auto& out) {
                p.follow(epoch_, "", now, out).value();
            });
    }
    void promote(const std::string& name) {
        asked_.clear();
        if (log_on(name) == nullptr) return;
        leader_ = last_leader_ = name;
        handed_over_.clear();
        is_removal_led_ = !removed_.empty() && removed_ != name;
        log_on(name)->call([&](protocol& p, steady_time now, auto& out) {
            std::vector<std::string> remaining(members_.begin(), members_.end());
            std::erase(remaining, removed_);
            if (is_removal_led_) p.set_members(remaining);
            if (!p.lead(epoch_, now, out).has_value()) return;
            if (mode_ != mode::synchronous) return;
            for (const std::string& member : p.members())
                if (!is_eligible(member)) p.drop(member, now, out).value();
        });
    }
    [[nodiscard]] bool is_eligible(const std::string& name) const {
        return members_.contains(name) && !excluded_.contains(name);
    }
    void exclude(const std::string& name) {
        excluded_.insert(name);
        admitted_.erase(name);
        if (name == leader_ || asked_.contains(name)) begin_epoch();
    }
    void tend_followers() {
        hosted<protocol>& log = *log_on(leader_);
        const replication::leader_follower_status status = log.protocol().status();
        for (const replication::shipping_status& f : status.followers) {
            const bool blocks = mode_ == mode::synchronous && f.counts && f.lag > 20;
            const bool is_absent =
                f.node == status.awaited &&
                (f.node == late_ || std::ranges::count(operators_.members(), f.node) == 0);
            if (blocks && members_.contains(f.node)) exclude(f.node);
            if (blocks || (is_absent && mode_ == mode::semi_synchronous))
                log.call([&](auto& p, auto now, auto& out) { (void)p.drop(f.node, now, out); });
            if (f.is_other_cluster && status.committed > 0) wipe_foreign(f.node);
        }
        for (const std::string& name : std::vector(members_.begin(), members_.end())) {
            const bool is_listed = std::ranges::count(log.protocol().members(), name) > 0;
            if (name == removed_ || !is_working(name) || (is_eligible(name) && is_listed)) continue;
            if (admitted_.insert(name).second)
                log.call([&](auto& p, auto now, auto& out) { (void)p.admit(name, now, out); });
        }
    }
    // An older copy of a disk may have committed entries that a restore has discarded.
    void wipe_foreign(const std::string& name) {
        if (!excluded_.contains(name) || log_on(name) == nullptr) return;
        if (log_on(name)->protocol().position().index == 0) return;
        exclude(name);
        world_.crash(machine(name).id());
        machine(name).disk().wipe();
        world_.restart(machine(name).id());
    }

    // --- the procedures ----------------------------------------------------------------------------

    // An action that this allows begins at once, so the controller learns of it here.
    bool begin_action(const sim::fault& f) {
        using enum sim::fault_kind;
        if (f.kind <= downgrade || f.kind == disk_copy) return true;
        start_late_node();
        if (f.kind == keep_down || f.kind == keep_isolated || f.kind == keep_deaf)
            return begin_permanent_fault(f.node);
        // A node that is being added counts in n and cannot be asked, like one that has lost its disk.
        if (count_faulty() > 0 && is_working(f.node) && !may_lose_another()) return false;
        if (f.kind == scale_up) return true;
        if (f.kind == backup)
            return count_faulty() == 0 && excluded_.empty() && operators_.unfinished().empty();
        if (f.kind == restore) return begin_restore();
        const auto is_other = [&](const auto& name) {
            return name != f.node && is_eligible(name) && is_working(name);
        };
        const auto others = static_cast<std::size_t>(std::ranges::count_if(members_, is_other));
        // A removal ends with an acknowledged entry.
        const bool needs_followers = f.kind == replace && mode_ == mode::semi_synchronous;
        if (others <= (needs_followers ? tolerated_ : 0)) return false;
        if (f.kind == scale_down)
            return members_.size() - count_faulty() > tolerated_ + 2 &&
                   operators_.unfinished().empty();
        exclude(f.node);
        if (f.kind != disk_empty || !is_careless_) return true;
        // The disk is lost in a power failure, after which no node knows what was committed.
        if (one_in(2))
            for (const std::string& name : members_) reboot(name);
        wrongly_promoted_.insert(f.node);
        return true;
    }
    [[nodiscard]] std::size_t count_faulty() const {
        return operators_.members().size() - operators_.working_members().size();
    }
    /// A semi-synchronous failover needs n - k members, and its leader k followers.
    [[nodiscard]] bool may_lose_another() const {
        if (!operators_.unfinished().empty()) return false;
        const auto counts = [this](const auto& name) {
            return is_eligible(name) && is_working(name);
        };
        const auto left = static_cast<std::size_t>(std::ranges::count_if(members_, counts));
        if (mode_ != mode::semi_synchronous) return left > 1;
        return left > tolerated_ + 1 && left + tolerated_ > members_.size();
    }
    bool begin_permanent_fault(const std::string& name) {
        // A new cluster needs all its members once.
        if (acknowledged_.empty() || !may_lose_another()) return false;
        faulty_.insert(name);
        // A leader that has stopped may have shipped its log to this node alone, so the next failover asks it too.
        handed_over_.clear();
        // The end of an asynchronous log may be on its last leader alone.
        if (mode_ == mode::asynchronous && name == last_leader_) excused_ = acknowledged_.size();
        if (mode_ == mode::synchronous) exclude(name);
        if (name == leader_ || asked_.contains(name)) begin_epoch();
        return true;
    }
    bool begin_restore() {
        const auto is_copied = [this](const std::string& name) { return backup_.contains(name); };
        if (backup_.size() != members_.size() || !std::ranges::all_of(members_, is_copied))
            return false;
        is_restored_ = true;
        acknowledged_ = backed_up_;
        excluded_.clear();
        begin_epoch();
        return true;
    }
    void set_membership_steps() {
        sim::procedures& steps = operators_.steps;
        steps.max_running = tolerated_;
        steps.allows = [this](const sim::fault& f) { return begin_action(f); };
        steps.repair = [this](sim::node& node, const sim::step_done& done) {
            done(is_eligible(node.name()));
        };
        steps.add_member = [this](sim::node& node, const sim::step_done& done) {
            if (members_.insert(node.name()).second) exclude(node.name());
            done(is_eligible(node.name()));
        };
        steps.remove_member = [this](sim::node& node, const sim::step_done& done) {
            if (!members_.contains(node.name())) return done();
            if (!removed_.empty()) return;
            removed_ = node.name();
            if (mode_ == mode::synchronous) exclude(removed_);
        };
    }
    void set_stop_and_backup_steps() {
        sim::procedures& steps = operators_.steps;
        steps.stop = [this](sim::node& node, bool is_leaving, callback<void(bool)> done) {
            const bool hands_over = mode_ == mode::asynchronous && leads(node.name());
            serving_.erase(node.name());
            auto then = [=, this, &node, ended = std::move(done)](bool is_clean) mutable {
                if (hands_over && is_clean && leader_ == node.name() && faulty_.empty())
                    handed_over_ = leader_;
                ended(is_clean);
            };
            sim::host& running = *world_.program<sim::host>(node.id());
            if (is_leaving) return running.leave(seconds(2), std::move(then));
            running.stop(seconds(2), std::move(then));
        };
        steps.wait_until_ready = [this](sim::node& node, const sim::step_done& done) {
            // A disk may also be lost before a restored cluster serves.
            if (operators_.unfinished().starts_with("restore")) return done();
            if (auto* const running = world_.program<sim::host>(node.id()))
                running->wait_until_ready(seconds(5), done);
        };
        steps.backup = [this](sim::node&, const sim::step_done& done) {
            backup_.clear();
            for (const std::string& name : members_)
                backup_.emplace(name, machine(name).disk()).first->second.crash();
            backed_up_ = acknowledged_;
            done();
        };
        steps.restore = [this](sim::node& node, const sim::step_done& done) {
            backup_.at(node.name()).set_profile(node.disk().profile());
            node.disk() = backup_.at(node.name());
            done();
        };
    }

    // --- the checks --------------------------------------------------------------------------------

    bool is_healthy() {
        const auto serves = [this](const std::string& name) {
            return !is_working(name) || log_on(name) != nullptr;
        };
        return operators_.unfinished().empty() && std::ranges::includes(faulty_, excluded_) &&
               is_progressing(milliseconds(200)) && std::ranges::all_of(members_, serves);
    }
    std::string statuses() {
        std::string lines =
            '\n' + std::string(describe(mode_)) + ", k " + std::to_string(tolerated_);
        for (const std::string& name : members_) {
            lines += '\n' + name + (is_eligible(name) ? ": " : ", excluded: ");
            if (log_on(name) != nullptr) log_on(name)->protocol().status().append_to(lines);
        }
        return lines;
    }
    std::string check_states() {
        world_.run_for(seconds(1));
        std::size_t ready = 0;
        operators_.for_each_host([&](sim::host& node) {
            if (!is_working(node.name())) return;
            node.wait_until_ready(seconds(1), [&](const auto& result) {
                if (result.has_value()) ++ready;
            });
        });
        world_.run_for(seconds(2));

        const numbers& state = states_[leader_];
        const std::set<std::uint64_t> kept(state.begin(), state.end());
        for (const std::uint64_t number : std::span(acknowledged_).subspan(excused_))
            if (!kept.contains(number)) return "lost write " + std::to_string(number) + statuses();
        for (const std::string& name : members_)
            if (is_working(name) && states_[name] != state)
                return name + " has another state" + statuses();
        return ready == members_.size() - count_faulty() ? ""
                                                         : "a member is not ready" + statuses();
    }

    rng random_;
    bool has_permanent_faults_;
    mode mode_ = draw_mode();
    std::size_t tolerated_ = one_in(3) ? 2 : 1;  // disks that may be lost at once
    std::vector<std::string> founders_ = draw_founders();
    // A careless operator starts one founder late, and promotes each node that has lost its disk.
    bool is_careless_ = mode_ != mode::asynchronous && one_in(3);
    std::string late_;
    name_set wrongly_promoted_;

    name_set members_{founders_.begin(), founders_.end()};
    name_set faulty_;  // for good
    name_set serving_;
    name_set excluded_;  // from failovers
    name_set admitted_;  // in this epoch, and since their exclusion
    name_set asked_;
    std::map<std::string, replication::log_position> positions_;
    std::uint64_t epoch_ = 1;
    steady_time epoch_at_;
    steady_time progress_at_;
    std::string leader_;
    std::string last_leader_;
    std::string handed_over_;  // an asynchronous leader whose stop has succeeded
    std::string removed_;
    bool is_removal_led_ = false;  // The leader has begun its epoch without `removed_`.

    std::uint64_t written_ = 0;
    numbers acknowledged_;
    std::size_t excused_ = 0;  // So many of them may be lost.
    std::map<std::string, numbers> states_;
    std::map<std::string, sim::disk> backup_;
    numbers backed_up_;
    bool is_restored_ = false;

    sim::world world_;
    sim::host_network network_{world_};
    sim::cluster_operator operators_{world_, founders_};
};

}  // namespace coterie::test
