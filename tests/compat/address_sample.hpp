// SPDX-License-Identifier: BSL-1.0
#pragma once

// The file .addresses of each release. writers/files.cpp wrote it, so these values are never changed.

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/address_file.hpp>

namespace coterie::test::library {

inline adapt::asio_host_options options_of_saved_addresses() {
    return {.name = "d",
            .cluster = "coterie",
            .advertise = "127.0.0.1:7104",
            .peers = {{"a", "127.0.0.1:7101"}},
            .seeds = {"127.0.0.1:7106", "127.0.0.1:7105"}};
}

inline adapt::detail::address_file saved_addresses() {
    return {.setup = adapt::detail::address_setup::of(options_of_saved_addresses()),
            .addresses = {{"b", "127.0.0.1:7102"}, {"node-c", "[::1]:7103"}}};
}

}  // namespace coterie::test::library
