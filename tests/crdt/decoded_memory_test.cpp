// SPDX-License-Identifier: BSL-1.0
#include <coterie/crdt/detail/decoded_memory.hpp>

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

struct preamble {
    static constexpr bool has_constant_defaults = true;
    std::string text = std::string(30'000, 'x');
    COTERIE_FIELDS(text)
    auto operator<=>(const preamble&) const = default;
};

/// A few bytes of this struct decode to the long default of its preamble.
struct contract {
    std::uint32_t number = 0;
    std::optional<preamble> start{};
    COTERIE_FIELDS(number, start)
    auto operator<=>(const contract&) const = default;
};

struct tagged {
    std::uint32_t number = 0;
    std::vector<std::string> tags{};
    COTERIE_FIELDS(number, tags)
    auto operator<=>(const tagged&) const = default;
};

struct tree {
    std::vector<tree> children;
    COTERIE_FIELDS(children)
    bool operator==(const tree&) const = default;
};

constexpr causality::replica_id author{1, 1};

template <class Value>
void check_bound(const Value& value) {
    const auto bytes = encode(value);
    decode_limits limits;
    limits.max_memory = static_cast<std::size_t>(
        crdt::detail::most_decoded_memory(value, bytes.size()).value_or(0));
    CHECK(decode<Value>(bytes, limits).has_value());
}

template <class T>
void check_containers_of(T element) {
    crdt::g_set<T> grown;
    crdt::or_set<T> one_value;
    crdt::or_set<T> emptied;
    crdt::lww_map<std::uint32_t, T, std::uint64_t> latest;
    crdt::lww_map<std::uint32_t, T, std::uint64_t> tombstones;
    crdt::or_map<std::uint32_t, crdt::or_set<T>> sets;
    const T shared = element;
    for (std::uint32_t i = 1; i <= 130; ++i) {
        const causality::replica_id writer{i, 1};
        element.number = i;
        grown.add(element);
        crdt::or_set<T> concurrent;
        one_value.merge(concurrent.add(writer, shared).value());
        emptied.merge(concurrent.clear(writer));
        latest.assign_at(writer, i, i, element);
        tombstones.remove_at(writer, i, i);
        sets.update(author, i, [&](auto& set) { return set.add(author, element); }).value();
    }
    check_bound(grown);
    check_bound(one_value);
    check_bound(emptied);
    check_bound(latest);
    check_bound(tombstones);
    check_bound(sets);
}

template <class Value>
bool has_bound() {
    return crdt::detail::most_decoded_memory(Value(), 0).has_value();
}

}  // namespace

TEST_CASE("a container of structs decodes within the bound of its memory") {
    check_containers_of(contract{.start = preamble()});
    check_containers_of(tagged{});
    check_containers_of(tagged{.tags = std::vector<std::string>(1025)});
}

TEST_CASE("a value of unknown depth or with uncounted rows has no bound of its memory") {
    CHECK(has_bound<crdt::or_map<int, crdt::lww_register<contract>>>());
    CHECK_FALSE(has_bound<crdt::or_map<int, crdt::g_set<contract>>>());
    CHECK_FALSE(has_bound<crdt::lww_map<int, tree>>());
    CHECK_FALSE(has_bound<crdt::lww_map<int, std::vector<contract>>>());
    CHECK_FALSE(has_bound<crdt::lww_map<int, std::array<std::string, 2>>>());
}

TEST_CASE("seal pads a set of structs whose defaults exceed the memory that open allows") {
    // 9,000 preambles take 270 MB, and open allows 256 MiB for a small envelope.
    crdt::g_set<contract> contracts;
    for (std::uint32_t i = 0; i < 9'000; ++i) contracts.add({i, preamble()});
    REQUIRE(encode(contracts).size() < 100'000);
    CHECK(crdt::open<crdt::g_set<contract>>(crdt::seal(contracts)).value().size() == 9'000);
}
