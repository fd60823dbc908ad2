// SPDX-License-Identifier: BSL-1.0
#pragma once

// The bytes of the elements of an or_set. For each replica there are the dots that are alive, as run_codec.hpp has
// them, and then the values in the order of the dots. For the library's own headers.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/block_mask.hpp>
#include <coterie/crdt/detail/dot_columns.hpp>
#include <coterie/crdt/detail/run_codec.hpp>
#include <coterie/crdt/detail/seen_of.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

template <class T, replica_name Replica>
void encode_columns(writer& w, const dot_columns<T, Replica>& columns) {
    std::uint64_t count = 0;
    columns.for_each_column([&count](std::span<const std::uint32_t>) { ++count; });
    w.varint(count);
    counter_runs runs;
    columns.for_each_column([&](std::span<const std::uint32_t> column) {
        runs.clear();
        for (const std::uint32_t ordinal : column) {
            const auto& b = columns.block_at(ordinal);
            b.dots.alive().for_each([&](std::size_t slot) {
                const std::uint64_t counter = counter_of(b.number, slot);
                if (!runs.empty() && runs.back().last + 1 == counter) {
                    ++runs.back().last;
                } else {
                    runs.push_back({counter, counter});
                }
            });
        }
        encode_to(w, columns.block_at(column.front()).replica);
        encode_runs(w, runs);
        for (const std::uint32_t ordinal : column) {
            columns.block_at(ordinal).dots.for_each([&w](std::size_t, const T& x) {
                if constexpr (coterie::detail::wire_word<T>) {
                    w.fixed(x);
                } else {
                    coterie::detail::encode_element<T>(w, x);
                }
            });
        }
    });
}

/// Checks the runs of a column, and counts the memory that its rows, its blocks and an index will take.
template <class T, replica_name Replica>
bool admit_column(reader& r, const counter_runs& runs, const seen_of<Replica>& seen,
                  bool is_first) {
    std::uint64_t rows = 0, blocks = 0, next_block = 0;
    for (const counter_run& run : runs) {
        if (!seen.includes(run.first, run.last)) r.fail(decode_errc::invalid_value);
        rows += run.last - run.first + 1;
        if (rows > r.remaining() && !coterie::detail::is_named_6e15778(r)) {
            r.fail(decode_errc::truncated);
        }
        if (rows > r.limits().max_elements) r.fail(decode_errc::limit_exceeded);
        if (!r.ok()) return false;
        const std::uint64_t last_block = block_number(run.last);
        blocks += last_block + 1 - std::max(block_number(run.first), next_block);
        next_block = last_block + 1;
    }
    if (is_first && blocks != 0) blocks -= 1;  // One block is inline.
    // While the array of blocks grows, the old one is still there.
    constexpr std::size_t a_block =
        3 * (sizeof(typename dot_columns<T, Replica>::block) + sizeof(std::uint32_t));
    return r.count_memory(static_cast<std::size_t>(rows), 2 * sizeof(T) + 28) &&
           r.count_memory(static_cast<std::size_t>(blocks), a_block);
}

template <class T>
[[COTERIE_DETAIL_ALWAYS_INLINE]] inline T decode_value(reader& r) {
    if constexpr (coterie::detail::wire_word<T>) {
        return r.fixed<T>();
    } else {
        const std::size_t begin = r.offset();
        T x = r.value<T>();
        if (r.offset() == begin) (void)coterie::detail::decode_no_bytes(r);
        return x;
    }
}

/// Reads rows into empty columns. Returns: r.ok(); after an error the columns must be discarded.
///
/// Errors: invalid_value for what is not in order, or not in the context; those of decode_runs.
template <class T, replica_name Replica>
bool decode_columns(reader& r, const causal_context<Replica>& context,
                    dot_columns<T, Replica>& columns) {
    std::optional<Replica> before;
    const std::size_t count = r.count(3);
    // Each column has a block. Only a few are reserved, since their memory is not counted yet.
    columns.reserve(std::min<std::size_t>(count, 8));
    for (std::size_t i = 0; i < count && r.ok(); ++i) {
        auto replica = r.value<Replica>();
        if (r.ok() && before.has_value() && !(*before < replica)) {
            r.fail(decode_errc::invalid_value);
        }
        counter_runs runs = decode_runs(r);
        if (!admit_column<T>(r, runs, seen_of<Replica>(context, replica), i == 0)) break;
        for (auto* run = runs.begin(); run != runs.end() && r.ok();) {
            const std::uint64_t number = block_number(run->first);
            const std::uint64_t last = counter_of(number, block_dots - 1);
            block_mask alive;
            for (; run != runs.end() && run->first <= last; ++run) {
                alive.set_range(slot_of(run->first), slot_of(std::min(run->last, last)));
                if (run->last > last) {  // The rest of the run is in the next block.
                    run->first = last + 1;
                    break;
                }
            }
            columns.append(replica, number, alive, [&r] { return decode_value<T>(r); });
        }
        before = std::move(replica);
    }
    return r.ok();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
