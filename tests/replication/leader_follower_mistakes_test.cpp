// SPDX-License-Identifier: BSL-1.0

// Mistakes that log shipping invites, each planted in the library's own header: replication/leader_follower_mistake.hpp. Each one
// stands with the seed that finds it. `replication_slow_tests "[.first]"` finds these seeds again, and `replication_slow_tests "[.sweep]"`
// says how many of 10,000 find each mistake.
//
// A few nodes go through a storm, and then through a calm. The outside chooses leaders as the header says. What was acknowledged is
// never lost then, and in the end all nodes have the same state.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_mistake.hpp>

#include "replication/shipping_cluster.hpp"
#include "sim/scenarios/seeds.hpp"
#include "support/catch.hpp"

using namespace std::chrono_literals;

namespace coterie::test {

namespace {

using replication::leader_follower_mistake;
using replication::leader_follower_options;
using replication::log_position;
using replication::shipping_mode;

class storm {
public:
    explicit storm(std::uint64_t seed)
        : random_(seed, "storm"), c_{draw_members(), draw_options()} {
        const std::size_t n = c_.members().size();
        // An asynchronous cluster also has outsides that ask too few. It then loses entries, and must still end in one state.
        asks_enough_ = options_.mode != shipping_mode::asynchronous || one_in(2);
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
        }
        if (c_.faults().empty()) calm_down();
        return c_.faults().empty() ? std::string() : c_.faults().front();
    }

private:
    using event = shipping_cluster::event;
    using kind = shipping_cluster::kind;
    using names = std::vector<std::string>;

    /// The outside asks nodes to join an epoch, and waits for them.
    struct election {
        names asked;
        std::map<std::string, log_position> joined;
    };

    std::uint64_t below(std::uint64_t n) { return random_() % n; }
    bool one_in(std::uint64_t n) { return below(n) == 0; }

