// SPDX-License-Identifier: BSL-1.0
#pragma once

// A `replicated` set of numbers on simulated hosts, for the recipes of docs/raft-operations.md.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/host.hpp>

#include "consensus/number_set.hpp"  // IWYU pragma: export
#include "support/catch.hpp"
#include "support/operated_hosts.hpp"
#include "support/seed.hpp"

namespace coterie::test {

using shared_numbers = consensus::replicated<number_set>;

class operated_cluster final : public operated_hosts<shared_numbers> {
public:
    /// The timeout of the pages' calls.
    static constexpr std::chrono::seconds timeout{30};

    /// Starts the first voters of `identity`, and waits for their first writes.
    explicit operated_cluster(
        const consensus::raft_identity& identity = {.name = {}, .first_voters = {"a", "b", "c"}},
        const consensus::replicated_options& options = {}, std::uint64_t offset = 0)
        : operated_hosts(seed() + offset), options_(options) {
        for (const std::string& name : identity.first_voters) {
            settings[name] = identity;
            start(name);
        }
        wait_for_writes();
    }

    [[nodiscard]] const shared_numbers::raft_type& log_on(const std::string& name) {
        return on(name).protocol().log();
    }
    /// Waits for a leader that has committed all its entries, and returns its name.
    std::string leader() {
        std::string found;
        wait_until([&] {
            for (const std::string& name : running()) {
                const auto& log = log_on(name);
                if (log.leader() == name && log.term_of(log.committed()) == log.term())
                    found = name;
            }
            return !found.empty();
        });
        return found;
    }
    std::string follower() {
        node_names others = running();
        std::erase(others, leader());
        return others.front();
    }
    /// Calls `change_members` on the leader, which must succeed.
    void change(const std::vector<consensus::member_change>& changes) {
        const auto members = result_of<call_result<consensus::configuration, consensus::raft_errc>>(
            [&](auto done) { on(leader()).change_members(changes, timeout, done); });
        if (!members.has_value()) FAIL(to_string(members.error()));
    }
    /// Calls `change_member` on the leader, which must succeed.
    void change(consensus::change_kind what, const std::string& name) {
        const auto members = result_of<call_result<consensus::configuration, consensus::raft_errc>>(
            [&](auto done) { on(leader()).change_member(what, name, timeout, done); });
        if (!members.has_value()) FAIL(name << ": " << to_string(members.error()));
    }
    /// Waits for an event on a node, which names `about`.
    void wait_for(const std::string& name, consensus::replicated_event_kind what,
                  const std::string& about) {
        CAPTURE(name, what, about);
        wait_until([&] { return std::ranges::count(events_[name], std::pair(what, about)) > 0; });
    }

    /// Restarts all voters, and crashes the leader. Then each voter must have all acknowledged writes.
    void check_survives(const node_names& voters) {
        is_writing = true;
        wait_for_writes();
        for (const std::string& name : voters) restart(name);
        wait_for_writes();
        const std::string failed = leader();
        crash(failed);
        wait_for_writes();
        start(failed);
        stop_writing();
        CHECK(log_on(leader()).members().voters == voters);
        for (const std::string& name : voters) {
            CAPTURE(name);
            CHECK(log_on(leader()).members().counts(name));
            CHECK(lost_in(on(name).protocol().machine().numbers) == 0);
        }
    }

    /// The identity of each node at its next start. A node that is not listed has no `first_voters`.
    std::map<std::string, consensus::raft_identity> settings;
    /// The priority of each node at its next start.
    std::map<std::string, std::uint32_t> priorities;

private:
    void run_node(host& node) override {
        consensus::raft_identity identity = settings[node.name()];
        identity.name = node.name();
        events_[node.name()].clear();
        options_.raft.priority = priorities[node.name()];
        auto& shared = *node.add("log", shared_numbers(identity, options_)).value();
        shared.on_event([this, name = node.name()](const shared_numbers::event& e) {
            events_[name].emplace_back(e.what, e.node);
        });
    }
    void write(const std::string& name, std::uint64_t number) override {
        on(name).submit(number, std::chrono::seconds(2), [this, number](auto is_new) {
            if (!is_new.has_value()) return;
            if (!*is_new) FAIL_CHECK(number << " was applied twice");
            acknowledged.insert(number);
        });
    }

    consensus::replicated_options options_;
    std::map<std::string, std::vector<std::pair<consensus::replicated_event_kind, std::string>>>
        events_;
};

}  // namespace coterie::test
