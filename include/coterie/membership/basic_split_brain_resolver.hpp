// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class `split_brain_resolver`. Include membership/split_brain_resolver.hpp, which says what it is for. Its
// functions are defined in impl/.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/paxos.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/membership/detail/resolver_message.hpp>
#include <coterie/membership/detail/side_rule.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/stable_after.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// SWIM with a split-brain strategy: at most one side of a partition stays active.
///
/// Complexity: each node calls each other node 8 times in `stop_after`. Thread safety: none.
class split_brain_resolver {
public:
    using address = std::string;
    using message = detail::resolver_message;
    using event = resolver_event;
    using error = swim_errc;
    using output = protocol_output<address, message, event>;

    /// Makes the protocol of one node. Requires: options.find_bad() == nullptr; all nodes have the same strategy. A
    /// strategy of your own must not let two sets of members survive that have no member in common.
    template <split_brain_strategy Strategy>
    split_brain_resolver(swim_identity identity, Strategy strategy, const resolver_options& options)
        : self_{.name = identity.name,
                .roles = coterie::detail::checked(options).roles,
                .stop_after = options.stop_after},
          founders_(options.founders),
          rule_(std::move(strategy)),
          swim_(std::move(identity), options.swim),
          waiting_(options.stability) {}

    /// Returns whether this node may work. After a pause it is false even before the event `must_stop` has come.
    [[nodiscard]] bool is_active(steady_time now) const noexcept {
        return state_ == resolver_state::active && now < stop_at_;
    }
    /// Returns the agreed members.
    [[nodiscard]] const membership::roster& roster() const noexcept { return roster_; }
    /// Returns the members that SWIM knows, with their states, addresses and metadata.
    [[nodiscard]] const member_list& members() const noexcept { return swim_.members(); }
    /// See `swim`.
    [[nodiscard]] std::vector<broken_link> broken_links() const { return swim_.broken_links(); }
    /// See `swim`.
    [[nodiscard]] const auto& contacts() const noexcept { return swim_.contacts(); }
    /// Returns the state of this node and the counters of SWIM.
    [[nodiscard]] resolver_status status() const noexcept;

    /// Takes this node out of the roster. Stop its work first: the others take over without a wait. The event
    /// `must_stop` follows when they no longer need this node. `host::leave` makes this call.
    /// After a failure they may need it until the failed member is marked as down.
    void leave(steady_time now, output& out);
    /// Returns whether this node has stopped, and SWIM has told the others.
    [[nodiscard]] bool has_left() const noexcept { return swim_.has_left(); }
    /// Reports that the lock service has granted the request of an event `lease_wanted`. A refusal needs no call.
    void grant_lease(const lease_request& request, steady_time now, output& out);

    /// See `swim`.
    void join(const std::string& peer, steady_time now, output& out);
    [[nodiscard]] expected<void, error> set_metadata(std::string metadata, steady_time now,
                                                     output& out);
    [[nodiscard]] expected<void, error> broadcast(std::string_view payload, steady_time now,
                                                  output& out);
    void run_on(const host_traits& host) { swim_.run_on(host); }
    static constexpr bool gossips_addresses = true;

