// SPDX-License-Identifier: BSL-1.0

// Members learn each other's addresses without SWIM, on loopback sockets.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/buffer.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/address_v4.hpp>
#include <asio/ip/udp.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/address_file.hpp>
#include <coterie/adapt/detail/asio/address_message.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/session.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>

#include "adapt/asio_peers.hpp"
#include "support/catch.hpp"
#include "support/ports.hpp"
#include "support/system_fault.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using std::chrono::milliseconds;

namespace {

using adapt::detail::address_file;
using adapt::detail::address_message;
using name_list = std::vector<std::string>;

struct added_up {
    using command = int;
    using answer = int;
    answer apply(const command& amount) { return count += amount; }
    int count = 0;
    COTERIE_FIELDS(count)
};
using shared_total = consensus::replicated<added_up>;

/// Hosts with directories. A host that starts again keeps its options and, unless they are changed, its port.
class seeded_hosts {
public:
    adapt::asio_host& start(const std::string& name) {
        adapt::asio_host_options& own = options[name];
        const bool is_first = own.name.empty();
        own.name = name;
        if (own.cluster.empty()) own.cluster = "test";
        own.directory = (folder.path() / name).string();
        own.reconnect = {.base = milliseconds(20), .cap = milliseconds(200)};
        if (is_first) own.listen = "127.0.0.1:0";
        hosts[name] = adapt::asio_host::open(io, own).value();
        own.listen = hosts[name]->address();
        return *hosts[name];
    }
    /// Stops a host as its user would.
    void stop(const std::string& name) {
        bool is_stopped = false;
        hosts.at(name)->stop(std::chrono::seconds(10),
                             [&](bool /*in_time*/) { is_stopped = true; });
        REQUIRE(test::run_until(io, [&] { return is_stopped; }));
        hosts.erase(name);
    }
    [[nodiscard]] name_list addresses() const {
        name_list all;
        for (const auto& [name, host] : hosts) all.push_back(host->address());
        return all;
    }

    test::temporary_folder folder;
    asio::io_context io;
    std::map<std::string, adapt::asio_host_options> options;
    std::map<std::string, std::unique_ptr<adapt::asio_host>> hosts;
};

/// The voters a, b and c, which know each other, and d, whose one seed is the leader.
class grown_raft : public seeded_hosts {
public:
    grown_raft() {
        for (const char* name : {"a", "b", "c"}) {
            options[name].seeds = addresses();
            run(name);
        }
        REQUIRE(commits("a"));
        seed = at("a").protocol().log().leader();
        for (const char* name : {"a", "b", "c"})
            if (name != seed) others.emplace_back(name);
        options["d"].seeds = {hosts.at(seed)->address()};
        run("d");
        change(consensus::change_kind::add_voter, "d");
        REQUIRE(test::run_until(
            io, [&] { return at(others[0]).protocol().log().members().counts("d"); }));
    }

    void run(const std::string& name) {
        consensus::raft_identity identity{.name = name};
        if (name < "d") identity.first_voters = {"a", "b", "c"};
        const consensus::raft_options quick{.election_timeout = milliseconds(300),
                                            .heartbeat_interval = milliseconds(30)};
        REQUIRE(start(name).add("sum", shared_total(identity, {.raft = quick})).has_value());
    }
    hosted<shared_total>& at(const std::string& name) {
        return *hosts.at(name)->find<shared_total>("sum");
    }
    /// Repeats the change until a leader accepts it.
    void change(consensus::change_kind what, const std::string& name) {
        const auto begin = [&](auto& replica, steady_time now, auto& out) {
            return replica.change_member(what, name, now, out).has_value();
        };
        REQUIRE(test::run_until(io, [&] {
            for (const auto& [own, host] : hosts)
                if (at(own).call(begin)) return true;
            return false;
        }));
    }
    bool commits(const std::string& name) {
        const auto is_done = std::make_shared<bool>(false);
        at(name).submit(1, [is_done](const auto& result) { *is_done = result.has_value(); });
        return test::run_until(io, [&] { return *is_done; });
    }

