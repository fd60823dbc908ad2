// SPDX-License-Identifier: BSL-1.0
#pragma once

// Applies a user's function to any replicated value, and computes the delta of all that it did. Values over dots have
// an undo log and other containers have a journal, so both take time proportional to the change. Counters, registers
// and a user's own types are compared with a copy.

#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/change_function.hpp>
#include <coterie/crdt/detail/journal.hpp>  // IWYU pragma: export
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Compares a value with a copy. Unless `keep` is called, its end restores that copy.
template <class Value>
class rollback {
public:
    /// Whether the value has a transaction that another one would disturb. Copies do not disturb each other.
    [[nodiscard]] static bool is_open_on(const Value& /*value*/) noexcept { return false; }

    explicit rollback(Value& value) : value_(&value), before_(value) {}
    rollback(const rollback&) = delete;
    rollback& operator=(const rollback&) = delete;
    ~rollback() {
        if (!is_kept_) *value_ = std::move(before_);
    }

    /// Returns the delta of all that was done.
    [[nodiscard]] expected<Value, crdt_errc> finish() {
        // A replica only grows, so what was taken away comes back.
        if (!(before_ <= *value_)) value_->merge(before_);
        return value_->delta_since(before_);
    }

    void keep() noexcept { is_kept_ = true; }

private:
    Value* value_;
    Value before_;
    bool is_kept_ = false;
};

/// Chooses the class that tracks the changes of a type. Each has the interface of `rollback`.
template <class Value>
struct transaction_for {
    using type = rollback<Value>;
};
template <lendable Value>
struct transaction_for<Value> {
    using type = lending<Value>;
};
template <has_journal Value>
struct transaction_for<Value> {
    using type = journaling<Value>;
};

template <class Value>
using transaction = typename transaction_for<Value>::type;

/// Calls `f(value)` within the transaction of that value. Returns: the delta, or the error of f.
template <delta_lattice Value, class F>
[[nodiscard]] expected<Value, crdt_errc> apply_change(transaction<Value>& work, Value& value,
                                                      F& f) {
    if constexpr (lendable<Value>) {
        return work.call(f);
    } else {
        const auto merge = [&value](const Value& returned) { value.merge(returned); };
        if (const auto error = call_change(f, value, merge)) return unexpected(*error);
        return work.finish();
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
