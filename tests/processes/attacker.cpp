// SPDX-License-Identifier: BSL-1.0

// Attacks a node of node.cpp, with everything that can be done without a key:
//
//   attacker <port> <attack> <count> [seed]
//
// It knows the format of packets, so it gets through the handshake and does harm from inside. Each attack ends when the
// node has read all of it, with status 0, or after a minute without an answer, with status 1.

#include <netinet/in.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

#include "support/host_protocols.hpp"

using namespace coterie;
using adapt::packet_kind;

namespace {

using bytes = std::vector<std::byte>;

constexpr int patience = 60'000;  // milliseconds

[[noreturn]] void give_up(const char* why) {
    std::fprintf(stderr, "attacker: %s\n", why);
    std::exit(EXIT_FAILURE);
}

// --- what is sent ---

/// A message as a host sends it.
bytes message(std::string_view protocol, const test::parcel& content) {
    bytes packet;
    writer w(packet);
    w.string(protocol);
    w.version(1);
    w.version(1);
    encode_to(w, content);
    return packet;
}

bytes noise(rng& random, std::size_t size) {
    bytes packet(size);
    for (std::byte& b : packet) b = static_cast<std::byte>(random());
    return packet;
}

/// What is left of a real packet: cut, with other bits, with other bytes, or nothing of it.
bytes spoil(rng& random, bytes packet) {
    const auto place = [&] { return packet.empty() ? 0 : uniform_below(random, packet.size()); };
    switch (uniform_below(random, 4)) {
        case 0: packet.resize(place()); break;
        case 1:
            if (!packet.empty()) packet[place()] ^= std::byte{1} << uniform_below(random, 8);
            break;
        case 2:  // as a length, the largest there is
            for (std::size_t i = place(), end = std::min(packet.size(), i + 9); i < end; ++i)
                packet[i] = std::byte{0xFF};
            break;
        default: packet = noise(random, uniform_below(random, 100));
    }
    return packet;
}

/// A message that no protocol accepts, or nearly so.
bytes hostile_message(rng& random) {
    static const bytes real[] = {message("promises", {0, "more"}), message("letters", {7, "1 2 x"}),
                                 message("nobody", {1, "x"}), message("letters", {1, "refuse me"})};
    bytes chosen = real[uniform_below(random, std::size(real))];
    return uniform_below(random, 8) == 0 ? chosen : spoil(random, std::move(chosen));
}

// --- how it is sent ---

using session = adapt::session<adapt::unsealed>;

/// The greeting is where the node is to look for this one.
session new_session(std::string name, channel via, std::string_view greeting = {}) {
    const auto said = std::as_bytes(std::span(greeting));
    return session({.cluster = "processes",
                    .name = std::move(name),
                    .greeting = {said.begin(), said.end()},
                    .via = via});
}

/// A packet without a seal can always be made.
void must(const std::expected<void, adapt::session_errc>& made) {
    if (!made.has_value()) give_up(describe(made.error()));
}

/// A socket that is connected to the node.
class line {
public:
    line(std::uint16_t port, int type) : socket_(::socket(AF_INET, type | SOCK_CLOEXEC, 0)) {
        sockaddr_in to{};
        to.sin_family = AF_INET;
        to.sin_port = htons(port);
        to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        if (!socket_.is_open()) give_up("no socket");
        if (::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0)
            give_up("cannot connect");
    }

    /// Returns: whether the other end takes it.
    bool put(std::span<const std::byte> data) const {
        while (!data.empty()) {
            const auto size = ::send(socket_.get(), data.data(), data.size(), MSG_NOSIGNAL);
            if (size < 0) return false;
            data = data.subspan(static_cast<std::size_t>(size));
        }
        return true;
    }
    /// Returns: what has come, at most `into.size()` bytes; nothing where nothing comes, or no more.
    std::size_t get(std::span<std::byte> into, int milliseconds) const {
        pollfd ready{.fd = socket_.get(), .events = POLLIN, .revents = 0};
        if (::poll(&ready, 1, milliseconds) <= 0) return 0;
        const auto size = ::recv(socket_.get(), into.data(), into.size(), 0);
        return size < 0 ? 0 : static_cast<std::size_t>(size);
    }

private:
    adapt::detail::descriptor socket_;
};

/// An end of a datagram link.
class datagram_end {
public:
    explicit datagram_end(std::uint16_t port) : line_(port, SOCK_DGRAM) {}

