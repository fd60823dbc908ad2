// SPDX-License-Identifier: BSL-1.0
#include <coterie/check/recorded.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <coterie/check/history.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/recorded_error.hpp>
#include <coterie/check/recorded_events.hpp>
#include <coterie/check/recorded_value.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/text.hpp>

#include "check/generated_history.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/json.hpp"

using namespace coterie;
using check::recorded_errc;

namespace {

std::string read_file(const std::filesystem::path& path) {
    std::ifstream file(path, std::ios::binary);
    REQUIRE(file);
    return {std::istreambuf_iterator<char>(file), {}};
}

template <class Model, class History>
void check_verdict(const History& h, const Model& m, bool is_linearizable) {
    const check::verdict v = check::linearizable(h, m);
    CHECK(describe(v.answer) == std::string(is_linearizable ? "yes" : "no"));
    if (is_linearizable) return;
    // The part alone must be bad, and good as soon as one outcome is not known.
    const auto with_outcomes_of = [&](const auto& ids) {
        History part;
        for (check::operation_id id = 0; id < h.size(); ++id) {
            const auto& op = h[id];
            const auto copy = part.invoke(op.client, op.input, op.invoked);
            if (op.result == check::outcome::failed) part.fail(copy, op.ended);
            if (std::find(ids.begin(), ids.end(), id) != ids.end())
                part.complete(copy, *op.output, op.ended);
        }
        return part;
    };
    CHECK(check::linearizable(with_outcomes_of(v.offending), m).answer == check::answer::no);
    if (v.reason.find("larger") != std::string::npos) return;
    for (const auto id : v.offending) {
        auto fewer = v.offending;
        fewer.erase(std::find(fewer.begin(), fewer.end(), id));
        CHECK(check::linearizable(with_outcomes_of(fewer), m).answer == check::answer::yes);
    }
}

/// What is said of a text: "yes", "no", or what is wrong with it.
std::string judged(std::string_view text,
                   check::failed_calls failed = check::failed_calls::did_not_happen) {
    const auto recorded = check::parse_events(text);
    if (!recorded.has_value()) return to_string(recorded.error());
    return check::with_model_of(check::object_of(*recorded), [&](const auto& m) -> std::string {
        const auto h = check::history_from<std::decay_t<decltype(m)>>(*recorded, failed);
        return h.has_value() ? describe(check::linearizable(*h, m).answer) : to_string(h.error());
    });
}

/// Checks the verdict on a text, with the model that its calls select.
void check_text(std::string_view text, bool is_linearizable) {
    const auto recorded = check::parse_events(text);
    REQUIRE(recorded.has_value());
    check::with_model_of(check::object_of(*recorded), [&](const auto& m) {
        const auto h = check::history_from<std::decay_t<decltype(m)>>(*recorded);
        REQUIRE(h.has_value());
        check_verdict(*h, m, is_linearizable);
    });
}

/// Checks every file that the folder's verdicts.json names.
void check_folder(const std::filesystem::path& folder) {
    const auto verdicts = test::parse_json(read_file(folder / "verdicts.json")).at("verdicts");
    REQUIRE(verdicts.size() > 0);
    for (const auto& [name, is_linearizable] : verdicts.items()) {
        INFO(name);
        check_text(read_file(folder / name), is_linearizable);
    }
}

/// Checks the history of each seed from 1 to `seeds`, without the stale read and with it.
void check_generated(test::history_options options, std::uint64_t seeds) {
    for (options.seed = 1; options.seed <= seeds; ++options.seed) {
        for (const bool is_stale : {false, true}) {
            options.has_stale_read = is_stale;
            CAPTURE(options.format, options.clients, options.timeout_percent, options.seed,
                    is_stale);
            check_text(test::generated_history(options), !is_stale);
        }
    }
}

}  // namespace

TEST_CASE("the project's history files have their known verdicts") {
    check_folder(test::data_dir() / "histories");
}

TEST_CASE("recorded histories have the verdicts that others found", "[external]") {
    if (const auto folder = test::external_data("histories")) check_folder(*folder);
}

TEST_CASE("generated register histories are linearizable unless a read is stale") {
    using enum test::history_format;
    check_generated({.format = register_log, .timeout_percent = 20}, 25);
    check_generated({.format = register_edn, .timeout_percent = 20}, 3);
    check_generated({.format = register_log, .clients = 8}, 3);
}

