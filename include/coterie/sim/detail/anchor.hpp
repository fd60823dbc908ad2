// SPDX-License-Identifier: BSL-1.0
#pragma once

// An object, and a callback that will need it, of which either may go first: a coroutine that waits and the timer
// that will wake it. For the simulator's own headers.

#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail {

class anchored_base;

/// A member of an object that may be gone when it is called back: for one callback at a time.
class anchor {
public:
    anchor() = default;
    anchor(const anchor&) = delete;
    anchor& operator=(const anchor&) = delete;
    ~anchor() { release(); }

    /// Whether the callback is still there.
    explicit operator bool() const noexcept { return callback_ != nullptr; }
    /// The callback finds nothing any more.
    void release() noexcept;

private:
    friend anchored_base;
    anchored_base* callback_ = nullptr;
};

class anchored_base {
public:
    anchored_base() = default;
    explicit anchored_base(anchor& object) noexcept : object_(&object) {
        object.release();
        object.callback_ = this;
    }
    anchored_base(anchored_base&& other) noexcept : object_(std::exchange(other.object_, nullptr)) {
        if (object_ != nullptr) object_->callback_ = this;
    }
    anchored_base& operator=(anchored_base&& other) noexcept {
        if (this == &other) return *this;
        let_go();
        object_ = std::exchange(other.object_, nullptr);
        if (object_ != nullptr) object_->callback_ = this;
        return *this;
    }
    ~anchored_base() { let_go(); }

    /// Whether the object is still there.
    explicit operator bool() const noexcept { return object_ != nullptr; }

protected:
    void let_go() noexcept {
        if (object_ != nullptr) std::exchange(object_, nullptr)->callback_ = nullptr;
    }

private:
    friend anchor;
    anchor* object_ = nullptr;
};

/// What a callback keeps of an object.
template <class T>
class anchored : public anchored_base {
public:
    anchored() = default;
    /// Requires: the anchor is a member of the object. The callback that it had before finds nothing any more.
    anchored(T& object, anchor& a) noexcept : anchored_base(a), value_(&object) {}

    /// The object, or null if it is gone.
    [[nodiscard]] T* get() const noexcept { return *this ? value_ : nullptr; }
    /// The same, for the last time.
    T* release() noexcept {
        T* const value = get();
        let_go();
        return value;
    }

private:
    T* value_ = nullptr;
};

inline void anchor::release() noexcept {
    if (callback_ != nullptr) std::exchange(callback_, nullptr)->object_ = nullptr;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail
