// SPDX-License-Identifier: BSL-1.0

// One node of rolling_upgrade_test.py, as the old or the new release of a service. Each line of input is a call, and each line
// of output its result. The end of the input stops the node.
//
//   versioned_node old|new NAME ADDRESS SEED...

#include <chrono>
#include <cstdint>
#include <exception>
#include <iostream>
#include <string>
#include <type_traits>

#include <asio/use_future.hpp>
#include <coterie/adapt/host_thread.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/text.hpp>

#include "consensus/versioned_counters.hpp"

namespace {

using coterie::test::new_counter;
using coterie::test::old_counter;

constexpr std::chrono::seconds timeout{60};

std::string text_of(auto future) {
    const auto result = future.get();
    if (!result.has_value()) return coterie::to_string(result.error());
    if constexpr (requires { std::to_string(*result); }) return std::to_string(*result);
    return "ok";
}

template <class Machine>
std::string respond(const auto& shared, const std::string& line) {
    if (line == "add") return text_of(shared.submit(std::uint64_t{1}, timeout, asio::use_future));
    if (line == "ready") return text_of(shared.wait_until_ready(timeout, asio::use_future));
    if constexpr (std::is_same_v<Machine, new_counter>) {
        if (line == "label") return text_of(shared.submit("new", timeout, asio::use_future));
        if (line == "raise") return text_of(shared.raise_version(1, timeout, asio::use_future));
        if (line == "leader") return shared.leader(timeout, asio::use_future).get().value_or("");
        if (line.starts_with("remove "))
            return text_of(shared.change_member(coterie::consensus::change_kind::remove,
                                                line.substr(7), timeout, asio::use_future));
    }
    return "unknown call";
}

template <class Machine>
int run(coterie::adapt::host_thread& node, const std::string& name) {
    const auto shared = node.add("counter", coterie::consensus::replicated<Machine>(
                                                {.name = name, .first_voters = {"a", "b", "c"}},
                                                {.snapshot_after_bytes = 4'000}));
    if (!shared.has_value()) {
        std::cout << coterie::to_string(shared.error()) << '\n';
        return 1;
    }
    node.start();
    // Reading from std::cin flushes std::cout.
    std::cout << "started\n";
    for (std::string line; std::getline(std::cin, line);)
        std::cout << respond<Machine>(*shared, line) << '\n';
    return node.stop(timeout) ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc < 4) return 2;
    const std::string release = argv[1];
    const std::string name = argv[2];
    const auto node = coterie::adapt::host_thread::open({.name = name,
                                                         .cluster = "versions",
                                                         .listen = argv[3],
                                                         .seeds = {argv + 4, argv + argc},
                                                         .directory = name});
    if (!node.has_value()) return 2;
    return release == "new" ? run<new_counter>(**node, name) : run<old_counter>(**node, name);
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
