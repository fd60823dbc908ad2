// SPDX-License-Identifier: BSL-1.0
#pragma once

// The steps of an operator's procedures that only a test knows. Include sim/cluster_operator.hpp, which runs them.

#include <chrono>
#include <cstddef>
#include <memory>

#include <coterie/core/callback.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/node.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// The callback of a step. Call it without an argument, or pass it to a call whose result converts to `bool`.
///
/// The step is over at the first success. It begins again if all copies of the callback are destroyed before, as by
/// an error or a crash. So a step that has to wait for something just returns.
class step_done {
public:
    /// Reports a success, or the result of an attempt.
    void operator()() const { *has_succeeded_ = true; }
    void operator()(const auto& result) const {
        if (result) (*this)();
    }

private:
    friend class cluster_operator;
    std::shared_ptr<bool> has_succeeded_ = std::make_shared<bool>(false);
};

/// The functions that a `cluster_operator` calls. Each is optional, but a restore needs both of its own.
///
/// A step gets the node that it is about, which may be down. It must be safe to repeat.
struct procedures {
    using step = callback<void(node&, const step_done&)>;

    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    /// Adds a new node, which has started with an empty disk, to the cluster.
    step add_member{};
    /// Removes a node that is lost, or that is about to leave.
    step remove_member{};
    /// Takes a node back that has an empty disk or an older copy. The default is `remove_member` and then `add_member`.
    step repair{};
    /// Ends when a new, repaired or restored node has the data. The default for a host is `wait_until_ready`.
    step wait_until_ready{};
    /// Takes a backup through this node, and keeps it in a variable of the test.
    step backup{};
    /// Writes the last backup to the empty disk of a node that is down.
    step restore{};
    /// Stops a program that is up, and reports whether it has left nothing behind. The default for a host is `stop` or
    /// `leave`, with `stop_limit`. Other programs end at once.
    callback<void(node&, bool is_leaving, callback<void(bool)> done)> stop{};
    /// Returns whether an action may begin now, and is not asked about one that is skipped anyway. The default destroys
    /// a disk only while the cluster has at least its first size.
    callback<bool(const fault&)> allows{};
    // NOLINTEND(readability-redundant-member-init)
    std::chrono::nanoseconds stop_limit = std::chrono::seconds(5);
    /// The most procedures at once, on different nodes. So it is also the most disks that are lost at once.
    std::size_t max_running = 1;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
