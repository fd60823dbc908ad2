// SPDX-License-Identifier: BSL-1.0
// The ledgers, machine versions and labels of each release open whole. writers/directories_0_4.cpp says what they hold.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/text.hpp>
#include <coterie/replication/logged_store.hpp>

#include "compat/directory_values_0_4.hpp"
#include "compat/library_cluster.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("the replicators of each release regain their quota, and await no node that has left") {
    for (const auto& folder : since_0_4("directories_0_4/tickets")) {
        CAPTURE(folder);
        CHECK(snapshot_in(folder / "a/tickets").at(0) == std::byte{2});
        const folder_copy copy(folder);
        std::uint64_t left_at_a = 100 - 30;
        std::uint64_t left = left_at_a + 20 + 3;
        for (const std::uint64_t boot : {20U, 30U}) {
            CAPTURE(boot);
            ticket_node a(copy.path(), "a", boot, {.peers = {"b"}});
            ticket_node b(copy.path(), "b", boot + 1, {.peers = {"a"}});
            // No message has arrived yet, so each node has the stock from its own directory.
            CHECK(a.shared().state().value() == left);
            CHECK(b.shared().state().value() == left);

            folder_host::run({&a, &b});
            CHECK(a.shared().protocol().awaited_nodes().empty());
            CHECK(b.shared().protocol().awaited_nodes().empty());
            // Either node may have inherited the 3 tickets of c.
            CHECK(a.quota() >= left_at_a);
            CHECK(b.quota() >= 20);
            CHECK(a.quota() + b.quota() == left);

            a.sell(10);
            left_at_a -= 10;
            left -= 10;
            folder_host::run({&a, &b});
        }
    }
}

TEST_CASE("the Raft nodes of each release keep their raised version, and take its commands") {
    for (const auto& folder : since_0_4("directories_0_4/raised")) {
        CAPTURE(folder);
        CHECK(snapshot_in(folder / "a/ledger").at(0) == std::byte{3});
        const folder_copy copy(folder);
        folder_host a(copy.path(), "a", 20, {});
        folder_host b(copy.path(), "b", 21, {});
        auto* const on_a = add_upgraded_ledger(a);
        auto* const on_b = add_upgraded_ledger(b);
        folder_host::run({&a, &b});
        complete_call({&a, &b}, [&](auto done) { on_b->submit("today", call_timeout, done); });

        std::vector<std::string> lines = upgraded_lines();
        lines.emplace_back("today");
        for (const auto* const node : {on_a, on_b}) {
            CHECK(node->protocol().status().raft.cluster_version == 7);
            CHECK(node->protocol().machine().lines == lines);
        }
    }
}

TEST_CASE("a program of a lower machine version refuses the raised log of each release") {
    for (const auto& folder : since_0_4("directories_0_4/raised")) {
        const folder_copy copy(folder);
        for (const char* const name : {"a", "b", "x"}) {
            CAPTURE(folder, name);
            folder_host node(copy.path(), name, 20, {});
            const auto added = node.add("ledger", consensus::replicated<ledger>({.name = name}));
            REQUIRE_FALSE(added.has_value());
            CHECK_THAT(to_string(added.error()),
                       Catch::Matchers::EndsWith("expected machine_version 7 or later, found 0"));
        }
    }
}

TEST_CASE("the logged store of each release has its label, in a snapshot and in a record") {
    using store = replication::logged_store<std::string, text_value, adapt::posix_files>;
    const std::string where = GENERATE("snapshot", "record");
    for (const auto& folder : since_0_4("directories_0_4/labelled/" + where)) {
        CAPTURE(folder);
        CHECK(hex_of(snapshot_in(folder)).starts_with("800001"));
        const folder_copy copy(folder);
        adapt::posix_files files;
        check_store([&] {
            auto opened = store::open(files, copy.path()).value();
            CHECK(opened.label() == (where == "snapshot" ? first_label() : later_label()));
            return opened;
        });
    }
}
