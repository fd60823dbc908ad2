// SPDX-License-Identifier: BSL-1.0

// Which chains of certificates are accepted, from peers and at a renewal. The handshakes run in memory.

#include <chrono>
#include <cstddef>
#include <fstream>
#include <ios>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/tls/certificate_watch.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/tls.hpp>
#include <coterie/core/clock.hpp>

#include "adapt/certificate_authority.hpp"
#include "support/catch.hpp"

using namespace coterie;
using adapt::tls_context;
using adapt::tls_options;
using adapt::detail::tls_provider;
using adapt::detail::tls_role;
using adapt::detail::tls_stream;
using test::certificate_authority;

namespace {

tls_options trusting(tls_options files, std::string authorities) {
    files.authorities = std::move(authorities);
    return files;
}

void shake_hands(tls_stream& client, tls_stream& server) {
    const auto pass = [](tls_stream& from, tls_stream& to) {
        std::vector<std::byte> wire;
        from.write({}, wire);
        if (!wire.empty()) to.receive(wire);
    };
    pass(client, server);
    pass(server, client);
    pass(client, server);
}

/// Returns why the holder of `ours` does not take the holder of `theirs` for a node, or "admitted".
std::string verdict_on(const tls_options& ours, const tls_options& theirs,
                       const std::string& node) {
    const auto server = adapt::detail::begin_tls(tls_context::load(ours).value(), tls_role::server);
    const auto client = adapt::detail::begin_tls(tls_context::load(theirs).value(),
                                                 tls_role::node_client, "127.0.0.1:1");
    shake_hands(*client, *server);
    if (server->failure() != nullptr) return server->failure();
    REQUIRE(server->is_established());
    const char* const why = server->refuses_node(node);
    return why == nullptr ? "admitted" : why;
}

/// Returns why a reload is refused, or "taken".
std::string verdict_on_reload(tls_context& tls) {
    const auto reloaded = tls.reload();
    return reloaded.has_value() ? "taken" : reloaded.error().detail;
}

}  // namespace

// The rows follow RFC 5280, section 4.2.1.10.
TEST_CASE("a CA names a node through the CN only within its name constraints") {
    struct row {
        std::string constraints;
        std::string node;
        bool is_permitted;
    };
    const std::vector<row> rows{
        {"permitted;DNS:.east.test", "a.east.test", true},
        {"permitted;DNS:east.test", "east.test", true},
        {"permitted;DNS:east.test", "a.b.EAST.test", true},
        {"permitted;DNS:north.test,permitted;DNS:east.test", "a.north.test", true},
        {"permitted;IP:127.0.0.0/255.0.0.0", "a", true},
        {"excluded;DNS:west.test", "a", true},
        {"permitted;DNS:.east.test", "a.west.test", false},
        {"permitted;DNS:.east.test", "east.test", false},
        {"permitted;DNS:east.test", "a.northeast.test", false},
        {"permitted;DNS:east.test", "a", false},
        {"excluded;DNS:west.test", "a.WEST.test", false},
        {"permitted;DNS:test,excluded;DNS:west.test", "a.west.test", false},
    };
    const std::string alternatives = GENERATE("IP:127.0.0.1", "DNS:x.east.test");
    certificate_authority root("root");
    const tls_options ours = root.issue({.name = "b"});
    for (const row& r : rows) {
        const certificate_authority site({.name = "site", .constraints = r.constraints}, &root);
        certificate_authority issuer({.name = "issuer"}, &site);
        const tls_options theirs = issuer.issue({.name = r.node, .alternatives = alternatives});
        const std::string verdict = verdict_on(ours, theirs, r.node);
        CAPTURE(r.constraints, r.node, alternatives, verdict);
        CHECK(verdict.contains(r.is_permitted ? "admitted" : "name constraints"));
        const auto own = tls_context::load(theirs).value();
        CHECK(tls_provider::of(*own).use_for_node(r.node).has_value() == r.is_permitted);
    }
}

TEST_CASE("a CA names a store's host through the CN only within its name constraints") {
    const std::string host = GENERATE("locks.east.test", "locks");
    certificate_authority root("root");
    certificate_authority east({.name = "east", .constraints = "permitted;DNS:.east.test"}, &root);
    const auto server = adapt::detail::begin_tls(
        tls_context::load(east.issue({.name = host})).value(), tls_role::server);
    const auto client =
        adapt::detail::begin_tls(tls_context::load(root.issue({.name = "job"})).value(),
                                 tls_role::store_client, host + ":1");
    shake_hands(*client, *server);
    CHECK(client->is_established() == (host == "locks.east.test"));
}

TEST_CASE("an intermediate CA is a trust anchor, which admits no sibling") {
    const bool has_chain = GENERATE(true, false);
    const certificate_authority company("company");
    certificate_authority cluster({.name = "cluster"}, &company);
    certificate_authority sibling({.name = "sibling"}, &company);
    const tls_options ours = trusting(cluster.issue({.name = "a"}), cluster.file());
    const auto verdict_on_node_of = [&](certificate_authority& issuer) {
        const tls_options theirs = issuer.issue({.name = "b", .has_chain = has_chain});
        return verdict_on(ours, trusting(theirs, cluster.file()), "b");
    };
    CHECK(verdict_on_node_of(cluster) == "admitted");
    CHECK(verdict_on_node_of(sibling).contains("unknown CA"));
}

