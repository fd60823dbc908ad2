// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class `host`. Include core/host.hpp, which says what it is for. Its functions are defined in impl/.

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/callback_slot.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_table.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/detail/host_observer.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/detail/type_tag.hpp>
#include <coterie/core/event_loop_environment.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host_status.hpp>  // IWYU pragma: export
#include <coterie/core/host_timer.hpp>   // IWYU pragma: export
#include <coterie/core/host_traits.hpp>  // IWYU pragma: export
#include <coterie/core/hosted.hpp>       // IWYU pragma: export
#include <coterie/core/nothing.hpp>
#include <coterie/core/peer_wait.hpp>  // IWYU pragma: export
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

class host;

/// The environment of a host.
using host_environment = event_loop_environment<host>;

/// Runs the protocols of one node.
///
/// The hosts for sockets and for the simulated world derive from it. To write a host for your own event loop, see its
/// private functions.
///
/// If a handler, a timer or a callback throws, the host finishes its work and goes on. The exception then comes out of
/// the event loop. If a protocol throws, its state is unknown: the host also stops, and `failure()` says why.
/// Thread safety: none; a derived host says to which thread its calls belong.
class host {
public:
    /// The largest number of characters in the name of a protocol.
    static constexpr std::size_t max_protocol_name = 64;
    /// If more bytes of records wait for the disk, their protocol gets no messages.
    static constexpr std::size_t max_waiting_records = std::size_t{64} << 20;
    /// If more messages and events wait for records, their protocol gets no messages.
    static constexpr std::size_t max_waiting_answers = std::size_t{1} << 18;

    host(const host&) = delete;
    host& operator=(const host&) = delete;
    virtual ~host();

    /// Returns the name that peers use for this node.
    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    /// Returns a number that no other start of this node has.
    [[nodiscard]] std::uint64_t boot() const noexcept { return boot_; }
    /// Returns the steady time. It also counts the time that the machine was suspended.
    [[nodiscard]] virtual steady_time now() const = 0;
    /// Returns the wall time of this machine.
    [[nodiscard]] virtual wall_time wall_now() const { return system_clock().now(); }
    /// Returns the wall time as a clock object, which refers to the host.
    [[nodiscard]] auto wall_clock() const noexcept {
        struct clock {
            const host* on;
            [[nodiscard]] wall_time now() const { return on->wall_now(); }
            [[nodiscard]] bool shows_machine_time() const noexcept { return !on->is_simulated(); }
        };
        return clock{this};
    }
    /// Returns the random numbers for the program of the node.
    [[nodiscard]] rng& random() noexcept { return random_; }
    /// Returns the clocks and the randomness of the host, for generators and logical clocks.
    [[nodiscard]] host_environment environment() noexcept { return host_environment(*this); }
    /// Returns false if the host runs on the machine's clocks. Its environment then has the system's entropy.
    [[nodiscard]] virtual bool is_simulated() const noexcept { return false; }

    /// Returns the address where peers reach this node, as a text that you can pass on to them.
    [[nodiscard]] virtual std::string address() const = 0;
    /// Tells the host the address of a node. An address in the host's options wins over it.
    /// Returns: false if the text is no address.
    virtual bool learn(const std::string& peer, std::string_view address) = 0;
    /// Returns the names of the other nodes at the host's seeds, and the address of each seed that is still awaited.
    [[nodiscard]] virtual std::vector<std::string> nodes_at_seeds() const { return {}; }
    /// Sets the handler for peers. `handler(name)` is called when a node answers for the first time, and when it has
    /// started again.
    void on_peer(callback<void(const std::string&)> handler) {
        peer_handler_.set(std::move(handler));
    }

    /// Adds a protocol, and restores it from its snapshot and records. Peers must use the same name for it. The host
    /// starts it at its first call, or soon after the program has returned. The pointer is valid as long as the host.
    /// Requires: each optional function of the protocol has the signature that the host calls. Errors: host_errc.
    template <hostable_protocol P>
    [[nodiscard]] expected<hosted<P>*, host_error> add(std::string_view protocol_name, P p);

    /// Returns the protocol with a name, or null. Requires: it is a P.
    template <hostable_protocol P>
    [[nodiscard]] hosted<P>* find(std::string_view protocol_name) const;
    /// Returns whether a protocol has this name and is a P.
    template <hostable_protocol P>
    [[nodiscard]] bool runs(std::string_view protocol_name) const;

    /// Calls `f()` at a time, or soon after. Timers with equal times fire in the order in which they were set.
    void at(steady_time when, callback<void()> f) { set_timer(when, std::move(f)); }
    /// Calls `f()` after a duration.
    void after(std::chrono::nanoseconds d, callback<void()> f) { set_timer(d, std::move(f)); }
    /// Does the same for a duration such as `seconds::max()`, which would overflow as nanoseconds.
    template <std::integral Rep, class Period>
        requires std::convertible_to<std::chrono::duration<Rep, Period>, std::chrono::nanoseconds>
    void after(std::chrono::duration<Rep, Period> d, callback<void()> f) {
        set_timer(d, std::move(f));
    }
    /// Does what `at` or `after` does, and returns the timer, so that you can cancel it. Complexity: logarithmic in the
    /// pending timers.
    host_timer set_timer(steady_time when, callback<void()> f);
    host_timer set_timer(saturated_nanoseconds d, callback<void()> f) {
        return set_timer(saturating_add(now(), d), std::move(f));
    }
    /// Destroys the function of a timer without calling it. Returns: false if it has fired, or was cancelled before.
    bool cancel_timer(host_timer timer);

    /// Waits until this node has the cluster's data and can serve: each protocol says so, and records can be written.
    ///
    /// `done` is called exactly once, and never within this call. The `reason` of its error says what is missing. A
    /// protocol takes part by `std::string why_not_ready(since, now, out)`, where `since` is the time of this call.
    void wait_until_ready(saturated_nanoseconds timeout,
                          callback<void(call_result<void, nothing>)> done);
    /// Returns what the host and its protocols await from other nodes, sorted. A healthy node has short waits too, as during
    /// an election, so act only on those that last.
    [[nodiscard]] std::vector<peer_wait> waits() const;
    /// Ends the waits for a seed or a contact, in all protocols that were added, until the process ends. Pass the `peer` of
    /// a wait with the cause `contact`. **An empty node may then serve without the data that this peer has.**
    ///
    /// The node still tries to reach the peer. No quorum, replica or witness of quota is given up.
    void give_up_on(const std::string& peer);
    /// Returns whether `give_up_on` was called with this name or address.
    [[nodiscard]] bool has_given_up_on(std::string_view peer) const;

    /// Stops the node gracefully, for a restart. It refuses new calls, finishes those in flight, and hands over its
    /// leadership and the updates that no peer has. Then it waits for its disk and its streams, and closes.
    ///
    /// Within `limit` it calls `done(true)`, or `done(false)` if something is `left_behind()`. It waits for other nodes for
    /// at most a minute. You may call it again with another limit: then each `done` is called.
    void stop(std::chrono::nanoseconds limit, callback<void(bool)> done = {});
    /// Does the same for a limit such as `seconds::max()`, which would overflow as nanoseconds.
    template <std::integral Rep, class Period>
        requires std::convertible_to<std::chrono::duration<Rep, Period>, std::chrono::nanoseconds>
    void stop(std::chrono::duration<Rep, Period> limit, callback<void(bool)> done = {}) {
        stop(std::chrono::nanoseconds(saturated_nanoseconds(limit)), std::move(done));
    }
    /// Stops the node for good: as `stop`, but after the handover it tells SWIM or the resolver that the node leaves. It
    /// waits for other nodes for the whole limit. Delete the directory of the node only after `done(true)`.
    void leave(saturated_nanoseconds limit, callback<void(bool)> done = {});
    /// Returns what a stop still waits for, or why it has failed, as "log: calls are in flight". Empty: nothing.
    [[nodiscard]] const std::string& left_behind() const noexcept { return stop_.left_behind; }
    /// Returns how the host has stopped, as a value. Use it to decide whether a node may lose its disk after a `leave`.
    [[nodiscard]] stop_result how_stopped() const noexcept;
    /// Sets a handler that is called with `failure()` when the host has stopped by itself, and has completed its calls.
    void on_failure(callback<void(const std::string&)> handler) {
        failure_handler_.set(std::move(handler));
    }

    /// Returns the counters of the host.
    [[nodiscard]] host_status status() const noexcept;
    /// Returns true once the host has stopped, by a call or by a failure. Then it runs no timer and no protocol.
    [[nodiscard]] bool is_stopped() const noexcept { return is_halted_; }
    /// Returns why the host has stopped by itself; empty if it has not. It stops when its disk fails, or a protocol
    /// throws. Then end the process.
    [[nodiscard]] const std::string& failure() const noexcept { return failure_; }
    /// Returns why records are not written now, as "data/raft/segment.new: the disk is full". It is empty if they are.
    [[nodiscard]] std::string storage_problem() const;
    /// Returns the status of the host and of each protocol, one line for each.
    [[nodiscard]] std::string status_text() const;

protected:
    host(std::string name, std::uint64_t boot, rng random);

    // What a derived host calls:

