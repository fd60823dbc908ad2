// SPDX-License-Identifier: BSL-1.0
#pragma once

// A counter for each replica. Joining two tables takes the larger of each two counters. Version vectors, vector clocks
// and grow-only counters are made of it. Replicas and counters lie in two arrays, sorted by replica. So tables with
// the same replicas are compared and merged as two runs of numbers, by vector code. For the library's own headers.

#include <algorithm>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/causality/detail/counters_x86.hpp>
#include <coterie/core/detail/count_leading.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail {

/// Counters by replica; those that are not there are zero, and zeros are not there. A regular type.
///
/// `Inline` replicas need no allocation. With none the arrays are std::vectors, which version_vector hands out.
template <class Replica, std::size_t Inline = 0>
    requires std::regular<Replica> && std::totally_ordered<Replica>
class counter_table {
    template <class T>
    using array =
        std::conditional_t<Inline == 0, std::vector<T>, coterie::detail::small_vector<T, Inline>>;

public:
    [[nodiscard]] std::size_t size() const noexcept { return counters_.size(); }
    [[nodiscard]] bool empty() const noexcept { return counters_.empty(); }

    /// The replicas in their order, and their counters.
    [[nodiscard]] const array<Replica>& replicas() const noexcept { return replicas_; }
    [[nodiscard]] const array<std::uint64_t>& counters() const noexcept { return counters_; }

    /// The counter of a replica, or zero. Complexity: logarithmic.
    [[nodiscard]] std::uint64_t at(const Replica& r) const {
        if (size() > most_to_scan) {
            const std::size_t i = search(r);
            return i == size() ? 0 : counters_[i];
        }
        const Replica* name = replicas_.data();
        for (const std::uint64_t& counter : counters_) {
            if (*name++ == r) return counter;
        }
        return 0;
    }

    /// Raises a counter to `counter`, if it is smaller.
    void raise(const Replica& r, std::uint64_t counter) {
        if (const std::size_t i = find(r); i != size()) {
            counters_[i] = std::max(counters_[i], counter);
        } else if (counter != 0) {
            insert(r, counter);
        }
    }

    /// Adds to a counter. Requires: the sum fits. Returns: the sum.
    std::uint64_t add(const Replica& r, std::uint64_t n) {
        if (const std::size_t i = find(r); i != size()) return counters_[i] += n;
        if (n != 0) insert(r, n);
        return n;
    }

    /// Adds one to a counter that is below `most`. Returns: the sum, or zero if the counter has reached `most`.
    std::uint64_t increment(const Replica& r, std::uint64_t most) {
        if (const std::size_t i = find(r); i != size())
            return counters_[i] < most ? ++counters_[i] : 0;
        insert(r, 1);
        return 1;
    }

    /// Forgets a replica.
    void erase(const Replica& r) {
        const std::size_t i = find(r);
        if (i == size()) return;
        replicas_.erase(replicas_.begin() + static_cast<std::ptrdiff_t>(i));
        counters_.erase(counters_.begin() + static_cast<std::ptrdiff_t>(i));
    }

    /// Appends the largest replica so far. Requires: it is that, and counter > 0.
    void append(const Replica& r, std::uint64_t counter) {
        replicas_.push_back(r);
        counters_.push_back(counter);
    }

    /// The larger of each two counters.
    void merge(const counter_table& other) {
        const std::size_t n = size(), m = other.size();
        if (may_use_vector_code(other) && has_replicas_of(other)) {
            raise_counters(counters_.data(), other.counters_.data(), n);
            return;
        }
        std::size_t j = 0;
        if (m >= n / most_to_scan) {
            const Replica *const mine = replicas_.data(), *const theirs = other.replicas_.data();
            std::uint64_t* const to = counters_.data();
            const std::uint64_t* const from = other.counters_.data();
            for (std::size_t i = 0; j < m && i < n; ++i) {
                if (!(mine[i] == theirs[j])) continue;
                to[i] = std::max(to[i], from[j]);
                ++j;
            }
        }
        if (j != m) merge_from(j, other);
    }

