// SPDX-License-Identifier: BSL-1.0
#pragma once

// Values by dot, with look-up by value, for sets of millions: what or_set is made of. Columns of blocks hold the
// rows; beside them an index from value to row, 8 bytes a slot, tells membership. Small tables have no index and
// are scanned. For the library's own headers.
//
// A value may stand under several dots: two replicas added it and did not know of each other. size() and the
// iterators take it as one value. The index has its first row alone, that of the least dot; the others are kept
// beside it, in order, so that a peer that sends one value a thousand times makes nothing slow.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/content_count.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/row_index.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/dot_columns.hpp>
#include <coterie/crdt/dot_store.hpp>
#include <coterie/crdt/sorted_rows.hpp>

namespace coterie::inline v0::crdt::detail {

using causality::causal_context;
using causality::dot;
using causality::replica_name;

/// Values by dot, with look-up by value. A regular type: equal where the same dots have equal values.
template <class T, replica_name Replica>
class dot_table {
public:
    /// Rows, one for each dot.
    [[nodiscard]] std::size_t rows() const noexcept { return columns_.rows(); }
    /// Different values.
    [[nodiscard]] std::size_t size() const noexcept { return rows() - duplicates_; }

    [[nodiscard]] bool is_empty() const noexcept { return rows() == 0; }
    /// Rows, but no more than `most`.
    [[nodiscard]] std::size_t rows_up_to(std::size_t most) const noexcept {
        return std::min(rows(), most);
    }

    [[nodiscard]] bool contains(const T& x) const {
        return index_.is_built() ? index_.find(hash(x), has(x)).has_value()
                                 : first_of(x) != nullptr;
    }

    /// Calls `f(dot)` for each dot of a value.
    template <class F>
    void for_each_dot_of(const T& x, F&& f) const {
        for_each_row_of(x, [&](row r) { f(columns_.dot_of(r)); });
    }

    /// Whether a dot is alive.
    [[nodiscard]] bool is_alive(const dot<Replica>& d) const {
        return columns_.find(d).has_value();
    }

    /// Whether a small part of it is found without going through all.
    [[nodiscard]] static bool finds_events() noexcept { return true; }
    /// Appends those of some events that are alive.
    void collect_alive(const causal_context<Replica>& events,
                       std::vector<dot<Replica>>& alive) const {
        columns_.for_each_seen(events,
                               [&alive](const dot<Replica>& d, const T&) { alive.push_back(d); });
    }

    /// The value of a dot, or null.
    [[nodiscard]] const T* find(const dot<Replica>& d) const {
        const std::optional<row> r = columns_.find(d);
        return r.has_value() ? &columns_.value_of(*r) : nullptr;
    }

    /// Adds a row. Requires: the dot is not alive.
    void insert(const dot<Replica>& d, T x) {
        const bool is_double = !index_.is_built() && rows() != 0 && contains(x);
        const row r = columns_.insert(d, std::move(x));
        unindexed_row added(columns_, r);
        if (!index_.is_built() && rows() <= most_without_index) {
            duplicates_ += is_double ? 1 : 0;
        } else if (!index_.is_built() || !index_.has_room(1)) {
            build_index();
        } else {
            insert_rows(&r, &r + 1);
        }
        added.is_indexed = true;
    }

    /// Removes a row. Returns: whether it was there.
    bool erase(const dot<Replica>& d) {
        const std::optional<row> r = columns_.find(d);
        if (!r.has_value()) return false;
        remove_from_index(*r);
        columns_.erase(*r);
        if (!index_.is_built() && duplicates_ != 0) recount_duplicates();
        return true;
    }

    /// Takes a row out, if it is there.
    std::optional<T> take(const dot<Replica>& d) {
        const std::optional<row> r = columns_.find(d);
        if (!r.has_value()) return std::nullopt;
        remove_from_index(*r);
        std::optional<T> x(columns_.take(*r));
        if (!index_.is_built() && duplicates_ != 0) recount_duplicates();
        return x;
    }

    /// Adds the rows of which the dot is not there, by moving.
    void absorb(dot_table&& more) {
        more.columns_.drain([this](const dot<Replica>& d, T&& x) {
            if (!is_alive(d)) insert(d, std::move(x));
        });
        more.clear();
    }

    /// Removes those of some rows that `other` has not, and calls `f(dot)` for each of them.
    void remove_lost(std::span<const dot<Replica>> seen, const dot_table& other,
                     const dot_function<Replica>& f) {
        for (const dot<Replica>& d : seen) {
            if (!other.is_alive(d) && erase(d)) f(d);
        }
    }