    /// Becomes a node of that name, and returns when the host has read everything that was sent before.
    void become(const std::string& name, std::string_view greeting = {}) {
        session_ = new_session(name, channel::datagram, greeting);
        for (int waited = 0; waited < patience; waited += resend) {
            packet_.clear();
            must(session_.begin(packet_));
            put(packet_);
            while (const std::size_t size = line_.get(arrived_, resend)) {
                const auto r = session_.receive(std::span(arrived_).first(size), packet_);
                if (!packet_.empty()) put(packet_);
                if (r.has_value() && r->kind == packet_kind::established) return;
            }
        }
        give_up("the node does not answer datagrams");
    }
    /// Sends what it is, without a seal.
    void put(std::span<const std::byte> packet) { (void)line_.put(packet); }
    /// Sends a message from inside.
    void send(std::span<const std::byte> text) { put(seal(text)); }
    const bytes& seal(std::span<const std::byte> text) {
        packet_.clear();
        must(session_.seal(text, packet_));
        return packet_;
    }

private:
    static constexpr int resend = 500;

    line line_;
    session session_ = new_session("nobody", channel::datagram);
    bytes packet_;
    std::array<std::byte, 65536> arrived_;
};

/// An end of a stream.
class stream_end {
public:
    explicit stream_end(std::uint16_t port) : line_(port, SOCK_STREAM) {}

