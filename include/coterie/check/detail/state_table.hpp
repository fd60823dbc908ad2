// SPDX-License-Identifier: BSL-1.0
#pragma once

// The states that a search of linearizable() has met, by number. For the library's own headers.

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/check/detail/held_bytes.hpp>
#include <coterie/check/detail/timeline.hpp>
#include <coterie/check/model.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// States by number: each different one is kept once.
template <model M>
class state_table {
    using state = M::state;

public:
    explicit state_table(const M& m) : model_(&m), heads_(16, none) {}

    index number_of(const state& s) {
        const std::size_t hash = hash_of(s);
        for (index i = heads_[hash % heads_.size()]; i != none; i = rows_[i].next)
            if (rows_[i].hash == hash && rows_[i].value == s) return i;
        if (size_ == rows_.size())
            rows_.emplace_back();
        else
            on_heap_ -= heap_bytes(rows_[size_].value);
        rows_[size_].value = s;
        rows_[size_].hash = hash;
        on_heap_ += heap_bytes(rows_[size_].value);
        ++size_;
        if (size_ > heads_.size())
            link_all(2 * heads_.size());
        else
            link(size_ - 1);
        return size_ - 1;
    }

    /// Forgets all but one state. Returns: its new number. Memory: a few of the others stay, to be used again.
    index keep_only(index number) {
        constexpr std::size_t few = 128;
        if (number != 0) std::swap(rows_[0], rows_[number]);
        for (; rows_.size() > few; rows_.pop_back()) on_heap_ -= heap_bytes(rows_.back().value);
        size_ = 1;
        link_all(16);
        return 0;
    }

    [[nodiscard]] const state& operator[](index number) const { return rows_[number].value; }

    /// Bytes that it holds, while it takes one more.
    [[nodiscard]] std::size_t bytes() const noexcept {
        const std::size_t more_heads = size_ == heads_.size() ? heads_.size() : 0;
        return on_heap_ + bytes_to_grow(rows_) + bytes_to_grow(heads_, more_heads);
    }

private:
    struct row {
        state value{};
        std::size_t hash = 0;
        index next = none;
    };

    [[nodiscard]] std::size_t hash_of(const state& s) const {
        if constexpr (has_own_hash<M>) {
            return model_->hash(s);
        } else {
            // That of a whole number is the number: spread it.
            return static_cast<std::size_t>(coterie::detail::mix64(std::hash<state>()(s)));
        }
    }

    [[nodiscard]] std::size_t heap_bytes(const state& s) const {
        if constexpr (has_own_bytes<M>) {
            return model_->bytes(s);
        } else {
            return heap_bytes_of(s);
        }
    }

    void link_all(std::size_t heads) {
        heads_.assign(heads, none);
        for (index i = 0; i < size_; ++i) link(i);
    }

    void link(index i) noexcept {
        index& head = heads_[rows_[i].hash % heads_.size()];
        rows_[i].next = head;
        head = i;
    }

    const M* model_;
    std::vector<row> rows_;  // those from size_ on are free
    index size_ = 0;
    std::vector<index> heads_;
    std::size_t on_heap_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
