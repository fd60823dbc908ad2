// SPDX-License-Identifier: BSL-1.0
//
// Questions to a store as requests to etcd, and what its answers say. The answers were taken from etcd 3.4.23.
#include <coterie/adapt/etcd_requests.hpp>

#include <chrono>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

#include "support/catch.hpp"

using namespace coterie;
using coordination::key_value;
using coordination::reply;
using coordination::request;
using coordination::store_errc;

namespace {

const std::string header =
    R"({"header":{"cluster_id":"15118","member_id":"13668","revision":"7","raft_term":"2"})";

bool is_call(const adapt::etcd_call& call, std::string_view path, std::string_view text) {
    INFO(call.path << ' ' << call.text);
    return call.path == path && nlohmann::json::parse(call.text) == nlohmann::json::parse(text);
}
reply to(const request& q, const std::string& rest) {
    return adapt::etcd_reply_to(q, header + rest + '}');
}
std::string error(std::string_view what, int code) {
    const std::string text(what);
    return R"({"error":")" + text + R"(","message":")" + text + R"(","code":)" +
           std::to_string(code) + '}';
}

}  // namespace

TEST_CASE("A lease is granted for whole seconds") {
    const request q{.what = request::grant, .lease = 77, .ttl = std::chrono::milliseconds(1200)};
    CHECK(is_call(adapt::etcd_call_for(q), "/v3/lease/grant", R"({"ID":"77","TTL":"2"})"));
    auto endless = q;
    endless.ttl = coterie::no_limit;
    CHECK(is_call(adapt::etcd_call_for(endless), "/v3/lease/grant",
                  R"({"ID":"77","TTL":"9000000000"})"));
    CHECK(to(q, R"(,"ID":"77","TTL":"3")") ==
          reply{.revision = 7, .lease = 77, .ttl = std::chrono::seconds(3)});
    CHECK(adapt::etcd_reply_to(q, error("etcdserver: lease already exists", 9)).error ==
          store_errc::refused);
}

TEST_CASE("A renewal of a lease that has ended is answered without a time") {
    const request q{.what = request::renew, .lease = 77};
    CHECK(is_call(adapt::etcd_call_for(q), "/v3/lease/keepalive", R"({"ID":"77"})"));
    const std::string result = R"({"result":)" + header + R"(,"ID":"77")";
    CHECK(adapt::etcd_reply_to(q, result + R"(,"TTL":"2"}})"
                                           "\n") ==
          reply{.revision = 7, .lease = 77, .ttl = std::chrono::seconds(2)});
    CHECK(adapt::etcd_reply_to(q, result + "}}\n").error == store_errc::no_lease);
    CHECK(adapt::etcd_reply_to(
              q, R"({"error":{"grpc_code":14,"http_code":503,"message":"etcdserver: no leader"}})")
              .error == store_errc::unavailable);
}

TEST_CASE("A lease is revoked") {
    const request q{.what = request::revoke, .lease = 77};
    CHECK(is_call(adapt::etcd_call_for(q), "/v3/lease/revoke", R"({"ID":"77"})"));
    CHECK(to(q, "") == reply{.revision = 7});
    CHECK(adapt::etcd_reply_to(q, error("etcdserver: requested lease not found", 5)).error ==
          store_errc::no_lease);
}

TEST_CASE("A transaction that is refused tells of all keys that it depends on") {
    const request q{
        .what = request::commit,
        .changes = {.when = {{.key = "a", .modified = 3}, coordination::absent("b")},
                    .then = {coordination::put("a", "1", 77), coordination::erase("b")}}};
    CHECK(is_call(adapt::etcd_call_for(q), "/v3/kv/txn", R"({
        "compare":[{"key":"YQ==","target":"MOD","result":"EQUAL","mod_revision":"3"},
                   {"key":"Yg==","target":"MOD","result":"EQUAL","mod_revision":"0"}],
        "success":[{"request_put":{"key":"YQ==","value":"MQ==","lease":"77"}},
                   {"request_delete_range":{"key":"Yg=="}}],
        "failure":[{"request_range":{"key":"YQ=="}},{"request_range":{"key":"Yg=="}}]})"));
    CHECK(
        to(q, R"(,"succeeded":true,"responses":[{"response_put":{"header":{"revision":"7"}}}])") ==
        reply{.revision = 7});
    const reply refused =
        to(q, R"(,"responses":[{"response_range":{"header":{"revision":"7"},"kvs":[
        {"key":"YQ==","create_revision":"2","mod_revision":"5","version":"2","value":"MQ==","lease":"77"}],"count":"1"}},
        {"response_range":{"header":{"revision":"7"}}}])");
    CHECK(refused.error == store_errc::refused);
    REQUIRE(refused.keys.size() == 2);
    CHECK(refused.keys[0] ==
          key_value{.key = "a", .value = "1", .created = 2, .modified = 5, .lease = 77});
    CHECK(refused.keys[1] == key_value{.key = "b"});
    CHECK(to(q, R"(,"responses":[{"response_range":{}}])").error == store_errc::no_answer);
    CHECK(to(q, "").error == store_errc::no_answer);
}

