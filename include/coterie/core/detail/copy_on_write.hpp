// SPDX-License-Identifier: BSL-1.0
#pragma once

// A value on the heap that several owners read, until one of them changes it. It lets or_map::find return a large
// value without a copy. For the library's own headers.

#include <atomic>
#include <cstddef>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A value, or none. A regular type.
///
/// Only `share` makes a second owner; a copy has a value of its own, so that no later change pays for it. Thread
/// safety: that of a value. Owners that share one may be used by different threads.
template <class T>
class copy_on_write {
public:
    copy_on_write() = default;
    explicit copy_on_write(T&& x) : node_(new node{std::move(x)}) {}
    copy_on_write(const copy_on_write& other)
        : node_(other.has_value() ? new node{other.node_->value} : nullptr) {}
    copy_on_write(copy_on_write&& other) noexcept : node_(std::exchange(other.node_, nullptr)) {}
    copy_on_write& operator=(const copy_on_write& other) {
        if (this != &other) *this = copy_on_write(other);
        return *this;
    }
    /// One that is moved to itself has none, as a vector.
    copy_on_write& operator=(copy_on_write&& other) noexcept {
        release(std::exchange(node_, nullptr));
        node_ = std::exchange(other.node_, nullptr);
        return *this;
    }
    ~copy_on_write() { release(node_); }

    [[nodiscard]] bool has_value() const noexcept { return node_ != nullptr; }

    /// Returns another owner of the value. Requires: has_value().
    [[nodiscard]] copy_on_write share() const noexcept {
        node_->owners.fetch_add(1, std::memory_order_relaxed);
        copy_on_write other;
        other.node_ = node_;
        return other;
    }

    [[nodiscard]] bool is_shared() const noexcept {
        return has_value() && node_->owners.load(std::memory_order_acquire) != 1;
    }
    [[nodiscard]] bool shares_with(const copy_on_write& other) const noexcept {
        return has_value() && node_ == other.node_;
    }

    /// Requires: has_value().
    [[nodiscard]] const T& read() const noexcept { return node_->value; }

    /// Returns the value to be changed, after a copy if it has another owner. Requires: has_value().
    [[nodiscard]] T& edit() {
        if (is_shared()) *this = copy_on_write(*this);
        return node_->value;
    }

    friend bool operator==(const copy_on_write& a, const copy_on_write& b) {
        return a.node_ == b.node_ || (a.has_value() && b.has_value() && a.read() == b.read());
    }

private:
    struct node {
        T value;
        std::atomic<std::size_t> owners = 1;
    };

    static void release(node* n) noexcept {
        if (n != nullptr && n->owners.fetch_sub(1, std::memory_order_acq_rel) == 1) destroy(n);
    }
    // Where it is inlined, g++ 12 warns of a use after free by the next owner.
    [[gnu::noinline]] static void destroy(node* n) noexcept { delete n; }

    node* node_ = nullptr;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
