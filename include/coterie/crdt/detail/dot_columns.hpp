// SPDX-License-Identifier: BSL-1.0
#pragma once

// Values by dot, in columns: the dots of a replica are a column, and a column is cut into blocks of 512. So
// states are merged as bitmaps are. Of a word of 64 dots
//
//   removed = mine alive & theirs seen & ~theirs alive
//   added   = theirs alive & ~mine seen
//
// and what is alive in both is never looked at by value. Where a value is, its row, stays true while others
// come and go. One value needs no allocation. Look-up by value is a scan: see dot_table.hpp. For the library's own
// headers.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/content_count.hpp>
#include <coterie/core/detail/count_leading.hpp>
#include <coterie/core/detail/same_key.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/crdt/detail/block_mask.hpp>
#include <coterie/crdt/detail/dot_block.hpp>
#include <coterie/crdt/detail/seen_of.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

using causality::causal_context;
using causality::dot;
using causality::dot_range;
using causality::replica_name;
using coterie::detail::is_same_key;

/// Values by dot. A regular type: equal where the same dots have equal values.
template <class T, replica_name Replica>
class dot_columns {
public:
    /// Where a value is: the ordinal of its block, times 512, and its slot.
    using row = std::uint64_t;

    /// The values of 512 dots of a replica.
    struct block {
        block(const Replica& r, std::uint64_t n) : number(n), replica(r) {}

        [[nodiscard]] dot<Replica> dot_at(std::size_t slot) const {
            return {replica, counter_of(number, slot)};
        }

        std::uint64_t number;  // of a free block: the next one in free_
        dot_block<T> dots;
        Replica replica;
    };
    /// The ordinals of the blocks of one replica, in the order of their numbers.
    using column = std::span<const std::uint32_t>;
    /// Some rows of one block.
    struct block_rows {
        std::uint32_t ordinal;
        block_mask chosen;
    };
    using selection = coterie::detail::small_vector<block_rows, 2>;

    /// Rows, one for each dot.
    [[nodiscard]] std::size_t rows() const noexcept { return rows_; }

    /// The row of a dot, or nothing.
    [[nodiscard]] std::optional<row> find(const dot<Replica>& d) const {
        const std::uint32_t* const ordinal = find_block(d.replica, block_number(d.counter));
        const std::size_t slot = slot_of(d.counter);
        if (ordinal == nullptr || !blocks_[*ordinal].dots.alive().test(slot)) return std::nullopt;
        return row_at(*ordinal, slot);
    }

    /// The value of a row. Requires: there is one.
    [[nodiscard]] const T& value_of(row r) const {
        return blocks_[ordinal_of(r)].dots.at(slot_in(r));
    }
    /// The dot of a row. Requires: there is a value.
    [[nodiscard]] dot<Replica> dot_of(row r) const {
        return blocks_[ordinal_of(r)].dot_at(slot_in(r));
    }

    /// Whether a row has a value. Complexity: linear.
    [[nodiscard]] bool contains(const T& x) const { return contains_before(x, nullptr, nullptr); }
    /// The rows that have a value. Complexity: linear.
    [[nodiscard]] std::size_t count(const T& x) const {
        std::size_t n = 0;
        for (const block& b : blocks_) {
            for (const held<T>& y : b.dots.values())
                n += detail::is_same_key(x, value_in(y)) ? 1U : 0U;
        }
        return n;
    }
    /// A row that has a value, or nothing. Complexity: linear.
    [[nodiscard]] std::optional<row> find_value(const T& x) const {
        std::optional<row> found;
        if (!contains(x)) return found;
        for_each_row_in_memory([&](row r, const T& y) {
            if (detail::is_same_key(x, y)) found = r;
        });
        return found;
    }
    /// Whether two rows have equal values. Complexity: quadratic.
    [[nodiscard]] bool has_equal_values() const {
        for (const block& b : blocks_) {
            for (const held<T>& x : b.dots.values()) {
                if (contains_before(value_in(x), &b, &x)) return true;
            }
        }
        return false;
    }

