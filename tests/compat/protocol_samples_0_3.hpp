// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of the messages, records and snapshots that date from 0.3.0.

#include <chrono>
#include <string>
#include <vector>

#include <coterie/membership/detail/resolver_message.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/detail/ring/ring_message.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_members.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/ring_view_codec.hpp>
#include <coterie/replication/store_message.hpp>

#include "compat/library_values.hpp"
#include "compat/sample.hpp"

namespace coterie::test::library {

inline std::vector<sample> shipping_member_samples() {
    const replication::shipping_members members{.epoch = 5, .admissions = 1, .names = {"a", "b"}};
    // The number 2^62 + 1 announces the members, and the epoch follows them.
    const std::string head = "818080808080808040  05 01 02 0161 0162  05";
    replication::epoch_log log;
    log.begin_epoch(5);
    log.set_tag(5, wide);
    log.add(bytes_of("first"));
    const replication::shipping_record record{.epoch = 5, .entries = log, .members = members};
    const replication::shipping_snapshot snapshot{
        .epoch = 5, .index = 2, .log = log, .state = bytes_of("state"), .members = members};
    const replication::shipping_message append{.kind = replication::shipping_kind::append,
                                               .cluster = 9,
                                               .epoch = 5,
                                               .index = 1,
                                               .entries = log,
                                               .tag = wide,
                                               .sequence = 307,
                                               .origin = log.origin(),
                                               .members = members};
    return {
        in_version(3, "record", head, record),
        in_version(3, "snapshot", head + "02", snapshot),
        in_version(3, "append", "c0 0102030405060788", append),
    };
}

inline std::vector<sample> clock_samples() {
    using message = replication::store_message<std::string, text_value>;
    const message probe{.request = replication::clock_probe_bit + 1,
                        .ring = 2,
                        .what = replication::fetch_request{.tokens = {0}}};
    message response = probe;
    response.what = replication::clock_answer{.wall = 300, .agreed = 5};
    return {
        in_version(1, "probe", "818080808080808040 02 03 01", probe),
        in_version(3, "response", "818080808080808040 02 0b ac02 01 05", response),
    };
}

inline std::vector<sample> ring_samples() {
    const auto ring_of_one = [](const std::string& name) {
        return placement::hash_ring::make({{.name = name, .weight = 2, .zone = "z", .rack = "r"}},
                                          {.points = 1})
            .value();
    };
    const replication::ring_view settled(ring_of_one("a"), 7);
    replication::ring_view changing = settled;
    changing.begin_change(ring_of_one("b"));
    const replication::detail::ring_vote vote{.promised = {.round = 4, .proposer = 5},
                                              .accepted = {.round = 2, .proposer = 3},
                                              .value = changing};
    const replication::detail::ring_record record{
        .cluster = 9, .view = settled, .is_recovering = true, .vote = vote};
    const replication::detail::ring_message promise{
        .kind = replication::detail::ring_message_kind::promise,
        .cluster = 9,
        .number = 7,
        .complete = 10,
        .ranges = 11,
        .is_ready = true,
        .vote = vote};

    const std::string first = "01 07  03 01 00  01 0161 0000000000000040 017a 0172";
    const std::string next = "01  03 01 00  01 0162 0000000000000040 017a 0172";
    const std::string voted = "03  02 04 05  02 02 03  01" + first + next;
    return {
        encoded("view/settled", first + "00", settled),
        encoded("view/changing", first + next, changing),
        encoded("record", "04 09 01" + first + "00 01" + voted, record),
        encoded("message", "07 03 09 07 0a 0b 01" + voted, promise),
    };
}

inline std::vector<sample> roster_samples() {
    const membership::roster_member member{.name = "a",
                                           .process = 10,
                                           .roles = 11,
                                           .up_number = 1,
                                           .stop_after = std::chrono::nanoseconds(300),
                                           .is_down = true};
    const membership::detail::roster_message present{
        .kind = membership::detail::roster_kind::present,
        .cluster = 9,
        .epoch = 7,
        .round = 6,
        .number = {.round = 4, .proposer = 5},
        .accepted = {.round = 2, .proposer = 3},
        .value = {.cluster = 9, .epoch = 8, .members = {member}},
        .holds_lease = true};
    return {in_version_2("present",
                         "08 01 09 07 06 020405 020203  03 09 08 01 06 0161 0a 0b 01 d804 01  01",
                         membership::detail::resolver_message{.body = present})};
}

}  // namespace coterie::test::library