TEST_CASE("Ranges of keys end where no key begins alike") {
    const auto call = [](const char* key, bool is_prefix) {
        return adapt::etcd_call_for(
            {.what = request::list, .keys = {.key = key, .is_prefix = is_prefix}});
    };
    CHECK(is_call(call("a", false), "/v3/kv/range", R"({"key":"YQ=="})"));
    CHECK(is_call(call("a/", true), "/v3/kv/range", R"({"key":"YS8=","range_end":"YTA="})"));
    CHECK(is_call(call("a\xff", true), "/v3/kv/range", R"({"key":"Yf8=","range_end":"Yg=="})"));
    CHECK(is_call(call("", true), "/v3/kv/range", R"({"key":"AA==","range_end":"AA=="})"));
    CHECK(is_call(call("\xff", true), "/v3/kv/range", R"({"key":"/w==","range_end":"AA=="})"));
}

TEST_CASE("A list has the keys that etcd has, and none is an answer as well") {
    const request q{.what = request::list, .keys = coordination::all_below("a")};
    CHECK(to(q, "") == reply{.revision = 7});
    CHECK(
        to(q,
           R"(,"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1"}],"count":"1")") ==
        reply{.revision = 7, .keys = {{.key = "a", .created = 2, .modified = 2}}});
    CHECK(to({.what = request::poll, .keys = q.keys}, "").is_whole);
}

TEST_CASE("A place in a queue is compared with its own queue alone") {
    const request q{.what = request::preceding, .revision = 9, .keys = {.key = "a/b/~4.1"}};
    // "a/b/~", up to "a/b/\x7f"
    CHECK(is_call(adapt::etcd_call_for(q), "/v3/kv/range",
                  R"({"key":"YS9iL34=","range_end":"YS9iL38=",
        "max_create_revision":"8","sort_target":"CREATE","sort_order":"DESCEND","limit":"1"})"));
}

TEST_CASE("Only what was surely not done is said not to be done") {
    const auto [text, expected] = GENERATE(table<const char*, store_errc>({
        {"etcdserver: no leader", store_errc::unavailable},
        {"etcdserver: too many requests", store_errc::unavailable},
        {"etcdserver: request timed out", store_errc::no_answer},
        {"etcdserver: request timed out, possibly due to previous leader failure",
         store_errc::no_answer},
        {"etcdserver: server stopped", store_errc::no_answer},
        {"etcdserver: leader changed", store_errc::no_answer},
        {"transport is closing", store_errc::no_answer},
        {"etcdserver: permission denied", store_errc::denied},
        {"etcdserver: authentication failed, invalid user ID or password", store_errc::denied},
        {"etcdserver: duplicate key given in txn request", store_errc::invalid},
        {"etcdserver: key is not provided", store_errc::invalid},
        {"etcdserver: too many operations in txn request", store_errc::too_large},
        {"etcdserver: request is too large", store_errc::too_large},
        {"etcdserver: mvcc: database space exceeded", store_errc::too_large},
    }));
    CAPTURE(text);
    CHECK(adapt::etcd_reply_to({.what = request::commit}, error(text, 14)).error == expected);
}

TEST_CASE("An error is known by its code, in the shapes of etcd 3.4, 3.5 and 3.6") {
    const auto [code, name, expected] = GENERATE(table<std::string, std::string, store_errc>({
        {"2", "Unknown", store_errc::no_answer},
        {"3", "InvalidArgument", store_errc::invalid},
        {"4", "DeadlineExceeded", store_errc::no_answer},
        {"5", "NotFound", store_errc::misconfigured},
        {"7", "PermissionDenied", store_errc::denied},
        {"8", "ResourceExhausted", store_errc::too_large},
        {"9", "FailedPrecondition", store_errc::unavailable},
        {"14", "Unavailable", store_errc::no_answer},
        {"15", "DataLoss", store_errc::denied},
        {"16", "Unauthenticated", store_errc::denied},
    }));
    const std::string why =
        "open /data: permission denied";  // which is not what etcd says of a user
    const std::string fields = R"(code":)" + code + R"(,"message":")" + why + "\"}";
    for (const std::string& text :
         {error(why, std::stoi(code)), "{\"" + fields, R"({"error":{"grpc_)" + fields + '}',
          R"({"error":{")" + fields + '}'}) {
        CAPTURE(text);
        CHECK(adapt::etcd_reply_to({.what = request::commit}, text) ==
              reply{.error = expected, .reason = why});
        CHECK(adapt::etcd_news_of(text).error == expected);
        CHECK(adapt::etcd_wants_login(text) == (code == "16"));
    }
    const auto cancelled =
        adapt::etcd_news_of(R"({"result":{"canceled":true,"cancel_reason":"rpc error: code = )" +
                            name + " desc = " + why + "\"}}");
    CHECK(cancelled.error == expected);
    CHECK(cancelled.reason == why);
    CHECK_FALSE(
        adapt::etcd_wants_login(header + R"(,"kvs":[{"key":"etcdserver: invalid auth token"}]})"));
}

