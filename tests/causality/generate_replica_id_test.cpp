// SPDX-License-Identifier: BSL-1.0
#include <coterie/causality/generate_replica_id.hpp>

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>

#include <coterie/core/entropy.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/core/test_environment.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

struct sandboxed_environment : system_environment {
    [[nodiscard]] static expected<void, entropy_errc> fill(std::span<std::byte> /*out*/) noexcept {
        return coterie::unexpected(entropy_errc::unavailable);
    }
};

}  // namespace

TEST_CASE("generated replica ids differ in both halves") {
    std::set<std::uint64_t> halves;
    for (int i = 0; i < 1000; ++i) {
        const causality::replica_id made = causality::generate_replica_id().value();
        halves.insert({made.id, made.incarnation});
    }
    CHECK(halves.size() == 2000);
}

TEST_CASE("the seed of a test repeats its replica ids") {
    const test_environment env(7);
    const causality::replica_id first = causality::generate_replica_id(env).value();
    CHECK(causality::generate_replica_id(env).value() != first);
    CHECK(causality::generate_replica_id(test_environment(7)).value() == first);
    CHECK(causality::generate_replica_id(test_environment(8)).value() != first);
}

TEST_CASE("without entropy there is no replica id") {
    CHECK(causality::generate_replica_id(sandboxed_environment()).error() ==
          entropy_errc::unavailable);
}
