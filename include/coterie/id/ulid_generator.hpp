// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes ULIDs. Each one is larger than the last, nobody can guess it from the others, and none is made twice. That
// holds within a millisecond, when the clock steps back, and in a child process.
//
//   id::ulid_generator ids;                                  // one for each thread
//   expected<id::ulid, id::id_error> order = ids.next();
//
// Within a millisecond the random part is counted up by a random step, or by one (monotonic_options.hpp).
// clock_policy.hpp says what happens when the clock steps back. For one id, id::generate_ulid() in generate.hpp is
// simpler.

#include <cstdint>
#include <span>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/environment_parts.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/detail/monotonic_engine.hpp>
#include <coterie/id/monotonic_options.hpp>
#include <coterie/id/ulid.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The options of a generator of ULIDs.
using ulid_options = monotonic_options;

/// Makes ULIDs, each larger than the last.
///
/// `Clock` may be an environment, as in `ulid_generator<any_environment>`. On an environment's clock, also through a
/// filtered_clock, the entropy and the sleeper are by default those of that environment.
/// A clock, entropy source or sleeper may be a reference type: then the generator shares it. With a manual clock
/// `next` and `next_n` can wait only by a manual_sleeper.
/// Errors: clock_regressed, sequence_exhausted, before_epoch, time_exhausted, no_entropy. The policy in the options
/// decides about the first two. After an error the next call goes on.
/// Complexity: one clock read, and 4 bytes of entropy. Thread safety: none; fork() is safe.
template <class Clock = system_clock,
          class Entropy = coterie::detail::from_clock_or<Clock, os_entropy>,
          class Sleeper = coterie::detail::from_clock_or<Clock, blocking_sleeper>>
    requires clock_or_environment<Clock> &&
             entropy_source<coterie::detail::resolved_part<Entropy, Clock>>
class ulid_generator {
public:
    explicit ulid_generator(const ulid_options& options = {},
                            Clock clock = coterie::detail::default_clock<Clock>(),
                            Entropy entropy = Entropy(), Sleeper sleeper = Sleeper()) noexcept
        : engine_(options, std::forward<Clock>(clock), std::forward<Entropy>(entropy),
                  std::forward<Sleeper>(sleeper)) {}

    /// Takes the clock, the entropy and the sleeper from an environment: `id::ulid_generator ids(env)`.
    template <coterie::detail::gives_environment_for<Clock> Environment>
    explicit ulid_generator(Environment&& env, const ulid_options& options = {}) noexcept
        : ulid_generator(options, coterie::detail::environment_in(env)) {}

    /// Returns the next id. It may wait, at most options.clock.max_wait, if the policy says so.
    [[nodiscard]] expected<ulid, id_error> next() { return engine_.template next<shape>(); }

    /// Returns the next id, and never waits. The error says how long a wait would take.
    [[nodiscard]] expected<ulid, id_error> try_next() noexcept {
        return engine_.template try_next<shape>();
    }

    /// Fills all of `out`, in growing order, with one clock read for each millisecond. After an error do not use its
    /// contents.
    [[nodiscard]] expected<void, id_error> next_n(std::span<ulid> out) {
        return engine_.template next_n<shape>(out);
    }

    /// Starts with new random bits. Call it after a virtual machine was cloned or restored, because both copies have
    /// the same state. The next id may sort before the last one of the same millisecond.
    void reseed() noexcept { engine_.reseed(); }

private:
    // The number is the id.
    struct shape : detail::id_shape<ulid, detail::bit_shape{.high_tail = 16, .low_bits = 64}> {
        static ulid make(std::uint64_t high, std::uint64_t low) noexcept {
            return ulid::from_words(high, low);
        }
    };

    detail::monotonic_engine<Clock, Entropy, Sleeper> engine_;
};

// --- details ---------------------------------------------------------------------------------------

template <coterie::detail::gives_environment Environment>
ulid_generator(Environment&&, const ulid_options& = {})
    -> ulid_generator<coterie::detail::environment_type<Environment>>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
