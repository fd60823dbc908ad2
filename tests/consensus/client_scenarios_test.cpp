// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/wire.hpp>

#include "consensus/small_cluster.hpp"
#include "support/catch.hpp"

// What others have got wrong when a client repeats a command.

using namespace coterie;
using namespace coterie::consensus;
using namespace std::chrono_literals;
using coterie::test::small_cluster;
using coterie::test::with_mistake;

namespace {

/// All numbers that were added. The answer is how many there are.
struct collection {
    using command = std::int64_t;
    using answer = std::uint64_t;
    std::vector<command> all;

    answer apply(command c) {
        all.push_back(c);
        return all.size();
    }
};

}  // namespace

template <>
struct coterie::codec<collection> {
    static void encode(writer& w, const collection& x) {
        codec<std::vector<std::int64_t>>::encode(w, x.all);
    }
    static std::expected<collection, decode_error> decode(reader& r) {
        return r.result(collection{r.value<std::vector<std::int64_t>>()});
    }
};

TEST_CASE("a command is applied once though its client sends it again to the next leader") {
    using node = basic_replicated<collection, test::scripted_mistake>;
    const auto goes_wrong = [](std::optional<raft_mistake> mistake) {
        return with_mistake(mistake, [] {
            replicated_options options;
            options.snapshot_after_bytes = 1;
            options.raft.kept_entries = 0;
            small_cluster<node, replicated_options> c({"a", "b", "c"}, options);
            c.run(5s);
            const std::string leader = c["a"].log().leader();
            REQUIRE(!leader.empty());
            std::vector<std::string> others{"a", "b", "c"};
            std::erase(others, leader);
            const std::string client = others[0], third = others[1];
            const auto submit = [&](std::int64_t command) {
                return c.call(client, [&](node& n, steady_time now, auto& out) {
                    return n.submit(command, now, out);
                });
            };
            const auto answers = [&](std::size_t after) {
                std::vector<std::uint64_t> given;
                for (std::size_t i = after; i < c.events(client).size(); ++i)
                    if (c.events(client)[i].what == node::event::kind::answered)
                        given.push_back(c.events(client)[i].answer);
                return given;
            };
            CHECK(submit(1).has_value());
            c.run(1s);
            CHECK(answers(0) == std::vector<std::uint64_t>{1});
            const std::size_t told = c.events(client).size();

            // The leader has applied the next one, and dies before others hear of it.
            const std::uint64_t committed = c[leader].log().committed();
            c.lose([&](const auto& l) { return l.what.commit > committed; });
            CHECK(submit(2).has_value());
            c.settle();
            CHECK(c[leader].machine().all == std::vector<std::int64_t>{1, 2});
            CHECK(answers(told).empty());
            c.crash(leader);
            c.lose({});
            c.restart(third);
            c.run(10s);
            const auto given = answers(told);
            CHECK(submit(3).has_value());
            c.run(5s);
            CHECK(c.faults().empty());
            const std::vector<std::int64_t> once{1, 2, 3};
            return given != std::vector<std::uint64_t>{2} || c[client].machine().all != once ||
                   c[third].machine().all != once;
        });
    };
    CHECK(!goes_wrong({}));
    CHECK(goes_wrong(raft_mistake::command_applied_twice));
    CHECK(goes_wrong(raft_mistake::sessions_not_saved));
}