    /// See `protocol` and `peer_protocol`.
    void start(steady_time now, output& out);
    [[nodiscard]] expected<void, error> receive(const std::string& from, const message& m,
                                                steady_time now, output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;
    void met(const std::string& peer, steady_time now, output& out);
    /// See `stop_progress`. In the last stage of `host::leave`, the node reports `must_stop` and then leaves the roster.
    std::string continue_stop(const stop_progress& progress, steady_time now, output& out);
    /// See `host::wait_until_ready`. A node is ready while it is active.
    [[nodiscard]] std::string why_not_ready(steady_time since, steady_time now, output& out) const;
    /// See `host::waits`. A node that joins waits for a contact, then for founders or its admission, and then for a side.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const;
    /// See `host::give_up_on`. The node still needs `founders` nodes, or a cluster that admits it.
    void give_up_on(const std::string& peer) { swim_.give_up_on(peer); }

private:
    using nanoseconds = std::chrono::nanoseconds;
    using roster_message = detail::roster_message;
    using roster_kind = detail::roster_kind;

    /// The responses to one roll call.
    struct attendance {
        detail::name_set present;  // members of the roster
        detail::name_set
            confirming;  // those of them that have the same epoch, and have accepted no change
        std::map<std::string, roster_member> joiners;
        bool has_unfinished_change = false;
        std::map<std::string, detail::rank> rivals;  // nodes of clusters that outrank this one
        membership::roster rival;                    // the highest roster of another cluster
        bool is_rival_younger = false;
    };
    /// The state of Paxos for the next epoch.
    struct agreement {
        coterie::detail::paxos_vote<membership::roster> vote;
        std::uint64_t highest_round = 0;  // of all ballots that this node has seen
        steady_time busy_until =
            steady_time::min();  // the attempt that has the promise may take so long
        std::optional<coterie::detail::paxos_round<membership::roster>> own;
        std::uint64_t rounds_outranked = 0;  // in a row, by a surviving side of another cluster
    };
    /// The progress of this node's leave.
    struct departure {
        steady_time began;
        std::optional<membership::roster> chosen;  // the first roster without this node
        detail::name_set adopters;                 // of that roster
        membership::roster in_sight;               // of a cluster that may admit this node
    };

    static constexpr std::chrono::milliseconds time_to_withdraw{400};

    // Driving the parts.
    [[nodiscard]] bool is_stopped() const noexcept { return state_ >= resolver_state::left; }
    [[nodiscard]] bool has_roster() const noexcept { return roster_.epoch != 0; }
    void stop_if_late(steady_time now, output& out);
    void stop(resolver_state reason, steady_time now, output& out);
    void tell_to_stop(output& out, bool has_yielded = false);
    void send(const std::string& to, roster_message m, output& out);
    void send_roster(const std::string& to, const membership::roster& value, steady_time now,
                     output& out);
    void dispatch(const std::string& from, const roster_message& m, steady_time now, output& out);
    void finish_call(steady_time now, output& out);

    // Roll calls.
    [[nodiscard]] nanoseconds round_length() const noexcept { return self_.stop_after / 8; }
    [[nodiscard]] detail::name_set candidates() const;
    [[nodiscard]] std::string describe_absent() const;
    void begin_round(steady_time now, output& out);
    void repeat_requests(steady_time now, output& out);
    void take_presence(const std::string& from, const roster_message& m, output& out);
    void end_round(steady_time now, output& out);
    void take_rival(const std::string& from, const roster_message& m, output& out);
    void take_age(const roster_message& m, steady_time now);
    [[nodiscard]] bool is_outranked();

    // The lease of `lease_majority`.
    [[nodiscard]] nanoseconds time_to_hold_lease() const noexcept;
    [[nodiscard]] bool holds_lease(steady_time now) const noexcept;
    void ask_for_lease(steady_time now, output& out);

    // What should change.
    [[nodiscard]] std::optional<member> find_process(const roster_member& m) const;
    void watch_failures(steady_time now);
    [[nodiscard]] membership::roster wanted_roster(steady_time now);
    void propose_if_due(steady_time now, output& out);
    void remove_from_swim(const roster_member& m, steady_time now);
    void learn(const membership::roster& chosen, steady_time now, output& out);
    void adopt(const membership::roster& chosen, steady_time now, output& out);

    // Agreeing on it.
    [[nodiscard]] bool is_quorum(const detail::name_set& side, steady_time now);
    void propose(membership::roster value, output& out);
    void ask_for_votes(output& out);
    void vote(const std::string& from, const roster_message& m, steady_time now, output& out);
    void count_vote(const std::string& from, const roster_message& m, steady_time now, output& out);

    // Leaving.
    void take_withdrawal(const roster_member& joiner, steady_time now);
    void continue_leave(const std::string& from, const roster_message& m, steady_time now,
                        output& out);

    roster_member self_;
    std::size_t founders_;
    detail::side_rule rule_;
    swim swim_;
    swim::output swim_out_;
    rng random_{0};
    std::uint64_t proposer_ = 0;
    resolver_state state_ = resolver_state::joining;
    bool has_told_to_stop_ = false;
    departure leave_;
    std::vector<roster_message> to_self_;

    membership::roster roster_;
    steady_time founded_at_ = steady_time::max();
    agreement next_;
    std::map<std::string, steady_time> stopped_by_;  // for each member that is down
    steady_time may_found_at_ = steady_time::min();  // a cluster was in sight until recently
    std::optional<lease_request> granted_;

    steady_time stop_at_ = steady_time::max();
    std::uint64_t round_ = 0;
    steady_time round_began_;
    steady_time round_ends_;
    steady_time repeat_at_;
    attendance this_round_;
    attendance last_round_;

    stable_after waiting_;
    detail::name_set failed_;  // members of the roster, according to SWIM
    bool may_remove_ = false;  // `waiting_` has called for a decision
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
