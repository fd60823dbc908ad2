// SPDX-License-Identifier: BSL-1.0
// The idempotency tables of each release, and its stores with a struct as key. writers/files.cpp says what they hold.

#include <cstdint>
#include <set>
#include <string>

#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/replication/store_operation.hpp>

#include "compat/default_samples.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("the idempotency table of each release replays responses, and reruns interrupted work") {
    const std::string how = GENERATE("closed", "killed");
    for (const auto& folder : since_0_3("files/calls/" + how)) {
        CAPTURE(folder);
        const folder_copy copy(folder);
        auto calls = adapt::sqlite_idempotency_table<>::open(copy.path() / "calls.sqlite").value();
        const auto work = [](adapt::call_claim claim) {
            return std::to_string(claim.token) + (claim.is_rerun ? " again" : "");
        };
        CHECK(calls.run("text", "25 EUR", work).value() == "booked");
        CHECK(!calls.run("text", "26 EUR", work).has_value());
        CHECK(calls.run("struct", job_numbered<job_with_constructor>(7), work).value() == "queued");
        CHECK(calls.run("new", "35 EUR", work).value() == "4");
        CHECK(calls.run("last", "30 EUR", work).value() ==
              (how == "closed" ? "finished" : "5 again"));
    }
}

TEST_CASE("the SQLite store of each release finds keys that have a trailing default") {
    using job = job_with_constructor;
    const std::string how = GENERATE("closed", "killed");
    for (const auto& folder : since_0_3("files/jobs/" + how)) {
        CAPTURE(folder);
        const folder_copy copy(folder);
        auto store =
            adapt::sqlite_store<job, text_value>::open(copy.path() / "store.sqlite").value();
        const std::multiset<std::uint32_t> numbers{0, 1, 2, 3};
        for (const std::uint32_t number : numbers) {
            CAPTURE(number);
            const auto key = job_numbered<job>(number);
            replication::stored<text_value> found;
            REQUIRE(store.get(hash_of(hash_key{}, key), key, found).value());
            CHECK(found.value == written(std::to_string(number), 1));
        }

        std::multiset<std::uint32_t> scanned;
        const auto note = [&](std::uint64_t, const job& key, const text_value&) {
            CHECK((key == job_numbered<job>(key.number)));
            scanned.insert(key.number);
            return true;
        };
        REQUIRE(store.scan(0, ~std::uint64_t{0}, nullptr, note).has_value());
        CHECK(scanned == numbers);
    }
}
