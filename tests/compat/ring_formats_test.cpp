// SPDX-License-Identifier: BSL-1.0
// The formats of ring views, written out from docs/formats.md.

#include <cstdint>
#include <string>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/detail/leaderless/store_mark.hpp>
#include <coterie/replication/detail/ring/ring_message.hpp>
#include <coterie/replication/ring_manager.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/ring_view_codec.hpp>

#include "core/bytes.hpp"
#include "support/catch.hpp"

using namespace coterie;
using replication::ring_manager;
using replication::ring_view;

namespace {

placement::hash_ring ring_of_one(const std::string& name) {
    return placement::hash_ring::make({{.name = name}}, {.points = 1}).value();
}

}  // namespace

TEST_CASE("views of the ring and their records and messages have the specified bytes") {
    // 3 replicas, 1 point and the seed 0; one node with a name, the weight 1.0, no zone and no rack.
    const std::string ring_a = "03 01 00  01  0161 000000000000f03f 00 00";
    const std::string ring_b = "03 01 00  01  0162 000000000000f03f 00 00";
    ring_view view(ring_of_one("a"), 7);
    const std::string settled = "01 07" + ring_a + "00";
    const auto check_bytes = []<class T>(const T& value, const std::string& hex) {
        CHECK(test::to_hex(encode(value)) == test::to_hex(test::from_hex(hex)));
        CHECK(decode<T>(test::from_hex(hex)) == value);
    };
    check_bytes(view, settled);
    const ring_view before = view;
    view.begin_change(ring_of_one("b"));
    const std::string changing = "01 07" + ring_a + "01" + ring_b;
    check_bytes(view, changing);

    const replication::detail::ring_vote vote{
        .promised = {4, 5}, .accepted = {2, 3}, .value = view};
    const std::string voted = "03  02 04 05  02 02 03  01" + changing;
    check_bytes(
        ring_manager::record{.cluster = 9, .view = before, .is_recovering = true, .vote = vote},
        "04 09 01" + settled + "01" + voted);
    check_bytes(ring_manager::message{.kind = replication::detail::ring_message_kind::promise,
                                      .cluster = 9,
                                      .number = 7,
                                      .complete = 10,
                                      .ranges = 11,
                                      .is_ready = true,
                                      .vote = vote},
                "07 03 09 07 0a 0b 01" + voted);
}

TEST_CASE("the marks of each release say that a store is complete") {
    const hash_key secret{.k0 = 3, .k1 = 4};
    const std::string node = "a";
    ring_view view(ring_of_one(node), 7);
    // The one point divides the tokens into two ranges.
    const std::uint64_t ranges =
        hash_of(secret, view.now().same_until(placement::hash_token(0)), node) +
        hash_of(secret, ~std::uint64_t{0}, node);
    const auto bit = [](unsigned n) { return std::uint64_t{1} << n; };
    const std::uint64_t of_0_2 =
        bit(62) + ((ranges + hash_of(secret, node, std::uint64_t{7})) >> 2);
    const std::uint64_t of_0_3 = bit(61) + bit(59) + 7 * bit(35) +
                                 (ranges + hash_of(secret, node, std::uint64_t{0})) % bit(35);

    const replication::detail::view_marks settled(secret, node, view);
    view.begin_change(ring_of_one("b"));
    const replication::detail::view_marks changing(secret, node, view);
    view.end_change();
    const replication::detail::view_marks ended(secret, node, view);
    for (const std::uint64_t mark : {std::uint64_t{7}, of_0_2, of_0_3}) {
        CHECK(settled.is_complete(mark));
        CHECK(changing.is_complete(mark));
        CHECK(!ended.is_complete(mark));
    }
    CHECK(settled.make(true) == of_0_3);
    CHECK(changing.make(false) == of_0_3 - bit(59) + bit(60));
    for (const std::uint64_t old_mark : {std::uint64_t{9}, bit(62), bit(63) - 1})
        CHECK(settled.later_view(old_mark) == 0);
}

TEST_CASE("a mark fits the 63 bits that a custom store keeps") {
    const std::uint64_t limit = std::uint64_t{1} << 63;
    for (const std::uint64_t number : {std::uint64_t{1}, limit / 4 - 1, limit / 2 - 2}) {
        ring_view view(ring_of_one("a"), number);
        view.begin_change(ring_of_one("b"));
        const replication::detail::view_marks marks({.k0 = 3, .k1 = 4}, "a", view);
        CHECK(marks.make(true) < limit);
        CHECK(marks.is_complete(marks.make(true)));
        CHECK(!marks.is_complete(marks.make(false)));
        // 0.1.0 stored the plain number.
        CHECK(marks.is_complete(number));
        CHECK(marks.later_view(number) == 0);
    }
}
