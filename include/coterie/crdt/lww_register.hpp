// SPDX-License-Identifier: BSL-1.0
#pragma once

// A register where the last writer wins. The assignment with the largest timestamp stays. Equal timestamps are
// decided by the larger replica, then by the larger value. So all replicas decide alike.
//
//   crdt::lww_register<std::string> name;
//   name.assign(me, std::chrono::system_clock::now(), "Ann");
//   std::cout << name.value_or("nobody");
//
// An assignment beats the one that its register holds, whatever the clocks say. Of concurrent assignments all but one
// are lost without a notice. If that matters, take mv_register, which keeps them.
//
// `assign_at` takes a timestamp as it is, to import or replay writes. Any totally ordered type will do there, such as
// a Lamport timestamp or a sequence number of your own. A partially ordered timestamp, such as a vector_clock, does
// not compile. What has a NaN loses against all else, as a timestamp and in a tie of values.
// Source: Shapiro et al., INRIA RR-7506, 2011, section 3.2.1.

#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/assigns_whole.hpp>
#include <coterie/crdt/detail/next_timestamp.hpp>
#include <coterie/crdt/detail/total_order.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A register where the latest assignment wins.
///
/// A regular type; a lattice. It keeps the assignment with the largest (timestamp, replica, value). Complexity:
/// constant, plus comparing and copying values. Thread safety: only concurrent reads are safe.
template <register_value T, class Timestamp = causality::hybrid_timestamp,
          causality::replica_name Replica = causality::replica_id>
class lww_register {
    static_assert(detail::check_time_order<Timestamp>() && detail::check_order<Replica>());

public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::lww_register;

    /// Replaces the value. Returns: the delta.
    ///
    /// The timestamp is `now`, or the successor of the register's own if that is later. Only the largest timestamp has no
    /// successor, and only `assign_at` can store that.
    lww_register assign(const Replica& r, wall_time now, T v)
        requires detail::hybrid<Timestamp>
    {
        return write(r, next_timestamp(detail::timestamp_of(now)), std::move(v));
    }
    /// A given timestamp may lose against the value that the caller has just read, so that call has its own name.
    // clang-format off: compilers quote this line in their error
    lww_register assign(const Replica&, Timestamp, T) = delete;  // With hybrid timestamps, pass the wall time. Otherwise call assign_at.
    // clang-format on

    /// Assigns a value under a given timestamp, unless there is a later assignment. Returns: the delta, in any case.
    lww_register assign_at(const Replica& r, Timestamp timestamp, T v) {
        return write(r, std::move(timestamp), std::move(v));
    }

    /// Returns a timestamp with which `assign_at` replaces the value: `now`, or the successor of the register's own.
    /// For hybrid and integer timestamps.
    [[nodiscard]] Timestamp next_timestamp(Timestamp now) const noexcept
        requires detail::countable_timestamp<Timestamp>
    {
        return detail::next_timestamp(has_value() ? &held_timestamp() : nullptr, now);
    }

    /// Returns a copy of the value, or `fallback` before the first assignment. The first assignment wins over none,
    /// whatever its timestamp is.
    [[nodiscard]] T value_or(T fallback) const {
        if (has_value()) return held_value();
        return fallback;
    }
    /// A register may have no value.
    // clang-format off: compilers quote this line in their error
    const T* value() const = delete;  // Call value_or(fallback), or get_if() for a pointer.
    // clang-format on

    /// Returns whether there was an assignment.
    [[nodiscard]] constexpr bool has_value() const noexcept { return last_.has_value(); }

    /// Returns a pointer to the value, or null before the first assignment. It is valid until the register changes or ends.
    [[nodiscard]] const T* get_if() const& noexcept {
        return has_value() ? &held_value() : nullptr;
    }
    /// A pointer into a temporary would dangle.
    // clang-format off: compilers quote this line in their error
    const T* get_if() const&& = delete;  // Call value_or(fallback), or give the register a name.
    // clang-format on

    /// Returns the timestamp of the assignment, if there was one.
    [[nodiscard]] std::optional<Timestamp> assigned_at() const {
        if (!has_value()) return std::nullopt;
        return held_timestamp();
    }
    /// Returns the replica that made the assignment, if there was one.
    [[nodiscard]] std::optional<Replica> assigned_by() const {
        if (!has_value()) return std::nullopt;
        return held_writer();
    }

