// SPDX-License-Identifier: BSL-1.0
#include "kv/admin/client.hpp"

#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <asio/buffer.hpp>
#include <asio/error.hpp>
#include <asio/error_code.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/write.hpp>

#include <coterie/adapt/detail/asio/sockets.hpp>

#include "common/sockets/resolve.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"

namespace kv {

namespace {

using asio::ip::tcp;

constexpr std::size_t deepest = 8;

std::expected<std::optional<answer>, std::string> read_level(std::string_view& bytes,
                                                             std::size_t depth) {
    const std::size_t end = bytes.find("\r\n");
    if (end == std::string_view::npos) return std::nullopt;
    if (end == 0 || depth > deepest) return std::unexpected("a response in another protocol");
    const char kind = bytes.front();
    const std::string_view line = bytes.substr(1, end - 1);
    bytes.remove_prefix(end + 2);
    if (kind == '+') return answer{.what = answer::kind::text, .text = std::string(line)};
    if (kind == '-') return answer{.what = answer::kind::error, .text = std::string(line)};
    std::int64_t n = 0;
    const auto [at, error] = std::from_chars(line.data(), line.data() + line.size(), n);
    const bool is_number = error == std::errc() && at == line.data() + line.size();
    if (!is_number || (kind != ':' && n < -1))
        return std::unexpected("a response in another protocol");
    if (kind == ':') return answer{.what = answer::kind::number, .number = n};
    if (kind != '$' && kind != '*') return std::unexpected("a response in another protocol");
    if (n < 0) return answer{};
    const auto size = static_cast<std::size_t>(n);
    if (kind == '$') {
        if (bytes.size() < size + 2) return std::nullopt;
        answer a{.what = answer::kind::text, .text = std::string(bytes.substr(0, size))};
        bytes.remove_prefix(size + 2);
        return a;
    }
    answer a{.what = answer::kind::list};
    for (std::size_t i = 0; i < size; ++i) {
        auto item = read_level(bytes, depth + 1);
        if (!item.has_value() || !item->has_value()) return item;
        a.list.push_back(**std::move(item));
    }
    return a;
}

}  // namespace

std::expected<std::optional<answer>, std::string> read_answer(std::string_view& bytes) {
    std::string_view rest = bytes;
    auto read = read_level(rest, 0);
    if (read.has_value() && read->has_value()) bytes = rest;
    return read;
}

struct client::connection {
    explicit connection(std::chrono::milliseconds limit) : timeout(limit) {}

    /// Waits for what was begun, but not for ever. Returns: what became of it.
    /// `result` is set by the handler.
    asio::error_code wait(const asio::error_code& result) {
        io.restart();
        io.run_for(timeout);
        if (io.stopped()) return result;
        asio::error_code ignored;
        socket.close(ignored);
        io.run();
        return asio::error::timed_out;
    }

    std::chrono::milliseconds timeout;
    asio::io_context io;
    tcp::socket socket{io};
    std::string sent;
    std::string received;
};

client::client(std::unique_ptr<connection> c) : connection_(std::move(c)) {}
client::client(client&&) noexcept = default;
client& client::operator=(client&&) noexcept = default;
client::~client() = default;

std::expected<void, std::string> client::dial(const std::string& endpoint) {
    connection& c = *connection_;
    const auto at = coterie::adapt::detail::parse_endpoint(endpoint);
    if (!at.has_value()) return std::unexpected("expected an IP address, not " + endpoint);
    const tcp::endpoint to(at->address(), at->port());
    asio::error_code error = coterie::adapt::detail::open_socket(c.socket, to.protocol());
    if (error) return std::unexpected(error.message());
    c.socket.async_connect(to, [&](const asio::error_code& e) { error = e; });
    error = c.wait(error);
    if (error) return std::unexpected(error.message());
    c.socket.set_option(tcp::no_delay(true), error);
    return {};
}

std::expected<client, std::string> client::reach(const std::string& name,
                                                 std::chrono::milliseconds timeout) {
    const std::vector<std::string> endpoints = examples::resolve(name);
    std::string why = "unknown host, or DNS does not respond";
    for (const std::string& endpoint : endpoints) {
        client attempt(std::make_unique<connection>(timeout));
        auto reached = attempt.dial(endpoint);
        // A proxy also accepts connections for a dead node. Only a response shows that the next address is not needed.
        if (reached.has_value() && endpoints.size() > 1) {
            if (const auto said = attempt.call({"PING"}); !said.has_value())
                reached = std::unexpected(said.error());
        }
        if (reached.has_value()) return attempt;
        why = reached.error();
        examples::demote(name, endpoint);
    }
    return std::unexpected(name + ": " + why);
}

std::expected<client, std::string> client::connect(const std::string& address,
                                                   std::chrono::milliseconds timeout,
                                                   const std::string& password) {
    if (!address.contains(':'))
        return std::unexpected(address + ": expected host:port, as 127.0.0.1:6379");
    auto connected = reach(address, timeout);
    if (!connected.has_value() || password.empty()) return connected;
    const auto said = connected->call({"AUTH", password});
    if (!said.has_value()) return std::unexpected(address + ": " + said.error());
    if (said->what != answer::kind::error) return connected;
    if (said->text.starts_with("WRONGPASS"))
        return std::unexpected(address + ": it has another password than --password FILE");
    if (said->text.starts_with("ERR AUTH"))
        return std::unexpected(address + ": it has no password; expected no --password");
    return std::unexpected(address + ": " + said->text);
}

std::expected<answer, std::string> client::call(const words& command) {
    connection& c = *connection_;
    c.sent.clear();
    append_array(c.sent, command.size());
    for (const std::string& word : command) append_bulk(c.sent, word);
    asio::error_code error;
    asio::async_write(c.socket, asio::buffer(c.sent),
                      [&](const asio::error_code& e, std::size_t) { error = e; });
    error = c.wait(error);
    while (!error) {
        std::string_view bytes = c.received;
        auto read = read_answer(bytes);
        if (!read.has_value()) return std::unexpected(read.error());
        if (read->has_value()) {
            c.received.erase(0, c.received.size() - bytes.size());
            return **std::move(read);
        }
        const std::size_t before = c.received.size();
        c.received.resize(before + (std::size_t{16} << 10));
        std::size_t size = 0;
        c.socket.async_read_some(
            asio::buffer(c.received.data() + before, c.received.size() - before),
            [&](const asio::error_code& e, std::size_t n) {
                error = e;
                size = n;
            });
        error = c.wait(error);
        c.received.resize(before + size);
    }
    return std::unexpected(error.message());
}

}  // namespace kv
