// SPDX-License-Identifier: BSL-1.0
#pragma once

// A counter, as a model of linearizable().
//
//   check::history_of<check::counter_model> h;
//   h.complete(h.invoke(0, {check::counter_call::add, 2}, t0), 2, t1);   // the new sum

#include <cstdint>
#include <optional>
#include <string>

#include <coterie/check/detail/text_of.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The calls of a counter.
enum class counter_call : std::uint8_t {
    read,
    add
};

/// The input of a call of a counter. A read ignores `by`.
struct counter_input {
    counter_call kind = counter_call::read;
    std::int64_t by = 0;

    friend bool operator==(const counter_input&, const counter_input&) = default;
};

/// A counter, 0 at first.
///
/// A call gives the sum after it. The output may be left out. Sums wrap at the limits of the type.
struct counter_model {
    using state = std::int64_t;
    using input = counter_input;
    using output = std::optional<std::int64_t>;

    /// Returns the state before the first operation.
    [[nodiscard]] constexpr state initial() const noexcept { return 0; }

    /// Applies a call to the state. Returns whether the call can give that output.
    [[nodiscard]] constexpr bool step(state& sum, const input& in, const output* out) const {
        if (in.kind == counter_call::add)
            sum = static_cast<state>(static_cast<std::uint64_t>(sum) +
                                     static_cast<std::uint64_t>(in.by));
        return out == nullptr || !out->has_value() || **out == sum;
    }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(const input& in, const output* /*unused*/) const {
        return in.kind == counter_call::read;
    }

    /// Returns whether a call removes nothing.
    [[nodiscard]] bool only_adds(const input& in) const {
        return in.kind == counter_call::add && in.by >= 0 && in.by < std::int64_t{1} << 29;
    }

    /// Returns whether calls that remove nothing can lead from this state to what a read gives.
    [[nodiscard]] bool can_grow_to(const state& s, const input& /*unused*/,
                                   const output& out) const {
        // Beyond that the sum may wrap: a history has fewer than 2^32 calls.
        return !out.has_value() || s <= *out || s > std::int64_t{1} << 62;
    }

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(const input& in, const output* out) const {
        const std::string call =
            in.kind == counter_call::add ? "add " + std::to_string(in.by) : "read";
        if (out == nullptr) return call + ": ?";
        return out->has_value() ? call + ": " + detail::text_of(**out) : call;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
