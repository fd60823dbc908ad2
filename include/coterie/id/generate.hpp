// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes an id in one line, without a generator of your own:
//
//   expected<id::ulid, id::id_error> order = id::generate_ulid();
//
// Each thread has its own generators behind these functions. They use the machine's clock and the entropy of the
// operating system. A child of fork() starts with new random bits. For another policy, clock or source, make a
// generator.
//
// The ids of one thread grow, also if the clock steps back by up to 10 s. After a longer step they start again at the
// clock's time, with new random bits. They stay unique, but sort before those that were made while the clock was ahead.

#include <array>
#include <cstddef>
#include <span>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/id/uuid_v7_generator.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// Makes a ULID with the present time.
/// Errors: no_entropy, no_memory, before_epoch. Complexity: as ulid_generator. Thread safety: any number of threads.
[[nodiscard]] inline expected<ulid, id_error> generate_ulid();

/// Makes a version 7 UUID with the present time, by method 2 of RFC 9562.
/// Errors: no_entropy, no_memory, before_epoch. Complexity: as uuid_v7_generator. Thread safety: any number of threads.
[[nodiscard]] inline expected<uuid, id_error> generate_uuid_v7();

/// Makes a version 4 UUID: 122 secure random bits.
/// Errors: no_entropy. Thread safety: any number of threads.
[[nodiscard]] inline expected<uuid, id_error> generate_uuid_v4();

/// Makes a version 4 UUID of the entropy of an environment.
template <environment Environment>
[[nodiscard]] expected<uuid, id_error> generate_uuid_v4(const Environment& env);

/// Gives the calling thread's generators new random bits. Call it after a virtual machine was cloned or restored.
inline void reseed_this_thread() noexcept;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

struct thread_generators {
    ulid_generator<> ulids;
    uuid_v7_generator<> uuids;
};

/// The calling thread's generators: null before their first use, and after their destructor.
COTERIE_DETAIL_PROCESS_WIDE inline thread_generators*& of_this_thread() noexcept {
    // This needs no destructor, and so can be looked at until the thread has ended.
    thread_local thread_generators* mine = nullptr;
    return mine;
}

/// Makes the thread's generators, once. A destructor of another thread_local may run after theirs: it gets null.
COTERIE_DETAIL_PROCESS_WIDE inline thread_generators* make_for_this_thread() {
    thread_local bool is_over = false;
    struct owner {
        thread_generators object;
        ~owner() {
            of_this_thread() = nullptr;
            is_over = true;
        }
    };
    if (is_over) return nullptr;
    thread_local owner o{thread_generators()};
    return of_this_thread() = &o.object;
}

template <class T, class Call>
[[gnu::noinline]] auto with_new(T thread_generators::* which, Call call) {
    if (thread_generators* const mine = make_for_this_thread()) return call(mine->*which);
    T another;
    return call(another);
}

/// `call` with the thread's own T; at the very end of the thread, with a new one.
template <class T, class Call>
[[gnu::always_inline]] inline auto with_this_threads(T thread_generators::* which, Call call) {
    if (thread_generators* const mine = of_this_thread()) [[likely]]
        return call(mine->*which);
    return with_new(which, call);
}

template <class Generator>
[[gnu::noinline]] auto restart(Generator& ids) {
    ids.reseed();
    return ids.next();
}

/// Returns the next id. If the clock is further behind the last id than the policy allows, the generator forgets that
/// id. The caller of a one-line function has no generator to replace, and would get errors until the clock caught up.
inline constexpr auto next_or_restart = [](auto& ids) {
    auto made = ids.next();
    if (!made.has_value() && made.error().code == id_errc::clock_regressed) [[unlikely]]
        made = restart(ids);
    return made;
};

}  // namespace detail

inline expected<ulid, id_error> generate_ulid() {
    return detail::with_this_threads(&detail::thread_generators::ulids, detail::next_or_restart);
}

inline expected<uuid, id_error> generate_uuid_v7() {
    return detail::with_this_threads(&detail::thread_generators::uuids, detail::next_or_restart);
}

template <environment Environment>
expected<uuid, id_error> generate_uuid_v4(const Environment& env) {
    std::array<std::byte, 16> bytes{};
    if (!env.fill(bytes).has_value()) return unexpected(id_error{id_errc::no_entropy});
    return uuid::compose_v4(bytes);
}

inline expected<uuid, id_error> generate_uuid_v4() {
    return generate_uuid_v4(system_environment());
}

inline void reseed_this_thread() noexcept {
    const auto reseed = [](auto& source) { source.reseed(); };
    detail::with_this_threads(&detail::thread_generators::ulids, reseed);
    detail::with_this_threads(&detail::thread_generators::uuids, reseed);
    system_environment::reseed();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