    /// Takes a message from the network. Errors are counted.
    /// Returns: false if too much waits for the disk. A stream must then break.
    bool receive(const std::string& from, channel via, std::span<const std::byte> packet,
                 const decode_limits& limits = {});
    /// Call it at the time that `set_alarm` named. Calling it earlier is allowed. The exceptions of users' code come out of it,
    /// one each time, after it has done its work.
    void on_alarm();
    /// Reports a change of the stream to a peer.
    void change_stream(const std::string& peer, stream_state state);
    /// Reports that a node has answered for the first time since one of both was started.
    void meet(const std::string& peer);
    /// Returns true if all records of the protocols are durable.
    [[nodiscard]] bool is_durable() const noexcept;
    /// Returns false while a protocol asks a stopping host to wait, by its `bool may_stop_host() const`.
    [[nodiscard]] bool is_flushed() const;
    /// Calls `use(name, replica_state_hash)` for each protocol that has a `hash_replica()`.
    template <class Use>
    void hash_replicas(Use use) {
        for (const auto& p : protocols_)
            if (const auto hash = p->hash_replica()) use(p->name(), *hash);
    }
    /// Refuses all calls from now on. Those in flight may still get their results.
    void refuse_calls(std::string reason);
    /// Ends the work of the host. It completes the calls in flight, and runs no timer and no protocol any more. It
    /// still sets the alarm, to complete later calls.
    void halt(std::string reason);
    /// Ends a stop now: halts, closes the transport, and calls each `done`.
    void end_stop(std::string left_behind);
    /// Does what `halt` does, for a destructor: it drops the callbacks of calls that were made without a timeout.
    void halt_in_destructor();
    /// Calls users' code. If that throws, it returns, and the exception comes out of the event loop later.
    template <class UserCode>
    void run_guarded(UserCode&& code) {
        const detail::counted_scope inside(callbacks_on_stack_);
        detail::try_catch(code, [this] { keep_exception(); });
    }
    /// Destroys the protocols. A derived host calls it before it is destroyed itself. Requires: no write is under way.
    void end_protocols() noexcept;

    /// Tells the log, if there is one, that something from or for a peer was dropped.
    void log_drop(const detail::any_hosted* p, detail::host_drop why, const std::string& peer,
                  const char* reason = nullptr) {
        if (observer_ != nullptr) observer_->dropped(p, why, peer, reason);
    }
    /// Returns true if the host has a log.
    [[nodiscard]] bool has_log() const noexcept { return observer_ != nullptr; }

    /// The reason in the errors of calls after a stop.
    static constexpr const char* stopped_text = "the host was stopped";
    /// True if `transmit` gets a description of each message.
    bool wants_labels_ = false;

private:
    template <hostable_protocol P>
    friend class hosted;
    friend detail::any_hosted;
    friend detail::call_access;
    friend detail::call_table;
    friend detail::host_access;

    using timer_map = std::map<host_timer, callback<void()>>;

    struct stop_state {
        stop_progress progress;
        bool has_begun = false;
        bool is_closing = false;  // The protocols are done, and get no more messages.
        steady_time began;
        steady_time deadline;
        steady_time closing_since;
        bool is_only_member_left = false;  // Nothing but `is_still_member` fails the leave.
        std::string left_by_protocols;
        std::string left_as_member;
        std::string left_behind;
        detail::heap_vector<callback<void(bool)>> callbacks;
    };
    struct ready_wait {
        steady_time since;
        steady_time deadline;
        callback<void(call_result<void, nothing>)> done;
    };

    // What a derived host does:

