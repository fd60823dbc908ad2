// SPDX-License-Identifier: BSL-1.0

// The expected servers were recorded from memcached_generate_hash of libmemcached 1.1.4.

#include <coterie/placement/ketama.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/placement/node.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

using server_list = std::vector<placement::ketama_server>;

server_list four_servers() { return {{"a.invalid"}, {"b.invalid"}, {"c.invalid"}, {"d.invalid"}}; }

/// Returns one digit for each of "key:0" to "key:59".
std::string owners(const server_list& servers) {
    const auto ring = placement::ketama::make(servers).value();
    CHECK(ring.servers() == servers);
    std::string digits;
    for (int i = 0; i < 60; ++i)
        digits += std::to_string(ring.owner_of_key("key:" + std::to_string(i)));
    return digits;
}

}  // namespace

TEST_CASE("ketama places keys on equal servers as libmemcached did") {
    CHECK(owners(four_servers()) == "331002220111002323110110230231320113221202221013003210131113");
}

TEST_CASE("ketama treats ports, weights and zeros as libmemcached did") {
    CHECK(
        owners(
            {{"a.invalid"}, {"a.invalid", 11212, 5}, {"b.invalid", 0, 0}, {"c.invalid", 80, 3}}) ==
        "111333320312311111133230311123112133311111111133102130331232");
}

TEST_CASE("a key exactly on a ketama point belongs to that point's server") {
    const auto ring = placement::ketama::make(four_servers()).value();
    for (std::size_t i = 0; i < 4; ++i)
        CHECK(ring.owner_of_key(ring.servers()[i].host + "-0") == i);
}

TEST_CASE("each of 25 equal ketama servers has 39 digests, by libmemcached's rounding") {
    server_list servers;
    for (std::uint16_t port = 20'000; port < 20'025; ++port) servers.push_back({"127.0.0.1", port});
    const auto ring = placement::ketama::make(servers).value();
    CHECK(ring.owner_of_key("127.0.0.1:20000-38") == 0);
    CHECK(ring.owner_of_key("127.0.0.1:20000-39") == 13);
    CHECK(ring.owner_of_key("127.0.0.1:20001-38") == 1);
    CHECK(ring.owner_of_key("127.0.0.1:20001-39") == 14);
}

TEST_CASE("the first server wins where two ketama points collide") {
    const placement::ketama_server a{"n3262.invalid"};
    const placement::ketama_server b{"n3566.invalid"};
    CHECK(placement::ketama::make({a, b}).value().owner_of_key("n3566.invalid-12") == 0);
    CHECK(placement::ketama::make({b, a}).value().owner_of_key("n3566.invalid-12") == 0);
}

TEST_CASE("ketama rejects an invalid list of servers") {
    const auto error_of = [](const server_list& servers) {
        const auto ring = placement::ketama::make(servers);
        REQUIRE(!ring.has_value());
        return ring.error();
    };
    CHECK(error_of({}) == placement::placement_errc::no_nodes);
    CHECK(error_of({{"a"}, {""}}) == placement::placement_errc::invalid_name);
    CHECK(error_of({{"a"}, {"b"}, {"a", 0, 2}}) == placement::placement_errc::duplicate_name);
    CHECK(error_of(server_list(65'537)) == placement::placement_errc::too_large);
}
