// SPDX-License-Identifier: BSL-1.0
#pragma once

// The list of outputs of `raft` (consensus/raft.hpp). When it is emptied, it keeps its elements and their memory, so
// that a busy node allocates nothing.

#include <cstddef>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// A list that keeps its elements' memory when it is emptied. Thread safety: none.
template <class T>
class reused_list {
public:
    reused_list() = default;
    reused_list(const reused_list& other) : all_(other.all_), end_(all_.data() + other.size()) {}
    reused_list(reused_list&& other) noexcept
        : all_(std::move(other.all_)), end_(std::exchange(other.end_, nullptr)) {}
    reused_list& operator=(const reused_list& other) {
        if (this != &other) *this = reused_list(other);
        return *this;
    }
    reused_list& operator=(reused_list&& other) noexcept {
        reused_list taken(std::move(other));
        all_.swap(taken.all_);
        std::swap(end_, taken.end_);
        return *this;
    }
    ~reused_list() = default;

    /// The functions of a vector.
    [[nodiscard]] T* begin() noexcept { return all_.data(); }
    [[nodiscard]] T* end() noexcept { return end_; }
    [[nodiscard]] const T* begin() const noexcept { return all_.data(); }
    [[nodiscard]] const T* end() const noexcept { return end_; }
    [[nodiscard]] std::size_t size() const noexcept {
        return static_cast<std::size_t>(end_ - all_.data());
    }
    [[nodiscard]] bool empty() const noexcept { return end_ == all_.data(); }
    [[nodiscard]] T& operator[](std::size_t i) noexcept { return all_[i]; }
    [[nodiscard]] const T& operator[](std::size_t i) const noexcept { return all_[i]; }
    [[nodiscard]] T& front() noexcept { return all_[0]; }
    [[nodiscard]] const T& front() const noexcept { return all_[0]; }
    [[nodiscard]] T& back() noexcept { return end_[-1]; }
    [[nodiscard]] const T& back() const noexcept { return end_[-1]; }

    /// Adds an element and returns it. It may hold the value of an earlier element, which the caller must replace.
    [[nodiscard]] T& add() {
        if (end_ == all_.data() + all_.size()) end_ = &all_.emplace_back();
        return *end_++;
    }
    /// Empties the list. After a burst it frees all but a few dozen elements.
    void clear() noexcept {
        while (all_.size() > most_kept) all_.pop_back();
        end_ = all_.data();
    }

private:
    static constexpr std::size_t most_kept = 64;

    std::vector<T> all_;
    T* end_ = nullptr;  // The elements of `all_` from here on are spare.
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
