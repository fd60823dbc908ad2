// SPDX-License-Identifier: BSL-1.0
// Three processes share a counter by Raft, and serve it from the threads of
// cpp-httplib. This program also needs Asio. Start each node in its own terminal:
//
//   g++ -std=c++20 -DASIO_STANDALONE -I include examples/quickstart/http_counter.cpp
//       -o http_counter -pthread $(pkg-config --cflags --libs cpp-httplib)
//   ./http_counter a 8001 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003
//   ./http_counter b 8002 127.0.0.1:7002 127.0.0.1:7001 127.0.0.1:7003
//   ./http_counter c 8003 127.0.0.1:7003 127.0.0.1:7001 127.0.0.1:7002
//
//   curl -d '' 127.0.0.1:8001/add/5
//   curl 127.0.0.1:8002/count
//   curl 127.0.0.1:8003/status
//   curl 127.0.0.1:8003/ready
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <string>
#include <thread>

#include <httplib.h>
#include <signal.h>
#include <sys/socket.h>
#include <asio/use_future.hpp>

#include <coterie/adapt/host_thread.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/text.hpp>

using namespace coterie;

// Put your state here. The result of apply must depend only on the state and the
// command, because every replica runs it.
struct counter {
    using command = std::uint64_t;
    using answer = std::uint64_t;

    answer apply(const command& amount) {
        count += amount;
        return count;
    }

    std::uint64_t count = 0;

    // A snapshot holds these fields.
    COTERIE_FIELDS(count)
};

using shared_counter = consensus::replicated<counter>;

// Each call ends within this time, even if no other node is alive.
constexpr std::chrono::seconds timeout(2);

// After 503 nothing was applied, so the client may try again. After 504 the outcome
// is unknown, and a second attempt could add twice.
void respond(httplib::Response& response, const auto& result) {
    using coterie::to_string;
    using std::to_string;
    if (!result) {
        response.status = result.error().is_indeterminate ? 504 : 503;
        response.set_content(to_string(result.error()) + '\n', "text/plain");
        return;
    }
    response.set_content(to_string(*result) + '\n', "text/plain");
}

// The handlers run on the server's threads. Any thread may call a handle.
void add_routes(httplib::Server& server, adapt::asio_handle<shared_counter> shared) {
    server.Post(R"(/add/(\d{1,9}))", [shared](const auto& request, auto& response) {
        const std::uint64_t amount = std::stoull(request.matches[1]);
        respond(response, shared.submit(amount, timeout, asio::use_future).get());
    });

    // The read is linearizable: it sees every addition that any node has acknowledged.
    server.Get("/count", [shared](const auto& /*request*/, auto& response) {
        const auto count = [](const counter& state) {
            return state.count;
        };
        respond(response, shared.read(count, timeout, asio::use_future).get());
    });

    server.Get("/status", [shared](const auto& /*request*/, auto& response) {
        const auto status = [](shared_counter& raft, auto /*now*/, auto& /*out*/) {
            return raft.status();
        };
        respond(response, shared.call(status, timeout, asio::use_future).get());
    });

    // A load balancer asks here whether this node can serve.
    server.Get("/ready", [shared](const auto& /*request*/, auto& response) {
        const auto ready = shared.wait_until_ready(timeout, asio::use_future).get();
        const std::string text = ready ? "ready" : ready.error().reason;
        response.status = ready ? 200 : 503;
        response.set_content(text + '\n', "text/plain");
    });
}

// The default of cpp-httplib is SO_REUSEPORT, which lets a second server share the
// port. SO_REUSEADDR only lets a restart bind while old connections linger.
void keep_port_exclusive(int socket) {
    const int yes = 1;
    // NOLINTNEXTLINE(misc-include-cleaner): <sys/socket.h> has these
    setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
}

// Returns 0 if the text is no port.
std::uint16_t parse_port(const std::string& text) {
    std::uint16_t port = 0;
    const char* const end = text.data() + text.size();
    return std::from_chars(text.data(), end, port).ptr == end ? port : 0;
}

int fail(const std::string& why) {
    std::fprintf(stderr, "%s\n", why.c_str());
    return 1;
}

int main(int argc, char** argv) try {
    const std::uint16_t http_port = argc < 4 ? 0 : parse_port(argv[2]);
    if (http_port == 0) {
        return fail("usage: http_counter a|b|c HTTP_PORT IP:PORT [PEER_IP:PORT]...");
    }
    const std::string name = argv[1];

    // Threads inherit this mask, so the signals wait for sigwait below.
    sigset_t stop_signals;  // NOLINT(misc-include-cleaner): <signal.h> has it
    sigemptyset(&stop_signals);
    sigaddset(&stop_signals, SIGINT);
    sigaddset(&stop_signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &stop_signals, nullptr);

    const auto opened = adapt::host_thread::open({
        .name = name,
        .cluster = "http-counter",
        .listen = argv[3],
        .seeds = {argv + 4, argv + argc},
        .directory = name,
    });
    if (!opened) {
        return fail("cannot open: " + to_string(opened.error()));
    }
    adapt::host_thread& node = **opened;

    const consensus::raft_identity identity{
        .name = name,
        .first_voters = {"a", "b", "c"},
    };
    const auto shared = node.add("counter", shared_counter(identity));
    if (!shared) {
        return fail("cannot start: " + to_string(shared.error()));
    }
    node.start();

    httplib::Server server;
    server.set_socket_options(keep_port_exclusive);
    add_routes(server, *shared);
    if (!server.bind_to_port("127.0.0.1", http_port)) {
        return fail("cannot listen on port " + std::to_string(http_port) +
                    "; another program may have it");
    }
    std::thread listener([&server] { server.listen_after_bind(); });

    // The server would ignore a stop that comes before it runs.
    while (!server.is_running()) {
        std::this_thread::yield();
    }
    std::printf("listening 127.0.0.1:%d\n", http_port);
    std::fflush(stdout);

    int received = 0;
    sigwait(&stop_signals, &received);

    // The server stops first, so that the requests in flight still get their results.
    server.stop();
    listener.join();
    if (!node.stop(std::chrono::seconds(5))) {
        return fail("left behind: " + node.host().left_behind());
    }
} catch (const std::exception& error) {
    return fail(error.what());
}