    /// Adds a value. Requires: the dot is not alive. Returns: its row.
    row insert(const dot<Replica>& d, held<T>&& x) {
        const std::uint64_t number = block_number(d.counter);
        const std::size_t slot = slot_of(d.counter);
        if (const std::uint32_t* const ordinal = find_block(d.replica, number)) {
            blocks_[*ordinal].dots.insert(slot, std::move(x));
            rows_ += 1;
            return row_at(*ordinal, slot);
        }
        block first(d.replica, number);
        first.dots.insert(slot, std::move(x));
        return row_at(link(std::move(first)), slot);
    }
    /// Adds a copy of a value. Requires: there has been no row.
    void insert_first(const dot<Replica>& d, const T& x) {
        held<T> copy = x;
        blocks_.emplace_back(d.replica, block_number(d.counter))
            .dots.append(slot_of(d.counter), std::move(copy));
        order_.push_back(0);
        rows_ += 1;
    }
    /// Makes room for so many blocks.
    void reserve(std::size_t blocks) { blocks_.reserve(blocks); }
    /// Adds a block with the values that `next()` returns, one for each slot. Requires: the block has a slot,
    /// and comes after all others.
    template <class F>
    void append(const Replica& r, std::uint64_t number, const block_mask& alive, F&& next) {
        order_.push_back(static_cast<std::uint32_t>(blocks_.size()));
        reserve_blocks(blocks_.size() + 1);
        rows_ += blocks_.emplace_back(r, number).dots.fill(alive, next);
    }

    /// Takes a row out. Requires: there is one.
    held<T> take(row r) {
        held<T> x = std::move(blocks_[ordinal_of(r)].dots.held_at(slot_in(r)));
        erase(r);
        return x;
    }

    /// Calls `f(dot, value)` for all rows, with values to be moved from.
    template <class F>
    void drain(F&& f) {
        for (const std::uint32_t ordinal : order_) {
            block& b = blocks_[ordinal];
            b.dots.alive().for_each(
                [&](std::size_t slot) { f(b.dot_at(slot), std::move(b.dots.held_at(slot))); });
        }
    }

    /// Removes a row. Requires: there is one.
    void erase(row r) {
        block& b = blocks_[ordinal_of(r)];
        b.dots.erase(slot_in(r));
        rows_ -= 1;
        if (!b.dots.values().empty()) return;
        order_.erase(place_of(b.replica, b.number));
        release(ordinal_of(r));
    }

    /// Removes the rows that `theirs` has seen and `other` has not. Calls `before_removal(row)` for each.
    template <class F>
    void remove_lost(const dot_columns& other, const causal_context<Replica>& theirs,
                     F&& before_removal) {
        bool is_any_empty = false;
        for_each_lost_block(other, theirs, [&](std::uint32_t ordinal, const block_mask& lost) {
            lost.for_each([&](std::size_t slot) { before_removal(row_at(ordinal, slot)); });
            rows_ -= blocks_[ordinal].dots.remove(lost);
            is_any_empty = is_any_empty || blocks_[ordinal].dots.values().empty();
        });
        if (!is_any_empty) return;
        std::uint32_t* kept = order_.begin();
        for (const std::uint32_t ordinal : order_) {
            if (blocks_[ordinal].dots.values().empty()) {
                release(ordinal);
            } else {
                *kept++ = ordinal;
            }
        }
        order_.erase(kept, order_.end());
    }

    /// Adds the rows of `other` that `mine` has not seen; where a copy throws, some of them. Returns: these rows.
    selection add_since(const causal_context<Replica>& mine, const dot_columns& other) {
        selection added;
        block_array fresh;
        const std::uint32_t* own = order_.begin();
        replica_walk<Replica> replicas{mine};
        for (const std::uint32_t* next = other.order_.begin(); next != other.order_.end();) {
            const block& from = other.blocks_[*next++];
            const seen_of<Replica> seen = replicas.seek(from.replica);
            if (from.number < seen.first_gap()) {
                next = other.place_of(from.replica, seen.first_gap());
                continue;
            }
            const block_mask unseen = seen.unseen(from.number, from.dots.alive());
            if (!unseen.any()) continue;
            own = seek(own, from.replica, from.number);
            if (is_at(own, from)) {
                dot_block<T>& dots = blocks_[*own].dots;
                rows_ -= dots.size();
                const coterie::detail::scope_exit count([&] { rows_ += dots.size(); });
                added.push_back({*own, unseen & ~dots.alive()});
                dots.add(added.back().chosen, from.dots);
            } else {
                fresh.emplace_back(from.replica, from.number).dots.add(unseen, from.dots);
            }
        }
        if (!fresh.empty()) link_all(std::move(fresh), added);
        return added;
    }

