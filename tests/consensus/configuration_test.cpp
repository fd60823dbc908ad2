// SPDX-License-Identifier: BSL-1.0
#include <coterie/consensus/configuration.hpp>
#include <coterie/core/expected.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <coterie/consensus/peer_progress.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/quorum/expression.hpp>
#include <coterie/quorum/node_set.hpp>

#include "consensus/published.hpp"
#include "consensus/random_configuration.hpp"
#include "quorum/random_expression.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::consensus;
using coterie::test::letters;
using coterie::test::own_rows;
using coterie::test::published;
using coterie::test::random_changes;
using coterie::test::random_configuration;
using nlohmann::json;

namespace {

using result = coterie::expected<configuration, configuration_errc>;

constexpr auto voter = change_kind::add_voter;
constexpr auto learner = change_kind::add_learner;
constexpr auto removed = change_kind::remove;

/// "v1" and the like. An update and what is said of member 0 change nothing.
std::vector<member_change> written_changes(const json& texts) {
    std::vector<member_change> changes;
    for (const auto& text : texts) {
        const auto word = text.get<std::string>();
        const std::size_t kind = std::string("vlru").find(word.at(0));
        REQUIRE(kind != std::string::npos);
        const std::string node = word.substr(1);
        if (kind < 3 && node != "0")
            changes.push_back({std::array{voter, learner, removed}[kind], node});
    }
    return changes;
}

result take(const configuration& from, const json& step) {
    const auto changes = written_changes(step.at("changes"));
    const auto op = step.at("op").get<std::string>();
    if (op == "simple") return change_one(from, changes);
    if (op == "enter-joint") return enter_joint(from, changes, step.value("auto_leave", false));
    REQUIRE(op == "leave-joint");
    REQUIRE(changes.empty());
    return leave_joint(from);
}

/// Who is a member, and who of them only receives.
std::map<std::string, bool> learners_among(const json& progress) {
    std::map<std::string, bool> is_learner;
    for (const auto& [node, state] : progress.items())
        is_learner[node] = state.at("learner").get<bool>();
    return is_learner;
}

std::map<std::string, bool> learners_among(const configuration& c) {
    std::map<std::string, bool> is_learner;
    for (const std::string& node : c.members()) is_learner[node] = c.is_learner(node);
    return is_learner;
}

json written(const std::vector<peer_progress>& peers) {
    json all = json::object();
    for (const peer_progress& p : peers)
        all[p.name] = {{"state", describe(p.state)},
                       {"match", p.match},
                       {"next", p.next},
                       {"learner", p.is_learner}};
    return all;
}

std::optional<configuration_errc> error_of(const configuration& c) {
    const auto valid = c.validate();
    return valid.has_value() ? std::nullopt : std::optional(valid.error());
}

/// What a configuration says, as sets.
struct model {
    std::set<std::string> voters, outgoing, learners;
    std::map<std::string, std::uint64_t> disks;

    explicit model(const configuration& c)
        : voters(c.voters.begin(), c.voters.end()),
          outgoing(c.outgoing.begin(), c.outgoing.end()),
          learners(c.learners.begin(), c.learners.end()) {
        learners.insert(c.learners_next.begin(), c.learners_next.end());
        for (const auto& [node, number] : c.disks) disks[node] = number;
    }

    void apply(std::span<const member_change> changes) {
        for (const auto& [what, node] : changes) {
            voters.erase(node);
            learners.erase(node);
            if (what == voter) voters.insert(node);
            if (what == learner) learners.insert(node);
        }
        for (const auto& [what, node] : changes)
            if (what == removed && voters.contains(node) && disks.contains(node)) disks[node] = 0;
    }

    /// How many of these voters count.
    [[nodiscard]] std::size_t counted(const std::set<std::string>& some) const {
        return static_cast<std::size_t>(std::ranges::count_if(
            some, [this](const auto& name) { return disks.empty() || disks.contains(name); }));
    }

