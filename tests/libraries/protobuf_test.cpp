// SPDX-License-Identifier: BSL-1.0

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/wrappers.pb.h>

#include <chrono>
#include <cmath>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/protobuf.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"
#include "values.pb.h"

using namespace coterie;
using google::protobuf::StringValue;
using values::Account;
using values::Order;
using values::Receipt;

namespace values {

// NOLINTBEGIN(misc-use-anonymous-namespace): argument-dependent lookup must find them
static bool operator==(const Account& a, const Account& b) { return a.number() == b.number(); }
static std::weak_ordering operator<=>(const Account& a, const Account& b) {
    return a.number() <=> b.number();
}
// NOLINTEND(misc-use-anonymous-namespace)

}  // namespace values

template <>
struct coterie::codec<Account> {
    static void encode(writer& w, const Account& x) { w.varint(x.number()); }
    static expected<Account, decode_error> decode(reader& r) {
        Account x;
        x.set_number(r.value<std::uint32_t>());
        return r.result(std::move(x));
    }
};

namespace {

// An order by bytes would mean nothing, and would differ between schemas.
static_assert(std::regular<Order> && !std::totally_ordered<Order>);

std::vector<std::byte> bytes_of(std::initializer_list<int> numbers) {
    std::vector<std::byte> bytes;
    for (const int number : numbers) bytes.push_back(static_cast<std::byte>(number));
    return bytes;
}

Order order_of(int amount) {
    Order order;
    order.set_amount(amount);
    order.set_item("tea");
    order.set_price(std::numeric_limits<double>::quiet_NaN());
    return order;
}

StringValue text_message(const std::string& text) {
    StringValue message;
    message.set_value(text);
    return message;
}

/// Returns what a node with the type T receives.
template <class T>
T received_as(const auto& sent) {
    return decode<T>(encode(sent)).value();
}

template <class Crdt>
Crdt converged(Crdt a, Crdt b) {
    const auto from_a = received_as<Crdt>(a);
    a.merge(crdt::open<Crdt>(crdt::seal(b)).value());
    b.merge(from_a);
    CHECK((a == b));
    CHECK((encode(a) == encode(b)));
    return a;
}

struct shipment {
    Order order;
    std::map<std::string, Receipt> receipts;
    std::vector<shipment> parts;

    COTERIE_FIELDS(order, receipts, parts)
    bool operator==(const shipment&) const = default;
};

struct journal {
    using command = std::pair<StringValue, Receipt>;
    using answer = Receipt;

    answer apply(const command& line) {
        text.mutable_value()->append(line.first.value());
        return line.second;
    }

    StringValue text;

    COTERIE_FIELDS(text)
};

/// Stores a text, and returns its first bytes.
struct excerpts {
    using command = StringValue;
    using answer = StringValue;

    answer apply(const command& text) {
        rows.put("last", text.value());
        return text_message(text.value().substr(0, length));
    }
    consensus::state_store* store() { return &rows; }

    consensus::simulated_state rows;
    std::size_t length = 0;
};

/// Writes on one node of a replicated map, and returns what another node reads.
template <class Value>
Value written_and_read(const typename Value::update& valid, const typename Value::update& invalid) {
    using map = replication::replicated_map<int, Value>;
    const auto ring = placement::hash_ring::make({{.name = "a"}, {.name = "b"}}, {.copies = 2});
    std::vector<hosted<map>*> nodes;
    std::optional<Value> read;
    bool is_refused = false;
    sim::world world(1);
    sim::host_network net(world);
    for (const char* name : {"a", "b"}) {
        net.add(name, [&](host& node) {
            auto& added = *node.add("map", map(node, ring.value())).value();
            added.on_event(
                replication::store_driver(added, replication::memory_store<int, Value>()));
            nodes.push_back(&added);
        });
    }
    world.run_for(std::chrono::seconds(4));
    nodes[0]->write(7, valid, {}, [](const auto& done) { CHECK(done.has_value()); });
    world.run_for(std::chrono::seconds(4));
    nodes[0]->write(7, invalid, {}, [&](const auto& done) { is_refused = !done.has_value(); });
    world.run_for(std::chrono::milliseconds(1));
    CHECK(is_refused);
    nodes[1]->read(7, {}, [&](const auto& found) { read = found.value(); });
    world.run_for(std::chrono::seconds(4));
    return read.value_or(Value());
}

}  // namespace

