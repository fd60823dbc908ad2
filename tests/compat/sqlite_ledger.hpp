// SPDX-License-Identifier: BSL-1.0
#pragma once

// Raft nodes with their state on disk, for the folder state/ of each release. The writer (writers/state.cpp) compiles
// this file against a release, and the tests compile it against today's headers. So its rows are never changed.

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/session_command.hpp>
#include <coterie/core/hosted.hpp>

#include "compat/library_cluster.hpp"

namespace coterie::test::library {

/// A state that keeps each command in a row. The key has as many bytes as there are rows before it.
struct sqlite_ledger {
    using command = std::string;
    using answer = std::uint64_t;

    adapt::sqlite_state rows;

    answer apply(const command& line) {
        const auto before = lines().size();
        rows.put(std::string(before, '\xff'), line);
        return before + 1;
    }
    consensus::state_store* store() { return &rows; }

    [[nodiscard]] std::vector<std::string> lines() const {
        std::vector<std::string> all;
        rows.scan("", [&](std::string_view /*key*/, std::string_view line) {
            all.emplace_back(line);
            return true;
        });
        return all;
    }
};

/// The commands before the checkpoint, which the long one causes. After them only the log has the command "last".
inline std::vector<std::string> checkpointed_lines() {
    return {"first", "", std::string("\0\xff", 2), std::string(1000, 'x')};
}

/// A node with the log `ledger` and the store `ledger.state`.
class sqlite_node : public folder_host {
public:
    using replica = consensus::replicated<sqlite_ledger>;

    sqlite_node(const std::filesystem::path& folder, const std::string& name, std::uint64_t boot,
                const std::vector<std::string>& first_voters = {})
        : folder_host(folder, name, boot, {.key = small_segments.key}) {
        consensus::replicated_options options;
        options.snapshot_after_bytes = 1000;
        // A new member gets the rows, and gets them in several parts.
        options.raft.kept_entries = 0;
        options.raft.max_catch_up_bytes = 1;
        options.raft.snapshot_part_bytes = 500;
        // Simulated hours may pass while a slow disk syncs.
        options.session_timeout = std::chrono::hours(1000);
        sqlite_ledger state{adapt::sqlite_state::open(folder / name / "ledger.state").value()};
        replica node({.name = name, .boot = boot, .first_voters = first_voters}, options,
                     std::move(state));
        hosted_ = add("ledger", std::move(node)).value();
    }

    [[nodiscard]] hosted<replica>& shared() { return *hosted_; }
    [[nodiscard]] const replica& protocol() const { return hosted_->protocol(); }
    [[nodiscard]] std::vector<std::string> lines() const { return protocol().machine().lines(); }
    [[nodiscard]] bool leads() const { return protocol().log().leader() == name(); }

    /// Calls `append(log, now, out)`, and returns the index of the new entry.
    std::uint64_t with_log(auto append) {
        return hosted_->call([&](replica& r, auto now, auto& out) {
            return r.with_log(now, out, [&](auto& log) { return append(log, now, out); }).value();
        });
    }
    std::uint64_t propose(const consensus::session_command<std::string>& c) {
        return with_log([&](auto& log, auto now, auto& out) { return log.propose(c, now, out); });
    }

private:
    hosted<replica>* hosted_ = nullptr;
};

/// Runs the nodes until `is_done()`. The threads of the stores need real time.
void run_until(std::initializer_list<folder_host*> nodes, auto is_done) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    for (folder_host::run(nodes); !is_done(); folder_host::run(nodes)) {
        if (std::chrono::steady_clock::now() > end)
            throw std::runtime_error("the nodes have not reached the expected state in a minute");
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
}

}  // namespace coterie::test::library
