// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of the messages, records and snapshots that date from 0.4.0.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/raft_notice.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/membership/detail/resolver_message.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>
#include <coterie/replication/detail/replicator/mesh_message.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>
#include <coterie/replication/detail/replicator/state_summary.hpp>
#include <coterie/replication/detail/ring/ring_message.hpp>
#include <coterie/replication/store_message.hpp>

#include "compat/crdt_samples.hpp"
#include "compat/directory_values_0_4.hpp"
#include "compat/library_values.hpp"
#include "compat/sample.hpp"

namespace coterie::test::library {

/// A configuration with the machine version 7, and its bytes.
inline consensus::configuration versioned_members() { return {.voters = {"a"}, .version = 7}; }
inline constexpr const char* versioned_members_bytes = " 010161 00 00 00  00  02 07000000  00 00 ";

inline std::vector<sample> machine_version_samples() {
    consensus::entry_run<std::string> entries;
    entries.begin_at(300);
    entries.push_members(4, versioned_members());
    const consensus::raft_record<std::string> record{
        .disk = wide, .term = 4, .vote = "a", .commit = 299, .entries = entries, .cluster_id = 9};
    const consensus::raft_snapshot snapshot{.disk = wide,
                                            .term = 4,
                                            .vote = "a",
                                            .index = 300,
                                            .log_term = 4,
                                            .members = versioned_members(),
                                            .state = bytes_of("state"),
                                            .cluster_id = 9};
    const consensus::raft_message<std::string> append{.kind = consensus::raft_kind::append,
                                                      .term = 4,
                                                      .index = 299,
                                                      .log_term = 3,
                                                      .commit = 298,
                                                      .entries = entries,
                                                      .cluster_id = 9};

    const std::string members = versioned_members_bytes;
    // These are the disk, the term with bit 63, the vote, the cluster id and the promise.
    const std::string ballot = "0102030405060788 84808080808080808001 0161 0900000000000000 00";
    // These are the kind with bit 7, the cluster id, the cluster, the disk and the term.
    const std::string head = "88 0900000000000000 0000000000000000 0000000000000000 04";
    return {
        encoded("configuration", members, versioned_members()),
        in_version(3, "record", ballot + "ab02  01 ac02 04", record),
        in_version(3, "snapshot", ballot + "ac02 04" + members + "057374617465", snapshot),
        in_version(3, "append", head + "ab02 03 aa02  01 ac02 04", append),
    };
}

/// All kinds of notices have the same fields, so one kind stands for all.
inline std::vector<sample> notice_samples() {
    using consensus::detail::raft_notice;
    const raft_notice notice{.kind = consensus::detail::notice_kind::change_response,
                             .number = 1,
                             .start = 2,
                             .applied = 3,
                             .applied_term = 4,
                             .members = versioned_members(),
                             .machine_version = 9,
                             .priority = 10,
                             .ticket = 5,
                             .changes = {{consensus::change_kind::remove, "b"}},
                             .raised_version = 11,
                             .outcome = {.ticket = 6, .request = 7, .index = 8, .refusal = {}}};
    const consensus::raft_message<std::string> message{
        .kind = consensus::raft_kind::notice, .term = 4, .part = bytes_of("part"), .cluster_id = 9};
    // A notice has no `==`, and its fields all have different values.
    const auto has_same_bytes = [](const raft_notice& a, const raft_notice& b) {
        return encode(a) == encode(b);
    };

    const std::string numbers = "05  01 02 03 04 05 06 07 08  09000000 0a000000 0b000000  00";
    return {
        encoded("notice", numbers + versioned_members_bytes + "01", notice, has_same_bytes),
        in_version(3, "message",
                   "9c 0900000000000000 0000000000000000 0000000000000000 04  0470617274", message),
    };
}

inline byte_counter counter_of_ten() {
    byte_counter counter;
    (void)counter.increment(2, 10U).value();
    return counter;
}

inline std::vector<sample> typed_anti_entropy_samples() {
    const crdt::anti_entropy_message<byte_counter> message{
        .session = 1, .up_to = 4, .delta = counter_of_ten(), .since = 3, .receiver = 2};
    return {in_version_2("delta", "02 0164  01 02 03 04  01  01 02 0a", message)};
}

inline std::vector<sample> replicator_samples() {
    namespace internal = replication::detail;
    const internal::start_record start{.node = "a",
                                       .is_gone = true,
                                       .shares = {.rank = 1024, .heir = {3, 4}},
                                       .quota = {.rank = 1, .heir = {5, 6}}};
    const internal::shared_state<byte_counter> state{.value = counter_of_ten(),
                                                     .handoffs = {.starts = {{{1, 2}, start}}}};
    const std::string state_bytes =
        "02  01 0000000000000001 0000000000000002  04 0161 01"
        "02 8008 0000000000000003 0000000000000004  02 01 0000000000000005 0000000000000006"
        "00  00  01 02 0a";

    const internal::link_header header{
        .session = 1,
        .receiver = 2,
        .number = 3,
        .incarnation = 4,
        .level = internal::data_level::complete,
        .round = 5,
        .response = {.round = 6, .position = 7, .level = internal::data_level::heard_all},
        .offer = 8,
        .wants_reply = true,
        .declines_handoff = true,
        .is_departing = true,
        .is_in_memory = true,
        .type = bytes_of("t")};
    using message = internal::mesh_message<byte_counter>;
    const internal::state_summary summary{{"v", {.cells = {9, 10, 11}, .context = bytes_of("c")}}};
    const std::string header_bytes = "02  0d 01 02 03 04 20 05  03 06 07 01  08 01 01 01 01 0174";

    // The hashes of a summary tell a peer which rows to send, so they are a part of the format.
    const internal::state_summary hashed = internal::summarizer(wide).summarize(state, false);
    const internal::progress_report announcement{.session = 1, .nodes = 3, .confirmed = {{1, 2}}};
    return {
        encoded("ledger", state_bytes, state),
        in_version_2("link_header", header_bytes + "01  01 0176  02 03090a0b 0163",
                     message{.header = header, .summary = summary}),
        encoded("summary", "02 016c", hashed),
        in_version(1, "announcement",
                   "00  01 0100000000000000 0300000000000000 01 0100000000000000 02",
                   message{.report = announcement}),
    };
}

inline std::vector<sample> label_samples() {
    using message = replication::store_message<std::string, text_value>;
    constexpr std::uint64_t report_number = (std::uint64_t{3} << 62) - 1;
    const message report{.request = report_number,
                         .ring = 2,
                         .what = replication::fetch_request{.tokens = {5, 6, 1}}};
    return {
        encoded("label",
                "01 0102030405060788 0900000000000000"
                "019c20cc84000003 019c20cc84000002 019c20cc84000001",
                first_label()),
        in_version(1, "report", "ffffffffffffffffbf01 02 03 03", report),
    };
}

/// These messages have an older layout, with values that mean something since 0.4.0.
inline std::vector<sample> new_meaning_samples() {
    using membership::detail::resolver_message;
    using membership::detail::roster_kind;
    using membership::detail::roster_message;
    const roster_message ended{.kind = roster_kind::chosen,
                               .cluster = 9,
                               .epoch = 7,
                               .round = 60,
                               .value = {.cluster = 9, .epoch = 8}};
    const membership::roster_member joiner{
        .name = "a", .process = 10, .stop_after = std::chrono::nanoseconds(300)};
    const roster_message withdrawal{
        .kind = roster_kind::roll_call, .round = 6, .value = {.members = {joiner}}};
    const replication::detail::ring_message lost_vote{
        .kind = replication::detail::ring_message_kind::tell_vote, .cluster = 9, .ranges = 1};
    const coordination::reply granted{
        .revision = 3,
        .lease = 2,
        .ttl = std::chrono::nanoseconds(300),
        .keys = {{.key = {}, .value = coordination::detail::cluster_entry, .created = 9}}};
    return {
        in_version_2("roster/ended", "07 06 09 07 3c 00 00  02 09 08",
                     resolver_message{.body = ended}),
        in_version_2("roster/withdrawal", "07 00 00 00 06 00 00  03 00 00 01 05 0161 0a 00 00 d804",
                     resolver_message{.body = withdrawal}),
        encoded("ring/lost_vote", "05 07 09 00 00 01", lost_vote),
        encoded("coordination/cluster", "00 03 02 d804 00  01 00 09636c75737465722031 09 00 00",
                granted),
    };
}

}  // namespace coterie::test::library