TEST_CASE("A message is its length and protobuf's bytes") {
    // A tag is 8 times the field's number plus the wire type. 150 is the varint 96 01.
    Order order;
    CHECK((encode(order) == bytes_of({0})));
    CHECK((received_as<Order>(order) == order));
    order.set_amount(150);
    order.set_item("ab");
    CHECK((encode(order) == bytes_of({7, 0x08, 0x96, 0x01, 0x12, 2, 'a', 'b'})));
    CHECK((decode<Order>(bytes_of({7, 0x12, 2, 'a', 'b', 0x08, 0x96, 0x01})).value() == order));
}

TEST_CASE("Messages are equal if their types and fields are") {
    Order up = order_of(1);
    Order down = order_of(1);
    for (int i = 0; i <= 50; ++i) {
        (*up.mutable_sizes())[i] = 1;
        (*down.mutable_sizes())[50 - i] = 1;
    }
    CHECK((encode(up) == encode(down)));
    CHECK((up == down));
    CHECK((order_of(1) != order_of(2)));
    CHECK((Order() != Receipt()));
}

TEST_CASE("Bytes that are no message are an error") {
    // These are the tag 0, a cut varint, the end of no group, and a string beyond the end.
    for (const auto& bytes : {bytes_of({1, 0}), bytes_of({2, 0x08, 0x96}), bytes_of({1, 0x0C}),
                              bytes_of({3, 0x12, 5, 'a'})}) {
        const auto order = decode<Order>(bytes);
        REQUIRE(!order.has_value());
        CHECK(order.error().code == decode_errc::invalid_value);
    }
    CHECK(decode<Order>(bytes_of({3, 0x08, 1})).error().code == decode_errc::truncated);
}

