// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a call of a hosted protocol ends if it has no result. All protocols and all hosts use the same error.
//
//   shared.submit(1, 2s, [](call_result<int, raft_errc> count) {
//       if (count) return use(*count);
//       if (!count.error().is_indeterminate) try_again();
//   });

#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Why a call has no result.
enum class call_errc : std::uint8_t {
    /// The deadline has passed. To do: try again, unless the outcome is indeterminate and a repetition does harm.
    timed_out,
    /// The caller has cancelled the call. To do: check `is_indeterminate`, since a write may still take effect.
    cancelled,
    /// This node has stopped, and refuses all calls. A write that had begun may still take effect. To do: see the reason, and
    /// ask another node, unless the outcome is indeterminate and a repetition does harm.
    stopped,
    /// Too many calls are in flight. To do: try again later, with a backoff.
    overloaded,
    /// The protocol has refused the call, or could not complete it. To do: see the cause.
    failed,
    /// The caller's own code has thrown, such as a query or a codec. To do: see the reason, and `is_indeterminate`.
    exception,
};

[[nodiscard]] constexpr const char* describe(call_errc code) noexcept {
    switch (code) {
        case call_errc::timed_out: return "timed out";
        case call_errc::cancelled: return "cancelled";
        case call_errc::stopped: return "this node has stopped";
        case call_errc::overloaded: return "too many calls in flight";
        case call_errc::failed: return "the call has failed";
        case call_errc::exception: return "an exception was thrown";
    }
    return "unknown call error";
}

/// The error of a call. `Cause` is the error type of its protocol.
template <class Cause>
struct call_error {
    call_errc code = call_errc::failed;
    /// True: the outcome is unknown, so the call may have taken effect or may still do so. False: it was not applied,
    /// and never will be.
    bool is_indeterminate = false;
    std::optional<Cause> cause{};  ///< the protocol's own error, if the protocol has ended the call
    std::string reason{};          ///< more for people to read, such as why the node has stopped

    /// Appends "timed out (outcome unknown)", or "not the leader: b leads (not applied)".
    void append_to(std::string& out) const {
        const char* what = describe(code);
        if constexpr (requires { describe(*cause); }) {
            if (cause.has_value()) what = describe(*cause);
        }
        out += what;
        if (!reason.empty()) out += ": " + reason;
        out += is_indeterminate ? " (outcome unknown)" : " (not applied)";
    }
};

/// The result of a call, or why it has none.
template <class Value, class Cause>
using call_result = expected<Value, call_error<Cause>>;

/// Names a call in flight, for `hosted::cancel`. A default one names none.
struct call_id {
    std::uint8_t series = 0;   ///< A protocol may number its reads apart from its other requests.
    std::uint64_t number = 0;  ///< the number that the protocol has given to the request
    std::uint64_t serial = 0;  ///< tells calls apart that wait for the same request

    friend auto operator<=>(const call_id&, const call_id&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
