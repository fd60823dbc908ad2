// SPDX-License-Identifier: BSL-1.0

// Commands of a replicated state that are large: what hosts carry and write has limits, and no command may go beyond them.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"

namespace {

using namespace coterie;
using namespace std::chrono_literals;

/// Counts the texts that it is given. Each has a key.
struct sizes {
    using command = std::pair<std::uint64_t, std::string>;
    using answer = std::uint64_t;
    answer apply(const command& c) {
        bytes += c.second.size();
        return ++count;
    }

    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
};

}  // namespace

template <>
struct coterie::codec<sizes> {
    static void encode(writer& w, const sizes& s) {
        w.varint(s.count);
        w.varint(s.bytes);
    }
    static std::expected<sizes, decode_error> decode(reader& r) {
        sizes s{.count = r.varint()};
        s.bytes = r.varint();
        return r.result(s);
    }
};

namespace {

using shared_sizes = consensus::replicated<sizes>;

/// Three nodes that have a leader.
struct cluster {
    cluster() {
        for (const char* name : {"a", "b", "c"})
            net.add(name, [](host& node) {
                (void)node.add("sizes", shared_sizes({.name = node.name(),
                                                      .boot = node.boot(),
                                                      .first_voters = {"a", "b", "c"}}));
            });
        world.run_for(5s);
    }
    hosted<shared_sizes>& at(trace::node_id id) {
        return *world.program<sim::host>(id)->find<shared_sizes>("sizes");
    }

    sim::world world{1};
    sim::host_network net{world};
};

TEST_CASE("more than a disk takes at once can be submitted at once, on any node") {
    constexpr std::uint64_t count = 800;
    constexpr std::size_t size =
        100'000;  // 80 MB: more than a record of a log may have, and than a message
    for (const trace::node_id by : {0U, 1U, 2U}) {
        cluster c;
        std::size_t taken = 0;
        c.at(by).call([&](shared_sizes& s, steady_time now, auto& out) {
            for (std::uint64_t i = 0; i < count; ++i)
                if (s.submit({i, std::string(size, 'x')}, now, out).has_value()) ++taken;
        });
        c.world.run_for(1min);
        CHECK(taken > 300);
        for (const trace::node_id id : {0U, 1U, 2U}) {
            REQUIRE(c.world.at(id).state() == sim::node_state::up);
            CHECK(c.at(id).protocol().machine().count == taken);
            CHECK(c.at(id).protocol().machine().bytes == taken * size);
        }
    }
}

TEST_CASE("a command that no host carries is refused by each node") {
    cluster c;
    for (const trace::node_id by : {0U, 1U, 2U}) {
        const auto submit = [&](std::size_t size) {
            return c.at(by).call([&](shared_sizes& s, steady_time now, auto& out) {
                return s.submit({by, std::string(size, 'x')}, now, out);
            });
        };
        const std::size_t most = consensus::raft_options{}.max_command_bytes;
        CHECK(submit(most) == std::unexpected(consensus::raft_errc::too_large));
        CHECK(submit(most - 200).has_value());
    }
    c.world.run_for(1min);
    for (const trace::node_id id : {0U, 1U, 2U}) CHECK(c.at(id).protocol().machine().count == 3);
}

TEST_CASE("a command is as large as what it owns") {
    using consensus::detail::held_bytes;
    using consensus::detail::is_measured;
    CHECK(held_bytes(std::uint64_t{7}) == 0);
    CHECK(held_bytes(std::string("four")) == 4);
    CHECK(held_bytes(std::pair(std::string("key"), std::string("value"))) == 8);
    CHECK(held_bytes(std::vector<std::string>{"key", "value"}) == 2 * sizeof(std::string) + 8);
    // What the library cannot look into counts as much as its encoding.
    using unknown = std::optional<std::string>;
    static_assert(!is_measured<unknown>() && !is_measured<std::pair<int, unknown>>());
    CHECK(held_bytes(unknown("four")) == encode(unknown("four")).size());
    CHECK(held_bytes(std::vector<unknown>{"key", "value"}) > 8);
}

}  // namespace
