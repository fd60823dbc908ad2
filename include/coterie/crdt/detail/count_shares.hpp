// SPDX-License-Identifier: BSL-1.0
#pragma once

// Counters as values of a map. What a replica has counted is its share, and stands under the dot of its last
// update; the value is the sum of the shares. A remove takes away the shares that it has seen, and what a replica
// counts afterwards is a new share under a new dot: no old count hides it. So there is one share a replica, however
// often it counts. For the library's own headers.
//
// A share is a running total, and its delta removes only the share before it. While a delta is missing, an older share
// of the same replica therefore stays alive. Its writer has already replaced it, so only the latest share counts.
//
// 0.1.0 kept the whole counter under the dot of each update, and joined these counters. They cannot become shares:
// if B and C both saw A count 3, each of their counters has that 3, and a sum would have it twice. So a share can
// carry such a counter. The value is the join of the carried counters plus the sum of the shares. An old entry is
// converted without a look at any other, so all replicas have the same under its dot, whenever they read it.
// Source: Almeida, Shoker and Baquero, "Delta State Replicated Data Types", arXiv:1603.01529, section 7.4.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/copy_on_write.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/exact_sum.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/pn_counter.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// The tables of a counter. A counter that may be written through them loses the bound of its value.
struct counter_access {
    template <class Counter>
    static auto tables(Counter& c) {
        if constexpr (requires { c.counts_; }) {
            if constexpr (!std::is_const_v<Counter>) c.bound_ = Counter::no_bound;
            return std::array{&c.counts_};
        } else {
            return std::array{tables(c.up_)[0], tables(c.down_)[0]};
        }
    }
};

template <class Value>
inline constexpr std::size_t counts_of = 0;
template <class Replica>
inline constexpr std::size_t counts_of<g_counter<Replica>> = 1;
template <class Replica>
inline constexpr std::size_t counts_of<pn_counter<Replica>> = 2;

/// A counter whose counts can be told apart by replica.
template <class Value>
concept shareable = counts_of<Value> != 0;

/// What one replica has counted: up, or up and down.
template <shareable Value>
struct count_share {
    std::array<std::uint64_t, counts_of<Value>> counts{};
    /// What was counted under 0.1.0 or by a replicator of 0.3.0: one counter that is not empty, or none. An optional
    /// would make every share much larger.
    coterie::detail::copy_on_write<Value> carried;

    /// Sets the carried counter. Requires: there is none.
    void carry(Value counter) {
        if (!(counter == Value()))
            carried = coterie::detail::copy_on_write<Value>(std::move(counter));
    }

    /// Returns whether it carries counts of another replica than `r`.
    [[nodiscard]] bool carries_others(const typename Value::replica_type& r) const {
        if (!carried.has_value()) return false;
        for (const auto* const table : counter_access::tables(carried.read())) {
            if (table->size() > (table->at(r) == 0 ? 0U : 1U)) return true;
        }
        return false;
    }

    friend bool operator==(const count_share&, const count_share&) = default;
};

/// The rows of a counter's shares. They keep a bound of their counts, so that an increment can rule out an overflow
/// without adding all shares. The bound does not fall when a share leaves.
template <class Row, class KeyOf>
class share_rows : public few_rows<Row, KeyOf> {
    using rows = few_rows<Row, KeyOf>;

public:
    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr share_rows() noexcept {}

    /// Returns the share of a replica, or null if it has none or several.
    template <class Replica>
    [[nodiscard]] const Row* only_share_of(const Replica& r) const {
        const auto is_earlier = [&r](const Row& x) { return x.at.replica < r; };
        const std::size_t first = count_leading(*this, is_earlier);
        const auto is_own = [&](std::size_t i) {
            return i < this->size() && (*this)[i].at.replica == r;
        };
        return is_own(first) && !is_own(first + 1) ? &(*this)[first] : nullptr;
    }
    /// Returns true if no share carries a counter, and the sum of `n` and all shares surely fits so many bits.
    [[nodiscard]] bool has_room_for(std::uint64_t n, int bits) const noexcept {
        return std::cmp_less_equal(std::bit_width(bound_ | n) + std::bit_width(this->size()), bits);
    }

