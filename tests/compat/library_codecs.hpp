// SPDX-License-Identifier: BSL-1.0
#pragma once

// A sample of each codec of consensus, membership, replication, coordination and adapt, and of each of its alternatives.
// The writer of a release stores the bytes of these values, so a sample is never changed. This command lists the codecs:
//
//   grep -rE 'struct coterie::(versioned_)?codec<' include

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/session_command.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_message.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/jump_hash.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/rendezvous.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/item_position.hpp>
#include <coterie/replication/lattice_value.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/reconcile_message.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>

#include "compat/library_values.hpp"

namespace coterie::test::library {

inline consensus::configuration joint_members() {
    return {.voters = {"b", "c", "d"},
            .outgoing = {"a", "b", "c"},
            .learners = {"e"},
            .learners_next = {"a"},
            .disks = {{.node = "a", .number = wide}, {.node = "b", .number = 2}},
            .auto_leave = true};
}

inline consensus::entry_run<std::string> marked_entries() {
    consensus::entry_run<std::string> run;
    run.begin_at(300);
    run.push_nothing(4);
    run.push(4, "first");
    run.push(6, "");
    run.push_members(7, joint_members());
    run.push(7, "last");
    return run;
}

void visit_raft_messages(auto& visit) {
    using enum consensus::raft_kind;
    using message = consensus::raft_message<std::string>;
    const auto both = [&](const std::string& name, message m) {
        m.cluster = wide;
        m.disk = wide + 1;
        m.term = 200;
        visit("raft_message/" + name + "/no", m);
        m.yes = true;
        if (m.kind == append_answer) m.log_term = m.offset = 0;
        visit("raft_message/" + name + "/yes", m);
    };
    both("pre_vote", {.kind = pre_vote, .index = 301, .log_term = 2});
    both("pre_vote_answer", {.kind = pre_vote_answer, .number = 304});
    both("vote", {.kind = vote, .index = 301, .log_term = 2});
    both("vote_answer", {.kind = vote_answer, .number = wide});
    both("append",
         {.kind = append, .index = 299, .log_term = 2, .commit = 3, .entries = marked_entries()});
    both("append_answer", {.kind = append_answer, .index = 301, .log_term = 2, .offset = 306});
    both("heartbeat", {.kind = heartbeat, .index = 301, .commit = 3, .number = 304, .clock = 5});
    both("heartbeat_answer", {.kind = heartbeat_answer, .index = 301, .number = 304, .clock = 5});
    both("snapshot", {.kind = snapshot,
                      .index = 301,
                      .log_term = 2,
                      .offset = 306,
                      .size = 700,
                      .sum = 8,
                      .part = bytes_of("part")});
    both("snapshot_answer", {.kind = snapshot_answer, .index = 301, .offset = 306, .sum = 8});
    both("campaign_now", {.kind = campaign_now, .index = 301, .log_term = 2});
    both("read", {.kind = read, .index = 301, .number = 304});
    both("read_answer", {.kind = read_answer, .index = 301, .number = 304});
    both("proposal", {.kind = proposal, .entries = marked_entries()});
}

void visit_consensus(auto& visit) {
    visit("configuration/empty", consensus::configuration());
    visit("configuration/joint", joint_members());
    visit("configuration/rules",
          consensus::configuration{
              .voters = {"a", "b", "c"}, .election_rule = "a*b*c", .commit_rule = "a+b+c"});
    consensus::entry_run<std::string> plain;
    visit("entry_run/empty", plain);
    plain.push(3, "one");
    plain.push(3, "two");
    visit("entry_run/plain", plain);
    visit("entry_run/marked", marked_entries());
    consensus::entry_run<nothing> without_bytes;
    without_bytes.push(1, {});
    visit("entry_run/without_bytes", without_bytes);
    visit("raft_record",
          consensus::raft_record<std::string>{
              .disk = wide, .term = 200, .vote = "b", .commit = 301, .entries = marked_entries()});
    visit("raft_snapshot", consensus::raft_snapshot{.disk = wide,
                                                    .term = 200,
                                                    .vote = "b",
                                                    .index = 301,
                                                    .log_term = 7,
                                                    .members = joint_members(),
                                                    .state = bytes_of("state")});
    using command = consensus::session_command<std::string>;
    visit("session_command/command",
          command{.client = 300, .sequence = 5, .acknowledged = 3, .command = "do"});
    visit("session_command/open", command{.sequence = wide});
    visit("session_command/time", command{.acknowledged = 5'000'000'000});

    consensus::session_table<std::string> sessions;
    sessions.open(7, 10);
    sessions.pass_time(std::chrono::seconds(5), std::chrono::hours(1));
    sessions.open(300, 10);
    for (const std::uint64_t sequence : {1U, 2U, 4U}) {
        (void)sessions.judge(300, sequence, 1, 10);
        sessions.keep(300, sequence, "answer " + std::to_string(sequence));
    }
    visit("session_table", sessions);
    visit_raft_messages(visit);
}

/// News of each kind, and of each state of a member.
inline std::vector<std::byte> all_news() {
    using membership::swim_news;
    using enum membership::member_state;
    std::vector<std::byte> links;
    for (const auto how : {membership::link_report::one_way, membership::link_report::both_ways}) {
        writer(links).fixed(static_cast<std::uint8_t>(how));
        writer(links).string("far");
    }
    std::vector<std::byte> profile;
    writer to_profile(profile);
    membership::member_profile{
        .process = 300, .rival = 2, .address = "a:7101", .metadata = "data", .unreachable = links}
        .encode(to_profile);

    std::vector<std::byte> news;
    writer w(news);
    for (const auto state : {alive, suspect, dead, left})
        for (const auto is : {swim_news::kind::member, swim_news::kind::profile})
            swim_news{.is = is,
                      .state = state,
                      .name = "a",
                      .incarnation = 301,
                      .accuser = 4,
                      .profile_incarnation = 5,
                      .profile = profile}
                .encode(w);
    swim_news{
        .is = swim_news::kind::broadcast, .name = "b", .origin = 6, .number = 307, .payload = "hi"}
        .encode(w);
    swim_news{.is = swim_news::kind::target, .name = "c", .origin = 8}.encode(w);
    return news;
}

void visit_membership(auto& visit) {
    using enum membership::swim_kind;
    const auto one = [&](const std::string& name, membership::swim_kind kind) {
        visit("swim_message/" + name, membership::swim_message(kind, 0x0102'0304, 300, {}));
    };
    one("ping", ping);
    one("ack", ack);
    one("ping_request", ping_request);
    one("indirect_ack", indirect_ack);
    one("nack", nack);
    one("gossip", gossip);
    one("state_request", state_request);
    one("state_answer", state_answer);
    visit("swim_message/news", membership::swim_message(state_answer, 1, 2, all_news(), false));
}

void visit_shipping(auto& visit) {
    using enum replication::shipping_kind;
    replication::epoch_log log;
    visit("epoch_log/empty", log);
    log.begin_epoch(2);
    log.add(bytes_of("gone"));
    log.add(bytes_of("kept"));
    log.begin_epoch(200);
    log.add({});
    log.add(bytes_of("last"));
    log.drop_until(2);
    visit("epoch_log/entries", log);
    visit("shipping_record", replication::shipping_record{.epoch = 201, .entries = log});
    visit("shipping_snapshot",
          replication::shipping_snapshot{
              .epoch = 201, .index = 3, .log = log, .state = bytes_of("state")});
    const auto one = [&](const std::string& name, replication::shipping_message m) {
        m.cluster = wide;
        m.epoch = 201;
        visit("shipping_message/" + name, m);
    };
    one("append", {.kind = append, .index = 301, .entries = log});
    one("taken", {.kind = taken, .index = 301, .wants_state = true});
    one("refused", {.kind = refused, .index = 301, .log_epoch = 2, .asked = 303, .least = 4});
    one("state", {.kind = state,
                  .number = 5,
                  .offset = 306,
                  .size = 700,
                  .entries = log,
                  .part = bytes_of("part")});
    one("state_answer", {.kind = state_answer, .number = 5, .offset = 306});
}

/// A request of a reconciliation with a record of each kind.
inline replication::reconcile_message reconcile_request() {
    using enum replication::detail::record_kind;
    replication::reconcile_message m{.number = wide, .cluster = 2, .first = 3, .last = wide + 4};
    writer w(m.records);
    std::uint64_t token = 0;
    for (const auto kind : {sums, hashes, items, wanted, exact}) {
        const unsigned width = kind == hashes ? 4 : 8;
        token += std::uint64_t{1} << 60;
        replication::detail::reconcile_record{
            .kind = kind,
            .width = width,
            .cell = replication::position_cell::of({.token = token, .hash = wide}, 70),
            .count = 1,
            .sum = wide}
            .write_head(w);
        if (kind != exact) w.raw(bytes_of(std::string(kind == items ? 40 : width, 'v')));
    }
    return m;
}

/// An update that adds 7 to a set.
struct add_seven {
    auto operator()(crdt::g_set<std::uint64_t>& set, const causality::replica_id& /*me*/) const {
        return set.add(7);
    }
    friend bool operator==(const add_seven&, const add_seven&) = default;
};

void visit_values(auto& visit) {
    visit("last_writer_wins/never_written", text_value());
    visit("last_writer_wins/text", written("text", 1));
    visit("last_writer_wins/deleted", written(std::nullopt, 2));
    replication::siblings<std::string> both;
    visit("siblings/never_written", both);
    (void)both.apply({.value = "one"}, stamp(1));
    (void)both.apply({.value = "two"}, stamp(2));
    visit("siblings/two", both);
    using update = replication::sibling_update<std::string>;
    visit("sibling_update/write", update{.seen = both.context(), .value = "three"});
    visit("sibling_update/delete", update{.seen = both.context()});
    replication::lattice_value<crdt::g_set<std::uint64_t>, add_seven> set;
    (void)set.apply({}, stamp(3));
    visit("lattice_value", set);

    const hash_key secret{.k0 = 1, .k1 = 2};
    visit("hash/last_writer_wins", written("text", 1).fingerprint(secret));
    visit("hash/siblings", both.fingerprint(secret));
    visit("hash/lattice_value", set.fingerprint(secret));
    visit("hash/item_position",
          replication::position_of(secret, replication::reconciled_item<>{.token = wide}).hash);
}

void visit_store_messages(auto& visit) {
    using namespace replication;
    using key = std::string;
    const auto one = [&](const std::string& name, auto what) {
        visit(
            "replication_message/" + name,
            store_message<key, text_value>{.request = wide, .ring = 300, .what = std::move(what)});
    };
    const text_value value = written("text", 1);
    one("read/fingerprint", read_request<key>{.key = "k", .only_fingerprint = true});
    one("read/age", read_request<key>{.key = "k", .wants_age = true});
    using write = write_request<key, text_value>;
    one("write/applied", write{.key = "k", .value = value, .answers = {.applied = true}});
    one("write/durable",
        write{.key = "k", .value = value, .answers = {.durable = true}, .hinted_for = "c"});
    one("update", update_request<key, text_value>{.key = "k", .update = "new"});
    one("fetch", fetch_request{.tokens = {1, wide}});
    one("comparison", range_comparison{.part = reconcile_request(), .is_complete = true});
    one("state/age", state_answer<text_value>{.value = value, .age = 300});
    one("state/durable", state_answer<text_value>{.value = value, .is_durable = true});
    one("fingerprint", fingerprint_answer{.fingerprint = wide, .is_durable = true});
    one("written", write_answer{.is_durable = true});
    one("refusal/overloaded", refusal_answer{refusal::overloaded});
    one("refusal/store_failed", refusal_answer{refusal::store_failed});
    one("refusal/wrong_ring", refusal_answer{refusal::wrong_ring});
    one("refusal/clock_ahead", refusal_answer{refusal::clock_ahead});
    one("refusal/incomplete", refusal_answer{refusal::incomplete});
    one("refusal/not_possible", refusal_answer{refusal::not_possible});
    one("fetched", fetch_answer<key, text_value>{.done = 300, .entries = {{"k", value}}});
    visit("reconcile_message/request", reconcile_request());
    visit("reconcile_message/answer", reconcile_message{.is_answer = true,
                                                        .number = wide,
                                                        .done = 300,
                                                        .records = reconcile_request().records});
}

void visit_coordination(auto& visit) {
    using namespace coordination;
    using enum request_kind;
    using enum store_errc;
    const key_value found{.key = "k", .value = "v", .created = 2, .modified = 303, .lease = wide};
    visit("key_value", found);
    visit("condition", unchanged(found));
    visit("change/put", put("k", "v", wide));
    visit("change/erase", erase("k"));
    const std::chrono::seconds ttl(10);
    visit("request/grant", request{.what = grant, .lease = wide, .ttl = ttl});
    visit("request/renew", request{.what = renew, .lease = wide});
    visit("request/revoke", request{.what = revoke, .lease = wide});
    visit("request/commit", request{.what = commit,
                                    .changes = {.when = {unchanged(found), absent("new")},
                                                .then = {put("new", "", wide), erase("k")}}});
    visit("request/list", request{.what = list, .keys = all_below("a/")});
    visit("request/preceding",
          request{.what = preceding, .revision = 300, .keys = {.key = "a/~1"}});
    visit("request/poll", request{.what = poll, .revision = 300, .keys = all_below("a/")});
    visit("request/expire", request{.what = expire, .lease = wide, .revision = 300});
    const reply full{.revision = 300, .lease = wide, .ttl = ttl, .is_whole = true, .keys = {found}};
    visit("reply/none", full);
    visit("reply/refused", reply{.error = refused});
    visit("reply/no_lease", reply{.error = no_lease});
    visit("reply/unavailable", reply{.error = unavailable});
    visit("reply/no_answer", reply{.error = no_answer});
    visit("reply/invalid", reply{.error = invalid});
    visit("reply/too_large", reply{.error = too_large});
    visit("reply/denied", reply{.error = denied});
    visit("coordination_message/request",
          store_message{.number = 300, .asked = {.what = renew, .lease = 2}});
    visit("coordination_message/answer",
          store_message{.number = 300, .is_answer = true, .answer = full});
    keyspace keys({.max_changes = 101,
                   .max_request_bytes = 10'002,
                   .max_answer_bytes = 10'003,
                   .max_bytes = 10'004,
                   .max_history = 3,
                   .max_leases = 106,
                   .min_ttl = std::chrono::seconds(7),
                   .max_ttl = std::chrono::seconds(80)});
    for (const request& q : coordination_requests()) (void)keys.apply(q);
    visit("keyspace", keys);
}

/// Returns the position of a node. Up to 0.5.0, an index was that number.
std::uint32_t position_of_node(auto index) {
    if constexpr (requires { index.sorted_position(); }) {
        return index.sorted_position();
    } else {
        return index;
    }
}

/// Returns a hash as the type that `owner` takes. Up to 0.5.0, that was a number.
template <class Ring, class Index, class Token>
Token token_for_owner(Index (Ring::*)(Token) const noexcept, std::uint64_t hash) {
    return Token(hash);
}

/// The results that say where stored keys are. With other results a later release would look in the wrong place.
void visit_places(auto& visit) {
    const std::vector<placement::node> nodes{
        {.name = "a", .zone = "east", .rack = "1"},
        {.name = "b", .weight = 2, .zone = "east", .rack = "2"},
        {.name = "a longer name", .zone = "west"},
        {.name = "d", .weight = 0.5, .zone = "west"}};
    const auto ring = placement::hash_ring::make(nodes).value();
    const auto rendezvous = placement::rendezvous::make(nodes).value();
    const auto maglev = placement::maglev::make(nodes, 251).value();
    std::vector<std::uint32_t> by_ring, by_rendezvous, by_maglev, by_jump;
    for (std::uint64_t i = 0; i < 32; ++i) {
        const auto hash = token_for_owner(&placement::rendezvous::owner, i * 0x9E37'79B9'7F4A'7C15);
        for (const placement::node_index n : ring.replicas(hash))
            by_ring.push_back(position_of_node(n));
        by_rendezvous.push_back(position_of_node(rendezvous.owner(hash)));
        by_maglev.push_back(position_of_node(maglev.owner(hash)));
        by_jump.push_back(placement::jump_hash(hash, 100));
    }
    visit("place/hash_ring", by_ring);
    visit("place/rendezvous", by_rendezvous);
    visit("place/maglev", by_maglev);
    visit("place/jump_hash", by_jump);
    visit("place/token_of_text", replication::store_identity<std::string>().token_of("a long key"));
    visit("place/token_of_number", replication::store_identity<std::uint64_t>().token_of(wide));
    visit("place/number_of_node", replication::number_of("a"));
    visit("place/zookeeper_path", adapt::zookeeper_path("zookeeper/a b//../50%/\xC3\xA4/~1.2"));
}

/// Calls `visit(name, value)` for each sample.
void for_each_sample(auto visit) {
    visit_consensus(visit);
    visit_membership(visit);
    visit_shipping(visit);
    visit_values(visit);
    visit_store_messages(visit);
    visit_coordination(visit);
    visit_places(visit);
    const std::vector<std::byte> greeting = bytes_of("a:7101");
    visit("introduction", adapt::introduction{.own = {std::byte{1}},
                                              .answered = {std::byte{2}},
                                              .boot = wide,
                                              .from = "a",
                                              .to = "b",
                                              .greeting = greeting});
}

}  // namespace coterie::test::library
