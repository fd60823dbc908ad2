// SPDX-License-Identifier: BSL-1.0

// With default options, a small state runs for ever on a volume of 50 MB.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

namespace {

using namespace coterie;

/// One value, which each command overwrites. The answer is the number of commands so far.
struct overwritten_value {
    using command = std::string;
    using answer = std::uint64_t;

    answer apply(const command& next) {
        ++count;
        value = next;
        if (rows != nullptr) rows->put("count", std::to_string(count));
        return count;
    }
    [[nodiscard]] consensus::state_store* store() const { return rows; }
    void reload() { count = std::stoull(rows->get("count").value_or("0")); }

    consensus::state_store* rows = nullptr;
    std::string value;
    std::uint64_t count = 0;
};

}  // namespace

template <>
struct coterie::codec<overwritten_value> {
    static void encode(writer& w, const overwritten_value& x) {
        w.string(x.value);
        w.varint(x.count);
    }
    static expected<overwritten_value, decode_error> decode(reader& r) {
        return r.result(overwritten_value{.value = r.value<std::string>(), .count = r.varint()});
    }
};

namespace {

class small_volumes {
    using protocol = consensus::replicated<overwritten_value>;

    std::map<std::string, consensus::simulated_state::disk> disks_;
    std::map<std::string, std::optional<consensus::simulated_state>> stores_;

public:
    small_volumes(const std::vector<std::string>& names, bool is_on_disk) {
        const auto run = [this, names, is_on_disk](host& node) {
            overwritten_value machine;
            if (is_on_disk)
                machine.rows = &stores_[node.name()].emplace(disks_[node.name()], node.random()());
            REQUIRE(node.add("value",
                             protocol({.name = node.name(), .first_voters = names}, {}, machine)));
        };
        for (trace::node_id id = 0; id < names.size(); ++id) {
            net_.add(names[id], run);
            world.at(id).disk().set_profile({.capacity = 50'000'000});
        }
        world.run_for(std::chrono::seconds(5));
    }

    /// Writes through the first node, and checks that no earlier write was lost or repeated.
    void write(std::size_t bytes) {
        std::optional<std::uint64_t> count;
        auto& node = *world.program<sim::host>(0)->find<protocol>("value");
        node.submit(std::string(bytes, 'v'), std::chrono::seconds(30),
                    [&count](auto answer) { count = answer.value_or(0); });
        REQUIRE(world.run_until([&count] { return count.has_value(); }, std::chrono::minutes(1)));
        ++written_;
        REQUIRE(count.value_or(0) == written_);
    }

    sim::world world{test::seed()};

private:
    sim::host_network net_{world};
    std::uint64_t written_ = 0;
};

}  // namespace

TEST_CASE("overwrites never fill a small volume, with a node down and crashes in compactions") {
    const bool is_on_disk = GENERATE(false, true);
    CAPTURE(is_on_disk);
    small_volumes c({"a", "b", "c"}, is_on_disk);
    c.write(1);
    c.world.crash(2);

    rng random(test::seed());
    int crashes = 0;
    for (int i = 0; i < 1'100; ++i) {
        c.write(100'000);
        const auto victim = static_cast<trace::node_id>(uniform_below(random, 2U));
        const auto is_compacting = [&] {
            return c.world.at(victim).disk().position("records/value/snapshot.new") != 0;
        };
        if (crashes > i / 200 || !c.world.run_until(is_compacting, std::chrono::milliseconds(200)))
            continue;
        ++crashes;
        c.world.crash(victim);
        c.world.restart(victim);
        c.world.run_for(std::chrono::nanoseconds(1));
    }
    CHECK(crashes > 0);

    c.world.restart(2);
    c.world.crash(1);
    c.write(1);
}

TEST_CASE("fast writes do not fill a small volume while a snapshot waits for its turn") {
    small_volumes c({"a"}, false);
    for (int i = 0; i < 60; ++i) c.write(2'000'000);
}

TEST_CASE("records that are much larger than their commands do not fill a small volume") {
    // Each record holds the name of the node that got the vote.
    small_volumes c({std::string(127, 'a')}, false);
    for (int i = 0; i < 290'000; ++i) c.write(0);
}
