// SPDX-License-Identifier: BSL-1.0
#include "pingpong/node.hpp"

#include <chrono>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>

#include "common/text_input.hpp"
#include "pingpong/counter.hpp"

namespace examples {

namespace {

using coterie::hosted;
using coterie::steady_time;

void ask_every_second(coterie::host& node, hosted<counter>& counts,
                      std::vector<std::string> peers) {
    node.after(std::chrono::seconds(1), [&node, &counts, peers = std::move(peers)]() mutable {
        counts.call([&](counter&, steady_time, counter::output& out) {
            for (const std::string& peer : peers) out.messages.push_back({peer, 0});
        });
        ask_every_second(node, counts, std::move(peers));
    });
}

}  // namespace

bool run_node(coterie::host& node, const std::vector<std::string>& peers) {
    const auto counts = node.add("counter", counter());
    if (!counts.has_value()) {
        fmt::print(stderr, "pingpong: {}\n", to_string(counts.error()));
        return false;
    }
    const steady_time start = node.now();
    (*counts)->on_event([&node, start](const counter::event& e) {
        const std::chrono::duration<double> time = node.now() - start;
        fmt::print("{:6.1f}s  {} hears: {} has counted {}\n", time.count(),
                   for_terminal(node.name()), for_terminal(e.node), e.count);
        std::fflush(stdout);
    });
    ask_every_second(node, **counts, peers);
    return true;
}

}  // namespace examples
