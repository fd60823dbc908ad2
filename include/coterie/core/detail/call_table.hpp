// SPDX-License-Identifier: BSL-1.0
#pragma once

// The calls in flight of one hosted protocol. Each leaves the table once: with its response, at its deadline, when it is
// cancelled, or when the node stops. The functions are defined in core/impl/call_table.hpp.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/host_timer.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {
class host;
}  // namespace coterie::inline COTERIE_DETAIL_ABI

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

class any_hosted;

/// A call with its callback, whatever its protocol is.
class any_call {
public:
    any_call() = default;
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
    [[nodiscard]] virtual bool ends_at_stop() const noexcept = 0;
    virtual abandoned abandon() = 0;
    /// Makes an error the result.
    virtual void fail(call_errc code, bool may_be_sent, const std::string& reason) = 0;
    /// Passes the result to the callback.
    virtual void complete() = 0;
};

class call_table {
public:
    call_table(host& on, any_hosted& owner) noexcept;

    /// Takes a call that `new` has made, and begins it. A call without a deadline is of a form that b52dca7c released: only
    /// its protocol bounds those. Requires: it is called within `hosted::call`.
    call_id begin(any_call* call, std::optional<steady_time> deadline);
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
    struct entry {
        entry(any_call* owned, std::optional<steady_time> until) noexcept
            : call(owned), deadline(until) {}
        entry(const entry&) = delete;
        entry& operator=(const entry&) = delete;
        ~entry() { delete call; }

        any_call*
            call;  // Null stands for a call that was given up, and keeps its response from the event handler.
        std::optional<steady_time> deadline;
        host_timer timer;
    };
    using entries = std::map<call_id, entry>;
    /// Owns a call that is not in the table. Users' code runs only on such calls, so it may change the table.
    using taken_call = entries::node_type;

    static constexpr std::chrono::milliseconds poll_interval{10};
    // Without a delay, a callback that retries a refused call at once would stop simulated time.
    static constexpr std::chrono::milliseconds refusal_delay{1};

    [[nodiscard]] static bool is_polled(call_id id) noexcept {
        return id.series == static_cast<std::uint8_t>(call_series::polled);
    }
    void wait(taken_call taken, call_id awaited);
    void on_timer(call_id id);
    taken_call give_up(entries::iterator at, call_errc why);
    void retire(taken_call& taken);
    void complete(taken_call taken);
    void defer(taken_call taken, std::chrono::nanoseconds delay);

    host* host_;
    any_hosted* owner_;
    entries waiting_;
    std::vector<taken_call> deferred_;
    // A call that is begun again gets another key, but its caller keeps the first one. This has the present key by serial.
    std::map<std::uint64_t, call_id> moved_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
