// SPDX-License-Identifier: BSL-1.0
// Three processes count words in a CRDT that survives restarts. This program also
// needs Asio. Start each node in its own terminal, and type words into any of them:
//
//   g++ -std=c++20 -DASIO_STANDALONE -I include examples/quickstart/replicator.cpp
//       -o replicator -pthread
//   ./replicator a 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003
//   ./replicator b 127.0.0.1:7002 127.0.0.1:7001 127.0.0.1:7003
//   ./replicator c 127.0.0.1:7003 127.0.0.1:7001 127.0.0.1:7002
#include <chrono>
#include <cstdio>
#include <exception>
#include <iostream>
#include <string>

#include <asio/use_future.hpp>

#include <coterie/adapt/host_thread.hpp>
#include <coterie/adapt/print.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/replication/replicator.hpp>

using namespace coterie;

// Put any CRDT here, or a struct of them.
using word_counts = crdt::or_map<std::string, crdt::pn_counter<>>;
using shared_counts = replication::replicator<word_counts>;

void print(const std::string& line) {
    std::puts(line.c_str());
    std::fflush(stdout);
}

// Any thread may call a handle. The update completes when it is on this node's disk.
void count_word(const adapt::asio_handle<shared_counts>& shared,
                const std::string& word) {
    const auto increment = [word](word_counts& counts, causality::replica_id me) {
        return counts.increment(me, word);
    };
    const std::chrono::seconds timeout(5);
    const auto stored = shared.update(increment, timeout, asio::use_future).get();
    print(stored ? "stored " + word : "failed: " + to_string(stored.error()));
}

int fail(const std::string& why) {
    std::cerr << why << '\n';
    return 1;
}

int main(int argc, char** argv) try {
    if (argc < 3) {
        print("usage: replicator a|b|c IP:PORT [PEER_IP:PORT]...");
        return argc == 1 ? 0 : 1;
    }
    const auto opened = adapt::host_thread::open({
        .name = argv[1],
        .cluster = "word-counts",
        .listen = argv[2],
        .seeds = {argv + 3, argv + argc},
        .directory = argv[1],
    });
    if (!opened) {
        return fail("cannot open: " + to_string(opened.error()));
    }
    adapt::host_thread& node = **opened;

    // This loads what the directory has. The peers send the rest.
    const auto added =
        node.host().add("words", shared_counts({.peers = {"a", "b", "c"}}));
    if (!added) {
        return fail("cannot start: " + to_string(added.error()));
    }
    auto& replica = **added;

    const auto show = [](const word_counts& counts) {
        print(to_string(counts));
    };
    show(replica.state());
    replica.on_change(show);

    const auto shared = node.host().handle(replica);
    node.start();
    for (std::string word; std::cin >> word;) {
        count_word(shared, word);
    }
    return 0;
} catch (const std::exception& error) {
    return fail(error.what());
}