TEST_CASE("A watch begins after a revision") {
    CHECK(is_call(
        adapt::etcd_watch_for({.key = "a"}, 6), "/v3/watch",
        R"({"create_request":{"key":"YQ==","start_revision":"7","progress_notify":true}})"));
}

TEST_CASE("Lines of a watch tell of changes, of progress, and of its end") {
    const auto news = [](const std::string& rest) {
        return adapt::etcd_news_of(R"({"result":)" + header + rest + "}}");
    };
    // There may still be changes before this revision.
    CHECK(news(R"(,"created":true)").revision == 0);
    CHECK(news("").revision == 7);
    const auto changes = news(R"(,"events":[
        {"kv":{"key":"YQ==","create_revision":"2","mod_revision":"5","version":"2","value":"MQ=="}},
        {"type":"DELETE","kv":{"key":"Yg==","mod_revision":"6"}}])");
    CHECK(changes.revision == 6);
    REQUIRE(changes.keys.size() == 2);
    CHECK(changes.keys[0] == key_value{.key = "a", .value = "1", .created = 2, .modified = 5});
    CHECK(changes.keys[1] == key_value{.key = "b", .modified = 6});
    CHECK(news(R"(,"canceled":true,"compact_revision":"3")").is_forgotten);
    const auto denied = news(
        R"(,"created":true,"canceled":true,"cancel_reason":"rpc error: code = PermissionDenied desc = etcdserver: permission denied")");
    CHECK(denied.error == store_errc::denied);
    CHECK(adapt::etcd_news_of("{}").error == store_errc::no_answer);
}

TEST_CASE("A token is had for a password") {
    CHECK(is_call(adapt::etcd_login_for("a\"b", "\xff"), "/v3/auth/authenticate",
                  "{\"name\":\"a\\\"b\",\"password\":\"\xef\xbf\xbd\"}"));
    CHECK(adapt::etcd_token_of(header + R"(,"token":"abc.7"})") == "abc.7");
    CHECK(adapt::etcd_token_of(header + "}") == std::nullopt);
    CHECK(adapt::etcd_wants_login(error("etcdserver: invalid auth token", 16)));
    CHECK_FALSE(adapt::etcd_wants_login(error("etcdserver: permission denied", 7)));
}

TEST_CASE("An answer that ends early is no answer") {
    const request q{.what = request::commit, .changes = {.when = {coordination::absent("a")}}};
    const std::string whole =
        header + R"(,"responses":[{"response_range":{"header":{"revision":"7"},"kvs":[
        {"key":"YQ==","create_revision":"2","mod_revision":"5","value":"MQ=="}],"count":"1"}}]})";
    REQUIRE(adapt::etcd_reply_to(q, whole).error == store_errc::refused);
    for (std::size_t size = 0; size < whole.size(); ++size) {
        CAPTURE(size);
        CHECK(adapt::etcd_reply_to(q, whole.substr(0, size)).error == store_errc::no_answer);
    }
}

TEST_CASE("Answers of other types do no harm") {
    for (
        const char* text :
        {"null", "7", "[]", "\"a\"", R"({"header":7})", R"({"header":{"revision":-7}})",
         R"({"error":7})", R"({"header":{"revision":"99999999999999999999999"}})",
         R"({"header":{"revision":1e300}})",
         R"({"header":{"revision":"7"},"kvs":7,"responses":{},"TTL":[],"succeeded":"true"})",
         R"({"header":{"revision":"7"},"kvs":[7,null,{"key":7},{"key":"*"}],"responses":[7],"TTL":"-1"})",
         R"({"result":{"events":[7,{"kv":[]}],"canceled":7}})"}) {
        CAPTURE(text);
        for (auto what = request::grant; what < request::expire;
             what = static_cast<request::kind>(static_cast<int>(what) + 1)) {
            const request q{.what = what, .changes = {.when = {coordination::absent("a")}}};
            const reply r = adapt::etcd_reply_to(q, text);
            for (const key_value& k : r.keys) CHECK(k.created == 0);
        }
        for (const key_value& k : adapt::etcd_news_of(text).keys) CHECK(k.modified == 0);
    }
    CHECK(adapt::etcd_reply_to({.what = request::list}, std::string(10'000'000, '[')).error ==
          store_errc::no_answer);
}
