// SPDX-License-Identifier: BSL-1.0
#pragma once

// A model of a queue that gives its elements in any order, for linearizable(). Brokers that deliver to many consumers
// promise this. The calls are those of queue_model.hpp.
//
//   check::history_of<check::unordered_queue_model<int>> h;
//   h.complete(h.invoke(0, {check::queue_call::enqueue, 3}, t0), {}, t1);
//   h.complete(h.invoke(1, {}, t2), 3, t3);   // a dequeue

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <coterie/check/detail/held_bytes.hpp>
#include <coterie/check/queue_model.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// A queue that gives its elements in any order, empty at first.
///
/// A dequeue gives any element, or nothing if there is none. The output of an enqueue is ignored. T: regular, ordered
/// and hashable.
template <class T>
struct unordered_queue_model {
    struct state {
        std::vector<T> elements;  ///< ascending
        std::size_t removed = 0;  ///< how many of them are gone; it is unknown which

        friend bool operator==(const state&, const state&) = default;
    };
    using input = queue_input<T>;
    using output = std::optional<T>;

    /// Returns the state before the first operation.
    [[nodiscard]] state initial() const { return {}; }

    /// Applies a call to the state. Returns whether the call can give that output.
    ///
    /// Dequeues of unknown outcome matter only to a dequeue that finds nothing, and can happen just before it. So after
    /// the first of them, nothing else can happen until the queue is empty.
    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        if (out == nullptr && in.kind == queue_call::dequeue) {
            if (s.elements.empty()) return true;
            if (++s.removed == s.elements.size()) s = {};
            return true;
        }
        if (s.removed != 0) return false;
        if (in.kind == queue_call::enqueue) {
            s.elements.insert(std::upper_bound(s.elements.begin(), s.elements.end(), in.value),
                              in.value);
            return true;
        }
        if (!out->has_value()) return s.elements.empty();
        const auto at = std::lower_bound(s.elements.begin(), s.elements.end(), **out);
        if (at == s.elements.end() || !(*at == **out)) return false;
        s.elements.erase(at);
        return true;
    }

    /// Returns the hash of a state, for which there is no std::hash.
    [[nodiscard]] std::size_t hash(const state& s) const {
        return queue_model<T>().hash(s.elements) +
               static_cast<std::size_t>(coterie::detail::mix64(s.removed));
    }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(const input& in, const output* out) const {
        return in.kind == queue_call::dequeue && out != nullptr && !out->has_value();
    }

    /// Returns the heap memory of a state, in bytes.
    [[nodiscard]] std::size_t bytes(const state& s) const {
        return detail::heap_bytes_of(s.elements);
    }

    /// Returns whether a call of unknown outcome can help to explain the output of another one.
    [[nodiscard]] bool can_enable(const input& in, const input& other, const output* out) const {
        return queue_model<T>().can_enable(in, other, out);
    }

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(const input& in, const output* out) const {
        return queue_model<T>().text(in, out);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