    /// The counters that are larger here.
    [[nodiscard]] counter_table larger_than(const counter_table& other) const {
        counter_table rest;
        for_each_pair(*this, other,
                      [&](const Replica& r, std::uint64_t mine, std::uint64_t theirs) {
                          if (mine > theirs) rest.append(r, mine);
                          return true;
                      });
        return rest;
    }

    /// less where no counter of `a` is larger and they differ, and so on. Complexity: linear; concurrent
    /// tables are told early.
    friend std::partial_ordering compare(const counter_table& a, const counter_table& b) {
        return a.may_use_vector_code(b) ? a.compare_equal_sizes(b) : a.compare_by_name(b);
    }

    /// Calls `f(replica, a's counter, b's counter)` for the replicas of either, in order, while it says so.
    template <class F>
    friend void for_each_pair(const counter_table& a, const counter_table& b, F&& f) {
        const std::size_t n = a.size(), m = b.size();
        for (std::size_t i = 0, j = 0; i < n || j < m;) {
            const bool is_same = i < n && j < m && a.replicas_[i] == b.replicas_[j];
            const bool mine = is_same || j == m || (i < n && a.replicas_[i] < b.replicas_[j]);
            const bool theirs = is_same || !mine;
            const Replica& r = mine ? a.replicas_[i] : b.replicas_[j];
            if (!f(r, mine ? a.counters_[i++] : 0, theirs ? b.counters_[j++] : 0)) return;
        }
    }

    friend bool operator==(const counter_table& a, const counter_table& b) {
        return a.size() == b.size() && a.has_replicas_of(b) && a.counters_ == b.counters_;
    }

    /// A count, then the replicas, then the counters as varints.
    void encode(writer& w) const
        requires encodable<Replica>
    {
        w.varint(size());
        for (const Replica& r : replicas_) encode_to(w, r);
        for (const std::uint64_t c : counters_) w.varint(c);
    }

    /// Errors: those of the parts; invalid_value where replicas are not in order, or a counter is zero;
    /// limit_exceeded where it is above `most`.
    [[nodiscard]] static expected<counter_table, decode_error> decode(reader& r, std::uint64_t most)
        requires encodable<Replica>
    {
        expected<counter_table, decode_error> result;
        counter_table& table = *result;
        const std::size_t size = r.count();  // a byte of each counter; a replica may have none
        if (size > table.replicas_.capacity())
            table.replicas_.reserve(r.reservable(size, sizeof(Replica)));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            auto replica = r.value<Replica>();
            if (r.ok() && i > 0 && !(table.replicas_.back() < replica)) {
                r.fail(decode_errc::invalid_value);
            }
            table.replicas_.push_back(std::move(replica));
        }
        if (size > table.counters_.capacity())
            table.counters_.reserve(r.reservable(size, sizeof(std::uint64_t)));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            const std::uint64_t counter = r.varint();
            if (r.ok() && counter == 0) r.fail(decode_errc::invalid_value);
            if (r.ok() && counter > most) r.fail(decode_errc::limit_exceeded);
            table.counters_.push_back(counter);
        }
        if (!r.ok()) result = unexpected(r.error());
        return result;
    }

