// SPDX-License-Identifier: BSL-1.0

// Compares ketama with the real libmemcached. The library only hashes here: it resolves no name and opens no socket.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <libmemcached/memcached.h>  // IWYU pragma: keep

#include <coterie/core/random.hpp>
#include <coterie/placement/ketama.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

// NOLINTBEGIN(misc-include-cleaner): memcached.h is the library's one public header.

using namespace coterie;

namespace {

void compare(const std::vector<placement::ketama_server>& servers, rng& random) {
    const std::unique_ptr<memcached_st, void (*)(memcached_st*)> client(memcached_create(nullptr),
                                                                        memcached_free);
    REQUIRE(memcached_behavior_set(client.get(), MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED, 1) ==
            MEMCACHED_SUCCESS);
    for (const auto& [host, port, weight] : servers) {
        const memcached_return_t added =
            host.starts_with('/')
                ? memcached_server_add_unix_socket_with_weight(client.get(), host.c_str(), weight)
                : memcached_server_add_with_weight(client.get(), host.c_str(), port, weight);
        REQUIRE(added == MEMCACHED_SUCCESS);
    }

    const auto ring = placement::ketama::make(servers).value();
    int different = 0;
    for (std::size_t i = 0; i < 2000; ++i) {
        std::string key(1 + i % 250, '\0');
        for (char& byte : key) byte = static_cast<char>(random());
        if (ring.owner_of_key(key) != memcached_generate_hash(client.get(), key.data(), key.size()))
            ++different;
    }
    CAPTURE(servers.size());
    CHECK(different == 0);
}

}  // namespace

TEST_CASE("ketama agrees with libmemcached on 1 to 100 equal servers") {
    rng random(test::seed(), "equal servers");
    std::vector<placement::ketama_server> servers;
    while (servers.size() < 100) {
        servers.push_back({.host = "127.0.0." + std::to_string(servers.size() + 1)});
        compare(servers, random);
    }
}

TEST_CASE("ketama agrees with libmemcached on random ports, weights and Unix sockets") {
    rng random(test::seed(), "weighted servers");
    constexpr std::uint16_t ports[] = {0, 11211, 11212, 65535};
    for (int round = 0; round < 64; ++round) {
        std::vector<placement::ketama_server> servers(1 + static_cast<std::size_t>(random() % 30));
        for (std::size_t i = 0; i < servers.size(); ++i) {
            const auto weight = static_cast<std::uint32_t>(random() >> (32 + round % 32));
            if (random() % 8 == 0)
                servers[i] = {"/nonexistent/" + std::to_string(i), 0, weight};
            else
                servers[i] = {std::to_string(i) + ".invalid", ports[random() % 4], weight};
        }
        compare(servers, random);
    }
}

// NOLINTEND(misc-include-cleaner)
