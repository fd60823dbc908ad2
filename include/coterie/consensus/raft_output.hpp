// SPDX-License-Identifier: BSL-1.0
#pragma once

// The output of `raft` (consensus/raft.hpp). It reuses the memory of messages and records, so that a busy node
// allocates nothing.

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/reused_list.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// The output of `raft`, used like a protocol_output. `clear` keeps the memory.
template <class Command, class Event>
struct raft_output {
    reused_list<persist_request<raft_record<Command>>> records;
    std::optional<snapshot_request<raft_snapshot>> snapshot;  ///< to be written after `records`
    reused_list<outgoing<std::string, raft_message<Command>>> messages;
    std::vector<outgoing_event<Event>> events;

    /// Returns whether the output asks for nothing.
    [[nodiscard]] bool empty() const noexcept {
        return messages.empty() && records.empty() && events.empty() && !snapshot.has_value();
    }
    /// Empties the output.
    void clear() noexcept {
        for (auto& r : records) limit(r.record.entries);
        records.clear();
        for (auto& m : messages) limit(m.message.entries);
        messages.clear();
        snapshot.reset();
        events.clear();
    }

private:
    // What a peer has made large once does not stay.
    static void limit(entry_run<Command>& run) noexcept {
        constexpr std::size_t most = std::size_t{256} << 10;
        if (run.memory() > most) run = {};
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
