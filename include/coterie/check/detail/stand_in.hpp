// SPDX-License-Identifier: BSL-1.0
#pragma once

// A search copies, hashes and compares a state at each step. The states of sets, queues and strings grow with the
// history, so a long history would cost quadratic time. A stand-in is the same model with a state that is cheap to copy.
// It is made for the calls of one object, and only takes those calls. It may have `decide()`, which needs no search.
//
// Only the exact types have a stand-in, because a model that derives from one may change its meaning.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include <coterie/check/independent.hpp>
#include <coterie/check/model.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

template <model M>
struct recorded_objects;

namespace detail {

/// An operation of the object. If its outcome is unknown, `output` is null and `ended` is the latest possible time.
template <class M>
struct object_call {
    const M::input* input;
    const M::output* output;
    steady_time invoked, ended;
};

/// The operations of an object, in the order of their history.
template <class M>
using object_calls = std::vector<object_call<M>>;

/// What `decide()` found. If the calls are not linearizable, `stuck` is the index of one that no order explains.
struct decision {
    std::optional<std::size_t> stuck;
};

template <class M>
struct stand_in {};

template <class M>
concept has_stand_in = model<stand_in<M>>;

/// A stand-in with `is_missing(s, input, output)`: whether a call is one of those that it takes to get from a state to
/// what a read gives. The order of these calls must not matter. `is_suspect(input)` ranks a call for the blame.
template <class S>
concept knows_missing =
    requires(const S& m, const S::state& s, const S::input& in, const S::output& out) {
        m.is_missing(s, in, out);
        m.is_suspect(in);
    };

/// Numbers values by their order. It points to them, and does not copy them.
template <class T>
class value_index {
public:
    void add(const T& x) { values_.push_back(&x); }

    /// Must be called after the last add().
    void finish() {
        std::sort(values_.begin(), values_.end(), is_less);
        const auto is_same = [](const T* a, const T* b) { return *a == *b; };
        values_.erase(std::unique(values_.begin(), values_.end(), is_same), values_.end());
    }

    [[nodiscard]] std::size_t size() const noexcept { return values_.size(); }

    /// Returns the number of a value, or size() if it was not added.
    [[nodiscard]] std::size_t of(const T& x) const {
        const auto at = std::lower_bound(values_.begin(), values_.end(), &x, is_less);
        if (at == values_.end() || !(**at == x)) return size();
        return static_cast<std::size_t>(at - values_.begin());
    }

private:
    static bool is_less(const T* a, const T* b) { return *a < *b; }

    std::vector<const T*> values_;
};

/// Finds the read that has this very output. Requires: the reads are in the order of their history, and one has it.
template <class Read, class Output>
const Read& read_with(const std::vector<Read>& reads, const Output& output) {
    return *std::partition_point(reads.begin(), reads.end(),
                                 [&](const Read& r) { return r.output < &output; });
}

template <class Key, has_stand_in M>
struct stand_in<independent<Key, M>> : independent<Key, stand_in<M>> {
    template <class Calls>
    stand_in(const independent<Key, M>& m, const Calls& calls)
        : independent<Key, stand_in<M>>{stand_in<M>(m.each, without_keys(calls))} {}

    [[nodiscard]] std::optional<decision> decide() const
        requires requires(const stand_in<M>& one) { one.decide(); }
    {
        return this->each.decide();
    }

    template <class State, class Input>
    [[nodiscard]] bool is_missing(const State& s, const Input& in, const M::output& out) const
        requires knows_missing<stand_in<M>>
    {
        return this->each.is_missing(s, in.call, out);
    }

    template <class Input>
    [[nodiscard]] std::optional<bool> is_suspect(const Input& in) const
        requires knows_missing<stand_in<M>>
    {
        return this->each.is_suspect(in.call);
    }

private:
    template <class Calls>
    static object_calls<M> without_keys(const Calls& calls) {
        object_calls<M> all;
        for (const auto& c : calls) all.push_back({&c.input->call, c.output, c.invoked, c.ended});
        return all;
    }
};

template <has_stand_in M>
struct stand_in<recorded_objects<M>> : stand_in<typename recorded_objects<M>::base> {
    using stand_in<typename recorded_objects<M>::base>::stand_in;
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