    /// Takes the later assignment of both states.
    void merge(const lww_register& other) {
        if (!is_before(other)) return;
        if constexpr (detail::assigns_whole<T> &&
                      std::is_nothrow_copy_assignable_v<std::tuple<Timestamp, Replica>>) {
            if (!last_.has_value()) return take_first(other);
            // The value is first, since only its assignment may throw.
            std::get<2>(*last_) = std::get<2>(*other.last_);
            std::get<1>(*last_) = std::get<1>(*other.last_);
            std::get<0>(*last_) = std::get<0>(*other.last_);
        } else {
            last_ = last_type(other.last_);
        }
    }

    /// Returns the smallest state that brings `other` up to date with this one: this state, or an empty one.
    [[nodiscard]] lww_register delta_since(const lww_register& other) const {
        return *this <= other ? lww_register() : *this;
    }

    /// Returns whether the assignment of `b` is that of `a`, or a later one.
    friend bool operator<=(const lww_register& a, const lww_register& b) { return !b.is_before(a); }
    friend constexpr bool operator==(const lww_register& a, const lww_register& b) {
        if (!a.last_.has_value() || !b.last_.has_value())
            return a.last_.has_value() == b.last_.has_value();
        return coterie::detail::is_same_value(a.held_timestamp(), b.held_timestamp()) &&
               a.held_writer() == b.held_writer() &&
               coterie::detail::is_same_value(a.held_value(), b.held_value());
    }

private:
    friend struct codec<lww_register>;

    using assignment = std::tuple<Timestamp, Replica, T>;
    using last_type = coterie::detail::held_or_none<assignment>;

    lww_register write(const Replica& r, Timestamp&& timestamp, T&& v) {
        lww_register delta;
        delta.last_ = last_type(std::in_place, std::move(timestamp), r, std::move(v));
        merge(delta);
        return delta;
    }

    /// These require a value.
    [[nodiscard]] constexpr const Timestamp& held_timestamp() const { return std::get<0>(*last_); }
    [[nodiscard]] constexpr const Replica& held_writer() const { return std::get<1>(*last_); }
    [[nodiscard]] constexpr const T& held_value() const { return std::get<2>(*last_); }

    [[nodiscard]] bool is_before(const lww_register& other) const {
        if (!last_.has_value() || !other.last_.has_value()) return other.last_.has_value();
        if (!coterie::detail::is_same_value(held_timestamp(), other.held_timestamp()))
            return coterie::detail::is_less_value(held_timestamp(), other.held_timestamp());
        return loses_at_same_time(other);
    }
    // Without these rare cases, a merge is small enough to be inlined.
    [[gnu::noinline]] void take_first(const lww_register& other) { last_ = last_type(other.last_); }
    [[nodiscard, gnu::noinline]] bool loses_at_same_time(const lww_register& other) const {
        if (!(held_writer() == other.held_writer())) return held_writer() < other.held_writer();
        return detail::loses_tie(held_value(), other.held_value());
    }

    last_type last_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

/// Encodes whether there is an assignment; then its timestamp, replica and value.
template <coterie::encodable_with_default T, coterie::encodable_with_default Timestamp,
          coterie::encodable Replica>
struct coterie::codec<coterie::crdt::lww_register<T, Timestamp, Replica>> {
    using value_type = crdt::lww_register<T, Timestamp, Replica>;

    static void encode(writer& w, const value_type& x) {
        w.boolean(x.last_.has_value());
        if (!x.last_.has_value()) return;
        encode_to(w, std::get<0>(*x.last_));
        encode_to(w, std::get<1>(*x.last_));
        encode_to(w, std::get<2>(*x.last_));
    }
    [[nodiscard]] static expected<value_type, decode_error> decode(reader& r) {
        value_type x;
        if (!r.boolean()) return r.result(std::move(x));
        auto timestamp = r.value<Timestamp>();
        auto replica = r.value<Replica>();
        auto v = r.value<T>();
        (void)r.count_memory(1, detail::held_bytes<typename value_type::assignment>);
        x.last_ = typename value_type::last_type(std::in_place, std::move(timestamp),
                                                 std::move(replica), std::move(v));
        return r.result(std::move(x));
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::lww_register<T...>>
    : printed_as<printed_shape::crdt_value> {};
