// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class `replicator`. Include replication/replicator.hpp, which says what it is for. Its functions are defined in impl/.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/error.hpp>  // IWYU pragma: export
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/detail/replicator/delta_log.hpp>
#include <coterie/replication/detail/replicator/delta_mesh.hpp>
#include <coterie/replication/detail/replicator/inheritance.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>
#include <coterie/replication/detail/replicator/mesh_message.hpp>
#include <coterie/replication/detail/replicator/peer_link.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>
#include <coterie/replication/detail/replicator/waiting_updates.hpp>
#include <coterie/replication/replicator_calls.hpp>    // IWYU pragma: export
#include <coterie/replication/replicator_event.hpp>    // IWYU pragma: export
#include <coterie/replication/replicator_options.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Keeps one CRDT on the nodes of a cluster, and on their disks.
///
/// It satisfies `hostable_protocol`. Programs use it through `replicator_calls` and `replicator_requests`. A driver of
/// your own must call `run_on` first. Complexity: an update costs what its change and the encoding of its delta cost.
/// Thread safety: none.
template <crdt::delta_lattice State>
class replicator {
    static_assert(
        encodable<State>,
        "a replicated value needs a codec: give a struct among its elements COTERIE_FIELDS");

public:
    using address = std::string;
    using message = detail::mesh_message<State>;
    using event = replicator_event<State>;
    using error = crdt::anti_entropy_errc;
    /// An encoded delta.
    using record = detail::log_entry;
    /// An encoded state.
    using snapshot = detail::log_entry;
    /// What the calls append to.
    using output = protocol_output<address, message, event, record>;

    /// The calls that a host and a handle offer.
    template <class Front>
    using hosted_calls = replicator_calls<Front, State>;
    /// The further functions on a host.
    template <class Hosted>
    using hosted_requests = replicator_requests<Hosted, State>;
    /// On a host without a directory, the value is kept in memory.
    static constexpr bool needs_storage = false;

    /// Makes the replicator of one node. Requires: valid options.
    explicit replicator(const replicator_options& options = {})
        : options_(coterie::detail::checked(options)),
          mesh_(options.peers, options.exchange, options.relay_delay) {}

    /// Returns the value of this replica, with the updates that are not durable yet.
    [[nodiscard]] const State& state() const noexcept { return mesh_.state().value; }
    /// Returns the replica id for updates. Its `id` is a hash of the node's name. Its incarnation is the host's `boot`,
    /// and changes when the node has handed off, or another one has reclaimed its quota.
    [[nodiscard]] const causality::replica_id& own_id() const noexcept { return me_; }
    /// Returns the names of the peers, sorted.
    [[nodiscard]] std::vector<std::string> peers() const { return mesh_.peers(); }
    /// Returns counters and the state of this node.
    [[nodiscard]] replicator_status status() const noexcept;

    /// Calls `change(state, own_id())`. The next tick, which is due now, stores the delta and sends it.
    ///
    /// Returns: the number that an event acknowledges.
    /// Errors: that of `change`; unreadable_value; update_in_progress if it is called from a `change`.
    template <class Change>
    [[nodiscard]] expected<std::uint64_t, crdt::crdt_errc> update(Change&& change,
                                                                  const update_options& options,
                                                                  steady_time now, output& out);
    /// Acknowledges an update once it is durable here, however many replicas it has asked for.
    ///
    /// Returns: if the update was waiting for peers, a text that says how many have it on disk and in memory.
    std::string abandon_update(std::uint64_t number, output& out);

    /// Asks each peer for all that it has now. Returns: the number of this round.
    std::uint64_t ask_peers() noexcept { return mesh_.begin_round(); }
    /// Returns how many ready replicas, with this one, the value includes as of a round.
    [[nodiscard]] std::size_t replicas_read(std::uint64_t round) const;

    /// Returns the replica id of this node or of a peer. It is unknown until the peer has responded.
    [[nodiscard]] std::optional<causality::replica_id> id_of(const std::string& name) const;
    /// Returns the nodes that hold quota of a counter in the value, sorted by name. A node that does not respond, and that a
    /// claim would wait for, is listed even without quota.
    [[nodiscard]] std::vector<quota_holder> quota_holders(
        const crdt::bounded_counter<>& counter) const;
    /// Returns the nodes that must respond before this one may use the quota that it has claimed.
    [[nodiscard]] std::vector<std::string> awaited_nodes() const;
    /// Returns why this node cannot use quota that it has claimed, and what to do. It is empty if there is no claim.
    [[nodiscard]] std::string why_quota_is_withheld() const;
    /// See `replicator_calls::reclaim_quota`. Call it with one result of `ask_peers`, until the text is empty.
    /// Returns: what it waits for, or nothing if no node of this name is known.
    std::optional<std::string> reclaim_quota(const std::string& name, std::uint64_t round,
                                             steady_time now, output& out);

    /// Adds a peer. The node's own name adds none, but tells that each member of the cluster will be a peer.
    void add_peer(const std::string& name);
    /// Removes a peer. Readiness, stops and claims wait no more for it, also if it is a contact, a seed or a failed member.
    void remove_peer(const std::string& name) {
        mesh_.remove_peer(name);
        mesh_.stop_awaiting(name);
        header_.witnesses.erase(name);
        are_peers_changed_ = true;
    }
    /// Removes a peer that does not respond. It still counts as a node that may have updates, or lack some.
    void lose_peer(const std::string& name) {
        mesh_.lose_peer(name);
        forget_gone_nodes();
        are_peers_changed_ = true;
    }
    /// Removes a peer that leaves. Its last updates are still taken and acknowledged.
    void retire_peer(const std::string& name) {
        mesh_.retire_peer(name);
        // A node that has only left SWIM may return with its disk, but one of 0.3.0 has no other way to leave.
        if (ledger().starts_of(name).empty()) header_.witnesses.erase(name);
        forget_gone_nodes();
        are_peers_changed_ = true;
    }
    /// Sets the contacts, and the result of `host::nodes_at_seeds`. Readiness waits for these even if they have left once.
    void set_seeds(const std::vector<std::string>& names) { mesh_.set_seeds(names); }

    /// Takes the name of the node, its boot number and its limits.
    void run_on(const host_traits& host);
    /// See `recoverable_protocol`. Errors: a text that says why the bytes are no value of this type.
    [[nodiscard]] expected<void, std::string> restore(persist_token token, const snapshot& stored);
    /// \copydoc restore
    [[nodiscard]] expected<void, std::string> replay(persist_token token, const record& stored);
    /// See `protocol`.
    void start(steady_time now, output& out);
    [[nodiscard]] expected<void, error> receive(const std::string& from, const message& m,
                                                steady_time now, output& out);
    void tick(steady_time now, output& out);
    void persisted(persist_token token, steady_time /*now*/, output& /*out*/) { durable_ = token; }
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept;
    /// See `member_protocol`.
    [[nodiscard]] std::optional<std::vector<std::string>> take_changed_members() {
        if (!std::exchange(are_peers_changed_, false)) return std::nullopt;
        return peers();
    }
    /// See `stop_progress`. A peer must get this node's updates, and the whole value if the node leaves or is in memory.
    std::string continue_stop(const stop_progress& stop, steady_time now, output& out);
    /// See `host::wait_until_ready`. A node is ready once it has merged the state of each node that it knows of.
    ///
    /// It does without a node that does not respond if another peer is ready. Otherwise all nodes within 31 hops must respond.
    /// A node that follows SWIM and finds no member catches up, and ends its claims, after a minute. A ready node stays ready.
    std::string why_not_ready(steady_time since, steady_time now, output& out);
    /// See `host::waits`. It lists the nodes whose states are missing, and then those that a claim waits for.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const;
    /// See `host::give_up_on`. Unlike `remove_peer`, it keeps the node as a peer and as a witness of quota.
    void give_up_on(const std::string& peer) { mesh_.give_up_on(peer); }
    /// Returns whether all own updates are sent. On a node in memory, a peer must also have acknowledged them.
    [[nodiscard]] bool may_stop_host() const;
    /// Returns false if an exception has come between a change of the value and its record.
    [[nodiscard]] bool is_intact() const noexcept { return is_intact_; }

private:
    using shared = detail::shared_state<State>;
    using inheritance = detail::inheritance<State>;
    using link = detail::peer_link<State>;
    /// How long a node that expects peers and knows of none gives them to find it.
    static constexpr std::chrono::minutes time_alone{1};
    /// A join of scattered removes gets slower as it grows, so a long burst is committed in pieces.
    static constexpr std::size_t largest_batch = 256;

    /// The ended starts whose shares or quota have come to this one.
    struct estate {
        std::set<causality::replica_id> shares;
        std::set<causality::replica_id> parked;  // those of `shares` whose nodes may start again
        std::uint64_t parked_after = 0;          // so many changes of the peers
        std::uint64_t parked_round = 0;
        std::set<causality::replica_id> quota;
        std::set<causality::replica_id> claims;
        std::uint64_t claim_position = 0;
        std::uint64_t claim_round = 0;  // 0 until each peer has confirmed that position
        std::uint64_t peer_changes = 0;
    };
    struct stop_state {
        std::uint64_t position = 0;  // covers the whole value
        std::uint64_t handoff_position = 0;
        steady_time waits_until = steady_time::min();
        bool is_leaving = false;
        bool strands_quota = false;
    };

    [[nodiscard]] const detail::ledger& ledger() const noexcept { return mesh_.state().handoffs; }
    [[nodiscard]] bool has_estate() const noexcept {
        return options_.takes_over && (inheritance::has_shares || inheritance::has_quota);
    }
    [[nodiscard]] bool is_ready() const noexcept {
        return ready_at_.has_value() && *ready_at_ <= durable_;
    }
    [[nodiscard]] bool has_handed_off() const noexcept { return me_ != header_.start; }
    [[nodiscard]] persist_token last_token() const noexcept {
        return log_.has_value() ? log_->last() : 0;
    }
    /// While the messages of the last tick wait for the disk, further deltas are collected for one message.
    [[nodiscard]] bool may_send() const noexcept { return durable_ >= token_of_tick_; }

    template <class Change>
    expected<shared, crdt::crdt_errc> apply(Change& change);
    void add_to_batch(shared delta);
    void commit(steady_time now, output& out);
    void take_changes(std::size_t size, steady_time now, output& out);
    void store(const shared& delta, output& out, std::size_t size = 0) {
        if (log_.has_value()) log_->append(delta, size, mesh_.state(), header_, out);
    }
    void tell(event e, output& out) const {
        out.events.push_back({.event = std::move(e), .after = last_token()});
    }
    std::shared_ptr<const State> announce(State delta, output& out) const;
    void pass_messages(output& out);
    [[nodiscard]] bool has_cluster_data() const;
    [[nodiscard]] bool is_claim_about_to_end() const;
    [[nodiscard]] std::string find_unsaved(bool keeps_value, bool is_leaving) const;

    std::uint64_t write_ledger(const detail::ledger& entries, steady_time now, output& out);
    void renew_id() noexcept;
    void advance_handoffs(steady_time now, output& out);
    void review_ledger(steady_time now, output& out);
    void collect_quota(const State& news, steady_time now, output& out);
    void grant_quota(const causality::replica_id& id, const link& heir,
                     detail::ledger& entries) const;
    void return_to_nodes(steady_time now, output& out);
    [[nodiscard]] const link* choose_heir(std::uint64_t position) const;
    [[nodiscard]] bool holds_quota() const;
    std::string hand_off(const stop_progress& stop, steady_time now, output& out);

    void register_start(const causality::replica_id& previous, steady_time now, output& out);
    [[nodiscard]] std::set<causality::replica_id> unregistered_starts(
        const std::string& name) const;
    void claim_earlier_starts(steady_time now, output& out);
    void note_ledger_change(const detail::ledger& entries);
    void forget_gone_nodes();
    void add_witnesses(const detail::ledger& entries);
    void add_witness(const std::string& name) {
        if (inheritance::has_quota && name != name_) header_.witnesses.insert(name);
    }
    [[nodiscard]] std::vector<std::string> absent_witnesses() const;
    /// Returns the absent witnesses, and the peers that seem down.
    [[nodiscard]] std::vector<std::string> silent_witnesses() const;
    /// As `id_of`, but empty for a peer that seems down or is gone.
    [[nodiscard]] std::optional<causality::replica_id> running_start(const std::string& name) const;
    void review_claims(steady_time now);
    void advance_claims(steady_time now, output& out);

    replicator_options options_;
    std::string name_;
    causality::replica_id me_;
    detail::delta_mesh<State> mesh_;
    typename detail::delta_mesh<State>::output from_mesh_;
    bool are_peers_changed_ = true;
    bool follows_members_ = false;

    // A node without a log keeps the value in memory.
    std::optional<detail::delta_log<State>> log_;
    detail::log_header header_;
    persist_token durable_ = 0;
    persist_token token_of_tick_ = 0;

    // The updates since the last tick share one record, one event and one delta.
    std::optional<shared> batch_;
    std::vector<std::size_t> peers_wanted_;  // by each update of the batch
    detail::waiting_updates waiting_;
    std::uint64_t last_update_ = 0;
    std::uint64_t last_position_ = 0;  // of the latest own delta
    std::uint64_t sent_position_ = 0;
    int changes_on_stack_ = 0;
    bool is_intact_ = true;

    estate estate_;
    std::set<std::string> given_up_;  // the silent nodes that `reclaim_quota` was called for
    stop_state stop_;
    bool is_ledger_changed_ = false;
    steady_time alone_until_;  // the largest time once it has passed
    bool has_data_ = false;
    bool has_heard_peers_ = false;
    bool has_reported_ready_ = false;
    // The node is ready once this record is durable.
    std::optional<persist_token> ready_at_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
