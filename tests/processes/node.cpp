// SPDX-License-Identifier: BSL-1.0

// A node for tests with real processes:
//
//   node name=a directory=/tmp/a peer=b=127.0.0.1:7102 peer=c=127.0.0.1:7103
//
// It asks its peers for promises and sends them letters by the stream, without end. It prints a line for each thing
// that happens:
//
//   listening 127.0.0.1:40123
//   promise b 17             b has promised the number 17, which it gives once
//   letter b 8123 2 5        from the life 8123 of b, on its stream 2, the letter 5
//   status host sent=12 ...  the answer to a line `status` on its input; ` | ` stands between the lines of the text
//   stopped
//
// It stops when it gets SIGTERM and when its input ends. What goes wrong is one line on standard error and status 1.

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <unistd.h>

#include <asio/buffer.hpp>
#include <asio/error_code.hpp>
#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/read_until.hpp>
#include <asio/signal_set.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>

#include "support/host_protocols.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using adapt::asio_host;
using test::promiser;

namespace {

/// Numbers its letters anew whenever a stream has lost some.
struct correspondent : test::postbox {
    struct stream {
        std::uint64_t number = 0;
        std::uint64_t letters = 0;
    };
    std::map<std::string, stream> sent;

    void write_to(const std::string& peer, std::uint64_t life, output& out) {
        stream& s = sent[peer];
        // Now and then a large one, which takes a while to arrive.
        const std::size_t size = s.letters % 64 == 63 ? 200'000 : s.letters * 97 % 2'000;
        std::string text = std::to_string(life) + ' ' + std::to_string(s.number) + ' ';
        text.append(size, 'x');
        out.messages.push_back(
            {.to = peer, .message = {s.letters++, std::move(text)}, .via = channel::stream});
    }
    /// Refuses what no correspondent writes.
    std::expected<void, error> receive(const address& from, const message& m, steady_time now,
                                       output& out) {
        if (m.content.find_first_not_of("0123456789 x") != std::string::npos)
            return std::unexpected(error());
        return postbox::receive(from, m, now, out);
    }
    void stream_changed(const std::string& peer, stream_state state, steady_time, output&) {
        if (state != stream_state::ready) sent[peer] = {sent[peer].number + 1, 0};
    }
};

void print(const std::string& line) {
    std::puts(line.c_str());
    std::fflush(stdout);
}

int fail(const std::string& why) {
    std::fprintf(stderr, "node: %s\n", why.c_str());
    return EXIT_FAILURE;
}

using names = std::vector<std::string>;

/// Asks and writes, without end.
void go_on(host& node, const names& peers) {
    for (const std::string& peer : peers) {
        node.find<promiser>("promises")->call([&](promiser&, steady_time, promiser::output& out) {
            out.messages.push_back({peer, {}});
        });
        node.find<correspondent>("letters")->call(
            [&](correspondent& c, steady_time, correspondent::output& out) {
                c.write_to(peer, node.boot(), out);
            });
    }
    node.after(20ms, [&] { go_on(node, peers); });
}

std::expected<void, host_error> run(host& node, const names& peers) {
    const auto promises = node.add("promises", promiser());
    if (!promises.has_value()) return std::unexpected(promises.error());
    (*promises)->on_event([](const promiser::event& e) {
        print("promise " + e.from + ' ' + std::to_string(e.number));
    });
    const auto letters = node.add("letters", correspondent());
    if (!letters.has_value()) return std::unexpected(letters.error());
    (*letters)->on_event([](const correspondent::event& e) {
        const std::string_view text = e.content.content;
        const std::string_view life_and_stream = text.substr(0, text.rfind(' '));
        print("letter " + e.from + ' ' + std::string(life_and_stream) + ' ' +
              std::to_string(e.content.number));
    });
    go_on(node, peers);
    return {};
}

/// Times that suit a test, and the values of the command line.
adapt::asio_host_options read_options(int count, char** arguments) {
    adapt::asio_host_options options;
    options.cluster = "processes";
    options.listen = "127.0.0.1:0";
    options.connect_timeout = 2s;
    options.message_timeout = 3s;
    options.silence = 4s;
    options.reconnect = {.base = 20ms, .cap = 200ms};
    options.log.segment_bytes = 64 * 1024;
    for (int i = 1; i < count; ++i) {
        const std::string_view argument = arguments[i];
        const std::string_view key = argument.substr(0, argument.find('='));
        const std::string value(argument.substr(key.size() + (key.size() < argument.size())));
        if (key == "name") options.name = value;
        if (key == "listen") options.listen = value;
        if (key == "advertise") options.advertise = value;
        if (key == "directory") options.directory = value;
        const std::size_t end = value.find('=');
        if (key == "peer" && end != std::string::npos)
            options.peers[value.substr(0, end)] = value.substr(end + 1);
    }
    return options;
}

/// Answers lines on standard input, and calls `ended` after the last one.
class commands {
public:
    commands(asio::io_context& io, host& node, callback<void()> ended)
        : input_(io, ::dup(STDIN_FILENO)), node_(node), ended_(std::move(ended)) {
        read();
    }
    void close() {
        asio::error_code ignored;
        input_.close(ignored);
    }

private:
    void read() {
        asio::async_read_until(input_, asio::dynamic_buffer(lines_), '\n',
                               [this](asio::error_code error, std::size_t size) {
                                   if (!input_.is_open()) return;
                                   if (error) return ended_();
                                   if (lines_.starts_with("status\n")) print_status();
                                   lines_.erase(0, size);
                                   read();
                               });
    }
    void print_status() {
        std::string text = node_.status_text();
        for (std::size_t at = 0; (at = text.find('\n', at)) != std::string::npos;)
            text.replace(at, 1, " | ");
        print("status " + text);
    }

    asio::posix::stream_descriptor input_;
    std::string lines_;
    host& node_;
    callback<void()> ended_;
};

}  // namespace

int main(int count, char** arguments) {
    std::signal(SIGXFSZ, SIG_IGN);  // a file that may not grow is a full disk
    adapt::asio_host_options options = read_options(count, arguments);
    names peers;
    for (const auto& [name, address] : options.peers) peers.push_back(name);
    asio::io_context io;
    const auto node = asio_host::open(io, std::move(options));
    if (!node.has_value()) return fail(to_string(node.error()));
    if (const auto runs = run(**node, peers); !runs.has_value())
        return fail(to_string(runs.error()));

    bool is_whole = true;
    asio::signal_set signals(io, SIGTERM);
    std::unique_ptr<commands> input;
    const auto stop = [&] {
        (*node)->stop(10s, [&](bool is_done) { is_whole = is_done; });
        signals.cancel();
        input->close();
    };
    input = std::make_unique<commands>(io, **node, stop);
    signals.async_wait([&](asio::error_code error, int) {
        if (!error) stop();
    });
    (*node)->on_failure([&](const std::string&) {
        signals.cancel();
        input->close();
    });
    print("listening " + (*node)->listens_at());
    io.run();
    if (!(*node)->failure().empty()) return fail((*node)->failure());
    if (!is_whole) return fail("stopped before everything was durable and sent");
    print("stopped");
    return EXIT_SUCCESS;
}
