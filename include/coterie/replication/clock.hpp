// SPDX-License-Identifier: BSL-1.0
#pragma once

// The wall clock of a node of a replicated store: that of the machine, of a test, or of a simulated machine.

#include <concepts>
#include <type_traits>
#include <utility>

#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// A wall clock of any type. A reference to a clock stays a reference.
class any_wall_clock {
public:
    any_wall_clock() : any_wall_clock(system_clock()) {}
    template <class Clock>
        requires(!std::same_as<std::remove_cvref_t<Clock>, any_wall_clock> && wall_clock<Clock>)
    any_wall_clock(Clock&& clock)  // NOLINT(google-explicit-constructor): any clock is one
        : read_([clock = holder<Clock>{std::forward<Clock>(clock)}]() mutable {
              return wall_time(clock.it.now());
          }) {}

    /// As `wall_clock` asks.
    [[nodiscard]] wall_time now() { return read_(); }

private:
    template <class Clock>
    struct holder {
        Clock it;
    };

    callback<wall_time()> read_;
};

/// A hybrid logical clock on any wall clock.
using hybrid_clock = causality::hybrid_logical_clock<any_wall_clock>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