    void insert(Row&& x) { rows::insert(noted(x)); }
    void append(Row&& x) { rows::append(noted(x)); }
    void overwrite(const Row* old, Row&& x) { this->data()[old - this->data()] = noted(x); }
    void join(share_rows&& more) {
        bound_ |= more.bound_;
        rows::join(std::move(more));
    }

private:
    Row&& noted(Row& x) noexcept {
        for (const std::uint64_t count : x.value().counts) bound_ |= count;
        if (x.value().carried.has_value()) bound_ = ~std::uint64_t{0};
        return std::move(x);
    }

    std::uint64_t bound_ = 0;
};

/// The shares of a counter.
template <shareable Value, replica_name Replica>
using count_shares = dot_values<count_share<Value>, Replica, share_rows>;

template <class Value, class Replica>
inline constexpr std::size_t uncounted_bytes<count_shares<Value, Replica>> = sizeof(std::uint64_t);

/// Merges into a counter those that some shares carry.
template <shareable Value, replica_name Replica>
void merge_carried(const count_shares<Value, Replica>& shares, Value& counter) {
    for (const auto& e : shares.entries()) {
        if (e.value().carried.has_value()) counter.merge(e.value().carried.read());
    }
}

/// Makes an empty counter the counter of some shares.
template <shareable Value, replica_name Replica>
[[gnu::flatten]] void read_shares(const count_shares<Value, Replica>& shares, Value& counter) {
    merge_carried<Value, Replica>(shares, counter);
    const auto tables = counter_access::tables(counter);
    const auto& entries = shares.entries();
    for (auto e = entries.begin(); e != entries.end(); ++e) {
        const Replica& r = e->at.replica;
        const bool is_latest = e + 1 == entries.end() || !((e + 1)->at.replica == r);
        if (!is_latest) continue;
        for (std::size_t i = 0; i < tables.size(); ++i) {
            const std::uint64_t count = e->value().counts[i];
            if (count == 0) continue;
            if (tables[i]->empty() || tables[i]->replicas().back() < r) {
                tables[i]->append(r, count);
            } else {
                exact_sum with_carried;
                with_carried.add(count);
                with_carried.add(tables[i]->at(r));
                tables[i]->raise(r, with_carried.saturated());
            }
        }
    }
}

/// The shares that an update by `r` replaces: its own. One that carries counts of others stays, so that a remove that
/// does not know of the update takes those counts away.
template <shareable Value, replica_name Replica>
[[nodiscard, gnu::flatten]] count_shares<Value, Replica> shares_replaced_by(
    const count_shares<Value, Replica>& shares, const Replica& r) {
    count_shares<Value, Replica> own;
    for (const auto& e : shares.entries()) {
        if (e.at.replica == r && !e.value().carries_others(r)) own.insert(e.at, e.value());
    }
    return own;
}

/// Makes an empty share the one that takes the place of `replaced`, after an update by `r` has made `after` of the
/// counter of some shares. Counts under whatever name are the updating replica's. Returns: whether it fits.
template <shareable Value, replica_name Replica>
[[nodiscard, gnu::flatten]] bool share_after(const count_shares<Value, Replica>& shares,
                                             const count_shares<Value, Replica>& replaced,
                                             const Replica& r, const Value& after,
                                             count_share<Value>& share) {
    Value carried;
    merge_carried<Value, Replica>(shares, carried);
    const auto tables = counter_access::tables(after);
    const auto old_tables = counter_access::tables(std::as_const(carried));
    for (std::size_t i = 0; i < tables.size(); ++i) {
        const bool carries = !old_tables[i]->empty();
        exact_sum own;
        auto e = shares.entries().begin();
        for (std::size_t k = 0; k < tables[i]->size(); ++k) {
            const Replica& name = tables[i]->replicas()[k];
            const std::uint64_t is = tables[i]->counters()[k];
            std::uint64_t latest = 0;
            for (; e != shares.entries().end() && !(name < e->at.replica); ++e) {
                if (e->at.replica == name) latest = e->value().counts[i];
            }
            exact_sum was;
            was.add(latest);
            if (carries) was.add(old_tables[i]->at(name));
            if (is > was.saturated()) own.add(is - was.saturated());
        }
        if (!replaced.is_empty()) own.add(replaced.entries().back().value().counts[i]);
        share.counts[i] = own.saturated();
        if (const std::uint64_t old = carries ? old_tables[i]->at(r) : 0) {
            own.add(old);
            if (!share.carried.has_value())
                share.carried = coterie::detail::copy_on_write<Value>(Value());
            counter_access::tables(share.carried.edit())[i]->raise(r, old);
        }
        if (!own.fits()) return false;
    }
    return true;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
