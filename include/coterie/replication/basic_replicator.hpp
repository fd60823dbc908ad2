// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class `replicator`. Include replication/replicator.hpp, which says what it is for. Its functions are defined in impl/.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/replicator/delta_log.hpp>
#include <coterie/crdt/detail/replicator/delta_mesh.hpp>
#include <coterie/crdt/detail/replicator/lineage.hpp>
#include <coterie/crdt/detail/replicator/mesh_message.hpp>
#include <coterie/crdt/detail/replicator/shared_state.hpp>
#include <coterie/crdt/detail/replicator/take_over.hpp>
#include <coterie/crdt/error.hpp>  // IWYU pragma: export
#include <coterie/crdt/lattice.hpp>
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
    using message = crdt::detail::mesh_message<State>;
    using event = replicator_event<State>;
    using error = crdt::anti_entropy_errc;
    /// An encoded delta.
    using record = crdt::detail::log_entry;
    /// An encoded state.
    using snapshot = crdt::detail::log_entry;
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
    [[nodiscard]] const State& state() const noexcept {
        return draft_.has_value() ? draft_->value : mesh_.state().value;
    }
    /// Returns the replica id for updates. Its `id` is a hash of the node's name. Its incarnation is the host's `boot`,
    /// and may change once when the node catches up.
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
    expected<std::uint64_t, crdt::crdt_errc> update(Change&& change, const update_options& options,
                                                    steady_time now, output& out);
    /// Acknowledges an update once it is durable here, however many replicas it has asked for.
    void stop_waiting(std::uint64_t number, output& out);
    /// Ends the `catch_up_time` no later than at this time, for the sake of an update with a short timeout.
    void catch_up_by(steady_time latest) noexcept {
        drafts_until_ = std::min(drafts_until_, latest);
    }

    /// Adds a peer. The node's own name adds none, but also tells that peers may come after the start.
    void add_peer(const std::string& name);
    /// Removes a peer. Readiness and stops wait no more for this node, also if it is a contact or a failed member.
    void remove_peer(const std::string& name) {
        mesh_.remove_peer(name);
        are_peers_changed_ = true;
    }
    /// Removes a peer that does not respond. It still counts as a node that may have updates, or lack some.
    void lose_peer(const std::string& name) {
        mesh_.lose_peer(name);
        are_peers_changed_ = true;
    }
    /// Removes a peer that leaves. Its last updates are still taken and acknowledged.
    void retire_peer(const std::string& name) {
        mesh_.retire_peer(name);
        are_peers_changed_ = true;
    }

    /// Takes the name of the node, its boot number and its limits.
    void run_on(const host_traits& host);
    /// See `recoverable_protocol`. Errors: a text that says why the bytes are no value of this type.
    expected<void, std::string> restore(persist_token token, const snapshot& stored);
    /// \copydoc restore
    expected<void, std::string> replay(persist_token token, const record& stored);
    /// See `protocol`.
    void start(steady_time now, output& out);
    expected<void, error> receive(const std::string& from, const message& m, steady_time now,
                                  output& out);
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
    /// It does without a lost peer if another peer was ready before they met.
    std::string why_not_ready(steady_time since, steady_time now, output& out);
    /// Returns whether all own updates are sent. On a node in memory, a peer must also have acknowledged them.
    [[nodiscard]] bool may_stop_host() const;
    /// Returns false if an exception has come between a change of the value and its record.
    [[nodiscard]] bool is_intact() const noexcept { return is_intact_; }

private:
    using shared = crdt::detail::shared_state<State>;
    using inheritance = crdt::detail::inheritance<State>;
    static constexpr bool needs_witnesses = inheritance::has_shares || inheritance::has_quota;
    /// How long a start waits for a witness that is no peer, since SWIM may still report it.
    static constexpr std::chrono::minutes witness_timeout{1};
    /// Nodes may come and go for years.
    static constexpr std::size_t most_witnesses = 4096;
    /// A join of scattered removes gets slower as it grows, so a long burst is committed in pieces.
    static constexpr std::size_t largest_batch = 256;

    [[nodiscard]] shared& current() noexcept {
        return draft_.has_value() ? *draft_ : mesh_.state();
    }
    [[nodiscard]] persist_token last_token() const noexcept {
        return log_.has_value() ? log_->last() : 0;
    }
    /// While the messages of the last tick wait for the disk, further deltas are collected for one message.
    [[nodiscard]] bool may_send() const noexcept { return durable_ >= token_of_tick_; }

    /// Without a log, only a fixed list says which peers the earlier starts had.
    [[nodiscard]] bool may_take_over() const noexcept {
        return options_.takes_over && (log_.has_value() || are_peers_fixed_);
    }

    template <class Change>
    expected<shared, crdt::crdt_errc> apply(Change& change);
    void add_to_batch(shared delta);
    void commit(steady_time now, output& out);
    void take_changes(output& out);
    void store(const shared& delta, output& out);
    void tell(event e, output& out) const {
        out.events.push_back({.event = std::move(e), .after = last_token()});
    }
    void announce(State delta, output& out) const;
    void pass_messages(output& out);

    void begin_lineage();
    void catch_up(steady_time now, output& out);
    [[nodiscard]] bool has_state_of_witnesses() const;
    void take_over();
    void seal_own_id();
    void move_to_lineage(shared& delta);
    void raise_version(const causality::replica_id& name, shared& delta);

    replicator_options options_;
    std::string name_;
    causality::replica_id me_;
    crdt::detail::delta_mesh<State> mesh_;
    typename crdt::detail::delta_mesh<State>::output from_mesh_;
    bool are_peers_changed_ = true;
    bool are_peers_fixed_ = true;

    // A node without a log keeps the value in memory.
    std::optional<crdt::detail::delta_log<State>> log_;
    persist_token durable_ = 0;
    persist_token token_of_tick_ = 0;

    // The updates since the last tick share one record, one event and one delta.
    std::optional<shared> batch_;
    std::vector<std::size_t> peers_wanted_;  // by each update of the batch
    detail::waiting_updates waiting_;
    std::uint64_t last_update_ = 0;
    std::uint64_t last_position_ = 0;  // of the latest own delta
    std::uint64_t sent_position_ = 0;
    std::uint64_t final_position_ = 0;  // covers the whole value, once the node departs
    int changes_on_stack_ = 0;
    bool is_intact_ = true;

    crdt::detail::stored_lineage recovered_;
    crdt::detail::lineage lineage_;
    // The state of the mesh with the first updates of a start, which holds their batch back. Their counts can join the
    // lineage only as long as no peer and no copy of the directory has seen them.
    std::optional<shared> draft_;
    steady_time drafts_until_;
    steady_time forget_witnesses_at_;
    bool is_caught_up_ = false;
    bool has_waited_for_peers_ = false;
    bool has_own_shares_ = false;  // that were published without a lineage
    bool has_ticked_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
