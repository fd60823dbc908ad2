// SPDX-License-Identifier: BSL-1.0

// The bytes that a replicator stores and sends, and how it refuses a running one of 0.3.0.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy_status.hpp>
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
    explicit driven_shop(const char* name, std::uint64_t boot = 9) {
        replica.run_on({.boot = boot, .node = name, .has_storage = true});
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

TEST_CASE("a replicator refuses a peer of 0.3.0, and takes its counts after its upgrade") {
    driven_shop a("a");
    a.replica.start({}, a.out);
    REQUIRE(a.replica.update(test::view_pages(10), {.replicas = 2}, {}, a.out));

    // Such a peer sends deltas without a header, and reports that announce no version.
    shared_shop at_peer;
    REQUIRE(at_peer.value.seats.increment({7, 7}, 100));
    const shop_protocol::message delta{.exchange = {{.session = 5, .up_to = 1, .delta = at_peer}}};
    const shop_protocol::message report{.report = {{.session = 5, .confirmed = {{9, 100}}}}};
    for (const shop_protocol::message& m : {delta, report})
        CHECK(a.replica.receive("b", m, {}, a.out).error() == crdt::anti_entropy_errc::old_release);
    CHECK(a.replica.status().exchange.refused_old_release == 2);
    CHECK(a.replica.state().seats.value() == 0);
    CHECK(a.replica.status().waiting == 1);
    CHECK_FALSE(a.replica.status().is_caught_up);

    driven_shop b("b", 10);
    load_golden_shop("replicator_golden.txt", b.replica);
    b.replica.start({}, b.out);
    for (steady_time now; now < steady_time(std::chrono::seconds(2));
         now += std::chrono::milliseconds(10)) {
        for (const auto& sent : a.step(now).messages)
            REQUIRE(b.replica.receive("a", sent.message, now, b.out));
        for (const auto& sent : b.step(now).messages)
            REQUIRE(a.replica.receive("b", sent.message, now, a.out));
    }
    CHECK(a.replica.status().is_caught_up);
    CHECK(a.replica.status().waiting == 0);
    CHECK(a.replica.state().views.find_or_default(0).value() == 10 + 3);
}
