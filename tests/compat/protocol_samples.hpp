// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of the messages, records and snapshots that date from 0.2.0. library_codecs.hpp has the earlier ones.

#include <array>
#include <chrono>
#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/row_stream.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/session_command.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/store_message.hpp>

#include "compat/library_codecs.hpp"
#include "compat/library_values.hpp"
#include "compat/sample.hpp"

namespace coterie::test::library {

/// The first bytes of a message of version 2: its kind with bit 7 set, and `wide + 2` as its cluster id or its tag.
inline std::string flagged_kind(unsigned kind) {
    return hex_of(std::array{static_cast<std::byte>(0x80 | kind)}) + "0302030405060788";
}

inline std::vector<sample> raft_samples() {
    using command = consensus::session_command<std::string>;
    const std::chrono::nanoseconds promise(300);
    // These are the disk, the term with bit 63, the vote, the cluster id and the promise.
    const std::string ballot = "0102030405060788 c8818080808080808001 0162 0302030405060788 ac02";
    const consensus::raft_record<std::string> record{.disk = wide,
                                                     .term = 200,
                                                     .vote = "b",
                                                     .commit = 301,
                                                     .entries = marked_entries(),
                                                     .cluster_id = wide + 2,
                                                     .promise = promise};
    const consensus::raft_snapshot snapshot{.disk = wide,
                                            .term = 200,
                                            .vote = "b",
                                            .index = 301,
                                            .log_term = 7,
                                            .members = joint_members(),
                                            .state = bytes_of("state"),
                                            .cluster_id = wide + 2,
                                            .promise = promise};
    std::vector<sample> all{
        in_version_2("record", ballot, record),
        in_version_2("snapshot", ballot, snapshot),
        encoded("session_command/limit", "00 4d ac02",
                command{.sequence = 77, .acknowledged = 300}),
        encoded("session_command/timeout", "00 d804 05",
                command{.sequence = 600, .acknowledged = 5}),
    };
    const auto add = [&](const std::string& name, consensus::raft_message<std::string> m) {
        m.cluster_id = wide + 2;
        if (m.kind == consensus::raft_kind::heartbeat_answer) m.promise = promise;
        const unsigned kind = 2 * static_cast<unsigned>(m.kind) + (m.yes ? 1 : 0);
        all.push_back(in_version_2(name, flagged_kind(kind), m));
    };
    visit_raft_messages(add);
    return all;
}

/// The values that have a meaning of their own in both versions of Raft's formats.
inline std::vector<sample> raft_value_samples() {
    using message = consensus::raft_message<std::string>;
    constexpr auto response = consensus::raft_kind::heartbeat_answer;
    // These are the kind, the cluster, the disk and the term. The index, the number and the clock follow.
    const std::string head = "0e 0000000000000000 0000000000000000 01";
    return {
        encoded("reads_version_2", head + "00 00 80808080808080808001",
                message{.kind = response, .term = 1, .clock = consensus::detail::version_2_bit}),
        encoded("empty_log", head + "808080808080808040 00 00",
                message{.kind = response, .term = 1, .index = consensus::max_index}),
        encoded("disk_being_replaced", "010161 00 00 00  01 0161 0000000000000000  00 00 00",
                consensus::configuration{.voters = {"a"}, .disks = {{.node = "a", .number = 0}}}),
    };
}

/// The frames of a state transfer in which the leader deletes a row that it has already sent.
inline std::vector<sample> transfer_samples() {
    consensus::simulated_state::disk disk;
    disk.rows = {{"a", "1"}, {"b", "2"}};
    const std::vector<consensus::row_change> deletion{{.key = "a", .value = {}}};
    consensus::detail::row_sender sender;
    (void)sender.scan(consensus::simulated_state(disk, 1), 1);
    sender.add_changes(deletion);

    constexpr std::size_t max_bytes = 100;
    const auto is_read_from = [](std::span<const std::byte> stored) {
        consensus::detail::row_receiver receiver;
        receiver.add(0, stored);
        std::string changes;
        for (int frame = 0; frame < 2; ++frame)
            for (const consensus::row_change& c : receiver.next(max_bytes).rows)
                changes += c.key + '=' + c.value.value_or("deleted") + ' ';
        return changes == "a=1 a=deleted ";
    };
    const auto frames = sender.part(0, max_bytes);
    return {{.name = "deleted_row",
             .begins_with = "01 0500000000000000 f638cea8 0161 01 0131"
                            "01 0300000000000000 758c1b56 0161 00",
             .bytes = {frames.begin(), frames.end()},
             .is_read_from = is_read_from}};
}

inline std::vector<sample> shipping_samples() {
    using enum replication::shipping_kind;
    // An upgraded cluster has epochs without a tag before those with one.
    replication::epoch_log log;
    log.begin_epoch(2);
    log.add(bytes_of("first"));
    log.begin_epoch(200);
    log.set_tag(200, wide);
    log.add(bytes_of("last"));
    const std::string epochs = "00 02  01 02  00 0102030405060788 02 c601";
    std::vector<sample> all{
        in_version_2("record", "c901" + epochs,
                     replication::shipping_record{.epoch = 201, .entries = log}),
        in_version_2("snapshot", "c901 03" + epochs,
                     replication::shipping_snapshot{
                         .epoch = 201, .index = 3, .log = log, .state = bytes_of("state")}),
    };
    const auto add = [&](const std::string& name, replication::shipping_message m) {
        m.cluster = wide;
        m.epoch = 201;
        m.tag = wide + 2;
        m.sequence = 307;
        all.push_back(in_version_2(name, flagged_kind(static_cast<unsigned>(m.kind)), m));
    };
    add("append", {.kind = append, .index = 301, .entries = log, .origin = log.origin()});
    add("taken", {.kind = taken, .index = 301, .wants_state = true});
    add("refused", {.kind = refused, .index = 301, .log_epoch = 2, .asked = 303, .least = 4});
    add("state", {.kind = state,
                  .number = 5,
                  .offset = 306,
                  .size = 700,
                  .entries = log,
                  .part = bytes_of("part"),
                  .origin = log.origin()});
    add("state_answer", {.kind = state_answer, .number = 5, .offset = 306});
    add("other_cluster", {.kind = other_cluster});
    return all;
}

inline std::vector<sample> store_samples() {
    const auto message = [](const replication::message_part& part) {
        return replication::store_message<std::string, text_value>{
            .request = 1, .ring = 2, .what = part};
    };
    return {
        in_version_2("part", "01 02 0a 03 ac02 05 0470617274",
                     message({.transfer = 3, .size = 300, .offset = 5, .bytes = bytes_of("part")})),
        in_version_2("part/request", "01 02 0a 03 00 09 00", message({.transfer = 3, .offset = 9})),
    };
}

inline constexpr coordination::keyspace_limits changed_limits{.max_changes = 101,
                                                              .max_request_bytes = 10'002,
                                                              .max_answer_bytes = 10'003,
                                                              .max_bytes = 10'004,
                                                              .max_history = 5,
                                                              .max_leases = 106,
                                                              .min_ttl = std::chrono::seconds(7),
                                                              .max_ttl = std::chrono::seconds(80)};

inline std::vector<sample> coordination_samples() {
    return {encoded("set_limits", "03 08 0065 00924e 00934e 00944e 0005 006a",
                    coordination::keyspace::set_limits(changed_limits))};
}

}  // namespace coterie::test::library
