// SPDX-License-Identifier: BSL-1.0
//
// Single requests to a real etcd: its refusals come back with their reasons, and reads and watches are whole.
#include <coterie/adapt/etcd.hpp>

#include <fcntl.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/http_transport.hpp>
#include <coterie/adapt/httplib_transport.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/callback.hpp>

#include "adapt/certificate_authority.hpp"
#include "adapt/etcd_asker.hpp"
#include "adapt/etcd_proxy.hpp"
#include "adapt/etcd_servers.hpp"
#include "adapt/link_asker.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using coordination::all_below;
using coordination::reply;
using coordination::request;
using coordination::store_errc;
using test::check_refusal;

namespace {

adapt::etcd_options as_user(const char* password = "word") {
    return {.protocol = {.user = "app", .password = password}, .security = {}};
}

/// Puts the keys "<folder>1000" and so on. Returns: the last revision.
std::uint64_t put_many(test::etcd_asker& link, const std::string& folder, std::size_t count,
                       const std::string& value) {
    std::uint64_t revision = 0;
    coordination::transaction t;
    for (std::size_t i = 0; i < count; ++i) {
        t.then.push_back(coordination::put(folder + std::to_string(1000 + i), value));
        if (t.then.size() == 100 || i + 1 == count)
            revision = link.commit(std::exchange(t, {})).revision;
    }
    return revision;
}

/// Counts the sockets of this process, but for those that have one of these flags.
std::size_t sockets(int except = 0) {
    std::size_t count = 0;
    for (int fd = 3; fd < 1024; ++fd) {
        // Other threads may close the descriptor meanwhile, so it is looked at by its path.
        if (std::filesystem::is_socket("/dev/fd/" + std::to_string(fd)) &&
            (::fcntl(fd, F_GETFD) & except) == 0)
            ++count;
    }
    return count;
}

/// Reads and watches 1,000 small values and some of a megabyte.
void check_large_range(std::size_t count) {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    const test::etcd_servers etcd(1);
    const std::size_t inherited = sockets(FD_CLOEXEC);
    test::etcd_asker link(etcd.addresses()[0]);
    const std::uint64_t start = put_many(link, "k/", 1000, "small");
    CHECK(sockets(FD_CLOEXEC) == inherited);
    const std::string large(1'000'000, 'a');
    std::uint64_t last = 0;
    for (std::size_t i = 0; i < count; ++i)
        last = link.put("k/large" + std::to_string(i), large).revision;

    std::size_t changes = 0;
    for (std::uint64_t seen = start; seen < last;) {
        const reply r = link.poll(all_below("k/"), seen);
        REQUIRE((r.error == store_errc::none && !r.is_whole));
        changes += r.keys.size();
        seen = r.revision;
    }
    CHECK(changes == count);

    etcd.etcdctl({"compact", std::to_string(last)});
    const reply all = link.poll(all_below("k/"), 1);
    CHECK(all.is_whole);
    CHECK(all.revision == last);
    REQUIRE(all.keys.size() == 1000 + count);
    CHECK((all.keys.back().value == large));
}

void check_many_watches(const std::string& version) {
    if (!test::has_programs({"etcd"})) return;
    const test::etcd_servers etcd(1);
    const test::etcd_proxy proxy(etcd.addresses()[0], version);
    const std::size_t before = sockets();
    test::etcd_asker writer(etcd.addresses()[0]);
    test::etcd_asker link(
        proxy.address(),
        {.protocol = {.max_watches = 2, .patience = std::chrono::seconds(3)}, .security = {}});
    const auto poll = [&link](std::size_t i, std::uint64_t after) {
        return link.send(
            {.what = request::poll, .revision = after, .keys = {"k/" + std::to_string(1000 + i)}});
    };
    std::vector<std::uint64_t> polls(300);
    for (std::size_t i = 0; i < polls.size(); ++i) polls[i] = poll(i, 1);
    for (const char* value : {"1", "2", "3"}) put_many(writer, "k/", polls.size(), value);
    for (std::size_t i = 0; i < polls.size(); ++i) {
        std::string values;
        for (std::uint64_t seen = 1; values.size() < 3;) {
            const reply r = link.wait_for(polls[i]);
            REQUIRE_FALSE(r.is_whole);
            for (const auto& k : r.keys) values += k.value;
            if (r.error == store_errc::none) seen = r.revision;
            if (values.size() < 3) polls[i] = poll(i, seen);
        }
        REQUIRE(values == "123");
    }
    // Each of the link's 19 threads may have a connection, and each connection has two descriptors.
    if (version == "3.4") CHECK(sockets() <= before + 2 * 20);
}

/// A connection through a proxy that swallows the lines of watches.
struct deaf_transport {
    deaf_transport(const std::string& server, const adapt::http_security& security)
        : real(server, security) {}
    adapt::http_kind post(const adapt::http_message& m, callback<bool(std::string_view)>& take) {
        callback<bool(std::string_view)> swallow = [](std::string_view) { return true; };
        return real.post(m, m.what == adapt::http_kind::stream ? swallow : take);
    }
    void stop() { real.stop(); }

    adapt::httplib_transport real;
};

}  // namespace

TEST_CASE("A watch fails if its stream misses a put or a removal, and only then") {
    if (!test::has_programs({"etcd"})) return;
    const test::etcd_servers etcd(1);
    const std::string server = etcd.addresses()[0];
    test::etcd_asker writer(server);
    std::uint64_t seen = 0;
    for (const char* folder : {"same/", "put/", "erased/"})
        seen = put_many(writer, folder, 3, "old");
    writer.commit(
        {.then = {coordination::put("put/1001", "new"), coordination::erase("erased/1001")}});
    adapt::etcd_options options;
    options.protocol.poll_time = std::chrono::milliseconds(50);
    test::link_asker<adapt::basic_etcd_link<deaf_transport>> link(std::in_place, options);
    const auto is_broken = [&](const char* folder) {
        return link
            .ask(server, {.what = request::poll, .revision = seen, .keys = all_below(folder)})
            .reason.contains("silent");
    };
    std::vector<const char*> unnoticed = {"put/", "erased/"};
    // This watch begins first, so it would also be the first to fail.
    REQUIRE_FALSE(is_broken("same/"));
    for (int round = 0; round < 100 && !unnoticed.empty(); ++round) {
        std::erase_if(unnoticed, is_broken);
        REQUIRE_FALSE(is_broken("same/"));
    }
    CHECK(unnoticed.empty());
}

TEST_CASE("A watch does not miss a removal at the revision that etcd has compacted") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    const test::etcd_servers etcd(1);
    test::etcd_asker link(etcd.addresses()[0]);
    const std::uint64_t seen = link.put("k/gone", "1").revision;
    const std::uint64_t removal = link.commit({.then = {coordination::erase("k/gone")}}).revision;
    link.put("k/new", "1");
    etcd.etcdctl({"compact", "--physical", std::to_string(removal)});
    const reply r = link.poll(all_below("k/"), seen);
    CHECK(r.is_whole);
    REQUIRE(r.keys.size() == 1);
    CHECK(r.keys.front().key == "k/new");
}

TEST_CASE("A transaction of conditions alone needs no right to write, and changes nothing") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    test::etcd_servers etcd(1, {}, {"--bcrypt-cost", "4"});
    const std::uint64_t revision = test::etcd_asker(etcd.addresses()[0]).put("k", "1").revision;
    etcd.add_user("app", {"app/"});
    etcd.etcdctl({"role", "grant-permission", "app", "read", "k"});
    test::etcd_asker link(etcd.addresses()[0], as_user());
    CHECK(link.commit({.when = {{.key = "k", .modified = revision}}}) ==
          reply{.revision = revision});
    const reply refused = link.commit({.when = {coordination::absent("k")}});
    CHECK(refused.error == store_errc::refused);
    REQUIRE(refused.keys.size() == 1);
    CHECK(refused.keys.front().value == "1");
}

TEST_CASE("Refusals of etcd are final and have its reason, in the shapes of each version") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    test::etcd_servers etcd(1, {}, {"--bcrypt-cost", "4", "--quota-backend-bytes", "500000"});
    etcd.add_user("app", {"app/"});
    std::uint64_t lease = 0;
    for (const char* version : {"3.4", "3.5", "3.6"}) {
        CAPTURE(version);
        const test::etcd_proxy proxy(etcd.addresses()[0], version);
        check_refusal(test::etcd_asker(proxy.address()).list({"app/a"}), store_errc::denied,
                      "user name is empty");
        check_refusal(test::etcd_asker(proxy.address(), as_user("wrong")).poll({"app/a"}, 1),
                      store_errc::denied, "authentication failed");
        test::etcd_asker link(proxy.address(), as_user());
        check_refusal(link.put("other", "1"), store_errc::denied, "permission denied");
        check_refusal(link.poll({"other"}, 1), store_errc::denied, "permission denied");
        check_refusal(link.put("app/a", "1", 999), store_errc::no_lease, "lease not found");
        CHECK(link.put("app/invalid auth token", "etcdserver: no leader").error ==
              store_errc::none);
        CHECK(link.list(all_below("app/")).keys.size() == 1);
        REQUIRE(link.grant(++lease).error == store_errc::none);
        check_refusal(link.ask({.what = request::renew, .lease = lease}), store_errc::denied,
                      "marks");
        CHECK(link.ask({.what = request::renew, .lease = lease, .keys = {"app/marks/"}}).ttl ==
              std::chrono::minutes(5));
        check_refusal(link.put("app/a", std::string(2'200'000, 'a')), store_errc::too_large,
                      "larger than max");

        check_refusal(link.put("app/a", std::string(600'000, 'a')), store_errc::too_large,
                      "database space exceeded");
        check_refusal(link.grant(999), store_errc::too_large, "database space exceeded");
        check_refusal(link.put("app/a", "1"), store_errc::too_large, "database space exceeded");
        CHECK(link.commit({.then = {coordination::erase("app/invalid auth token")}}).error ==
              store_errc::none);
        etcd.etcdctl({"alarm", "disarm"});
    }
    test::etcd_asker link(etcd.addresses()[0] + '/', as_user());
    for (const int megabytes : {5, 20})
        check_refusal(
            link.put("app/a", std::string(static_cast<std::size_t>(megabytes) * 1'000'000, 'a')),
            store_errc::too_large, "larger than max");
}

TEST_CASE("An expired token is replaced for requests, renewals and watches") {
    if (!test::has_programs({"etcd", "etcdctl", "openssl"})) return;
    const test::temporary_folder folder;
    const std::string key = test::self_signed(folder.path() / "jwt").key;
    // etcd rounds the expiry of a JWT down to a whole second (server/auth/jwt.go). With a TTL of one second, a new
    // token could expire before its first use.
    const std::string token =
        GENERATE(false, true) ? "jwt,sign-method=HS256,ttl=3s,priv-key=" + key : "simple";
    test::etcd_servers etcd(1, {},
                            {"--bcrypt-cost", "4", "--auth-token-ttl", "3", "--auth-token", token});
    etcd.add_user("app", {"app/"});
    const test::etcd_proxy proxy(etcd.addresses()[0], token == "simple" ? "3.4" : "3.6");
    test::etcd_asker writer(proxy.address(), as_user());
    test::etcd_asker holder(proxy.address(), as_user());
    test::etcd_asker watcher(proxy.address(), as_user());
    REQUIRE(writer.put("app/a", "1").error == store_errc::none);
    REQUIRE(holder.grant(7).error == store_errc::none);
    const std::uint64_t before = watcher.list({"app/a"}).revision;
    std::this_thread::sleep_for(
        std::chrono::milliseconds(4500));  // etcd looks for old tokens once a second
    const std::uint64_t after = writer.put("app/a", "2").revision;
    CHECK(after == before + 1);
    CHECK(holder.ask({.what = request::renew, .lease = 7, .keys = {"app/"}}).revision == after);
    const reply watched = watcher.poll({"app/a"}, before);
    CAPTURE(token, watched.reason);
    CHECK(watched.revision == after);
    for (test::etcd_asker* link : {&writer, &holder, &watcher}) CHECK(link->status().logins >= 2);
}

TEST_CASE("Wrong addresses and TLS files are final and say what is wrong") {
    if (!test::has_programs({"etcd", "etcdctl", "openssl"})) return;
    const test::temporary_folder folder;
    const adapt::http_security own = test::self_signed(folder.path() / "own");
    const adapt::http_security other = test::self_signed(folder.path() / "other");
    const std::string missing = folder.path() / "missing";
    test::etcd_servers secure(1, own, {"--bcrypt-cost", "4"});
    const test::etcd_servers plain(1, {}, {"--enable-grpc-gateway=false"});
    const auto check = [](const std::string& server, const adapt::http_security& files,
                          const std::string& words) {
        adapt::etcd_options options = as_user();
        options.security = files;
        check_refusal(test::etcd_asker(server, options).put("a", "1"), store_errc::misconfigured,
                      words);
        check_refusal(test::etcd_asker(server, {.protocol = {}, .security = files}).poll({"a"}, 1),
                      store_errc::misconfigured, words);
    };
    const std::string https = secure.addresses()[0];
    const std::string http = plain.addresses()[0];
    check(https, {missing, own.certificate, own.key}, "authorities " + missing);
    check(https, {own.authorities, missing, own.key}, "certificate " + missing);
    check(https, {own.authorities, own.certificate, missing}, "key " + missing);
    check(https, {own.authorities, own.certificate, other.key}, "mismatch");
    check(https, {other.authorities, own.certificate, own.key}, "not trusted");
    check(https, {own.authorities, other.certificate, other.key}, "client's certificate");
    check(https, {.authorities = own.authorities}, "client's certificate");
    // The server closes the connection while the client still writes this request, so the write fails before any read.
    test::etcd_asker unknown(https, {.protocol = {}, .security = {.authorities = own.authorities}});
    check_refusal(unknown.put("a", std::string(5'000'000, 'a')), store_errc::misconfigured,
                  "client's certificate");
    // The certificate is for the address of this name, and not for the name.
    check("https://localhost" + https.substr(https.rfind(':')), own, "for another host");
    const std::string without_scheme = https.substr(https.find('1'));
    CHECK(test::etcd_asker(without_scheme, {.protocol = {}, .security = own}).put("a", "1").error ==
          store_errc::none);
    check(without_scheme, {}, "expected https://");
    check("https" + http.substr(4), own, "expected http://");
    check(http.substr(http.find('1')), own, "expected http://, and no TLS files");
    check(http, own, "expected https://, or no TLS files");
    check(https, {.authorities = own.authorities, .certificate = own.certificate}, "or neither");
    check(https, {.authorities = own.authorities, .key = own.key}, "or neither");
    check(http, {}, "--enable-grpc-gateway");
    check(http + "/v3", {}, "expected host:port");
    secure.add_user("app", {"a"});
    check(https, own, "without a CN");
}

TEST_CASE("An intermediate CA is a trust anchor for etcd, within its name constraints") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    const test::certificate_authority root("root");
    test::certificate_authority east({.name = "east", .constraints = "permitted;DNS:.east.test"},
                                     &root);
    const auto files =
        east.issue({.name = "localhost", .alternatives = "IP:127.0.0.1,DNS:a.east.test"});
    const adapt::http_security security{east.file(), files.certificate, files.key};
    const test::etcd_servers secure(1, security);
    const auto put_at = [&](const std::string& server) {
        return test::etcd_asker(server, {.protocol = {}, .security = security}).put("a", "1");
    };
    const std::string https = secure.addresses()[0];
    CHECK(put_at(https).error == store_errc::none);
    check_refusal(put_at("https://localhost" + https.substr(https.rfind(':'))),
                  store_errc::misconfigured, "permitted subtree");
}

