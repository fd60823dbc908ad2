// SPDX-License-Identifier: BSL-1.0
#include "members/on_sockets.hpp"

#include <chrono>
#include <csignal>
#include <memory>
#include <string>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <coterie/core/host.hpp>

#include "common/program.hpp"
#include "common/sockets/hangup.hpp"
#include "common/sockets/secret_files.hpp"
#include "common/sockets/socket_node.hpp"
#include "members/node.hpp"
#include "members/screen.hpp"

namespace examples {

namespace {

using namespace std::chrono_literals;

void refresh_regularly(coterie::host& node, screen& shown, const member_node& members) {
    shown.refresh(members);
    node.after(1s, [&] { refresh_regularly(node, shown, members); });
}

}  // namespace

int run_on_sockets(const process_options& options) {
    // Without a key there is nothing to reload, and the program ends with its terminal.
    if (!options.key_file.empty()) catch_hangups();
    secret_files secrets;
    const auto keys = secrets.load_keys("--key", options.key_file);
    if (!keys.has_value()) return report_error("members", keys.error());
    asio::io_context io;
    const auto opened = socket_node::open(io,
                                          {.name = options.name,
                                           .cluster = "members",
                                           .listen = options.listen,
                                           .advertise = options.advertise,
                                           .seeds = options.seeds,
                                           .tcp_only = options.tcp_only},
                                          *keys);
    if (!opened.has_value()) return report_error("members", opened.error());
    socket_node& process = **opened;
    coterie::host& node = process.host();
    const std::unique_ptr<screen> shown = screen::open(options.wants_json);
    std::shared_ptr<member_node> members;
    members = member_node::start(node, options.member,
                                 [&](const happening& h) { shown->tell(h, *members); });
    asio::signal_set signals(io, SIGINT, SIGTERM);
    shown->begin(options.name, process.listens_at());
    refresh_regularly(node, *shown, *members);
    on_hangup(node, [&] {
        for (const std::string& line : secrets.reload()) report_error("members", line);
    });

    signals.async_wait([&](auto, int) { node.leave(2s); });
    io.run();
    return 0;
}

}  // namespace examples