TEST_CASE("The limits of a decoder apply to a message") {
    Order deep;
    Order* last = &deep;
    for (int i = 0; i < 150; ++i) last = last->mutable_previous();
    CHECK(!try_encode(deep).has_value());
    CHECK(try_encode(deep, {.max_depth = 150}).has_value());

    google::protobuf::ListValue list;
    for (int i = 0; i < 1'000; ++i) list.add_values();
    CHECK(try_encode(list).has_value());
    CHECK(!try_encode(list, {.max_memory = 8'000}).has_value());
}

TEST_CASE("A message without a required field decodes") {
    Receipt receipt;
    receipt.set_size(3);
    const auto back = received_as<Receipt>(receipt);
    CHECK(!back.IsInitialized());
    CHECK(back.size() == 3);
}

TEST_CASE("A message with invalid UTF-8 is refused before it is stored") {
    crdt::lww_register<StringValue, int, int> name;
    name.assign_at(1, 1, text_message("\xFF"));
    CHECK(!try_encode(name).has_value());
    CHECK(!crdt::try_seal(name).has_value());
    CHECK_THROWS_AS(crdt::seal(name), bad_expected_access<decode_error>);
}

TEST_CASE("Registers and maps of messages converge, also in a tie") {
    crdt::lww_register<Order, int, int> a;
    crdt::lww_register<Order, int, int> b;
    a.assign_at(1, 5, order_of(1));
    b.assign_at(1, 5, order_of(2));
    a = converged(a, b);
    CHECK(a.get_if()->amount() == 2);
    CHECK(std::isnan(a.get_if()->price()));

    crdt::lww_map<int, shipment, int, int> c;
    crdt::lww_map<int, shipment, int, int> d;
    const shipment sent{order_of(1), {{"paid", Receipt()}}, {shipment()}};
    c.assign_at(1, 5, 7, sent);
    d.assign_at(1, 5, 7, shipment());
    c = converged(c, d);
    CHECK((*c.get_if(7) == sent));
}

TEST_CASE("An mv_register in an or_map keeps concurrent messages") {
    using map = crdt::or_map<int, crdt::mv_register<Order, int>, int>;
    map all;
    for (const int me : {1, 2, 3}) {
        map own;
        const auto assign = [me](auto& value) { return value.assign(me, order_of(me % 2)); };
        REQUIRE(own.update(me, 7, assign).has_value());
        all = converged(all, own);
    }
    CHECK((all.find_or_default(7).values() == std::vector{order_of(0), order_of(1)}));
}

TEST_CASE("Replicas with other schemas pass on the fields that they do not know") {
    using with_all = crdt::mv_register<Order, int>;
    using with_item = crdt::mv_register<values::OrderWithItem, int>;
    using with_price = crdt::mv_register<values::OrderWithPrice, int>;
    with_all written;
    REQUIRE(written.assign(1, order_of(4)).has_value());
    auto direct = received_as<with_item>(written);
    const auto relayed = received_as<with_item>(received_as<with_price>(written));
    REQUIRE((encode(direct) != encode(relayed)));

    // Anti-entropy would refuse a delta with a reused dot.
    CHECK(!direct.find_reused_dot(relayed).has_value());
    direct.merge(relayed);
    CHECK((relayed <= direct));
    CHECK((received_as<with_all>(direct) == written));
    CHECK((received_as<with_all>(relayed) == written));
}

TEST_CASE("A program keeps its own codec and operators for a message") {
    Account plain;
    plain.set_number(9);
    Account noted = plain;
    noted.set_note("new");
    CHECK((encode(noted) == bytes_of({9})));
    CHECK((plain == noted));

    crdt::g_set<Account> accounts;
    accounts.add(plain);
    CHECK(accounts.contains(noted));
    crdt::max_register<Account> highest;
    highest.assign(plain);
    highest.assign(Account());
    CHECK(highest.get_if()->number() == 9);
}

TEST_CASE("Messages are the commands, results and state of Raft") {
    using cluster = consensus::replicated<journal>;
    std::map<std::string, hosted<cluster>*> nodes;
    std::vector<int> sizes;
    sim::world world(1);
    sim::host_network net(world);
    for (const char* name : {"a", "b", "c"}) {
        net.add(name, [&](host& node) {
            cluster own({.name = node.name(), .first_voters = {"a", "b", "c"}},
                        {.snapshot_after_bytes = 1});
            nodes[node.name()] = node.add("journal", std::move(own)).value();
        });
    }
    Receipt partial;
    partial.set_size(3);
    for (const char* text : {"one", "\xFF", "two"}) {
        nodes["a"]->submit({text_message(text), partial}, [&](const auto& receipt) {
            sizes.push_back(receipt.has_value() ? receipt->size() : -1);
        });
        world.run_for(std::chrono::seconds(5));
    }
    CHECK(sizes == std::vector{3, -1, 3});

    for (const char* name : {"a", "b", "c"}) {
        world.crash(world.find(name).value());
        world.restart(world.find(name).value());
    }
    world.run_for(std::chrono::seconds(5));
    for (const auto& node : nodes)
        CHECK(node.second->protocol().machine().text.value() == "onetwo");
}

TEST_CASE("A result that does not decode never reaches a state store") {
    using cluster = consensus::replicated<excerpts>;
    const std::string euro = "\xE2\x82\xAC";
    consensus::simulated_state::disk disk;
    std::size_t length = 1;
    hosted<cluster>* shared = nullptr;
    sim::world world(1);
    sim::host_network net(world);
    const auto only = net.add("a", [&](host& node) {
        cluster own({.name = "a", .first_voters = {"a"}}, {.snapshot_after_bytes = 1},
                    excerpts{{disk, 1}, length});
        shared = node.add("excerpts", std::move(own)).value();
    });
    shared->submit(text_message(euro), [](const auto& done) { CHECK(!done.has_value()); });
    world.run_for(std::chrono::seconds(5));
    CHECK(disk.rows.empty());

    // A corrected program finds the command in the log.
    length = euro.size();
    world.crash(only);
    world.restart(only);
    world.run_for(std::chrono::seconds(5));
    CHECK(shared->protocol().machine().rows.get("last") == euro);
}

TEST_CASE("A message is the value of a replicated map") {
    const StringValue blue = text_message("blue");
    const StringValue invalid = text_message("\xFF");
    const auto last = written_and_read<replication::last_writer_wins<StringValue>>(blue, invalid);
    REQUIRE(last.has_value());
    CHECK((*last.get_if() == blue));
    const auto all =
        written_and_read<replication::siblings<StringValue>>({{}, blue}, {{}, invalid});
    CHECK((all.values() == std::vector{blue}));
}
