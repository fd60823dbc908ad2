// SPDX-License-Identifier: BSL-1.0
#pragma once

// A store of strings by key, with get, put and append, as a model of linearizable(). Keys are independent of each
// other.
//
//   check::history_of<check::key_value_model> h;
//   h.complete(h.invoke(0, {.kind = check::key_value_call::append, .key = "x", .value = "1"}, t0), {}, t1);

#include <cstdint>
#include <string>

#include <coterie/check/detail/text_of.hpp>
#include <coterie/core/printable.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The calls of a key-value store.
enum class key_value_call : std::uint8_t {
    get,
    put,
    append
};

/// The input of a call of a key-value store. A get has no value.
struct key_value_input {
    key_value_call kind = key_value_call::get;
    // NOLINTBEGIN(readability-redundant-member-init): so that g++ takes a call without them
    std::string key = {};
    std::string value = {};
    // NOLINTEND(readability-redundant-member-init)

    friend bool operator==(const key_value_input&, const key_value_input&) = default;
};

/// A key-value store of strings. Every key holds the empty string at first.
///
/// A get gives the value. The output of the other calls is ignored.
struct key_value_model {
    using state = std::string;
    using input = key_value_input;
    using output = std::string;

    /// Returns the state before the first operation.
    [[nodiscard]] state initial() const { return {}; }

    /// Returns the key of the object that a call is on.
    [[nodiscard]] const std::string& key(const input& in) const { return in.key; }

    /// Applies a call to the state. Returns whether the call can give that output.
    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        switch (in.kind) {
            case key_value_call::get: return out == nullptr || *out == s;
            case key_value_call::put: s = in.value; break;
            case key_value_call::append: s += in.value; break;
        }
        return true;
    }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(const input& in, const output* /*unused*/) const {
        return in.kind == key_value_call::get;
    }

    /// Returns whether a call removes nothing.
    [[nodiscard]] bool only_adds(const input& in) const {
        return in.kind == key_value_call::append;
    }

    /// Returns whether calls that remove nothing can lead from this state to what a read gives.
    [[nodiscard]] bool can_grow_to(const state& s, const input& /*unused*/,
                                   const output& out) const {
        return out.starts_with(s);
    }

    /// Returns whether a call of unknown outcome can help to explain the output of another one.
    [[nodiscard]] bool can_enable(const input& in, const input& other, const output* out) const {
        return other.kind == key_value_call::get && out != nullptr &&
               out->find(in.value) != std::string::npos;
    }

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(const input& in, const output* out) const {
        using detail::text_of;
        std::string of_key = " ";
        append_printable(of_key, in.key);
        switch (in.kind) {
            case key_value_call::get:
                return "get" + of_key + ": " + (out != nullptr ? text_of(*out) : "?");
            case key_value_call::put: return "put" + of_key + " " + text_of(in.value);
            case key_value_call::append: return "append" + of_key + " " + text_of(in.value);
        }
        return {};
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
