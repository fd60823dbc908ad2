// SPDX-License-Identifier: BSL-1.0
#pragma once

// A function to call later. It can be moved, not copied. It needs no allocation if what it captures is small. The
// simulator keeps timers, handlers and programs in it.
//
//   callback<void()> later = [self, n] { self->retry(n); };
//   later();

#include <concepts>
#include <cstddef>
#include <cstring>
#include <new>
#include <type_traits>
#include <utility>

#include <coterie/core/assert.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

namespace detail {

/// Moves and destroys an object that lies in raw bytes.
template <class F>
struct stored_inside {
    static void move(std::byte* to, std::byte* from) noexcept {
        ::new (static_cast<void*>(to)) F(std::move(*std::launder(reinterpret_cast<F*>(from))));
        destroy(from);
    }
    static void destroy(std::byte* at) noexcept { std::launder(reinterpret_cast<F*>(at))->~F(); }
};

/// Most lambdas capture only pointers. All of one size share these functions, which shortens the compilation.
template <std::size_t Size>
struct stored_bytes {
    static void move(std::byte* to, std::byte* from) noexcept { std::memcpy(to, from, Size); }
    static void destroy(std::byte* /*at*/) noexcept {}
};
template <class F>
    requires std::is_trivially_copyable_v<F>
struct stored_inside<F> : stored_bytes<std::is_empty_v<F> ? 0 : sizeof(F)> {};

template <class F>
void delete_stored(std::byte* at) noexcept {
    delete *std::launder(reinterpret_cast<F**>(at));
}

}  // namespace detail

/// A function to call later, such as `callback<void(int)>`.
template <class Signature>
class callback;

/// Holds one function to call later, or none.
///
/// It keeps captures of up to six pointers inside, and allocates memory for larger ones.
/// Complexity: one indirect call. Thread safety: none.
template <class Result, class... Arguments>
class callback<Result(Arguments...)> {
public:
    callback() = default;

    /// Takes a function that can be called with these arguments.
    template <class F>
        requires(!std::same_as<std::remove_cvref_t<F>, callback> &&
                 std::is_invocable_r_v<Result, std::remove_cvref_t<F>&, Arguments...>)
    callback(F&& f) {  // NOLINT(google-explicit-constructor): a lambda is a callback
        using held = std::decay_t<F>;
        if constexpr (fits<held>) {
            ::new (static_cast<void*>(storage_)) held(std::forward<F>(f));
            actions_ = &inside<held>;
        } else {
            ::new (static_cast<void*>(storage_)) held*(new held(std::forward<F>(f)));
            actions_ = &outside<held>;
        }
    }

    callback(callback&& other) noexcept : actions_(other.actions_) {
        if (actions_ != nullptr) actions_->move(storage_, other.storage_);
        other.actions_ = nullptr;
    }
    callback& operator=(callback&& other) noexcept {
        if (this == &other) return *this;
        reset();
        actions_ = std::exchange(other.actions_, nullptr);
        if (actions_ != nullptr) actions_->move(storage_, other.storage_);
        return *this;
    }
    callback(const callback&) = delete;
    callback& operator=(const callback&) = delete;
    ~callback() { reset(); }

    /// Destroys what it holds.
    void reset() noexcept {
        if (actions_ != nullptr) std::exchange(actions_, nullptr)->destroy(storage_);
    }

    /// Returns true if it holds a function.
    explicit operator bool() const noexcept { return actions_ != nullptr; }

    /// Calls the function. Requires: there is one.
    Result operator()(Arguments... arguments) {
        COTERIE_ASSERT(actions_ != nullptr);
        return actions_->call(storage_, std::forward<Arguments>(arguments)...);
    }

private:
    struct actions {
        Result (*call)(std::byte*, Arguments&&...);
        // Moves into raw bytes, and leaves raw bytes behind.
        void (*move)(std::byte* to, std::byte* from) noexcept;
        void (*destroy)(std::byte*) noexcept;
    };

    static constexpr std::size_t capacity = 6 * sizeof(void*);

    template <class F>
    static constexpr bool fits = sizeof(F) <= capacity && alignof(F) <= alignof(void*) &&
                                 std::is_nothrow_move_constructible_v<F>;

    // `Held` is the function itself, or a pointer to it if it does not fit.
    template <class Held, bool IsOutside>
    static Result call(std::byte* storage, Arguments&&... arguments) {
        Held& held = *std::launder(reinterpret_cast<Held*>(storage));
        if constexpr (IsOutside)
            return static_cast<Result>((*held)(std::forward<Arguments>(arguments)...));
        else
            return static_cast<Result>(held(std::forward<Arguments>(arguments)...));
    }

    template <class F>
    static constexpr actions inside = {call<F, false>, detail::stored_inside<F>::move,
                                       detail::stored_inside<F>::destroy};
    template <class F>
    static constexpr actions outside = {call<F*, true>, detail::stored_inside<F*>::move,
                                        detail::delete_stored<F>};

    alignas(void*) std::byte storage_[capacity];
    const actions* actions_ = nullptr;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