TEST_CASE("A client sends the intermediate certificates of its file to etcd") {
    if (!test::has_programs({"etcd", "etcdctl"})) return;
    const test::certificate_authority root("root");
    test::certificate_authority issuer({.name = "issuer"}, &root);
    const auto files = issuer.issue({.name = "both"});
    const adapt::http_security security{root.file(), files.certificate, files.key};
    const test::etcd_servers secure(1, security);
    test::etcd_asker link(secure.addresses()[0], {.protocol = {}, .security = security});
    CHECK(link.put("a", "1").error == store_errc::none);
}

TEST_CASE("Each of 300 watches sees every change, on few connections", "[concurrent]") {
    check_many_watches("3.4");
}

// ThreadSanitizer cannot see how the proxy's server, in a library built without it, guards its static variables.
TEST_CASE("Each of 300 watches sees every change through a proxy") { check_many_watches("3.6"); }

TEST_CASE("Ranges and their changes come whole, also behind a compacted watch") {
    check_large_range(3);
}

TEST_CASE("Ranges and their changes come whole above the limit of one response", "[.sweep]") {
    check_large_range(13);
}

TEST_CASE("A queue has the places of etcdctl, and no other keys below the name") {
    if (!test::has_programs({"etcd"})) return;
    const test::etcd_servers etcd(1);
    test::etcd_asker link(etcd.addresses()[0]);
    for (const std::uint64_t lease : {0xabU, 0xcdU})
        REQUIRE(link.grant(lease).error == store_errc::none);
    const std::uint64_t start = put_many(link, "job/", 40, "plain");
    for (const char* key : {"job/cd", "job/last", "job/a/ab", "job/a/~171.1", "job/abc", "jobs/ab"})
        link.put(key, "other", 0xab);
    const std::uint64_t first = link.put("job/~205.1", "", 0xcd).revision;
    const std::uint64_t foreign = link.put("job/ab", "etcdctl", 0xab).revision;
    const std::uint64_t last = link.put("job/~205.2", "", 0xcd).revision;
    const auto names = [](const reply& r) {
        std::string all = r.error == store_errc::none ? "" : "error";
        for (const auto& k : r.keys) all += (k.exists() ? "+" : "-") + k.key;
        return all;
    };
    const auto before = [&](const char* place, std::uint64_t created) {
        return names(link.ask({.what = request::preceding, .revision = created, .keys = {place}}));
    };
    const coordination::key_range queue = coordination::queue_of("job");
    CHECK(before("job/~205.1", first).empty());
    CHECK(names(link.list(queue)) == "+job/ab+job/~205.1+job/~205.2");
    CHECK(names(link.poll(queue, start)) == "+job/~205.1+job/ab+job/~205.2");
    const std::uint64_t left = link.commit({.then = {coordination::erase("job/~205.1")}}).revision;
    CHECK(before("job/~205.2", last) == "+job/ab");
    CHECK(before("job/~gone", foreign + 1).empty());
    link.ask({.what = request::revoke, .lease = 0xab});
    CHECK(before("job/~205.2", last).empty());
    CHECK(names(link.poll(queue, left)) == "-job/ab");
}
