// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the sockets need of TLS. They see only these interfaces, so a program without TLS needs no OpenSSL.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <coterie/adapt/tls_context.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// One end of a TLS connection, without I/O. All reasons are constants, so a log can count each one.
class tls_stream {
public:
    tls_stream() = default;
    tls_stream(const tls_stream&) = delete;
    tls_stream& operator=(const tls_stream&) = delete;
    virtual ~tls_stream() = default;

    /// Takes bytes from the socket, and continues the handshake.
    virtual void receive(std::span<const std::byte> ciphertext) = 0;
    /// Decrypts what was received. Returns: the number of bytes; 0 if more must arrive, or after a failure.
    virtual std::size_t read(std::span<std::byte> plaintext) = 0;
    /// Appends the bytes for the socket: any of the handshake, and the encrypted text. Requires: no text before
    /// is_established().
    virtual void write(std::span<const std::byte> plaintext, std::vector<std::byte>& to) = 0;

    [[nodiscard]] virtual bool is_established() const = 0;
    /// Returns why the connection has failed, or null.
    [[nodiscard]] virtual const char* failure() const = 0;
    /// Returns why the peer may not speak as this node, or null if it may.
    [[nodiscard]] virtual const char* refuses_node(const std::string& name) const = 0;
    /// Returns false if a reload has removed the CA of the peer.
    [[nodiscard]] virtual bool is_still_trusted() = 0;
};

/// Which end of a connection this is.
enum class tls_role : std::uint8_t {
    server,
    node_client,   ///< The server's certificate must name a node, whatever its address is.
    store_client,  ///< The server's certificate must name the host that was dialed.
};

/// Every tls_context is one of these.
class tls_provider : public tls_context {
public:
    static tls_provider& of(tls_context& context) { return static_cast<tls_provider&>(context); }

    /// Begins a connection. `address` is the "host:port" that a client dials.
    virtual std::unique_ptr<tls_stream> begin(tls_role role, const std::string& address) = 0;
    /// Says that connections will have this role. Reloads then keep the key usage that it needs.
    virtual void use_as(tls_role role) = 0;
    /// Checks that the certificate is that of a node. Reloads then check the same.
    [[nodiscard]] virtual expected<void, tls_error> use_for_node(const std::string& name) = 0;
};

/// Begins a TLS connection. Returns null without a context.
inline std::unique_ptr<tls_stream> begin_tls(const std::shared_ptr<tls_context>& context,
                                             tls_role role, const std::string& address = {}) {
    return context == nullptr ? nullptr : tls_provider::of(*context).begin(role, address);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
