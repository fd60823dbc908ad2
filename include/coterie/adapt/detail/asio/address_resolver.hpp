// SPDX-License-Identifier: BSL-1.0
#pragma once

// The resolver of detail/names/name_resolver.hpp for code on a strand.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/post.hpp>  // IWYU pragma: keep
#else
#include <asio/post.hpp>  // IWYU pragma: keep
#endif

#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/detail/names/name_resolver.hpp>
#include <coterie/core/callback.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Finds the endpoints of an address. No callback is called after `close` or the destructor.
class address_resolver {
public:
    using found = callback<void(const std::vector<udp::endpoint>&)>;

    explicit address_resolver(strand on) : on_(std::move(on)) {}
    address_resolver(const address_resolver&) = delete;
    address_resolver& operator=(const address_resolver&) = delete;
    ~address_resolver() { close(); }

    /// Calls `done` with the endpoints, of which there may be none: at once for an IP address, else later on the strand.
    void resolve(const std::string& address, found done) {
        if (*is_closed_) return;
        if (const auto known = parse_endpoint(address); known.has_value()) return done({*known});
        names_->resolve(address, [on = on_, is_closed = is_closed_, done = std::move(done)](
                                     const name_resolver::addresses& texts) mutable {
            // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
            asio::post(on, [is_closed, done = std::move(done), all = parse_all(texts)]() mutable {
                if (!*is_closed) done(all);
            });
        });
    }

    /// Looks an address up before it is needed, since DNS may be down by then.
    void prefetch(const std::string& address) {
        if (!*is_closed_) names_->known(address);
    }

    /// Moves an endpoint that has failed behind the others of its address.
    void demote(const std::string& address, const udp::endpoint& failed) {
        if (!*is_closed_) names_->demote(address, endpoint_text(failed));
    }

    /// Ends the lookups in the background.
    void close() {
        *is_closed_ = true;
        names_.reset();
    }

private:
    static std::vector<udp::endpoint> parse_all(const name_resolver::addresses& texts) {
        std::vector<udp::endpoint> endpoints;
        for (const std::string& text : texts)
            if (const auto endpoint = parse_endpoint(text)) endpoints.push_back(*endpoint);
        return endpoints;
    }

    strand on_;
    std::shared_ptr<bool> is_closed_ = std::make_shared<bool>(false);
    std::unique_ptr<name_resolver> names_ = std::make_unique<name_resolver>();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
