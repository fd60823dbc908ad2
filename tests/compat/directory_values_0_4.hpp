// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the folder directories_0_4/ of each release holds. The writer (writers/directories_0_4.cpp) compiles this file
// against a release, and the tests compile it against today's headers. So these values are never changed.

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <stdexcept>
#include <string>
#include <vector>

#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/text.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/replication/store_operation.hpp>

#include "compat/library_cluster.hpp"
#include "compat/library_values.hpp"

namespace coterie::test::library {

inline constexpr std::chrono::seconds call_timeout(5);

/// Calls `begin(callback)`, and runs the nodes. Throws unless the call has succeeded by then.
void complete_call(std::initializer_list<folder_host*> nodes, auto begin) {
    std::string problem = "the call has not completed";
    begin([&](const auto& result) { problem = result ? "" : to_string(result.error()); });
    folder_host::run(nodes);
    if (!problem.empty()) throw std::runtime_error(problem);
}

// --- the ledger of a replicator ----------------------------------------------------------------------

using tickets = crdt::bounded_counter<>;
using ticket_replicator = replication::replicator<tickets>;

/// A replica of the tickets.
class ticket_node : public folder_host {
public:
    ticket_node(const std::filesystem::path& folder, const std::string& name, std::uint64_t boot,
                const replication::replicator_options& options)
        : folder_host(folder, name, boot),
          hosted_(add("tickets", ticket_replicator(options)).value()) {}

    [[nodiscard]] hosted<ticket_replicator>& shared() { return *hosted_; }
    /// Returns how many tickets this start of the node may sell.
    [[nodiscard]] std::uint64_t quota() const {
        return hosted_->state().quota(hosted_->protocol().own_id());
    }
    void add_tickets(std::int64_t count) {
        update([count](tickets& stock, auto me) { return stock.increment(me, count); });
    }
    void sell(std::int64_t count) {
        update([count](tickets& stock, auto me) { return stock.decrement(me, count); });
    }

private:
    void update(auto change) {
        complete_call({this}, [&](auto done) { hosted_->update(change, call_timeout, done); });
    }

    hosted<ticket_replicator>* hosted_;
};

// --- machine versions --------------------------------------------------------------------------------

/// The `ledger` in a program of version 7, whose commands all need that version.
struct upgraded_ledger {
    using command = std::string;
    using answer = std::uint64_t;

    static constexpr std::uint32_t machine_version = 7;
    static std::uint32_t required_version(const command& /*line*/) { return machine_version; }

    answer apply(const command& line) {
        lines.push_back(line);
        return lines.size();
    }

    std::vector<std::string> lines;
    COTERIE_FIELDS(lines)
};

using upgraded_replica = consensus::replicated<upgraded_ledger>;

/// Adds the protocol `ledger` to a node.
inline hosted<upgraded_replica>* add_upgraded_ledger(
    folder_host& node, const std::vector<std::string>& first_voters = {},
    const consensus::replicated_options& options = {}) {
    const consensus::raft_identity identity{
        .name = node.name(), .boot = node.boot(), .first_voters = first_voters};
    return node.add("ledger", upgraded_replica(identity, options)).value();
}

/// The long line causes a snapshot where the options ask for one.
inline std::vector<std::string> upgraded_lines() {
    return {"first", std::string(1000, 'x'), "last"};
}

// --- labelled stores ---------------------------------------------------------------------------------

/// The label that a store gets with its `first_rows()`.
inline replication::store_label first_label() {
    return {.cluster_name = wide,
            .first_ring = 9,
            .served = stamp(3).time,
            .repaired = stamp(2).time,
            .purgeable = stamp(1).time};
}

/// The label that a store gets with its `later_rows()`.
inline replication::store_label later_label() {
    replication::store_label label = first_label();
    label.served = stamp(6).time;
    label.repaired = stamp(5).time;
    return label;
}

}  // namespace coterie::test::library
