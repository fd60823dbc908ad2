// SPDX-License-Identifier: BSL-1.0
// Makes a ULID, a name-based UUID, and a Snowflake that no restart repeats.
// docs/id.md and docs/snowflake.md have the rest.
#include <cstdio>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/text.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/uuid_v5.hpp>

using namespace coterie;

int main() {
    // ULIDs sort by time and need no setup.
    const auto request = id::generate_ulid();
    if (!request) {
        std::fprintf(stderr, "no ULID: %s\n", to_string(request.error()).c_str());
        return 1;
    }
    std::printf("request %s\n", to_string(*request).c_str());

    // The same name always gives the same UUID.
    const auto site = id::uuid_v5(id::uuid_namespace_dns, "www.example.com");
    std::printf("site    %s\n", to_string(site).c_str());

    // This file holds the high-water mark, which keeps ids unique across restarts.
    // In a service, create it once, when worker 3 is set up, and never remove it.
    const char* const path = "worker-3.mark";
    const auto created = adapt::file_mark::create(path);
    if (!created) {
        std::fprintf(stderr, "%s: %s\n", path, to_string(created.error()).c_str());
        return 1;
    }

    // The filter keeps one wrong reading of the clock out of the mark.
    id::snowflake_generator ids(filtered_clock{}, id::layouts::twitter{},
                                id::static_lease(3), adapt::file_mark(path));
    const auto order = ids.next();

    // This line only lets the example run again.
    std::remove(path);

    if (!order) {
        std::fprintf(stderr, "no Snowflake: %s\n", to_string(order.error()).c_str());
        return 1;
    }
    std::printf("order   %s\n", to_string(*order).c_str());
}
