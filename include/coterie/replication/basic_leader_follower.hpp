// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class behind `leader_follower`. Include replication/leader_follower.hpp, which says what it is for. Its functions
// are defined in impl/leader_follower/.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/snapshot_transfer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/replication/detail/integrity.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_calls.hpp>  // IWYU pragma: export
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_members.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Copies a log from a leader to followers. Use it by its name `leader_follower`.
///
/// It satisfies `persistent_protocol`, `stream_protocol` and `peer_protocol`.
/// Complexity: a call takes time linear in the members and in the bytes that it moves. Memory: the entries since the
/// last snapshot and the limits of leader_follower_options, whatever peers send; for uncommitted entries see
/// `max_log_bytes`. Thread safety: none.
///
/// It is a template only for the sake of compile time: a file compiles just the functions that it uses.
template <class Lazy = void>
class basic_leader_follower {
public:
    using address = std::string;
    using message = shipping_message;
    using record = shipping_record;
    using snapshot = shipping_snapshot;
    using event = leader_follower_event;
    using error = leader_follower_errc;
    using output = protocol_output<address, message, event, record, snapshot>;
    /// The result of a call that can be refused.
    template <class T>
    using result = expected<T, error>;
    /// On a host, `append` also takes a timeout and a callback.
    template <class Front>
    using hosted_calls = leader_follower_calls<Front>;

    /// Makes the protocol of one node. Requires: a name, and limits as leader_follower_options says.
    explicit basic_leader_follower(leader_follower_identity identity,
                                   leader_follower_options options = {});

    // What the outside tells.

    /// Makes this node the leader. It sends its log to all `members()`, and all of them count until you call `drop`.
    /// With an empty log it first waits until all have responded that they have none, unless the mode is asynchronous.
    /// Requires: no other node ever leads in this epoch, and the choice follows "Choosing a leader". Errors: outdated;
    /// taken, if the epoch has a leader, or this node has led in it before; no_state; behind.
    [[nodiscard]] result<void> lead(std::uint64_t epoch, steady_time now, output& out);
    /// Makes this node a follower of `leader`, which takes no entries of earlier epochs. Leave `leader` empty if it is
    /// not known yet: the leader itself tells it later. The event `joined` says when the epoch is on the disk. Errors:
    /// outdated, taken.
    [[nodiscard]] result<void> follow(std::uint64_t epoch, const std::string& leader,
                                      steady_time now, output& out);
    /// Stops waiting for a follower before entries are acknowledged. The follower still gets the log. First make sure
    /// that nobody chooses it to lead. Errors: not_leader, unknown_node; other_mode, because a semi-synchronous leader
    /// waits for a certain follower only while it founds the cluster.
    [[nodiscard]] result<void> drop(std::string_view node, steady_time now, output& out);
    /// Counts a dropped follower or a new node again, once it responds that it has all acknowledged entries. Then the
    /// event `in_sync` comes, and the node may be chosen to lead. A new node joins `members()` on all nodes. Count it
    /// in n before you admit it. Errors: not_leader; unknown_node for this node itself.
    ///
    /// In synchronous mode, `in_sync` waits until all members that are not dropped have stored the new list. In semi-synchronous
    /// mode, a follower that has lost entries also counts again once k other followers, or all others, have accepted the leader.
    [[nodiscard]] result<void> admit(const std::string& node, steady_time now, output& out);
    /// Lets this asynchronous follower discard its whole log for the leader of `epoch`, which has begun with an empty one.
    /// It holds until the next call or restart. Errors: outdated; other_mode, in which such a follower has to be wiped.
    [[nodiscard]] result<void> accept_loss(std::uint64_t epoch, steady_time now, output& out);
    /// Sets the nodes that get the log when this node leads the next time. Call it just before `lead`, which stores the
    /// list and sends it to them. Until then a restart or the list of a later leader replaces it, and `admit` extends it.
    void set_members(std::vector<std::string> members) {
        planned_ = {.epoch = epoch_, .names = std::move(members)};
        has_changed_members_ = true;
    }

    // The log.

