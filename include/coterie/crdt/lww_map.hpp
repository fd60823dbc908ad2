// SPDX-License-Identifier: BSL-1.0
#pragma once

// A map where the last writer wins, for each key by itself. Each key is an lww_register. A remove is an assignment of
// nothing, and stays as a row.
//
//   crdt::lww_map<std::string, std::string> settings;
//   settings.assign(me, std::chrono::system_clock::now(), "theme", "dark");
//   settings.remove(me, std::chrono::system_clock::now(), "font");
//   const std::string theme = settings.value_or("theme", "light");
//
// Loses, without a notice: of concurrent changes to one key all but one, as lww_register does. Costs: a row for each
// key that was ever there. If no change may be lost, take or_map.
// Source: Shapiro et al., INRIA RR-7506, 2011, section 3.2.1, by key.

#include <compare>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/detail/content_count.hpp>
#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/journal.hpp>
#include <coterie/crdt/detail/next_timestamp.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>
#include <coterie/crdt/detail/total_order.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A map where the latest assignment to each key wins.
///
/// A regular type; a lattice. Rows lie sorted by key, in chunks of up to 128. Complexity: find logarithmic; assign
/// and remove as that, plus a chunk; merge linear, and for a small delta an assignment for each row. Thread safety:
/// only concurrent reads are safe.
template <class Key, register_value Value, class Timestamp = causality::hybrid_timestamp,
          causality::replica_name Replica = causality::replica_id>
class lww_map : public detail::journaled<lww_map<Key, Value, Timestamp, Replica>> {
    static_assert(detail::check_sorted_key<Key>() && detail::check_time_order<Timestamp>());
    struct cursor;

public:
    /// A read-only forward iterator. A change of the map invalidates it.
    using const_iterator = coterie::detail::cursor_iterator<cursor>;
    /// \copydoc const_iterator
    using iterator = const_iterator;

    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::lww_map;

    /// A key and its last assignment. There is no value if that was a remove.
    struct row {
        Key key;
        Timestamp timestamp;
        Replica writer;
        std::optional<Value> value;

        friend bool operator==(const row& a, const row& b) {
            if (a.value.has_value() != b.value.has_value()) return false;
            return detail::is_same_value(a.key, b.key) &&
                   detail::is_same_value(a.timestamp, b.timestamp) && a.writer == b.writer &&
                   (!a.value.has_value() || detail::is_same_value(*a.value, *b.value));
        }
    };

    /// Replaces the value of a key. Returns: the delta.
    ///
    /// The timestamp is `now`, or the successor of the key's last assignment or remove if that is later.
    lww_map assign(const Replica& r, wall_time now, Key key, Value v)
        requires detail::hybrid<Timestamp>
    {
        return write_next(row{std::move(key), detail::timestamp_of(now), r, std::move(v)});
    }

    /// Removes a key, with a timestamp as `assign` chooses it. Returns: the delta.
    lww_map remove(const Replica& r, wall_time now, Key key)
        requires detail::hybrid<Timestamp>
    {
        return write_next(row{std::move(key), detail::timestamp_of(now), r, std::nullopt});
    }

    /// A given timestamp may lose against the value that the caller has just read, so that call has its own name.
    // clang-format off: compilers quote these lines in their errors
    lww_map assign(const Replica&, Timestamp, Key, Value) = delete;  // With hybrid timestamps, pass the wall time. Otherwise call assign_at.
    /// The same holds for a remove.
    lww_map remove(const Replica&, Timestamp, Key) = delete;  // With hybrid timestamps, pass the wall time. Otherwise call remove_at.
    // clang-format on

    /// Assigns a value under a given timestamp, unless the key has a later change. Returns: the delta, in any case.
    lww_map assign_at(const Replica& r, Timestamp timestamp, Key key, Value v) {
        return write(row{std::move(key), std::move(timestamp), r, std::move(v)});
    }

