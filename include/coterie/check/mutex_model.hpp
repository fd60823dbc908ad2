// SPDX-License-Identifier: BSL-1.0
#pragma once

// A lock without tokens, as a model of linearizable(). For one that hands out fencing tokens: lock_model.hpp.
//
//   check::history_of<check::mutex_model> h;
//   h.complete(h.invoke(0, check::mutex_call::acquire, t0), true, t1);   // it got it

#include <cstdint>
#include <string>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The calls of a mutex.
enum class mutex_call : std::uint8_t {
    acquire,
    release
};

/// A lock without tokens, free at first.
///
/// An acquire gives whether the lock was free. A release gives whether it was held. Any client may release it.
struct mutex_model {
    using state = bool;  // whether it is held
    using input = mutex_call;
    using output = bool;

    /// Returns the state before the first operation.
    [[nodiscard]] constexpr state initial() const noexcept { return false; }

    /// Applies a call to the state. Returns whether the call can give that output.
    [[nodiscard]] constexpr bool step(state& is_held, input in, const output* out) const noexcept {
        const bool is_done = is_held == (in == mutex_call::release);
        is_held = in == mutex_call::acquire;
        return out == nullptr || *out == is_done;
    }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(input /*unused*/, const output* out) const {
        return out != nullptr && !*out;
    }

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(input in, const output* out) const {
        const char* const given = out == nullptr ? ": ?" : *out ? "" : ": refused";
        return std::string(in == mutex_call::acquire ? "acquire" : "release") + given;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
