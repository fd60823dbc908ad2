// SPDX-License-Identifier: BSL-1.0
#pragma once

// A value of a replicated store of which only the latest write stays. It is cheap, but loses writes: of two writes at
// the same time only one stays, and nobody is told. If clocks disagree, a later write may lose to an earlier one.

#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// A value of a key of which only the latest write stays. An update is a new value, or nothing to delete the key.
///
/// It satisfies `replicated_value`.
template <crdt::register_value T>
class last_writer_wins {
public:
    using update = std::optional<T>;
    static constexpr bool needs_state = false;

    /// Returns a copy of the value, or `fallback` if there is none.
    [[nodiscard]] T value_or(T fallback) const {
        if (const T* const found = get_if()) return *found;
        return fallback;
    }
    /// A key may have no value.
    // clang-format off: compilers quote this line in their error
    const T* value() const = delete;  // Call value_or(fallback), or get_if() for a pointer.
    // clang-format on

    /// Returns whether the key was written, and not deleted since.
    [[nodiscard]] bool has_value() const noexcept { return get_if() != nullptr; }

    /// Returns a pointer to the value, or null if there is none. It is valid until this object changes or ends.
    [[nodiscard]] const T* get_if() const& noexcept {
        const std::optional<T>* const last = last_.get_if();
        return last != nullptr && last->has_value() ? &**last : nullptr;
    }
    /// A pointer into a temporary would dangle.
    // clang-format off: compilers quote this line in their error
    const T* get_if() const&& = delete;  // Call value_or(fallback), or give the result a name.
    // clang-format on

    /// As `replicated_value` asks.
    std::optional<last_writer_wins> apply(const update& u, const write_stamp& s) {
        last_writer_wins delta;
        delta.last_ = last_.assign_at(s.writer, s.time, u);
        return delta;
    }
    void merge(const last_writer_wins& other) { last_.merge(other.last_); }
    [[nodiscard]] bool is_deleted() const noexcept { return last_.has_value() && !has_value(); }
    [[nodiscard]] causality::hybrid_timestamp changed() const noexcept {
        return last_.assigned_at().value_or(causality::hybrid_timestamp());
    }
    /// The same. No two writes have the same stamp, so its hash is enough.
    [[nodiscard]] std::uint64_t fingerprint(const hash_key& key) const noexcept {
        return last_.has_value() ? hash_of(key, *last_.assigned_at(), *last_.assigned_by()) : 0;
    }

    friend bool operator<=(const last_writer_wins& a, const last_writer_wins& b) {
        return a.last_ <= b.last_;
    }
    friend bool operator==(const last_writer_wins&, const last_writer_wins&) = default;

private:
    friend struct codec<last_writer_wins>;

    crdt::lww_register<std::optional<T>> last_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

/// Its register.
template <coterie::encodable_with_default T>
struct coterie::codec<coterie::replication::last_writer_wins<T>> {
    using value_type = replication::last_writer_wins<T>;

    static void encode(writer& w, const value_type& x) { encode_to(w, x.last_); }
    [[nodiscard]] static expected<value_type, decode_error> decode(reader& r) {
        value_type x;
        x.last_ = r.value<crdt::lww_register<std::optional<T>>>();
        return r.result(std::move(x));
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::replication::last_writer_wins<T...>>
    : printed_as<printed_shape::crdt_value> {};
