// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of the records and messages that date from 0.5.0.

#include <string>
#include <vector>

#include <coterie/consensus/raft_message.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_message.hpp>

#include "compat/library_values.hpp"
#include "compat/sample.hpp"

namespace coterie::test::library {

inline std::vector<sample> commit_index_samples() {
    replication::epoch_log log;
    log.begin_epoch(5);
    log.set_tag(5, wide);
    log.add(bytes_of("first"));
    const replication::shipping_record plain{.epoch = 5, .entries = log, .committed = 2};
    replication::shipping_record with_members = plain;
    with_members.members = {.epoch = 5, .admissions = 1, .names = {"a", "b"}};
    // The number 2^62 + 2 announces the commit index, and 2^62 + 1 the members. The epoch follows them.
    const std::string committed = "828080808080808040 02";
    return {
        in_version(4, "record", committed + "05", plain),
        in_version(4, "record_with_members",
                   committed + "818080808080808040  05 01 02 0161 0162  05", with_members),
    };
}

/// These messages of Raft have an older layout. With the term 0, they name a wait.
inline std::vector<sample> raft_wait_samples() {
    using message = consensus::raft_message<std::string>;
    using enum consensus::raft_kind;
    // These are the cluster, the disk and the term. The kind stands before them, and the index after them.
    const std::string head = "0000000000000000 0000000000000000 00";
    return {
        encoded("probe", "00" + head + "00 00", message{.kind = pre_vote}),
        encoded("last_entry", "0e" + head + "ac02",
                message{.kind = heartbeat_answer, .index = 300}),
        encoded("other_cluster", "0f" + head + "00",
                message{.kind = heartbeat_answer, .yes = true}),
    };
}

}  // namespace coterie::test::library
