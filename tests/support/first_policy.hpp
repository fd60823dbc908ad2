// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads the retry policy that a page shows first, so that tests hold the page's own text to its promise.

#include <array>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <future>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/retry/retry_policy.hpp>

#include "support/assembled_environment.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"

namespace coterie::test {

inline constexpr std::array pages_with_a_first_policy{"README.md", "docs/retry.md"};

/// The outage that the first policy of each page must outlast, in 99 of 100 seeds.
inline constexpr std::chrono::seconds restart_time{5};

/// Requires: the policy has one field on each line. A field that this function does not know fails the test.
inline retry::retry_policy<> first_policy_of(const char* page) {
    std::ifstream text(project_data_dir() / "../.." / page);
    std::string line;
    while (line.find("retry::retry_policy<>") == std::string::npos) {
        REQUIRE(std::getline(text, line));
        REQUIRE(line.find("with_retry({") == std::string::npos);
    }

    retry::retry_policy<> policy;
    while (std::getline(text, line) && line != "};") {
        INFO(line);
        std::istringstream words(line);
        std::string field;
        std::string equals;
        std::string value;
        words >> field >> equals >> value;
        const auto seconds = [&] {
            REQUIRE(value.substr(value.find_first_not_of("0123456789")).starts_with('s'));
            return std::chrono::seconds(std::stoi(value));
        };
        if (field == ".backoff" && value == "{.cap") {
            words >> equals >> value;
            REQUIRE(value.ends_with("},"));
            policy.backoff.cap = seconds();
        } else if (field == ".max_attempts" && value == "retry::unlimited_attempts,") {
            policy.max_attempts = retry::unlimited_attempts;
        } else if (field == ".is_idempotent" && value == "true,") {
            policy.is_idempotent = true;
        } else {
            REQUIRE(field == ".total_time");
            policy.total_time = seconds();
        }
    }
    return policy;
}

/// Runs `call(environment)` with 100 seeds at once, on the real clock. After `restart_time` it calls `start_server()`,
/// and keeps the result. Returns: how many calls have returned true.
int successes_after_restart(const auto& call, const auto& start_server) {
    std::vector<std::future<bool>> calls;
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        calls.push_back(std::async(std::launch::async, [&call, seed] {
            steady_clock clock;
            blocking_sleeper sleeper;
            rng random(seed);
            return call(sleeper_environment(clock, sleeper, random));
        }));
    }
    std::this_thread::sleep_for(restart_time);
    const auto server = start_server();
    int successes = 0;
    for (std::future<bool>& result : calls) successes += result.get() ? 1 : 0;
    return successes;
}

}  // namespace coterie::test