    /// Appends a command to the log. Later the event `acknowledged` or `unknown` tells what has become of it. Appends
    /// on one output become one record and one message to each follower. Returns: the index of the entry. Errors:
    /// not_leader, also during a graceful stop; busy; too_large.
    [[nodiscard]] result<std::uint64_t> append(std::span<const std::byte> command, steady_time now,
                                               output& out);
    /// Calls `f(index, std::span<const std::byte> command)` for each entry that can be applied and was not, in order.
    /// Indexes have gaps where epochs begin. `f` must not call this object. Its result is ignored: each entry counts as
    /// applied. If `f` throws, the entry is not offered again, and `is_intact()` is false.
    template <std::invocable<std::uint64_t, std::span<const std::byte>> F>
    void apply(F&& f);
    /// Tells, after `state_lost`, that the application's state is now that after the entry `index`. The application has
    /// undone the discarded entries, or has read a snapshot of its own. Returns: false if the log cannot go on from
    /// there. Then wait for the leader's state.
    bool rewound(std::uint64_t index) noexcept;

    // Snapshots.

    /// Saves the application's state after `applied()` as a snapshot. It takes the place of the entries up to there.
    /// `snapshot_due` asks for it when the applied log has outgrown both 16 MiB and the last snapshot.
    void save_snapshot(std::vector<std::byte> state, output& out);
    /// Sends the application's state after `applied()` to a follower: the answer to `snapshot_wanted`. Errors:
    /// not_leader, too_large, no_state.
    [[nodiscard]] result<void> send_snapshot(std::vector<std::byte> state, steady_time now,
                                             output& out);
    /// Loads the state that `snapshot_ready` has announced. Calls `load(std::span<const std::byte> state)`, which makes
    /// it the application's state and returns whether it could. Returns: false if `load` could not, or if the state is
    /// not needed any more. If `load` could not, the log stays as it is, and a follower asks its leader for a state.
    /// If `load` throws, `is_intact()` is false.
    template <std::predicate<std::span<const std::byte>> F>
    bool install_snapshot(output& out, F&& load);

    // How things stand.

    /// Returns whether this node leads, and its epoch.
    [[nodiscard]] bool is_leader() const noexcept { return is_leader_; }
    [[nodiscard]] std::uint64_t epoch() const noexcept { return epoch_; }
    /// Returns the leader of this epoch, or an empty name if this node does not know it.
    [[nodiscard]] const std::string& leader() const noexcept { return leader_; }
    /// Returns the nodes that get the log when this node leads the next time, including dropped ones.
    [[nodiscard]] const std::vector<std::string>& members() const noexcept {
        return planned_.has_value() ? planned_->names : current_members();
    }
    /// Returns how far the log goes. To choose a leader, ask after the event `joined`. The entries of a leader that
    /// still founds its cluster do not count.
    [[nodiscard]] log_position position() const noexcept {
        if (is_founding_) return {};
        return {log_.epoch_at(log_.last()), log_.last()};
    }
    /// Returns the last entry that can be applied, and the last one that was.
    [[nodiscard]] std::uint64_t committed() const noexcept { return commit_; }
    /// \copydoc committed
    [[nodiscard]] std::uint64_t applied() const noexcept { return applied_; }
    /// Returns the entries in memory.
    [[nodiscard]] const epoch_log& log() const noexcept { return log_; }
    /// Returns false once the function given to `apply` or `install_snapshot` has thrown. Nobody knows how much of the
    /// application's state it has changed, so start the node again from its disk. A host stops.
    [[nodiscard]] bool is_intact() const noexcept { return integrity_.is_intact(); }
    /// Returns the state of this node and its counters.
    [[nodiscard]] leader_follower_status status() const;

