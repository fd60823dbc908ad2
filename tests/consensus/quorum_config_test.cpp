// SPDX-License-Identifier: BSL-1.0

#include "support/allocation_counter.hpp"

#include <coterie/consensus/quorum_config.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include <coterie/consensus/configuration.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/quorum/node_set.hpp>

#include "consensus/published.hpp"
#include "consensus/random_configuration.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::consensus;
using coterie::quorum::node_set;
using coterie::test::letters;
using coterie::test::own_rows;
using coterie::test::published;
using coterie::test::random_changes;
using coterie::test::random_configuration;
using nlohmann::json;

namespace {

constexpr std::uint64_t everything = std::numeric_limits<std::uint64_t>::max();

quorum_config quorums_of(const configuration& c) {
    return quorum_config::of(c, c.members()).value();
}

/// The members of a published row, and the number of each of its columns.
struct published_members {
    explicit published_members(const json& row) {
        std::vector<std::string> order;
        const auto read = [&](const char* key, std::vector<std::string>& voters) {
            for (const json& id : row.value(key, json::array())) {
                voters.push_back(std::to_string(id.get<int>()));
                if (std::ranges::find(order, voters.back()) == order.end())
                    order.push_back(voters.back());
            }
            std::ranges::sort(voters);
        };
        read("cfg", members.voters);
        read("cfgj", members.outgoing);
        names = members.members();
        for (const std::string& name : order)
            numbers.push_back(
                static_cast<unsigned>(std::ranges::find(names, name) - names.begin()));
    }

    configuration members;
    std::vector<std::string> names;
    std::vector<unsigned> numbers;
};

void check_committed(const json& row, const published_members& p, const quorum_config& quorums) {
    std::vector<std::uint64_t> acknowledged(p.names.size(), 0);
    const json columns = row.value("acked", json::array());
    REQUIRE(columns.size() == p.numbers.size());
    for (std::size_t i = 0; i < columns.size(); ++i)
        if (!columns[i].is_null()) acknowledged[p.numbers[i]] = columns[i].get<std::uint64_t>();
    const json& result = row.at("result");
    CHECK(quorums.committed(acknowledged) ==
          (result == "everything" ? everything : result.get<std::uint64_t>()));
}

void check_votes(const json& row, const published_members& p, const quorum_config& quorums) {
    node_set granted, refused;
    const json columns = row.value("votes", json::array());
    REQUIRE(columns.size() == p.numbers.size());
    for (std::size_t i = 0; i < columns.size(); ++i)
        if (!columns[i].is_null())
            (columns[i].get<bool>() ? granted : refused).insert(p.numbers[i]);
    CHECK(describe(quorums.votes(granted, refused)) == row.at("result").get<std::string>());
}

/// Whether more than half of the voters whose disk is known are in the set, by counting names. Where `must_all` count, none do
/// while one disk is unknown.
bool is_majority(const configuration& c, const std::vector<std::string>& voters, bool must_all,
                 const std::vector<std::string>& names, node_set set) {
    std::size_t in = 0, all = 0;
    for (const std::string& voter : voters) {
        const auto is_it = [&voter](const member_disk& d) { return d.node == voter; };
        if (!c.disks.empty() && std::ranges::none_of(c.disks, is_it)) continue;
        ++all;
        for (const unsigned node : set) in += names[node] == voter ? 1U : 0U;
    }
    return all == 0 || (must_all && all < voters.size()) || 2 * in > all;
}

bool agree(const configuration& c, const std::vector<std::string>& names, node_set set) {
    return is_majority(c, c.voters, c.is_joint(), names, set) &&
           is_majority(c, c.outgoing, false, names, set);
}

/// The largest of the indexes that a quorum has, by trying each.
template <class IsQuorum>
std::uint64_t largest_index(std::span<const std::uint64_t> acknowledged, IsQuorum is_quorum) {
    std::uint64_t largest = 0;
    for (const std::uint64_t index : acknowledged) {
        node_set have;
        for (unsigned node = 0; node < acknowledged.size(); ++node)
            if (acknowledged[node] >= index) have.insert(node);
        if (is_quorum(have)) largest = std::max(largest, index);
    }
    return largest;
}

std::vector<std::uint64_t> random_indexes(rng& random, std::size_t size) {
    std::vector<std::uint64_t> indexes(size);
    for (std::uint64_t& index : indexes) index = uniform_below(random, std::uint64_t{12});
    return indexes;
}

void check_rows(const json& all) {
    std::map<std::string, std::size_t> rows;
    for (const json& row : all) {
        CAPTURE(row.dump());
        const published_members p(row);
        const auto quorums = quorum_config::of(p.members, p.names);
        REQUIRE(quorums.has_value());
        const auto kind = row.at("kind").get<std::string>();
        ++rows[kind];
        if (kind == "committed") {
            check_committed(row, p, *quorums);
        } else {
            REQUIRE(kind == "vote");
            check_votes(row, p, *quorums);
        }
    }
    CHECK(rows["committed"] > 0);
    CHECK(rows["vote"] > 0);
}

}  // namespace