    [[nodiscard]] std::size_t changed_since(const model& before) const {
        const auto count_new = [](const auto& from, const auto& to) {
            return std::ranges::count_if(to,
                                         [&](const auto& name) { return !from.contains(name); });
        };
        return static_cast<std::size_t>(count_new(voters, before.voters) +
                                        count_new(before.voters, voters));
    }

    [[nodiscard]] configuration written(bool auto_leave) const {
        configuration c{.voters = {voters.begin(), voters.end()},
                        .outgoing = {outgoing.begin(), outgoing.end()},
                        .auto_leave = auto_leave};
        for (const std::string& name : learners)
            (outgoing.contains(name) ? c.learners_next : c.learners).push_back(name);
        for (const auto& [node, number] : disks)
            if (voters.contains(node) || outgoing.contains(node)) c.disks.push_back({node, number});
        return c;
    }
};

void check_scripts(const json& scripts) {
    std::size_t steps = 0;
    for (const json& script : scripts) {
        configuration c;
        std::vector<peer_progress> peers;
        // The log has one entry more with each step, whether it is refused or not.
        std::uint64_t last = 0;
        for (const json& step : script.at("steps")) {
            const std::uint64_t next_entry = std::max<std::uint64_t>(last, 1);
            CAPTURE(script.at("script").get<std::string>(), last++, step.dump());
            const result next = take(c, step);
            const bool is_refused = step.value("refused", false);
            REQUIRE(next.has_value() == !is_refused);
            ++steps;
            if (is_refused) continue;
            c = *next;
            CHECK(to_string(c) == step.at("config").get<std::string>());
            CHECK(learners_among(c) == learners_among(step.at("progress")));
            update_members(peers, c, next_entry, {});
            CHECK(written(peers) == step.at("progress"));
            CHECK(!error_of(c));
        }
    }
    CHECK(steps > 0);
}

}  // namespace

TEST_CASE(
    "changes give the configurations that the rules demand, and a leader tracks each member") {
    check_scripts(own_rows("confchange"));
}

TEST_CASE("published changes give the published configurations and what a leader sends to whom",
          "[external]") {
    if (const auto scripts = published("confchange")) check_scripts(*scripts);
}

TEST_CASE("a change takes the shortest path, or the one that is named") {
    const configuration three{.voters = {"a", "b", "c"}};
    const std::vector<member_change> one{{voter, "d"}, {learner, "e"}};
    const std::vector<member_change> two{{voter, "d"}, {removed, "a"}};
    const auto changed = [&](const auto& changes, change_path path) {
        return to_string(change(three, changes, path).value());
    };
    CHECK(changed(one, change_path::shortest) == "voters=(a b c d) learners=(e)");
    CHECK(changed(two, change_path::shortest) == "voters=(b c d)&&(a b c) autoleave");
    CHECK(changed(one, change_path::joint) == "voters=(a b c d)&&(a b c) learners=(e) autoleave");
    CHECK(changed(two, change_path::joint_until_left) == "voters=(b c d)&&(a b c)");
    const auto joint = change(three, two, change_path::shortest);
    for (const auto path : {change_path::shortest, change_path::joint})
        CHECK(change(*joint, one, path) == coterie::unexpected(configuration_errc::already_joint));
    const std::vector<member_change> all{{removed, "a"}, {learner, "b"}, {removed, "c"}};
    for (const auto path : {change_path::shortest, change_path::joint})
        CHECK(change(three, all, path) == coterie::unexpected(configuration_errc::no_voters));
}

