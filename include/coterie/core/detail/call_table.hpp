// SPDX-License-Identifier: BSL-1.0
#pragma once

// The calls in flight of one hosted protocol. Each leaves the table once: with its response, at its deadline, when it is
// cancelled, or when the node stops. The functions are defined in core/impl/call_table.hpp.

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/host_timer.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {
class host;
}  // namespace coterie::inline COTERIE_DETAIL_ABI

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

class any_hosted;

/// A call with its callback, whatever its protocol is.
class any_call {
public:
    any_call(std::optional<steady_time> deadline, bool is_polled, bool ends_at_stop) noexcept
        : deadline_(deadline), is_polled_(is_polled), ends_at_stop_(ends_at_stop) {}
    any_call(const any_call&) = delete;
    any_call& operator=(const any_call&) = delete;
    virtual ~any_call() = default;

    /// What a call waits for next. Empty: it has its result. A series `polled` asks for `advance` again soon.
    using next_step = std::optional<call_id>;

    /// Begins the request, or looks at the protocol.
    virtual next_step advance() = 0;
    /// Takes an event of the protocol.
    virtual next_step take(const void* event) = 0;
    [[nodiscard]] virtual bool has_succeeded() const noexcept = 0;
    virtual abandoned abandon() = 0;
    /// Makes an error the result.
    virtual void fail(call_errc code, bool may_be_sent, const std::string& reason) = 0;
    /// Passes the result to the callback.
    virtual void complete() = 0;

private:
    friend class call_table;

    // The forms of a call that take no timeout have no deadline. Only their protocol bounds them.
    std::optional<steady_time> deadline_;
    bool is_polled_;
    bool ends_at_stop_;
    call_id id_;
    host_timer timer_;
};

class call_table {
public:
    /// A call that is not in the table. Users' code runs only on such calls, so that code may change the table.
    using owned_call = std::unique_ptr<any_call>;

    call_table(host& on, any_hosted& owner) noexcept;

    /// Begins a call, and takes it over. If the protocol throws, the caller keeps the call.
    /// Requires: it is called within `hosted::call`.
    call_id begin(owned_call& call);
    /// Begins a call from another thread. Its caller is not on the stack, so an exception becomes the error of the call.
    call_id begin_detached(owned_call call);
    /// Carries out the output that such calls share. It must follow them before the host does anything else.
    void carry_out();
    /// Passes an event to the calls that wait for it. Returns: true if nobody else is to get it.
    bool respond(const responses& to, const void* event);
    bool cancel(call_id id);
    /// Returns whether a caller still waits for a result.
    [[nodiscard]] bool has_callers() const noexcept;
    /// Ends the calls for which a stop does not wait. Requires: it is called within `step`.
    void give_up_waits();
    /// Completes all calls, since the node has stopped.
    void stop();
    /// Forgets the calls without a deadline, whose callbacks no destructor may call.
    void drop_released_forms() noexcept;
    /// Calls the callbacks that were deferred.
    void complete_deferred();

    /// While it is above 0, a caller's stack is in the middle of beginning a call, and callbacks are deferred.
    int beginnings = 0;

private:
    // A null pointer stands for a call that was given up, and keeps its response from the event handler.
    using entries = std::map<call_id, owned_call>;

    static constexpr std::chrono::milliseconds poll_interval{10};
    // Without a delay, a callback that retries a refused call at once would stop simulated time.
    static constexpr std::chrono::milliseconds refusal_delay{1};

    [[nodiscard]] static bool is_polled(call_id id) noexcept {
        return id.series == static_cast<std::uint8_t>(call_series::polled);
    }
    void wait(owned_call&& call, call_id awaited);
    owned_call take_out(entries::iterator at);
    void on_timer(call_id id);
    owned_call give_up(entries::iterator at, call_errc why);
    void retire(const any_call& call);
    void complete(owned_call call);
    void defer(owned_call&& call, std::chrono::nanoseconds delay);

    host* host_;
    any_hosted* owner_;
    entries waiting_;
    heap_vector<owned_call> deferred_;
    // A call that is begun again gets another key, but its caller keeps the first one. This has the present key by serial.
    std::map<std::uint64_t, call_id> moved_;
};

/// Makes an entry for the table of `hosted`, from a call object and its callback.
template <class Hosted, class Call, class Done>
call_table::owned_call make_call(Hosted* hosted, Call call, std::optional<steady_time> deadline,
                                 Done done);

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