TEST_CASE("generated key-value histories are linearizable unless a read is stale") {
    using enum test::history_format;
    check_generated({.format = key_value_edn, .clients = 1}, 2);
    check_generated({.format = key_value_edn, .timeout_percent = 10}, 5);
    check_generated({.format = key_value_edn, .clients = 10, .operations = 400, .keys = 10}, 1);
}

TEST_CASE("the generated history files are what the generator writes") {
    const auto check_file = [](const std::string& name, const test::history_options& options) {
        const auto path = test::project_data_dir() / "histories" / name;
        const std::string text = test::generated_history(options);
        const bool is_same = std::filesystem::exists(path) && read_file(path) == text;
        if (!is_same) std::ofstream(name, std::ios::binary) << text;
        INFO(name << ": if it differs, the generator's text is left in the working directory");
        CHECK(is_same);
    };
    test::history_options registers{.operations = 60, .timeout_percent = 20};
    test::history_options store{
        .format = test::history_format::key_value_edn, .operations = 40, .timeout_percent = 10};
    check_file("generated-register.log", registers);
    check_file("generated-key-value.txt", store);
    registers.has_stale_read = store.has_stale_read = true;
    check_file("generated-register-stale.log", registers);
    check_file("generated-key-value-stale.txt", store);
}

TEST_CASE("what failed did not happen, and tells no more unless it is said to") {
    const std::string_view swap =
        "0 :invoke :write 5\n0 :ok :write 5\n1 :invoke :cas [5 6]\n1 :fail :cas [5 6]\n";
    CHECK(judged(swap) == "yes");
    CHECK(judged(swap, check::failed_calls::were_refused) == "no");
    const std::string_view timed_out =
        "0 :invoke :write 5\n0 :ok :write 5\n1 :invoke :cas [5 6]\n1 :fail :cas [5 6] :timeout\n";
    CHECK(judged(timed_out, check::failed_calls::were_refused) == "yes");
    const std::string_view empty =
        "0 :invoke :enqueue 5\n0 :ok :enqueue 5\n1 :invoke :dequeue nil\n1 :fail :dequeue nil\n";
    CHECK(judged(empty) == "yes");
    CHECK(judged(empty, check::failed_calls::were_refused) == "no");
    const std::string_view held =
        "0 :invoke :acquire nil\n0 :fail :acquire nil\n1 :invoke :acquire nil\n1 :ok :acquire "
        "nil\n";
    CHECK(judged(held) == "yes");
    CHECK(judged(held, check::failed_calls::were_refused) == "no");
    // A good history that the stronger reading accuses.
    const std::string good =
        read_file(test::data_dir() / "histories" / "played-register-refused.edn");
    CHECK(judged(good) == "yes");
    CHECK(judged(good, check::failed_calls::were_refused) == "no");
}

TEST_CASE("a register log becomes operations") {
    const auto h = check::parse_register_log(
        "INFO  jepsen.util - 3 :invoke :cas [1 -2]\n\n"
        "INFO  jepsen.util - 0 :invoke :read nil\n"
        "INFO  jepsen.util - 3 :fail :cas [1 -2]\n"
        "INFO  jepsen.util - 0 :fail :read :timed-out\n"
        "INFO  jepsen.util - 3 :invoke :write 7\n"
        "INFO  jepsen.util - 3 :info :write :timed-out\n"
        "INFO  jepsen.util - :nemesis :info :start nil\n"
        "INFO jepsen.util - 3\t:invoke\t:read\tnil\r\n"
        "INFO  jepsen.util - 3 :ok :read 7\n",
        check::failed_calls::were_refused);
    REQUIRE(h.has_value());
    REQUIRE(h->size() == 4);
    const auto line = [](int n) { return steady_time(std::chrono::nanoseconds(n)); };
    const auto& swap = (*h)[0];
    CHECK(swap.client == 3);
    CHECK(swap.input.call ==
          check::register_input<check::recorded_value>{check::register_call::cas, -2, 1});
    CHECK(swap.result == check::outcome::completed);
    CHECK_FALSE(swap.output->swapped);
    CHECK(swap.invoked == line(1));
    CHECK(swap.ended == line(4));
    CHECK((*h)[1].result == check::outcome::failed);
    CHECK((*h)[2].result == check::outcome::unknown);
    CHECK((*h)[3].output->value == check::recorded_value(7));
}

TEST_CASE("events in one line are one after another") {
    // As if all were at one time, the read could be before the write.
    CHECK(judged(
              "[{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write "
              ":value 1}"
              " {:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value nil}]") ==
          "no");
}