    /// Sends bytes to a node, which may be this one. It may call `change_stream`, but not `receive`.
    virtual void transmit(const std::string& to, channel via, std::span<const std::byte> packet,
                          std::string_view label) = 0;
    /// Sets the only time at which `on_alarm` is called next, or none.
    virtual void set_alarm(std::optional<steady_time> when) = 0;
    /// Opens the log of a protocol, made by `new`.
    virtual expected<any_record_log*, host_error> open_log(const std::string& protocol_name) = 0;
    /// Calls `group.write()`, and then `group.sync()` if that succeeds, in another thread. Then it calls `done` on the
    /// host's thread with the first error or none. It never calls `done` before it returns.
    virtual void write_group(group_commit& group,
                             callback<void(const expected<void, record_log_error>&)> done) = 0;
    /// Reports that the disk has failed. Records that are not durable yet may be lost: the process must end.
    virtual void on_storage_failure(const record_log_error& error) = 0;
    /// Returns the boot number and the limits of this host. Its `max_message` counts a whole packet. `add` subtracts the
    /// packet's header, and takes `max_record` from the log.
    [[nodiscard]] virtual host_traits traits() const { return {.boot = boot_}; }
    /// Appends name=value for each counter of the derived host.
    virtual void append_status(std::string& /*out*/) const {}
    /// Takes the nodes to which a protocol may send from now on: see `member_protocol`.
    virtual void take_members(const std::string& /*protocol*/,
                              std::vector<std::string>&& /*names*/) {}
    /// Reports that a protocol was added that tells the addresses of all nodes: see `member_protocol`.
    virtual void expect_address_gossip() {}
    /// Reports that a protocol has thrown, and that the host has halted for this reason: the process must end.
    virtual void on_protocol_failure() {}
    /// Returns what the node must hear from before its protocols can know their peers, or an empty text.
    [[nodiscard]] virtual std::string why_transport_not_ready() const { return {}; }
    /// Returns false while a stop, which began at `since`, must wait for messages that are not sent yet.
    [[nodiscard]] virtual bool is_transport_drained(steady_time /*since*/) const { return true; }
    /// Reports that a stop has halted the host, which sends and receives nothing any more.
    virtual void close_transport() {}
    /// Takes a function that throws what users' code has thrown. By default the next `on_alarm` ends with it.
    virtual void rethrow_later(callback<void()> rethrow);
    /// Breaks a precondition if this thread may not call the host now.
    virtual void assert_own_thread() const {}

    /// Counts, logs and passes on the current exception.
    void keep_exception();
    void assert_outside_callbacks() const noexcept;
    void rethrow_next();
    void halt_on_failure(std::string reason);
    void report_failure();
    template <class Ask>
    [[nodiscard]] std::string ask_protocols(Ask ask);
    void complete_ready_waits();
    [[nodiscard]] bool needs_seed() const;
    [[nodiscard]] bool awaits_transport() const;
    void begin_stop();
    void advance_stop();
    void advance_stages();
    [[nodiscard]] steady_time end_of_stage() const;
    [[nodiscard]] std::string find_calls_in_flight() const;
    void tell_stopped(std::string left_behind);
    void defer_calls(detail::any_hosted& p, std::chrono::nanoseconds delay);
    void complete_deferred_calls();
    [[nodiscard]] callback<void()> take_timer(timer_map::iterator at);
    void run_timers(steady_time time);
    void wake_protocols(steady_time time);
    [[nodiscard]] std::optional<host_error> check_name(std::string_view protocol_name) const;
    void adopt(std::unique_ptr<detail::any_hosted> owned);
    [[nodiscard]] host_traits traits_for(std::string_view protocol_name, group_commit* log,
                                         const detail::type_tag& type) const;
    void store(detail::any_hosted& p);
    void write(detail::any_hosted& p);
    void finish_store(detail::any_hosted& p, const expected<void, record_log_error>& result);
    void schedule(detail::any_hosted& p);
    void arm();
    [[nodiscard]] detail::any_hosted* find_any(std::string_view protocol_name) const noexcept;

    static constexpr std::chrono::milliseconds disk_full_retry{100};

    std::string name_;
    std::uint64_t boot_;
    rng random_;
    host_status status_;
    detail::heap_vector<std::unique_ptr<detail::any_hosted>> protocols_;
    // With these two, a message or an alarm costs nearly the same however many protocols there are.
    std::map<std::string, std::size_t, std::less<>> places_;
    std::map<detail::any_hosted::turn, detail::any_hosted*> deadlines_;
    detail::heap_vector<detail::any_hosted*> due_;
    timer_map timers_;
    timer_map::node_type spare_timer_;
    std::uint64_t last_timer_ = 0;
    // All protocols share this count, so that no id cancels another one's call.
    std::uint64_t last_call_ = 0;
    callback_slot<const std::string&> peer_handler_;
    std::optional<steady_time> alarm_;
    std::unique_ptr<detail::host_observer> observer_;  // set by adapt::on_log

    // Callbacks that could not run at once. They need no timer, because they also run after `halt`.
    detail::heap_vector<detail::any_hosted*> deferring_;
    steady_time deferred_until_ = steady_time::max();

    // Each of them throws an exception of users' code.
    detail::heap_vector<callback<void()>> thrown_;
    std::optional<std::string> stop_reason_;  // why calls are refused
    std::string failure_;
    callback_slot<const std::string&> failure_handler_;
    bool is_halted_ = false;

    stop_state stop_;
    // A protocol without `continue_stop` has sent by a stream, so only the transport knows whether that is done.
    bool relies_on_streams_ = false;
    detail::heap_vector<std::string> given_up_;
    int protocols_on_stack_ = 0;
    int callbacks_on_stack_ = 0;
    detail::heap_vector<ready_wait> ready_waits_;
    steady_time check_ready_at_ = steady_time::max();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
