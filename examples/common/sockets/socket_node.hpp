// SPDX-License-Identifier: BSL-1.0
#pragma once

// A node as a process. Asio is large, and there is a host for each seal: programs that use this compile neither.

#include <expected>
#include <memory>
#include <string>

#include <asio/io_context.hpp>
#include <asio/strand.hpp>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/sodium.hpp>
#include <coterie/core/host.hpp>

namespace examples {

/// A coterie::adapt::basic_asio_host, with a key or without.
class socket_node {
public:
    using executor_type = asio::strand<asio::io_context::executor_type>;

    /// Opens it. Without `keys`, packets are not sealed. Errors: a line that says what is wrong.
    static std::expected<std::unique_ptr<socket_node>, std::string> open(
        asio::io_context& io, coterie::adapt::asio_host_options options,
        const std::shared_ptr<const coterie::adapt::key_ring>& keys = nullptr);
    virtual ~socket_node() = default;

    [[nodiscard]] virtual coterie::host& host() = 0;
    /// As of basic_asio_host.
    [[nodiscard]] virtual executor_type executor() const = 0;
    [[nodiscard]] virtual const std::string& listens_at() const = 0;  ///< \copydoc executor
    [[nodiscard]] virtual coterie::adapt::network_status network()
        const = 0;  ///< \copydoc executor
};

}  // namespace examples
