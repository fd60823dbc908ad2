// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <absl/container/flat_hash_set.h>
#include <absl/hash/hash.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <coterie/adapt/abseil.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid_generator.hpp>
#include <coterie/id/uuid_v7_generator.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

absl::StatusOr<std::unique_ptr<int>> third_time(retry::attempt a) {
    if (a.number < 3) return absl::UnavailableError("restarting");
    return std::make_unique<int>(7);
}

/// Checks 100 different values as a part of a key. Two equal hashes of 64 bits among them would be no accident.
void check_hashes(const auto& make) {
    using key = std::pair<decltype(make(1)), int>;
    absl::flat_hash_set<key> keys;
    absl::flat_hash_set<std::size_t> hashes;
    for (std::uint64_t n = 1; n <= 100; ++n) {
        const key made(make(n), 0);
        keys.insert(made);
        hashes.insert(absl::Hash<key>()(made));
        REQUIRE(keys.contains(made));
    }
    CHECK(hashes.size() == 100);
}

}  // namespace

TEST_CASE("a StatusOr is retried by its code, or by the program's classes") {
    const test_environment env(1);
    CHECK(*adapt::with_retry(env, {.is_idempotent = true}, third_time).value() == 7);
    CHECK(adapt::with_retry(env, {}, third_time).status() == absl::UnavailableError("restarting"));
    const auto harmless = [](const absl::Status&) { return retry::error_class::transient; };
    CHECK(adapt::with_retry(env, {}, third_time, harmless).ok());
    CHECK(absl::IsDeadlineExceeded(
        adapt::with_retry(env, {.total_time = std::chrono::seconds(0)}, third_time).status()));
}

TEST_CASE("a Status reports an earlier timeout") {
    const auto create = [](retry::attempt a) {
        return a.number == 1 ? absl::DeadlineExceededError("") : absl::AlreadyExistsError("");
    };
    retry::call_report report;
    CHECK(absl::IsAlreadyExists(adapt::with_retry(test_environment(1), {.is_idempotent = true},
                                                  create, {.report = &report})));
    CHECK(report.attempts == 2);
    CHECK(report.may_be_done);
}

TEST_CASE("ids are keys of Abseil's tables") {
    const test_environment env(1);
    id::uuid_v7_generator uuids(env);
    id::ulid_generator ulids(env);
    check_hashes([&](std::uint64_t) { return uuids.next().value(); });
    check_hashes([&](std::uint64_t) { return ulids.next().value(); });
    id::snowflake_generator snowflakes(id::layouts::twitter{}, id::static_lease(1), no_mark());
    check_hashes([&](std::uint64_t) { return snowflakes.next().value(); });
}

TEST_CASE("clocks are keys of Abseil's tables") {
    using namespace causality;
    hybrid_logical_clock hybrid(test_environment(1));
    check_hashes([&](std::uint64_t) { return hybrid.now().value(); });
    check_hashes([](std::uint64_t n) { return lamport_clock(n); });
    check_hashes([](std::uint64_t n) {
        return lamport_timestamp<replica_id>{.time = n / 10, .replica = replica_id(n % 10)};
    });
    check_hashes([](std::uint64_t n) {
        return dot<replica_id>{.replica = replica_id(n % 10), .counter = n / 10};
    });
    check_hashes([](std::uint64_t n) { return version_vector<>{{replica_id(n), 1}}; });
    check_hashes(
        [](std::uint64_t n) { return vector_clock<std::string>{{"a", n / 10}, {"b", n % 10}}; });
}

TEST_CASE("equal vector clocks have one hash, however they were made") {
    using clock = causality::vector_clock<std::string>;
    clock merged{{"c", 0}, {"b", 2}};
    merged.merge({{"a", 1}});
    CHECK(absl::Hash<clock>()(merged) == absl::Hash<clock>()({{"a", 1}, {"b", 2}}));
}
