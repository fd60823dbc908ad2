// SPDX-License-Identifier: BSL-1.0

// Mutual TLS between hosts, and between a store server and its clients.

#include <openssl/ssl.h>
#include <openssl/types.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/tls/certificates.hpp>
#include <coterie/adapt/detail/tls/openssl_stream.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/host_log.hpp>
#include <coterie/adapt/prometheus.hpp>
#include <coterie/adapt/server_link.hpp>
#include <coterie/adapt/tls.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/channel.hpp>

#include "adapt/asio_peers.hpp"
#include "adapt/certificate_authority.hpp"
#include "adapt/link_asker.hpp"
#include "adapt/served_store.hpp"
#include "adapt/transport_suite.hpp"
#include "support/catch.hpp"

using namespace coterie;
using adapt::tls_context;
using adapt::tls_errc;
using adapt::tls_options;
using coordination::store_errc;

namespace {

test::certificate_authority& authority() {
    static test::certificate_authority made("trusted");
    return made;
}

std::shared_ptr<tls_context> certify(const test::certificate_request& request) {
    return tls_context::load(authority().issue(request)).value();
}

void use_tls(adapt::asio_host_options& options) { options.tls = certify({.name = options.name}); }

/// Presents a certificate that `load` or `open` would refuse.
class unchecked_context final : public adapt::detail::tls_provider {
public:
    explicit unchecked_context(const tls_options& files)
        : context_(adapt::detail::read_tls_files(authority().issue({.name = "x"})).value()) {
        REQUIRE(SSL_CTX_use_certificate_chain_file(context_.get(), files.certificate.c_str()) == 1);
        REQUIRE(SSL_CTX_use_PrivateKey_file(context_.get(), files.key.c_str(), SSL_FILETYPE_PEM) ==
                1);
    }
    std::expected<void, adapt::tls_error> reload() override { return {}; }
    std::expected<void, adapt::tls_error> reload_if_changed() override { return {}; }
    [[nodiscard]] std::chrono::seconds time_left() const override { return {}; }
    [[nodiscard]] std::string find_problem() override { return {}; }
    void use_as(adapt::detail::tls_role /*role*/) override {}
    std::expected<void, adapt::tls_error> use_for_node(const std::string& /*name*/) override {
        return {};
    }
    std::unique_ptr<adapt::detail::tls_stream> begin(adapt::detail::tls_role role,
                                                     const std::string& address) override {
        return std::make_unique<adapt::detail::openssl_stream>([c = context_] { return c; }, role,
                                                               address);
    }

private:
    std::shared_ptr<SSL_CTX> context_;
};

std::shared_ptr<tls_context> present(const test::certificate_request& request,
                                     test::certificate_authority& by = authority()) {
    return std::make_shared<unchecked_context>(by.issue(request));
}

coordination::reply read_key(const std::string& server, std::shared_ptr<tls_context> tls) {
    test::link_asker<adapt::server_link> client(std::in_place, std::move(tls));
    return client.ask(server, {.what = coordination::request_kind::list, .keys = {.key = "k"}});
}

}  // namespace

TEST_CASE("the host suite by TLS") { test::check_host_suite_on(use_tls); }
TEST_CASE("connections by TLS") { test::check_connections_on(use_tls); }

TEST_CASE("a host exchanges nothing with a peer whose certificate is wrong, and logs why") {
    const channel via = GENERATE(channel::datagram, channel::stream);
    const bool does_peer_dial = GENERATE(true, false);
    test::certificate_authority unknown("unknown");
    const std::vector<std::pair<std::shared_ptr<tls_context>, std::string>> rows{
        {present({.name = "b.kv.test", .last_day = -1}), "has expired"},
        {present({.name = "b.kv.test", .first_day = 1}), "not yet valid"},
        {present({.name = "b.kv.test"}, unknown), "unknown CA"},
        {present({.name = "c.kv.test"}), "node's name"},
        {present({.name = "B.kv.test"}), "node's name"},
        {present({.name = "c", .alternatives = "DNS:*.kv.test"}), "node's name"},
        {present({.name = "b.kv.test", .usage = does_peer_dial ? "clientAuth" : "serverAuth"}),
         "both serverAuth and clientAuth"},
        {nullptr, "does not use TLS"},
    };
    for (const auto& row : rows) {
        asio::io_context io;
        std::string log;
        test::node a(io, {.name = "a", .tls = certify({.name = "a"})});
        test::node b(io, {.name = "b.kv.test", .tcp_only = true, .tls = row.first});
        adapt::on_log(*a.host, [&](adapt::log_level, std::string_view line) { log += line; });
        test::node& from = does_peer_dial ? b : a;
        const test::node& to = does_peer_dial ? a : b;
        from.host->learn(to.host->name(), to.host->address());
        from.send(to.host->name(), "secret", via);

        REQUIRE(test::run_until(io, [&] { return a.host->network().failed_tls_handshakes > 0; }));
        test::run_for(io, std::chrono::milliseconds(10));
        CAPTURE(log, row.second);
        CHECK(log.contains(row.second));
        CHECK(to.texts().empty());
        CHECK(a.host->network().sessions == 0);
    }
}

