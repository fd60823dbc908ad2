// SPDX-License-Identifier: BSL-1.0

// Large states in memory on slow and distant links, states above their limit, and many groups on one host.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/links.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

namespace {

using namespace coterie;
using consensus::raft_errc;
using consensus::replicated_options;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t mebibyte = std::size_t{1} << 20;

/// Appends its commands. One that begins with '.' is only load, and an empty one deletes all.
struct growing_text {
    using command = std::string;
    using answer = std::uint64_t;
    answer apply(const command& c) {
        if (c.empty()) text.clear();
        if (!c.starts_with('.')) text += c;
        return text.size();
    }
    [[nodiscard]] static bool may_grow(const command& c) { return !c.empty(); }

    std::string text;
    static inline int encodings = 0;
};

}  // namespace

template <>
struct coterie::codec<growing_text> {
    static void encode(writer& w, const growing_text& x) {
        ++growing_text::encodings;
        w.string(x.text);
    }
    static std::expected<growing_text, decode_error> decode(reader& r) {
        return r.result(growing_text{std::string(r.string())});
    }
};

namespace {

using shared_text = consensus::replicated<growing_text>;
using event_kind = consensus::replicated_event_kind;

/// Three nodes with a leader. `late` is one of its followers.
struct text_cluster {
    explicit text_cluster(const replicated_options& options = {}) {
        for (const char* name : {"a", "b", "c"})
            net.add(name, [this, options](host& node) {
                node.add("text", shared_text({.name = node.name(), .first_voters = {"a", "b", "c"}},
                                             options))
                    .value()
                    ->on_event([this](const shared_text::event& e) {
                        failures += e.what == event_kind::snapshot_failed;
                        warnings += e.what == event_kind::state_too_large;
                    });
            });
        world.run_for(seconds(5));
        leader = world.find(on(0).protocol().log().leader()).value();
        late = (leader + 1) % 3;
    }
    hosted<shared_text>& on(trace::node_id id) {
        return *world.program<sim::host>(id)->find<shared_text>("text");
    }
    std::expected<std::uint64_t, raft_errc> submit(const std::string& command) {
        std::optional<std::expected<std::uint64_t, raft_errc>> result;
        on(leader).submit(command, [&](auto r) { result = r; });
        REQUIRE(world.run_until([&] { return result.has_value(); }, seconds(60)));
        return result.value_or(0);
    }
    void grow(std::size_t mebibytes) {
        for (std::size_t i = 0; i < mebibytes; ++i)
            REQUIRE(submit(std::string(mebibyte, 's')).has_value());
    }
    std::uint64_t installed() { return on(late).protocol().status().raft.snapshots_installed; }
    void set_link(const sim::link_profile& profile) {
        world.links().set_profile(leader, late, profile);
        world.links().set_profile(late, leader, profile);
    }

    int failures = 0;
    int warnings = 0;
    trace::node_id leader = 0;
    trace::node_id late = 0;
    sim::world world{1};
    sim::host_network net{world};
};

}  // namespace

TEST_CASE("a snapshot fills a slow link once, however many reads the leader serves") {
    const std::uint64_t rate = GENERATE(std::uint64_t{1'000'000}, std::uint64_t{12'500'000});
    text_cluster c;
    c.world.crash(c.late);
    c.grow(16);
    // The log is compacted only when the snapshot has been verified.
    c.world.run_for(seconds(1));
    c.set_link({.bytes_per_second = rate});
    c.world.restart(c.late);
    const auto most = seconds(1) + milliseconds(1'200 * 16 * mebibyte / rate);
    for (auto passed = milliseconds(0); passed < most; passed += milliseconds(2)) {
        c.on(c.leader).read([](auto) {});
        c.world.run_for(milliseconds(2));
    }
    CHECK(c.installed() == 1);
    CHECK(c.on(c.late).protocol().status().raft.elections == 0);
}

TEST_CASE("a distant follower catches up with one snapshot under steady writes") {
    text_cluster c({.snapshot_after_bytes = mebibyte});
    c.world.crash(c.late);
    c.grow(8);
    c.set_link({.delay = sim::latency::uniform(milliseconds(40), milliseconds(41)),
                .bytes_per_second = 8'000'000});
    const std::string load(50'000, '.');
    for (int step = 0; step < 1'200; ++step) {
        if (step == 200) c.world.restart(c.late);
        c.on(c.leader).submit(load, [](auto) {});
        c.world.run_for(milliseconds(10));
    }
    CHECK(c.installed() == 1);
    CHECK(c.on(c.leader).protocol().log().committed() - c.on(c.late).protocol().log().committed() <
          50);
}

TEST_CASE("a snapshot arrives although its stream breaks and its responses are lost") {
    text_cluster c(
        {.raft = {.snapshot_part_bytes = 10'000, .kept_entries = 0}, .snapshot_after_bytes = 1});
    c.world.crash(c.late);
    c.grow(1);
    c.set_link({.loss = 0.2, .duplication = 0.2, .bytes_per_second = 200'000});
    c.world.restart(c.late);
    for (int second = 0; second < 40; ++second) {
        c.world.run_for(milliseconds(900));
        c.world.cut(c.leader, c.late);
        c.world.run_for(milliseconds(100));
        c.world.heal();
    }
    CHECK(c.on(c.late).protocol().machine().text.size() == mebibyte);
}

TEST_CASE("a state that is too large to send is reported once, and encoded with backoff") {
    text_cluster c(
        {.raft = {.max_snapshot_bytes = 1'000, .kept_entries = 0}, .snapshot_after_bytes = 1});
    c.world.crash(c.late);
    c.grow(1);
    growing_text::encodings = 0;
    c.world.restart(c.late);
    c.world.run_for(seconds(120));
    CHECK(c.failures == 1);
    CHECK(growing_text::encodings <= 6);
    REQUIRE(c.submit("").has_value());
    c.world.run_for(seconds(70));
    CHECK(c.installed() == 1);
}

TEST_CASE("a state above its limit takes only commands that make room") {
    text_cluster c({.max_state_bytes = 4 * mebibyte});
    std::size_t accepted = 0;
    while (accepted < 20 && c.submit(std::string(mebibyte / 4, 's')).has_value()) ++accepted;
    CHECK(accepted >= 16);
    CHECK(c.submit("more") == std::unexpected(raft_errc::state_too_large));
    c.world.run_for(seconds(1));
    CHECK(c.warnings == 3);
    c.world.crash(c.leader);
    c.world.restart(c.leader);
    c.world.run_for(seconds(5));
    CHECK(c.submit("more") == std::unexpected(raft_errc::state_too_large));
    CHECK(c.submit("") == 0);
    c.world.run_for(seconds(10));
    CHECK(c.submit("more") == 4);
}

TEST_CASE("the leaders of many groups on the same hosts are spread over the nodes") {
    constexpr int groups = 90;
    sim::world world(1);
    sim::host_network net(world);
    for (const char* name : {"a", "b", "c"})
        net.add(name, [](host& node) {
            for (int g = 0; g < groups; ++g)
                REQUIRE(node.add(std::to_string(g), shared_text({.name = node.name(),
                                                                 .boot = node.boot(),
                                                                 .first_voters = {"a", "b", "c"}}))
                            .has_value());
        });
    world.run_for(seconds(5));
    std::array<int, 3> led{};
    for (int g = 0; g < groups; ++g) {
        const auto& group = *world.program<sim::host>(0)->find<shared_text>(std::to_string(g));
        ++led.at(world.find(group.protocol().log().leader()).value());
    }
    CHECK(std::ranges::min(led) >= groups / 6);
}