    /// Adds a frame to what the next `flush` sends.
    template <class Fill>
    void add_by(Fill fill) {
        const std::size_t begin = frames_.size();
        frames_.resize(begin + 4);
        fill(frames_);
        const auto size = static_cast<std::uint32_t>(frames_.size() - begin - 4);
        detail::store<std::endian::little>(size, frames_.data() + begin);
    }
    void add(std::span<const std::byte> frame) {
        add_by([&](bytes& to) { to.insert(to.end(), frame.begin(), frame.end()); });
    }
    void add_hello(const std::string& name) {
        session_ = new_session(name, channel::stream);
        add_by([&](bytes& to) { must(session_.begin(to)); });
    }
    /// Sends a message from inside.
    void send(std::span<const std::byte> text) {
        add_by([&](bytes& to) { must(session_.seal(text, to)); });
        if (frames_.size() > 60'000) flush();
    }
    bool flush() {
        const bool is_sent = line_.put(frames_);
        frames_.clear();
        return is_sent;
    }

    /// Becomes a node of that name. Returns: false where the host closes the connection.
    bool become(const std::string& name) {
        add_hello(name);
        flush();
        const std::optional<bytes> reply = read();
        if (!reply.has_value()) return false;
        bytes confirm;
        if (!session_.receive(*reply, confirm).has_value()) return false;
        add(confirm);
        flush();
        return read().has_value();  // the host opens the stream
    }
    /// Returns when the host has closed the connection.
    void wait_for_end() {
        bytes ignored(65536);
        while (line_.get(ignored, patience) != 0) {
        }
    }
    void put(std::span<const std::byte> data) { (void)line_.put(data); }

private:
    std::optional<bytes> read() {
        std::array<std::byte, 4> size;
        if (!read(size)) return {};
        bytes frame(detail::load<std::uint32_t, std::endian::little>(size.data()));
        if (!read(frame)) return {};
        return frame;
    }
    bool read(std::span<std::byte> into) {
        while (!into.empty()) {
            const std::size_t size = line_.get(into, patience);
            if (size == 0) return false;
            into = into.subspan(size);
        }
        return true;
    }

    line line_;
    session session_ = new_session("nobody", channel::stream);
    bytes frames_;
};

// --- the attacks ---

struct target {
    std::uint16_t port;
    std::uint64_t count;
    rng random;
};

/// Datagrams of every kind, no more at once than the host's socket holds.
void send_datagrams(target& t) {
    datagram_end end(t.port);
    end.become("stranger");
    bytes hello;
    must(new_session("another", channel::datagram).begin(hello));
    constexpr std::uint64_t batch = 64;
    for (std::uint64_t i = 0; i < t.count; ++i) {
        if (i % batch == batch - 1) end.become("stranger");
        switch (uniform_below(t.random, 8)) {
            case 0: end.put(spoil(t.random, hello)); break;
            case 1: end.put(noise(t.random, uniform_below(t.random, 1'400))); break;
            case 2: end.put(spoil(t.random, end.seal(hostile_message(t.random)))); break;
            default: end.send(hostile_message(t.random));
        }
    }
    end.become("stranger");
}

/// Frames from inside, on one stream after another; each ends with a frame that is none.
void send_frames(target& t) {
    constexpr std::uint64_t streams = 16;
    for (std::uint64_t s = 0; s < streams; ++s) {
        stream_end end(t.port);
        if (!end.become("stranger")) give_up("the node does not open a stream");
        for (std::uint64_t i = 0; i < t.count / streams; ++i) end.send(hostile_message(t.random));
        end.add(noise(t.random, 100));
        end.flush();
        end.wait_for_end();
    }
}

/// Connections that begin badly, or not at all, and stay.
void connect_and_wait(target& t) {
    bytes hello;
    must(new_session("stranger", channel::stream).begin(hello));
    std::vector<stream_end> ends;
    ends.reserve(t.count);
    for (std::uint64_t i = 0; i < t.count; ++i) {
        stream_end& end = ends.emplace_back(t.port);
        switch (i % 5) {
            case 0: break;  // says nothing
            case 1: end.put(std::span(hello).first(2)); break;
            case 2: end.put(bytes(8, std::byte{0xFF})); break;  // a frame of 4 GiB
            case 3:
                end.add(spoil(t.random, hello));
                end.flush();
                break;
            default: end.add(hello); end.flush();
        }
    }
    for (stream_end& end : ends) end.wait_for_end();
}

/// Connections that say nothing: many at once, and then 500 a second for so many tenths of a second.
void fill_queue(target& t) {
    std::deque<line> open;
    const auto connect = [&](int count) {
        for (int i = 0; i < count; ++i) {
            open.emplace_back(t.port, SOCK_STREAM);
            if (open.size() > 500) open.pop_front();
        }
    };
    connect(3'000);
    for (std::uint64_t i = 0; i < t.count; ++i) {
        connect(50);
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
}

/// Asks for answers and reads none.
void read_nothing(target& t) {
    stream_end end(t.port);
    for (std::uint64_t i = 0; i < t.count; ++i) {
        end.add_hello("stranger");
        if (!end.flush()) return;
    }
}

/// One name at many addresses.
void move_about(target& t) {
    for (std::uint64_t i = 0; i < t.count; ++i) datagram_end(t.port).become("stranger");
}

/// One address and many names, so that the host forgets the first one while it still has a session elsewhere.
void be_forgotten(target& t) {
    datagram_end first(t.port);
    first.become("0");
    datagram_end second(t.port);
    second.become("0");
    for (std::uint64_t i = 0; i < t.count; ++i) second.become('1' + std::to_string(i));
    first.send(message("promises", {0, "more"}));
    first.become("0");
}

/// Takes another name on an open stream, and closes it. Later the host has something for the first name.
void rename_stream(target& t) {
    const auto name = [](std::uint64_t i) { return "stranger " + std::to_string(i); };
    for (std::uint64_t i = 0; i < t.count; ++i) {
        stream_end end(t.port);
        if (!end.become(name(i))) give_up("the node does not open a stream");
        (void)end.become("another");
    }
    std::this_thread::sleep_for(std::chrono::seconds(1));  // until the host has tidied up
    for (std::uint64_t i = 0; i < t.count; ++i) {
        datagram_end end(t.port);
        end.become(name(i));
        end.send(message("promises", {0, std::string(3'000, 'x')}));  // too large for a datagram
        end.become(name(i));
    }
}

/// Gives false addresses, that of the node itself among them, and has it send something by the stream.
void mislead(target& t) {
    const std::string own = "127.0.0.1:" + std::to_string(t.port);
    const std::string long_one = std::string(780, 'x') + ".invalid:1";
    for (std::uint64_t i = 0; i < t.count; ++i) {
        for (const std::string& greeting :
             {own, long_one, std::string("nowhere"), std::string("0.0.0.0:0"),
              std::string("[::1]:1"), std::string("255.255.255.255:9"), std::string(":"),
              std::string(8, '\0') + ":7"}) {
            datagram_end end(t.port);
            end.become("stranger " + greeting.substr(0, 100), greeting);
            end.send(message("promises", {0, std::string(3'000, 'x')}));
            end.become("another");
        }
    }
}

/// Says that it is the friend, and goes.
void impersonate(target& t) {
    for (std::uint64_t i = 0; i < t.count; ++i) {
        datagram_end(t.port).become("friend");
        (void)stream_end(t.port).become("friend");
    }
}

struct attack {
    std::string_view name;
    void (*begin)(target&);
};

constexpr attack attacks[] = {
    {"datagrams", send_datagrams}, {"frames", send_frames},    {"connections", connect_and_wait},
    {"queue", fill_queue},         {"unread", read_nothing},   {"moving", move_about},
    {"forgotten", be_forgotten},   {"renamed", rename_stream}, {"impersonating", impersonate},
    {"misleading", mislead},
};

}  // namespace

int main(int count, char** arguments) {
    if (count < 4) give_up("expected a port, an attack and a count");
    rlimit files{};
    ::getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files);

    const auto number = [&](int i) { return std::strtoull(arguments[i], nullptr, 10); };
    target t{static_cast<std::uint16_t>(number(1)), number(3), rng(count > 4 ? number(4) : 1)};
    for (const attack& a : attacks)
        if (a.name == arguments[2]) return a.begin(t), EXIT_SUCCESS;
    give_up("no such attack");
}
