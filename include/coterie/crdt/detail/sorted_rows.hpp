// SPDX-License-Identifier: BSL-1.0
#pragma once

// Rows sorted by a key, in chunks of up to 128: few rows are one array, and of many an insertion moves a chunk at
// most. The top level is an array of chunks, which moves once in 64 insertions or more. It is a pointer away, so that
// few rows take little more than a vector. For the library's own headers.

#include <cstddef>
#include <optional>
#include <utility>

#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/detail/copy_on_write.hpp>
#include <coterie/core/detail/count_leading.hpp>
#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/detail/small_vector.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

using coterie::detail::boxed;
using coterie::detail::copy_on_write;
using coterie::detail::count_leading;
using coterie::detail::held;
using coterie::detail::is_less_value;
using coterie::detail::is_same_value;
using coterie::detail::value_in;

template <class T>
inline constexpr bool is_boxed = false;
template <class T>
inline constexpr bool is_boxed<boxed<T>> = true;

/// Of rows that are nothing but a key.
struct itself {
    template <class Row>
    const auto& operator()(const Row& x) const noexcept {
        return value_in(x);
    }
};

/// Rows by key, each key once. `KeyOf()(row)` is the key of a row. A regular type.
///
/// Requires: moving a row does not throw.
/// Complexity: find, insert and erase logarithmic, plus a chunk. A change invalidates iterators and pointers.
template <class Row, class KeyOf = itself>
class sorted_rows {
    class cursor;

public:
    using const_iterator = coterie::detail::cursor_iterator<cursor>;
    using iterator = const_iterator;
    using value_type = Row;

    [[nodiscard]] std::size_t size() const noexcept {
        return more_.has_value() ? more_.read().size : first_.size();
    }
    [[nodiscard]] bool empty() const noexcept { return first_.empty(); }
    /// The first row. Requires: there is one.
    [[nodiscard]] const Row& front() const { return first_.front(); }
    /// The last row. Requires: there is one.
    [[nodiscard]] const Row& back() const { return chunk_at(chunks() - 1).back(); }

    [[nodiscard]] const_iterator begin() const { return const_iterator(cursor(*this, 0, 0)); }
    [[nodiscard]] const_iterator end() const { return const_iterator(); }

    /// The row of a key, or null.
    template <class Key>
    [[nodiscard]] const Row* find(const Key& key) const {
        const place at = place_of(key);
        return is_at(at, key) ? &chunk_at(at.chunk)[at.row] : nullptr;
    }
    /// \copydoc find
    template <class Key>
    [[nodiscard]] Row* find(const Key& key) {
        const place at = place_of(key);
        return is_at(at, key) ? &chunk_at(at.chunk)[at.row] : nullptr;
    }

    /// The first row whose key is not before this one, or the end.
    template <class Key>
    [[nodiscard]] const_iterator lower_bound(const Key& key) const {
        const place at = place_of(key);
        return const_iterator(cursor(*this, at.chunk, at.row));
    }

    /// Adds a row, unless its key is there. Returns: whether it was added.
    bool insert(Row&& x) {
        if (empty()) {
            append(std::move(x));
            return true;
        }
        const place at = place_of(KeyOf()(x));
        if (is_at(at, KeyOf()(x))) return false;
        insert_at(at, std::move(x));
        return true;
    }

    /// Adds a row at the end. Requires: its key is the largest.
    void append(Row&& x) {
        first_.reserve(1);  // Most deltas have one row, and need no room for a second.
        if (!more_.has_value() && first_.size() < most_appended)
            return first_.push_back(std::move(x));
        tail& rest = more();
        chunk* last = rest.chunks.empty() ? &first_ : &rest.chunks.back();
        if (last->size() >= most_appended) {
            chunk next;
            next.reserve(most_appended);
            last = &rest.chunks.emplace_back(std::move(next));
        }
        last->push_back(std::move(x));
        rest.size += 1;
    }
    /// Adds the next row that a decoder has read. Returns: false if it is out of order.
    [[nodiscard]] bool append_decoded(Row&& x) {
        if (empty() || is_before(back(), x)) {
            append(std::move(x));
            return true;
        }
        return coterie::detail::may_be_stored_before(KeyOf()(back()), KeyOf()(x)) &&
               insert(std::move(x));
    }
    /// Makes room for so many rows to be appended, or for the first chunk of them.
    void reserve(std::size_t size) { first_.reserve(size < most_appended ? size : most_appended); }

    /// Returns the most memory that so many appended rows take beyond their own: the room in the last chunk, and the list.
    [[nodiscard]] static constexpr std::size_t spare_bytes(std::size_t size) noexcept {
        if (size <= most_appended) return 0;
        return most_appended * sizeof(Row) + (size / most_appended + 1) * 3 * sizeof(chunk);
    }

