// SPDX-License-Identifier: BSL-1.0
#pragma once

// The list of outputs of `raft` (consensus/raft.hpp). When it is emptied, it keeps its elements and their memory, so
// that a busy node allocates nothing.

#include <cstddef>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::consensus {

/// A list that keeps its elements' memory when it is emptied. Thread safety: none.
template <class T>
class reused_list {
public:
    reused_list() = default;
    reused_list(const reused_list&) = default;
    reused_list(reused_list&& other) noexcept
        : all_(std::move(other.all_)), size_(std::exchange(other.size_, 0)) {}
    reused_list& operator=(const reused_list&) = default;
    reused_list& operator=(reused_list&& other) noexcept {
        all_ = std::move(other.all_);
        size_ = std::exchange(other.size_, 0);
        return *this;
    }
    ~reused_list() = default;

    /// The functions of a vector.
    [[nodiscard]] T* begin() noexcept { return all_.data(); }
    [[nodiscard]] T* end() noexcept { return all_.data() + size_; }
    [[nodiscard]] const T* begin() const noexcept { return all_.data(); }
    [[nodiscard]] const T* end() const noexcept { return all_.data() + size_; }
    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
    [[nodiscard]] T& operator[](std::size_t i) noexcept { return all_[i]; }
    [[nodiscard]] const T& operator[](std::size_t i) const noexcept { return all_[i]; }
    [[nodiscard]] T& front() noexcept { return all_[0]; }
    [[nodiscard]] const T& front() const noexcept { return all_[0]; }
    [[nodiscard]] T& back() noexcept { return all_[size_ - 1]; }
    [[nodiscard]] const T& back() const noexcept { return all_[size_ - 1]; }

    /// Adds an element and returns it. It may hold the value of an earlier element, which the caller must replace.
    [[nodiscard]] T& add() {
        if (size_ == all_.size()) all_.emplace_back();
        return all_[size_++];
    }
    /// Empties the list. After a burst it frees all but a few dozen elements.
    void clear() noexcept {
        if (size_ > most_kept) all_.erase(all_.begin() + std::ptrdiff_t{most_kept}, all_.end());
        size_ = 0;
    }

private:
    static constexpr std::size_t most_kept = 64;

    std::vector<T> all_;
    std::size_t size_ = 0;
};

}  // namespace coterie::inline v0::consensus