    /// Removes a key under a given timestamp, unless it has a later change. Returns: the delta, in any case.
    lww_map remove_at(const Replica& r, Timestamp timestamp, Key key) {
        return write(row{std::move(key), std::move(timestamp), r, std::nullopt});
    }

    /// Returns a timestamp with which `assign_at` or `remove_at` replaces the key's last change: `now`, or the successor
    /// of that change. For hybrid and integer timestamps.
    [[nodiscard]] Timestamp next_timestamp(const Key& key, Timestamp now) const
        requires detail::countable_timestamp<Timestamp>
    {
        const held_row* const found = rows_.find(key);
        return detail::next_timestamp(
            found != nullptr ? &detail::value_in(*found).timestamp : nullptr, now);
    }

    /// Returns a copy of the value of a key, or `fallback` if the key has none.
    [[nodiscard]] Value value_or(const Key& key, Value fallback) const {
        if (const Value* const found = get_if(key)) return *found;
        return fallback;
    }

    /// Returns a pointer to the value of a key, or null. It is valid until the map changes or ends.
    [[nodiscard]] const Value* get_if(const Key& key) const& {
        const held_row* const found = rows_.find(key);
        return found != nullptr ? value_of(*found) : nullptr;
    }
    /// A pointer into a temporary would dangle.
    // clang-format off: compilers quote this line in their error
    const Value* get_if(const Key&) const&& = delete;  // Call value_or(key, fallback), or give the map a name.
    // clang-format on

    /// Returns whether a key has a value.
    [[nodiscard]] bool contains(const Key& key) const { return get_if(key) != nullptr; }

    /// Returns the number of keys that have a value. Complexity: constant.
    [[nodiscard]] std::size_t size() const noexcept { return alive_; }
    /// Returns whether no key has a value.
    [[nodiscard]] bool empty() const noexcept { return alive_ == 0; }

    /// Returns the number of rows, those of removed keys included.
    [[nodiscard]] std::size_t rows() const noexcept { return rows_.size(); }

    /// Calls `f(key, value)` for each key that has a value, in the order of the keys.
    template <class F>
    void for_each(F&& f) const {
        for (const held_row& x : rows_) {
            if (const Value* const v = value_of(x)) f(key_of()(x), *v);
        }
    }

    /// Iterates over the pairs of a key and its value, in the order of the keys. Removed keys are skipped.
    [[nodiscard]] const_iterator begin() const {
        return const_iterator(cursor{rows_.begin()}.skip_removed());
    }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const { return const_iterator(); }

    /// Forgets removes that were made before a time.
    ///
    /// Requires: every replica has seen them, and all assignments before them. Otherwise an older assignment that
    /// still arrives brings its key back. `t` is not ahead of this replica's clock, or its next assignment to such a key
    /// loses against the remove at a peer that still has it.
    void forget_removes_before(const Timestamp& t) {
        rows_.erase_if([&t](const held_row& x) {
            return value_of(x) == nullptr &&
                   detail::is_less_value(detail::value_in(x).timestamp, t);
        });
    }

    /// Takes the last assignment of each key from both states.
    void merge(const lww_map& other);

    /// Returns the smallest state that brings `other` up to date with this one: the rows that are later here.
    [[nodiscard]] lww_map delta_since(const lww_map& other) const {
        lww_map delta;
        rows_.for_each_beside(other.rows_, [&delta](const held_row& x, const held_row* theirs) {
            if (!is_news(x, theirs)) return;
            delta.rows_.append(held_row(x));
            delta.alive_ += count_of(x);
        });
        return delta;
    }

    /// Returns whether `b` has the last assignment of each key of `a`, or a later one.
    friend bool operator<=(const lww_map& a, const lww_map& b) {
        bool is_news_here = false;
        a.rows_.for_each_beside(b.rows_, [&](const held_row& x, const held_row* theirs) {
            is_news_here = is_news_here || is_news(x, theirs);
        });
        return !is_news_here;
    }
    friend bool operator==(const lww_map& a, const lww_map& b) { return a.rows_ == b.rows_; }

private:
    friend struct codec<lww_map>;
    friend struct detail::container_access;

