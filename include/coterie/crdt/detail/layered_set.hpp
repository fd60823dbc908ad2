// SPDX-License-Identifier: BSL-1.0
#pragma once

// The sorted elements of a g_set, in two layers. While the base is shared with another set, a few new elements go into
// a layer of their own. So an or_map updates a copy of a large value, and leaves the original intact, without copying
// its elements. For the library's own headers.

#include <cstddef>
#include <utility>

#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// A sorted set that only grows. A regular type. A change invalidates iterators and pointers.
template <class T>
class layered_set {
public:
    using layer = sorted_rows<held<T>>;
    class cursor;
    using const_iterator = coterie::detail::element_iterator<cursor>;

    [[nodiscard]] std::size_t size() const noexcept { return base_.size() + recent_.size(); }
    [[nodiscard]] bool contains(const T& x) const {
        return base_.find(x) != nullptr || is_recent(x);
    }

    [[nodiscard]] const_iterator begin() const { return const_iterator(cursor(*this)); }
    [[nodiscard]] const_iterator end() const { return const_iterator(); }

    /// Adds an element. Requires: it is not there.
    void insert(held<T>&& x) { layer_for(1).insert(std::move(x)); }
    /// Adds elements. Requires: none of them is there.
    void join(layer&& more) {
        if (!more.empty()) layer_for(more.size()).join(std::move(more));
    }

    /// Takes back the insertion of an element, if there was one.
    void erase(const T& x) {
        if (!recent_.erase(x)) base_.erase(x);
    }

    /// Returns the elements that `other` lacks.
    [[nodiscard]] layer without(const layered_set& other) const {
        layer rest, recent;
        for_each_missing(base_, other, [&rest](const T& x) { rest.append(held<T>(x)); });
        if (recent_.empty()) return rest;
        for_each_missing(recent_, other, [&recent](const T& x) { recent.append(held<T>(x)); });
        rest.join(std::move(recent));
        return rest;
    }
    [[nodiscard]] bool is_subset_of(const layered_set& other) const {
        if (size() > other.size()) return false;
        bool has_all = true;
        const auto refute = [&has_all](const T&) { has_all = false; };
        for_each_missing(base_, other, refute);
        for_each_missing(recent_, other, refute);
        return has_all;
    }

    /// Returns an equal set that shares most elements with this one.
    [[nodiscard]] layered_set share() const {
        layered_set same;
        same.base_ = base_.share();
        same.recent_ = recent_.share();
        return same;
    }
    /// Moves the recent elements into the base, unless that would copy the base.
    void compact() {
        if (!base_.is_shared()) fold();
    }

    friend bool operator==(const layered_set& a, const layered_set& b) {
        if (a.recent_.empty() && b.recent_.empty()) return a.base_ == b.base_;
        return a.size() == b.size() && a.is_subset_of(b);
    }

private:
    [[nodiscard]] bool is_recent(const T& x) const {
        return !recent_.empty() && recent_.find(x) != nullptr;
    }

    template <class F>
    static void for_each_missing(const layer& own, const layered_set& other, F f) {
        if (own.shares_with(other.base_)) return;
        own.for_each_beside(other.base_, [&](const held<T>& x, const held<T>* theirs) {
            if (theirs == nullptr && !other.is_recent(value_in(x))) f(value_in(x));
        });
    }

    /// Returns the layer for so many new elements. Each update copies the recent layer, and each fold copies a shared
    /// base, so the sum is least if the recent layer holds up to the square root of the base.
    [[nodiscard]] layer& layer_for(std::size_t count) {
        const std::size_t recent = recent_.size() + count;
        if (base_.is_shared() && recent <= base_.size() / recent) return recent_;
        fold();
        return base_;
    }
    void fold() {
        if (recent_.empty()) return;
        base_.join(std::move(recent_));
        recent_ = layer();
    }

    layer base_;
    layer recent_;  // It has no element of the base.
};

template <class T>
class layered_set<T>::cursor {
    using place = layer::const_iterator;

public:
    cursor() = default;
    explicit cursor(const layered_set& set)
        : least_(set.base_.begin()), other_(set.recent_.begin()) {
        order();
    }

    [[nodiscard]] const T& get() const { return value_in(*least_); }
    void next() {
        ++least_;
        order();
    }
    bool operator==(const cursor& other) const { return least_ == other.least_; }

private:
    void order() {
        if (other_ == place()) return;
        if (least_ == place() || detail::is_less_value(value_in(*other_), get()))
            std::swap(least_, other_);
    }

    place least_;
    place other_;  // in the other layer
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
