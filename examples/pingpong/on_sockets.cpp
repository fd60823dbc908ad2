// SPDX-License-Identifier: BSL-1.0
#include "pingpong/on_sockets.hpp"

#include <chrono>
#include <csignal>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <coterie/core/host.hpp>

#include "common/program.hpp"
#include "common/sockets/socket_node.hpp"
#include "common/text_input.hpp"
#include "pingpong/node.hpp"

namespace examples {

int run_on_sockets(const node_options& options) {
    asio::io_context io;
    const auto opened = socket_node::open(io, {.name = options.name,
                                               .cluster = "pingpong",
                                               .listen = options.listen,
                                               .peers = options.peers,
                                               .directory = options.store});
    if (!opened.has_value()) return report_error("pingpong", opened.error());
    coterie::host& node = (*opened)->host();
    std::vector<std::string> names;
    for (const auto& [name, address] : options.peers) names.push_back(name);
    if (!run_node(node, names)) return 1;
    asio::signal_set signals(io, SIGINT, SIGTERM);
    fmt::print("{} listens at {}; Ctrl-C ends it\n", for_terminal(options.name), node.address());

    signals.async_wait([&](auto, int) { node.stop(std::chrono::seconds(5)); });
    node.on_failure([&](const std::string& why) {
        report_error("pingpong", why);
        signals.cancel();
    });
    io.run();
    return node.failure().empty() ? 0 : 1;
}

}  // namespace examples
