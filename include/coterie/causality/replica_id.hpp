// SPDX-License-Identifier: BSL-1.0
#pragma once

// The name of a replica. A replica that lost its state must not go on under its old name. It would count its events
// from 1 again, and others would take the new events for old ones: a set would lose elements, and a counter would lose
// increments. So the name has two parts: the id of the machine, and an incarnation. generate_replica_id.hpp makes
// one that is new.
//
// Any other type that is regular, ordered and hashable also works: a std::string, or a uuid.
// Source: basho/riak_kv#679, where one reused actor id deleted unrelated data.

#include <array>
#include <bit>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/hashable.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// A type that can name replicas: a value with a total order and a std::hash.
template <class R>
concept replica_name = std::regular<R> && std::totally_ordered<R> && hashable<R>;

/// The default name of a replica: an id, and an incarnation. A regular type.
struct replica_id {
    std::uint64_t id = 0;
    std::uint64_t incarnation = 0;

    /// Returns the 16 bytes, big-endian. They sort as the names do.
    [[nodiscard]] constexpr std::array<std::byte, 16> bytes() const noexcept {
        std::array<std::byte, 16> out{};
        coterie::detail::store<std::endian::big>(id, out.data());
        coterie::detail::store<std::endian::big>(incarnation, out.data() + 8);
        return out;
    }

    /// Makes a name of its 16 bytes.
    [[nodiscard]] static constexpr replica_id from_bytes(
        std::span<const std::byte, 16> bytes) noexcept {
        return {coterie::detail::load<std::uint64_t, std::endian::big>(bytes.data()),
                coterie::detail::load<std::uint64_t, std::endian::big>(bytes.data() + 8)};
    }

    /// Appends "3.1" to a string.
    template <class Out>
    constexpr void append_to(Out& out) const {
        coterie::detail::append_decimal(out, id);
        out.append(".");
        coterie::detail::append_decimal(out, incarnation);
    }

    friend constexpr auto operator<=>(const replica_id&, const replica_id&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

template <>
struct std::hash<coterie::causality::replica_id> {
    static constexpr std::uint64_t wide(const coterie::causality::replica_id& r) noexcept {
        return coterie::detail::mix64(r.id +
                                      coterie::detail::mix64(r.incarnation + 0x9E3779B97F4A7C15U));
    }
    constexpr std::size_t operator()(const coterie::causality::replica_id& r) const noexcept {
        return static_cast<std::size_t>(wide(r));
    }
};
