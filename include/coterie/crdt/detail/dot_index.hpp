// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the entry of a map that holds a dot. A delta names the dots that it removes, but not their keys, so without
// this index the merge of a small delta would visit every key.

#include <algorithm>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/boxed.hpp>
#include <coterie/crdt/detail/dot_columns.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Maps dots to entries, once it is built. A copy is not built, because a copy of the map has other entries.
template <class Entry, causality::replica_name Replica>
class dot_index {
    using event = causality::dot<Replica>;

public:
    struct located_dot {
        event at;
        const Entry* under;
    };

    dot_index() = default;
    dot_index(const dot_index&) noexcept {}
    dot_index(dot_index&&) noexcept = default;
    dot_index& operator=(const dot_index& other) noexcept {
        if (this != &other) forget();
        return *this;
    }
    dot_index& operator=(dot_index&&) noexcept = default;
    ~dot_index() = default;

    [[nodiscard]] bool is_built() const noexcept { return entries_.has_value(); }
    void forget() noexcept { entries_ = {}; }

    void build(std::vector<located_dot> all) {
        // In this order each insertion appends, and moves no other dot.
        std::sort(all.begin(), all.end(),
                  [](const located_dot& a, const located_dot& b) { return a.at < b.at; });
        change building(*this);
        entries_ = columns(std::in_place);
        for (const located_dot& x : all) insert(x.at, *x.under);
        building.is_complete = true;
    }

    /// Returns the entry that holds a dot, or null. Requires: is_built().
    [[nodiscard]] const Entry* find(const event& d) const {
        const auto row = entries_->find(d);
        return row.has_value() ? entries_->value_of(*row) : nullptr;
    }
    /// Appends the dots of a context that the index has, in order. Requires: is_built().
    void collect(const causality::causal_context<Replica>& events,
                 std::vector<event>& alive) const {
        entries_->for_each_seen(events, [&](const event& d, const Entry*) { alive.push_back(d); });
    }

    /// Adds a dot, unless the index has it. Requires: is_built().
    void insert(const event& d, const Entry& under) {
        if (!entries_->find(d).has_value()) entries_->insert(d, &under);
    }
    /// Requires: is_built().
    void erase(const event& d) {
        if (const auto row = entries_->find(d)) entries_->erase(*row);
    }
    /// Erases the dots of a context that one entry holds. Requires: is_built().
    void erase(const causality::causal_context<Replica>& events, const Entry* under) {
        std::vector<event> alive;
        collect(events, alive);
        for (const event& d : alive) {
            if (find(d) == under) erase(d);
        }
    }

    /// Forgets the index if an exception interrupts a change. The copy of a replica's name may throw.
    struct change {
        explicit change(dot_index& changed) noexcept : index(changed) {}
        change(const change&) = delete;
        change& operator=(const change&) = delete;
        ~change() {
            if (!is_complete) index.forget();
        }

        dot_index& index;
        bool is_complete = false;
    };

private:
    // The columns are on the heap, because most maps are deltas, which have no index.
    using columns = coterie::detail::boxed<dot_columns<const Entry*, Replica>>;

    columns entries_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
