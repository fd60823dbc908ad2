// SPDX-License-Identifier: BSL-1.0
#pragma once

// Waits for a lock, an office or a worker id, and decides when to try again and with which status to give up.

#include <chrono>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "coordinate/connection.hpp"
#include "coordinate/runner.hpp"
#include "coordinate/times.hpp"

namespace coordinate {

/// What a process waits for.
struct wanted {
    using keys = std::vector<coterie::coordination::key_value>;
    using attempt = std::expected<coterie::adapt::holding, coterie::coordination::store_errc>;

    std::string name;
    coterie::coordination::key_range range;  ///< the keys that show who has it
    /// Returns who has it, as "web-1:4711 has it", or nothing if it is free.
    std::function<std::optional<std::string>(const keys&)> find_holder;
    /// Tells the user that the wait begins.
    std::function<void(const keys&)> announce;
    /// Asks the store for it, and waits at most so long for others.
    std::function<attempt(std::chrono::nanoseconds)> take;
    std::string refusal =
        "another has it";   ///< for a wait that has failed although no key showed a holder
    bool was_held = false;  ///< by this process, so the address of the store is right
};

/// Returns the name in a place of a queue, or its key if it has none, as those of `etcdctl lock`.
[[nodiscard]] std::string name_in(const coterie::coordination::key_value& place);
/// Returns the name of the holder of a lock. Requires: the queue is not empty.
[[nodiscard]] std::string first_in(const wanted::keys& queue);
/// Describes the wait for a lock, in whose queue this process is called `value`.
[[nodiscard]] wanted wanted_lock(const std::string& name, const std::string& value,
                                 const connection& client, const runner& run);

/// Waits for it. Errors: the exit status; the reason has been printed.
[[nodiscard]] std::expected<coterie::adapt::holding, int> acquire(const wanted& what,
                                                                  const lease_times& times,
                                                                  const connection& client,
                                                                  const runner& run);

}  // namespace coordinate
