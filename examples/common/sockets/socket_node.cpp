// SPDX-License-Identifier: BSL-1.0
#include "common/sockets/socket_node.hpp"

#include <expected>
#include <memory>
#include <string>
#include <utility>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/sodium.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>

namespace examples {

namespace {

using coterie::adapt::basic_asio_host;
using coterie::adapt::key_ring;
using opened_node = std::expected<std::unique_ptr<socket_node>, std::string>;

template <class Seal>
class sealed_node final : public socket_node {
public:
    sealed_node(std::shared_ptr<const key_ring> keys, std::unique_ptr<basic_asio_host<Seal>> host)
        : keys_(std::move(keys)), host_(std::move(host)) {}

    coterie::host& host() override { return *host_; }
    executor_type executor() const override { return host_->executor(); }
    const std::string& listens_at() const override { return host_->listens_at(); }
    coterie::adapt::network_status network() const override { return host_->network(); }

private:
    std::shared_ptr<const key_ring> keys_;  // the seal refers to it
    std::unique_ptr<basic_asio_host<Seal>> host_;
};

template <class Seal>
opened_node open_sealed(asio::io_context& io, coterie::adapt::asio_host_options options,
                        std::shared_ptr<const key_ring> keys, Seal seal) {
    auto host = basic_asio_host<Seal>::open(io, std::move(options), std::move(seal));
    if (!host.has_value()) return std::unexpected(coterie::to_string(host.error()));
    return std::make_unique<sealed_node<Seal>>(std::move(keys), *std::move(host));
}

}  // namespace

opened_node socket_node::open(asio::io_context& io, coterie::adapt::asio_host_options options,
                              const std::shared_ptr<const key_ring>& keys) {
    if (keys == nullptr)
        return open_sealed(io, std::move(options), nullptr, coterie::adapt::unsealed());
    return open_sealed(io, std::move(options), keys, coterie::adapt::sodium_seal(*keys));
}

}  // namespace examples