TEST_CASE("a change cannot name nobody, nor make more than 64 members") {
    std::vector<std::string> names;
    for (int i = 10; i < 74; ++i) names.push_back("n" + std::to_string(i));
    const configuration full{.voters = {"n10"}, .learners = {names.begin() + 1, names.end()}};
    REQUIRE(!error_of(full));
    const auto with = [&full](change_kind what, const std::string& name) {
        return change_one(full, std::array{member_change{what, name}});
    };
    CHECK(with(learner, "o") == coterie::unexpected(configuration_errc::too_many_members));
    CHECK(with(voter, "o") == coterie::unexpected(configuration_errc::too_many_members));
    CHECK(with(voter, "n20").has_value());
    CHECK(with(removed, "") == coterie::unexpected(configuration_errc::invalid_name));
    CHECK(with(removed, std::string(127, 'x')).has_value());
    CHECK(with(removed, std::string(128, 'x')) ==
          coterie::unexpected(configuration_errc::invalid_name));
}

TEST_CASE("a disk is forgotten with its member, and not before") {
    const configuration two{.voters = {"a", "b"}, .disks = {{"a", 7}, {"b", 8}}};
    const std::array without_a{member_change{removed, "a"}};
    CHECK(change_one(two, without_a)->disks == std::vector<member_disk>{{"b", 8}});
    const auto joint = enter_joint(two, without_a, true);
    CHECK(joint->disks == two.disks);
    CHECK(leave_joint(*joint)->disks == std::vector<member_disk>{{"b", 8}});
    const std::array again{member_change{removed, "a"}, member_change{voter, "a"}};
    CHECK(change_one(two, again)->disks == std::vector<member_disk>{{"a", 0}, {"b", 8}});
}

TEST_CASE("random changes do what they do to sets") {
    rng random(test::seed());
    const auto names = letters(6);
    std::size_t taken = 0, refused = 0;
    for (int i = 0; i < 3000; ++i) {
        const configuration from = random_configuration(random, names);
        const auto changes = random_changes(random, names, 4);
        CAPTURE(to_string(from));
        REQUIRE(!error_of(from));
        const model before(from);
        model after = before;
        if (from.is_joint()) {
            after.outgoing.clear();
            if (before.counted(before.voters) == before.voters.size()) {
                CHECK(leave_joint(from) == after.written(false));
                CHECK(change_one(from, changes) ==
                      coterie::unexpected(configuration_errc::already_joint));
                continue;
            }
            CHECK(leave_joint(from) == coterie::unexpected(configuration_errc::unheard_voters));
            // Nothing has happened yet, but that more nodes learn.
            after = before;
            after.outgoing.clear();
            after.voters = before.outgoing;
            for (const auto* names_of : {&before.voters, &before.learners})
                for (const std::string& name : *names_of)
                    if (!before.outgoing.contains(name)) after.learners.insert(name);
            for (const std::string& name : before.outgoing) after.learners.erase(name);
            CHECK(change_one(from, {}) == after.written(false));
            continue;
        }
        after.apply(changes);
        const result one = change_one(from, changes);
        after.outgoing = before.voters;
        const result joint = enter_joint(from, changes, i % 2 == 0);
        after.outgoing.clear();
        if (after.voters.empty()) {
            CHECK(one == coterie::unexpected(configuration_errc::no_voters));
            CHECK(joint == coterie::unexpected(configuration_errc::no_voters));
            ++refused;
            continue;
        }
        const std::size_t counted = before.counted(after.voters);
        if (after.changed_since(before) > 1)
            CHECK(one == coterie::unexpected(configuration_errc::several_voters));
        else if (counted < before.counted(before.voters) && counted < after.voters.size())
            CHECK(one == coterie::unexpected(configuration_errc::unheard_voters));
        else
            CHECK(one == after.written(false));
        after.outgoing = before.voters;
        CHECK(joint == after.written(i % 2 == 0));
        ++taken;
    }
    CHECK(taken > 100);
    CHECK(refused > 0);
}

