// SPDX-License-Identifier: BSL-1.0
#pragma once

// What hosts on sockets are tested with: nodes that have one mailbox, a peer that speaks the protocol of the streams but
// reads and writes as a test likes, and logs that wait or fail when a test says so.

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/buffer.hpp>
#include <asio/error_code.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/write.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/wire.hpp>

#include "adapt/frame.hpp"
#include "adapt/mailbox.hpp"
#include "support/catch.hpp"

namespace coterie::test {

/// Runs handlers until something is so, for at most 30 s.
template <class Condition>
bool run_until(asio::io_context& io, Condition condition) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (!condition()) {
        if (std::chrono::steady_clock::now() > end) return false;
        if (io.stopped()) io.restart();
        io.run_one_for(std::chrono::milliseconds(2));
    }
    return true;
}

/// Runs handlers for a while.
inline void run_for(asio::io_context& io, std::chrono::milliseconds time) {
    if (io.stopped()) io.restart();
    io.run_for(time);
}

/// A node with one mailbox. It is of the cluster "test" and listens on a free port, unless it is told otherwise.
struct node {
    node(asio::io_context& io, adapt::asio_host_options options) {
        if (options.cluster.empty()) options.cluster = "test";
        if (options.listen == adapt::asio_host_options{}.listen) options.listen = "127.0.0.1:0";
        auto opened = adapt::asio_host::open(io, std::move(options));
        REQUIRE(opened.has_value());
        host = *std::move(opened);
        box = host->add("mail", mailbox()).value();
    }

    void send(const std::string& to, std::string text, channel via = channel::datagram) {
        box->call([&](mailbox&, steady_time, mailbox::output& out) {
            out.messages.push_back({.to = to, .message = std::move(text), .via = via});
        });
    }
    [[nodiscard]] const std::vector<std::string>& texts() const { return box->protocol().texts; }
    [[nodiscard]] bool has_changed(const std::string& peer, stream_state state) const {
        for (const auto& change : box->protocol().changes)
            if (change == std::pair(peer, state)) return true;
        return false;
    }

    std::unique_ptr<adapt::asio_host> host;
    hosted<mailbox>* box = nullptr;
};

/// The far end of a stream, in the hands of a test.
class stream_peer {
public:
    stream_peer(asio::io_context& io, const std::string& at, std::string name)
        : socket_(io), talk_({.cluster = "test", .name = std::move(name), .via = channel::stream}) {
        const auto endpoint = adapt::detail::parse_endpoint(at).value();
        socket_.connect({endpoint.address(), endpoint.port()});
        socket_.non_blocking(true);
    }

    /// Says who it is, and waits until the host has opened the stream.
    void begin(asio::io_context& io) {
        std::vector<std::byte> hello;
        REQUIRE(talk_.begin(hello).has_value());
        send_frame(hello);
        REQUIRE(run_until(io, [&] {
            receive();
            return payloads > 0;
        }));
    }

    /// Sends a message for a mailbox.
    void send(const std::string& text) {
        std::vector<std::byte> message;
        writer w(message);
        w.string("mail");
        w.version(1);
        w.version(1);
        w.string(text);
        std::vector<std::byte> packet;
        REQUIRE(talk_.seal(message, packet).has_value());
        send_frame(packet);
    }

    void send_frame(std::span<const std::byte> frame) { send_raw(test::framed(frame)); }
    void send_raw(std::span<const std::byte> bytes) {
        asio::error_code error;  // the host may have closed it
        socket_.non_blocking(false);
        asio::write(socket_, asio::buffer(bytes.data(), bytes.size()), error);
        socket_.non_blocking(true);
    }

    /// Takes what has come. Answers what belongs to a handshake.
    void receive() {
        std::byte buffer[65536];
        asio::error_code error;
        const std::size_t size = socket_.read_some(asio::buffer(buffer), error);
        is_closed = error && error != asio::error::would_block;
        arrived_.insert(arrived_.end(), buffer, buffer + size);
        std::size_t begin = 0;
        while (arrived_.size() - begin >= 4) {
            reader r({arrived_.data() + begin, arrived_.size() - begin});
            const auto length = r.fixed<std::uint32_t>();
            if (r.remaining() < length) break;
            take(r.raw(length));
            begin += 4 + length;
        }
        arrived_.erase(arrived_.begin(), arrived_.begin() + static_cast<std::ptrdiff_t>(begin));
    }

    int payloads = 0;
    bool is_closed = false;

private:
    void take(std::span<const std::byte> frame) {
        std::vector<std::byte> reply;
        const auto r = talk_.receive(frame, reply);
        REQUIRE(r.has_value());
        if (r->kind == adapt::packet_kind::payload) ++payloads;
        if (!reply.empty()) send_frame(reply);
    }

    asio::ip::tcp::socket socket_;
    adapt::session<adapt::unsealed> talk_;
    std::vector<std::byte> arrived_;
};

/// A log in memory whose syncs wait while `is_held`, and fail once `is_broken`.
struct disk_switch {
    std::atomic<bool> is_held = false;
    std::atomic<bool> is_broken = false;
    std::atomic<bool> has_begun_sync = false;
    std::atomic<int> syncs = 0;
    file_errc cause = file_errc::io_error;

    void hold() { is_held = true; }
    void let_go() {
        is_held = false;
        is_held.notify_all();
    }
};

class switched_log final : public any_record_log {
public:
    explicit switched_log(disk_switch& by) : by_(by) {}

    [[nodiscard]] std::uint64_t next() const override { return next_; }
    [[nodiscard]] std::uint64_t covered() const override { return 0; }
    std::expected<std::vector<std::byte>, error> read_snapshot() override { return {}; }
    std::expected<void, error> replay(
        callback<bool(std::uint64_t, std::span<const std::byte>)>) override {
        return {};
    }
    std::expected<std::uint64_t, error> append(std::span<const std::byte>) override {
        return next_++;
    }
    std::expected<void, error> write() override { return {}; }
    std::expected<void, error> sync() override {
        by_.has_begun_sync = true;
        by_.is_held.wait(true);
        ++by_.syncs;
        if (by_.is_broken)
            return std::unexpected(error{
                .code = record_log_errc::files_failed, .file = "diary/1.log", .cause = by_.cause});
        return {};
    }
    std::expected<void, error> begin_snapshot(std::uint64_t) override { return {}; }
    std::expected<void, error> add_to_snapshot(std::span<const std::byte>) override { return {}; }
    std::expected<void, error> finish_snapshot() override { return {}; }

private:
    disk_switch& by_;
    std::uint64_t next_ = 1;
};

}  // namespace coterie::test