TEST_CASE("a key-value log becomes operations") {
    const auto h = check::parse_key_value_log(
        "{:process 0, :type :invoke, :f :append, :key \"a b\", :value \"q\\\"\"}\n"
        "{:process 0, :type :ok, :f :append, :key \"a b\", :value \"q\\\"\"}\n"
        "{:process 0, :type :invoke, :f :get, :key \"a b\", :value nil}\n"
        "{:process 0, :type :ok, :f :get, :key \"a b\", :value \"q\\\"\"}");
    REQUIRE(h.has_value());
    REQUIRE(h->size() == 2);
    CHECK((*h)[0].input == check::key_value_input{check::key_value_call::append, "a b", "q\""});
    CHECK((*h)[1].output == "q\"");
    CHECK(check::linearizable(*h, check::key_value_model()));
}

TEST_CASE("registers may hold something at first") {
    const auto h = check::parse_register_log("0 :invoke :read nil\n0 :ok :read 4\n");
    REQUIRE(h.has_value());
    check::recorded_register m;
    CHECK_FALSE(check::linearizable(*h, m));
    m.each.at_first = 4;
    CHECK(check::linearizable(*h, m));
    // A cas of nil creates what is not there.
    CHECK(judged(
              "0 :invoke :cas [nil 1]\n0 :ok :cas [nil 1]\n0 :invoke :read nil\n0 :ok :read 1\n") ==
          "yes");
}

TEST_CASE("values may have their key in front") {
    const std::string_view log =
        "0 :invoke :write [7 1]\n0 :ok :write [7 1]\n0 :invoke :cas [8 [nil 2]]\n0 :ok :cas [8 "
        "[nil 2]]\n"
        "1 :invoke :cas [7 1 3]\n1 :ok :cas [7 1 3]\n0 :invoke :read [7 nil]\n0 :ok :read [7 3]\n";
    CHECK(judged(log) == "yes");
    CHECK(judged(std::string(log) + "0 :invoke :read [8 nil]\n0 :ok :read [8 3]\n") == "no");
    CHECK(judged(std::string(log) + "0 :invoke :read [8 nil]\n0 :ok :read [7 3]\n") ==
          "line 10: response does not match the invocation");
    CHECK(judged("0 :invoke :write [7 1]\n0 :ok :write [7 1]\n0 :invoke :read nil\n0 :ok :read [7 "
                 "1]\n") == "yes");
}

TEST_CASE("sets, queues, counters and locks are known by their calls") {
    const auto log = [](std::string_view calls) {
        // Each call as "call value given", one after another.
        std::string all;
        while (!calls.empty()) {
            const std::string_view one = calls.substr(0, calls.find(';'));
            calls.remove_prefix(std::min(calls.size(), one.size() + 1));
            const std::size_t a = one.find(' '), b = one.find('|');
            const std::string f = "\t:" + std::string(one.substr(0, a)) + "\t";
            all += "0\t:invoke" + f + std::string(one.substr(a + 1, b - a - 1)) + "\n0\t:ok" + f +
                   std::string(one.substr(b + 1)) + "\n";
        }
        return judged(all);
    };
    CHECK(log("add 1|1;add 2|2;read nil|[2 1]") == "yes");
    CHECK(log("add 1|1;add 2|2;read nil|#{2 1 1}") == "yes");
    CHECK(log("add 1|1;add 2|2;read nil|[1]") == "no");
    CHECK(log("broadcast 1|1;read nil|[1 2]") == "no");
    CHECK(log("add [0 1]|[0 1];add [1 2]|[1 2];read [0 nil]|[0 #{1}]") == "yes");
    CHECK(log("add [0 1]|[0 1];add [1 2]|[1 2];read [0 nil]|[0 #{2}]") == "no");
    CHECK(log("add 1|1;add -3|-3;read nil|-2") == "yes");
    CHECK(log("add 1|1;increment nil|nil;decrement 1|1;read nil|2") == "no");
    CHECK(log("enqueue 1|1;enqueue 2|2;dequeue nil|1;dequeue nil|2;dequeue nil|nil") == "yes");
    CHECK(log("enqueue 1|1;enqueue 2|2;dequeue nil|2") == "no");
    CHECK(log("enqueue 1|1;enqueue 2|2;drain nil|[1 2]") == "yes");
    CHECK(log("enqueue 1|1;drain nil|[1];dequeue nil|1") == "no");
    CHECK(log("add 1|1;decrement -9223372036854775808|nil;read nil|-9223372036854775807") == "yes");
    CHECK(log("acquire nil|nil;release nil|nil;acquire nil|nil") == "yes");
    CHECK(log("acquire nil|nil;acquire nil|nil") == "no");
    CHECK(log("acquire :me|:me;release :me|:me;acquire 7|7;release 7|7") == "yes");
    CHECK(log("acquire nil|3;release 3|3;acquire nil|4;use 4|4") == "yes");
    CHECK(log("acquire nil|3;release 3|3;acquire nil|2") == "no");  // tokens grow
    CHECK(log("get [:a nil]|[:a \"\"];append [:a 1]|[:a 1];get [:a nil]|[:a \"1\"]") == "yes");
    CHECK(log("append [:a 1]|[:a 1];get [:b nil]|[:b \"1\"]") == "no");
    CHECK(log("read nil|nil;explode nil|nil") == "line 3: the model does not have this call");
    CHECK(log("enqueue 1|1;drain nil|3") == "line 4: the call cannot have this value");
    CHECK(judged("0 :invoke :drain nil\n0 :info :drain nil\n") ==
          "line 2: a drain did not complete, so the elements it removed are unknown");
    CHECK(judged("0 :invoke :drain nil\n1 :invoke :dequeue nil\n") ==
          "line 1: a drain did not complete, so the elements it removed are unknown");
}

TEST_CASE("what a lock is acquired with is its name if processes share it") {
    const auto acquired = [](std::string_view process, std::string_view value) {
        const std::string p(process), v(value);
        return p + " :invoke :acquire " + v + "\n" + p + " :ok :acquire " + v + "\n";
    };
    const std::string released = "0 :invoke :release :a\n0 :ok :release :a\n";
    CHECK(judged(acquired("0", ":a") + acquired("1", ":b") + released + acquired("1", ":a")) ==
          "yes");
    CHECK(judged(acquired("0", ":a") + acquired("1", ":b") + acquired("1", ":a")) == "no");
    CHECK(judged(acquired("0", ":me") + acquired("1", ":you")) == "no");
}

TEST_CASE("transactions are on many keys at one instant") {
    const std::string written =
        "{:type :invoke, :f :txn, :value [[:w 1 5] [:append 2 6] [:append 2 7]], :process 0}\n"
        "{:type :ok, :f :txn, :value [[:w 1 5] [:append 2 6] [:append 2 7]], :process 0}\n"
        "{:type :invoke, :value [[:r 1 nil] [:r 2 nil] [:r 3 nil]], :process 1}\n";
    CHECK(judged(written + "{:type :ok, :value [[:r 1 5] [:r 2 [6 7]] [:r 3 []]], :process 1}") ==
          "yes");
    CHECK(judged(written + "{:type :ok, :value [[:r 1 5] [:r 2 [7 6]] [:r 3 nil]], :process 1}") ==
          "no");
    CHECK(judged(written + "{:type :ok, :value [[:r 1 5] [:r 2 [6 7]] [:r 3 1]], :process 1}") ==
          "no");
    CHECK(judged(written + "{:type :ok, :value [[:r 1 5]], :process 1}") ==
          "line 4: response does not match the invocation");
    CHECK(judged("{\"type\":\"invoke\",\"value\":[[\"r\",1,null]],\"process\":0}\n"
                 "{\"type\":\"ok\",\"value\":[[\"r\",1,[2]]],\"process\":0}") == "no");
}

TEST_CASE("clients have numbers, names, and more operations after one of unknown outcome") {
    const auto h = check::parse_register_log(
        "4 :invoke :write 1\n4 :info :write 1\n4 :info :write 1\n4 :invoke :write 2\n"
        "\"n4\" :invoke :write 3\n:a :invoke :write 4\n:nemesis :invoke :kill :all\n");
    REQUIRE(h.has_value());
    REQUIRE(h->size() == 4);
    CHECK((*h)[1].client == 4);
    CHECK((*h)[2].client == 6);  // names in their order
    CHECK((*h)[3].client == 5);
}

