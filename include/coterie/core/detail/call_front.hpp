// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a protocol describes its calls, so that the host can complete them (core/detail/call_table.hpp).
//
// A protocol has a member template `hosted_calls<Front>`, which derives from `call_front<Front>`. It becomes a base class of
// `hosted<P>` and of the handle for other threads, so each call is written once. Each of its functions makes a call object,
// and passes it to the `call_starter` that each of these two fronts defines. A call object derives from `call_type`
// and has one of two shapes.
//
// It ends with an event, which `hosted_calls::responses_in(event)` recognizes:
//   expected<std::uint64_t, error> begin(P&, steady_time, output&);      // returns the number of the request
//   std::optional<result> take(hosted<P>&, const event&);                     // empty: a later event ends it
//   bool can_retry(const error&);                                             // optional; true: the host begins it again soon
// Or it waits for a state that no event announces. The host then polls it:
//   std::optional<result> poll(P&, steady_time, output&);
//   std::string awaited() const;                                              // optional; the reason of a timeout
// Both may have this, for a call that has timed out or was cancelled:
//   abandoned abandon(P&, std::uint64_t number, steady_time, output&);
// And this, with `static constexpr bool can_undo = true`, if a result that reaches nobody would hold a resource:
//   static void undo(P&, const Value&, steady_time, output&);

#include <cstdint>
#include <string>
#include <utility>

#include <coterie/core/call_error.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// The values of `call_id::series`.
enum class call_series : std::uint8_t {
    polled,
    requests,
    reads
};

/// The requests that an event ends.
struct responses {
    call_series series = call_series::requests;
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    /// Whether the event handler gets the event too, because it may also concern requests without a call.
    bool is_shared = false;
};

/// What has become of a request that its caller has given up.
enum class abandoned : std::uint8_t {
    never_sent,  ///< it has no effect, and no response will come
    forgotten,   ///< it may have an effect, but no response will come
    in_flight,   ///< its response will still come
};

/// Whether a call that was given up can have a lasting effect.
enum class call_effect : std::uint8_t {
    none,
    writes
};

/// The base class of call objects.
template <class Value, class Cause, call_effect Effect, call_series Series = call_series::requests>
struct call_type {
    using error = call_error<Cause>;
    using result = call_result<Value, Cause>;
    static constexpr bool writes = Effect == call_effect::writes;
    static constexpr call_series series = Series;
    /// True in a call that waits for what a stopping node has no use for, such as a lock. A stop abandons it at once.
    static constexpr bool ends_at_stop = false;

    /// Returns the error of a call that was certainly not applied.
    [[nodiscard]] static unexpected<error> not_applied(call_errc code, Cause cause,
                                                       std::string reason = {}) {
        return unexpected(error{code, false, std::move(cause), std::move(reason)});
    }
    /// Returns the error of a call whose outcome is unknown.
    [[nodiscard]] static unexpected<error> indeterminate(call_errc code, Cause cause,
                                                         std::string reason = {}) {
        return unexpected(error{code, true, std::move(cause), std::move(reason)});
    }
};

/// The base class of the calls of a protocol.
template <class Front>
class call_front {
protected:
    // NOLINTNEXTLINE(bugprone-crtp-constructor-accessibility): Front derives through the class of its protocol
    call_front() = default;

    [[nodiscard]] auto starter() const noexcept {
        return typename Front::call_starter{static_cast<const Front&>(*this)};
    }
};

/// The calls of a protocol, or an empty class if it has none.
template <class P, class Front>
struct calls_of {
    struct type : call_front<Front> {};
};
template <class P, class Front>
    requires requires { typename P::template hosted_calls<Front>; }
struct calls_of<P, Front> {
    using type = typename P::template hosted_calls<Front>;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
