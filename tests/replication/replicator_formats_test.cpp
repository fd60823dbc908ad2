// SPDX-License-Identifier: BSL-1.0

// The bytes that a replicator stores and sends, and how it works with those of 0.3.0.

#include <chrono>
#include <cstddef>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>
#include <coterie/replication/replicator.hpp>

#include "core/bytes.hpp"
#include "replication/replicator_cluster.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/golden.hpp"

using namespace coterie;
using test::shop;

namespace {

using shop_protocol = replication::replicator<shop>;
using shared_shop = replication::detail::shared_state<shop>;

/// A replicator without a host, whose records are durable at once.
struct driven_shop {
    explicit driven_shop(const char* name) {
        replica.run_on({.boot = 9, .node = name, .has_storage = true});
    }

    shop_protocol::output step(steady_time now) {
        replica.tick(now, out);
        if (!out.records.empty()) replica.persisted(out.records.back().token, now, out);
        return std::exchange(out, {});
    }

    shop_protocol replica{{.peers = {"a", "b"}}};
    shop_protocol::output out;
};

/// Replays the records of a golden file, and checks that its messages keep their bytes.
void load_golden_shop(const char* file, shop_protocol& replica) {
    std::ifstream lines(test::project_data_dir() / file);
    unsigned token = 0;
    for (std::string kind, hex; lines >> kind >> hex;) {
        const std::vector<std::byte> bytes = test::from_hex(hex);
        if (kind == "record") REQUIRE(replica.replay(++token, {bytes}));
        if (kind == "message")
            CHECK(encode(decode<shop_protocol::message>(bytes).value()) == bytes);
    }
    CHECK(replica.state().views.find_or_default(0).value() == 3);
}

}  // namespace

TEST_CASE("the records and messages of a replicator have these bytes, for ever") {
    driven_shop a("a");
    driven_shop b("b");
    a.replica.start({}, a.out);
    b.replica.start({}, b.out);
    REQUIRE(a.replica.update(test::view_pages(3), {}, {}, a.out));
    std::string lines;
    std::string awaited;
    for (int turn = 0; turn < 30; ++turn) {
        if (turn >= 20)
            awaited = a.replica.continue_stop({stop_stage::handing_over, true}, {}, a.out);
        const shop_protocol::output from_a = a.step({});
        for (const auto& request : from_a.records)
            lines += "record " + test::to_hex(encode(request.record)) + '\n';
        for (const auto& sent : from_a.messages) {
            lines += "message " + test::to_hex(encode(sent.message)) + '\n';
            REQUIRE(b.replica.receive("a", sent.message, {}, b.out));
        }
        for (const auto& sent : b.step({}).messages)
            REQUIRE(a.replica.receive("b", sent.message, {}, a.out));
    }
    CHECK(awaited.empty());
    CHECK(test::is_golden(lines, "replicator_2_typed_golden.txt"));
    for (const char* file : {"replicator_2_golden.txt", "replicator_2_typed_golden.txt"}) {
        driven_shop next("a");
        load_golden_shop(file, next.replica);
    }
}

TEST_CASE("a replicator keeps the counts and the quota of an older peer") {
    driven_shop a("a");
    load_golden_shop("replicator_golden.txt", a.replica);
    const causality::replica_id earlier{a.replica.own_id().id, 7};
    shared_shop at_peer;
    REQUIRE(at_peer.value.seats.increment(earlier, 100));
    REQUIRE(a.replica.replay(3, {encode(std::pair(false, at_peer))}));
    REQUIRE(at_peer.value.seats.decrement(earlier, 30));

    // Version 1 is anti-entropy, and a report on request.
    using exchange = crdt::anti_entropy<shared_shop, std::string>;
    exchange peer(5, {"a"}, at_peer);
    exchange::output from_peer;
    shop_protocol::message report{.report = {{.session = 5, .confirmed = {}}}};
    a.replica.start({}, a.out);
    // Such a peer tells neither its type nor whether it has a disk, and counts as a replica.
    REQUIRE(a.replica.update(test::view_pages(10), {.replicas = 2}, {}, a.out));
    CHECK(a.replica.status().waiting == 1);
    for (steady_time now; now < steady_time(std::chrono::seconds(2));
         now += std::chrono::milliseconds(10)) {
        for (const auto& sent : a.step(now).messages) {
            const shop_protocol::message& m = sent.message;
            REQUIRE_FALSE(m.header.has_value());
            if (m.is_request()) REQUIRE(a.replica.receive("b", report, now, a.out));
            if (!m.exchange.has_value()) continue;
            const exchange::message inner = *m.exchange;
            REQUIRE(peer.receive("a", inner, now, from_peer));
            if (inner.receiver != 0)
                report.report = {.session = 5, .confirmed = {{inner.receiver, inner.up_to}}};
        }
        peer.tick(now, from_peer);
        for (const auto& sent : std::exchange(from_peer, {}).messages)
            REQUIRE(a.replica.receive("b", {.exchange = sent.message}, now, a.out));
    }
    CHECK(a.replica.status().is_caught_up);
    CHECK(a.replica.status().waiting == 0);
    CHECK(peer.state().value.views.find_or_default(0).value() == 13);
    CHECK(peer.state().value.seats.quota(a.replica.own_id()) == 70);
    CHECK(peer.state().handoffs.starts.empty());
}
