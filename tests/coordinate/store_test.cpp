// SPDX-License-Identifier: BSL-1.0

#include <map>
#include <string>

#include "coordinate/store.hpp"
#include "support/catch.hpp"

using coordinate::read_store_arguments;
using coordinate::store_arguments;

namespace {

std::string error_of(const store_arguments& a) {
    const auto read = read_store_arguments(a);
    return read.has_value() ? "" : read.error();
}

/// Returns the store as errors name it, or the error.
std::string text_of(const store_arguments& a) {
    const auto read = read_store_arguments(a);
    return read.has_value() ? read->text() : read.error();
}

/// Returns "user password", or the error.
std::string login_of(const store_arguments& a) {
    const auto read = read_store_arguments(a);
    return read.has_value() ? read->user + ' ' + read->password : read.error();
}

using variables = std::map<std::string, std::string>;

}  // namespace

TEST_CASE("The command line names one store") {
    const auto etcd =
        read_store_arguments({.etcd = {"10.0.0.1:2379", "[::1]:2379", "https://db:2379"}});
    REQUIRE(etcd.has_value());
    CHECK(etcd->kind == "etcd");
    CHECK(etcd->text() == "--etcd 10.0.0.1:2379,[::1]:2379,https://db:2379");

    CHECK(error_of({}) == "expected a store: --etcd, --zookeeper or --raft HOST:PORT,...");
    CHECK(error_of({.etcd = {"a:1"}, .raft = {"b:1"}}) ==
          "--raft: expected one store, not --etcd too");
    for (const char* bad : {"", ",", "db", "db:", ":1", "db:0", "db:65536", "db:1x", "unix://db:1",
                            "http://db:1/v3", "::1:1"})
        CHECK(error_of({.etcd = {bad}}).starts_with("--etcd " + std::string(bad) + ": expected"));
}

TEST_CASE("Secrets go with the store that asks for them") {
    CHECK(error_of({.etcd = {"a:1"}, .user = "root"}) == "--user: requires --password");
    CHECK(error_of({.etcd = {"a:1"}, .password_file = "p"}) == "--password: requires --user");
    CHECK(error_of({.etcd = {"a:1"}, .key_file = "k"}) == "--key k: requires --cert");
    CHECK(error_of({.zookeeper = {"a:1"}, .key_file = "k"}) ==
          "--key k: requires --etcd or --raft");
    CHECK(error_of({.zookeeper = {"a:1"}, .cacert_file = "c"}) ==
          "--cacert c: requires --etcd or --raft");
    CHECK(error_of({.raft = {"a:1"}, .cacert_file = "c"}) ==
          "--raft: expected all of --cacert, --cert and --key for TLS");
    CHECK(error_of({.etcd = {"a:1"}, .locks = "kazoo"}) == "--locks kazoo: requires --zookeeper");
    CHECK(error_of({.raft = {"a:1"}, .key_file = "/no/such"}) ==
          "--key /no/such: expected a file that can be read");
}

TEST_CASE("Servers are written as for etcdctl and zkCli") {
    CHECK(text_of({.etcd = {"http://a:1/, https://[::1]:2/,", "b:3"}}) ==
          "--etcd http://a:1,https://[::1]:2,b:3");
    CHECK(text_of({.etcd = {"http://10.0.0.010:1/"}}).ends_with("without leading zeros"));
    CHECK(text_of({.zookeeper = {"a,[::1],b:1/app/x/"}}) ==
          "--zookeeper a:2181,[::1]:2181,b:1/app/x");
    CHECK(text_of({.zookeeper = {"a:1/"}}) == "--zookeeper a:1");
    for (const char* bad : {"a:1/app,b:1/app", "a:1/app//x", "a:1/..", "/app", "zk://a:1"})
        CHECK(error_of({.zookeeper = {bad}})
                  .starts_with("--zookeeper " + std::string(bad) + ": expected"));
    CHECK(error_of({.raft = {"http://a:1"}}).starts_with("--raft http://a:1: expected HOST:PORT"));
}

TEST_CASE("Options win over COORDINATE_ variables, and those over the variables of etcdctl") {
    variables set{{"ETCDCTL_ENDPOINTS", "http://a:1,http://b:1"}, {"COORDINATE_MARKS", "app/own"}};
    CHECK(text_of({.environment = set}) == "--etcd http://a:1,http://b:1");
    CHECK(read_store_arguments({.environment = set})->marks == "app/own/");
    CHECK(read_store_arguments({.marks = "m/", .environment = set})->marks == "m/");
    set["COORDINATE_RAFT"] = "c:1";
    CHECK(text_of({.environment = set}) == "--raft c:1");
    CHECK(text_of({.etcd = {"d:1"}, .environment = set}) == "--etcd d:1");
    CHECK(error_of({.environment = {{"ETCDCTL_ENDPOINTS", "a"}}})
              .starts_with("ETCDCTL_ENDPOINTS a: expected"));
}

