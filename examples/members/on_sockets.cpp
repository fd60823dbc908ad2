// SPDX-License-Identifier: BSL-1.0
#include "members/on_sockets.hpp"

#include <chrono>
#include <csignal>
#include <memory>
#include <string>
#include <utility>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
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
using coterie::steady_time;

/// Calls `done` when the others know that this node leaves, or when they have had the time to.
void leave(coterie::host& node, member_node& members, steady_time until,
           coterie::callback<void()> done) {
    members.leave();
    if (members.has_left() || node.now() >= until) return done();
    node.after(10ms, [&node, &members, until, done = std::move(done)]() mutable {
        leave(node, members, until, std::move(done));
    });
}

void refresh_regularly(coterie::host& node, screen& shown, const member_node& members) {
    shown.refresh(members);
    node.after(1s, [&] { refresh_regularly(node, shown, members); });
}

}  // namespace

int run_on_sockets(const process_options& options) {
    // Without a key there is nothing to reload, and the program ends with its terminal.
    if (!options.key_file.empty()) catch_hangups();
    secret_files secrets;
    const auto keys = secrets.load_keys(options.key_file);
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
    shown->begin(options.name, process.listens_at());
    refresh_regularly(node, *shown, *members);
    on_hangup(node, [&] {
        for (const std::string& line : secrets.reload()) report_error("members", line);
    });

    asio::signal_set signals(io, SIGINT, SIGTERM);
    signals.async_wait(
        [&](auto, int) { leave(node, *members, node.now() + 2s, [&] { process.stop(2s); }); });
    io.run();
    return 0;
}

}  // namespace examples
