// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the suites for all hosts need of a kind of host.

#include <string>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>

namespace coterie::test {

/// Nodes of some kind that reach each other by name.
class host_cluster {
public:
    host_cluster() = default;
    host_cluster(const host_cluster&) = delete;
    host_cluster& operator=(const host_cluster&) = delete;
    virtual ~host_cluster() = default;

    /// Starts a node, whose program is called now and after each restart.
    virtual void start(const std::string& name, callback<void(host&)> program) = 0;
    /// Ends a node without a word and starts it anew.
    virtual void restart(const std::string& name) = 0;
    /// Stops a node at once. Its host stays.
    virtual void stop(const std::string& name) = 0;
    /// The host of a node that runs.
    virtual host& at(const std::string& name) = 0;
    /// Lets things happen until the condition holds. Returns: false if that takes far too long.
    virtual bool run_until(callback<bool()> condition) = 0;
};

}  // namespace coterie::test
