// SPDX-License-Identifier: BSL-1.0
#pragma once

// Values by dot, with look-up by value, for sets of millions: what or_set is made of. Columns of blocks hold the
// rows; beside them an index from value to row, 8 bytes a slot, tells membership. Small tables of different values
// have no index, and are scanned. For the library's own headers.
//
// A value may stand under several dots: two replicas added it and did not know of each other. size() and the
// iterators take it as one value. The index has its first row alone, that of the least dot; the others are kept
// beside it, in order, so that a peer that sends one value a thousand times makes nothing slow.

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/content_count.hpp>
#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/row_index.hpp>
#include <coterie/core/detail/same_key.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/delta_events.hpp>
#include <coterie/crdt/detail/dot_block.hpp>
#include <coterie/crdt/detail/dot_columns.hpp>
#include <coterie/crdt/detail/dot_columns_wire.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

using causality::causal_context;
using causality::dot;
using causality::replica_name;

/// Values by dot, with look-up by value. A regular type: equal where the same dots have equal values.
template <class T, replica_name Replica>
class dot_table {
public:
    static constexpr bool is_shared_by_maps = true;

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr dot_table() noexcept {}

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
        return index_.is_built() ? is_in_index(x) : columns_.contains(x);
    }

    /// Calls `f(dot)` for each dot of a value.
    template <class F>
    void for_each_dot_of(const T& x, F&& f) const {
        const std::uint64_t code = hash(x);
        const std::optional<row> first = first_row(x, code);
        if (!first.has_value()) return;
        f(columns_.dot_of(*first));
        for_each_double(code, *first, [&](row r) {
            f(columns_.dot_of(r));
            return true;
        });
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
    void insert(const dot<Replica>& d, held<T> x) {
        if (index_.is_built() || columns_.contains(value_in(x))) {
            const std::uint64_t code = hash(value_in(x));
            insert_indexed(d, std::move(x), code);
        } else {
            insert_scanned(d, std::move(x));
        }
    }
    /// Adds a copy of a value to an empty table.
    void insert_first(const dot<Replica>& d, const T& x) { columns_.insert_first(d, x); }

    /// Adds a row in the place of all rows of its value: `take_out(dot)` has to remove each. Requires: the dot is not
    /// alive.
    template <class F>
    void replace(const dot<Replica>& d, held<T>&& x, F&& take_out) {
        const T& value = value_in(x);
        std::uint64_t code = hash(value);
        while (const std::optional<row> r = first_row(value, code)) {
            take_out(columns_.dot_of(*r));
            code = hash(value);  // The index may be a new one.
        }
        if (index_.is_built()) {
            insert_indexed(d, std::move(x), code);
        } else {
            insert_scanned(d, std::move(x));
        }
    }

    /// Removes a row. Returns: whether it was there.
    [[gnu::noinline]] bool erase(const dot<Replica>& d) {
        const std::optional<row> r = columns_.find(d);
        if (!r.has_value()) return false;
        remove_from_index(*r);
        columns_.erase(*r);
        trim();
        return true;
    }

    /// Adds the rows of which the dot is not there, by moving.
    void absorb(dot_table&& more) {
        more.columns_.drain([this](const dot<Replica>& d, held<T>&& x) {
            if (!is_alive(d)) insert(d, std::move(x));
        });
        more.clear();
    }

    /// Removes those of some rows that `other` has not, and calls `f(dot)` for each of them.
    void remove_lost(std::span<const dot<Replica>> seen, const dot_table& other, const auto& f) {
        for (const dot<Replica>& d : seen) {
            if (!other.is_alive(d) && erase(d)) f(d);
        }
    }

    /// Joins: what either has and the other has not seen and removed. Where a copy of a value throws, the caller has
    /// to remove the rows that `mine` has not seen.
    void merge(const causal_context<Replica>& mine, const dot_table& other,
               const causal_context<Replica>& theirs) {
        remove_lost_to(other.columns_, theirs);
        const std::size_t kept = rows();
        const auto added = columns_.add_since(mine, other.columns_);
        if (!added.empty()) index_added(added, rows() - kept);
        trim();
    }

    /// As in dot_store.hpp.
    [[gnu::flatten]] bool merge_delta(const dot_table& other, const delta_events<Replica>& events) {
        if (!events.are_known_alive_in(*this)) return false;
        events.for_each_known([&](const dot<Replica>& d) {
            if (!other.is_alive(d)) erase(d);
        });
        other.for_each([&](const dot<Replica>& d, const T& x) {
            if (!events.was_known(d)) insert(d, x);
        });
        return true;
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
        void add(const dot<Replica>& d, held<T>&& x) { rows_.push_back({d, std::move(x)}); }
        void absorb(taken_rows&& more) {
            if (rows_.empty()) {
                rows_ = std::move(more.rows_);
                return;
            }
            for (auto& row : more.rows_) rows_.push_back(std::move(row));
        }

    private:
        friend class dot_table;

        struct taken_row {
            dot<Replica> at;
            held<T> value;
        };
        coterie::detail::heap_vector<taken_row> rows_;
    };
    using taken_type = taken_rows;
    /// Takes a row out, if it is there.
    [[nodiscard]] taken_type take(const dot<Replica>& d) {
        taken_type taken;
        if (const std::optional<row> r = columns_.find(d)) {
            remove_from_index(*r);
            taken.add(d, columns_.take(*r));
            trim();
        }
        return taken;
    }
    /// All of a table, as what was taken out.
    static taken_type all_of(dot_table&& table) {
        taken_type all;
        table.columns_.drain(
            [&all](const dot<Replica>& d, held<T>&& x) { all.add(d, std::move(x)); });
        table.clear();
        return all;
    }
    /// Puts back what was taken out, and removes all of `events`.
    void put_back(taken_type&& taken, const causal_context<Replica>& events) {
        if (!events.empty()) {
            remove_lost_to({}, events);
            trim();
        }
        for (auto& [d, x] : taken.rows_) {
            if (!events.contains(d) && !is_alive(d)) insert(d, std::move(x));
        }
    }

    /// Copies of what a merge with `other` would remove.
    [[nodiscard]] taken_type lost_to(const dot_table& other,
                                     const causal_context<Replica>& theirs) const {
        taken_type lost;
        columns_.for_each_lost(other.columns_, theirs, [&lost](const dot<Replica>& d, const T& x) {
            lost.add(d, held<T>(x));
        });
        return lost;
    }

    /// The same, where just `seen` of what is alive here was seen there.
    [[nodiscard]] taken_type lost_among(std::span<const dot<Replica>> seen,
                                        const dot_table& other) const {
        taken_type lost;
        for (const dot<Replica>& d : seen) {
            if (!other.is_alive(d)) lost.add(d, held<T>(*find(d)));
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
        rest.columns_.add_since(context, columns_);
        rest.index_all();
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

    /// As encode_columns.
    void encode(writer& w) const
        requires encodable<Replica> && encodable<T>
    {
        encode_columns(w, columns_);
    }
    /// \copydoc encode
    static dot_table decode(reader& r, const causal_context<Replica>& context)
        requires encodable<Replica> && encodable<T>
    {
        dot_table table;
        table.decode_here(r, context);
        return table;
    }
    /// The same, into an empty table.
    void decode_here(reader& r, const causal_context<Replica>& context) {
        if (!decode_columns(r, context, columns_)) clear();
        index_all();
    }

    /// Bytes on the heap, but for what values hold themselves.
    [[nodiscard]] std::size_t bytes() const noexcept {
        return index_.bytes() + columns_.bytes() + doubles_.size() * sizeof(double_row);
    }

    /// Walks the different values, in the order of for_each.
    class cursor;
    using iterator = coterie::detail::element_iterator<cursor>;
    [[nodiscard]] iterator begin() const { return iterator(cursor(*this)); }
    [[nodiscard]] iterator end() const { return iterator(); }

private:
    using row = coterie::detail::row_index::row;

    struct double_key {
        std::uint64_t code;
        dot<Replica> event;

        friend auto operator<=>(const double_key&, const double_key&) = default;
    };
    /// A row of a value that has one with a lesser dot: by its hash, then by its dot.
    struct double_row {
        double_key key;
        row at;
    };
    struct key_of {
        const auto& operator()(const double_row& x) const noexcept { return x.key; }
    };

    /// Up to this many rows need no index. Words are compared so quickly that more of them can be scanned.
    static constexpr std::size_t most_without_index =
        std::is_trivially_copyable_v<T> && sizeof(T) <= 8 ? 64 : 16;
    static_assert(most_without_index < dot_block<T>::least_with_holes);

    /// The rows for which a new index has room. Each rebuild hashes all values again, so a small table gets more room.
    static constexpr std::size_t room_for(std::size_t rows) {
        return std::max(rows, std::clamp<std::size_t>(rows + (rows / 2), 4, 384));
    }

    /// The hash in the index, or zero without one.
    [[nodiscard]] std::uint64_t hash(const T& x) const {
        return index_.is_built() ? coterie::detail::hash_in_table(index_.key(), x) : 0;
    }

    /// Whether a row has a value.
    [[nodiscard]] auto has(const T& x) const {
        return [&](row r) { return detail::is_same_key(x, columns_.value_of(r)); };
    }

    [[nodiscard, gnu::flatten]] bool is_in_index(const T& x) const {
        return index_.find(hash(x), has(x)).has_value();
    }
    /// The first row of a value with this hash.
    [[nodiscard]] std::optional<row> first_row(const T& x, std::uint64_t code) const {
        return index_.is_built() ? index_.find(code, has(x)) : columns_.find_value(x);
    }

    /// Requires: there is no index, and no row with this value.
    void insert_scanned(const dot<Replica>& d, held<T>&& x) {
        if (rows() >= most_without_index) return insert_indexed(d, std::move(x), 0);
        columns_.insert(d, std::move(x));
    }
    void insert_indexed(const dot<Replica>& d, held<T>&& x, std::uint64_t code) {
        const row r = columns_.insert(d, std::move(x));
        bool is_indexed = false;
        const coterie::detail::scope_exit undo([&] {
            if (!is_indexed) columns_.erase(r);
        });
        if (index_.has_room(1)) {
            add_to_index(*this, r, code);
        } else {
            build_index();
        }
        is_indexed = true;
    }

    /// Calls `f(row)` for the other rows of the value of its first row, in the order of their dots, while it returns true.
    template <class F>
    void for_each_double(std::uint64_t code, row first, F&& f) const {
        if (duplicates_ == 0) return;
        const T& x = columns_.value_of(first);
        for (auto d = doubles_.lower_bound(double_key{code, columns_.dot_of(first)});
             d != doubles_.end() && d->key.code == code; ++d) {
            if (detail::is_same_key(x, columns_.value_of(d->at)) && !f(d->at)) return;
        }
    }

    /// Removes the rows that `theirs` has seen and that `other` lacks.
    void remove_lost_to(const dot_columns<T, Replica>& other,
                        const causal_context<Replica>& theirs) {
        columns_.remove_lost(other, theirs, [this](row r) { remove_from_index(r); });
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
            if (!doubles_.erase(double_key{code, columns_.dot_of(r)})) return;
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
            doubles_.erase(double_key{code, columns_.dot_of(*next)});
        }
        duplicates_ -= 1;
    }

    /// Brings the index up to date with the `count` rows that a merge has added.
    void index_added(const dot_columns<T, Replica>::selection& added, std::size_t count) {
        if (index_.has_room(count)) {
            return add_to_index(*this, [&](auto&& f) { columns_.for_each_row_of(added, f); });
        }
        bool needs_index = index_.is_built() || rows() > most_without_index;
        if (!needs_index) {
            columns_.for_each_row_of(
                added, [&](row, const T& x) { needs_index |= columns_.count(x) > 1; });
        }
        if (needs_index) build_index();
    }

    /// Builds an index, where one is needed. Requires: there is none.
    void index_all() {
        if (rows() > most_without_index || columns_.has_equal_values()) build_index();
    }

    /// Gives memory back, after more than half of the rows have gone.
    void trim() {
        if (index_.bytes() / (4 * sizeof(row)) <= room_for(rows()) + 8) return;
        columns_.compact();
        index_ = {};
        doubles_ = {};
        duplicates_ = 0;
        index_all();
    }

    /// Where this throws, the index is what it was.
    [[gnu::noinline, gnu::flatten]] void build_index() {
        dot_table built;
        built.index_.reset(room_for(rows()));
        add_to_index(built, [this](auto&& f) { columns_.for_each_row_in_memory(f); });
        index_ = std::move(built.index_);
        doubles_ = std::move(built.doubles_);
        duplicates_ = std::move(built.duplicates_);
    }

    /// Adds a row that is here to the index of `to`.
    void add_to_index(dot_table& to, row r, std::uint64_t code) const {
        const auto first = to.index_.insert(code, r, [this, r](row other) {
            return detail::is_same_key(columns_.value_of(other), columns_.value_of(r));
        });
        if (first.has_value()) insert_double(code, *first, r, to);
    }
    /// The same for all rows for which `for_each_row(f)` calls `f(row, value)`.
    template <class Rows>
    void add_to_index(dot_table& to, const Rows& for_each_row) const {
        // Some at a time, so that their places in the index are fetched from memory all at once.
        constexpr std::size_t batch = 32;
        std::array<std::uint64_t, batch> codes;
        std::array<row, batch> rows;
        std::size_t size = 0;
        const auto flush = [&] {
            for (std::size_t i = 0; i < size; ++i) add_to_index(to, rows[i], codes[i]);
            size = 0;
        };
        for_each_row([&](row r, const T& x) {
            codes[size] = coterie::detail::hash_in_table(to.index_.key(), x);
            rows[size] = r;
            to.index_.prefetch(codes[size]);
            if (++size == batch) flush();
        });
        flush();
    }

    /// Adds to the index of `to` a row of a value that has one there.
    [[gnu::noinline]] void insert_double(std::uint64_t code, row first, row r,
                                         dot_table& to) const {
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
class dot_table<T, Replica>::cursor {
public:
    cursor() = default;
    explicit cursor(const dot_table& table) : table_(&table) { take_next_run(); }

    [[nodiscard]] const T& get() const { return value_in(*at_); }
    void next() {
        do {
            if (++at_ == end_) take_next_run();
        } while (table_->duplicates_ != 0 && at_ != nullptr && is_duplicate());
    }
    bool operator==(const cursor& other) const { return at_ == other.at_; }

private:
    [[nodiscard]] bool is_duplicate() const {
        return &table_->columns_.value_of(*table_->first_row(get(), table_->hash(get()))) != &get();
    }
    void take_next_run() {
        const auto& columns = table_->columns_;
        for (; place_ < columns.order().size(); ++place_, at_ = nullptr) {
            const auto& dots = columns.block_at(columns.order()[place_]).dots;
            const auto run = dots.run_from(at_ == nullptr ? dots.values().begin() : at_);
            at_ = run.begin;
            end_ = run.end;
            if (at_ != end_) return;
        }
    }

    const dot_table* table_ = nullptr;
    std::size_t place_ = 0;         // in the order of the blocks
    const held<T>* at_ = nullptr;   // null before a block, and at the end
    const held<T>* end_ = nullptr;  // of the run
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
