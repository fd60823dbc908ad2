// SPDX-License-Identifier: BSL-1.0

// One of three hosts with many idle Raft groups. state/table.py starts it, and measures its processor time.
//
//   many_groups NAME GROUPS FOLDER PORT_OF_A PORT_OF_B PORT_OF_C
//
// Once all groups have a leader, it prints how many of them it leads.

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/consensus/raft.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/text.hpp>

namespace {

using namespace coterie;
using group = consensus::raft<std::int64_t>;

void report_leaders(host& node, const std::vector<hosted<group>*>& groups) {
    int led = 0;
    for (const hosted<group>* g : groups) {
        if (g->protocol().leader().empty())
            return node.after(std::chrono::seconds(1), [&] { report_leaders(node, groups); });
        led += g->protocol().leader() == node.name() ? 1 : 0;
    }
    std::printf("%d\n", led);
    std::fflush(stdout);
}

int fail(const std::string& why) {
    std::fprintf(stderr, "many_groups: %s\n", why.c_str());
    return 1;
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): only its script calls it
int main(int argc, char** argv) {
    const std::vector<std::string> words(argv, argv + argc);
    if (words.size() != 7) return fail("expected a name, a number, a folder and three ports");
    const std::vector<std::string> names{"a", "b", "c"};
    adapt::asio_host_options options{.name = words[1], .cluster = "bench", .directory = words[3]};
    for (unsigned i = 0; i < names.size(); ++i)
        (names[i] == options.name ? options.listen : options.peers[names[i]]) =
            "127.0.0.1:" + words[4 + i];
    asio::io_context io(1);
    const auto opened = adapt::asio_host::open(io, std::move(options));
    if (!opened.has_value()) return fail(to_string(opened.error()));
    host& node = **opened;
    std::vector<hosted<group>*> groups;
    for (int left = std::stoi(words[2]); left > 0; --left) {
        const auto added = node.add("group-" + std::to_string(left),
                                    group({.name = node.name(), .first_voters = names}));
        if (!added.has_value()) return fail(to_string(added.error()));
        groups.push_back(*added);
    }
    report_leaders(node, groups);
    io.run();
}
