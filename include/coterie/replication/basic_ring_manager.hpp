// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class `ring_manager`. Include replication/ring_manager.hpp, which says what it is for. Its functions are defined
// in impl/ring/.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/paxos.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/detail/ring/ring_message.hpp>
#include <coterie/replication/ring_calls.hpp>   // IWYU pragma: export
#include <coterie/replication/ring_change.hpp>  // IWYU pragma: export
#include <coterie/replication/ring_view.hpp>    // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The options of a `ring_manager`.
struct ring_manager_options {
    /// The time between two status messages, and about that until a proposal is repeated; > 0. With `no_limit`
    /// a lost message or a node that is down can stall a change for ever.
    std::chrono::nanoseconds interval = std::chrono::seconds(1);
    /// Whether a node without records may take the first view for the current one, as at the first start of a cluster.
    bool is_new_cluster = false;
    /// Whether the records come from a backup. The node then asks the others for their votes, as with a new disk.
    bool is_restored = false;
    /// Whether the first view holds for ever. A node without records then asks nobody, and proposes no change.
    bool is_ring_fixed = false;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(interval);
        if (interval.count() <= 0) return "interval: expected more than 0";
        return nullptr;
    }
};

/// Agrees on the views of a ring with the other nodes. Its event is each view, once that is confirmed and durable.
/// A node with a new disk votes only after it has asked enough others for their votes: both others in a ring of three.
///
/// It is a protocol (core/protocol.hpp). Complexity: a node sends one message in each interval, and during a change one
/// to each node. Thread safety: none.
class ring_manager {
public:
    using address = std::string;
    using message = detail::ring_message;
    using event = ring_view;
    using error = ring_errc;
    using record = detail::ring_record;
    using snapshot = detail::ring_record;
    using output = protocol_output<address, message, event, record>;
    /// On a host, it has the calls `change` and `abort_change`.
    template <class Front>
    using hosted_calls = ring_calls<Front>;

    /// Makes the manager of one node. `first` is the view that the cluster began with, also on nodes that join later. A
    /// stored view takes its place. Requires: valid options.
    ring_manager(std::string name, const ring_view& first,
                 const ring_manager_options& options = {});

    /// Returns the latest view that is durable on this node.
    [[nodiscard]] const ring_view& view() const noexcept { return durable_view_; }
    /// Returns false while a node without records waits for others to tell whether the first view is still current.
    /// That takes half of the first ring's nodes with their disks, or all its nodes and all contacts. Such a node takes a
    /// later ring with its own name only from half of that ring, or when no contact is silent.
    [[nodiscard]] bool is_confirmed() const noexcept { return is_confirmed_; }
    /// Returns the id of the cluster, which is a hash of its first view.
    [[nodiscard]] std::uint64_t cluster() const noexcept { return cluster_; }
    /// Returns the last report of each node of the next ring, in the order of their names. Without a change, it lists the
    /// new nodes that have not responded to this node's last proposal.
    [[nodiscard]] const std::vector<node_progress>& progress() const noexcept {
        return progress_.empty() ? missing_ : progress_;
    }

    /// Proposes to begin a change, from when all new nodes have responded until a view is chosen.
    ///
    /// Errors: ring_fixed; change_in_progress, if `view()` has a change or this node proposes another one; node_missing,
    /// from a repeated call, which then withdraws the proposal.
    [[nodiscard]] expected<void, error> propose_change(const placement::hash_ring& next,
                                                       steady_time now);
    /// Proposes to abort the change of `view()`, until a view is chosen. Without a change it does nothing.
    void propose_abort(steady_time now);
    /// Stops proposing. Another node completes a proposal that it has accepted.
    void withdraw() noexcept {
        proposal_.reset();
        round_.reset();
    }

    /// Asks a majority whether a later view was chosen, and learns it if so. `view()` may be outdated until then.
    void refresh(steady_time now) noexcept;
    /// Returns whether `view()` may lack a view that was chosen before the last `refresh`.
    [[nodiscard]] bool is_refreshing() const noexcept {
        return wants_refresh_ || durable_view_.number() != view_.number();
    }

    /// Reports how many of its ranges this node has, for the change with this number. `is_ready` says that it has all of
    /// them on disk.
    void report(std::uint64_t number, std::uint64_t complete, std::uint64_t ranges, bool is_ready,
                steady_time now);
    /// Names the nodes outside the first ring that may have a later view. Nodes without records wait for them.
    void set_contacts(std::set<std::string> names);
    /// Stops waiting for a dead node or contact, while this node recovers from a lost disk.
    void accept_loss(const std::string& node, output& out);

