// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells an object that it is a copy in a child of fork(). A `fork_wiped` of its own would cost each connection a page,
// so all objects of a process look at the same one.

#include <atomic>
#include <memory>

#include <coterie/core/fork.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Remembers the process that has made it. Thread safety: that of a value.
class fork_check {
public:
    /// Returns whether another process has made it. Complexity: no system call, on Linux.
    [[nodiscard]] bool is_inherited() const noexcept {
        return made_in_ != nullptr ? made_in_->is_wiped()
                                   : process_id_ != coterie::detail::process_id();
    }

private:
    /// It never changes once other threads can see it, and is never freed.
    struct process {
        fork_wiped<bool> is_this_one;
        const process* parent = nullptr;  // A leak checker must still find it.

        [[nodiscard]] bool is_wiped() const noexcept {
            const bool* const flag = is_this_one.peek();
            return flag == nullptr || !*flag;
        }
    };

    /// Returns null if the system gives no page. It takes no lock, which a child could inherit while it is held.
    [[nodiscard]] static const process* this_process() {
        static constinit std::atomic<const process*> newest = nullptr;
        const process* known = newest.load(std::memory_order_acquire);
        if (known != nullptr && !known->is_wiped()) return known;
        auto made = std::make_unique<process>();
        bool* const flag = made->is_this_one.acquire();
        if (flag == nullptr) return nullptr;
        *flag = true;
        made->parent = known;
        return newest.compare_exchange_strong(known, made.get()) ? made.release() : known;
    }

    const process* made_in_ = this_process();
    long process_id_ = made_in_ == nullptr ? coterie::detail::process_id() : 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
