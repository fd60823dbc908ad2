// SPDX-License-Identifier: BSL-1.0
#pragma once

// A model of a set that is read as a whole, for linearizable(). If clients ask only for single elements, set_model.hpp
// is much faster.
//
//   check::history_of<check::whole_set_model<int>> h;
//   h.complete(h.invoke(0, {check::whole_set_call::add, 3}, t0), {}, t1);
//   h.complete(h.invoke(1, {}, t2), {3}, t3);   // a read

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/check/detail/text_of.hpp>
#include <coterie/check/queue_model.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The calls of a set that is read as a whole.
enum class whole_set_call : std::uint8_t {
    read,
    add,
    remove
};

/// The input of a call of a set that is read as a whole. A read has no value.
template <class T>
struct whole_set_input {
    whole_set_call kind = whole_set_call::read;
    T value{};

    friend bool operator==(const whole_set_input&, const whole_set_input&) = default;
};

/// A set that is read as a whole, empty at first.
///
/// A read gives the elements, in any order. The output of the other calls is ignored. T: regular, ordered and hashable.
template <class T>
struct whole_set_model {
    using state = std::vector<T>;  // ascending
    using input = whole_set_input<T>;
    using output = std::vector<T>;

    /// Returns the state before the first operation.
    [[nodiscard]] state initial() const { return {}; }

    /// Applies a call to the state. Returns whether the call can give that output.
    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        if (in.kind == whole_set_call::read) return out == nullptr || holds(s, *out);
        const auto at = std::lower_bound(s.begin(), s.end(), in.value);
        const bool is_in = at != s.end() && *at == in.value;
        if (in.kind == whole_set_call::add && !is_in) s.insert(at, in.value);
        if (in.kind == whole_set_call::remove && is_in) s.erase(at);
        return true;
    }

    /// Returns the hash of a state, for which there is no std::hash.
    [[nodiscard]] std::size_t hash(const state& s) const { return queue_model<T>().hash(s); }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(const input& in, const output* /*unused*/) const {
        return in.kind == whole_set_call::read;
    }

    /// Returns whether a call removes nothing.
    [[nodiscard]] bool only_adds(const input& in) const { return in.kind == whole_set_call::add; }

    /// Returns whether calls that remove nothing can lead from this state to what a read gives.
    [[nodiscard]] bool can_grow_to(const state& s, const input& /*unused*/,
                                   const output& out) const {
        return !std::is_sorted(out.begin(), out.end()) ||
               std::includes(out.begin(), out.end(), s.begin(), s.end());
    }

    /// Returns whether a call of unknown outcome can help to explain the output of another one.
    [[nodiscard]] bool can_enable(const input& in, const input& other, const output* out) const {
        if (other.kind != whole_set_call::read || out == nullptr) return false;
        return in.kind == whole_set_call::remove ||
               std::find(out->begin(), out->end(), in.value) != out->end();
    }

    /// Returns whether a call of unknown outcome can wait until a read that it can explain is open.
    [[nodiscard]] bool can_wait(const input& /*unused*/) const { return true; }

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(const input& in, const output* out) const {
        if (in.kind == whole_set_call::add) return "add " + detail::text_of(in.value);
        if (in.kind == whole_set_call::remove) return "remove " + detail::text_of(in.value);
        if (out == nullptr) return "read: ?";
        std::string all = "read: {";
        for (const T& x : *out) all += (all.back() == '{' ? "" : ", ") + detail::text_of(x);
        return all + "}";
    }

private:
    static bool holds(const state& s, const output& given) {
        if (given == s || given.size() != s.size()) return given == s;
        output in_order = given;
        std::sort(in_order.begin(), in_order.end());
        return in_order == s;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