TEST_CASE("The variables of etcdctl do not reach another store") {
    const variables set{
        {"ETCDCTL_ENDPOINTS", "?"},     {"ETCDCTL_USER", "root:secret"},
        {"ETCDCTL_CACERT", "/no/such"}, {"ETCDCTL_KEY", "/no/such"},
        {"ETCDCTL_PASSWORD", "secret"}, {"ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "true"}};
    CHECK(login_of({.zookeeper = {"a:1"}, .environment = set}) == " ");
    CHECK(login_of({.raft = {"a:1"}, .environment = set}) == " ");
    CHECK(login_of({.zookeeper = {"a:1"}, .user = "me", .environment = set}) ==
          "--user: requires --password");
}

TEST_CASE("A user is written as for etcdctl") {
    const auto login = [](const char* user, const variables& set) {
        return login_of({.etcd = {"a:1"}, .user = user, .environment = set});
    };
    CHECK(login("", {{"ETCDCTL_USER", "me:a:b"}}) == "me a:b");
    CHECK(login("", {{"ETCDCTL_USER", "m:e"}, {"ETCDCTL_PASSWORD", "b"}}) == "m:e b");
    CHECK(login("me", {{"ETCDCTL_PASSWORD", "b"}}) == "me b");
    CHECK(login("me", {{"ETCDCTL_USER", "root:a"}, {"ETCDCTL_PASSWORD", "b"}}) == "me b");
    CHECK(login("", {{"ETCDCTL_PASSWORD", "b"}}) == " ");
    CHECK(login("", {{"ETCDCTL_USER", "me"}}) == "ETCDCTL_USER: requires ETCDCTL_PASSWORD");
}

TEST_CASE("A password in --user is refused, with the other ways to give it") {
    CHECK(error_of({.etcd = {"a:1"}, .user = "me:a"})
              .ends_with("--password FILE or ETCDCTL_PASSWORD"));
    CHECK(error_of({.zookeeper = {"a:1"}, .user = "me:a"}).ends_with("--password FILE"));
    CHECK_FALSE(error_of({.etcd = {"a:1"}, .user = "me", .password_file = "a"}).contains("--user"));
}

TEST_CASE("No error repeats a password") {
    for (const store_arguments& a :
         {store_arguments{.raft = {"a:1"}, .user = "me:secret"},
          {.etcd = {"a:1"}, .user = "me:secret"},
          {.etcd = {"a:1"}, .user = "me:secret", .password_file = "/p"},
          {.etcd = {"a:1"}, .environment = {{"ETCDCTL_USER", ":secret"}}},
          {.etcd = {"a:1"}, .user = "me", .password_file = "secret"},
          {.etcd = {"https://me:secret@a:1"}},
          {.zookeeper = {"me:secret@a:1"}}}) {
        CHECK(error_of(a).contains("expected"));
        CHECK_FALSE(error_of(a).contains("secret"));
    }
    CHECK(error_of({.etcd = {"a:1"}, .user = "me", .password_file = "/no/such"}) ==
          "--password /no/such: expected a file that can be read");
}

TEST_CASE("TLS is never weaker than it was asked for") {
    const variables secure{{"ETCDCTL_INSECURE_TRANSPORT", "false"}};
    CHECK(text_of({.etcd = {"a:1"}, .environment = secure}) == "--etcd https://a:1");
    CHECK(text_of({.etcd = {"a:1", "http://b:1"}, .environment = secure})
              .starts_with("http://b:1: expected https://"));
    CHECK(error_of({.etcd = {"a:1"}, .skips_verification = true}).contains("always verified"));
    const auto skipping = [](const char* value) {
        return error_of({.etcd = {"https://a:1"},
                         .environment = {{"ETCDCTL_INSECURE_SKIP_TLS_VERIFY", value}}});
    };
    CHECK(skipping("true").contains("always verified"));
    CHECK(skipping("yes").ends_with("expected true or false"));
    CHECK(skipping("false").empty());

    const variables missing{{"ETCDCTL_CACERT", "/no/such"}};
    CHECK(error_of({.etcd = {"a:1"}, .environment = missing}) ==
          "ETCDCTL_CACERT /no/such: expected a file that can be read");
    // Unlike with etcdctl, http:// overrides no variable, since the password would leave as plain text.
    CHECK(error_of({.etcd = {"http://a:1"}, .environment = missing}).starts_with("ETCDCTL_CACERT"));
    CHECK(
        error_of({.etcd = {"http://a:1"}, .environment = {{"ETCDCTL_INSECURE_TRANSPORT", "false"}}})
            .starts_with("http://a:1: expected https://"));
}
