// SPDX-License-Identifier: BSL-1.0
#pragma once

// Applies a user's function to any replicated value, and computes the delta of all that it did. Values over dots have
// an undo log and other containers have a journal, so both take time proportional to the change. Counters, registers
// and a user's own types are compared with a copy.

#include <expected>
#include <utility>

#include <coterie/crdt/detail/change_function.hpp>
#include <coterie/crdt/detail/journal.hpp>  // IWYU pragma: export
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline v0::crdt::detail {

/// Restores a value from a copy, unless the change succeeded.
template <class Value>
struct rollback {
    explicit rollback(Value& v) : value(&v), before(v) {}
    rollback(const rollback&) = delete;
    rollback& operator=(const rollback&) = delete;
    ~rollback() {
        if (value != nullptr) *value = std::move(before);
    }
    Value* value;
    Value before;
};

/// Calls `f(value)`. Returns: the delta, or the error of f. A value with a journal then keeps what f has changed.
template <delta_lattice Value, class F>
std::expected<Value, crdt_errc> apply_change(Value& value, F& f) {
    const auto call = [&] {
        return call_change(f, value, [&value](const Value& returned) { value.merge(returned); });
    };
    if constexpr (lendable<Value>) {
        lending<Value> work(value);
        auto delta = work.call(f);
        if (delta.has_value()) work.keep();
        return delta;
    } else if constexpr (has_journal<Value>) {
        journaling<Value> work(value);
        if (const auto error = call()) return std::unexpected(*error);
        return work.finish();
    } else {
        rollback<Value> work(value);
        if (const auto error = call()) return std::unexpected(*error);
        // A replica only grows, so what f took away comes back.
        if (!(work.before <= value)) value.merge(work.before);
        Value delta = value.delta_since(work.before);
        work.value = nullptr;
        return delta;
    }
}

}  // namespace coterie::inline v0::crdt::detail
