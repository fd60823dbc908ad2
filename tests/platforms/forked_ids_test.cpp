// SPDX-License-Identifier: BSL-1.0

// qemu-user accepts MADV_WIPEONFORK and ignores it. `./dev check platforms` runs this file there.

#include <string>

#include <coterie/id/generate.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"

TEST_CASE("a child of fork() makes other ids than its parent") {
    const auto next = [] { return coterie::id::generate_uuid_v4().value().to_string(); };
    (void)next();
    const auto child = coterie::test::in_child([&](int descriptor) {
        const std::string id = next();
        coterie::test::write_all(descriptor, id.data(), id.size());
    });
    REQUIRE(child.output.size() == 36);
    CHECK(child.output != next());
}
