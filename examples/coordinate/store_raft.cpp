// SPDX-License-Identifier: BSL-1.0

// A cluster of this library, by adapt/server_link.hpp.

#include <expected>
#include <memory>
#include <utility>

#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/server_link.hpp>
#include <coterie/adapt/sodium.hpp>

#include "common/sockets/secret_files.hpp"
#include "coordinate/store.hpp"

namespace coordinate {

using coterie::adapt::chosen_seal;
using coterie::adapt::key_ring;

link_or_error connect_raft(const store_address& at) {
    const auto tls = examples::secret_files().load_tls("--key", {.certificate = at.tls.certificate,
                                                                 .key = at.tls.key,
                                                                 .authorities = at.tls.authorities,
                                                                 .domain = {}});
    if (!tls.has_value()) return std::unexpected(tls.error());
    if (*tls != nullptr) return std::make_unique<coterie::adapt::server_link>(*tls);
    if (at.key.empty()) return std::make_unique<coterie::adapt::server_link>();
    auto keys = key_ring::parse(at.key);
    if (!keys.has_value())
        return std::unexpected("--key: " + coterie::to_string(keys.error()) +
                               "; expected the file that the nodes of the cluster have");
    return std::make_unique<coterie::adapt::server_link>(
        chosen_seal::with<coterie::adapt::sodium_seal>(*std::move(keys)));
}

}  // namespace coordinate
