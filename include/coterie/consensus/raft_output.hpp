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
    [[COTERIE_DETAIL_ALWAYS_INLINE]] void clear() noexcept {
        if (!records.empty()) {
            for (auto& r : records) limit(r.record.entries);
            records.clear();
        }
        if (!messages.empty()) {
            for (auto& m : messages) limit(m.message.entries);
            messages.clear();
        }
        if (snapshot.has_value()) drop_snapshot();
        events.clear();
    }

private:
    // What a peer has made large once does not stay.
    [[COTERIE_DETAIL_ALWAYS_INLINE]] static void limit(entry_run<Command>& run) noexcept {
        constexpr std::size_t most = std::size_t{256} << 10;
        if (run.memory() > most) release(run);
    }
    [[gnu::noinline, gnu::cold]] static void release(entry_run<Command>& run) noexcept { run = {}; }
    [[gnu::noinline, gnu::cold]] void drop_snapshot() noexcept { snapshot.reset(); }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
