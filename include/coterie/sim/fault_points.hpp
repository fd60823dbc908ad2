// SPDX-License-Identifier: BSL-1.0
#pragma once

// Marks places in a program where a rare branch can be forced: a short read, a full queue, a slow path. The program
// names them. A simulated run decides from its seed which of them are active, and how often they fire. In production
// they are constants that the compiler removes.
//
//   template <fault_point_source Faults = no_fault_points>
//   class store {
//       void flush() {
//           if (faults_.fires("store.flush_early")) return flush_half();
//           ...
//       }
//       [[no_unique_address]] Faults faults_;
//   };
//   store production;                                        // costs nothing
//   fault_points points(world.random("fault points"));
//   store<fault_points&> simulated(points);
//
// Source: Zhou et al., "FoundationDB: A Distributed Unbundled Transactional Key Value Store", SIGMOD
// 2021, section 4: buggification.

#include <concepts>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <type_traits>

#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// A source that decides whether a named fault happens now.
template <class F>
concept fault_point_source = requires(std::remove_reference_t<F>& faults, std::string_view name) {
    { faults.fires(name) } -> std::same_as<bool>;
};

/// Fault points for production: none ever fires, and they cost nothing.
struct no_fault_points {
    [[nodiscard]] static constexpr bool fires(std::string_view) noexcept { return false; }
};

/// Fault points of one simulated run.
///
/// Each name is active or not for the whole run, so that runs differ in the faults that they see together. Complexity:
/// a look-up by name. Thread safety: none.
class fault_points {
public:
    /// Makes fault points. A name is active with probability `alive`; an active one fires with probability `firing`.
    explicit fault_points(rng random, double alive = 0.25, double firing = 0.05) noexcept
        : random_(random), alive_(alive), firing_(firing) {}

    /// Returns whether the fault of this name happens now.
    [[nodiscard]] bool fires(std::string_view name) {
        point& p = find(name);
        ++p.asked;
        if (silenced_ || !p.alive || !bernoulli(p.random, p.firing)) return false;
        ++p.fired;
        return true;
    }

    /// Makes a fault point active, with a new probability.
    void set(std::string_view name, double firing) {
        point& p = find(name);
        p.alive = true;
        p.firing = firing;
    }

    /// Stops all fault points: the calm at the end of a run.
    void silence() noexcept { silenced_ = true; }

    /// Returns how often the program reached a fault point. 0 means that the branch was not tested.
    [[nodiscard]] std::uint64_t asked(std::string_view name) const { return counted(name).asked; }
    /// Returns how often a fault point fired.
    [[nodiscard]] std::uint64_t fired(std::string_view name) const { return counted(name).fired; }

private:
    struct point {
        rng random{0};
        bool alive = false;
        double firing = 0;
        std::uint64_t asked = 0;
        std::uint64_t fired = 0;
    };

    // Each has a stream of its own, so that asking at one shifts no other.
    point& find(std::string_view name) {
        const auto found = points_.find(name);
        if (found != points_.end()) return found->second;
        rng own(rng(random_)(), name);
        const bool alive = bernoulli(own, alive_);
        return points_.emplace(std::string(name), point{own, alive, firing_, 0, 0}).first->second;
    }

    [[nodiscard]] point counted(std::string_view name) const {
        const auto found = points_.find(name);
        return found == points_.end() ? point{} : found->second;
    }

    rng random_;
    double alive_;
    double firing_;
    bool silenced_ = false;
    std::map<std::string, point, std::less<>> points_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
