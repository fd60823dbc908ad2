// SPDX-License-Identifier: BSL-1.0
#pragma once

// A value on the heap that several owners read, until one of them changes it. It lets or_map::find return a large
// value without a copy. For the library's own headers.

#include <atomic>
#include <cstddef>
#include <utility>

#include <coterie/core/detail/platform.hpp>

#if __has_include(<sys/single_threaded.h>)
#include <sys/single_threaded.h>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Adds to a count, and returns the sum. As in std::shared_ptr, a process with one thread spares the atomic instruction.
[[COTERIE_DETAIL_ALWAYS_INLINE]] inline std::ptrdiff_t add_owners(
    std::atomic<std::ptrdiff_t>& owners, std::ptrdiff_t change) noexcept {
#if __has_include(<sys/single_threaded.h>)
    if (::__libc_single_threaded != 0) {
        const std::ptrdiff_t sum = owners.load(std::memory_order_relaxed) + change;
        owners.store(sum, std::memory_order_relaxed);
        return sum;
    }
#endif
    return owners.fetch_add(change, std::memory_order_acq_rel) + change;
}

/// A value, or none. A regular type.
///
/// Only `share` makes a second owner; a copy has a value of its own, so that no later change pays for it. Thread
/// safety: only concurrent reads are safe. Owners that share one may be used by different threads.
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
        add_owners(node_->owners, 1);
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
        std::atomic<std::ptrdiff_t> owners = 1;
    };

    static void release(node* n) noexcept {
        if (n != nullptr) leave(n);
    }
    // Where it is inlined, g++ 12 warns of a use after free by the next owner.
    [[gnu::noinline]] static void leave(node* n) noexcept {
        if (add_owners(n->owners, -1) == 0) delete n;
    }

    node* node_ = nullptr;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
