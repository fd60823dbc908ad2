// SPDX-License-Identifier: BSL-1.0
// The protocols that date from 0.3.0 open the directories of each release. writers/directories.cpp says what they hold.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/ring_manager.hpp>
#include <coterie/replication/ring_view.hpp>

#include "compat/directory_values.hpp"
#include "compat/library_cluster.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

namespace {

using view_totals = std::map<std::string, std::int64_t>;

view_totals totals_of(const page_views& views) {
    view_totals totals;
    for (const std::string& page : views.keys()) totals[page] = views.find_or_default(page).value();
    return totals;
}

}  // namespace

TEST_CASE("each replicator of each release has all counts, and counts on") {
    for (const auto& folder : since_0_3("directories/replicator")) {
        CAPTURE(folder);
        CHECK(snapshot_in(folder / "a/views").at(0) == std::byte{1});
        const folder_copy copy(folder);
        view_totals totals{{"home", 2 * (300 + 20)}, {"help", 2}};
        for (const std::uint64_t boot : {20U, 30U}) {
            CAPTURE(boot);
            folder_host a(copy.path(), "a", boot);
            folder_host b(copy.path(), "b", boot + 1);
            auto& on_a = *a.add("views", view_replicator({.peers = {"b"}})).value();
            auto& on_b = *b.add("views", view_replicator({.peers = {"a"}})).value();
            // No message has arrived yet, so each node has its counts from its own directory.
            CHECK(totals_of(on_a.state()) == totals);
            CHECK(totals_of(on_b.state()) == totals);

            folder_host::run({&a, &b});
            count_views(on_a, "home", 4);
            count_views(on_b, "home", 5);
            totals["home"] += 4 + 5;
            folder_host::run({&a, &b});
            CHECK(totals_of(on_a.state()) == totals);
            CHECK(totals_of(on_b.state()) == totals);
        }
    }
}

TEST_CASE("the ring managers of each release have their change in progress, and end it") {
    using replication::ring_manager;
    for (const auto& folder : since_0_3("directories/ring")) {
        CAPTURE(folder);
        replication::ring_view view = first_view();
        view.begin_change(ring_of("ab"));
        view.end_change();
        view.begin_change(ring_of("b"));

        const folder_copy copy(folder);
        folder_host a(copy.path(), "a", 20);
        folder_host b(copy.path(), "b", 21);
        auto& on_a = *a.add("ring", ring_manager("a", first_view())).value();
        auto& on_b = *b.add("ring", ring_manager("b", first_view())).value();
        CHECK((on_a.protocol().view() == view));
        CHECK((on_b.protocol().view() == view));

        report_ready(on_b);
        folder_host::run({&a, &b});
        view.end_change();
        CHECK((on_a.protocol().view() == view));
        CHECK((on_b.protocol().view() == view));
    }
}

TEST_CASE("the leader and followers of each release know the node that was admitted") {
    using replication::leader_follower;
    for (const auto& folder : since_0_3("directories/shipping")) {
        CAPTURE(folder);
        CHECK(snapshot_in(folder / "a/shipped").at(0) == std::byte{3});
        const folder_copy copy(folder);
        folder_host a(copy.path(), "a", 20);
        folder_host b(copy.path(), "b", 21);
        folder_host c(copy.path(), "c", 22);
        auto* const on_a = a.add("shipped", leader_follower({.name = "a"})).value();
        auto* const on_b = b.add("shipped", leader_follower({.name = "b"})).value();
        auto* const on_c = c.add("shipped", leader_follower({.name = "c"})).value();
        for (const auto* const node : {on_a, on_b, on_c}) {
            CHECK(node->protocol().epoch() == 5);
            CHECK(node->protocol().members() == std::vector<std::string>{"a", "b", "c"});
        }
        on_a->call([](leader_follower& p, auto, auto& out) {
            CHECK(p.install_snapshot(out, [](std::span<const std::byte> state) {
                return hex_of(state) == hex_of(bytes_of("after first"));
            }));
        });

        on_b->call([](leader_follower& p, auto now, auto& out) {
            REQUIRE(p.lead(6, now, out).has_value());
            REQUIRE(p.append(bytes_of(", today"), now, out).has_value());
        });
        folder_host::run({&a, &b, &c});
        std::string applied;
        on_c->call([&](leader_follower& p, auto, auto&) {
            p.apply([&](std::uint64_t, auto command) { applied += hex_of(command); });
        });
        CHECK(applied == hex_of(bytes_of("first, today")));
    }
}

TEST_CASE("a worker id of each release is free in its gap and above its mark, and not between") {
    // A claim needs 60 minutes, and the release has reserved those from 0 on.
    const int minutes = GENERATE(-61, -59, 59, 61);
    const bool is_free = minutes < -60 || minutes > 60;
    for (const auto& folder : since_0_3("directories/workers")) {
        CAPTURE(folder, minutes);
        const folder_copy copy(folder);
        folder_host a(copy.path(), "a", 20, {});
        folder_host next(copy.path(), "next", 21);
        coordination::add_replicated_server(a, "workers", {.name = "a", .boot = a.boot()}).value();
        folder_host::run({&a});
        using enum coordination::client_event_kind;
        CHECK(claim_worker(a, next, claimed_at + std::chrono::minutes(minutes)) ==
              (is_free ? acquired : timed_out));
    }
}
