// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages by which two replicas find where they differ (replication/range_reconciler.hpp). One asks, and the other
// one answers and remembers nothing. Questions and answers are records about cells: ranges of positions that share
// their first bits.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/item_position.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// A question or an answer of a reconciliation. It is kept as the bytes that go to the network.
struct reconcile_message {
    bool is_answer = false;
    std::uint64_t number = 0;  ///< of the question; its answer repeats it
    // Of a question:
    std::uint64_t cluster = 0;  ///< a hash that only nodes of the same secret and size of ids share
    std::uint64_t first = 0;    ///< the first token that counts
    std::uint64_t last = 0;     ///< and the last one
    // Of an answer:
    /// The number of records of the question that are answered. The others did not fit.
    std::uint64_t done = 0;

    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::vector<std::byte> records{};

    friend bool operator==(const reconcile_message&, const reconcile_message&) = default;
};

namespace detail {

/// What a record says of a cell.
enum class record_kind : std::uint8_t {
    sums,  ///< the sums of this cell and of those after it. In a question: describe those that differ
    hashes,  ///< the last bytes of the hashes of all items, and their whole sum
    items,   ///< items that the other one may lack
    wanted,  ///< question: send the items with these hashes
    exact,   ///< question: send whole hashes
};

/// A record of a message; a view.
struct reconcile_record {
    /// Cells of one record of sums.
    static constexpr std::uint64_t max_sums = 64;
    /// Hashes of one record.
    static constexpr std::uint64_t max_hashes = 512;

    record_kind kind = record_kind::sums;
    unsigned width = 8;  ///< of a value, in bytes
    position_cell cell{};
    std::uint64_t count = 0;  ///< of values
    std::uint64_t sum = 0;    ///< with hashes: that of all items of the cell
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::span<const std::byte> values{};

    /// The last position that it speaks of.
    [[nodiscard]] item_position last() const noexcept {
        return kind == record_kind::sums ? cell.after(count - 1).last() : cell.last();
    }
    /// A sum or a hash.
    [[nodiscard]] std::uint64_t value(std::uint64_t i) const noexcept {
        const std::byte* const at = values.data() + i * width;
        if (width == 8) return coterie::detail::load<std::uint64_t, std::endian::little>(at);
        if (width == 4) return coterie::detail::load<std::uint32_t, std::endian::little>(at);
        std::uint64_t x = 0;
        for (unsigned b = width; b > 0; --b) x = x << 8 | std::to_integer<std::uint64_t>(at[b - 1]);
        return x;
    }
    /// Appends all but the values.
    void write_head(writer& w) const {
        w.fixed(static_cast<std::uint8_t>(static_cast<unsigned>(kind) | (width - 1) << 3));
        w.fixed(static_cast<std::uint8_t>(cell.depth));
        std::array<std::byte, 16> first{};
        coterie::detail::store<std::endian::big>(cell.first.token, first.data());
        coterie::detail::store<std::endian::big>(cell.first.hash, first.data() + 8);
        w.raw(std::span(first).first((cell.depth + 7) / 8));
        if (kind != record_kind::exact) w.varint(count);
        if (kind == record_kind::hashes) w.fixed(sum);
    }
    /// Reads one. Errors: those of the reader; invalid_value.
    [[nodiscard]] static reconcile_record read(reader& r, std::size_t item_size) {
        reconcile_record x;
        const unsigned tag = r.fixed<std::uint8_t>();
        x.kind = static_cast<record_kind>(tag & 7);
        x.width = (tag >> 3) + 1;
        x.cell.depth = r.fixed<std::uint8_t>();
        if (x.kind > record_kind::exact || x.width > 8 || x.cell.depth > position_cell::max_depth)
            (void)r.fail(decode_errc::invalid_value);
        if (!r.ok()) return x;
        std::array<std::byte, 16> first{};
        std::ranges::copy(r.raw((x.cell.depth + 7) / 8), first.begin());
        x.cell.first = {coterie::detail::load<std::uint64_t, std::endian::big>(first.data()),
                        coterie::detail::load<std::uint64_t, std::endian::big>(first.data() + 8)};
        if (position_cell::of(x.cell.first, x.cell.depth) != x.cell)
            (void)r.fail(decode_errc::invalid_value);
        if (x.kind == record_kind::exact) return x;
        x.count = r.count(x.kind == record_kind::items ? item_size : x.width);
        if (x.kind == record_kind::sums && !x.is_run()) (void)r.fail(decode_errc::invalid_value);
        if (x.kind != record_kind::items && x.count > max_hashes)
            (void)r.fail(decode_errc::limit_exceeded);
        if (x.kind == record_kind::hashes) x.sum = r.fixed<std::uint64_t>();
        x.values = r.raw(static_cast<std::size_t>(x.count) *
                         (x.kind == record_kind::items ? item_size : x.width));
        return x;
    }

private:
    /// Whether so many cells follow each other.
    [[nodiscard]] bool is_run() const noexcept {
        const std::uint64_t steps = count - 1;
        return count > 0 && count <= max_sums && width == 8 &&
               (cell.depth > 6 || steps >> cell.depth == 0) &&
               cell.after(steps).first >= cell.first;
    }
};

/// Calls `f(const reconcile_record&)` for each record, until it returns false. Returns: whether all were right, of cells in their order, and f
/// was content.
template <class F>
[[nodiscard]] bool for_each_record(const std::vector<std::byte>& records, std::size_t item_size,
                                   F&& f) {
    reader r(records);
    item_position end{};
    for (bool is_first = true; r.remaining() > 0; is_first = false) {
        const reconcile_record x = reconcile_record::read(r, item_size);
        if (!r.ok() || (!is_first && x.cell.first <= end) || !f(x)) return false;
        end = x.last();
    }
    return true;
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

// --- details ---------------------------------------------------------------------------------------

template <>
struct coterie::codec<coterie::replication::reconcile_message> {
    using message = replication::reconcile_message;

    static void encode(writer& w, const message& m) {
        w.boolean(m.is_answer);
        w.fixed(m.number);
        if (m.is_answer) {
            w.varint(m.done);
        } else {
            w.fixed(m.cluster);
            w.fixed(m.first);
            w.fixed(m.last);
        }
        w.bytes(m.records);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r) {
        message m{.is_answer = r.boolean(), .number = r.fixed<std::uint64_t>()};
        if (m.is_answer) {
            m.done = r.varint();
        } else {
            m.cluster = r.fixed<std::uint64_t>();
            m.first = r.fixed<std::uint64_t>();
            m.last = r.fixed<std::uint64_t>();
        }
        const auto records = r.bytes();
        if (!r.count_memory(records.size(), 1)) return unexpected(r.error());
        m.records.assign(records.begin(), records.end());
        return r.result(std::move(m));
    }
};
