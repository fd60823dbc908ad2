// SPDX-License-Identifier: BSL-1.0

// Anti-entropy between peers whose types or releases differ.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "core/bytes.hpp"
#include "support/catch.hpp"

using namespace coterie;

namespace {

template <class Element>
using set_replica = crdt::anti_entropy<crdt::g_set<Element>, std::string>;
using released_message = set_replica<std::uint16_t>::message;

}  // namespace

/// As in 0.3.0, the messages of this one type have only version 1.
template <>
struct coterie::versioned_codec<released_message> {
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 1;

    static void encode(writer& w, const released_message& m, std::uint8_t /*version*/) {
        encode_to(w, m);
    }
    static expected<released_message, decode_error> decode(reader& r, std::uint8_t /*version*/) {
        return codec<released_message>::decode(r);
    }
};

namespace {

/// The node "a" has the unsigned 7, whose bytes are those of a signed -4. The node "b" has the 1 of another type.
template <class Other>
struct unequal_pair {
    explicit unequal_pair(std::uint64_t seed) : world(seed) {
        add<unsigned>("a", "b", 7);
        add<Other>("b", "a", 1);
        for (unsigned restarted = 0; restarted < 2; ++restarted) {
            world.run_for(std::chrono::seconds(1));
            world.restart(restarted);
        }
        world.run_for(std::chrono::seconds(1));
    }

    template <class Element>
    void add(const char* name, const char* peer, Element element) {
        net.add(name, [peer, element](host& node) {
            crdt::g_set<Element> own;
            own.add(element);
            REQUIRE(node.add("set", set_replica<Element>(node.boot(), {peer}, own)));
        });
    }
    template <class Element>
    const set_replica<Element>& at(unsigned n) {
        return world.program<sim::host>(n)->template find<set_replica<Element>>("set")->protocol();
    }

    sim::world world;
    sim::host_network net{world};
};

}  // namespace

TEST_CASE("anti-entropy on a host refuses a peer with another type") {
    unequal_pair<int> pair(GENERATE(range(1U, 20U)));
    CHECK(std::ranges::equal(pair.at<unsigned>(0).state(), std::vector{7U}));
    CHECK(std::ranges::equal(pair.at<int>(1).state(), std::vector{1}));
    CHECK(pair.at<unsigned>(0).status().refused_other_type > 0);
    CHECK(pair.at<int>(1).status().refused_other_type > 0);
    CHECK(pair.at<unsigned>(0).status().peers_behind == 1);
}

TEMPLATE_TEST_CASE("anti-entropy on a host accepts the same encoding, also in version 1", "",
                   std::uint64_t, std::uint16_t) {
    unequal_pair<TestType> pair(1);
    CHECK(std::ranges::equal(pair.template at<unsigned>(0).state(), std::vector{1U, 7U}));
    CHECK(std::ranges::equal(pair.template at<TestType>(1).state(), std::vector{1U, 7U}));
}

TEST_CASE("only version 2 of a message of anti-entropy names its type") {
    set_replica<unsigned>::message sent{.session = 1, .up_to = 2, .delta = crdt::g_set<unsigned>()};
    sent.delta.emplace().add(7);
    using other_message = set_replica<int>::message;

    // This pins a documented limit.
    const auto misread = decode<other_message>(encode(sent)).value().delta;
    CHECK(misread.value_or(crdt::g_set<int>()).contains(-4));

    std::vector<std::byte> bytes;
    writer w(bytes);
    encode_newest(w, sent);
    // The version, and a signature of two bytes: a g_set of varints.
    CHECK(test::to_hex(bytes) == "02020466" + test::to_hex(encode(sent)));
    reader r(bytes);
    set_replica<int> other(2, {"a"});
    set_replica<int>::output out;
    const auto taken =
        other.receive("a", decode_version<other_message>(r).value(), steady_time(), out);
    REQUIRE_FALSE(taken.has_value());
    CHECK(taken.error() == crdt::anti_entropy_errc::other_type);
}
