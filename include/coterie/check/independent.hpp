// SPDX-License-Identifier: BSL-1.0
#pragma once

// A model of many objects of one kind, each with a key: registers, counters or queues. Each object is checked by
// itself, which is fast.
//
//   using registers = check::independent<std::string, check::register_model<int>>;
//   check::history_of<registers> h;
//   h.complete(h.invoke(0, {"x", {check::register_call::write, 3}}, t0), {}, t1);

#include <concepts>
#include <cstddef>
#include <string>
#include <utility>

#include <coterie/check/detail/text_of.hpp>
#include <coterie/check/model.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The input of a call to one of many objects: its key, and the call.
template <class Key, class Input>
struct independent_input {
    Key key{};
    Input call{};

    friend bool operator==(const independent_input&, const independent_input&) = default;
};

/// A model of many independent objects, each with a key.
///
/// M is the model of one object, and may have keys itself. Key: regular and ordered.
template <std::totally_ordered Key, model M>
struct independent {
    using state = M::state;
    using input = independent_input<Key, typename M::input>;
    using output = M::output;

    /// The model of each object.
    M each{};

    /// Returns the state of each object before the first operation.
    [[nodiscard]] state initial() const { return each.initial(); }

    /// Returns the key of the object that a call is on.
    [[nodiscard]] const Key& key(const input& in) const
        requires(!keyed_model<M>)
    {
        return in.key;
    }
    [[nodiscard]] auto key(const input& in) const
        requires keyed_model<M>
    {
        return std::pair<const Key&, decltype(each.key(in.call))>(in.key, each.key(in.call));
    }

    /// Applies a call to the state. Returns whether the call can give that output.
    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        return each.step(s, in.call, out);
    }

    /// Returns the hash of a state, for which there is no std::hash.
    [[nodiscard]] std::size_t hash(const state& s) const
        requires detail::has_own_hash<M>
    {
        return each.hash(s);
    }

    /// Returns whether a call with this output never changes a state.
    [[nodiscard]] bool only_reads(const input& in, const output* out) const
        requires reading_model<M>
    {
        return each.only_reads(in.call, out);
    }

    /// Returns whether a call removes nothing.
    [[nodiscard]] bool only_adds(const input& in) const
        requires growing_model<M>
    {
        return each.only_adds(in.call);
    }

    /// Returns whether calls that remove nothing can lead from this state to what a read gives.
    [[nodiscard]] bool can_grow_to(const state& s, const input& in, const output& out) const
        requires growing_model<M>
    {
        return each.can_grow_to(s, in.call, out);
    }

    /// Returns whether a call of unknown outcome can help to explain the output of another one.
    [[nodiscard]] bool can_enable(const input& in, const input& other, const output* out) const
        requires enabling_model<M>
    {
        return each.can_enable(in.call, other.call, out);
    }

    /// Returns whether a call of unknown outcome can wait until a call that it can enable is open.
    [[nodiscard]] bool can_wait(const input& in) const
        requires waiting_model<M>
    {
        return each.can_wait(in.call);
    }

    /// Returns the heap memory of a state in bytes, if M can tell it.
    [[nodiscard]] std::size_t bytes(const state& s) const
        requires detail::has_own_bytes<M>
    {
        return each.bytes(s);
    }

    /// Says what the object held at first, if M can say it.
    [[nodiscard]] std::string text_at_first(const input& in) const
        requires detail::has_text_at_first<M>
    {
        return each.text_at_first(in.call);
    }

    /// Returns the text of a call for a report.
    [[nodiscard]] std::string text(const input& in, const output* out) const
        requires described_model<M>
    {
        return detail::text_of(in.key) + ": " + each.text(in.call, out);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
