// SPDX-License-Identifier: BSL-1.0
#pragma once

// The rows of an or_counter. They keep their sum, so that neither a read nor the check for an overflow visits them.

#include <cstdint>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/amount.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/exact_sum.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>
#include <coterie/crdt/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Sorted rows whose values are signed amounts. The base is private, so that no change can bypass the sum.
template <class Row, class KeyOf>
class summed_rows : sorted_rows<Row, KeyOf> {
    using rows = sorted_rows<Row, KeyOf>;

public:
    using rows::back;
    using rows::begin;
    using rows::empty;
    using rows::end;
    using rows::lower_bound;
    using rows::reserve;
    using rows::size;
    using rows::spare_bytes;

    summed_rows() = default;
    summed_rows(const summed_rows&) = default;
    summed_rows(summed_rows&& other) noexcept
        : rows(std::move(other.base())), sum_(std::exchange(other.sum_, {})) {}
    summed_rows& operator=(const summed_rows&) = default;
    summed_rows& operator=(summed_rows&& other) noexcept {
        base() = std::move(other.base());
        sum_ = std::exchange(other.sum_, {});
        return *this;
    }
    ~summed_rows() = default;

    [[nodiscard]] const signed_sum& sum() const noexcept { return sum_; }

    [[nodiscard]] const Row* find(const auto& key) const { return rows::find(key); }

    void insert(Row&& x) {
        const amount added = x.value();
        if (rows::insert(std::move(x))) add(added);
    }
    void append(Row&& x) {
        add(x.value());
        rows::append(std::move(x));
    }
    void join(summed_rows&& more) {
        sum_.up.add(more.sum_.up);
        sum_.down.add(more.sum_.down);
        rows::join(std::move(more.base()), [this](Row&, Row&& twice) { subtract(twice.value()); });
        more.clear();
    }

    bool erase(const auto& key) {
        const auto taken = rows::take(key);
        if (taken.has_value()) subtract(taken->value());
        return taken.has_value();
    }
    void erase_if(const auto& is_out) {
        rows::erase_if([&](const Row& x) {
            if (!is_out(x)) return false;
            subtract(x.value());
            return true;
        });
    }
    void clear() noexcept {
        rows::clear();
        sum_ = {};
    }

    friend bool operator==(const summed_rows& a, const summed_rows& b) {
        return a.base() == b.base();
    }

private:
    [[nodiscard]] rows& base() noexcept { return *this; }
    [[nodiscard]] const rows& base() const noexcept { return *this; }

    void add(amount n) noexcept { sum_.add(n.magnitude(), n.is_negative()); }
    void subtract(amount n) noexcept { sum_.add(n.magnitude(), !n.is_negative()); }

    signed_sum sum_;
};

template <>
inline constexpr bool has_row_per_update<summed_rows> = true;

/// The amount of each update, under its dot.
template <replica_name Replica>
using dot_amounts = dot_values<std::int64_t, Replica, summed_rows>;

/// Returns what an update adds to a counter with this sum. Errors: invalid_amount; counter_overflow.
[[nodiscard]] inline expected<std::int64_t, crdt_errc> change_of(const signed_sum& sum, amount n,
                                                                 bool is_down) noexcept {
    if (!n.is_exact()) return unexpected(crdt_errc::invalid_amount);
    const std::uint64_t size = n.magnitude();
    if (signed_sum().overflows_by(size, is_down) || sum.overflows_by(size, is_down))
        return unexpected(crdt_errc::counter_overflow);
    return static_cast<std::int64_t>(is_down ? 0 - size : size);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
