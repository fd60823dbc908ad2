// SPDX-License-Identifier: BSL-1.0
#include "common/sockets/resolve.hpp"

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include <coterie/adapt/detail/names/name_resolver.hpp>

namespace examples {

namespace {

using coterie::adapt::detail::name_resolver;

// glibc waits 5 s for a dead name server before it asks the next one.
constexpr std::chrono::seconds longest_lookup(10);

name_resolver& shared_resolver() {
    static name_resolver resolver;
    return resolver;
}

}  // namespace

std::vector<std::string> resolve(const std::string& name) {
    const auto result = std::make_shared<std::promise<name_resolver::addresses>>();
    auto found = result->get_future();
    shared_resolver().resolve(
        name, [result](const name_resolver::addresses& all) { result->set_value(all); });
    if (found.wait_for(longest_lookup) == std::future_status::timeout) return {};
    return found.get();
}

void demote(const std::string& name, const std::string& address) {
    shared_resolver().demote(name, address);
}

}  // namespace examples