    /// Joins: what either has and the other has not seen and removed. Where a copy of a value throws, rows may have
    /// been removed, and none is added.
    void merge(const causal_context<Replica>& mine, const dot_table& other,
               const causal_context<Replica>& theirs) {
        added_rows added(*this);
        const bool is_changed = columns_.merge(
            mine, other.columns_, theirs, [this](row r) { remove_from_index(r); },
            [&added](row r) { added.rows.push_back(r); });
        if (is_changed) index_rows(added.rows);
        added.is_complete = true;
    }

    /// What was taken out of a table, to be put back.
    class taken_rows {
    public:
        using taken_type = taken_rows;

        [[nodiscard]] bool is_empty() const noexcept { return rows_.empty(); }
        template <class F>
        void for_each_dot(F&& f) const {
            for (const auto& [d, x] : rows_) f(d);
        }
        void add(const dot<Replica>& d, T&& x) { rows_.emplace_back(d, std::move(x)); }
        void absorb(taken_rows&& more) {
            if (rows_.empty()) {
                rows_ = std::move(more.rows_);
                return;
            }
            for (auto& row : more.rows_) rows_.push_back(std::move(row));
        }

    private:
        friend class dot_table;
        std::vector<std::pair<dot<Replica>, T>> rows_;
    };
    using taken_type = taken_rows;
    /// All of a table, as what was taken out.
    static taken_type all_of(dot_table&& table) {
        taken_type all;
        table.columns_.drain([&all](const dot<Replica>& d, T&& x) { all.add(d, std::move(x)); });
        table.clear();
        return all;
    }
    /// Puts back what was taken out, and removes all of `events`.
    void put_back(taken_type&& taken, const causal_context<Replica>& events) {
        if (!events.empty()) {
            std::vector<dot<Replica>> found;
            collect_alive(events, found);
            for (const dot<Replica>& d : found) erase(d);
        }
        for (auto& [d, x] : taken.rows_) {
            if (!events.contains(d) && !is_alive(d)) insert(d, std::move(x));
        }
    }

    /// Copies of what a merge with `other` would remove.
    [[nodiscard]] taken_type lost_to(const dot_table& other,
                                     const causal_context<Replica>& theirs) const {
        taken_type lost;
        columns_.for_each_seen(theirs, [&](const dot<Replica>& d, const T& x) {
            if (!other.is_alive(d)) lost.add(d, T(x));
        });
        return lost;
    }

    /// The same, where just `seen` of what is alive here was seen there.
    [[nodiscard]] taken_type lost_among(std::span<const dot<Replica>> seen,
                                        const dot_table& other) const {
        taken_type lost;
        for (const dot<Replica>& d : seen) {
            if (!other.is_alive(d)) lost.add(d, T(*find(d)));
        }
        return lost;
    }

    /// Calls `f(dot, value)` for all rows: by replica, then by counter.
    template <class F>
    void for_each(F&& f) const {
        columns_.for_each(f);
    }

    /// As for_each, without the values.
    template <class F>
    void for_each_dot(F&& f) const {
        columns_.for_each([&f](const dot<Replica>& d, const T&) { f(d); });
    }

    /// The rows that a context has not seen.
    [[nodiscard]] dot_table since(const causal_context<Replica>& context) const {
        dot_table rest;
        columns_.for_each_since(context,
                                [&rest](const dot<Replica>& d, const T& x) { rest.insert(d, x); });
        return rest;
    }

    /// The rows of some events.
    [[nodiscard]] dot_table select(const causal_context<Replica>& events) const {
        dot_table rows;
        columns_.for_each_seen(events,
                               [&rows](const dot<Replica>& d, const T& x) { rows.insert(d, x); });
        return rows;
    }

    /// Whether all dots that are alive in `other` and seen by `mine` are alive here.
    [[nodiscard]] bool keeps_all_of(const dot_table& other,
                                    const causal_context<Replica>& mine) const {
        return columns_.keeps_all_of(other.columns_, mine);
    }

    /// A dot that is alive in both and has different values.
    [[nodiscard]] std::optional<dot<Replica>> find_conflict(const dot_table& other) const {
        return columns_.find_conflict(other.columns_);
    }

    /// Removes all rows.
    void clear() { *this = dot_table(); }

    friend bool operator==(const dot_table& a, const dot_table& b) {
        return a.columns_ == b.columns_;
    }