    std::string seed;
    name_list others;
};

/// A node that keeps what a host sends it as datagrams, and responds to nothing by itself.
class silent_peer {
public:
    silent_peer(asio::io_context& io, const std::string& name, const std::string& host_address)
        : socket_(io, {asio::ip::address_v4::loopback(), 0}),
          talk_({.cluster = "test", .name = name, .greeting = own_address()}) {
        socket_.connect(adapt::detail::parse_endpoint(host_address).value());
        std::vector<std::byte> hello;
        REQUIRE(talk_.begin(hello).has_value());
        socket_.send(asio::buffer(hello));
        receive();
        REQUIRE(test::run_until(io, [&] { return talk_.is_established(); }));
    }

    void send(const address_message& m) {
        std::vector<std::byte> packet;
        REQUIRE(talk_.seal(m.to_packets(1'000).at(0), packet).has_value());
        socket_.send(asio::buffer(packet));
    }
    /// Waits for a response, which comes after all that the host has sent before.
    address_message ask(asio::io_context& io, const std::string& name) {
        const std::size_t before = responses.size();
        send({.is_response = false, .nodes = {{.peer = name, .address = {}}}});
        REQUIRE(test::run_until(io, [&] { return responses.size() > before; }));
        return responses.back();
    }

    std::vector<address_message> requests;
    std::vector<address_message> responses;

private:
    [[nodiscard]] std::vector<std::byte> own_address() const {
        const std::string text = adapt::detail::endpoint_text(socket_.local_endpoint());
        const auto bytes = std::as_bytes(std::span(text));
        return {bytes.begin(), bytes.end()};
    }
    void receive() {
        socket_.async_receive(asio::buffer(buffer_), [this](const auto& error, std::size_t size) {
            if (error) return;
            std::vector<std::byte> reply;
            const auto r = talk_.receive(std::span(buffer_).first(size), reply);
            if (!reply.empty()) socket_.send(asio::buffer(reply));
            if (r.has_value()) {
                if (const auto m = address_message::from_packet(r->payload))
                    (m->is_response ? responses : requests).push_back(*m);
            }
            receive();
        });
    }

    asio::ip::udp::socket socket_;
    adapt::session<adapt::unsealed> talk_;
    std::array<std::byte, 2'000> buffer_{};
};

/// Adds a protocol that has these members and sends nothing.
void add_idle_members(host& node, name_list members) {
    const replication::leader_follower log({.name = node.name(), .members = std::move(members)});
    node.add("log", log).value()->call([](auto&, steady_time, auto&) {});
}

}  // namespace

TEST_CASE("a Raft cluster goes on if the one seed of an added voter dies at once") {
    grown_raft cluster;
    cluster.hosts.erase(cluster.seed);
    CHECK(cluster.commits("d"));
}

TEST_CASE("members find each other after a restart while their seed is dead") {
    grown_raft cluster;
    REQUIRE(cluster.commits("d"));
    cluster.hosts.erase(cluster.seed);
    name_list restarted{"d"};
    SECTION("all of them") {
        restarted.insert(restarted.end(), cluster.others.begin(), cluster.others.end());
    }
    SECTION("the added one, on a new free port") { cluster.options["d"].listen = "127.0.0.1:0"; }
    for (const std::string& name : restarted) cluster.stop(name);
    for (const std::string& name : restarted) cluster.run(name);
    CHECK(cluster.commits("d"));
}

TEST_CASE("a learner that has moved is found, though it sends nothing and its seed does not lead") {
    grown_raft cluster;
    cluster.options["e"].seeds = {cluster.hosts.at("d")->address()};
    cluster.run("e");
    cluster.change(consensus::change_kind::add_learner, "e");
    REQUIRE(cluster.commits("e"));
    cluster.stop("e");
    // With other seeds, the addresses in its directory do not count.
    cluster.options["e"].listen = "127.0.0.1:0";
    cluster.options["e"].seeds = {cluster.hosts.at(cluster.others[0])->address()};
    cluster.run("e");
    CHECK(cluster.commits("e"));
}

TEST_CASE("a copy of a directory that starts elsewhere does not call the original cluster") {
    grown_raft live;
    REQUIRE(live.commits("d"));
    live.stop("d");
    // These nodes stand in for the original ones, and count what reaches their ports.
    std::vector<test::node> originals;
    for (const char* name : {"a", "b", "c"}) live.stop(name);
    for (const char* name : {"a", "b", "c"})
        originals.emplace_back(
            live.io, adapt::asio_host_options{.name = name, .listen = live.options[name].listen});
    const std::string free = test::reserve_address();
    const test::node stranger(live.io, {.name = "stranger", .cluster = "other"});

    const adapt::asio_host_options before = live.options["d"];
    adapt::asio_host_options& copy = live.options["d"];
    SECTION("at another address and without seeds") {
        copy.listen = free;
        copy.seeds = {};
    }
    SECTION("on a free port with other seeds") {
        copy.listen = "127.0.0.1:0";
        copy.seeds = {stranger.host->address()};
    }
    SECTION("with other peers") {
        copy.seeds = {};
        copy.peers = {{live.seed, stranger.host->address()}};
    }
    live.run("d");
    REQUIRE(test::run_until(live.io, [&] { return live.hosts["d"]->network().unknown_peer > 2; }));
    live.stop("d");
    for (const test::node& original : originals)
        CHECK(original.host->network().bytes_received == 0);

    // That start has left the file for one at the original address.
    copy = before;
    copy.seeds = {};
    live.run("d");
    for (const test::node& original : originals)
        CHECK(test::run_until(live.io, [&] { return original.host->network().peers == 1; }));
}

TEST_CASE("an admitted follower with one seed gets the log of the next leader") {
    using replication::leader_follower;
    seeded_hosts cluster;
    std::map<std::string, hosted<leader_follower>*> logs;
    const auto run = [&](const std::string& name, name_list seeds, name_list members) {
        cluster.options[name].seeds = std::move(seeds);
        const leader_follower log({.name = name, .members = std::move(members)});
        logs[name] = cluster.start(name).add("log", log).value();
    };
    const auto lead = [&](const std::string& name, std::uint64_t epoch) {
        logs[name]->call([&](auto& log, steady_time now, auto& out) {
            REQUIRE(log.lead(epoch, now, out).has_value());
        });
    };
    const auto follows = [&](const std::string& name, const std::string& leader) {
        return test::run_until(cluster.io,
                               [&] { return logs[name]->protocol().leader() == leader; });
    };
    run("a", {}, {"a", "b"});
    run("b", cluster.addresses(), {"a", "b"});
    lead("a", 1);
    REQUIRE(follows("b", "a"));

    // One of the two followers must look up the other one, while the leader lives.
    const bool is_told_all = GENERATE(true, false);
    run("c", {cluster.hosts["a"]->address()}, is_told_all ? name_list{"a", "b", "c"} : name_list{});
    const auto set_members = [](auto& log, steady_time, auto&) {
        log.set_members({"a", "b", "c"});
    };
    logs["a"]->call([](auto& log, steady_time now, auto& out) {
        REQUIRE(log.admit("c", now, out).has_value());
    });
    REQUIRE(follows("c", "a"));
    if (!is_told_all) logs["b"]->call(set_members);
    REQUIRE(test::run_until(cluster.io, [&] { return cluster.hosts["b"]->network().peers == 2; }));

    cluster.hosts.erase("a");
    logs["b"]->call(set_members);
    lead("b", 2);
    CHECK(follows("c", "b"));
}

TEST_CASE("the nodes of a ring know each other before their first request") {
    using colour = replication::last_writer_wins<std::string>;
    using colours = replication::replicated_map<std::string, colour>;
    const auto ring =
        placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}, {.copies = 3});
    seeded_hosts cluster;
    for (const std::string name : {"a", "b", "c"}) {
        if (name != "a") cluster.options[name].seeds = {cluster.hosts["a"]->address()};
        host& node = cluster.start(name);
        auto& map = *node.add("colours", colours(node, ring.value())).value();
        map.on_event(
            replication::store_driver(map, replication::memory_store<std::string, colour>()));
    }
    REQUIRE(test::run_until(cluster.io, [&] { return cluster.hosts["c"]->network().peers == 2; }));
    cluster.hosts.erase("a");
    bool is_written = false;
    cluster.hosts["c"]->find<colours>("colours")->write(
        "sky", "blue", {.w = 2}, [&](const auto& result) { is_written = result.has_value(); });
    CHECK(test::run_until(cluster.io, [&] { return is_written; }));
}

TEST_CASE("a message for an unknown peer makes the host look it up, whatever its protocol") {
    const channel via = GENERATE(channel::datagram, channel::stream);
    asio::io_context io;
    const test::node c(io, {.name = "c"});
    const test::node b(io, {.name = "b", .peers = {{"c", c.host->address()}}});
    test::node a(io, {.name = "a", .peers = {{"b", b.host->address()}}});
    CHECK(test::run_until(io, [&] {
        a.send("c", "hello", via);
        return !c.texts().empty();
    }));
    CHECK(b.host->status().unknown_protocol == 0);
}

TEST_CASE("a host asks for nothing if it knows its members, or if SWIM tells it of them") {
    seeded_hosts cluster;
    const test::node b(cluster.io, {.name = "b"});
    cluster.options["a"].peers = {{"b", b.host->address()}};
    adapt::asio_host& a = cluster.start("a");
    silent_peer watcher(cluster.io, "watcher", a.address());
    (void)watcher.ask(cluster.io, "b");
    SECTION("known") {
        REQUIRE(a.learn("c", b.host->address()));
        add_idle_members(a, {"a", "b", "c"});
    }
    SECTION("SWIM") {
        const membership::swim_identity self{.name = "a", .address = a.address()};
        REQUIRE(a.add("members", membership::swim(self)).has_value());
        add_idle_members(a, {"a", "b", "c"});
    }
    test::run_for(cluster.io, milliseconds(200));
    const std::vector<peer_address> of_b{{.peer = "b", .address = b.host->address()}};
    CHECK(watcher.ask(cluster.io, "b").nodes == of_b);
    CHECK(watcher.requests.empty());
    CHECK(b.host->network().bytes_received == 0);
}

TEST_CASE("a host stops asking for a member that nobody knows") {
    seeded_hosts cluster;
    adapt::asio_host& a = cluster.start("a");
    silent_peer b(cluster.io, "b", a.address());
    CHECK(b.ask(cluster.io, "c").nodes.empty());
    add_idle_members(a, {"a", "b", "c"});
    REQUIRE(test::run_until(cluster.io, [&] { return b.requests.size() >= 8; }));
    test::run_for(cluster.io, milliseconds(500));
    const address_message for_c{.is_response = false, .nodes = {{.peer = "c", .address = {}}}};
    CHECK(b.requests == std::vector(8, for_c));
}

TEST_CASE("a host ignores addresses that it has not asked for, and those of configured peers") {
    asio::io_context io;
    const test::node b(io, {.name = "b"});
    const test::node elsewhere(io, {.name = "c"});
    test::node a(io, {.name = "a", .peers = {{"b", b.host->address()}}});
    silent_peer teller(io, "teller", a.host->address());
    const std::string address = elsewhere.host->address();
    teller.send({.is_response = true,
                 .nodes = {{.peer = "b", .address = address}, {.peer = "c", .address = address}}});
    CHECK(teller.ask(io, "c").nodes.empty());
    a.send("b", "hello");
    REQUIRE(test::run_until(io, [&] { return !b.texts().empty(); }));
    CHECK(elsewhere.host->network().bytes_received == 0);
}

TEST_CASE("a host replaces a damaged file of addresses, and leaves that of a later release") {
    seeded_hosts cluster;
    const std::filesystem::path directory = cluster.folder.path() / "a";
    std::filesystem::create_directory(directory);
    const bool is_later = GENERATE(true, false);
    std::vector<std::byte> bytes{std::byte{2}};
    writer(bytes).fixed(is_later ? crc32c(bytes) : 0U);
    REQUIRE(adapt::posix_files().append((directory / ".addresses").string(), bytes).has_value());

    adapt::asio_host& a = cluster.start("a");
    add_idle_members(a, {"a", "b"});
    REQUIRE(a.learn("b", "127.0.0.1:7102"));
    cluster.stop("a");
    const auto file =
        address_file::from_bytes(address_file::read_bytes(directory.string()).value());
    if (is_later) {
        CHECK(file == std::unexpected(adapt::detail::address_file_problem::foreign));
    } else {
        CHECK(file.value().addresses.at("b") == "127.0.0.1:7102");
    }
}

TEST_CASE("a host that cannot write its addresses goes on, and writes them later") {
    seeded_hosts cluster;
    const std::filesystem::path directory = cluster.folder.path() / "a";
    std::filesystem::create_directories(directory / ".addresses.new");
    adapt::asio_host& a = cluster.start("a");
    add_idle_members(a, {"a", "b"});
    REQUIRE(a.learn("b", "127.0.0.1:7102"));
    REQUIRE(test::run_until(cluster.io, [&] { return a.network().failed_address_writes > 0; }));
    CHECK(a.failure().empty());
    CHECK_FALSE(std::filesystem::exists(directory / ".addresses"));
    std::filesystem::remove(directory / ".addresses.new");
    CHECK(test::run_until(cluster.io, [&] {
        return address_file::from_bytes(address_file::read_bytes(directory.string()).value())
            .has_value();
    }));
}

TEST_CASE("a host that cannot read its addresses refuses its first log, until it can") {
    seeded_hosts cluster;
    adapt::asio_host& first_run = cluster.start("a");
    add_idle_members(first_run, {"a", "b", "c"});
    REQUIRE(first_run.learn("b", "127.0.0.1:7102"));
    cluster.stop("a");

    adapt::asio_host& a = cluster.start("a");
    const replication::leader_follower log({.name = "a", .members = {"a", "b", "c"}});
    const auto refused =
        test::under({.function = "pread", .times = 1}, [&] { return a.add("log", log); });
    REQUIRE_FALSE(refused.has_value());
    CHECK(to_string(refused.error()).contains("/a/.addresses"));
    add_idle_members(a, {"a", "b", "c"});
    REQUIRE(a.learn("c", "127.0.0.1:7103"));
    cluster.stop("a");
    const auto bytes = address_file::read_bytes(cluster.options["a"].directory);
    CHECK(address_file::from_bytes(bytes.value()).value().addresses.size() == 2);
}

TEST_CASE("a host closes its addresses to other users, also those of an older release") {
    namespace fs = std::filesystem;
    seeded_hosts cluster;
    adapt::asio_host& first_run = cluster.start("a");
    add_idle_members(first_run, {"a", "b"});
    REQUIRE(first_run.learn("b", "127.0.0.1:7102"));
    cluster.stop("a");
    const std::string file = address_file::path_in(cluster.options["a"].directory);
    const auto is_closed = [&] {
        return (fs::status(file).permissions() & fs::perms::others_all) == fs::perms::none;
    };
    CHECK(is_closed());

    fs::permissions(file, fs::perms::others_read, fs::perm_options::add);
    add_idle_members(cluster.start("a"), {"a", "b"});
    CHECK(is_closed());
}

TEST_CASE("a host opens on the port that it names, or not at all, whichever call fails") {
    const bool is_tcp_only = GENERATE(false, true);
    const std::size_t calls = test::fail_each_call([&](const test::fault_plan& plan) {
        asio::io_context io;
        // Asio throws if its event loop cannot start, so that happens before the fault.
        const asio::ip::udp::socket unused(io);
        const auto opened = test::under(plan, [&] {
            return adapt::asio_host::open(
                io,
                {.name = "a", .cluster = "test", .listen = "127.0.0.1:0", .tcp_only = is_tcp_only});
        });
        const std::string_view failed = test::system_fault::failed();
        CAPTURE(plan.after, failed);
        if (!opened.has_value()) {
            CHECK_FALSE(failed.empty());
            return;
        }
        CHECK_FALSE((*opened)->address().ends_with(":0"));
        // Another free port is tried if the socket for datagrams fails.
        CHECK((failed.empty() || !is_tcp_only));
    });
    CHECK(calls >= 6);
}