    /// Gives back the memory of free blocks and of holes. This changes the rows of all values.
    void compact() {
        block_array used;
        used.reserve(order_.size());
        for (std::uint32_t& ordinal : order_) {
            used.push_back(std::move(blocks_[ordinal]));
            used.back().dots.close_holes();
            ordinal = static_cast<std::uint32_t>(used.size() - 1);
        }
        blocks_ = std::move(used);
        order_.shrink_to_fit();
        free_ = 0;
    }

    /// Calls `f(column)` for each replica that has rows, in order.
    template <class F>
    void for_each_column(F&& f) const {
        for (const std::uint32_t* first = order_.begin(); first != order_.end();) {
            const std::uint32_t* const end =
                seek(first, blocks_[*first].replica, ~std::uint64_t{0});
            f(column(std::exchange(first, end), end));
        }
    }
    /// Returns the ordinals of all blocks: by replica, then by number.
    [[nodiscard]] const auto& order() const { return order_; }
    [[nodiscard]] const block& block_at(std::uint32_t ordinal) const { return blocks_[ordinal]; }

    /// Calls `f(dot, value)` for all rows: by replica, then by counter.
    template <class F>
    void for_each(F&& f) const {
        for (const std::uint32_t ordinal : order_) {
            const block& b = blocks_[ordinal];
            b.dots.for_each([&](std::size_t slot, const T& x) { f(b.dot_at(slot), x); });
        }
    }

    /// Calls `f(row, value)` for all rows, in the order in which their blocks lie in memory.
    template <class F>
    void for_each_row_in_memory(F&& f) const {
        for (std::uint32_t o = 0; o < blocks_.size(); ++o) {
            blocks_[o].dots.for_each([&](std::size_t slot, const T& x) { f(row_at(o, slot), x); });
        }
    }

    /// Calls `f(row, value)` for some rows.
    template <class F>
    void for_each_row_of(const selection& some, F&& f) const {
        for (const auto& [ordinal, chosen] : some) {
            const dot_block<T>& dots = blocks_[ordinal].dots;
            const row first = row_at(ordinal, 0);
            if (chosen == dots.alive()) {
                dots.for_each([&](std::size_t slot, const T& x) { f(first + slot, x); });
            } else {
                chosen.for_each([&](std::size_t slot) { f(first + slot, dots.at(slot)); });
            }
        }
    }

    /// Calls `f(dot, value)` for the rows that `theirs` has seen and `other` has not, in the order of for_each.
    template <class F>
    void for_each_lost(const dot_columns& other, const causal_context<Replica>& theirs,
                       F&& f) const {
        for_each_lost_block(other, theirs, [&](std::uint32_t ordinal, const block_mask& lost) {
            const block& b = blocks_[ordinal];
            lost.for_each([&](std::size_t slot) { f(b.dot_at(slot), b.dots.at(slot)); });
        });
    }
    /// Calls `f(dot, value)` for the rows that a context has seen, in the order of for_each.
    template <class F>
    void for_each_seen(const causal_context<Replica>& context, F&& f) const {
        for_each_lost(dot_columns(), context, f);
    }

    /// Whether all dots that are alive in `other` and seen by `mine` are alive here.
    [[nodiscard]] bool keeps_all_of(const dot_columns& other,
                                    const causal_context<Replica>& mine) const {
        bool keeps_all = true;
        other.for_each_lost_block(*this, mine,
                                  [&](std::uint32_t, const block_mask&) { keeps_all = false; });
        return keeps_all;
    }

