// SPDX-License-Identifier: BSL-1.0
#pragma once

// The time of a Lamport clock with the name of its replica. The name makes the timestamp unique and the order total.
// Source: Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 21(7), 1978.

#include <compare>
#include <cstdint>
#include <utility>

#include <coterie/core/detail/printer.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// A unique timestamp: the time of a Lamport clock and the replica's name.
///
/// The order of timestamps is total and respects causality. Requires: replicas with different names, each with one
/// clock.
template <class Replica>
struct lamport_timestamp {
    std::uint64_t time = 0;
    Replica replica{};

    friend auto operator<=>(const lamport_timestamp&, const lamport_timestamp&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

/// The time as a varint, then the replica.
template <coterie::encodable Replica>
struct coterie::codec<coterie::causality::lamport_timestamp<Replica>> {
    using value_type = causality::lamport_timestamp<Replica>;

    static void encode(writer& w, const value_type& x) {
        w.varint(x.time);
        encode_to(w, x.replica);
    }
    [[nodiscard]] static expected<value_type, decode_error> decode(reader& r) {
        value_type x;
        x.time = r.varint();
        x.replica = r.value<Replica>();
        return r.result(std::move(x));
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class Replica>
struct coterie::detail::printer<coterie::causality::lamport_timestamp<Replica>> {
    static void write(can_print<Replica> auto& out,
                      const causality::lamport_timestamp<Replica>& x) {
        out(x.time, "@", x.replica);
    }
};
