// SPDX-License-Identifier: BSL-1.0
#pragma once

// The permits that one attempt holds of the gates of a pipeline. For the library's own headers.

#include <cstddef>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/gate_outcome.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

template <class... Gates>
consteval bool are_in_order() {
    [[maybe_unused]] int last = -1;
    return ((std::exchange(last, static_cast<int>(Gates::kind)) < static_cast<int>(Gates::kind)) &&
            ...);
}

/// Whether a gate cannot undo what it gives, and so is asked after those that can.
template <class Gate>
consteval bool is_asked_last() {
    if constexpr (requires { requires Gate::is_asked_last; }) return true;
    return false;
}

/// An attempt's way through the gates: in by their order, but for those that are asked last; out by the opposite one.
///
/// `Held` is the tuple of the gates, or a reference to it.
template <class Held, class Tuple = std::remove_cvref_t<Held>>
class passage;

template <class Held, class... Gates>
class passage<Held, std::tuple<Gates...>> {
public:
    static constexpr bool has_gates = sizeof...(Gates) > 0;

    explicit constexpr passage(Held gates) : gates_(std::forward<Held>(gates)) {}

    /// Asks the gates. Returns: the gate that refused, if one did. Those before it wait for `leave`.
    constexpr std::optional<gate_kind> try_enter(steady_time now, auto& random) {
        if (const auto refused_by = enter<0, false>(now, random)) return refused_by;
        return enter<0, true>(now, random);
    }

    /// Gives all permits back.
    constexpr void leave(steady_time now, gate_outcome o) {
        give_back([&](const auto& gate, auto& permit) { gate.leave(permit, now, o); });
    }

    /// Gives all permits back, for an attempt that was cancelled before its deadline.
    constexpr void cancel(steady_time now) {
        give_back([&](const auto& gate, auto& permit) {
            if constexpr (requires { gate.cancel(permit, now); }) {
                gate.cancel(permit, now);
            } else {
                gate.leave(permit, now, gate_outcome::nothing);
            }
        });
    }

private:
    template <class Gate>
    using permit_of =
        decltype(std::declval<const Gate&>().try_enter(steady_time{}, std::declval<rng&>()));

    template <std::size_t I, bool IsLast>
    constexpr std::optional<gate_kind> enter([[maybe_unused]] steady_time now, auto& random) {
        if constexpr (I == sizeof...(Gates)) {
            return std::nullopt;
        } else {
            using gate_type = std::tuple_element_t<I, std::tuple<Gates...>>;
            if constexpr (is_asked_last<gate_type>() == IsLast) {
                std::get<I>(permits_) = std::get<I>(std::as_const(gates_)).try_enter(now, random);
                if (!std::get<I>(permits_)) return gate_type::kind;
            }
            return enter<I + 1, IsLast>(now, random);
        }
    }

    template <std::size_t Count = sizeof...(Gates)>
    constexpr void give_back(const auto& give) {
        if constexpr (Count > 0) {
            auto permit = std::exchange(std::get<Count - 1>(permits_), {});
            if (permit) give(std::get<Count - 1>(gates_), *permit);
            give_back<Count - 1>(give);
        }
    }

    Held gates_;
    std::tuple<permit_of<Gates>...> permits_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