    names draw_members() {
        names all = {"a", "b", "c", "d", "e"};
        all.resize(3 + below(3));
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
    std::string any_node() { return c_.members()[below(c_.members().size())]; }
    bool is_up(const std::string& name) const { return c_.is_running(name); }

    void do_something() {
        const std::string name = any_node();
        if (one_in(rarity_)) return make_trouble(name);
        const bool runs = is_up(name);
        switch (below(16)) {
            case 0:
                if (!runs) start(name);
                return;
            case 1: return c_.heal();
            case 2: c_.wait(std::chrono::milliseconds(1 + below(400))); return c_.tick();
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
    };
    std::vector<trouble> draw_troubles() {
        std::vector<trouble> all = {trouble::replace_leader};
        for (int t = 1; t <= static_cast<int>(trouble::change_sync); ++t)
            if (one_in(2)) all.push_back(static_cast<trouble>(t));
        return all;
    }
    void make_trouble(const std::string& name) {
        const bool runs = is_up(name);
        switch (troubles_[below(troubles_.size())]) {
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
            const std::string command = name + std::to_string(++commands_);
            const auto index = c_.append(name, command);
            if (index.has_value() && *index > c_.acknowledged(name)) waiting_[name].insert(*index);
        }
    }
    void deliver() {
        auto& mail = c_.mail();
        for (std::uint64_t left = 1 + below(4); left > 0 && !mail.empty(); --left) {
            const std::size_t at = one_in(4) ? below(mail.size()) : 0;
            const shipping_cluster::letter l = mail[at];
            if (!one_in(10)) mail.erase(mail.begin() + static_cast<std::ptrdiff_t>(at));
            if (!one_in(10)) (void)c_.deliver(l);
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
        c_.start(name);
        c_.set_writing(name, false);
    }

    // --- the outside -------------------------------------------------------------------------------

    void begin_election(const std::string& without = {}) {
        const bool is_synchronous = options_.mode == shipping_mode::synchronous;
        names asked;
        for (const std::string& name : c_.members())
            if (name != without && is_up(name) && (!is_synchronous || in_sync_.contains(name)))
                asked.push_back(name);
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
        return leads;
    }
    // The outside drops a node that counts, or admits one that does not.
    void change_sync(const std::string& name) {
        if (options_.mode != shipping_mode::synchronous || election_.has_value()) return;
        if (leader_.empty() || name == leader_ || !is_up(leader_) || !c_[leader_].is_leader())
            return;
        const bool counted = in_sync_.erase(name) > 0;
        c_.call(leader_, [&](auto& n, steady_time now, auto& out) {
            (void)(counted ? n.drop(name, now, out) : n.admit(name, now, out));
        });
    }

    void hear(const std::string& name, const event& e) {
        switch (e.what) {
            case kind::joined:
                if (!election_.has_value() || e.index != epoch_) return;
                if (std::find(election_->asked.begin(), election_->asked.end(), name) !=
                    election_->asked.end())
                    election_->joined[name] = c_[name].position();
                has_news_ = true;
                return;
            case kind::in_sync:
                if (name == leader_ && c_[name].is_leader()) in_sync_.insert(e.node);
                return;
            case kind::acknowledged:
                for (std::uint64_t i = e.first; i <= e.index; ++i) {
                    const auto bytes = c_[name].log().command(i);
                    const std::string command(reinterpret_cast<const char*>(bytes.data()),
                                              bytes.size());
                    if (acknowledged_.emplace(i, command).first->second != command && asks_enough_)
                        c_.fault("two commands were acknowledged at " + std::to_string(i));
                    waiting_[name].erase(i);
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
        c_.heal();
        for (const std::string& name : c_.members()) {
            if (!is_up(name)) c_.start(name);
            c_.set_writing(name, true);
            c_.set_applying(name, true);
        }
        c_.run(5s);
        least_asked_ =
            options_.mode == shipping_mode::synchronous ? in_sync_.size() : c_.members().size();
        // A node that has to be sent a state first may be the one with the greatest position.
        for (int i = 0; i < 20 && !has_leader(); ++i) {
            begin_election();
            end_election();
            c_.run(5s);
        }
        if (!has_leader()) return c_.fault("nobody leads");
        if (options_.mode == shipping_mode::synchronous)
            for (const std::string& name : c_.members())
                if (!in_sync_.contains(name)) change_sync(name);
        c_.run(10s);
        append();
        c_.run(2s);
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
    bool has_leader() const {
        return !leader_.empty() && c_[leader_].is_leader() && c_[leader_].epoch() == epoch_;
    }

    rng random_;
    leader_follower_options options_;
    shipping_cluster c_;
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
};

std::string run_storm(std::uint64_t seed, std::optional<leader_follower_mistake> mistake) {
    return with_mistake(mistake, [seed] { return storm(seed).run(); });
}

struct planted_here {
    leader_follower_mistake what;
    const char* name;
    std::uint64_t seed;  // the first that finds it
};

std::vector<planted_here> shipping_mistakes() {
    using enum leader_follower_mistake;
    return {
        {epoch_not_durable, "epoch_not_durable", 235},
        {old_epoch_accepted, "old_epoch_accepted", 27},
        {unknown_not_told, "unknown_not_told", 7},
        {own_append_not_durable, "own_append_not_durable", 20},
        {append_not_durable, "append_not_durable", 47},
        {follower_counted_twice, "follower_counted_twice", 205},
        {leader_counts_as_follower, "leader_counts_as_follower", 30},
        {acknowledges_old_epoch, "acknowledges_old_epoch", 1851},
        {diverged_log_kept, "diverged_log_kept", 6},
        {previous_not_checked, "previous_not_checked", 7},
        {discarded_stays_applied, "discarded_stays_applied", 48},
        {snapshot_covers_too_much, "snapshot_covers_too_much", 20},
        {parts_mixed, "parts_mixed", 411},
    };
}

}  // namespace

TEST_CASE("log shipping loses nothing that was acknowledged, through storms") {
    const std::uint64_t count = seeds_or(100);
    for (std::uint64_t seed = 1; seed <= count; ++seed) {
        CAPTURE(seed);
        REQUIRE(run_storm(seed, std::nullopt).empty());
    }
}

TEST_CASE("each mistake in log shipping is found by its seed, and by nothing but the mistake") {
    for (const planted_here& p : shipping_mistakes()) {
        CAPTURE(p.name, p.seed);
        CHECK(run_storm(p.seed, std::nullopt).empty());
        CHECK_FALSE(run_storm(p.seed, p.what).empty());
    }
}

// In a minute: what is needed after a change of the protocol.
TEST_CASE("the first seeds that find the mistakes in log shipping", "[.first]") {
    for (const planted_here& p : shipping_mistakes()) {
        std::uint64_t seed = 1;
        std::string found;
        while (seed <= seeds_or(10'000) && (found = run_storm(seed, p.what)).empty()) ++seed;
        std::printf("%5llu %-26s %s\n", static_cast<unsigned long long>(seed), p.name,
                    found.c_str());
        std::fflush(stdout);
        CHECK(seed == p.seed);
    }
}

TEST_CASE("how many seeds find each mistake in log shipping", "[.sweep]") {
    const std::uint64_t count = seeds_or(10'000);
    for (const planted_here& p : shipping_mistakes()) {
        std::uint64_t found = 0;
        for (std::uint64_t seed = 1; seed <= count; ++seed)
            if (!run_storm(seed, p.what).empty()) ++found;
        std::printf("%-26s %5llu of %llu\n", p.name, static_cast<unsigned long long>(found),
                    static_cast<unsigned long long>(count));
        std::fflush(stdout);
        CHECK(found > 0);
    }
}

}  // namespace coterie::test
