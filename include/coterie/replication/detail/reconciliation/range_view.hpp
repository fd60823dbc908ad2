// SPDX-License-Identifier: BSL-1.0
#pragma once

// The items of a replica in a range of tokens, cell by cell, and its answers to questions about them.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/fingerprint.hpp>
#include <coterie/replication/fingerprint_tree.hpp>
#include <coterie/replication/item_position.hpp>
#include <coterie/replication/reconcile_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// The largest number of items that are named one by one.
inline constexpr std::uint64_t max_listed = 128;
/// The number of items in a cell at which cells are not divided further.
inline constexpr std::uint64_t items_in_cell = 64;

/// Returns how often to halve a cell with this number of items, so that the parts are small.
[[nodiscard]] constexpr unsigned halvings_of(std::uint64_t items) noexcept {
    return static_cast<unsigned>(std::bit_width(items / items_in_cell));
}

/// The last bytes of a hash.
[[nodiscard]] constexpr std::uint64_t last_bytes(std::uint64_t hash, unsigned width) noexcept {
    return width == 8 ? hash : hash & ((std::uint64_t{1} << 8 * width) - 1);
}

/// Appends the last bytes of a hash.
inline void write_hash(writer& w, std::uint64_t hash, unsigned width) {
    std::byte bytes[8];
    coterie::detail::store<std::endian::little>(hash, bytes);
    w.raw(std::span(bytes).first(width));
}

/// The part of a tree that lies between two tokens.
template <std::size_t IdSize>
class range_view {
public:
    using tree = fingerprint_tree<IdSize>;
    using item = reconciled_item<IdSize>;

    /// Requires: first <= last; the tree outlives the view and does not change.
    range_view(const tree& items, std::uint64_t first, std::uint64_t last) noexcept
        : tree_(&items),
          first_(first),
          last_(last),
          before_(items.before({first, 0})),
          until_(before_) {
        until_ += items.summary(first, last);
    }

    /// All that it has.
    [[nodiscard]] fingerprint total() const noexcept { return until_ - before_; }
    /// What it has in a cell.
    [[nodiscard]] fingerprint of(const position_cell& cell) const noexcept {
        typename tree::finger f;
        const fingerprint begin = before(cell.first, f);
        return end_of(cell, f) - begin;
    }
    /// Calls `f(cell, fingerprint)` for a cell and those after it.
    template <class F>
    void for_each_cell(position_cell cell, std::uint64_t count, F&& f) const {
        typename tree::finger finger;
        fingerprint begin = before(cell.first, finger);
        for (std::uint64_t i = 0; i < count; ++i, cell = cell.after(1)) {
            const fingerprint end = end_of(cell, finger);
            f(cell, end - begin);
            begin = end;
        }
    }
    /// Calls `f(position, item)` for the items of a cell, until it returns false.
    template <class F>
    void for_each_item(const position_cell& cell, F&& f) const {
        tree_->for_each(std::max(cell.first, {first_, 0}),
                        std::min(cell.last(), {last_, std::numeric_limits<std::uint64_t>::max()}),
                        f);
    }
    /// Whether there is an item at a position.
    [[nodiscard]] bool has(const item_position& p) const {
        bool found = false;
        tree_->for_each(p, p, [&](const item_position&, const item&) { return found = true; });
        return found;
    }
    [[nodiscard]] const tree& items() const noexcept { return *tree_; }

    /// Appends the sums of adjacent cells.
    void write_sums(writer& w, const position_cell& cell, std::uint64_t count) const {
        reconcile_record{.kind = record_kind::sums, .cell = cell, .count = count}.write_head(w);
        for_each_cell(cell, count,
                      [&](const position_cell&, const fingerprint& f) { w.fixed(f.sum); });
    }
    /// Appends the answer to a record of a question. Each answer is small, but for that to sums: it takes up to 5,000
    /// bytes and IdSize * max_listed for each of them.
    void answer(writer& w, const reconcile_record& asked, unsigned hash_bytes) const;

private:
    [[nodiscard]] fingerprint before(const item_position& p,
                                     typename tree::finger& f) const noexcept {
        if (p.token < first_) return before_;
        return p.token > last_ ? until_ : tree_->before(p, f);
    }
    [[nodiscard]] fingerprint end_of(const position_cell& cell,
                                     typename tree::finger& f) const noexcept {
        const item_position next = cell.after(1).first;
        return next <= cell.first ? until_ : before(next, f);
    }

    void write_hashes(writer& w, const position_cell& cell, const fingerprint& here,
                      unsigned width) const {
        reconcile_record{.kind = record_kind::hashes,
                         .width = width,
                         .cell = cell,
                         .count = here.count,
                         .sum = here.sum}
            .write_head(w);
        for_each_item(cell, [&](const item_position& p, const item&) {
            write_hash(w, p.hash, width);
            return true;
        });
    }
    /// Appends those items that `is_wanted` chooses by their hash.
    template <class F>
    void write_items(writer& w, const position_cell& cell, F&& is_wanted) const {
        std::vector<item> chosen;
        for_each_item(cell, [&](const item_position& p, const item& x) {
            if (is_wanted(p.hash)) chosen.push_back(x);
            return true;
        });
        reconcile_record{.kind = record_kind::items, .cell = cell, .count = chosen.size()}
            .write_head(w);
        for (const item& x : chosen) {
            w.fixed(x.token);
            w.raw(x.id);
        }
    }
    /// Says what is here to somebody who has something else.
    void describe(writer& w, const position_cell& cell, const fingerprint& here, bool has_nothing,
                  unsigned hash_bytes) const {
        if (here.count > max_listed) {
            // The other one parts what it gets again, unless it has nothing.
            const unsigned left = halvings_of(here.count);
            const unsigned halvings = std::min(
                {has_nothing ? left : (left + 1) / 2, 6U, position_cell::max_depth - cell.depth});
            write_sums(w, {cell.first, cell.depth + halvings}, std::uint64_t{1} << halvings);
        } else if (has_nothing) {
            write_items(w, cell, [](std::uint64_t) { return true; });
        } else {
            write_hashes(w, cell, here, hash_bytes);
        }
    }

    const tree* tree_;
    std::uint64_t first_;
    std::uint64_t last_;
    fingerprint before_;
    fingerprint until_;
};

template <std::size_t IdSize>
void range_view<IdSize>::answer(writer& w, const reconcile_record& asked,
                                unsigned hash_bytes) const {
    if (asked.kind == record_kind::sums) {
        std::uint64_t i = 0;
        for_each_cell(asked.cell, asked.count,
                      [&](const position_cell& cell, const fingerprint& here) {
                          const std::uint64_t sum = asked.value(i++);
                          if (sum != here.sum) describe(w, cell, here, sum == 0, hash_bytes);
                      });
        return;
    }
    const fingerprint here = of(asked.cell);
    // It has grown since it was described.
    if (here.count > reconcile_record::max_hashes)
        return describe(w, asked.cell, here, false, hash_bytes);
    if (asked.kind == record_kind::exact) {
        write_hashes(w, asked.cell, here, 8);
    } else {
        write_items(w, asked.cell, [&](std::uint64_t hash) {
            for (std::uint64_t i = 0; i < asked.count; ++i)
                if (asked.value(i) == last_bytes(hash, asked.width)) return true;
            return false;
        });
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
