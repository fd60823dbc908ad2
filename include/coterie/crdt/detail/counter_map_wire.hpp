// SPDX-License-Identifier: BSL-1.0
#pragma once

// The bytes of an or_map of g_counters or pn_counters, also through maps of maps. The layouts differ in what stands
// under a dot:
//
//   0.1.0       context, store               the whole counter
//   0.1.1       context, store               the counts of a share
//   version 2   80 00 02, context, store     the counts of a share; whether it carries a counter; that counter
//
// Both old layouts begin with a varint, and 80 00 is no varint. So no old bytes begin like new ones, and the old
// releases refuse new bytes. For the library's own headers.

#include <cstddef>
#include <cstdint>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/count_shares.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Reads the counts of a share.
template <shareable Counter>
count_share<Counter> decode_counts(reader& r) {
    count_share<Counter> share;
    for (std::uint64_t& n : share.counts) n = r.varint();
    return share;
}

/// Reads a counter, which a share then carries.
template <shareable Counter>
void decode_carried(reader& r, count_share<Counter>& share) {
    auto counter = codec<Counter>::decode(r);
    if (counter.has_value() && r.count_memory(1, sizeof(Counter) + sizeof(std::size_t)))
        share.carry(*std::move(counter));
}

/// Reads what 0.1.0 or 0.1.1 wrote under a dot of `updater`.
template <shareable Counter>
count_share<Counter> decode_old_share(reader& r, const typename Counter::replica_type& updater) {
    using search = coterie::detail::layout_search;
    if (search::layout(r) == wire_release::commit_ec43dc4) return decode_counts<Counter>(r);
    count_share<Counter> share;
    decode_carried(r, share);
    if (!share.carried.has_value()) return share;
    // An update nearly always counts something under the name of its replica.
    const auto sides = counter_access::tables(share.carried.read());
    if (sides.front()->at(updater) == 0 && sides.back()->at(updater) == 0) search::mark_unlikely(r);
    return share;
}

/// The codec of a map whose innermost values are `Counter`s.
template <class Map, shareable Counter>
struct counter_map_codec {
    static constexpr std::uint16_t marker = 0x0080;
    static constexpr std::uint8_t envelope_version = 2;

    /// Returns whether the next bytes name their version. It reads a copy of the reader.
    static constexpr bool has_version(reader r) noexcept {
        return r.fixed<std::uint16_t>() == marker;
    }

    static void encode(writer& w, const Map& map) {
        w.fixed(marker);
        w.version(envelope_version);
        encode_causal(w, map);
    }
    [[nodiscard]] static expected<Map, decode_error> decode(reader& r) {
        if (has_version(r)) {
            (void)r.fixed<std::uint16_t>();
            if (r.version(envelope_version) != envelope_version)
                r.fail(decode_errc::unsupported_version);
            return decode_causal<Map>(r);
        }
        for (coterie::detail::layout_search search(r);;) {
            auto map = decode_causal<Map>(r, &decode_old_share<Counter>);
            if (search.is_settled()) return map;
        }
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail

/// Each count as a varint; whether a counter is carried; that counter, which is not empty.
template <coterie::encodable Counter>
struct coterie::codec<coterie::crdt::detail::count_share<Counter>> {
    using share = crdt::detail::count_share<Counter>;

    static void encode(writer& w, const share& s) {
        for (const std::uint64_t n : s.counts) w.varint(n);
        w.boolean(s.carried.has_value());
        if (s.carried.has_value()) encode_to(w, s.carried.read());
    }
    [[nodiscard]] static expected<share, decode_error> decode(reader& r) {
        share s = crdt::detail::decode_counts<Counter>(r);
        if (r.boolean()) {
            crdt::detail::decode_carried(r, s);
            if (!s.carried.has_value()) r.fail(decode_errc::invalid_value);
        }
        return r.result(std::move(s));
    }
};
