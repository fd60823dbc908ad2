// SPDX-License-Identifier: BSL-1.0
#pragma once

// Who belongs to the cluster, as far as this node has heard: by SWIM (coterie/membership/swim.hpp). Each node tells where it listens
// for clients, and which settings it has that must be equal on all of them.

#include <memory>
#include <string>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

namespace kv {

/// A node of the cluster.
struct member {
    std::string name;
    std::string state;       ///< "alive", "suspect", "dead" or "left"
    std::string clients;     ///< where it listens for these
    std::string address;     ///< where other nodes find it
    std::string settings{};  ///< as it has told them; empty until then
};

/// The members that a node knows.
class member_view {
public:
    /// Adds SWIM to the node. `on_fault(text)` is called when a member has other settings, or another process the name of this node.
    static std::unique_ptr<member_view> start(
        coterie::host& node, const std::string& settings,
        coterie::callback<void(const std::string& text)> on_fault);
    virtual ~member_view() = default;

    /// Tells the others where this node listens for clients. From now on `on_change(name, is_reachable)` is called when a member
    /// comes, and when it is believed dead. Requires: the host has not run yet.
    virtual void serve(
        const std::string& clients,
        coterie::callback<void(const std::string& name, bool is_reachable)> on_change) = 0;
    /// All members by name, this node among them.
    [[nodiscard]] virtual std::vector<member> all() const = 0;
    /// Makes the others see this node as "left" until it restarts, so that they pass it no more requests or leadership.
    virtual void announce_stop() = 0;
};

}  // namespace kv