    /// A dot that is alive in both and has different values.
    [[nodiscard]] std::optional<dot<Replica>> find_conflict(const dot_columns& other) const {
        std::optional<dot<Replica>> found;
        for (const std::uint32_t ordinal : other.order_) {
            const block& theirs = other.blocks_[ordinal];
            const std::uint32_t* const own = find_block(theirs.replica, theirs.number);
            if (own == nullptr) continue;
            const dot_block<T>& mine = blocks_[*own].dots;
            (mine.alive() & theirs.dots.alive()).for_each([&](std::size_t slot) {
                if (!coterie::detail::is_same_value(mine.at(slot), theirs.dots.at(slot)))
                    found = theirs.dot_at(slot);
            });
            if (found.has_value()) break;
        }
        return found;
    }

    friend bool operator==(const dot_columns& a, const dot_columns& b) {
        if (a.rows_ != b.rows_ || a.order_.size() != b.order_.size()) return false;
        for (std::size_t i = 0; i < a.order_.size(); ++i) {
            const block &x = a.blocks_[a.order_[i]], &y = b.blocks_[b.order_[i]];
            if (!is_block(x, y.replica, y.number) || !(x.dots == y.dots)) return false;
        }
        return true;
    }

    /// Bytes on the heap, but for what values hold themselves.
    [[nodiscard]] std::size_t bytes() const noexcept {
        std::size_t sum = blocks_.heap_bytes() + order_.heap_bytes();
        for (const block& b : blocks_) sum += b.dots.values().heap_bytes();
        return sum;
    }

private:
    using block_array = coterie::detail::small_vector<block, 1>;

    /// So many blocks are scanned, and not searched.
    static constexpr std::size_t few_blocks = 4;

    static constexpr row row_at(std::uint32_t ordinal, std::size_t slot) noexcept {
        return ordinal * block_dots + slot;
    }
    static constexpr std::uint32_t ordinal_of(row r) noexcept {
        return static_cast<std::uint32_t>(r / block_dots);
    }
    static constexpr std::size_t slot_in(row r) noexcept {
        return static_cast<std::size_t>(r % block_dots);
    }

    static bool is_block(const block& b, const Replica& r, std::uint64_t number) {
        return b.number == number && b.replica == r;
    }
    static bool is_before(const block& b, const Replica& r, std::uint64_t number) {
        return b.replica == r ? b.number < number : b.replica < r;
    }

    /// Whether a value is in any row; or, with a block, in a row before the place `at` of that block.
    [[nodiscard]] bool contains_before(const T& x, const block* last, const held<T>* at) const {
        // Without a NaN, `==` is enough, and the scan saves a comparison for each row.
        const bool has_nan = coterie::detail::has_nan(x);
        for (const block& b : blocks_) {
            const held<T>* const end = &b == last ? at : b.dots.values().end();
#pragma GCC unroll 2
            for (const held<T>* y = b.dots.values().begin(); y != end; ++y) {
                const T& other = value_in(*y);
                if (has_nan ? detail::is_same_key(x, other) : other == x) return true;
            }
            if (&b == last) break;
        }
        return false;
    }

    /// The first place in the order whose block is not before this one.
    [[nodiscard, gnu::noinline]] const std::uint32_t* place_of(const Replica& r,
                                                               std::uint64_t number) const {
        return order_.begin() +
               coterie::detail::count_leading_branchless(order_, [&](std::uint32_t ordinal) {
                   return is_before(blocks_[ordinal], r, number);
               });
    }
    /// The ordinal of a block, or null.
    [[nodiscard]] const std::uint32_t* find_block(const Replica& r, std::uint64_t number) const {
        // Most calls are about the last block of one of a few replicas.
        const std::uint32_t* at = order_.end();
        for (std::size_t i = 0; i < few_blocks; ++i) {
            if (at == order_.begin()) return nullptr;
            if (is_block(blocks_[*--at], r, number)) return at;
        }
        at = place_of(r, number);
        return at != order_.end() && is_block(blocks_[*at], r, number) ? at : nullptr;
    }

    /// As place_of, in a walk that has come to `from`. The place is usually that one or the next.
    [[nodiscard, gnu::flatten]] const std::uint32_t* seek(const std::uint32_t* from,
                                                          const Replica& r,
                                                          std::uint64_t number) const {
        for (std::size_t i = 0; i < few_blocks; ++i, ++from)
            if (from == order_.end() || !is_before(blocks_[*from], r, number)) return from;
        return place_of(r, number);
    }
    /// Returns whether a place in the order has the same block as `b`.
    [[nodiscard]] bool is_at(const std::uint32_t* at, const block& b) const {
        return at != order_.end() && is_block(blocks_[*at], b.replica, b.number);
    }