    [[nodiscard]] lww_map share() const {
        lww_map same;
        same.rows_ = rows_.share();
        same.alive_ = alive_;
        return same;
    }

    [[nodiscard]] lww_map select(const auto& keep) const {
        lww_map some;
        for (const held_row& held : rows_) {
            const row& x = detail::value_in(held);
            if (keep(x.key, x.timestamp, x.writer, x.value)) some.put(held);
        }
        return some;
    }

    using held_row = detail::held<row>;

    struct key_of {
        const Key& operator()(const held_row& x) const noexcept { return detail::value_in(x).key; }
    };

    struct cursor {
        detail::sorted_rows<held_row, key_of>::const_iterator at;

        [[nodiscard]] std::pair<const Key&, const Value&> get() const {
            return {key_of()(*at), *value_of(*at)};
        }
        void next() {
            ++at;
            skip_removed();
        }
        cursor& skip_removed() {
            while (at != decltype(at)() && value_of(*at) == nullptr) ++at;
            return *this;
        }
        bool operator==(const cursor&) const = default;
    };

    /// Returns the value of a row, or null for a remove.
    static const Value* value_of(const held_row& x) noexcept {
        const std::optional<Value>& value = detail::value_in(x).value;
        return value.has_value() ? &*value : nullptr;
    }
    /// Returns what a row adds to the size.
    static std::size_t count_of(const held_row& x) noexcept {
        return detail::value_in(x).value.has_value() ? 1 : 0;
    }

    /// Of two assignments to one key: whether x is before y. Removes are before values of the same time.
    static bool is_before(const row& x, const row& y) {
        if (!detail::is_same_value(x.timestamp, y.timestamp))
            return detail::is_less_value(x.timestamp, y.timestamp);
        if (!(x.writer == y.writer)) return x.writer < y.writer;
        if (!x.value.has_value() || !y.value.has_value()) return y.value.has_value();
        return detail::loses_tie(*x.value, *y.value);
    }

    /// Whether who has `theirs` for the key, or null, does not know of an assignment.
    static bool is_news(const held_row& x, const held_row* theirs) {
        return theirs == nullptr || is_before(detail::value_in(*theirs), detail::value_in(x));
    }

    /// Takes an assignment, unless the key has a later one. If a copy throws, nothing changes.
    template <class Row>
    void put(Row&& x) {
        held_row* const before = rows_.find(key_of()(x));
        put(std::forward<Row>(x), before);
    }
    /// The same, where `before` is the row of its key, or null.
    template <class Row>
    void put(Row&& x, held_row* before) {
        const std::size_t count = count_of(x);
        if (!is_news(x, before)) return;
        if (before == nullptr) {
            rows_.insert(held_row(std::forward<Row>(x)));
        } else {
            const std::size_t replaced = count_of(*before);
            overwrite(*before, std::forward<Row>(x));
            alive_ -= replaced;
        }
        alive_ += count;
    }

    static void overwrite(held_row& before, held_row&& x) noexcept { before = std::move(x); }
    static void overwrite(held_row& before, const held_row& x) {
        if constexpr (std::same_as<Key, std::string> && std::same_as<held_row, row>) {
            // Equal strings are identical, so the row keeps its key. Other equal keys may differ, as 0.0 and -0.0 do.
            row copy{{}, x.timestamp, x.writer, x.value};
            before.timestamp = std::move(copy.timestamp);
            before.writer = std::move(copy.writer);
            before.value = std::move(copy.value);
        } else {
            before = held_row(x);
        }
    }