    /// Takes the boot number, so that no two starts use the same ballot.
    void run_on(const host_traits& host) noexcept { boot_ = host.boot; }
    /// See `host::wait_until_ready`. The node has a stored view, and has recovered its vote.
    [[nodiscard]] std::string why_not_ready(steady_time since, steady_time now, output& out) const;
    /// See `host::waits`. It lists the contacts and the nodes whose votes it has yet to recover.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const;
    /// As core/protocol.hpp asks.
    [[nodiscard]] expected<void, error> restore(persist_token token, const snapshot& stored);
    [[nodiscard]] expected<void, error> replay(persist_token token, const record& stored) {
        return restore(token, stored);
    }
    void start(steady_time now, output& out);
    [[nodiscard]] expected<void, error> receive(const address& from, const message& m,
                                                steady_time now, output& out);
    void persisted(persist_token token, steady_time now, output& out);
    void met(const address& peer, steady_time now, output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;
    [[nodiscard]] ring_status status() const;

private:
    using kind = detail::ring_message_kind;

    // Views and progress.
    [[nodiscard]] bool may_adopt(const std::string& from, const ring_view& later);
    void adopt(ring_view chosen, steady_time now, output& out);
    void list_progress();
    [[nodiscard]] bool is_silent(steady_time heard_at, steady_time now) const;
    void expire_progress(steady_time now);
    void note_progress(const node_progress& report, steady_time now);
    void send_status(output& out);
    void send(const std::string& to, kind what, detail::ring_vote vote, output& out) const;
    void store(output& out);
    [[nodiscard]] std::vector<std::string> other_nodes() const;
    [[nodiscard]] std::size_t count_not_ready() const;

    // Paxos.
    [[nodiscard]] std::optional<std::size_t> rank_of(const std::string& node) const;
    [[nodiscard]] std::size_t majority() const { return view_.now().nodes().size() / 2 + 1; }
    [[nodiscard]] bool follows(const ring_view& next) const;
    [[nodiscard]] std::optional<ring_view> wanted_view() const;
    void propose(ring_view next, steady_time now);
    void note_running(const std::string& node, bool is_same_cluster, steady_time now);
    void plan_round(steady_time at);
    void begin_round(steady_time now, output& out);
    expected<void, error> on_paxos(const std::string& from, const message& m, steady_time now,
                                   output& out);
    void announce(ring_view chosen, steady_time now, output& out);
    void on_request(const std::string& from, const message& m, steady_time now, output& out);
    void on_response(const std::string& from, const message& m, steady_time now, output& out);
    void ask_for_votes(output& out);
    [[nodiscard]] wait_cause why_no_vote(const std::string& node, steady_time now) const;
    void on_recovered_vote(const std::string& from, const message& m, output& out);
    void end_recovery_if_possible(output& out);

    struct last_message {
        steady_time at;
        bool is_same_cluster = false;
    };

    static constexpr std::size_t max_met = 8;
    static constexpr int intervals_until_silent = 5;
    static constexpr std::chrono::seconds wait_for_new_nodes{10};
    static constexpr persist_token records_per_snapshot = 32;

    std::string name_;
    ring_manager_options options_;
    std::uint64_t boot_ = 0;
    std::uint64_t cluster_;
    ring_view view_;
    ring_view durable_view_;
    persist_token last_token_ = 0;
    persist_token view_token_ = 0;  // of the first record with view_

    detail::ring_vote vote_;
    bool is_recovering_;
    bool is_confirmed_;
    bool has_heard_ = false;  // from another node of the cluster
    std::set<std::string> recovered_from_;
    std::set<std::string> witnesses_;  // those of them that have not lost their own votes
    std::set<std::string> heard_;      // before the first record
    std::map<std::string, std::uint64_t> later_views_;  // the numbers that nodes have sent
    std::set<std::string> silent_contacts_;
    std::map<std::string, last_message> last_messages_;  // of the ring's nodes, during a recovery

    std::optional<ring_view> proposal_;
    std::vector<node_progress> missing_;  // new nodes of the proposal
    steady_time missing_since_;
    bool wants_refresh_ = false;
    std::optional<coterie::detail::paxos_round<std::optional<ring_view>>> round_;
    std::optional<steady_time> next_round_;
    std::uint64_t highest_round_ = 0;
    unsigned failed_rounds_ = 0;

    std::vector<node_progress> progress_;
    std::vector<steady_time> reported_at_;  // for each entry of progress_
    // A node whose view is very old may know no live node of the ring.
    std::deque<std::string> met_;
    std::size_t status_turn_ = 0;
    steady_time next_status_;
    ring_status counts_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