TEST_CASE("votes and acknowledgements give the results that the majority rules demand") {
    check_rows(own_rows("quorum"));
}

TEST_CASE("published votes and acknowledgements give the published results", "[external]") {
    if (const auto rows = published("quorum")) check_rows(*rows);
}

TEST_CASE("nobody has to agree where there are no voters") {
    const quorum_config none;
    CHECK(none.votes({}, {}) == vote_result::won);
    CHECK(none.committed({}) == everything);
    CHECK(none.is_commit_quorum({}));
    CHECK(none.voters().empty());
}

TEST_CASE("quorums are what counting names gives, for every set") {
    rng random(test::seed());
    for (int i = 0; i < 300; ++i) {
        const auto names = letters(uniform_between(random, std::size_t{1}, std::size_t{6}));
        const configuration c = random_configuration(random, names);
        const auto quorums = quorum_config::of(c, names).value();
        CAPTURE(to_string(c));
        const auto size = static_cast<unsigned>(names.size());
        std::size_t wrong = 0;
        for (std::uint64_t word = 0; word < std::uint64_t{1} << size; ++word) {
            const node_set set = node_set::from_word(word);
            const bool is_quorum = agree(c, names, set);
            wrong += quorums.is_commit_quorum(set) != is_quorum;
            wrong += quorums.elections().is_quorum(set) != is_quorum;
            wrong += quorums.commits().is_quorum(set) != is_quorum;
            // Whoever is not in the set refuses, or is not heard.
            for (std::uint64_t other = 0; other <= word; ++other) {
                const node_set granted = node_set::from_word(other);
                if (!granted.is_subset_of(set)) continue;
                const vote_result expected = agree(c, names, granted) ? vote_result::won
                                             : is_quorum              ? vote_result::pending
                                                                      : vote_result::lost;
                wrong += quorums.votes(granted, node_set::below(size) - set) != expected;
            }
        }
        CHECK(wrong == 0);
    }
}