    void keep_replaced(const lww_map& delta, detail::journal<lww_map>& done) const {
        for (const held_row& x : delta.rows_) {
            const held_row* const old = rows_.find(key_of()(x));
            const bool is_first_change = done.delta.rows_.find(key_of()(x)) == nullptr;
            if (old != nullptr && is_first_change) done.replaced.put(*old);
        }
    }
    void undo(const lww_map& delta, lww_map& replaced) {
        for (const held_row& x : delta.rows_) {
            const Key& key = key_of()(x);
            const held_row* const present = std::as_const(rows_).find(key);
            const held_row* const old = replaced.rows_.find(key);
            // After an exception a row may be unchanged and still shared, so that a write would copy it.
            if (present == nullptr || !is_news(*present, old)) continue;
            alive_ -= count_of(*present);
            rows_.erase(key);
            if (std::optional<held_row> back = replaced.rows_.take(key)) put(*std::move(back));
        }
    }

    /// Writes a row, after raising its timestamp above that of its key.
    lww_map write_next(row&& x) {
        held_row* const before = rows_.find(x.key);
        if (before != nullptr)
            x.timestamp = detail::next_timestamp(&detail::value_in(*before).timestamp, x.timestamp);
        return write(std::move(x), before);
    }
    lww_map write(row&& x) {
        held_row* const before = rows_.find(x.key);
        return write(std::move(x), before);
    }
    lww_map write(held_row&& x, held_row* before) {
        lww_map delta;
        delta.alive_ += count_of(x);
        delta.rows_.append(std::move(x));
        this->record_merge(delta);
        put(delta.rows_.front(), before);
        return delta;
    }

    detail::sorted_rows<held_row, key_of> rows_;
    coterie::detail::content_count alive_;
};

// --- details ---------------------------------------------------------------------------------------

template <class Key, register_value Value, class Timestamp, causality::replica_name Replica>
void lww_map<Key, Value, Timestamp, Replica>::merge(const lww_map& other) {
    if (&other == this) return;
    if (other.rows() == 1) {
        this->record_merge(other);
        return put(other.rows_.front());
    }
    // The copies that may throw are before all changes.
    lww_map news = other.delta_since(*this);
    this->record(news);
    // The join may still throw before its first change, where it copies rows that are shared.
    rows_.join(std::move(news.rows_), [this](held_row& before, held_row&& x) {
        alive_ -= count_of(before);
        before = std::move(x);
    });
    alive_ += news.alive_;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

/// A count, then the rows by key: key, timestamp, writer, and the value, if there is one.
template <coterie::encodable_with_default Key, coterie::encodable Value,
          coterie::encodable_with_default Timestamp, coterie::encodable Replica>
struct coterie::codec<coterie::crdt::lww_map<Key, Value, Timestamp, Replica>> {
    using map = crdt::lww_map<Key, Value, Timestamp, Replica>;

    static void encode(writer& w, const map& m) {
        w.varint(m.rows());
        for (const auto& held : m.rows_) {
            const typename map::row& x = detail::value_in(held);
            encode_to(w, x.key);
            encode_to(w, x.timestamp);
            encode_to(w, x.writer);
            encode_to(w, x.value);
        }
    }
    /// Errors: invalid_value where keys are not in order.
    [[nodiscard]] static expected<map, decode_error> decode(reader& r) {
        map m;
        const std::size_t size = r.count(3);
        (void)r.count_memory(size, 3 * sizeof(typename map::row));  // while a chunk grows
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            auto key = r.value<Key>();
            auto timestamp = r.value<Timestamp>();
            auto replica = r.value<Replica>();
            auto value = r.value<std::optional<Value>>();
            m.alive_ += value.has_value() ? 1U : 0U;
            typename map::row x{std::move(key), std::move(timestamp), std::move(replica),
                                std::move(value)};
            if (!m.rows_.append_decoded(std::move(x))) r.fail(decode_errc::invalid_value);
        }
        return r.result(std::move(m));
    }
};

template <class... T>
struct coterie::detail::printer<coterie::crdt::lww_map<T...>>
    : printed_as<printed_shape::crdt_map> {};
