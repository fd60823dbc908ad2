// SPDX-License-Identifier: BSL-1.0
#pragma once

// A Raft node with a handle, for the tests that run on both Asio and Boost.Asio.

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/io_context.hpp>
#else
#include <asio/io_context.hpp>
#endif

#include <coterie/adapt/host_thread.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>

#include "support/tally.hpp"
#include "support/temporary_folder.hpp"

namespace coterie::test::handles {

#ifdef COTERIE_BOOST_ASIO
namespace asio = boost::asio;
#endif

using tally_handle = adapt::asio_handle<shared_tally>;
using handle_texts = std::vector<std::string>;
inline constexpr std::chrono::minutes ample(2);

/// Returns a Raft node that leads by itself, or one that waits for a second voter in vain.
inline shared_tally tally_node(bool is_alone) {
    consensus::raft_identity identity{.name = "a", .first_voters = {"a"}};
    if (!is_alone) identity.first_voters.emplace_back("b");
    return shared_tally(identity);
}

inline adapt::asio_host_options options_in(const temporary_folder& folder) {
    return {.name = "a", .cluster = "test", .listen = "127.0.0.1:0", .directory = folder.path()};
}

/// A host on an io_context of the test.
struct handled_node {
    explicit handled_node(bool is_alone)
        : node(adapt::asio_host::open(io, options_in(folder)).value()),
          shared(node->add("tally", tally_node(is_alone)).value()),
          handle(node->handle(*shared)) {}

    temporary_folder folder;
    asio::io_context io;
    std::unique_ptr<adapt::asio_host> node;
    hosted<shared_tally>* shared;
    tally_handle handle;
};

std::string text_of_call(const auto& result) {
    return result.has_value() ? std::to_string(*result) : to_string(result.error());
}

}  // namespace coterie::test::handles
