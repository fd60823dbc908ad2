// SPDX-License-Identifier: BSL-1.0
#pragma once

// A queue, first in, first out, as a model of linearizable().
//
//   check::history_of<check::queue_model<int>> h;
//   h.complete(h.invoke(0, {check::queue_call::enqueue, 3}, t0), {}, t1);
//   h.complete(h.invoke(1, {}, t2), 3, t3);   // a dequeue

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/check/detail/text_of.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The calls of a queue.
enum class queue_call : std::uint8_t {
    dequeue,
    enqueue
};

/// The input of a call of a queue. A dequeue has no value.
template <class T>
struct queue_input {
    queue_call kind = queue_call::dequeue;
    T value{};

    friend bool operator==(const queue_input&, const queue_input&) = default;
};

/// A queue, first in, first out, empty at first.
///
/// A dequeue gives the value, or nothing if the queue is empty. The output of an enqueue is ignored. T: regular and
/// hashable.
template <class T>
struct queue_model {
    using state = std::vector<T>;
    using input = queue_input<T>;
    using output = std::optional<T>;

    /// Returns the state before the first operation.
    [[nodiscard]] state initial() const { return {}; }

    /// Applies a call to the state. Returns whether the call can give that output.
    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        if (in.kind == queue_call::enqueue) {
            s.push_back(in.value);
            return true;
        }
        if (s.empty()) return out == nullptr || !out->has_value();
        const bool is_first = out == nullptr || *out == s.front();
        s.erase(s.begin());
        return is_first;
    }

    /// Returns the hash of a state, for which there is no std::hash.
    [[nodiscard]] std::size_t hash(const state& s) const {
        std::uint64_t all = s.size();
        for (const T& x : s) all = coterie::detail::mix64(all + std::hash<T>()(x) + 1);
        return static_cast<std::size_t>(all);
    }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(const input& in, const output* out) const {
        return in.kind == queue_call::dequeue && out != nullptr && !out->has_value();
    }

    /// Returns whether a call of unknown outcome can help to explain the output of another one.
    [[nodiscard]] bool can_enable(const input& in, const input& other, const output* out) const {
        if (other.kind == queue_call::enqueue || out == nullptr) return false;
        return in.kind == queue_call::dequeue || *out == in.value;
    }

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(const input& in, const output* out) const {
        if (in.kind == queue_call::enqueue) return "enqueue " + detail::text_of(in.value);
        return "dequeue: " + (out != nullptr ? detail::text_of(*out) : "?");
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