    /// Takes the boot number and the size limits of the host. See core/host_traits.hpp.
    void run_on(const host_traits& host);
    /// Takes the newest version that the sender of the next message supports. A host calls it before each `receive`.
    void note_sender_version(std::uint8_t newest) noexcept { sender_has_tags_ = newest > 1; }
    /// See `persistent_protocol`, `stream_protocol`, `peer_protocol`.
    void start(steady_time now, output& out);
    [[nodiscard]] result<void> receive(const std::string& from, const message& m, steady_time now,
                                       output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept;
    void restore(persist_token token, const snapshot& s);
    void replay(persist_token token, const record& r);
    void persisted(persist_token token, steady_time now, output& out);
    void stream_changed(const std::string& peer, stream_state state, steady_time now, output& out);
    void met(const std::string& peer, steady_time /*now*/, output& /*out*/) {
        // Its new process may load what the last one could not.
        if (follower* const f = find(peer)) f->backoff = {};
    }
    /// Ships a leader's log during `host::stop` and `host::leave`. See `stop_progress`. It fails if no follower has all
    /// acknowledged entries. A leave also fails if this process has led without shipping them, or has rejected a leader
    /// that lacks them. Its last stage stores the commit index.
    std::string continue_stop(const stop_progress& stop, steady_time now, output& out);
    /// Fails the leave of a node with a log, unless it has a list of `members()` that lacks it.
    [[nodiscard]] bool is_still_member() const {
        const bool is_listed = std::ranges::find(members(), identity_.name) != members().end();
        return log_.last() > 0 && (is_leader_ || is_listed || members().empty());
    }
    /// Returns what `host::wait_until_ready` waits for, or an empty text. A leader is ready when enough followers respond for it
    /// to commit, and a follower when it hears from the leader. Both must have applied all that the leader reports as committed.
    std::string why_not_ready(steady_time since, steady_time now, output& out) const;
    /// See `host::waits`. It lists a silent leader, or the followers without which a leader acknowledges nothing.
    /// A follower lists a leader that it rejects, and an asynchronous leader the followers that reject it.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const;
    /// See `member_protocol`.
    std::optional<std::vector<std::string>> take_changed_members() {
        if (!std::exchange(has_changed_members_, false)) return std::nullopt;
        std::vector<std::string> names = members();
        for (const follower& f : followers_) names.push_back(f.name);
        return names;
    }

private:
    using transfer_failure = coterie::detail::transfer_failure;
    using kind = leader_follower_event::kind;

    static constexpr std::size_t most_writes = 1'024;
    static constexpr std::size_t most_parts_in_flight = 256;
    // The most bytes that the fields of a message take beside one command, and that the start of an epoch takes.
    static constexpr std::size_t header_bytes = 192;
    static constexpr std::size_t start_bytes = 27;

    /// A record on its way to the disk, and the last entry that is durable with it.
    struct write {
        persist_token token;
        std::uint64_t last;
    };
    /// What the leader knows of a follower.
    struct follower {
        std::string name;
        std::uint64_t matched = 0;  // the last entry that it has on disk
        std::uint64_t next = 1;     // the next one to be sent
        bool counts = true;
        bool is_admitted = false;  // it will count as soon as it has everything
        bool is_probed = true;     // where its log is equal is not known: one message at a time
        bool is_asked = false;     // such a message is under way
        bool is_full = false;      // its stream
        bool wants_state = false;
        bool is_greeted = false;  // it has asked for a message with a tag
        bool is_foreign = false;
        bool is_doubted = false;        // it has lost entries, and perhaps a later epoch too
        bool lacks_members = false;     // It gets only heartbeats until it has stored the members.
        bool may_lack_members = false;  // Its responses have no tag, so they cannot confirm that.
        // These are sequence numbers of the leader's messages.
        std::uint64_t members_at = 0;     // Later responses confirm that it has the members.
        std::uint64_t ignored_until = 0;  // responses up to here may be from an earlier disk
        std::uint64_t matched_at = 0;     // the last one sent when `matched` was raised
        std::uint64_t answered = 0;       // the last one that it has accepted
        std::uint64_t state_from = 0;     // the first entry after which a state helps it
        std::uint64_t part_of = 0;        // the state that is sent; 0: none
        std::uint64_t catch_up_from = 0;  // the entry after that state, until it has caught up
        // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
        steady_time progress_at{};
        steady_time heard_at{};
        coterie::detail::transfer_window transfer{};
        coterie::detail::transfer_backoff backoff{};
        // NOLINTEND(readability-redundant-member-init)
    };
    /// A state that comes in parts, or from this node's disk.
    struct arriving_state {
        std::uint64_t number = 0;  // 0: there is none
        epoch_log starts;          // base(): the last entry that it holds
        std::uint64_t size = 0;
        std::vector<std::byte> bytes;
        bool is_ready = false;
        bool is_own = false;
    };
    /// A state that is sent.
    struct leaving_state {
        std::uint64_t number = 0;  // 0: there is none
        epoch_log starts;
        std::vector<std::byte> bytes;
    };

    // Calls, epochs and the disk.
    static unexpected<error> no(error e) noexcept { return unexpected(e); }
    unexpected<error> refuse(error e) noexcept {
        ++refused_messages_;
        return no(e);
    }
    void tell(event e, output& out, persist_token after = 0) const {
        out.events.push_back({std::move(e), after});
    }
    void warn(kind what, const std::string& node, steady_time now, output& out);
    message& send(const std::string& to, shipping_kind what, output& out, persist_token after = 0);
    void join(std::uint64_t epoch, const std::string& leader, output& out);
    void tell_joined(output& out) const;
    void step_down(std::uint64_t epoch, output& out);
    void write_entries(std::uint64_t after, output& out);
    /// Returns the last entry that this node knows to be committed, also from before its start.
    [[nodiscard]] std::uint64_t known_commit() const noexcept {
        return std::max(commit_, recovered_commit_);
    }
    [[nodiscard]] bool has_commit_to_store() const noexcept;
    void store_commit_at_stop(output& out);
    void note_length(output& out);
    [[nodiscard]] follower* find(std::string_view name) noexcept;
    [[nodiscard]] result<void> check_message(const std::string& from, const message& m) const;

    // Members.
    [[nodiscard]] const std::vector<std::string>& current_members() const noexcept {
        return members_.names.empty() ? identity_.members : members_.names;
    }
    [[nodiscard]] shipping_members stored_members() const {
        return members_.names.empty() ? shipping_members() : members_;
    }
    void recover_members();
    void begin_members(output& out);
    void add_member(const std::string& node, output& out);
    void write_members(output& out);
    void send_members(follower& f, output& out);
    void take_members(const shipping_members& sent, output& out);
    void confirm_members(follower& f, const message& m, output& out);
    [[nodiscard]] bool are_members_known(const follower& admitted) const noexcept;

    // Clusters and disks of peers.
    [[nodiscard]] bool is_foreign(const message& m) const noexcept;
    [[nodiscard]] bool lacks_committed(const message& m) const noexcept;
    [[nodiscard]] bool has_begun_empty(const message& m) const noexcept;
    [[nodiscard]] std::vector<std::string> rejecting_followers() const;
    void turn_away(const std::string& from, const message& m, steady_time now, output& out);
    bool asks_for_tag(const std::string& from, const message& m, steady_time now, output& out);
    void take_reverted(follower& f, output& out);
    void resolve_doubts();
    void found_cluster(steady_time now, output& out);
    [[nodiscard]] std::string awaited_follower() const;
    [[nodiscard]] std::optional<std::vector<std::string>> missing_followers(
        steady_time since) const;
    [[nodiscard]] bool has_only_copy(bool with_earlier_epochs) const noexcept;

    // Entries: a leader's part.
    void send_entries(follower& f, steady_time now, output& out);
    void send_heartbeat(follower& f, output& out);
    message* open_message(const follower& f, std::size_t more, output& out) const;
    void count_in(follower& f, output& out);
    result<void> take_taken(follower& f, const message& m, steady_time now, output& out);
    result<void> take_refused(follower& f, const message& m, steady_time now, output& out);
    [[nodiscard]] std::uint64_t safe_until();
    void advance(output& out);
    // And a follower's.
    result<void> take_append(const std::string& from, const message& m, output& out);
    [[nodiscard]] bool has_room() const noexcept;
    void refuse_entries(const std::string& from, const message& m, output& out);
    void discard_after(std::uint64_t index, output& out);
    void answer(const std::string& to, std::uint64_t index, output& out);
    void commit(std::uint64_t index, output& out);

    // Snapshots.
    void want_state(follower& f, std::uint64_t from, steady_time now, output& out);
    void serve_states(steady_time now, output& out);
    [[nodiscard]] std::uint64_t retain_for_followers(std::uint64_t first);
    [[nodiscard]] coterie::detail::transfer_limits transfer_limits() const noexcept;
    [[nodiscard]] bool is_served(const follower& f) const noexcept {
        return f.wants_state && f.part_of != 0 && f.part_of == leaving_.number;
    }
    void expire_transfer(follower& f, steady_time now, output& out);
    void fail_transfer(follower& f, transfer_failure why, steady_time now, output& out);
    void send_parts(follower& f, steady_time now, output& out);
    result<void> take_state(const std::string& from, const message& m, output& out);
    void take_state_answer(follower& f, const message& m, steady_time now, output& out);
    void replace_log(arriving_state a, output& out);
    // Whether the log has the entry after which that log begins.
    [[nodiscard]] bool has(const epoch_log& x) const noexcept {
        return x.base() <= log_.last() && log_.epoch_at(x.base()) == x.epoch_at(x.base());
    }

    leader_follower_identity identity_;
    leader_follower_options options_;
    std::optional<host_traits> host_;
    std::size_t message_room_ = ~std::size_t{0};  // what the host carries beside the header

    // On the disk.
    std::uint64_t epoch_ = 0;
    epoch_log log_;
    shipping_members members_;
    std::uint64_t saved_ =
        0;  // the last entry that the snapshot on disk holds: the log never changes before it
    // The commit index that the records had at the start. It only guards entries, so that they are applied once a leader says so.
    std::uint64_t recovered_commit_ = 0;
    std::uint64_t stored_commit_ = 0;
    persist_token last_token_ = 0;
    persist_token durable_token_ = 0;
    persist_token epoch_token_ = 0;      // of the record that has brought the epoch
    persist_token installed_token_ = 0;  // of the last state from elsewhere

    std::string leader_;
    bool is_leader_ = false;
    bool has_changed_members_ = true;
    std::optional<shipping_members>
        planned_;  // The list of `set_members`, and the epoch of that call.
    // A leader's own, and on a follower those of the leader's last message.
    std::uint64_t tag_ = 0;
    std::uint64_t sequence_ = 0;
    std::uint64_t refused_tag_ = 0;             // The leader with this tag lacks committed entries.
    std::optional<peer_wait> rejected_leader_;  // until a leader is accepted
    std::uint64_t accepted_epoch_ = 0;          // see accept_loss
    std::uint64_t untagged_epoch_ = 0;          // of the leader that was asked for a tag
    bool sender_has_tags_ = false;  // The sender of the present message runs a release with tags.
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    steady_time untagged_from_{};  // when its messages are accepted without one
    std::optional<steady_time> warned_at_{};
    std::optional<steady_time> stop_began_{};
    // NOLINTEND(readability-redundant-member-init)
    std::uint64_t commit_ = 0;
    std::uint64_t leader_commit_ = 0;  // The leader's last message had this commit index.
    steady_time leader_heard_at_ = steady_time::min();
    bool may_have_only_copy_ = false;  // It has not shipped its entries, or a leader lacks them.
    bool stops_as_leader_ = false;
    bool has_stored_at_stop_ = false;
    std::uint64_t commit_sent_at_stop_ = 0;
    std::uint64_t applied_ = 0;
    bool is_state_lost_ = false;  // the state holds entries that were discarded, or was unreadable
    bool is_unreadable_ = false;  // This node's own snapshot could not be loaded.
    bool is_length_told_ = false;
    std::size_t saved_bytes_ = 0;  // of the state in the last snapshot
    detail::integrity integrity_;
    arriving_state arriving_;

    // Of a leader.
    bool is_founding_ = false;  // Its entries stay in memory: see found_cluster.
    std::uint64_t begin_ = 0;   // the entry that has begun its epoch
    std::uint64_t durable_ = 0;
    std::vector<write> writes_;
    std::vector<follower> followers_;
    std::vector<std::uint64_t> reached_;  // kept for its memory
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    steady_time heartbeat_at_{};
    leaving_state leaving_;
    std::uint64_t last_state_ = 0;
    std::optional<steady_time> state_asked_at_;
    std::uint64_t doubted_at_ = 0;  // the last message sent before a follower was doubted

    std::uint64_t refused_messages_ = 0;
    std::uint64_t refused_appends_ = 0;
    std::uint64_t discarded_ = 0;
    std::uint64_t snapshots_installed_ = 0;
    std::uint64_t unreadable_snapshots_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