    /// Takes out the row of a key, if it is there.
    template <class Key>
    std::optional<Row> take(const Key& key) {
        const place at = place_of(key);
        if (!is_at(at, key)) return std::nullopt;
        std::optional<Row> taken(std::move(chunk_at(at.chunk)[at.row]));
        erase_at(at);
        return taken;
    }
    /// Removes the row of a key. Returns: whether it was there.
    template <class Key>
    bool erase(const Key& key) {
        const place at = place_of(key);
        if (!is_at(at, key)) return false;
        erase_at(at);
        return true;
    }

    /// Removes the rows for which `is_out(row)`. Complexity: linear.
    template <class Predicate>
    void erase_if(Predicate&& is_out) {
        std::size_t left = 0;
        for (std::size_t i = 0; i < chunks(); ++i) {
            chunk_at(i).erase_if(is_out);
            left += chunk_at(i).size();
        }
        if (more_.has_value()) {
            more_.edit().size = left;
            more_.edit().chunks.erase_if([](const chunk& c) { return c.empty(); });
        }
        if (first_.empty()) release(0);
    }

    /// Adds the rows of `more`, by moving: `same(own, other)` is called where both have the key.
    /// Complexity: that of an insertion for each row, or linear in both.
    template <class Same>
    void join(sorted_rows&& more, Same&& same) {
        if (empty()) {
            *this = std::move(more);
        } else if (more.size() <= 1 + size() / 16) {
            more.for_each_mutable([&](Row& x) {
                const place at = place_of(KeyOf()(x));
                if (is_at(at, KeyOf()(x))) {
                    same(chunk_at(at.chunk)[at.row], std::move(x));
                } else {
                    insert_at(at, std::move(x));
                }
            });
        } else if (!more.empty()) {
            join_all(std::move(more), same);
        }
    }

    /// The same; where both have the key, the own row stays.
    void join(sorted_rows&& more) {
        join(std::move(more), [](Row&, Row&&) {});
    }

    /// Calls `f(row)` for all rows, in order. The keys stay what they are.
    template <class F>
    void for_each_mutable(F&& f) {
        for (std::size_t i = 0; i < chunks(); ++i) {
            for (Row& x : chunk_at(i)) f(x);
        }
    }

    /// Calls `f(row, other row)` for all rows, in order, with what `other` has for the key, or null.
    /// Complexity: a search for each row, or linear in both.
    template <class F>
    void for_each_beside(const sorted_rows& other, F&& f) const {
        if (size() < other.size() / 16) {
            for (const Row& x : *this) f(x, other.find(KeyOf()(x)));
            return;
        }
        const_iterator at = other.begin();
        for (const Row& x : *this) {
            while (at != other.end() && is_before(*at, x)) ++at;
            f(x, at != other.end() && has_key(*at, KeyOf()(x)) ? &*at : nullptr);
        }
    }

    /// Returns equal rows that share all chunks but the first with these, until either changes.
    [[nodiscard]] sorted_rows share() const {
        sorted_rows same;
        same.first_ = first_;
        if (more_.has_value()) same.more_ = more_.share();
        return same;
    }
    /// Returns whether a change would copy the rows.
    [[nodiscard]] bool is_shared() const noexcept { return more_.is_shared(); }
    /// Returns whether both share their chunks. Then they are equal.
    [[nodiscard]] bool shares_with(const sorted_rows& other) const noexcept {
        return more_.shares_with(other.more_);
    }

    void clear() noexcept {
        first_.clear();
        more_ = {};
    }

    friend bool operator==(const sorted_rows& a, const sorted_rows& b) {
        if (a.size() != b.size()) return false;
        // The same rows may be cut into other chunks.
        for (const_iterator x = a.begin(), y = b.begin(); x != a.end(); ++x, ++y) {
            if (!detail::is_same_value(value_in(*x), value_in(*y))) return false;
        }
        return true;
    }

private:
    /// A boxed row does not move with its chunk, so the one row of a delta can be inline.
    using chunk = coterie::detail::small_vector<Row, is_boxed<Row> ? 1 : 0>;
    using chunk_list = coterie::detail::heap_vector<chunk>;
    static constexpr std::size_t most_in_chunk = 128;
    /// Appending leaves room in each chunk for later insertions.
    static constexpr std::size_t most_appended = most_in_chunk / 4 * 3;

    struct place {
        std::size_t chunk;
        std::size_t row;
    };

    /// The chunks after the first one.
    struct tail {
        chunk_list chunks;  // none is empty
        std::size_t size;   // rows in all, those of the first chunk as well
    };

    [[nodiscard]] std::size_t chunks() const noexcept {
        return more_.has_value() ? more_.read().chunks.size() + 1 : 1;
    }
    [[nodiscard]] const chunk& chunk_at(std::size_t i) const {
        return i == 0 ? first_ : more_.read().chunks[i - 1];
    }
    /// Shared chunks are copied before any row changes, also one of the first chunk.
    [[nodiscard]] chunk& chunk_at(std::size_t i) {
        if (!more_.has_value()) return first_;
        tail& rest = more_.edit();
        return i == 0 ? first_ : rest.chunks[i - 1];
    }
    [[nodiscard]] tail& more() {
        if (!more_.has_value()) more_ = copy_on_write<tail>({{}, first_.size()});
        return more_.edit();
    }