private:
    /// Up to this many replicas, a scan for an equal one is quicker than a binary search.
    static constexpr std::size_t most_to_scan = 16;
    /// With fewer replicas, the calls of memcmp and of vector code cost more than they save.
    static constexpr std::size_t least_for_vector_code = 5;

    [[nodiscard]] std::size_t place_of(const Replica& r) const {
        return coterie::detail::count_leading(replicas_, [&r](const Replica& x) { return x < r; });
    }

    /// The place of a replica, or size().
    [[nodiscard, COTERIE_DETAIL_ALWAYS_INLINE]] std::size_t find(const Replica& r) const {
        const std::size_t n = size();
        if (n > most_to_scan) return search(r);
        const Replica* const all = replicas_.data();
        for (std::size_t i = 0; i < n; ++i) {
            if (all[i] == r) return i;
        }
        return n;
    }
    [[nodiscard, gnu::noinline]] std::size_t search(const Replica& r) const {
        const std::size_t i = place_of(r);
        return i < size() && replicas_[i] == r ? i : size();
    }

    [[gnu::noinline]] void insert(const Replica& r, std::uint64_t counter) {
        const auto i = static_cast<std::ptrdiff_t>(place_of(r));
        replicas_.insert(replicas_.begin() + i, r);
        counters_.insert(counters_.begin() + i, counter);
    }

    [[nodiscard]] bool may_use_vector_code(const counter_table& other) const noexcept {
        return size() >= least_for_vector_code && size() == other.size();
    }

    /// Merges the replicas of `other` from the j-th on.
    [[gnu::noinline]] void merge_from(std::size_t j, const counter_table& other) {
        for (; j < other.size(); ++j) {
            const std::size_t i = find(other.replicas_[j]);
            if (i != size()) {
                counters_[i] = std::max(counters_[i], other.counters_[j]);
            } else if (other.size() - j <= 4) {  // Each insertion moves the replicas after it.
                insert(other.replicas_[j], other.counters_[j]);
            } else {
                return join(other);
            }
        }
    }

    void join(const counter_table& other) {
        counter_table merged;
        merged.replicas_.reserve(size() + other.size());
        merged.counters_.reserve(size() + other.size());
        // A copy of a name may throw, so the own names move over after all copies.
        constexpr bool moves_names =
            !std::is_trivially_copyable_v<Replica> && std::is_nothrow_move_assignable_v<Replica>;
        std::vector<std::size_t> own_places;
        if (moves_names) own_places.reserve(size());
        for_each_pair(*this, other, [&](const Replica& r, std::uint64_t a, std::uint64_t b) {
            if (moves_names && a != 0) {
                own_places.push_back(merged.size());
                merged.append(Replica(), std::max(a, b));
            } else {
                merged.append(r, std::max(a, b));
            }
            return true;
        });
        for (std::size_t i = 0; i < own_places.size(); ++i)
            merged.replicas_[own_places[i]] = std::move(replicas_[i]);
        *this = std::move(merged);
    }

    [[nodiscard]] static std::partial_ordering ordering_of(counters_order order) noexcept {
        if (order.any_less) {
            return order.any_greater ? std::partial_ordering::unordered
                                     : std::partial_ordering::less;
        }
        return order.any_greater ? std::partial_ordering::greater
                                 : std::partial_ordering::equivalent;
    }
    // Each way to compare is a function of its own, so that neither saves the registers of the other.
    [[nodiscard, gnu::noinline]] std::partial_ordering compare_equal_sizes(
        const counter_table& other) const {
        if (!has_replicas_of(other)) return compare_by_name(other);
        return ordering_of(compare_counters(counters_.data(), other.counters_.data(), size()));
    }
    [[nodiscard, gnu::noinline]] std::partial_ordering compare_by_name(
        const counter_table& other) const {
        const Replica *x = replicas_.data(), *y = other.replicas_.data();
        const std::uint64_t *p = counters_.data(), *q = other.counters_.data();
        const std::uint64_t *const p_end = p + size(), *const q_end = q + other.size();
        bool any_less = false, any_greater = false;
        while (p != p_end && q != q_end) {
            if (*x == *y) [[likely]] {
                if (*p != *q) [[unlikely]] {
                    any_less = any_less || *p < *q;
                    any_greater = any_greater || *p > *q;
                    if (any_less && any_greater) break;
                }
                ++x, ++p, ++y, ++q;
            } else if (*x < *y) {
                any_greater = true;
                if (any_less) break;
                ++x, ++p;
            } else {
                any_less = true;
                if (any_greater) break;
                ++y, ++q;
            }
        }
        return ordering_of({any_less || q != q_end, any_greater || p != p_end});
    }

    /// Requires: the sizes are equal.
    [[nodiscard, COTERIE_DETAIL_ALWAYS_INLINE]] bool has_replicas_of(
        const counter_table& other) const {
        if constexpr (std::has_unique_object_representations_v<Replica> &&
                      std::is_trivially_copyable_v<Replica>) {
            return empty() || std::memcmp(replicas_.data(), other.replicas_.data(),
                                          size() * sizeof(Replica)) == 0;
        } else {
            return replicas_ == other.replicas_;
        }
    }

    array<Replica> replicas_;
    array<std::uint64_t> counters_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality::detail
