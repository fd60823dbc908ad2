// SPDX-License-Identifier: BSL-1.0

// A function that a handle calls has no result if it has read from a failed store.

#include <cstddef>
#include <string>
#include <vector>

#include <coterie/adapt/detail/asio/handle_call.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/stored_machine.hpp>  // IWYU pragma: keep
#include <coterie/core/clock.hpp>

#include "consensus/damaged_rows.hpp"
#include "support/catch.hpp"

TEST_CASE("a handle's function fails if it reads from a failed store, but may ask for the cause") {
    using namespace coterie;
    using shared_finder = consensus::replicated<test::row_finder>;
    std::vector<std::byte> header;
    shared_finder finder({.name = "a", .first_voters = {"a"}}, {}, {test::damaged_rows(header)});
    const auto call = [&](auto f) {
        shared_finder::output out;
        adapt::detail::function_call<shared_finder, decltype(f)> made(f);
        return made.poll(finder, steady_time(), out).value();
    };
    const auto get = [&](const std::string& key) {
        return call(
            [&](shared_finder& node, steady_time, auto&) { return node.machine().rows.get(key); });
    };
    const auto problem = [](shared_finder& node, steady_time, auto&) {
        return node.storage_problem();
    };
    CHECK(get("sound").value() == "value");
    CHECK(get("damaged").error().reason == "wrong checksum");
    CHECK_FALSE(get("sound").has_value());
    CHECK(call(problem).value() == "wrong checksum");
}