    /// As dot_columns.
    void encode(writer& w) const
        requires encodable<Replica> && encodable<T>
    {
        columns_.encode(w);
    }
    /// \copydoc encode
    static dot_table decode(reader& r, const causal_context<Replica>& context)
        requires encodable<Replica> && encodable<T>
    {
        dot_table table;
        dot_columns<T, Replica>::decode(
            r, context, [&table](const dot<Replica>& d, T&& x) { table.insert(d, std::move(x)); });
        return table;
    }

    /// Bytes on the heap, but for what values hold themselves.
    [[nodiscard]] std::size_t bytes() const noexcept {
        return index_.bytes() + columns_.bytes() + doubles_.size() * sizeof(double_row);
    }

    /// Walks the different values, in the order of for_each.
    class iterator;
    [[nodiscard]] iterator begin() const { return iterator(*this, columns_.begin()); }
    [[nodiscard]] iterator end() const { return iterator(*this, columns_.end()); }

private:
    using row = coterie::detail::row_index::row;

    /// A row of a value that has one with a lesser dot: by its hash, then by its dot.
    struct double_row {
        std::pair<std::uint64_t, dot<Replica>> key;
        row at;
    };
    struct key_of {
        const auto& operator()(const double_row& x) const noexcept { return x.key; }
    };

    /// A row that goes again, unless the index has got it.
    struct unindexed_row {
        unindexed_row(dot_columns<T, Replica>& c, row r) noexcept : columns(c), at(r) {}
        unindexed_row(const unindexed_row&) = delete;
        unindexed_row& operator=(const unindexed_row&) = delete;
        ~unindexed_row() {
            if (!is_indexed) columns.erase(at);
        }
        dot_columns<T, Replica>& columns;
        row at;
        bool is_indexed = false;
    };

    /// Rows that a merge adds. Until that is complete, they are not in the index, and may have to go again.
    struct added_rows {
        explicit added_rows(dot_table& t) noexcept : table(t) {}
        added_rows(const added_rows&) = delete;
        added_rows& operator=(const added_rows&) = delete;
        ~added_rows() {
            if (is_complete) return;
            for (const row r : rows) {
                table.remove_from_index(r);
                table.columns_.erase(r);
            }
            if (!table.index_.is_built()) table.recount_duplicates();
        }

        dot_table& table;
        std::vector<row> rows{};  // NOLINT(readability-redundant-member-init): or g++ warns
        bool is_complete = false;
    };

    /// Above this many rows there is an index.
    static constexpr std::size_t most_without_index = 64;

    /// Requires: there is an index.
    [[nodiscard]] std::uint64_t hash(const T& x) const { return hash_of(index_.key(), x); }

    /// Whether a row has a value.
    [[nodiscard]] auto has(const T& x) const {
        return [&](row r) { return columns_.value_of(r) == x; };
    }

    /// The first row of a value, or null.
    [[nodiscard]] const T* first_of(const T& x) const {
        const T* first = nullptr;
        if (index_.is_built()) {
            const std::optional<row> r = index_.find(hash(x), has(x));
            if (r.has_value()) first = &columns_.value_of(*r);
        } else {
            columns_.for_each_row([&](row, const T& y) {
                if (first == nullptr && y == x) first = &y;
            });
        }
        return first;
    }

    /// Calls `f(row)` for the rows of a value.
    template <class F>
    void for_each_row_of(const T& x, F&& f) const {
        if (!index_.is_built()) {
            columns_.for_each_row([&](row r, const T& y) {
                if (y == x) f(r);
            });
            return;
        }
        const std::optional<row> first = index_.find(hash(x), has(x));
        if (!first.has_value()) return;
        f(*first);
        for_each_double(hash(x), *first, [&f](row r) {
            f(r);
            return true;
        });
    }

    /// Calls `f(row)` for the other rows of the value of its first row, in the order of their dots, while it returns true.
    template <class F>
    void for_each_double(std::uint64_t code, row first, F&& f) const {
        if (duplicates_ == 0) return;
        const T& x = columns_.value_of(first);
        for (auto d = doubles_.lower_bound(std::pair(code, columns_.dot_of(first)));
             d != doubles_.end() && d->key.first == code; ++d) {
            if (columns_.value_of(d->at) == x && !f(d->at)) return;
        }
    }

