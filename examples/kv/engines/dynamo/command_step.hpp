// SPDX-License-Identifier: BSL-1.0
#pragma once

// The commands that the engine dynamo has in flight, and the requests that they become.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/replication/coordinator.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"

namespace kv::dynamo {

/// A command that is under way: its keys are read or written one beside another.
struct task {
    operation command;
    std::size_t left = 0;  // keys
    std::int64_t count = 0;
    std::vector<std::string> parts{};  // of an array
    std::size_t size = 0;              // of these, in bytes
    std::string reply{};
    std::string error{};
    bool has_written = false;   // some key
    bool is_surely_not = true;  // the error says that its key was not written

    void end() {
        if (!error.empty()) {
            if (is_surely_not && has_written)
                error = "TIMEOUT some keys have been written. One was not: " + error;
            reply.clear();
            append_error(reply, error);
        } else if (command.what == action::set) {
            reply = ok;
        } else if (command.what == action::get_all) {
            append_array(reply, parts.size());
            for (const std::string& p : parts) reply += p;
        } else if (reply.empty()) {
            append_integer(reply, count);
        }
    }
};

/// Commands that are carried out together.
struct batch {
    std::uint64_t number;  // Later batches have higher ones.
    std::size_t keys;      // of all its commands
    std::vector<task> tasks;
    std::size_t left;
    std::optional<std::int64_t> now;  // the cluster time, from the moment at which there is one
    coterie::steady_time began;
    reply_handler done;
    std::span<operation> origin;     // where the caller had the commands
    std::size_t least_answered = 1;  // The tasks after these are reads, which may be given back.
    std::size_t answered = origin.size();  // The tasks after these are given back.
    std::size_t size = 0;                  // of the values that were read, in bytes
};

/// What is being done with one key of a command; or of several commands, where these are done by one request.
struct step {
    std::shared_ptr<batch> of;
    std::uint32_t place = 0;  // of its task
    std::uint32_t key = 0;
    unsigned attempts = 0;
    bool is_write = false;
    bool replaces = false;        // it writes a SET or a DEL
    bool is_sure = false;         // what was read stays
    std::int64_t gain = 0;        // what the command has counted when this has been written
    std::optional<entry> seen{};  // what INCR has added to
    bool leads = false;           // it counts in its crowd
    std::vector<step> others{};   // that came before it, and are done with it

    [[nodiscard]] task& command() const { return of->tasks[place]; }
    /// Without a cluster time only keys without a deadline are handled, for which any time will do.
    [[nodiscard]] std::int64_t now() const { return of->now.value_or(0); }
    [[nodiscard]] const operation& what() const { return command().command; }
    [[nodiscard]] const std::string& name() const { return what().keys[key]; }
};

/// Commands of one kind on one key. Those that come while some are under way wait, and are then done together.
struct crowd {
    std::size_t under_way = 0;
    std::vector<step> next;
};
using crowd_name = std::pair<action, std::string>;

inline bool is_of_set(action what) {
    return what == action::members || what == action::contains || what == action::count ||
           what == action::insert || what == action::remove;
}

inline entry_update text_update(const std::string& text, std::int64_t deadline) {
    return {.base = {.since = {}, .text = text}, .number = deadline};
}

/// Returns the cluster time for commands. With a quorum of one, a node must serve them although it has heard nobody.
inline std::optional<std::int64_t> command_time(const coterie::host& node,
                                                const dynamo_engine_options& o) {
    return cluster_milliseconds(node, o.r == 1 || o.w == 1);
}

/// Returns whether the map reads a key before it writes a SET or a DEL.
///
/// The only node of a ring needs no read first. Its replica refuses a write that an entry from before a step of the
/// clock would hide, and the map then reads that entry and writes again.
inline bool reads_first(const dynamo_engine_options& o) {
    return o.nodes.size() > 1 && o.r + o.w > o.n;
}

/// A SET or a DEL is later than all that has ended, whatever the clocks say. Other changes carry what they are made on.
inline coterie::replication::write_options how_to_write(const dynamo_engine_options& o,
                                                        const entry_update& u) {
    return {.w = o.w,
            .is_atomic = u.what == entry_update::kind::replace && reads_first(o),
            .is_durable = o.syncs};
}

}  // namespace kv::dynamo
