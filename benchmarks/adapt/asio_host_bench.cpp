// SPDX-License-Identifier: BSL-1.0
// What a message costs on a host, there and back over loopback, beside bare Asio: an echo of as many bytes by the same
// calls that everybody writes first. All ends are on one io_context of one thread.
#include <coterie/adapt/asio_host.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>
#include <asio/buffer.hpp>
#include <asio/error_code.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/address_v4.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/ip/udp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/status_text.hpp>

#ifdef COTERIE_HAS_SODIUM
#include <coterie/adapt/sodium.hpp>
#include <coterie/core/os_entropy.hpp>
#endif

#include "support/measure.hpp"

namespace {

using coterie::channel;
using coterie::steady_time;

/// Sends back what comes, or counts it.
struct echo {
    using address = std::string;
    using message = std::string;
    enum class error : std::uint8_t {
        none
    };
    using output = coterie::protocol_output<std::string, std::string, int>;
    struct status_type {
        std::uint64_t count;
        void append_to(std::string& out) const { coterie::append_field(out, "count", count); }
    };

    void start(steady_time, output&) {}
    std::expected<void, error> receive(const std::string& from, const std::string& m, steady_time,
                                       output& out) {
        ++count;
        if (answers) out.messages.push_back({.to = from, .message = m, .via = via});
        return {};
    }
    void tick(steady_time, output&) {}
    [[nodiscard]] std::optional<steady_time> next_deadline() const { return std::nullopt; }
    [[nodiscard]] status_type status() const { return {count}; }

    channel via;
    bool answers;
    std::uint64_t count = 0;
};

template <class Seal = coterie::adapt::unsealed>
void host_round_trip(benchmark::State& state, std::size_t size, channel via, Seal seal = Seal()) {
    using node = coterie::adapt::basic_asio_host<Seal>;
    asio::io_context io(1);
    const auto b =
        node::open(io, {.name = "b", .cluster = "bench", .listen = "127.0.0.1:0"}, seal).value();
    const auto a = node::open(io,
                              {.name = "a",
                               .cluster = "bench",
                               .listen = "127.0.0.1:0",
                               .peers = {{"b", b->address()}}},
                              seal)
                       .value();
    (void)b->add("echo", echo{via, true});
    auto& caller = *a->add("echo", echo{via, false}).value();
    const std::string text(size, 'x');
    const auto round_trip = [&] {
        const std::uint64_t before = caller.protocol().count;
        caller.call([&](echo&, steady_time, echo::output& out) {
            out.messages.push_back({.to = "b", .message = text, .via = via});
        });
        while (caller.protocol().count == before) io.run_one();
    };
    round_trip();  // the handshake
    for (auto _ : state) round_trip();
}

void bare_udp(benchmark::State& state, std::size_t size) {
    using asio::ip::udp;
    asio::io_context io(1);
    const udp::endpoint any(asio::ip::address_v4::loopback(), 0);
    udp::socket a(io, any), b(io, any);
    std::vector<std::byte> sent(size), at_a(65536), at_b(65536);
    udp::endpoint from_a, from_b;
    bool is_back = false;
    struct {
        udp::socket& socket;
        std::vector<std::byte>& buffer;
        udp::endpoint& from;
        void receive() {
            socket.async_receive_from(
                asio::buffer(buffer), from, [this](asio::error_code e, std::size_t n) {
                    if (e) return;
                    socket.async_send_to(asio::buffer(buffer, n), from,
                                         [this](asio::error_code, std::size_t) { receive(); });
                });
        }
    } server{b, at_b, from_a};
    server.receive();
    const udp::endpoint to = b.local_endpoint();  // a system call
    for (auto _ : state) {
        is_back = false;
        a.async_send_to(asio::buffer(sent), to, [&](asio::error_code, std::size_t) {
            a.async_receive_from(asio::buffer(at_a), from_b,
                                 [&](asio::error_code, std::size_t) { is_back = true; });
        });
        while (!is_back) io.run_one();
    }
}

void bare_tcp(benchmark::State& state, std::size_t size) {
    using asio::ip::tcp;
    asio::io_context io(1);
    tcp::acceptor acceptor(io, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
    tcp::socket a(io), b(io);
    a.connect(acceptor.local_endpoint());
    acceptor.accept(b);
    a.set_option(tcp::no_delay(true));
    b.set_option(tcp::no_delay(true));
    std::vector<std::byte> at_a(size), at_b(size);
    bool is_back = false;
    struct {
        tcp::socket& socket;
        std::vector<std::byte>& buffer;
        void receive() {
            asio::async_read(socket, asio::buffer(buffer), [this](asio::error_code e, std::size_t) {
                if (e) return;
                asio::async_write(socket, asio::buffer(buffer),
                                  [this](asio::error_code, std::size_t) { receive(); });
            });
        }
    } server{b, at_b};
    server.receive();
    for (auto _ : state) {
        is_back = false;
        asio::async_write(a, asio::buffer(at_a), [&](asio::error_code, std::size_t) {
            asio::async_read(a, asio::buffer(at_a),
                             [&](asio::error_code, std::size_t) { is_back = true; });
        });
        while (!is_back) io.run_one();
    }
}

#ifdef COTERIE_HAS_SODIUM
void sealed_round_trip(benchmark::State& state, std::size_t size, channel via) {
    coterie::adapt::key_ring keys;
    (void)keys.add(coterie::adapt::sodium_key::generate(coterie::os_entropy()).value());
    host_round_trip(state, size, via, coterie::adapt::sodium_seal(keys));
}
#endif

[[maybe_unused]] const bool registered = [] {
    using bench::at_most;
    using bench::measure;
    for (const std::size_t size : {std::size_t{64}, std::size_t{1024}}) {
        const std::string bytes = '_' + std::to_string(size);
        const std::string udp = "asio_udp_echo" + bytes;
        const std::string tcp = "asio_tcp_echo" + bytes;
        measure(udp.c_str(), "", [size](auto& state) { bare_udp(state, size); });
        measure(("asio_host_datagram" + bytes).c_str(), at_most(udp.c_str(), 1.5),
                [size](auto& state) { host_round_trip(state, size, channel::datagram); });
        measure(tcp.c_str(), "", [size](auto& state) { bare_tcp(state, size); });
        measure(("asio_host_stream" + bytes).c_str(), at_most(tcp.c_str(), 1.5),
                [size](auto& state) { host_round_trip(state, size, channel::stream); });
#ifdef COTERIE_HAS_SODIUM
        measure(("asio_host_sealed_datagram" + bytes).c_str(), udp.c_str(),
                [size](auto& state) { sealed_round_trip(state, size, channel::datagram); });
#endif
    }
    return true;
}();

}  // namespace
