// SPDX-License-Identifier: BSL-1.0
#pragma once

// An environment (core/environment.hpp) that is chosen at run time. A class that is no template keeps it as a member, so
// one object file serves production and tests.
//
//   class shop {
//   public:
//       explicit shop(const any_environment& env = {}) : env_(env) {}   // the machine, or a test_environment
//   private:
//       any_environment env_;
//       id::ulid_generator<any_environment> ids_{env_};
//   };

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/environment.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/system_environment.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Holds any environment that can wait, and is the machine by default.
///
/// All copies share the environment that it holds, and keep it alive.
/// Complexity: the machine costs a comparison in each call. Any other environment costs a virtual call, and one
/// allocation at first. Thread safety: that of the environment.
class any_environment {
public:
    using result_type = std::uint64_t;

    // NOLINTBEGIN(google-explicit-constructor): to be a parameter
    /// Is the machine.
    any_environment() = default;
    any_environment(system_environment) noexcept {}

    /// Holds a copy of `env`.
    template <class Environment>
        requires(!std::same_as<Environment, any_environment> && waiting_environment<Environment>)
    any_environment(Environment env)
        : held_(std::make_shared<holder<Environment>>(std::move(env))) {}

    /// A blocking retry on such an environment would give up after its first attempt.
    template <class Environment>
        requires(!std::same_as<Environment, any_environment> && environment<Environment> &&
                 !waiting_environment<Environment>)
    // clang-format off: compilers quote this line in their error
    any_environment(Environment) = delete;  // A host or a simulated node cannot wait. Name its own type, such as host_environment.
    // clang-format on
    // NOLINTEND(google-explicit-constructor)

    /// Shares the environment. A move copies too, because an empty one would be the machine.
    any_environment(const any_environment&) = default;
    any_environment& operator=(const any_environment&) = default;

    /// Return the steady time, the wall time, and the wall clock as an object.
    [[nodiscard]] steady_time now() const noexcept { return held_ ? held_->now() : machine::now(); }
    [[nodiscard]] wall_time wall_now() const noexcept {
        return held_ ? held_->wall_now() : machine::wall_now();
    }
    [[nodiscard]] environment_clock<any_environment> wall_clock() const noexcept {
        return environment_clock<any_environment>(*this);
    }

    /// Returns false if the clocks are the machine's.
    [[nodiscard]] bool is_simulated() const noexcept { return held_ && held_->is_simulated(); }

    /// Wait as the environment does. Returns: false if the wait was cancelled.
    bool sleep_for(saturated_nanoseconds d) const {
        return held_ ? held_->sleep_for(d) : machine::sleep_for(d);
    }
    bool sleep_until(steady_time t) const {
        return held_ ? held_->sleep_until(t) : machine::sleep_until(t);
    }

    /// Fills `out` with the entropy of the environment.
    [[nodiscard]] expected<void, entropy_errc> fill(std::span<std::byte> out) const noexcept {
        return held_ ? held_->fill(out) : machine::fill(out);
    }

    /// Calls the `reseed` of the environment, if it has one.
    void reseed() const noexcept { held_ ? held_->reseed() : machine::reseed(); }

    /// Returns the next 64 random bits of the environment.
    result_type operator()() const noexcept { return held_ ? held_->draw() : machine()(); }

    /// The range of a draw: all 64-bit numbers.
    [[nodiscard]] static constexpr result_type min() noexcept { return rng::min(); }
    [[nodiscard]] static constexpr result_type max() noexcept { return rng::max(); }

private:
    using machine = system_environment;

    struct erased {
        virtual ~erased() = default;
        [[nodiscard]] virtual steady_time now() const = 0;
        [[nodiscard]] virtual wall_time wall_now() const = 0;
        [[nodiscard]] virtual bool is_simulated() const = 0;
        virtual bool sleep_for(std::chrono::nanoseconds d) const = 0;
        virtual bool sleep_until(steady_time t) const = 0;
        [[nodiscard]] virtual expected<void, entropy_errc> fill(std::span<std::byte> out) const = 0;
        virtual void reseed() = 0;
        virtual result_type draw() const = 0;
    };

    template <class Environment>
    struct holder final : erased {
        explicit holder(Environment given) : env(std::move(given)) {}

        [[nodiscard]] steady_time now() const override { return env.now(); }
        [[nodiscard]] wall_time wall_now() const override { return env.wall_now(); }
        [[nodiscard]] bool is_simulated() const override { return env.is_simulated(); }
        bool sleep_for(std::chrono::nanoseconds d) const override { return env.sleep_for(d); }
        bool sleep_until(steady_time t) const override { return env.sleep_until(t); }
        [[nodiscard]] expected<void, entropy_errc> fill(std::span<std::byte> out) const override {
            return env.fill(out);
        }
        void reseed() override {
            if constexpr (requires { env.reseed(); }) env.reseed();
        }
        result_type draw() const override { return env(); }

        Environment env;
    };

    std::shared_ptr<erased> held_;  // null: the machine
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
