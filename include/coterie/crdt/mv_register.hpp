// SPDX-License-Identifier: BSL-1.0
#pragma once

// A register that keeps all concurrent assignments. An assignment replaces the values that its replica has seen.
// Assignments that do not know of each other stand side by side, until one that has seen them replaces them.
//
//   crdt::mv_register<std::string> title;
//   title.assign(me, "Draft");
//   title.merge(theirs);
//   if (title.size() > 1) ...                 // somebody has to choose
//
// Guarantees: no assignment is lost unless a later one has seen it. Costs: a value for each concurrent writer. If one
// of them is enough, take lww_register.
// Source: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", SOSP 2007, section 4.4.

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A register that keeps all concurrent assignments.
///
/// A regular type; a lattice. Complexity: assign and clear linear in what they replace. The merge of a small delta is
/// logarithmic in the number of concurrent assignments; if it names a new replica, it also costs an insertion into
/// causal_context. Thread safety: only concurrent reads are safe.
template <register_value T, causality::replica_name Replica = causality::replica_id>
class mv_register
    : public detail::causal_value<mv_register<T, Replica>,
                                  detail::dot_values<T, Replica, detail::sorted_rows>, Replica> {
public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::mv_register;

    /// Replaces all values that were seen here by one. Returns: the delta. Errors: dots_exhausted.
    expected<mv_register, crdt_errc> assign(const Replica& r, T v) {
        const auto event = this->next_event(r);
        if (!event.has_value()) return unexpected(event.error());
        mv_register delta;
        // The copies that may throw are before all changes.
        delta.state_.store().insert(*event, v);
        detail::held<T>&& own = std::move(v);
        delta.state_.context = this->dots_of(this->state_.store());
        delta.state_.context.insert(*event);
        this->take_all();
        this->state_.store().insert(*event, std::move(own));
        this->know(*event);
        return delta;
    }

    /// Removes all values that were seen here. Returns: the delta.
    mv_register clear(const Replica& /*r*/) {
        mv_register delta;
        delta.state_.context = this->dots_of(this->state_.store());
        this->take_all();
        return delta;
    }

    /// Returns the values, sorted. Equal ones are there once.
    [[nodiscard]] std::vector<T> values() const {
        std::vector<T> all;
        for (const auto& e : this->state_.store().entries()) all.push_back(e.value());
        std::sort(all.begin(), all.end(), detail::is_less_value<T>);
        all.erase(std::unique(all.begin(), all.end(), detail::is_same_value<T>), all.end());
        return all;
    }

    /// Returns the number of concurrent assignments. Their values may be equal.
    [[nodiscard]] std::size_t size() const noexcept {
        return this->state_.store().entries().size();
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::mv_register<T...>>
    : printed_as<printed_shape::crdt_values> {};
