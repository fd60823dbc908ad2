// SPDX-License-Identifier: BSL-1.0
#pragma once

// The program of a node. It is the same in the simulated world and on real sockets.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim.hpp>

#include "members/heartbeats.hpp"

namespace examples {

/// What a node says of itself, and how often it asks others whether they are there.
struct member_options {
    std::string metadata = {};  // NOLINT(readability-redundant-member-init)
    std::chrono::nanoseconds interval = std::chrono::seconds(1);
    std::vector<std::string> contacts = {};  // NOLINT(readability-redundant-member-init)
};

/// Something has happened, as one node sees it.
struct happening {
    std::string what;                // "failed"
    std::string member;              // to whom
    std::string detail = {};         // NOLINT(readability-redundant-member-init)
    std::optional<double> phi = {};  // how improbable its silence is by now
};

/// A member, as one node sees it.
struct member_row {
    std::string name;
    coterie::membership::member_state state;
    std::uint64_t incarnation;
    std::optional<double> phi;             // none for this node, and for who is not up
    std::chrono::microseconds round_trip;  // 0: not measured
    std::vector<std::string> unreached_by;
    std::string metadata;
};

/// Knows the members, and tells what happens to them.
class member_node : public std::enable_shared_from_this<member_node> {
public:
    using listener = coterie::callback<void(const happening&)>;

    /// Runs on a host, for as long as that does. `told` is called for each thing that happens.
    static std::shared_ptr<member_node> start(coterie::host& node, const member_options& options,
                                              listener told);

    /// All members by name.
    [[nodiscard]] std::vector<member_row> rows() const;

private:
    using swim = coterie::membership::swim;

    member_node(coterie::host& node, const member_options& options, listener told);

    void hear(const coterie::membership::swim_event& e);
    bool compare_links();
    void compare_links_regularly();

    coterie::host& node_;
    coterie::hosted<swim>& members_;
    coterie::hosted<heartbeats>& beats_;
    std::chrono::nanoseconds interval_;
    std::vector<coterie::membership::broken_link> broken_;  // of which was told
    listener told_;
};

}  // namespace examples
