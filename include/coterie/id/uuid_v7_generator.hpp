// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes version 7 UUIDs. Each one is larger than the last, and none is made twice. RFC 9562, section 6.2, has three
// methods to order the ids of one millisecond:
//
//   fixed_length_counter (method 1)       rand_a is a counter that starts at random below 2048 in each
//                                         millisecond; the other 62 bits are fresh each time
//   monotonic_random (method 2)           all 74 bits are one number, counted up within a millisecond by a
//                                         random step: the default
//   increased_clock_precision (method 3)  rand_a is the fraction of the millisecond in 4096ths; the other
//                                         62 bits are fresh, and counted up where even that is equal
//
//   id::uuid_v7_generator ids;                               // one for each thread
//   expected<id::uuid, id::id_error> order = ids.next();

#include <cstdint>
#include <span>
#include <utility>

#include <coterie/core/assert.hpp>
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
#include <coterie/id/uuid.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The method that orders the ids of one millisecond (RFC 9562, section 6.2).
enum class uuid_v7_method : std::uint8_t {
    fixed_length_counter,
    monotonic_random,
    increased_clock_precision,
};

/// The options of a generator of version 7 UUIDs.
struct uuid_v7_options {
    uuid_v7_method method = uuid_v7_method::monotonic_random;
    clock_policy clock{};
    tail_increment increment = tail_increment::random;  ///< of methods 2 and 3
    bool headroom = true;                               ///< as in monotonic_options

    /// Returns a message that names an invalid option, or null if all are valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (method > uuid_v7_method::increased_clock_precision)
            return "method: expected one of the three values of uuid_v7_method";
        return monotonic_options{clock, increment, headroom}.find_bad();
    }
};

/// Makes version 7 UUIDs, each larger than the last.
///
/// `Clock` may be an environment, as in `uuid_v7_generator<any_environment>`. On an environment's clock, also through a
/// filtered_clock, the entropy and the sleeper are by default those of that environment.
/// A clock, entropy source or sleeper may be a reference type: then the generator shares it. With a manual clock
/// `next` and `next_n` can wait only by a manual_sleeper.
/// Errors: clock_regressed, sequence_exhausted, before_epoch, time_exhausted, no_entropy. The policy in the options
/// decides about the first two. After an error the next call goes on.
/// Complexity: one clock read, and 4 (method 1: 8) bytes of entropy. Thread safety: none; fork() is safe.
template <class Clock = system_clock,
          class Entropy = coterie::detail::from_clock_or<Clock, os_entropy>,
          class Sleeper = coterie::detail::from_clock_or<Clock, blocking_sleeper>>
    requires clock_or_environment<Clock> &&
             entropy_source<coterie::detail::resolved_part<Entropy, Clock>>
class uuid_v7_generator {
public:
    explicit uuid_v7_generator(const uuid_v7_options& options = {},
                               Clock clock = coterie::detail::default_clock<Clock>(),
                               Entropy entropy = Entropy(), Sleeper sleeper = Sleeper()) noexcept
        : engine_({options.clock, options.increment, options.headroom}, std::forward<Clock>(clock),
                  std::forward<Entropy>(entropy), std::forward<Sleeper>(sleeper)),
          method_(options.method) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
    }

    /// Takes the clock, the entropy and the sleeper from an environment: `id::uuid_v7_generator ids(env)`.
    template <coterie::detail::gives_environment_for<Clock> Environment>
    explicit uuid_v7_generator(Environment&& env, const uuid_v7_options& options = {}) noexcept
        : uuid_v7_generator(options, coterie::detail::environment_in(env)) {}

    /// Returns the next id. It may wait, at most options.clock.max_wait, if the policy says so.
    [[nodiscard]] expected<uuid, id_error> next() {
        return by_method([this]<class Shape>() { return engine_.template next<Shape>(); });
    }

    /// Returns the next id, and never waits. The error says how long a wait would take.
    [[nodiscard]] expected<uuid, id_error> try_next() noexcept {
        return by_method([this]<class Shape>() { return engine_.template try_next<Shape>(); });
    }

    /// Fills all of `out`, in growing order, with one clock read for each unit of time. After an error do not use its
    /// contents.
    [[nodiscard]] expected<void, id_error> next_n(std::span<uuid> out) {
        return by_method(
            [this, out]<class Shape>() { return engine_.template next_n<Shape>(out); });
    }

    /// Starts with new random bits. Call it after a virtual machine was cloned or restored, because both copies have
    /// the same state. The next id may sort before the last one of the same millisecond.
    void reseed() noexcept { engine_.reseed(); }

private:
    // The number is what is left of the id without version and variant: 60 bits and 62.
    using bit_shape = detail::bit_shape;
    template <bit_shape Bits>
    struct shape : detail::id_shape<uuid, Bits> {
        static uuid make(std::uint64_t high, std::uint64_t low) noexcept {
            const std::uint64_t time = high >> 12 << 16;
            return uuid::from_words(time | 0x7000 | (high & 0xFFF), std::uint64_t{2} << 62 | low);
        }
    };
    using counter_shape = shape<bit_shape{.high_tail = 12, .low_bits = 62, .counter = true}>;
    using random_shape = shape<bit_shape{.high_tail = 12, .low_bits = 62}>;
    using precision_shape = shape<bit_shape{.key_fraction = 12, .low_bits = 62}>;

    template <class Call>
    auto by_method(Call&& call) {
        if (method_ == uuid_v7_method::monotonic_random) [[likely]] {
            return call.template operator()<random_shape>();
        }
        return by_other_method(call);
    }

    // By itself, so that it does not take registers from the default, which on a coarse clock would cost a
    // third more then.
    template <class Call>
    [[gnu::noinline]] auto by_other_method(Call& call) {
        return method_ == uuid_v7_method::fixed_length_counter
                   ? call.template operator()<counter_shape>()
                   : call.template operator()<precision_shape>();
    }

    detail::monotonic_engine<Clock, Entropy, Sleeper> engine_;
    uuid_v7_method method_;
};

// --- details ---------------------------------------------------------------------------------------

template <coterie::detail::gives_environment Environment>
uuid_v7_generator(Environment&&, const uuid_v7_options& = {})
    -> uuid_v7_generator<coterie::detail::environment_type<Environment>>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