TEST_CASE("who elects by one configuration hears of all that was committed by its neighbours") {
    rng random(test::seed());
    const auto names = letters(5);
    std::size_t neighbours = 0;
    for (int i = 0; i < 2'000; ++i) {
        const configuration from = random_configuration(random, names);
        const auto changes = random_changes(random, names, 4);
        std::vector<member_disk> heard;
        for (const std::string& name : names)
            if (uniform_below(random, 2U) == 0) heard.push_back({name, 1});
        for (const auto& to :
             {change_one(from, changes), enter_joint(from, changes, false), leave_joint(from),
              coterie::expected<configuration, configuration_errc>(add_disks(from, heard))}) {
            if (!to.has_value()) continue;
            ++neighbours;
            CAPTURE(to_string(from), to_string(*to));
            const auto before = quorum_config::of(from, names).value();
            const auto after = quorum_config::of(*to, names).value();
            std::size_t missed = 0;
            for (std::uint64_t word = 0; word < 32; ++word) {
                const node_set one = node_set::from_word(word), others = node_set::below(5) - one;
                missed +=
                    before.is_commit_quorum(one) && after.votes(others, one) == vote_result::won;
                missed +=
                    after.is_commit_quorum(one) && before.votes(others, one) == vote_result::won;
            }
            CHECK(missed == 0);
        }
    }
    CHECK(neighbours > 2'000);
}

TEST_CASE("committed is the largest index that a quorum has", "[slow]") {
    rng random(test::seed());
    for (int i = 0; i < 5000; ++i) {
        const auto names = letters(uniform_between(random, std::size_t{1}, std::size_t{20}));
        const configuration c = random_configuration(random, names);
        const auto quorums = quorum_config::of(c, names).value();
        const auto indexes = random_indexes(random, names.size());
        CAPTURE(to_string(c), indexes);
        CHECK(quorums.committed(indexes) ==
              largest_index(indexes, [&](node_set set) { return agree(c, names, set); }));
    }
}

TEST_CASE("64 voters commit as well") {
    configuration c;
    std::vector<std::uint64_t> indexes;
    for (unsigned i = 0; i < 64; ++i) {
        c.voters.push_back("n" + std::to_string(10 + i));
        indexes.push_back(i * 37 % 64);
    }
    // 33 voters have 31 or more.
    CHECK(quorums_of(c).committed(indexes) == 31);
    CHECK(quorums_of(c).voters() == node_set::below(64));
}

TEST_CASE("a rule says who elects and who commits") {
    const configuration c{.voters = {"a", "b", "c", "d", "e"},
                          .learners = {"aa"},
                          .election_rule = "choose(4, a, b, c, d, e)",
                          .commit_rule = "choose(2, a, b, c, d, e)"};
    const auto names = c.members();
    const auto quorums = quorums_of(c);
    CHECK(names[1] == "aa");
    CHECK(quorums.elections().names() == names);
    CHECK(quorums.commits().to_string() == c.commit_rule);
    CHECK(quorums.votes(node_set::from_word(0b011101), {}) == vote_result::won);
    CHECK(quorums.votes(node_set::from_word(0b011011), {}) == vote_result::pending);
    CHECK(quorums.votes({}, node_set::from_word(0b000101)) == vote_result::lost);
    CHECK(quorums.is_commit_quorum(node_set::from_word(0b100001)));
    CHECK(!quorums.is_commit_quorum(node_set::from_word(0b000011)));
    rng random(test::seed());
    for (int i = 0; i < 1000; ++i) {
        const auto indexes = random_indexes(random, names.size());
        CAPTURE(indexes);
        CHECK(quorums.committed(indexes) ==
              largest_index(indexes, [&](node_set set) { return quorums.is_commit_quorum(set); }));
    }
    configuration unsound = c;
    unsound.election_rule = "choose(3, a, b, c, d, e)";
    CHECK(quorum_config::of(unsound, names).error() == configuration_errc::quorums_miss);
}

TEST_CASE("no step of a change lets two leaders be elected") {
    rng random(test::seed());
    const auto names = letters(6);
    constexpr std::array paths{change_path::shortest, change_path::joint};
    std::size_t steps = 0;
    configuration c{.voters = names};
    for (std::size_t i = 0; i < 2000; ++i) {
        const auto next = c.is_joint() ? leave_joint(c)
                                       : change(c, random_changes(random, names, 5), paths[i % 2]);
        if (!next.has_value()) continue;
        const auto before = quorum_config::of(c, names).value();
        const auto after = quorum_config::of(*next, names).value();
        CAPTURE(to_string(c), to_string(*next));
        bool can_split = false;
        for (std::uint64_t word = 0; word < 64; ++word) {
            const node_set set = node_set::from_word(word);
            can_split =
                can_split || (before.votes(set, {}) == vote_result::won &&
                              after.votes(node_set::below(6) - set, {}) == vote_result::won);
        }
        CHECK(!can_split);
        ++steps;
        c = *next;
    }
    CHECK(steps > 1000);
}

#if COTERIE_COUNTS_ALLOCATIONS

TEST_CASE("a leader asks without an allocation") {
    const auto names = letters(20);
    const configuration few{.voters = letters(7), .outgoing = letters(5)};
    const configuration many{.voters = names};
    const configuration rule{.voters = letters(3), .commit_rule = "a * b + b * c + a * c"};
    const std::vector<std::uint64_t> indexes(20, 5);
    for (const configuration& c : {few, many, rule}) {
        const auto quorums = quorum_config::of(c, names).value();
        std::uint64_t committed = 0;
        const auto taken = test::allocations_of([&] {
            committed = quorums.committed(indexes);
            (void)quorums.votes(node_set::from_word(1), node_set::from_word(2));
        });
        CHECK(committed == 5);
        CHECK(taken.total == 0);
    }
}

#endif
