// SPDX-License-Identifier: BSL-1.0
#pragma once

// The environment (core/environment.hpp) of a host or of a simulated node. Generators and logical clocks take it, so one
// program has the machine's time and entropy on sockets, and those of the seed in the simulation.
//
//   id::ulid_generator ids(node.environment());      // or, for short: ids(node)
//
// An event loop must not block, so this environment never waits. A blocking retry on it does not compile.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>

#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/environment.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/system_environment.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The clocks and the randomness of a `host` or a `sim::node`, which must outlive it.
///
/// Thread safety: that of the node.
template <class Node>
class event_loop_environment {
public:
    using result_type = std::uint64_t;

    explicit event_loop_environment(Node& node) noexcept : node_(&node) {}

    /// Return the steady time, the wall time, and the wall clock as an object.
    [[nodiscard]] steady_time now() const noexcept { return node_->now(); }
    [[nodiscard]] wall_time wall_now() const noexcept { return node_->wall_now(); }
    [[nodiscard]] environment_clock<event_loop_environment> wall_clock() const noexcept {
        return environment_clock<event_loop_environment>(*this);
    }

    /// Returns whether the node runs in the simulation.
    [[nodiscard]] bool is_simulated() const noexcept { return node_->is_simulated(); }

    /// Returns false at once. A generator that would wait returns its error instead.
    static bool sleep_for(std::chrono::nanoseconds /*d*/) noexcept { return false; }

    /// Draw from the node's `random()` in the simulation, and otherwise from the system_environment.
    [[nodiscard]] expected<void, entropy_errc> fill(std::span<std::byte> out) const noexcept {
        if (is_simulated()) return seeded_entropy(node_->random()()).fill(out);
        return system_environment::fill(out);
    }
    result_type operator()() const noexcept {
        return is_simulated() ? node_->random()() : system_environment()();
    }

    /// Does what system_environment::reseed does, unless the node is simulated.
    void reseed() const noexcept {
        if (!is_simulated()) system_environment::reseed();
    }

    /// The range of a draw: all 64-bit numbers.
    [[nodiscard]] static constexpr result_type min() noexcept { return rng::min(); }
    [[nodiscard]] static constexpr result_type max() noexcept { return rng::max(); }

private:
    Node* node_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
