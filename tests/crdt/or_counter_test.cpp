// SPDX-License-Identifier: BSL-1.0
#include <coterie/crdt/or_counter.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "crdt/replicas.hpp"
#include "crdt/specifications/or_counter.hpp"
#include "support/catch.hpp"

using namespace coterie;

namespace {

using exact_cart = crdt::or_map<std::string, crdt::or_counter<>>;

constexpr causality::replica_id europe{1, 1}, america{2, 1};

}  // namespace

TEST_CASE("an or_counter is the sum of the updates that no clear has seen") {
    test::check_specification<test::or_counter_case>(60, 100);
}

TEST_CASE("an or_counter in a map is the sum of the updates that no remove has seen") {
    using flat = crdt::or_map<std::uint32_t, crdt::or_counter<>>;
    test::check_specification<test::or_counters_case<flat>>(40, 100);
    test::check_specification<test::or_counters_case<crdt::or_map<std::uint32_t, flat>>>(40, 100);
}

TEST_CASE("a checkout that races with an update sells nothing twice") {
    const int change = GENERATE(1, 0, -1);
    exact_cart in_europe, in_america;
    in_america.merge(in_europe.increment(europe, "tea", 2).value());
    const exact_cart checkout = in_america.remove(america, "tea");
    in_america.merge(in_europe.increment(europe, "tea", change).value());
    in_europe.merge(checkout);
    CHECK(in_europe == in_america);
    CHECK(in_europe.find("tea").value().value() == change);
}

TEST_CASE("the sum of an or_counter follows its updates through many chunks, copies and moves") {
    crdt::or_counter<> early, late;
    for (int n = 1; n <= 1000; ++n) {
        late.merge(early.increment(europe, n).value());
        early.merge(late.decrement(america, 1).value());
    }
    CHECK(early.value() == 500'500 - 1000);
    for (int n = 0; n < 300; ++n) REQUIRE(late.increment(america, 2).has_value());
    late.merge(early.clear(europe));
    CHECK(early.value() == 0);
    CHECK(late.value() == 600);
    early = std::move(late);
    late = decode<crdt::or_counter<>>(encode(early)).value();
    CHECK(early.value() == 600);
    CHECK(late.value() == 600);
}

TEST_CASE("an or_counter takes 19 bytes for each update, until it is removed") {
    exact_cart cart;
    const auto size_after = [&cart](int updates) {
        for (int i = 0; i < updates; ++i) REQUIRE(cart.increment(europe, "tea").has_value());
        return encode(cart).size();
    };
    const std::size_t before = size_after(1000);
    CHECK(size_after(1000) - before == 19'000);
    cart.remove(europe, "tea");
    CHECK(size_after(0) < 30);
}

TEST_CASE("only a type with an or_counter is sealed in version 5") {
    constexpr std::size_t version = 4;
    CHECK(crdt::seal(exact_cart()).at(version) == std::byte{5});
    using stock = crdt::or_map<std::string, crdt::pn_counter<>>;
    const auto sealed_stock = crdt::seal(stock());
    CHECK(sealed_stock.at(version) == std::byte{3});
    CHECK(crdt::open<exact_cart>(sealed_stock).error().mismatch == decode_mismatch::other_type);
}

TEST_CASE("hostile bytes of or_counters") {
    crdt::or_counter<> count;
    REQUIRE(count.increment(europe, 300).has_value());
    REQUIRE(count.decrement(america, 2).has_value());
    test::check_hostile_bytes(count);
}
