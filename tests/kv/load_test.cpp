// SPDX-License-Identifier: BSL-1.0
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coterie/check/linearizable.hpp>
#include <coterie/check/recorded.hpp>
#include <coterie/check/recorded_events.hpp>
#include <coterie/check/recorded_models.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/clock.hpp>

#include "kv/load/load_call.hpp"
#include "kv/load/load_history.hpp"
#include "kv/load/load_judge.hpp"
#include "kv/load/load_target.hpp"
#include "support/catch.hpp"

namespace {

using kv::load_action;
using kv::load_outcome;
using kv::load_type;

/// A call of a client from one time to another one, on the key 0 of its type.
kv::load_record call(std::size_t client, int from, int to, load_type type, load_action what,
                     std::uint64_t value, kv::load_answer answer = {}) {
    const auto at = [](int t) { return coterie::steady_time(std::chrono::nanoseconds(t)); };
    return {{type, what, 0, value}, client, at(from), at(to), std::move(answer)};
}

kv::load_answer found(const std::string& text) { return {.text = text}; }
kv::load_answer counted(std::int64_t n) { return {.number = n}; }
const kv::load_answer unknown{.outcome = load_outcome::unknown, .error = "TIMEOUT"};
const kv::load_answer not_done{.outcome = load_outcome::not_done, .error = "ERR a \"word\""};

bool is_linearizable(const std::vector<kv::load_record>& records) {
    const std::string text = kv::history_text(records);
    INFO(text);
    const auto events = coterie::check::parse_events(text);
    REQUIRE(events.has_value());
    using model = coterie::check::recorded_register;
    const auto h =
        coterie::check::history_from<model>(*events, coterie::check::failed_calls::were_refused);
    REQUIRE(h.has_value());
    return coterie::check::linearizable(*h, model()).answer == coterie::check::answer::yes;
}

std::vector<std::string> judge(const std::vector<kv::load_record>& records,
                               const kv::load_remains& remains) {
    return kv::judge_remains(records, {{{records.front().call.type, 0}, remains}});
}

}  // namespace

TEST_CASE("a history of texts is judged as registers") {
    using enum load_action;
    constexpr auto text = load_type::text;
    CHECK(is_linearizable({call(0, 1, 2, text, write, 7), call(1, 3, 4, text, read, 8, found("7")),
                           call(0, 5, 6, text, erase, 9), call(1, 7, 8, text, read, 10)}));
    CHECK_FALSE(is_linearizable({call(0, 1, 2, text, write, 7), call(1, 3, 4, text, read, 8)}));
    // What timed out may be done later, and what was refused never is.
    CHECK(is_linearizable({call(0, 1, 2, text, write, 7, unknown), call(0, 3, 4, text, read, 8),
                           call(1, 5, 6, text, read, 9, found("7"))}));
    CHECK_FALSE(is_linearizable(
        {call(0, 1, 2, text, write, 7, not_done), call(1, 5, 6, text, read, 9, found("7"))}));
}

TEST_CASE("SET NX that answers nothing has found a value") {
    using enum load_action;
    constexpr auto lock = load_type::lock;
    const auto first = call(0, 1, 2, lock, write_if_absent, 7, found("OK"));
    CHECK(is_linearizable({first, call(1, 3, 4, lock, write_if_absent, 8)}));
    CHECK_FALSE(is_linearizable({first, call(1, 3, 4, lock, write_if_absent, 8, found("OK"))}));
    CHECK_FALSE(is_linearizable({call(1, 3, 4, lock, write_if_absent, 8)}));
    CHECK(is_linearizable({call(1, 3, 4, lock, write_if_absent, 8, not_done)}));
}

TEST_CASE("an INCR of unknown outcome explains a number that nobody was answered") {
    using enum load_action;
    constexpr auto number = load_type::number;
    const auto one = call(0, 1, 2, number, increment, 1, counted(1));
    const auto three = call(0, 7, 8, number, increment, 2, counted(3));
    const auto lost = call(1, 3, 4, number, increment, 3, unknown);
    CHECK(is_linearizable({one, lost, three}));
    CHECK(is_linearizable({one, lost, call(0, 7, 8, number, increment, 2, counted(2))}));
    CHECK(is_linearizable({one, lost, call(0, 5, 6, number, read, 4, found("2"))}));
    CHECK_FALSE(is_linearizable({one, three}));
    CHECK_FALSE(is_linearizable({one, call(1, 9, 10, number, increment, 3, unknown), three}));
    CHECK_FALSE(is_linearizable({one, call(0, 7, 8, number, increment, 2, counted(1))}));
}

TEST_CASE("a write may be absent only for one with a later stamp") {
    using enum load_action;
    constexpr auto text = load_type::text;
    const std::vector both{call(0, 1, 2, text, write, 7, found("b")),
                           call(1, 1, 2, text, write, 8, found("a"))};
    CHECK(judge(both, {.text = "7", .stamp = "b"}).empty());
    CHECK(judge(both, {.text = "8", .stamp = "a"}) ==
          std::vector<std::string>{"text 0: the write 7, stamp b, is lost: there is 8, stamp a"});
    CHECK(judge(both, {}).size() == 1);
    CHECK(judge(both, {.text = "9", .stamp = "c"}).size() == 1);
    std::vector more = both;
    more.push_back(call(1, 3, 4, text, write, 9, unknown));
    CHECK(judge(more, {.text = "9", .stamp = "c"}).empty());
    more.push_back(call(1, 5, 6, text, write, 10, found("b")));
    CHECK(judge(more, {.text = "7", .stamp = "b"}).size() == 1);  // two writes of one stamp
}

TEST_CASE("a number lies between what was acknowledged and what may have been done") {
    const std::vector records{
        call(0, 1, 2, load_type::number, load_action::increment, 1, counted(1)),
        call(0, 3, 4, load_type::number, load_action::increment, 2, unknown),
        call(0, 5, 6, load_type::number, load_action::increment, 3, not_done)};
    for (const std::int64_t n : {0, 1, 2, 3})
        CHECK(judge(records, {.number = n}).empty() == (n == 1 || n == 2));
}

TEST_CASE("a set has what was added and not removed") {
    using enum load_action;
    constexpr auto set = load_type::set;
    const std::vector records{
        call(0, 1, 2, set, insert, 1, counted(1)), call(0, 1, 2, set, insert, 2, counted(1)),
        call(0, 1, 2, set, insert, 3, unknown),    call(0, 3, 4, set, remove, 1, counted(1)),
        call(0, 1, 2, set, insert, 4, counted(1)), call(0, 3, 4, set, remove, 4, unknown)};
    CHECK(judge(records, {.members = {"2"}}).empty());
    CHECK(judge(records, {.members = {"2", "3", "4"}}).empty());
    CHECK(judge(records, {.members = {}}) ==
          std::vector<std::string>{"set 0: 2 was added, and is lost"});
    CHECK(judge(records, {.members = {"1", "2"}}) ==
          std::vector<std::string>{"set 0: 1 was removed, and is there"});
    CHECK(judge(records, {.members = {"2", "5"}}) ==
          std::vector<std::string>{"set 0: 5 is there, and nobody added it"});
}

TEST_CASE("values are filled up, and read without that") {
    CHECK(kv::text_of(12, 5) == "12...");
    CHECK(kv::text_of(1234, 2) == "1234");
    CHECK(kv::unfilled("12...") == "12");
    CHECK(kv::unfilled("1234") == "1234");
}
