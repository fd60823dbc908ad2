// SPDX-License-Identifier: BSL-1.0
#pragma once

// The register as a model of linearizable(): reads, writes, and compare-and-set for those that have it.
//
//   check::history_of<check::register_model<int>> h;
//   h.complete(h.invoke(0, {.kind = check::register_call::write, .value = 3}, t0), {}, t1);

#include <cstdint>
#include <optional>
#include <string>

#include <coterie/check/detail/text_of.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The calls of a register.
enum class register_call : std::uint8_t {
    read,
    write,
    cas
};

/// The input of a call of a register. A read needs no values. A cas writes `value` if it finds `expected`.
template <class T>
struct register_input {
    register_call kind = register_call::read;
    T value{};
    T expected{};

    friend bool operator==(const register_input&, const register_input&) = default;
};

/// The output of a call of a register.
///
/// A read gives the value, or nothing if the register was empty. A cas gives whether it wrote.
template <class T>
struct register_output {
    std::optional<T> value{};
    bool swapped = false;

    friend bool operator==(const register_output&, const register_output&) = default;
};

/// A register with reads, writes and compare-and-set. T: regular and hashable.
template <class T>
struct register_model {
    using state = std::optional<T>;
    using input = register_input<T>;
    using output = register_output<T>;

    /// The value before the first write. Default: none, and a read gives an empty optional.
    std::optional<T> at_first{};

    /// Returns the state before the first operation.
    [[nodiscard]] state initial() const { return at_first; }

    /// Applies a call to the state. Returns whether the call can give that output.
    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        if (in.kind == register_call::read) return out == nullptr || out->value == s;
        const bool writes = in.kind == register_call::write || s == in.expected;
        if (writes) s = in.value;
        return in.kind == register_call::write || out == nullptr || out->swapped == writes;
    }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(const input& in, const output* out) const {
        return in.kind == register_call::read ||
               (in.kind == register_call::cas && out != nullptr && !out->swapped);
    }

    /// Returns whether a call of unknown outcome can help to explain the output of another one.
    [[nodiscard]] bool can_enable(const input& in, const input& other, const output* out) const {
        if (other.kind == register_call::read) return out != nullptr && out->value == in.value;
        const bool expects = other.expected == in.value;
        return other.kind == register_call::cas &&
               (out == nullptr || out->swapped ? expects : !expects);
    }

    /// Says what the register held at first, for a report about a call that no write explains. Empty for a write.
    [[nodiscard]] std::string text_at_first(const input& in) const {
        if (in.kind == register_call::write) return {};
        return "the register held " + detail::text_of(at_first) + " at first";
    }

    /// Returns the text of a call for a report. `out` is null if the outcome is unknown.
    [[nodiscard]] std::string text(const input& in, const output* out) const {
        using detail::text_of;
        if (in.kind == register_call::write) return "write " + text_of(in.value);
        if (in.kind == register_call::read) {
            return "read: " + (out != nullptr ? text_of(out->value) : "?");
        }
        const char* const swapped = out == nullptr ? ": ?" : out->swapped ? "" : ": refused";
        return "cas " + text_of(in.expected) + " to " + text_of(in.value) + swapped;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
