// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/keys_digest.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/random.hpp>

#include "kv/engines/operation.hpp"
#include "kv/engines/raft/keyspace.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

namespace {

using namespace coterie;

kv::command_batch batch_of(const std::vector<kv::words>& commands, std::int64_t now) {
    std::vector<kv::operation> operations;
    operations.reserve(commands.size());
    for (const kv::words& words : commands)
        operations.push_back(kv::parse_operation(words, now).value());
    return {now, now, operations};
}

/// Values and members are long, so that a scan takes many steps, also within one set.
kv::words draw_write(rng& random) {
    const auto number = [&](std::uint64_t below) {
        return std::to_string(uniform_below(random, below));
    };
    const auto with_members = [&](kv::words command, std::size_t count) {
        while (count-- > 0) command.push_back(number(60) + std::string(4'000, 'm'));
        return command;
    };
    const std::string key = "key" + number(40);
    switch (uniform_below(random, 12)) {
        case 0: return {"SET", key, number(9) + std::string(30'000, 'v')};
        case 1: return {"SET", key, std::string(30'000, 'e'), "PX", "1" + number(99)};
        case 2: return {"DEL", key};
        case 3: return {"PEXPIRE", key, number(100)};
        case 4: return {"PEXPIREAT", key, "5"};
        case 5: return {"PERSIST", key};
        case 6:
        case 7: return with_members({"SREM", key}, 20);
        case 8: return with_members({"SADD", key}, 1);
        default: return with_members({"SADD", key}, 40);
    }
}

}  // namespace

TEST_CASE(
    "keys on disk have the digest of the same keys in memory, whatever is written meanwhile") {
    rng random(test::seed());
    std::int64_t now = 1'800'000'000'000;
    kv::keyspace memory;
    const auto draw_batch = [&] {
        now += static_cast<std::int64_t>(uniform_below(random, 10));
        return batch_of({draw_write(random), draw_write(random)}, now);
    };
    int steps = 0;
    for (int life = 0; life < 10; ++life) {
        // An import numbers the sets in another order than the commands did.
        consensus::simulated_state::disk disk;
        kv::keyspace stored(std::make_shared<consensus::simulated_state>(disk, 1));
        stored.import_state(memory);
        for (int round = 0; round < 20; ++round) {
            CAPTURE(life, round);
            const std::uint64_t expected = memory.state_digest();
            stored.begin_state_digest();
            std::optional<std::uint64_t> found;
            for (; !found.has_value(); found = stored.continue_state_digest(), ++steps) {
                const kv::command_batch batch = draw_batch();
                (void)memory.apply(batch);
                (void)stored.apply(batch);
            }
            REQUIRE(found == expected);
        }
    }
    CHECK(steps > 2'000);
}

TEST_CASE("keys that have expired do not count, although their rows are still there") {
    consensus::simulated_state::disk disk;
    kv::keyspace stored(std::make_shared<consensus::simulated_state>(disk, 1));
    std::vector<kv::words> commands;
    for (int i = 0; i < 500; ++i) {
        commands.push_back({"SADD", std::to_string(i), "member"});
        commands.push_back({"PEXPIRE", std::to_string(i), "10"});
    }
    (void)stored.apply(batch_of(commands, 1'000));
    (void)stored.apply(batch_of({}, 2'000));
    REQUIRE(stored.size() > 0);
    stored.begin_state_digest();
    CHECK(stored.continue_state_digest() == kv::digest_of_time(2'000));
}

TEST_CASE("different keys have different digests") {
    const std::vector<std::vector<kv::words>> states{{},
                                                     {{"SET", "a", ""}},
                                                     {{"SET", "a", "1"}},
                                                     {{"SET", "b", "1"}},
                                                     {{"SET", "a", "1", "PX", "100"}},
                                                     {{"SET", "a", "1", "PX", "101"}},
                                                     {{"SADD", "a", ""}},
                                                     {{"SADD", "a", "1"}},
                                                     {{"SET", "a", "1"}, {"SET", "b", "2"}},
                                                     {{"SET", "a", "2"}, {"SET", "b", "1"}},
                                                     {{"SADD", "a", "1"}, {"SADD", "b", "2"}},
                                                     {{"SADD", "a", "2"}, {"SADD", "b", "1"}}};
    std::set<std::uint64_t> digests;
    for (const auto& commands : states) {
        kv::keyspace keys;
        (void)keys.apply(batch_of(commands, 1'000));
        digests.insert(keys.state_digest());
    }
    CHECK(digests.size() == states.size());
}