    /// Takes a row out of the index, if it is there. Requires: the row is there still.
    void remove_from_index(row r) {
        if (!index_.is_built()) return;
        const T& x = columns_.value_of(r);
        const std::uint64_t code = hash(x);
        if (duplicates_ == 0) {
            if (index_.find(code, [r](row other) { return other == r; })) index_.erase(code, r);
            return;
        }
        const std::optional<row> first = index_.find(code, has(x));
        if (!first.has_value()) return;
        if (*first != r) {
            if (!doubles_.erase(std::pair(code, columns_.dot_of(r)))) return;
        } else {
            std::optional<row> next;
            for_each_double(code, r, [&next](row d) {
                next = d;
                return false;
            });
            if (!next.has_value()) {
                index_.erase(code, r);
                return;
            }
            index_.replace(code, r, *next);
            doubles_.erase(std::pair(code, columns_.dot_of(*next)));
        }
        duplicates_ -= 1;
    }

    /// Brings index and count of duplicates up to date with rows that were added.
    void index_rows(const std::vector<row>& added) {
        if (!index_.is_built() && rows() <= most_without_index) {
            recount_duplicates();
        } else if (!index_.is_built() || !index_.has_room(added.size())) {
            build_index();
        } else {
            insert_rows(added.data(), added.data() + added.size());
        }
    }

    /// Without an index. Complexity: quadratic, of a few rows.
    void recount_duplicates() {
        duplicates_ = 0;
        columns_.for_each_row(
            [this](row, const T& x) { duplicates_ += first_of(x) == &x ? 0 : 1; });
    }

    /// Where this throws, the index is what it was.
    void build_index() {
        dot_table built;
        built.index_.reset(rows());
        columns_.for_each_block_in_memory([&](const std::vector<row>& rows) {
            insert_rows(rows.data(), rows.data() + rows.size(), built);
        });
        index_ = std::move(built.index_);
        doubles_ = std::move(built.doubles_);
        duplicates_ = std::move(built.duplicates_);
    }

    void insert_rows(const row* from, const row* end) { insert_rows(from, end, *this); }
    /// Adds rows that are here to the index of `to`.
    void insert_rows(const row* from, const row* end, dot_table& to) const {
        // Some at a time, so that their places in the index are fetched from memory all at once.
        constexpr std::size_t batch = 32;
        std::array<std::uint64_t, batch> hashes{};
        std::array<const T*, batch> values{};
        while (from != end) {
            const auto size = std::min(static_cast<std::size_t>(end - from), batch);
            for (std::size_t i = 0; i < size; ++i) {
                values[i] = &columns_.value_of(from[i]);
                hashes[i] = to.hash(*values[i]);
                to.index_.prefetch(hashes[i]);
            }
            for (std::size_t i = 0; i < size; ++i) {
                const auto first = to.index_.insert(hashes[i], from[i], has(*values[i]));
                if (first.has_value()) insert_double(hashes[i], *first, from[i], to);
            }
            from += size;
        }
    }

    /// Adds to the index of `to` a row of a value that has one there.
    void insert_double(std::uint64_t code, row first, row r, dot_table& to) const {
        const row later = columns_.dot_of(first) < columns_.dot_of(r) ? r : first;
        to.doubles_.insert({{code, columns_.dot_of(later)}, later});
        if (later == first) to.index_.replace(code, first, r);
        to.duplicates_ += 1;
    }

    dot_columns<T, Replica> columns_;
    coterie::detail::row_index index_;           // the first row of each value
    sorted_rows<double_row, key_of> doubles_;    // the others
    coterie::detail::content_count duplicates_;  // how many those are
};

// --- details ---------------------------------------------------------------------------------------

template <class T, replica_name Replica>
class dot_table<T, Replica>::iterator {
public:
    using value_type = T;
    using difference_type = std::ptrdiff_t;
    using reference = const T&;
    using pointer = const T*;
    using iterator_category = std::forward_iterator_tag;

    iterator() = default;
    iterator(const dot_table& table, dot_columns<T, Replica>::cursor at) : table_(&table), at_(at) {
        settle();
    }

    const T& operator*() const { return at_.value(); }
    const T* operator->() const { return &**this; }
    iterator& operator++() {
        at_.next();
        settle();
        return *this;
    }
    iterator operator++(int) {
        iterator before = *this;
        ++*this;
        return before;
    }
    friend bool operator==(const iterator& a, const iterator& b) { return a.at_ == b.at_; }

private:
    /// Goes on to the next value that was not there before, or to the end.
    void settle() {
        while (table_->duplicates_ != 0 && !at_.is_at_end() &&
               table_->first_of(**this) != &**this) {
            at_.next();
        }
    }

    const dot_table* table_ = nullptr;
    dot_columns<T, Replica>::cursor at_;
};

}  // namespace coterie::inline v0::crdt::detail
