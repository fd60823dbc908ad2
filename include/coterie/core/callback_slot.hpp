// SPDX-License-Identifier: BSL-1.0
#pragma once

// Keeps the handler that the user of an object has set. For hosts (core/host.hpp).

#include <utility>

#include <coterie/core/callback.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Keeps a handler that may replace itself while it runs.
///
/// Without a handler a call does nothing. Thread safety: none.
template <class... Arguments>
class callback_slot {
public:
    /// Sets the handler. One that runs at the moment lives until it returns.
    void set(callback<void(Arguments...)> f) {
        const running here(*this);
        next_ = std::move(f);
        is_next_set_ = true;
    }

    /// Calls the handler, if there is one.
    void operator()(Arguments... arguments) {
        const running here(*this);
        if (present_) present_(std::forward<Arguments>(arguments)...);
    }

private:
    /// The last one to go changes the callback, also where an exception ends it.
    class running {
    public:
        explicit running(callback_slot& slot) noexcept : slot_(slot) { ++slot.depth_; }
        running(const running&) = delete;
        running& operator=(const running&) = delete;
        ~running() {
            if (--slot_.depth_ == 0 && std::exchange(slot_.is_next_set_, false))
                slot_.present_ = std::move(slot_.next_);
        }

    private:
        callback_slot& slot_;
    };

    callback<void(Arguments...)> present_;
    callback<void(Arguments...)> next_;
    int depth_ = 0;
    bool is_next_set_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