TEST_CASE("a root's name constraints hold if its intermediate is among the authorities too") {
    certificate_authority root({.name = "root", .constraints = "permitted;DNS:east.test"}, nullptr);
    certificate_authority issuer({.name = "issuer"}, &root);
    const tls_options ours =
        trusting(issuer.issue({.name = "a.east.test"}), issuer.file_with(root));
    CHECK(verdict_on(ours, issuer.issue({.name = "b.east.test"}), "b.east.test") == "admitted");
    CHECK(verdict_on(ours, issuer.issue({.name = "b"}), "b").contains("name constraints"));
}

TEST_CASE("an old and a new CA of one name are both trusted, in either order") {
    certificate_authority first("ca");
    certificate_authority second("ca");
    certificate_authority impostor("ca");
    const std::string both =
        GENERATE(true, false) ? first.file_with(second) : second.file_with(first);
    const tls_options ours = trusting(first.issue({.name = "a"}), both);
    const auto verdict_on_node_of = [&](certificate_authority& issuer) {
        return verdict_on(ours, trusting(issuer.issue({.name = "b"}), both), "b");
    };
    CHECK(verdict_on_node_of(first) == "admitted");
    CHECK(verdict_on_node_of(second) == "admitted");
    CHECK(verdict_on_node_of(impostor).contains("unknown CA"));

    const auto tls = tls_context::load(ours).value();
    REQUIRE(tls_provider::of(*tls).use_for_node("a").has_value());
    test::renew(ours, second.issue({.name = "a"}));
    CHECK(verdict_on_reload(*tls) == "taken");
    test::replace_file(ours.authorities, second.file());
    CHECK(verdict_on_reload(*tls) == "taken");
}

TEST_CASE("a DNS name stands for a node only before the given domain") {
    certificate_authority root("root");
    tls_options ours = root.issue({.name = "b"});
    const auto verdict_on_name = [&](const std::string& name) {
        return verdict_on(ours, root.issue({.name = "pod", .alternatives = "DNS:" + name}), "a");
    };
    CHECK(verdict_on_name("a.kv.ns.svc").contains("node's name"));
    ours.domain = "kv.ns.svc";
    CHECK(verdict_on_name("a.kv.ns.svc") == "admitted");
    CHECK(verdict_on_name("a") == "admitted");
    for (const char* other : {"c.kv.ns.svc", "a.kv.other.svc", "a.c.kv.ns.svc", "*.kv.ns.svc",
                              "a.kv.ns.svc.evil", "kv.ns.svc"})
        CHECK(verdict_on_name(other).contains("node's name"));

    // The constraint applies to the name that the certificate has, and not to the short one.
    certificate_authority pods({.name = "pods", .constraints = "permitted;DNS:ns.svc"}, &root);
    CHECK(verdict_on(ours, pods.issue({.name = "a", .alternatives = "DNS:a.kv.ns.svc"}), "a") ==
          "admitted");
}

TEST_CASE("a node refuses a renewal that its peers would refuse, and keeps the old files") {
    certificate_authority root("root");
    certificate_authority issuer({.name = "issuer"}, &root);
    certificate_authority lapsed({.name = "lapsed", .last_day = -1}, &root);
    certificate_authority early({.name = "early", .first_day = 1}, &root);
    certificate_authority foreign("foreign");
    certificate_authority foreign_issuer({.name = "foreign issuer"}, &foreign);
    const std::string authorities = root.file_with(root);
    const tls_options files = trusting(issuer.issue({.name = "a"}), authorities);
    const auto tls = tls_context::load(files).value();
    REQUIRE(tls_provider::of(*tls).use_for_node("a").has_value());

    const std::vector<std::pair<tls_options, std::string>> rows{
        {issuer.issue({.name = "a", .has_chain = false}), "append any intermediate"},
        {foreign_issuer.issue({.name = "a"}), "none of the authorities"},
        {issuer.issue({.name = "a", .last_day = -1}), "it has expired"},
        {lapsed.issue({.name = "a"}), "a certificate of its chain has expired"},
        {early.issue({.name = "a"}), "not yet valid"},
        {issuer.issue({.name = "a", .usage = "serverAuth"}), "both serverAuth and clientAuth"},
    };
    for (const auto& [renewed, cause] : rows) {
        test::renew(files, renewed);
        CHECK(verdict_on_reload(*tls).contains(cause));
        CHECK(tls->find_problem().contains(cause));
        const auto server = adapt::detail::begin_tls(tls, tls_role::server);
        const auto client =
            adapt::detail::begin_tls(tls_context::load(root.issue({.name = "b"})).value(),
                                     tls_role::node_client, "127.0.0.1:1");
        shake_hands(*client, *server);
        CHECK(client->is_established());
    }
    test::renew(files, issuer.issue({.name = "a"}));
    CHECK(tls->find_problem().empty());

    test::replace_file(authorities, foreign.file());
    CHECK(verdict_on_reload(*tls).contains("none of the authorities"));
}

