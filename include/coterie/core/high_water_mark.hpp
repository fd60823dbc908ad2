// SPDX-License-Identifier: BSL-1.0
#pragma once

// A high-water mark: a time that no id or timestamp of a generator has reached. It survives restarts. The generator
// writes it ahead, a second or so at a time, before it makes anything later. So one write serves thousands of ids. A
// process that restarts after its clock went back starts at the mark, and repeats nothing. adapt/file_mark.hpp keeps a
// mark in a file. Yours may be a row in a database.

#include <chrono>
#include <concepts>
#include <cstdint>
#include <type_traits>

#include <coterie/core/clock.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The reasons why a high-water mark cannot be used.
enum class mark_errc : std::uint8_t {
    /// The mark is missing, cannot be read or is invalid. To do: check that its volume is mounted.
    load_failed,
    /// The mark could not be made durable. To do: check the disk.
    store_failed,
    /// A new mark was to be made, but there is one. To do: use it. Make a mark once for each worker id.
    exists,
    /// Another writer holds the mark. To do: try again. If that process is paused, resume or end it.
    busy,
};

[[nodiscard]] constexpr const char* describe(mark_errc code) noexcept {
    switch (code) {
        case mark_errc::load_failed: return "high-water mark cannot be read";
        case mark_errc::store_failed: return "high-water mark cannot be written";
        case mark_errc::exists: return "high-water mark exists already";
        case mark_errc::busy: return "another writer holds the high-water mark";
    }
    return "unknown mark error";
}

/// Storage for one time that survives restarts.
///
/// `load` returns the time that was stored last, or the minimum if it is known that there was none. A missing mark
/// must be load_failed: with the minimum, ids would repeat. `store` returns when the time is durable.
/// A generator calls it from one thread at a time. Generators must not share one storage, unless it is a file_mark.
template <class M>
concept high_water_mark = requires(std::remove_reference_t<M>& mark, sys_milliseconds t) {
    { mark.load() } -> std::same_as<expected<sys_milliseconds, mark_errc>>;
    { mark.store(t) } -> std::same_as<expected<void, mark_errc>>;
};

/// Stands for no high-water mark. Ids can then repeat if the clock goes back over a restart, or if two instances of a
/// service overlap.
struct no_mark {
    /// The risk is chosen by this name, so `{}` does not make one.
    explicit no_mark() = default;

    /// Returns the minimum. `store` does nothing.
    [[nodiscard]] static expected<sys_milliseconds, mark_errc> load() noexcept {
        return sys_milliseconds::min();
    }
    [[nodiscard]] static expected<void, mark_errc> store(sys_milliseconds) noexcept { return {}; }
};

/// A high-water mark in memory, for tests. Lend it to several generators in turn.
class memory_mark {
public:
    memory_mark() = default;

    /// An object that was given a copy would store nothing for its successor. For an intended copy, assign.
    // clang-format off: compilers quote this line in their error
    memory_mark(const memory_mark&) = delete;  // Use a reference (memory_mark&), or std::move.
    // clang-format on
    memory_mark(memory_mark&&) noexcept = default;
    memory_mark& operator=(const memory_mark&) = default;
    memory_mark& operator=(memory_mark&&) noexcept = default;

    /// Returns the time that was stored last, or the minimum.
    [[nodiscard]] expected<sys_milliseconds, mark_errc> load() const noexcept { return t_; }
    /// Stores a time. Never fails.
    [[nodiscard]] expected<void, mark_errc> store(sys_milliseconds t) noexcept {
        t_ = t;
        ++stores_;
        return {};
    }

    /// Returns the number of calls of `store`.
    [[nodiscard]] std::uint64_t stores() const noexcept { return stores_; }

private:
    sys_milliseconds t_ = sys_milliseconds::min();
    std::uint64_t stores_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Checks the option `mark_ahead`. A `no_limit` that was held in nanoseconds arrives here as 292 years.
constexpr const char* find_bad_mark_ahead(std::chrono::milliseconds mark_ahead) noexcept {
    constexpr auto endless =
        std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::nanoseconds::max());
    if (mark_ahead >= endless) mark_ahead = no_limit;
    COTERIE_DETAIL_REFUSE_NO_LIMIT(mark_ahead, "a restart waits for the high-water mark");
    return nullptr;
}

/// An inherited `store_at_least` does not count, because it would bypass the `store` of the derived class.
template <class M>
concept declares_store_at_least =
    std::same_as<decltype(&M::store_at_least),
                 expected<void, mark_errc> (M::*)(sys_milliseconds, std::chrono::nanoseconds)
                     const>;

/// Stores the next mark of a generator. Where the storage can, it keeps the later mark of another generator.
template <class Mark>
[[nodiscard]] constexpr expected<void, mark_errc> raise_mark(
    Mark& mark, sys_milliseconds t, [[maybe_unused]] std::chrono::nanoseconds max_wait) {
    if constexpr (declares_store_at_least<std::remove_cv_t<Mark>>) {
        return mark.store_at_least(t, max_wait);
    } else {
        return mark.store(t);
    }
}

enum class lock_outcome : std::uint8_t {
    held,
    in_use,  ///< by another process, or by a holder that does not share it
    failed
};

/// Keeps other processes from making the same ids under one mark. Only a file_mark can, and it specialises this class.
template <class Mark>
struct mark_lock {
    static constexpr lock_outcome take(const Mark& /*mark*/, std::uint64_t /*number*/,
                                       bool /*is_shared*/) noexcept {
        return lock_outcome::held;
    }
    static constexpr bool is_held() noexcept { return true; }
    static constexpr void release() noexcept {}
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI
