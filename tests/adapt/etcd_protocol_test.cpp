// SPDX-License-Identifier: BSL-1.0
//
// Which requests etcd gets for what a store is asked, and when.
#include <coterie/adapt/etcd_protocol.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/base64.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

#include "support/catch.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using adapt::http_kind;
using adapt::http_message;
using coordination::reply;
using coordination::request;
using coordination::store_errc;

namespace {

/// The protocol between a client, whose part the tests play, and etcd, whose part they play as well.
struct exchange {
    struct answer {
        std::uint64_t number;
        reply text;
    };

    explicit exchange(adapt::etcd_protocol_options options = {}) : protocol(std::move(options)) {}

    void ask(std::uint64_t number, request q, const std::string& server = "a") {
        protocol.ask(server, {.number = number, .asked = std::move(q)}, now, out);
    }
    void poll(std::uint64_t number, std::uint64_t after, const std::string& server = "a",
              const std::string& key = "k") {
        ask(number, {.what = request::poll, .revision = after, .keys = {.key = key}}, server);
    }
    /// What was sent since the last call.
    std::vector<http_message> sent() {
        std::vector<http_message> all;
        for (auto& m : std::exchange(out.messages, {})) all.push_back(std::move(m.message));
        return all;
    }
    http_message sent_one(std::string_view path) {
        auto all = sent();
        REQUIRE(all.size() == 1);
        CHECK(all.front().path == path);
        return all.front();
    }
    void tell(const http_message& about, std::string text, http_kind what = http_kind::answer) {
        (void)protocol.receive("a", {.what = what, .number = about.number, .text = std::move(text)},
                               now, out);
    }
    void tell_change(const http_message& watch, int revision) {
        tell(watch,
             R"({"result":{"events":[{"kv":{"key":"aw==","create_revision":"2","mod_revision":")" +
                 std::to_string(revision) + R"("}}]}})",
             http_kind::line);
    }
    std::vector<answer> answers() {
        std::vector<answer> all;
        for (auto& e : std::exchange(out.events, {}))
            all.push_back({e.event.number, std::move(e.event.answer)});
        return all;
    }
    reply answer_to(std::uint64_t number) {
        const auto all = answers();
        REQUIRE(all.size() == 1);
        CHECK(all.front().number == number);
        return all.front().text;
    }
    void pass(std::chrono::nanoseconds d) {
        now += d;
        protocol.tick(now, out);
    }

    adapt::etcd_protocol protocol;
    adapt::etcd_protocol::output out;
    steady_time now{1h};
};

const std::string done = R"({"header":{"revision":"7"}})";
const std::string old_token = R"({"error":"etcdserver: invalid auth token","code":16})";

/// Returns the response to a transaction that counts two ranges.
std::string counted(bool has_succeeded, int first, int second) {
    return R"({"header":{"revision":"7"},"succeeded":)" +
           std::string(has_succeeded ? "true" : "false") +
           R"(,"responses":[{"response_range":{"count":")" + std::to_string(first) +
           R"("}},{"response_range":{"count":")" + std::to_string(second) + R"("}}]})";
}

}  // namespace

TEST_CASE("The versions of etcd whose watches can miss changes get one warning") {
    const auto warnings_for = [](const std::string& version) {
        exchange x;
        x.protocol.check_version("a", x.now, x.out);
        x.tell(x.sent_one("/v3/maintenance/status"),
               R"({"header":{"revision":"7"},"version":")" + version + R"("})");
        x.protocol.check_version("a", x.now, x.out);
        CHECK(x.sent().empty());
        CHECK(x.answers().empty());
        const std::size_t count = x.protocol.take_warnings().size();
        CHECK(x.protocol.take_warnings().empty());
        return count;
    };
    for (const char* version : {"3.4.0", "3.4.23", "3.4.35", "3.5.0", "3.5.9", "3.5.17"}) {
        CAPTURE(version);
        CHECK(warnings_for(version) == 1);
    }
    for (const char* version :
         {"3.4.36", "3.4.100", "3.5.18", "3.6.0-rc.1", "3.10.0", "4.0.0", "", "3.4", "unknown"}) {
        CAPTURE(version);
        CHECK(warnings_for(version) == 0);
    }
}

TEST_CASE("A server is asked for its version again after an outage, but not after a refusal") {
    exchange x;
    x.protocol.check_version("a", x.now, x.out);
    x.tell(x.sent_one("/v3/maintenance/status"), "", http_kind::unreachable);
    x.protocol.check_version("a", x.now, x.out);
    x.tell(x.sent_one("/v3/maintenance/status"),
           R"({"error":"etcdserver: permission denied","code":7})");
    x.protocol.check_version("a", x.now, x.out);
    CHECK(x.sent().empty());
    CHECK(x.protocol.take_warnings().empty());
}

TEST_CASE("A lease that is there already is renewed") {
    exchange x;
    x.ask(1, {.what = request::grant, .lease = 5, .ttl = 2s});
    x.tell(x.sent_one("/v3/lease/grant"), R"({"error":"etcdserver: lease already exists"})");
    x.tell(x.sent_one("/v3/lease/keepalive"),
           R"({"result":{"header":{"revision":"7"},"ID":"5","TTL":"2"}})");
    CHECK(x.answers().empty());
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answer_to(1) == reply{.revision = 7, .lease = 5, .ttl = 2s});
}

TEST_CASE("A renewal counts only if a linearizable read shows the same term") {
    const auto renew = [](const std::string& ttl, const std::string& read) {
        exchange x;
        x.ask(1, {.what = request::renew, .lease = 5, .keys = {.key = "app/"}});
        x.tell(x.sent_one("/v3/lease/keepalive"),
               R"({"result":{"header":{"revision":"7","raft_term":"2"},"ID":"5","TTL":")" + ttl +
                   "\"}}");
        const auto proof = x.sent_one("/v3/kv/range");
        CHECK(proof.text == R"({"count_only":true,"key":")" + adapt::to_base64("app/5/0") + "\"}");
        if (read.empty())
            x.pass(2s);
        else
            x.tell(proof, read);
        return x.answer_to(1);
    };
    const std::string same = R"({"header":{"revision":"9","raft_term":"2"}})";
    const std::string later = R"({"header":{"revision":"9","raft_term":"3"}})";
    CHECK(renew("2", same) == reply{.revision = 9, .lease = 5, .ttl = 2s});
    CHECK(renew("2", later).error == store_errc::unavailable);
    CHECK(renew("2", "").error == store_errc::no_answer);
    CHECK(renew("0", same).error == store_errc::no_lease);
    CHECK(renew("0", later).error == store_errc::unavailable);
}

TEST_CASE("A transaction that finds no space is too large only if it was not done") {
    const auto commit = [](bool has_mark, const std::string& mark) {
        exchange x;
        request q{.what = request::commit, .changes = {.then = {coordination::put("m", "2", 5)}}};
        if (has_mark) q.changes.when = {{.key = "m", .modified = 3}};
        x.ask(1, q);
        x.tell(x.sent_one("/v3/kv/txn"),
               R"({"code":8,"message":"etcdserver: mvcc: database space exceeded"})");
        x.tell(x.sent_one("/v3/kv/range"), mark);
        return x.answer_to(1);
    };
    const std::string mark =
        R"({"header":{"revision":"9"},"kvs":[{"key":"bQ==","create_revision":"2",)";
    const std::string as_it_was = mark + R"("mod_revision":"3","value":"MQ=="}]})";
    const std::string moved = mark + R"("mod_revision":"8","value":"Mg=="}]})";
    CHECK(commit(true, as_it_was).error == store_errc::too_large);
    CHECK(commit(true, moved) == reply{.revision = 8});
    CHECK(commit(true, done).error == store_errc::no_answer);
    CHECK(commit(true, "").error == store_errc::no_answer);
    CHECK(commit(false, as_it_was).error == store_errc::too_large);
    CHECK(commit(false, moved).error == store_errc::no_answer);
}

TEST_CASE("All pages of a read are of one revision, and shorter after one that was too long") {
    exchange x({.max_read_bytes = 2});
    const auto second_page = [&x] {
        x.ask(1, {.what = request::list, .keys = coordination::all_below("")});
        x.tell(x.sent_one("/v3/kv/range"), "", http_kind::too_long);
        const auto first = x.sent_one("/v3/kv/range");
        CHECK(first.text.contains(R"("limit":"1")"));
        x.tell(first, R"({"header":{"revision":"7"},"kvs":[{"key":"YQ=="}],"more":true})");
        return x.sent_one("/v3/kv/range");
    };
    const auto second = second_page();
    CHECK(second.text == R"({"key":"YQA=","limit":"16","range_end":"AA==","revision":"7"})");
    x.tell(second, R"({"header":{"revision":"9"},"kvs":[{"key":"Yg=="}]})");
    CHECK(x.answer_to(1) == reply{.revision = 7, .keys = {{.key = "a"}, {.key = "b"}}});
    x.tell(second_page(),
           R"({"code":11,"message":"etcdserver: mvcc: required revision has been compacted"})");
    CHECK(x.answer_to(1).error == store_errc::unavailable);
    x.tell(second_page(), R"({"header":{"revision":"9"},"kvs":[{"key":"YmI="}]})");
    CHECK(x.answer_to(1).error == store_errc::too_large);
}

TEST_CASE("A long read is not slowed by its copies") {
    exchange x;
    const request all{.what = request::list, .keys = coordination::all_below("")};
    x.ask(1, all);
    x.pass(1s);
    x.tell(x.sent_one("/v3/kv/range"),
           R"({"header":{"revision":"7"},"kvs":[{"key":"YQ=="}],"more":true})");
    x.pass(1s);
    x.ask(2, all);
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answer_to(1).keys.size() == 1);
    x.pass(2s);
    CHECK(x.answer_to(2).error == store_errc::unavailable);
}

TEST_CASE("A request that gets no answer may have been done, one that waited was not") {
    exchange x({.max_requests = 1});
    x.ask(1, {.what = request::list, .keys = {.key = "a"}});
    x.ask(2, {.what = request::list, .keys = {.key = "b"}});
    const auto first = x.sent_one("/v3/kv/range");
    x.pass(2s);
    const auto all = x.answers();
    REQUIRE(all.size() == 2);
    CHECK(all[0].text.error == store_errc::no_answer);
    CHECK(all[1].text.error == store_errc::unavailable);
    const auto closed = x.sent_one("");
    CHECK(closed.what == http_kind::close);
    CHECK(closed.number == first.number);
    x.ask(3, {.what = request::list, .keys = {.key = "c"}});
    const auto third = x.sent_one("/v3/kv/range");
    x.tell(first, done);
    CHECK(x.answers().empty());
    x.tell(third, "", http_kind::unreachable);
    CHECK(x.answer_to(3).error == store_errc::unavailable);
    CHECK(x.protocol.status().waiting == 0);
}

TEST_CASE("Polls of the same keys share a watch, and are told of each change once") {
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    CHECK(watch.what == http_kind::stream);
    x.poll(2, 6);
    CHECK(x.sent().empty());
    x.tell_change(watch, 5);
    CHECK(x.answer_to(1).revision == 5);
    x.tell_change(watch, 7);
    CHECK(x.answer_to(2).keys.size() == 1);
    x.poll(3, 5);
    CHECK(x.answer_to(3).keys.size() == 1);
    x.poll(4, 4);
    CHECK(x.answer_to(4).keys.size() == 2);
    x.poll(5, 7);
    CHECK(x.answers().empty());
    CHECK(x.sent().empty());
}

TEST_CASE("A watch misses nothing when it moves to another server") {
    exchange x;
    x.poll(1, 4);
    const auto old = x.sent_one("/v3/watch");
    x.tell_change(old, 5);
    CHECK(x.answer_to(1).revision == 5);
    x.poll(2, 5, "b");
    const auto all = x.sent();
    REQUIRE(all.size() == 2);
    CHECK(all[0].what == http_kind::close);
    CHECK(all[0].number == old.number);
    CHECK(all[1].text.find(R"("start_revision":"5")") != std::string::npos);
    x.tell_change(old, 9);
    CHECK(x.answers().empty());
    x.tell(all[1], "", http_kind::lost);
    CHECK(x.answer_to(2).error == store_errc::no_answer);
    x.poll(3, 5, "b");
    CHECK(x.sent_one("/v3/watch").text.find(R"("start_revision":"5")") != std::string::npos);
}

TEST_CASE("Where etcd has forgotten the changes, a poll gets all keys") {
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    x.tell(watch, R"({"result":{"canceled":true,"compact_revision":"6"}})", http_kind::line);
    const auto all = x.sent();
    REQUIRE(all.size() == 2);
    CHECK(all[0].what == http_kind::close);
    CHECK(all[1].path == "/v3/kv/range");
    x.tell(all[1], done);
    const reply got = x.answer_to(1);
    CHECK(got.is_whole);
    CHECK(got.revision == 7);
    x.poll(2, 7);
    CHECK(x.sent_one("/v3/watch").text.find(R"("start_revision":"7")") != std::string::npos);
}

TEST_CASE("A watch remembers whole revisions, and as much as it may") {
    exchange x({.max_history_bytes = 1});
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    x.tell_change(watch, 5);
    x.tell_change(watch, 6);
    CHECK(x.answer_to(1).revision == 5);
    x.poll(2, 5);
    CHECK(x.answer_to(2).revision == 6);
    x.poll(3, 4);  // the change of revision 5 is forgotten here, but not by etcd
    CHECK(x.answers().empty());
    const auto all = x.sent();
    REQUIRE(all.size() == 2);
    CHECK(all[1].text.find(R"("start_revision":"4")") != std::string::npos);
}

TEST_CASE("A poll gets whole revisions, and all of them however short the history is") {
    exchange x({.max_history_bytes = 1});
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    const auto change = [](char revision) {
        return R"({"kv":{"mod_revision":")" + std::string(1, revision) + "\"}}";
    };
    x.tell(watch,
           R"({"result":{"fragment":true,"events":[)" + change('5') + ',' + change('6') + ',' +
               change('7') + "]}}",
           http_kind::line);
    const reply first = x.answer_to(1);
    CHECK(first.revision == 6);
    CHECK(first.keys.size() == 2);
    x.poll(2, 6);
    CHECK(x.answers().empty());
    x.tell_change(watch, 7);
    CHECK(x.answer_to(2).keys.size() == 2);
}

TEST_CASE("A broken stream fails the next poll and leaves no changes behind") {
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    x.tell_change(watch, 5);
    x.tell_change(watch, 6);
    CHECK(x.answer_to(1).revision == 5);
    x.tell(watch, "", http_kind::lost);
    x.poll(2, 5);
    CHECK(x.answer_to(2).error == store_errc::no_answer);
    x.poll(3, 5);
    CHECK(x.answers().empty());
    x.tell(x.sent_one("/v3/watch"), R"({"result":{"header":{"revision":"3"},"created":true}})",
           http_kind::line);
    CHECK(x.answer_to(3).error == store_errc::unavailable);
}

TEST_CASE("Ranges share a stream above the limit, and one that is denied fails alone") {
    exchange x({.max_watches = 1});
    x.poll(1, 4, "a", "first");
    (void)x.sent_one("/v3/watch");
    x.poll(2, 4);
    const auto all = x.sent();
    REQUIRE(all.size() == 2);
    CHECK(all[0].what == http_kind::close);
    CHECK(all[1].text.starts_with(R"({"create_request":{"fragment":true,"key":"aw==")"));
    x.tell(all[1], R"({"result":{"created":true}})", http_kind::line);
    x.tell(
        all[1],
        R"({"result":{"watch_id":"-1","created":true,"canceled":true,"cancel_reason":"etcdserver: permission denied"}})",
        http_kind::line);
    CHECK(x.answer_to(1).error == store_errc::denied);
    x.tell_change(all[1], 5);
    CHECK(x.answer_to(2).revision == 5);
    CHECK(x.sent().empty());
}

TEST_CASE("Without any watches keys are read now and then") {
    exchange x({.max_watches = 0});
    x.poll(2, 4, "a", "k");
    CHECK(x.sent().empty());
    x.pass(1s);
    const std::string as_it_was =
        R"({"header":{"revision":"7"},"kvs":[{"key":"aw==","create_revision":"2","mod_revision":"3"}]})";
    x.tell(x.sent_one("/v3/kv/range"), as_it_was);
    CHECK(x.answers().empty());
    x.pass(1s);
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answer_to(2).is_whole);
}

TEST_CASE("A poll without news is answered when etcd still has a majority") {
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    x.pass(15s);
    x.tell(x.sent_one("/v3/kv/range"), R"({"header":{"revision":"4"}})");
    CHECK(x.answer_to(1) == reply{.revision = 4});
    x.poll(2, 4);
    x.tell(watch, R"({"result":{"header":{"revision":"9"}}})", http_kind::line);
    CHECK(x.answers().empty());
    x.pass(15s);
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answer_to(2) == reply{.revision = 9});
    x.poll(3, 9);
    x.pass(15s);
    (void)x.sent_one("/v3/kv/range");
    x.pass(2s);
    CHECK(x.answer_to(3).error == store_errc::no_answer);
    CHECK(x.protocol.status().watches == 0);
}

TEST_CASE("A stream must deliver the change that an audit has found") {
    const auto [count, has_put, has_changed] = GENERATE(table<int, bool, bool>({
        {2, false, false},
        {1, false, true},
        {2, true, true},
    }));
    const bool is_alive = GENERATE(false, true);
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    x.pass(15s);
    x.tell(x.sent_one("/v3/kv/range"), done);
    x.tell(x.sent_one("/v3/kv/txn"), counted(!has_put, 2, count));
    CHECK(x.answer_to(1) == reply{.revision = 4, .may_lag = true});
    x.poll(2, 4);
    if (is_alive) x.tell_change(watch, 5);
    x.pass(2s);
    const bool is_broken = has_changed && !is_alive;
    CHECK(x.protocol.status().watches == (is_broken ? 0 : 1));
    if (is_broken) CHECK(x.answer_to(2).error == store_errc::no_answer);
    if (has_changed || is_alive) return;
    // The audit has shown that nothing lags, so a watch that still awaits a removal may report a restore.
    x.pass(13s);
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answer_to(2) == reply{.revision = 4});
}

TEST_CASE("An audit reads an old revision once after each change, and gets over its compaction") {
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    const auto audit = [&x](std::uint64_t after, const std::string& response) {
        x.poll(2, after);
        x.pass(15s);
        x.tell(x.sent_one("/v3/kv/range"), R"({"header":{"revision":"8"}})");
        const auto sent = x.sent_one("/v3/kv/txn");
        x.poll(3, after);
        x.tell(sent, response);
        for (const auto& a : x.answers()) CHECK(a.text.error == store_errc::none);
        return sent.text;
    };
    CHECK(audit(4, counted(true, 0, 0)).contains(R"("revision":"4")"));
    CHECK_FALSE(audit(4, counted(true, 0, 0)).contains(R"("revision")"));
    x.tell_change(watch, 5);
    CHECK(audit(5, R"({"error":"etcdserver: mvcc: required revision has been compacted"})")
              .contains(R"("revision":"5")"));
    const auto reopening = x.sent();
    REQUIRE(reopening.size() == 2);
    CHECK(reopening[0].what == http_kind::close);
    CHECK(reopening[1].text.contains(R"("start_revision":"5")"));
}

TEST_CASE("Audits spare a store that is unchanged, a large range and a slow server") {
    exchange x;
    x.poll(1, 4);
    (void)x.sent_one("/v3/watch");
    // Returns the number of audits in ten polls. Without a count, each one times out.
    const auto count_audits = [&x](int writes_per_poll, const std::string& count) {
        int audits = 0;
        for (int i = 0; i < 10; ++i) {
            const std::string header =
                R"({"header":{"revision":")" + std::to_string(7 + i * writes_per_poll) + "\"}";
            const std::string range = R"({"response_range":{"count":")" + count + "\"}}";
            x.pass(15s);
            x.tell(x.sent().back(), header + '}');
            CHECK(x.answer_to(1).error == store_errc::none);
            x.poll(1, 4);
            for (const http_message& audit : x.sent()) {
                ++audits;
                if (count.empty())
                    x.pass(2s);
                else
                    x.tell(audit, header + R"(,"succeeded":true,"responses":[)" + range + ',' +
                                      range + "]}");
            }
        }
        return audits;
    };
    SECTION("a busy store") { CHECK(count_audits(1, "10000") == 10); }
    SECTION("an unchanged store") { CHECK(count_audits(0, "10000") == 1); }
    SECTION("100,000 keys take a pause of 100 s") { CHECK(count_audits(1, "100000") == 2); }
    SECTION("timeouts take pauses of 10, 40 and 160 s") { CHECK(count_audits(1, "") == 3); }
    CHECK(x.protocol.status().watches == 1);
}

TEST_CASE("An audit has no more reads than a transaction may") {
    exchange x({.max_watches = 1});
    for (std::uint64_t i = 1; i <= 100; ++i) x.poll(i, 4, "a", std::to_string(i));
    x.pass(1s);
    (void)x.sent();
    x.pass(14s);
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answers().size() == 100);
    for (const std::size_t ranges : {64U, 36U}) {
        const auto audit = x.sent_one("/v3/kv/txn");
        CHECK(adapt::detail::parse_json(audit.text).at("success").size() == 2 * ranges);
        x.tell(audit, done);
    }
}

TEST_CASE("An audit that finds a change breaks its own stream alone") {
    exchange x;
    x.poll(1, 4, "a", "changed");
    x.poll(2, 4, "a", "same");
    CHECK(x.sent().size() == 2);
    x.pass(15s);
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answers().size() == 2);
    x.poll(3, 4, "a", "changed");
    x.poll(4, 4, "a", "same");
    x.tell(x.sent_one("/v3/kv/txn"), counted(false, 1, 1));
    x.tell(x.sent_one("/v3/kv/txn"), counted(true, 1, 1));
    x.pass(2s);
    CHECK(x.answer_to(3).error == store_errc::no_answer);
    CHECK(x.protocol.status().watches == 1);
}

TEST_CASE("A line during an audit proves its stream, and the change is audited again") {
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    x.pass(15s);
    x.tell(x.sent_one("/v3/kv/range"), done);
    x.tell_change(watch, 5);
    x.tell(x.sent_one("/v3/kv/txn"), counted(false, 1, 1));
    x.poll(2, 5);
    x.pass(15s);
    CHECK(x.protocol.status().watches == 1);
    x.tell(x.sent_one("/v3/kv/range"), done);
    (void)x.sent_one("/v3/kv/txn");
}

TEST_CASE("A watch starts at the revision that it has seen, and does not repeat it") {
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    CHECK(watch.text.contains(R"("start_revision":"4")"));
    x.tell_change(watch, 4);
    CHECK(x.answers().empty());
    x.tell_change(watch, 5);
    CHECK(x.answer_to(1).keys.size() == 1);
    // The start 0 would skip all changes so far.
    x.poll(2, 0, "a", "other");
    CHECK(x.sent_one("/v3/watch").text.contains(R"("start_revision":"1")"));
}

TEST_CASE("A watch does not ask again for a revision that was too long for a line") {
    exchange x;
    x.poll(1, 4);
    x.tell(x.sent_one("/v3/watch"), "", http_kind::too_long);
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answer_to(1).is_whole);
    x.poll(2, 7);
    CHECK(x.sent_one("/v3/watch").text.contains(R"("start_revision":"8")"));
}

TEST_CASE("A free lock takes one look, and a queue takes a plain range besides") {
    exchange x;
    const request look{.what = request::preceding, .revision = 7, .keys = {.key = "a/~1.1"}};
    x.ask(1, look);
    x.tell(x.sent_one("/v3/kv/txn"), counted(true, 1, 1));
    CHECK(x.answer_to(1) == reply{.revision = 7});
    x.ask(2, look);
    x.tell(x.sent_one("/v3/kv/txn"), counted(true, 1, 2));
    x.tell(x.sent_one("/v3/kv/range"), R"({"header":{"revision":"8"},"kvs":[{"key":"YS9+"}]})");
    CHECK(x.answer_to(2) == reply{.revision = 8, .keys = {{.key = "a/~"}}});
    x.ask(3, look);
    x.tell(x.sent_one("/v3/kv/txn"), counted(true, 1, 2));
    x.tell(x.sent_one("/v3/kv/range"), "", http_kind::lost);
    CHECK(x.answer_to(3).error == store_errc::no_answer);
}

TEST_CASE("A stream without progress notifications is broken") {
    exchange x({.poll_time = 24h});
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    x.pass(22min);
    x.tell(watch, R"({"result":{"header":{"revision":"9"}}})", http_kind::line);
    CHECK(x.protocol.next_deadline() == x.now + 25min);
    x.pass(25min);
    CHECK(x.answer_to(1).error == store_errc::no_answer);
}

TEST_CASE("A failover fails the polls at a silent server, and no other request") {
    exchange x;
    x.ask(1, {.what = request::list, .keys = {.key = "a"}});
    x.tell(x.sent_one("/v3/kv/range"), done);
    x.ask(2, {.what = request::list, .keys = {.key = "b"}});
    const auto in_flight = x.sent_one("/v3/kv/range");
    x.poll(3, 4, "a", "busy");
    x.tell_change(x.sent_one("/v3/watch"), 5);
    CHECK(x.answers().size() == 2);
    x.poll(4, 4);
    x.poll(5, 4, "b", "elsewhere");
    x.protocol.fail_over("a", x.now, x.out);
    CHECK(x.answers().empty());  // The server has just responded.
    x.pass(1s);
    x.protocol.fail_over("a", x.now, x.out);
    CHECK(x.answer_to(4).error == store_errc::no_answer);
    CHECK(x.protocol.status().watches == 1);
    x.poll(6, 5, "a", "busy");
    x.tell(in_flight, done);
    CHECK(x.answer_to(2).revision == 7);
}

TEST_CASE("A watch that nobody polls is closed") {
    exchange x;
    x.poll(1, 4);
    const auto watch = x.sent_one("/v3/watch");
    x.tell_change(watch, 5);
    x.pass(4s);
    CHECK(x.sent().empty());
    x.pass(1s);
    CHECK(x.sent_one("").what == http_kind::close);
    CHECK(x.protocol.next_deadline() == std::nullopt);
}

TEST_CASE("All requests wait for one token, and for a new one when it is too old") {
    exchange x({.user = "u", .password = "p"});
    x.ask(1, {.what = request::list, .keys = {.key = "a"}});
    x.poll(2, 4);
    x.tell(x.sent_one("/v3/auth/authenticate"), R"({"token":"first"})");
    auto all = x.sent();
    REQUIRE(all.size() == 2);
    for (const auto& m : all) CHECK(m.headers.back().second == "first");
    x.tell(all[0], old_token);
    const auto login = x.sent_one("/v3/auth/authenticate");
    for (const auto& header : login.headers) CHECK(header.first != "Authorization");
    x.tell(
        all[1],
        R"({"result":{"created":true,"canceled":true,"cancel_reason":"etcdserver: invalid auth token"}})",
        http_kind::line);
    CHECK(x.sent_one("").what == http_kind::close);
    x.tell(login, R"({"token":"second"})");
    all = x.sent();
    REQUIRE(all.size() == 2);
    for (const auto& m : all) CHECK(m.headers.back().second == "second");
    CHECK(x.answers().empty());
    // Once is enough.
    x.tell(all[0], old_token);
    CHECK(x.answer_to(1).error == store_errc::denied);
}

TEST_CASE("Without a token nothing is asked") {
    exchange x({.user = "u", .password = "wrong"});
    const auto try_with = [&x](const std::string& text, http_kind what) {
        x.ask(1, {.what = request::list, .keys = {.key = "a"}});
        x.tell(x.sent_one("/v3/auth/authenticate"), text, what);
        return x.answer_to(1).error;
    };
    CHECK(try_with(R"({"error":"etcdserver: authentication failed, invalid user ID or password"})",
                   http_kind::answer) == store_errc::denied);
    CHECK(try_with("", http_kind::lost) == store_errc::unavailable);
    CHECK(try_with("{}", http_kind::answer) == store_errc::unavailable);
}

TEST_CASE("An etcd that has no users yet may get some") {
    exchange x({.user = "u", .password = "p"});
    x.ask(1, {.what = request::list, .keys = {.key = "a"}});
    x.tell(x.sent_one("/v3/auth/authenticate"),
           R"({"error":"etcdserver: authentication is not enabled"})");
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answer_to(1).revision == 7);
    x.ask(2, {.what = request::list, .keys = {.key = "a"}});
    x.tell(x.sent_one("/v3/kv/range"), R"({"error":"etcdserver: user name is empty"})");
    x.tell(x.sent_one("/v3/auth/authenticate"), R"({"token":"first"})");
    x.tell(x.sent_one("/v3/kv/range"), done);
    CHECK(x.answer_to(2).revision == 7);
}
