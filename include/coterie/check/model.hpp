// SPDX-License-Identifier: BSL-1.0
#pragma once

// A model says what each operation does when it runs alone. linearizable() judges a history by it.
//
//   struct counter {                                // a user's own
//       using state = int;
//       using input = int;                          // what to add
//       using output = int;                         // what add gave: the new sum
//       state initial() const { return 0; }
//       bool step(state& s, const input& x, const output* given) const {
//           s += x;
//           return given == nullptr || *given == s;
//       }
//   };
//
// Ready-made models: register_model.hpp (with compare-and-set), key_value_model.hpp, set_model.hpp,
// whole_set_model.hpp, queue_model.hpp, unordered_queue_model.hpp, counter_model.hpp, mutex_model.hpp, lock_model.hpp.
// independent.hpp makes a model of many objects, each with a key, from any of them.

#include <concepts>
#include <cstddef>
#include <optional>
#include <string>

#include <coterie/check/history.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

namespace detail {

template <class M>
concept has_own_hash = requires(const M& m, const M::state& s) {
    { m.hash(s) } -> std::convertible_to<std::size_t>;
};

template <class M>
concept has_own_bytes = requires(const M& m, const M::state& s) {
    { m.bytes(s) } -> std::convertible_to<std::size_t>;
};

template <class M>
concept has_text_at_first = requires(const M& m, const M::input& input) {
    { m.text_at_first(input) } -> std::same_as<std::string>;
};

template <class M>
concept has_hash = requires(const M::state& s) {
    { std::hash<typename M::state>()(s) } -> std::convertible_to<std::size_t>;
};

}  // namespace detail

/// A description of what each operation does when it runs alone.
///
/// `step(s, input, output)` returns whether the operation can take effect in state `s` and give `*output`. If so, it
/// makes `s` the state after the operation; otherwise `s` may be anything.
///
/// If the outcome is unknown, `output` is null. The state must then allow what some output that changes the state would
/// allow, and no more. If that depends on the output, the state must say what is unknown, as in lock_model.hpp. States
/// are regular, and hashable by std::hash or by the model's own `hash(s)`.
template <class M>
concept model = std::regular<typename M::state> &&
                requires(const M& m, M::state& s, const M::input& input, const M::output* output) {
                    { m.initial() } -> std::convertible_to<typename M::state>;
                    { m.step(s, input, output) } -> std::same_as<bool>;
                };

/// A model of many independent objects.
///
/// `key(input)` returns the object of an operation. State and step are those of one object, and each object is checked
/// by itself. Keys are ordered by <.
template <class M>
concept keyed_model = model<M> && requires(const M& m, const M::input& input) {
    { m.key(input) } -> std::totally_ordered;
};

/// A model that knows which operations never change a state.
///
/// `only_reads(input, output)` says so; `output` is null if it is unknown. The search does not try these operations in
/// every order, and is much faster.
template <class M>
concept reading_model =
    model<M> && requires(const M& m, const M::input& input, const M::output* output) {
        { m.only_reads(input, output) } -> std::same_as<bool>;
    };

/// A model whose states grow, and whose reads give all of the state.
///
/// Examples are appended text, a sum, a set. `only_adds(input)` returns whether an operation removes nothing.
/// `can_grow_to(s, input, output)` returns whether such operations can lead from `s` to a state in which the read gives
/// `output`. The search stops if a state has something that a read does not have.
template <class M>
concept growing_model =
    reading_model<M> &&
    requires(const M& m, const M::state& s, const M::input& input, const M::output& output) {
        { m.only_adds(input) } -> std::same_as<bool>;
        { m.can_grow_to(s, input, output) } -> std::same_as<bool>;
    };

/// A model that knows which operations of unknown outcome can matter.
///
/// `can_enable(input, other, output)` returns whether the operation can help to explain that `other` gave `output`, or,
/// if that is null, that `other` had an effect. The search leaves out operations that can enable none: an order that
/// has them must work without them as well.
template <class M>
concept enabling_model =
    model<M> && requires(const M& m, const M::input& input, const M::output* output) {
        { m.can_enable(input, input, output) } -> std::same_as<bool>;
    };

/// A model that knows which operations of unknown outcome can wait.
///
/// `can_wait(input)` returns whether the operation need not happen before one that it can enable is open. An order must
/// be able to do without it until then, whatever else happens.
template <class M>
concept waiting_model = enabling_model<M> && requires(const M& m, const M::input& input) {
    { m.can_wait(input) } -> std::same_as<bool>;
};

/// A model that can write its operations in reports.
///
/// `text(input, output)` returns "write 3", "read: 3", or "read: ?" if the outcome is unknown.
template <class M>
concept described_model =
    model<M> && requires(const M& m, const M::input& input, const M::output* output) {
        { m.text(input, output) } -> std::same_as<std::string>;
    };

/// The type of the histories that a model can judge.
template <class M>
using history_of = history<typename M::input, typename M::output>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