TEST_CASE("what is no configuration is refused, also from bytes") {
    using enum configuration_errc;
    const std::string long_name(128, 'a');
    std::vector<std::string> many;
    for (int i = 100; i < 165; ++i) many.push_back(std::to_string(i));
    const std::pair<configuration, configuration_errc> wrong[] = {
        {{.voters = {"b", "a"}}, not_sorted},
        {{.voters = {"a", "a"}}, not_sorted},
        {{.voters = {"a"}, .outgoing = {"b", "a"}}, not_sorted},
        {{.voters = {"a"}, .learners = {"c", "b"}}, not_sorted},
        {{.voters = {"a"}, .outgoing = {"b", "c"}, .learners_next = {"c", "b"}}, not_sorted},
        {{.voters = {"a", "b"}, .disks = {{"b", 1}, {"a", 1}}}, not_sorted},
        {{.voters = {"a", "b"}, .disks = {{"a", 1}, {"a", 2}}}, not_sorted},
        {{.voters = {""}}, invalid_name},
        {{.voters = {"a"}, .learners = {long_name}}, invalid_name},
        {{.voters = many}, too_many_members},
        {{.voters = {many.begin(), many.begin() + 33}, .learners = {many.begin() + 33, many.end()}},
         too_many_members},
        {{.outgoing = {"a"}}, no_voters},
        {{.learners = {"a"}}, no_voters},
        {{.election_rule = "a"}, no_voters},
        {{.voters = {"a", "b"}, .learners = {"b"}}, conflicting_roles},
        {{.voters = {"a"}, .outgoing = {"b"}, .learners = {"b"}}, conflicting_roles},
        {{.voters = {"a"}, .outgoing = {"b"}, .learners_next = {"c"}}, conflicting_roles},
        {{.voters = {"a"}, .outgoing = {"a"}, .learners_next = {"a"}}, conflicting_roles},
        {{.voters = {"a"}, .disks = {{"b", 1}}}, unknown_disk},
        {{.disks = {{"b", 1}}}, unknown_disk},
        {{.voters = {"a"}, .learners = {"b"}, .disks = {{"b", 1}}}, unknown_disk},
        {{.voters = {"a"}, .outgoing = {"b"}, .disks = {{"a", 1}}}, unheard_voters},
        {{.voters = {"a"}, .learners_next = {"b"}}, not_joint},
        {{.voters = {"a"}, .auto_leave = true}, not_joint},
        {{.voters = {"a"}, .outgoing = {"a"}, .election_rule = "a"}, bound_by_rule},
        {{.voters = {"a", "b"}, .disks = {{"a", 1}}, .election_rule = "a"}, unheard_voters},
        {{.voters = {"a"}, .election_rule = "a +"}, invalid_rule},
        {{.voters = {"a"}, .learners = {"b"}, .election_rule = "b"}, invalid_rule},
        {{.voters = {"a"}, .commit_rule = std::string(5000, ' ') + "a"}, invalid_rule},
        {{.voters = {"a", "b", "c"}, .election_rule = "a + b"}, quorums_miss},
        {{.voters = {"a", "b", "c"}, .commit_rule = "a"}, quorums_miss},
    };
    for (const auto& [c, error] : wrong) {
        CAPTURE(to_string(c), to_string(error));
        CHECK(error_of(c) == error);
        CHECK(decode<configuration>(encode(c)).error().code == decode_errc::invalid_value);
    }
}

TEST_CASE("a rule binds the voters, and learners may change") {
    const configuration c{.voters = {"a", "b", "c", "d"},
                          .election_rule = "choose(3, a, b, c, d)",
                          .commit_rule = "choose(2, a, b, c, d)"};
    REQUIRE(!error_of(c));
    CHECK(to_string(c) ==
          "voters=(a b c d) elections=(choose(3, a, b, c, d)) commits=(choose(2, a, b, c, d))");
    const auto to = [&c](change_kind what, const char* node) {
        return change(c, std::array{member_change{what, node}}, change_path::shortest);
    };
    CHECK(to(learner, "e")->learners == std::vector<std::string>{"e"});
    CHECK(to(learner, "e")->commit_rule == c.commit_rule);
    for (const auto& refused :
         {to(voter, "e"), to(removed, "a"), to(learner, "a"), enter_joint(c, {}, true)})
        CHECK(refused == coterie::unexpected(configuration_errc::bound_by_rule));
}

