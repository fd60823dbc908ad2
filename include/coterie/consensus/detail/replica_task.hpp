// SPDX-License-Identifier: BSL-1.0
#pragma once

// Work that `replicated` does beside its commands, in short steps: a backup, a comparison of replicas, or the digest of its
// state. The kinds of task are defined in headers of their own, so that a program compiles only those that it uses.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/small_vector.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

struct row_change;

namespace detail {

/// `R` is the `basic_replicated` that owns it.
template <class R>
class replica_task {
public:
    /// A task ends if the application has not called for it for so long.
    static constexpr std::chrono::seconds idle_limit{60};
    /// One step reads so many bytes of rows, and the next one follows after `step_interval`.
    static constexpr std::size_t step_bytes = std::size_t{64} << 10;
    static constexpr std::chrono::milliseconds step_interval{1};

    replica_task() = default;
    replica_task(const replica_task&) = delete;
    replica_task& operator=(const replica_task&) = delete;
    virtual ~replica_task() = default;

    /// Follows each call of the node. Returns: false if the task has ended.
    virtual bool settle(R& r, steady_time now, typename R::output& out) = 0;
    /// Takes an entry of a comparison: see detail/replica_digest.hpp.
    virtual void take(std::uint64_t /*index*/, std::uint64_t /*word*/) {}
    /// Takes the writes of the entries that were just applied, if `wants_changes`.
    virtual void take_changes(const std::vector<row_change>& /*changes*/) {}

    std::uint64_t number = 0;  // of the application's request; 0: there is none
    steady_time wake_at = steady_time::max();
    bool wants_changes = false;
    bool is_cancelled = false;       // It still emits the event for which a call waits.
    bool is_state_replaced = false;  // A state from the leader has taken the place of this node's.
};

/// The tasks of a node. A copy of a node has none.
template <class R>
struct replica_tasks {
    replica_tasks() = default;
    replica_tasks(const replica_tasks& /*other*/) noexcept {}
    replica_tasks(replica_tasks&& other) noexcept : all(std::move(other.all)) {}
    replica_tasks& operator=(replica_tasks other) noexcept {
        all = std::move(other.all);
        return *this;
    }
    ~replica_tasks() = default;

    void settle(R& r, steady_time now, typename R::output& out) {
        // `erase_if` would leave null pointers in the list if a task throws.
        for (std::size_t i = 0; i < all.size();) {
            if (all[i]->settle(r, now, out))
                ++i;
            else
                all.erase(&all[i]);
        }
    }
    [[nodiscard]] replica_task<R>* find(std::uint64_t number) const noexcept {
        for (const auto& task : all)
            if (task->number == number && !task->is_cancelled) return task.get();
        return nullptr;
    }

    coterie::detail::heap_vector<std::unique_ptr<replica_task<R>>> all;
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
