// SPDX-License-Identifier: BSL-1.0
#pragma once

// Records what clients ask of a system and what they are answered, with times. The checkers of this room judge it.
//
//   check::history<register_input, int> h;
//   const auto id = h.invoke(client, {write, 3}, now);
//   h.complete(id, {}, later);               // or h.fail(id, later), or nothing: nobody knows
//
// An operation that was neither completed nor failed is of unknown outcome: the client timed out, or crashed. It may
// have taken effect, may still do so, or never will. Its client may go on.
// Source: Herlihy and Wing, "Linearizability: A Correctness Condition for Concurrent Objects", TOPLAS 12(3), 1990.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The number of a client: a node, a thread or a session.
using client_id = std::uint64_t;

/// The index of an operation in its history.
using operation_id = std::size_t;

/// The outcome of an operation.
enum class outcome : std::uint8_t {
    unknown,    ///< no answer came: it may take effect at any time after its call, or never
    completed,  ///< it took effect between its call and its answer
    failed,     ///< it did not happen, and never will
};

[[nodiscard]] constexpr const char* describe(outcome o) noexcept {
    switch (o) {
        case outcome::unknown: return "unknown";
        case outcome::completed: return "completed";
        case outcome::failed: return "failed";
    }
    return "no outcome";
}

/// An operation of a history, with its times and its outcome.
template <class Input, class Output>
struct operation {
    client_id client;
    Input input;
    steady_time invoked;
    outcome result = outcome::unknown;
    /// The output of a completed operation.
    std::optional<Output> output = std::nullopt;
    /// The time when it completed or failed; the latest possible time if the outcome is unknown.
    steady_time ended = steady_time::max();

    /// Returns whether this operation ended before the other one began.
    ///
    /// If neither precedes the other, they are concurrent. An operation that ends at the time at which the other begins
    /// is concurrent with it.
    [[nodiscard]] constexpr bool precedes(const operation& other) const noexcept {
        return ended < other.invoked;
    }
};

/// A record of what clients asked and what they were answered.
///
/// Complexity: constant for each call. Memory: the operations. Thread safety: that of a vector. Each thread can keep
/// its own history; join them with append().
template <class Input, class Output>
class history {
public:
    using value_type = operation<Input, Output>;
    using const_iterator = std::vector<value_type>::const_iterator;

    /// Adds an operation that a client begins. Returns: its id, for complete() and fail().
    operation_id invoke(client_id client, Input input, steady_time at) {
        operations_.push_back({client, std::move(input), at});
        return operations_.size() - 1;
    }

    /// Records the answer of an operation. Requires: an operation without an outcome; `at` is not before its call.
    void complete(operation_id id, Output output, steady_time at) {
        end(id, outcome::completed, at);
        operations_[id].output = std::move(output);
    }

    /// Records that an operation did not happen and never will. Do not use it for a time-out. Requires: as complete().
    void fail(operation_id id, steady_time at) { end(id, outcome::failed, at); }

    /// Adds the operations of another history, with times of the same clock. Returns: the id of the first one here; the
    /// others follow.
    operation_id append(const history& other) {
        const operation_id first = operations_.size();
        operations_.insert(operations_.end(), other.begin(), other.end());
        return first;
    }

    /// Returns an operation. Requires: id < size().
    [[nodiscard]] const value_type& operator[](operation_id id) const {
        COTERIE_ASSERT(id < operations_.size());
        return operations_[id];
    }

    /// Returns the number of operations.
    [[nodiscard]] std::size_t size() const noexcept { return operations_.size(); }
    [[nodiscard]] bool empty() const noexcept { return operations_.empty(); }
    [[nodiscard]] const_iterator begin() const noexcept { return operations_.begin(); }
    [[nodiscard]] const_iterator end() const noexcept { return operations_.end(); }

    /// Reserves memory for this number of operations.
    void reserve(std::size_t operations) { operations_.reserve(operations); }

private:
    void end(operation_id id, outcome result, steady_time at) {
        COTERIE_ASSERT(id < operations_.size());
        value_type& op = operations_[id];
        COTERIE_ASSERT(op.result == outcome::unknown);
        COTERIE_ASSERT(at >= op.invoked);
        op.result = result;
        op.ended = at;
    }

    std::vector<value_type> operations_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