TEST_CASE("times decide the order where they contradict the lines") {
    // A call of a process, with the times of its two events.
    const auto call = [](int process, const std::string& f, int value, const std::string& from,
                         const std::string& to, const std::string& field = "time") {
        const auto event = [&](const std::string& type, const std::string& time) {
            return "{:process " + std::to_string(process) + " :type :" + type + " :f :" + f +
                   " :value " + std::to_string(value) + " :" + field + " " + time + "}\n";
        };
        return event("invoke", from) + event("ok", to);
    };
    const std::vector<std::vector<std::string>> clocks{
        {"10", "15", "20", "25", "30", "35"},
        {"-1.5", "-1.25", "-0.5", "0.25", "5e-1", "\"9\""},
        {"1700000000000000001", "1700000000000000002", "1700000000000000003", "1700000000000000004",
         "1700000000000000005", "1700000000000000006"},
        {"\"2024-02-28T23:59:58Z\"", "\"2024-02-28T23:59:59Z\"", "\"2024-02-29T09:00:00+09:00\"",
         "\"2024-02-28T19:00:00.5-0500\"", "\"2024-02-29 00:00:00,75\"",
         "\"2024-03-01T00:00:00Z\""},
        {"\"Sun, 31 Dec 2023 23:59:58 GMT\"", "\"Mon, 01 Jan 2024 01:00:00 +0100\"",
         "\"Mon, 01 Jan 2024 00:00:01 GMT\"", "\"Wed, 31 Jan 2024 09:00:00 GMT\"",
         "\"Thu, 01 Feb 2024 08:00:00 GMT\"", "\"Fri, 01 Mar 2024 07:00:00 GMT\""},
        {"\"9:59:59 AM\"", "\"11:59:59 AM\"", "\"12:00:00 PM\"", "\"12:59:59 PM\"",
         "\"1:00:00 PM\"", "\"01:00:01 pm\""},
        {"\"23:59:57\"", "\"23:59:58\"", "\"23:59:59\"", "\"00:00:00\"", "\"00:00:01\"",
         "\"00:00:02\""}};
    for (const auto& t : clocks) {
        for (const char* field : {"time", "timestamp", "ts", "time_ns"}) {
            CAPTURE(t[0], field);
            // Small numbers under another name may be a counter of each client.
            if (t[0].size() < 10 && field != std::string("time")) {
                CHECK(judged(call(0, "write", 1, t[2], t[3], field) +
                             call(1, "read", 1, t[0], t[1], field))
                          .ends_with("times are missing"));
                continue;
            }
            const std::string first = call(0, "write", 1, t[0], t[1], field);
            CHECK(judged(first + call(0, "read", 1, t[4], t[5], field) +
                         call(1, "write", 2, t[2], t[3], field)) == "no");
            CHECK(judged(first + call(0, "write", 2, t[4], t[5], field) +
                         call(1, "read", 1, t[2], t[3], field)) == "yes");
        }
    }
    // Operations that overlap, or that meet at one time, are concurrent.
    const std::string writes = call(0, "write", 1, "1", "2") + call(0, "write", 2, "10", "20");
    CHECK(judged(writes + call(1, "read", 1, "15", "30")) == "yes");
    CHECK(judged(call(1, "read", 1, "20", "30") + writes) == "yes");
    CHECK(judged(call(1, "read", 1, "21", "30") + writes) == "no");
    CHECK(judged(writes + call(0, "read", 1, "20", "30") + call(1, "read", 1, "3", "4")) == "no");
    CHECK(judged(writes + call(0, "read", 2, "20", "30") + call(1, "read", 1, "3", "20") +
                 call(1, "read", 2, "20", "21")) ==
          "line 9: the lines are out of order, and equal times leave the order open");
    CHECK(judged(writes + writes) == "line 5: the time of the process goes back");
    CHECK(judged(writes + call(1, "read", 1, "3", "nil")) ==
          "line 6: the lines are out of order, and times are missing");
    CHECK(judged(call(0, "read", 1, "\"3 May 10:00:00\"", "1")) ==
          "line 1, column 45: the time cannot be read");
    CHECK(judged(call(0, "write", 1, "0", "1", "index") + call(1, "read", 1, "0", "1", "index")) ==
          "line 3: the lines are out of order, and times are missing");
    // Indices that were given after the logs were joined say no more than the lines.
    CHECK(judged(call(0, "write", 1, "1 :index 0", "2 :index 1") +
                 call(0, "read", 1, "8 :index 2", "9 :index 3") +
                 call(1, "write", 2, "4 :index 4", "5 :index 5")) == "no");
    CHECK(judged("INFO [2026-03-04 05:06:07,100] a.b - 0 :invoke :read nil\n"
                 "INFO [2026-03-04 05:06:07,200] a.b - 0 :ok :read nil\n"
                 "INFO [2026-03-04 05:06:06,800] a.b - 1 :invoke :write 1\n"
                 "INFO [2026-03-04 05:06:06,900] a.b - 1 :ok :write 1\n") == "no");
}

TEST_CASE("the events tell if nothing but their lines orders them") {
    // Client 1 has read 1 after client 0 wrote 2, but its log comes first in the text.
    const auto logs_with = [](const std::string& field) {
        const auto event = [&](const std::string& text, int moment) {
            return "{" + text + (field.empty() ? "" : " :" + field + " " + std::to_string(moment)) +
                   "}\n";
        };
        return event(":process 1 :type :invoke :f :write :value 1", 10) +
               event(":process 1 :type :ok :f :write :value 1", 11) +
               event(":process 1 :type :invoke :f :read", 30) +
               event(":process 1 :type :ok :f :read :value 1", 31) +
               event(":process 0 :type :invoke :f :write :value 2", 20) +
               event(":process 0 :type :ok :f :write :value 2", 21);
    };
    for (const char* field : {"time", "index"}) {
        CAPTURE(field);
        CHECK(judged(logs_with(field)) == "no");
        CHECK_FALSE(check::parse_events(logs_with(field)).value().is_ordered_by_lines_alone);
    }
    CHECK(judged(logs_with("")) == "yes");
    CHECK(check::parse_events(logs_with("")).value().is_ordered_by_lines_alone);
    // Times that confirm the lines count too, and the nemesis needs none.
    const auto confirmed = check::parse_events(
        "{:process 0 :type :invoke :f :read :time 1}\n{:process :nemesis :type :info :f :kill}\n"
        "{:process 0 :type :ok :f :read :value nil :time 2}");
    CHECK_FALSE(confirmed.value().is_ordered_by_lines_alone);
}

TEST_CASE("a field that may be a time or a counter never overrides the lines") {
    // Two writes and a stale read, in the lines that `order` gives. Each event has a number in the field.
    const auto log = [](const std::string& field, const std::vector<int>& numbers,
                        std::string_view order = "012345") {
        static constexpr const char* events[] = {
            "0 :type :invoke :f :write :value 1", "0 :type :ok :f :write",
            "0 :type :invoke :f :write :value 2", "0 :type :ok :f :write",
            "1 :type :invoke :f :read",           "1 :type :ok :f :read :value 1"};
        std::string text;
        for (const char c : order) {
            const auto i = static_cast<std::size_t>(c - '0');
            text += std::string("{:process ") + events[i] + " :" + field + " " +
                    std::to_string(numbers[i]) + "}\n";
        }
        return text;
    };
    for (const std::string field : {"clock", "ts", "created_at", "nanos", "seq"}) {
        CAPTURE(field);
        for (const std::string& text :
             {log(field, {1, 2, 3, 4, 1, 2}), log(field, {1, 1, 2, 2, 1, 1}),
              log(field, {10, 11, 12, 13, 14, 15}, "450123")}) {
            const auto recorded = check::parse_events(text);
            REQUIRE_FALSE(recorded.has_value());
            CHECK(recorded.error().code == recorded_errc::unknown_order);
            CHECK(recorded.error().field == field);
            CHECK(check::parse_events(text, {field}).has_value());
        }
        CHECK(judged(log(field, {1, 2, 3, 4, 5, 6})) == "no");
        CHECK(judged(log(field, {2, 2, 2, 2, 1, 1})) == "no");  // the number of a thread
        // Operations that overlap in the lines were written while they ran.
        CHECK(judged(log(field, {1, 2, 3, 4, 8, 9}, "012435")) == "yes");
    }
    const std::string open = ": the lines are out of order, and times are missing";
    // Each client has a clock that begins with it.
    CHECK(judged(log("time", {0, 10, 20, 30, 0, 10})) == "line 5" + open);
    // Both events of an operation may have been written after its end.
    CHECK(judged(log("ts", {1, 2, 5, 6, 3, 4}, "450123")).ends_with(open));
    CHECK(judged(log("ts", {1, 3, 5, 6, 2, 4}, "014523")).ends_with(open));
    const std::string prefixed =
        "n1 t=14 - 1 :invoke :read nil\nn1 t=15 - 1 :ok :read nil\n"
        "n2 t=10 - 0 :invoke :write 1\nn2 t=11 - 0 :ok :write 1\n";
    CHECK(judged(prefixed) == "line 3" + open);
    CHECK(check::parse_events(prefixed, {"time"}).has_value());
}

TEST_CASE("a log that threads wrote while they ran may have times slightly out of order") {
    const auto log = [](const std::string& index) {
        return "{:process 0 :type :invoke :f :write :value 1 :time 10 :" + index + " 0}\n" +
               "{:process 1 :type :invoke :f :read :value nil :time 30 :" + index + " 1}\n" +
               "{:process :nemesis :type :info :f :start :time 5 :" + index + " 2}\n" +
               "{:process 0 :type :ok :f :write :value 1 :time 20 :" + index + " 3}\n" +
               "{:process 1 :type :ok :f :read :value nil :time 35 :" + index + " 4}\n";
    };
    CHECK(judged(log("index")) == "yes");
    CHECK(judged(log("latency")) == "no");  // Without indices, lines and times both count.
}

TEST_CASE("a field that may hold an outcome, an argument or a key is not skipped") {
    const auto call = [](const std::string& f, const std::string& asked, const std::string& given) {
        return "{:process 0 :type :invoke :f :" + f + " " + asked + "}\n" +
               "{:process 0 :type :ok :f :" + f + " " + given + "}\n";
    };
    const auto refusal = [](const std::string& text) {
        const auto recorded = check::parse_events(text);
        REQUIRE_FALSE(recorded.has_value());
        return std::pair(recorded.error().code, recorded.error().line);
    };
    const auto unknown = [](std::size_t line) {
        return std::pair(recorded_errc::unknown_field, line);
    };
    for (const char* given : {":result 9", ":value nil :Output 9", ":value nil :whatever 9",
                              ":value 1 :result 9", ":value nil :status 404"})
        CHECK(refusal(call("read", "", given)) == unknown(2));
    CHECK(refusal(call("cas", ":value [nil 1]", ":value [nil 1] :matched false")) == unknown(2));
    CHECK(refusal(call("incr", ":delta 5", "")) == unknown(1));
    CHECK(refusal(call("write", ":value 1 :object :x", "") +
                  call("read", ":object :y", ":value 1")) == unknown(3));
    CHECK(refusal("[0 :invoke :read nil]\n[0 :ok :read nil 9]") == unknown(2));
    CHECK(refusal(call("read", "", ":value 1 :value nil")).first == recorded_errc::duplicate_field);
    CHECK(refusal(call("read", "", ":value 1,000,000")).first == recorded_errc::not_an_event);
    // Names are read in any case, and with spaces around them.
    CHECK(judged(call("Read", "", "\"Value\xc2\xa0\" 9")) == "no");

    const std::string harmless =
        call("read", ":trace 7", ":value nil :trace 7 :node \"n1\" :latency-ms 3 :result nil") +
        call("write", ":value 1", ":value 1 :status \"OK\" :revision 4 :error nil");
    CHECK(judged(harmless) == "yes");
    CHECK(check::parse_events(harmless).value().skipped_fields ==
          std::vector<std::string>{"latency-ms", "node", "revision", "status", "trace"});
    CHECK(check::parse_events(call("read", "", ":result 9"), {"result"}).has_value());
}

TEST_CASE("a line that resembles an event is read or refused") {
    const std::string written = "0 invoke write 1\n0 ok write 1\n";
    for (const std::string client : {"c1", "alice", "worker-2", "INFO a.b - c1"})
        CHECK(judged(written + client + " invoke read nil\n" + client + " ok read 2\n") == "no");
    CHECK(judged(written + "\xef\xbb\xbf"
                           "1\xe2\x80\xafinvoke read nil\n1 ok read 2\n") == "no");
    const std::string open = written + "1 invoke read nil\n";
    using namespace std::string_literals;
    for (const std::string& line :
         {"1 done read 2"s, "1 OK read 2"s, "1 read 2"s, "1,ok,read,2"s, "client 1: ok read 2"s,
          "bob return read 2"s, "INFO a.b - c1 :done :read 2"s, "1\tok\tread\t1\t2"s,
          "process=1 type=ok f=read value=2"s, "op=\"read\" client=1 event=done"s,
          "process: 1, type: ok, f: read, value: 2"s, "1 ok read 1;2"s,
          "{:process 1, :type :ok, :f :read, :value 2}"s, "\0 \0o\0k"s}) {
        INFO(line);
        CHECK(judged(open + line + "\n") == "line 4: not a history event");
    }
    const std::string cut = ": the input ends in the middle of an event";
    CHECK(judged(open + "1") == "line 4" + cut);
    CHECK(judged(open + "c1 o") == "line 4" + cut);
    CHECK(judged("INFO a.b - 0 :invoke :read nil\nINFO a.") == "line 2" + cut);
    const std::string map = "{:process 0 :type :invoke :f :read}";
    CHECK(judged("title\nx" + map + "\n" + map) == "line 2: not a history event");
    CHECK(judged(map + ";" + map) == "line 1: not a history event");
    for (const char* line : {"# 1 ok read 2", "INFO read the options", "Failed to acquire lock",
                             "worker 2 info read timeout", "level=info op=read file=a.conf",
                             " {:process 1, :type :ok, :f :read, :value 2}"})
        CHECK(judged(open + line + "\n") == "yes");
}

TEST_CASE("no value or key is dropped, and none is taken for another") {
    const auto call = [](const std::string& f, const std::string& asked, const std::string& given) {
        return "0 :invoke :" + f + " " + asked + "\n0 :ok :" + f + " " + given + "\n";
    };
    CHECK(judged(call("write", "1", "1") + call("read", "nil", "1.0")) == "yes");
    for (const char* other : {"\"a\xc2\xa0"
                              "b\"",
                              "\"a \x1b[0mb\""})
        CHECK(judged(call("write", "\"a b\"", "nil") + call("read", "nil", other)) == "no");
    const std::string no_answer = "line 2: response does not match the invocation";
    CHECK(judged(call("incr", "1", "5")) == no_answer);
    CHECK(judged(call("add", "1", "false")) == no_answer);
    CHECK(judged(call("enqueue", "1", "2")) == no_answer);
    const std::string wrong = ": the call cannot have this value";
    CHECK(judged(call("acquire", "nil", "false")) == "line 2" + wrong);
    CHECK(judged(call("incr", "1", "1") + call("read", "nil", "nil")) == "line 4" + wrong);
    CHECK(judged(call("txn", "[[:w 1 1]]", "[[:w 1 1]]") + call("read", "nil", "7")) ==
          "line 3" + wrong);
    const std::string unclear = "line 3: the key is not written like those before it";
    CHECK(judged(call("write", "[1 5]", "[1 5]") + call("read", "[\"1\" nil]", "[\"1\" nil]")) ==
          unclear);
    CHECK(judged("{:process 0 :type :invoke :f :write :key 1 :value 5}\n"
                 "{:process 0 :type :ok :f :write}\n{:process 0 :type :invoke :f :read}") ==
          unclear);
}

TEST_CASE("what is wrong with a history is said with its line") {
    const std::string good = "3 :invoke :write 7\n";
    const auto error_of = [](const std::string& log) {
        const auto h = check::parse_register_log(log);
        REQUIRE_FALSE(h.has_value());
        return h.error();
    };
    const auto of = [](recorded_errc code, std::size_t line) {
        return check::recorded_error{code, line};
    };
    using enum recorded_errc;
    CHECK(error_of(good + "\n" + good) == of(already_open, 3));
    CHECK(error_of("3 :ok :write 7\n") == of(nothing_open, 1));
    CHECK(error_of(good + "4 :ok :write 7\n") == of(nothing_open, 2));
    CHECK(error_of(good + "3 :ok :write 8\n") == of(wrong_operation, 2));
    CHECK(error_of(good + "3 :ok :read 7\n") == of(wrong_operation, 2));
    CHECK(error_of(good + "3 :info :cas :timed-out\n") == of(wrong_operation, 2));
    CHECK(error_of("3 :invoke :cas [1]\n") == of(wrong_value, 1));
    CHECK(error_of("3 :invoke :rad nil\n") == of(unknown_call, 1));
    CHECK(judged("0 :invoke :add 9223372036854775808\n0 :ok :add 1\n0 :invoke :read nil\n0 :ok "
                 ":read 1\n") == "line 1: a number is out of range");
    // Nothing was tried, so nothing is right.
    CHECK(judged("{:type :info, :f :start, :value nil, :process :nemesis}") ==
          "line 1: no client invoked anything until here");
    CHECK(judged("0 :info :write 1\n0 :info :write 1\n") ==
          "line 1: the process has no operation open");
    CHECK(to_string(of(already_open, 3)) == "line 3: the process has an operation open already");
}
