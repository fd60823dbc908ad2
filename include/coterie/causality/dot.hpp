// SPDX-License-Identifier: BSL-1.0
#pragma once

// A dot: the name of one event, which is the n-th event of a replica.
//
// Source: Preguiça, Baquero, Almeida, Fonte and Gonçalves, "Dotted Version Vectors", arXiv:1011.5808.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <coterie/causality/error.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// The name of one event: the `counter`-th event of `replica`. Counters start at 1.
template <replica_name Replica = replica_id>
struct dot {
    Replica replica{};
    std::uint64_t counter = 0;

    /// Appends "3.1:17" to a string.
    template <class Out>
    constexpr void append_to(Out& out) const
        requires text_form<Replica>
    {
        with_text(replica, [&out](auto text) { out.append(text); });
        out.append(":");
        coterie::detail::append_decimal(out, counter);
    }

    [[COTERIE_DETAIL_ALWAYS_INLINE]] friend auto operator<=>(const dot&, const dot&) = default;
    friend bool operator==(const dot&, const dot&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

template <class Replica>
struct std::hash<coterie::causality::dot<Replica>> {
    constexpr std::size_t operator()(const coterie::causality::dot<Replica>& d) const noexcept {
        return static_cast<std::size_t>(coterie::detail::mix64(std::hash<Replica>()(d.replica) +
                                                               coterie::detail::mix64(d.counter)));
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class Replica>
struct coterie::detail::printer<coterie::causality::dot<Replica>> {
    static void write(can_print<Replica> auto& out, const causality::dot<Replica>& x) {
        out(x.replica, ":", x.counter);
    }
};