TEST_CASE("rules are accepted exactly where all pairs of quorums meet that must") {
    rng random(test::seed());
    using quorum::node_set;
    std::size_t accepted = 0, refused = 0;
    for (int i = 0; i < 2000; ++i) {
        const unsigned size = uniform_between(random, 1U, 5U);
        const test::expression_kind kind{.weighted = i % 2 == 0, .repeated = i % 3 == 0};
        const auto elections = test::random_expression(random, size, kind);
        const auto commits =
            i % 4 == 0 ? elections.dual() : test::random_expression(random, size, kind);
        const configuration c{.voters = elections.names(),
                              .election_rule = elections.to_string(),
                              .commit_rule = commits.to_string()};
        const auto meet = [](const auto& some, const auto& others) {
            return std::ranges::all_of(some, [&](node_set a) {
                return std::ranges::none_of(others, [a](node_set b) { return (a & b).empty(); });
            });
        };
        const auto electing = test::all_quorums(elections);
        const bool is_sound =
            meet(electing, electing) && meet(electing, test::all_quorums(commits));
        CAPTURE(to_string(c));
        CHECK(error_of(c) ==
              (is_sound ? std::nullopt : std::optional(configuration_errc::quorums_miss)));
        ++(is_sound ? accepted : refused);
    }
    CHECK(accepted > 100);
    CHECK(refused > 100);
}

TEST_CASE("a grid of members is accepted, and what takes too long to judge is refused") {
    // A row commits; a row and a column elect.
    const auto grid = [](unsigned size, const char* between, bool is_column) {
        std::string text;
        for (unsigned i = 0; i < size; ++i) {
            text += i == 0 ? "(" : is_column ? " + " : between;
            for (unsigned j = 0; j < size; ++j) {
                if (j != 0) text += " * ";
                text += "n" + std::to_string(10 + (is_column ? j * size + i : i * size + j));
            }
        }
        return text + ")";
    };
    const auto with_grid = [&grid](unsigned size) {
        configuration c{.commit_rule = grid(size, " + ", false)};
        for (unsigned i = 0; i < size * size; ++i) c.voters.push_back("n" + std::to_string(10 + i));
        c.election_rule = c.commit_rule + " * " + grid(size, " + ", true);
        return error_of(c);
    };
    for (const unsigned size : {2U, 3U, 4U}) CHECK(!with_grid(size));
    CHECK(with_grid(8) == configuration_errc::rule_too_complex);
}

TEST_CASE("bytes are a configuration, or none; and each has its own") {
    rng random(test::seed());
    const auto names = letters(5);
    std::vector<configuration> all{{}};
    all.push_back({.voters = {"a", "b", "c"}, .election_rule = "a * b + b * c + a * c"});
    for (int i = 0; i < 50; ++i) all.push_back(random_configuration(random, names));
    for (const configuration& c : all) {
        CAPTURE(to_string(c));
        auto bytes = encode(c);
        CHECK(decode<configuration>(bytes) == c);
        for (std::size_t size = 0; size < bytes.size(); ++size)
            CHECK(decode<configuration>(std::span(bytes).first(size)).error().code ==
                  decode_errc::truncated);
        for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
            const auto flip = static_cast<std::byte>(1 << bit % 8);
            bytes[bit / 8] ^= flip;
            const auto other = decode<configuration>(bytes);
            const bool holds =
                !other.has_value() || (*other != c && !error_of(*other) && encode(*other) == bytes);
            bytes[bit / 8] ^= flip;
            if (!holds) FAIL_CHECK("bit " << bit);
        }
    }
}