TEST_CASE("a long TLS connection updates its keys, and loses no byte") {
    using adapt::detail::tls_role;
    const auto tls = certify({.name = "a"});
    const auto client = adapt::detail::begin_tls(tls, tls_role::node_client, "127.0.0.1:1");
    const auto server = adapt::detail::begin_tls(tls, tls_role::server);
    const auto pass = [](auto& from, auto& to, std::span<const std::byte> text) {
        std::vector<std::byte> wire;
        from->write(text, wire);
        to->receive(wire);
        return wire.size();
    };
    pass(client, server, {});
    pass(server, client, {});
    pass(client, server, {});

    // By RFC 8446, the record of one byte also has a header, a content type and a tag.
    constexpr std::size_t one_record = 1 + 5 + 1 + 16;
    constexpr int writes = 70'000;
    int updates = 0;
    int intact = 0;
    for (int i = 0; i < writes; ++i) {
        const std::array sent{static_cast<std::byte>(i)};
        std::array<std::byte, 1> received{};
        if (pass(client, server, sent) > one_record) ++updates;
        if (server->read(received) == 1 && received == sent) ++intact;
    }
    CHECK(updates == 1);
    CHECK(intact == writes);
}

TEST_CASE("two names of one endpoint get a tunnel each, since a proxy may route by SNI") {
    asio::io_context io;
    const test::node proxy(io, {.name = "proxy", .tls = certify({.name = "proxy"})});
    const std::string at = proxy.host->address();
    // The timeout keeps the first tunnel from being replaced by the second.
    test::node a(io, {.name = "a",
                      .peers = {{"b", at}, {"c", "localhost" + at.substr(at.rfind(':'))}},
                      .connect_timeout = std::chrono::hours(1),
                      .tls = certify({.name = "a"})});
    a.send("b", "heartbeat");
    a.send("c", "heartbeat");
    CHECK(test::run_until(io, [&] { return proxy.host->network().connections == 2; }));
}

TEST_CASE("a host opens only with a certificate that names it") {
    asio::io_context io;
    const auto tls = certify({.name = "knoten ä", .alternatives = "DNS:kv.test,DNS:b"});
    const auto open_as = [&](const char* name) {
        return adapt::asio_host::open(
            io, {.name = name, .cluster = "test", .listen = "127.0.0.1:0", .tls = tls});
    };
    CHECK(open_as("knoten ä").has_value());
    CHECK(open_as("b").has_value());
    const auto refused = open_as("c");
    REQUIRE_FALSE(refused.has_value());
    CHECK(refused.error().code == adapt::asio_host_errc::bad_option);
    CHECK(refused.error().detail.contains("for the node c"));
}

TEST_CASE("bad files for TLS are named, with the cause") {
    const tls_options good = authority().issue({.name = "a"});
    const auto check = [](const tls_options& files, tls_errc code, const std::string& words) {
        const auto loaded = tls_context::load(files);
        REQUIRE_FALSE(loaded.has_value());
        CAPTURE(loaded.error().detail);
        CHECK(loaded.error().code == code);
        CHECK(loaded.error().detail.contains(words));
    };
    const auto& [certificate, key, authorities, domain] = good;
    const std::string other_key = authority().issue({.name = "a"}).key;
    check({"", key, authorities}, tls_errc::bad_option, "certificate");
    check({certificate, "", authorities}, tls_errc::bad_option, "key");
    check({certificate, key, ""}, tls_errc::bad_option, "authorities");
    for (const char* malformed : {".kv.test", "kv.test.", "*.kv.test"})
        check({certificate, key, authorities, malformed}, tls_errc::bad_option, "domain");
    check({"/no/such.pem", key, authorities}, tls_errc::bad_certificate, "such.pem: No such file");
    check({key, key, authorities}, tls_errc::bad_certificate, "expected a PEM certificate");
    check({certificate, other_key, authorities}, tls_errc::bad_key, other_key);
    check({certificate, key, key}, tls_errc::bad_authorities, key);
    check(authority().issue({.name = "a", .last_day = -1}), tls_errc::bad_certificate, "expired");
    check(authority().issue({.name = "a", .first_day = 1}), tls_errc::bad_certificate, "not yet");
}

TEST_CASE("certificates reload while a host runs") {
    asio::io_context io;
    test::certificate_authority first("first");
    const tls_options files = first.issue({.name = "a"});
    const auto tls = tls_context::load(files).value();
    const test::node a(io, {.name = "a", .connect_timeout = std::chrono::seconds(2), .tls = tls});
    test::node b(io, {.name = "b",
                      .peers = {{"a", a.host->address()}},
                      .tls = tls_context::load(first.issue({.name = "b"})).value()});
    REQUIRE(test::gets_through(io, b, a, channel::stream));

    SECTION("a renewal breaks no connection") {
        test::renew(files, first.issue({.name = "a"}));
        CHECK(tls->reload().has_value());
        test::run_for(io, std::chrono::seconds(1));
        CHECK(test::gets_through(io, b, a, channel::datagram));
        CHECK(a.host->network().broken == 0);
    }
    SECTION("the certificate of another node is not taken") {
        test::renew(files, first.issue({.name = "c"}));
        CHECK_FALSE(tls->reload().has_value());
        CHECK_FALSE(tls->reload_if_changed().has_value());
        CHECK(test::gets_through(io, b, a, channel::datagram));
    }
    SECTION("a new connection finds a new CA, and the peers of the old one are cut off") {
        test::renew(files, authority().issue({.name = "a"}));
        test::replace_file(files.authorities, authority().file());
        test::node c(
            io, {.name = "c", .peers = {{"a", a.host->address()}}, .tls = certify({.name = "c"})});
        CHECK(test::gets_through(io, c, a, channel::stream));
        CHECK(test::run_until(io, [&] { return b.host->network().broken > 0; }));
    }
}

TEST_CASE("nodes with certificates for their DNS names talk if they know the domain") {
    asio::io_context io;
    const auto certify_pod = [](const std::string& name) {
        tls_options files =
            authority().issue({.name = "pod", .alternatives = "DNS:" + name + ".kv.ns.svc"});
        files.domain = "kv.ns.svc";
        return tls_context::load(files).value();
    };
    const test::node a(io, {.name = "a", .tls = certify_pod("a")});
    test::node b(io, {.name = "b", .peers = {{"a", a.host->address()}}, .tls = certify_pod("b")});
    CHECK(test::gets_through(io, b, a, channel::stream));
    CHECK(test::gets_through(io, b, a, channel::datagram));
}

TEST_CASE("an idle host and an idle store server warn of a bad renewal and of expiry") {
    test::certificate_authority root({.name = "root", .last_day = 100}, nullptr);
    const test::certificate_request old{.name = "a", .first_day = -88, .last_day = 2};
    const tls_options node_files = root.issue(old);
    const tls_options store_files = root.issue(old);
    asio::io_context io;
    std::string log;
    const test::node a(io, {.name = "a", .tls = tls_context::load(node_files).value()});
    adapt::on_log(*a.host, [&](adapt::log_level, std::string_view line) { log += line; });
    test::served_store store({.tls = tls_context::load(store_files).value()});
    for (const tls_options& files : {node_files, store_files})
        test::renew(files, root.issue({.name = "a", .usage = "clientAuth"}));

    REQUIRE(test::run_until(
        io, [&] { return log.contains("renew") && store.refusals().contains("renew"); }));
    CHECK(log.contains(node_files.certificate + " expires at"));
    CHECK(store.refusals().contains(store_files.certificate + " expires at"));
    for (const auto left :
         {a.host->network().certificate_time_left, store.status().certificate_time_left})
        CHECK(
            std::chrono::round<std::chrono::hours>(left.value_or(std::chrono::seconds())).count() ==
            48);
    CHECK(adapt::prometheus_text(*a.host).contains(
        "\ncoterie_host_certificate_expiry_seconds{node=\"a\"} 17"));

    const test::node plain(io, {.name = "plain"});
    CHECK_FALSE(adapt::prometheus_text(*plain.host).contains("certificate"));
}

TEST_CASE("a store server with TLS serves the clients of its CA, and no others") {
    test::served_store store({.tls = certify({.name = "s"})});
    const auto client = certify({.name = "job", .usage = "clientAuth"});
    CHECK(read_key(store.address(), client).error == store_errc::none);

    test::certificate_authority unknown("unknown");
    const auto check = [&](const std::shared_ptr<tls_context>& tls, const std::string& cause) {
        test::check_refusal(read_key(store.address(), tls), store_errc::misconfigured, cause);
        CHECK(store.refusals().contains(cause));
    };
    check(present({.name = "job", .last_day = -1}), "has expired");
    check(present({.name = "job"}, unknown), "unknown CA");
    check(nullptr, "TLS");
    CHECK(store.status().refused == 3);
}

TEST_CASE("a client with TLS checks the host in the server's certificate") {
    const auto client = certify({.name = "job"});
    const auto by_name = [](const test::served_store& store) {
        return "localhost" + store.address().substr(store.address().rfind(':'));
    };
    const test::served_store named(
        {.tls = certify({.name = "s", .alternatives = "DNS:localhost"})});
    CHECK(read_key(by_name(named), client).error == store_errc::none);
    test::check_refusal(read_key(named.address(), client), store_errc::misconfigured,
                        "does not name this host");
    const test::served_store numbered({.tls = certify({.name = "s"})});
    test::check_refusal(read_key(by_name(numbered), client), store_errc::misconfigured,
                        "does not name this host");
    const test::served_store plain;
    test::check_refusal(read_key(plain.address(), client), store_errc::misconfigured,
                        "does not use TLS");
}