TEST_CASE("a store server renews with a CA that it does not trust for its clients") {
    certificate_authority root("root");
    certificate_authority upper({.name = "upper"}, &root);
    certificate_authority issuer({.name = "issuer"}, &upper);
    certificate_authority lapsed({.name = "lapsed", .last_day = -1}, &root);
    certificate_authority early({.name = "early", .first_day = 1}, &root);
    const certificate_authority clients("clients");
    const tls_options files = trusting(issuer.issue({.name = "s"}), root.file_with(clients));
    const auto tls = tls_context::load(files).value();
    tls_provider::of(*tls).use_as(tls_role::server);
    test::replace_file(files.authorities, clients.file());
    CHECK(verdict_on_reload(*tls) == "taken");
    CHECK(tls_context::load(files).has_value());
    const auto verdict_on_renewal = [&](const tls_options& renewed) {
        test::renew(files, renewed);
        return verdict_on_reload(*tls);
    };

    CHECK(verdict_on_renewal(issuer.issue({.name = "s", .has_chain = false})).contains("shorter"));
    const tls_options without_upper = issuer.issue({.name = "s", .has_chain = false});
    std::ofstream(without_upper.certificate, std::ios::app) << std::ifstream(issuer.file()).rdbuf();
    CHECK(verdict_on_renewal(without_upper).contains("shorter"));
    CHECK(verdict_on_renewal(lapsed.issue({.name = "s"})).contains("has expired"));
    CHECK(verdict_on_renewal(early.issue({.name = "s"})).contains("not yet valid"));
    CHECK(verdict_on_renewal(issuer.issue({.name = "s", .usage = "clientAuth"}))
              .contains("key usage"));
    CHECK(verdict_on_renewal(issuer.issue({.name = "s", .usage = "serverAuth"})) == "taken");
    CHECK(verdict_on_renewal(root.issue({.name = "s"})) == "taken");

    // A new root looks like a missing intermediate, and the replacement of a CA must work.
    certificate_authority successor("successor");
    CHECK(verdict_on_renewal(successor.issue({.name = "s"})) == "taken");
    CHECK(verdict_on_renewal(issuer.issue({.name = "s", .has_chain = false})) == "taken");
}

TEST_CASE(
    "the warning of expiry begins in the last tenth of a lifetime, and at most 30 days ahead") {
    const auto days_left = [](const tls_context& tls) {
        return std::chrono::round<std::chrono::hours>(tls.time_left()).count() / 24;
    };
    certificate_authority root({.name = "root", .first_day = -3'000, .last_day = 1'000}, nullptr);
    const auto load_for_days = [&root](long first, long last) {
        return tls_context::load(root.issue({.name = "a", .first_day = first, .last_day = last}))
            .value();
    };
    CHECK(load_for_days(-80, 10)->find_problem().empty());
    CHECK(load_for_days(-82, 8)->find_problem().starts_with("the certificate"));
    CHECK(load_for_days(-1'000, 31)->find_problem().empty());
    CHECK(load_for_days(-1'000, 29)->find_problem().contains("expires at"));
    CHECK(days_left(*load_for_days(-1, 90)) == 90);

    certificate_authority old({.name = "old", .first_day = -100, .last_day = 5}, &root);
    const auto below_old = tls_context::load(old.issue({.name = "a", .last_day = 90})).value();
    CHECK(days_left(*below_old) == 5);
    CHECK(below_old->find_problem().starts_with("a CA of the certificate"));

    certificate_authority lapsed({.name = "lapsed", .last_day = -1}, &root);
    const auto below_lapsed = tls_context::load(lapsed.issue({.name = "a"})).value();
    CHECK(days_left(*below_lapsed) == -1);
    CHECK(below_lapsed->find_problem().contains("has expired at"));
}

TEST_CASE("a problem with certificates is logged once it lasts, and then every hour") {
    using std::chrono::seconds;
    certificate_authority root("root");
    const tls_options files = root.issue({.name = "a"});
    const auto tls = tls_context::load(files).value();
    adapt::detail::certificate_watch watch;
    const auto look_at = [&](int second) { return watch.look(*tls, steady_time(seconds(second))); };

    const tls_options renewed = root.issue({.name = "a"});
    test::replace_file(files.certificate, renewed.certificate);
    CHECK(look_at(0).empty());
    test::replace_file(files.key, renewed.key);
    CHECK(look_at(1).empty());
    CHECK(look_at(2).empty());

    test::replace_file(files.certificate, root.issue({.name = "a"}).certificate);
    CHECK(look_at(3).empty());
    CHECK(look_at(4).starts_with("cannot renew the certificate"));
    CHECK(look_at(5).empty());
    CHECK(look_at(3'604).starts_with("cannot renew the certificate"));
}