    [[nodiscard]] static bool is_before(const Row& a, const Row& b) {
        return detail::is_less_value(KeyOf()(a), KeyOf()(b));
    }
    template <class Key>
    [[nodiscard]] static bool has_key(const Row& x, const Key& key) {
        return detail::is_same_value(KeyOf()(x), key);
    }

    /// Where a key is or belongs.
    template <class Key>
    [[nodiscard]] place place_of(const Key& key) const {
        const auto begins_no_later = [&key](const chunk& c) {
            return !detail::is_less_value<Key>(key, KeyOf()(c.front()));
        };
        const auto is_earlier = [&key](const Row& x) {
            return detail::is_less_value(KeyOf()(x), key);
        };
        const std::size_t i =
            more_.has_value() ? count_leading(more_.read().chunks, begins_no_later) : 0;
        return {i, count_leading(chunk_at(i), is_earlier)};
    }
    template <class Key>
    [[nodiscard]] bool is_at(const place& at, const Key& key) const {
        const chunk& c = chunk_at(at.chunk);
        return at.row < c.size() && has_key(c[at.row], key);
    }

    void insert_at(const place& at, Row&& x) {
        chunk& c = chunk_at(at.chunk);
        c.insert(c.begin() + at.row, std::move(x));
        if (more_.has_value()) more_.edit().size += 1;
        if (c.size() <= most_in_chunk) return;
        chunk_list& after = more().chunks;
        const auto middle = c.begin() + c.size() / 2;
        chunk upper;
        upper.reserve(c.size() - c.size() / 2);
        for (auto row = middle; row != c.end(); ++row) upper.push_back(std::move(*row));
        c.erase(middle, c.end());
        after.insert(after.begin() + at.chunk, std::move(upper));
    }

    void erase_at(const place& at) {
        chunk& c = chunk_at(at.chunk);
        c.erase(c.begin() + at.row);
        if (more_.has_value()) more_.edit().size -= 1;
        if (c.empty()) release(at.chunk);
    }

    /// Removes an empty chunk.
    void release(std::size_t i) {
        if (i == 0) {
            if (chunks() == 1) {
                more_ = {};
                return;
            }
            first_ = std::move(more().chunks[0]);
            i = 1;
        }
        more().chunks.erase(more().chunks.begin() + i - 1);
    }

    template <class Same>
    void join_all(sorted_rows&& more, Same& same) {
        sorted_rows both;
        both.reserve(size() + more.size());
        std::size_t i = 0;
        Row* own = chunk_at(0).data();
        Row* last = own + first_.size();
        const auto take_own = [&] {
            both.append(std::move(*own));
            if (++own != last || ++i == chunks()) return;
            own = chunk_at(i).data();
            last = own + chunk_at(i).size();
        };
        more.for_each_mutable([&](Row& x) {
            while (own != last && is_before(*own, x)) take_own();
            if (own != last && has_key(*own, KeyOf()(x))) {
                same(*own, std::move(x));
            } else {
                both.append(std::move(x));
            }
        });
        while (own != last) take_own();
        *this = std::move(both);
    }

    chunk first_;               // empty only where there is no row
    copy_on_write<tail> more_;  // none where there is no row
};

// --- details ---------------------------------------------------------------------------------------

template <class Row, class KeyOf>
class sorted_rows<Row, KeyOf>::cursor {
public:
    cursor() = default;
    cursor(const sorted_rows& rows, std::size_t chunk, std::size_t row)
        : rows_(&rows), chunk_(chunk) {
        enter(row);
    }

    [[nodiscard]] const Row& get() const { return *at_; }
    [[COTERIE_DETAIL_ALWAYS_INLINE]] void next() {
        if (++at_ != end_) return;
        at_ = nullptr;
        if (!rows_->more_.has_value()) return;
        ++chunk_;
        enter(0);
    }
    bool operator==(const cursor& other) const { return at_ == other.at_; }

private:
    /// Goes to a row of the chunk here, or to the next one if it has not so many.
    void enter(std::size_t row) {
        for (const std::size_t chunks = rows_->chunks(); chunk_ < chunks; ++chunk_, row = 0) {
            const chunk& c = rows_->chunk_at(chunk_);
            if (row < c.size()) {
                at_ = c.data() + row;
                end_ = c.data() + c.size();
                return;
            }
        }
        at_ = end_ = nullptr;
    }

    const sorted_rows* rows_ = nullptr;
    const Row* at_ = nullptr;   // null at the end
    const Row* end_ = nullptr;  // of the chunk
    std::size_t chunk_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