    /// Calls `f(ordinal, slots)` for the blocks with rows that `theirs` has seen and `other` has not, in order.
    template <class F>
    void for_each_lost_block(const dot_columns& other, const causal_context<Replica>& theirs,
                             F&& f) const {
        replica_walk<Replica> replicas{theirs};
        const std::uint32_t* own = order_.begin();
        const std::uint32_t* beside = other.order_.begin();
        const auto visit_until = [&](const std::uint32_t* end) {
            for (; own != end; ++own) {
                const block& b = blocks_[*own];
                if (!other.is_at(beside, b)) beside = other.seek(beside, b.replica, b.number);
                const block* const kept =
                    other.is_at(beside, b) ? &other.blocks_[*beside++] : nullptr;
                const block_mask& alive = b.dots.alive();
                if (kept != nullptr && !(alive & ~kept->dots.alive()).any()) continue;
                block_mask lost = alive & replicas.seek(b.replica).block(b.number);
                if (kept != nullptr) lost = lost & ~kept->dots.alive();
                if (lost.any()) f(*own, lost);
            }
        };
        // Either may be much more than the other: the ranges of the context, or the blocks.
        if (theirs.range_count() >= order_.size() / 4) return visit_until(order_.end());
        theirs.for_each_range([&](const dot_range<Replica>& range) {
            own = seek(own, range.replica, block_number(range.first));
            visit_until(seek(own, range.replica, block_number(range.last) + 1));
        });
    }

    /// The array grows by an eighth. Blocks are most of the memory of a small or a sparse set.
    void reserve_blocks(std::size_t count) {
        if (count > blocks_.capacity()) blocks_.reserve(count + blocks_.size() / 8);
    }
    /// Stores a block that is not in the order yet. Returns: its ordinal.
    std::uint32_t acquire(block&& b) {
        rows_ += b.dots.size();
        if (free_ == 0) {
            reserve_blocks(blocks_.size() + 1);
            blocks_.push_back(std::move(b));
            return static_cast<std::uint32_t>(blocks_.size() - 1);
        }
        const auto ordinal = static_cast<std::uint32_t>(free_ - 1);
        free_ = static_cast<std::size_t>(blocks_[ordinal].number);
        blocks_[ordinal] = std::move(b);
        return ordinal;
    }
    /// Frees a block. Requires: it is empty.
    void release(std::uint32_t ordinal) noexcept {
        blocks_[ordinal].number = free_;
        free_ = ordinal + 1;
    }
    /// Adds a block that is not there. Returns: its ordinal.
    [[gnu::noinline]] std::uint32_t link(block&& b) {
        const std::uint32_t* const at = place_of(b.replica, b.number);
        const std::uint32_t ordinal = acquire(std::move(b));
        order_.insert(at, ordinal);
        return ordinal;
    }
    /// Adds blocks that are in order, and not there. Appends their rows to `added`.
    void link_all(block_array&& fresh, selection& added) {
        added.reserve(added.size() + fresh.size());
        const auto note = [&](std::uint32_t o) { added.push_back({o, blocks_[o].dots.alive()}); };
        if (fresh.size() <= 4) {  // Each moves the order after it.
            for (block& b : fresh) note(link(std::move(b)));
            return;
        }
        reserve_blocks(order_.size() + fresh.size());
        decltype(order_) order;
        order.reserve(order_.size() + fresh.size());
        const std::uint32_t* own = order_.begin();
        for (block& b : fresh) {
            while (own != order_.end() && is_before(blocks_[*own], b.replica, b.number))
                order.push_back(*own++);
            order.push_back(acquire(std::move(b)));
            note(order.back());
        }
        while (own != order_.end()) order.push_back(*own++);
        order_ = std::move(order);
    }

    block_array blocks_;
    coterie::detail::small_vector<std::uint32_t, 4> order_;  // of the blocks: by replica and number
    coterie::detail::content_count free_;  // a free block's ordinal plus one, or zero
    coterie::detail::content_count rows_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
