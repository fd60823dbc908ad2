// SPDX-License-Identifier: BSL-1.0

// Compares redis_slot with CLUSTER KEYSLOT of a redis-server that the test starts.

#include <sys/socket.h>
#include <sys/types.h>
#include <sys/un.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <thread>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/core/random.hpp>
#include <coterie/placement/redis_slot.hpp>

#include "support/catch.hpp"
#include "support/child_process.hpp"
#include "support/ports.hpp"
#include "support/seed.hpp"
#include "support/skip.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

namespace {

bool try_connect(int connection, const std::string& path) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    REQUIRE(path.size() < sizeof address.sun_path);
    path.copy(address.sun_path, path.size());
    return ::connect(connection, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
}

/// Returns the server's response to CLUSTER KEYSLOT, which is one line.
std::string key_slot_response(int connection, const std::string& key) {
    const std::string request = "*3\r\n$7\r\nCLUSTER\r\n$7\r\nKEYSLOT\r\n$" +
                                std::to_string(key.size()) + "\r\n" + key + "\r\n";
    REQUIRE(::send(connection, request.data(), request.size(), MSG_NOSIGNAL) ==
            static_cast<ssize_t>(request.size()));
    std::string line;
    for (char c = 0; c != '\n' && ::recv(connection, &c, 1, 0) == 1;) line += c;
    return line;
}

}  // namespace

TEST_CASE("redis_slot agrees with a real redis-server on random keys") {
    if (!test::is_installed("redis-server")) {
        test::skip_without("redis-server");
        return;
    }
    const test::temporary_folder folder;
    const std::string path = (folder.path() / "socket").string();
    const std::string log = (folder.path() / "log").string();
    // Cluster mode always opens a TCP port for its bus.
    test::child_process server(
        {"redis-server", "--port", "0", "--unixsocket", path, "--dir", folder.path().string(),
         "--cluster-enabled", "yes", "--bind", "127.0.0.1", "--cluster-port",
         std::to_string(test::reserve_port())},
        log);

    const adapt::detail::descriptor connection(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!try_connect(connection.get(), path)) {
        INFO(test::text_of(log));
        REQUIRE((server.is_running() && std::chrono::steady_clock::now() < give_up));
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }

    rng random(test::seed(), "redis keys");
    for (std::size_t i = 0; i < 5000; ++i) {
        // A quarter of the bytes are braces, so that all shapes of hash tags occur.
        std::string key(i % 24, '\0');
        for (char& byte : key)
            byte = random() % 4 == 0 ? "{}"[random() % 2] : static_cast<char>(random());
        CAPTURE(key);
        REQUIRE(key_slot_response(connection.get(), key) ==
                ':' + std::to_string(placement::redis_slot(key)) + "\r\n");
    }
}
