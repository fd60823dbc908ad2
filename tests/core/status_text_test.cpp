// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/status_text.hpp>

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include <coterie/core/channel.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"

using coterie::append_field;

namespace {

struct without_text {};

template <class T>
std::string field(const T& value) {
    std::string out;
    append_field(out, "x", value);
    return out;
}

}  // namespace

TEST_CASE("fields stand on one line, with a space between them") {
    std::string out;
    append_field(out, "peers", 3);
    append_field(out, "refused", std::uint64_t{0});
    CHECK(out == "peers=3 refused=0");
    out = "replication: ";
    append_field(out, "peers", 3);
    CHECK(out == "replication: peers=3");
    out = "first line\n";
    append_field(out, "peers", 3);
    CHECK(out == "first line\npeers=3");
}

TEST_CASE("a list of members gives each field the name of its member") {
    const int peers = 3;
    const bool is_ready = true;
    const std::string leader = "a, b";
    std::string out;
    COTERIE_DETAIL_APPEND_FIELDS(out, peers, leader, is_ready);
    CHECK(out == "peers=3 leader=\"a, b\" is_ready=1");
}

TEST_CASE("numbers of each kind are in decimal, yes and no are 1 and 0") {
    CHECK(field(std::numeric_limits<std::uint64_t>::max()) == "x=18446744073709551615");
    CHECK(field(std::numeric_limits<std::int64_t>::min()) == "x=-9223372036854775808");
    CHECK(field(std::int8_t{-1}) == "x=-1");
    CHECK(field(std::uint8_t{255}) == "x=255");
    CHECK(field(true) == "x=1");
    CHECK(field(false) == "x=0");
}

TEST_CASE("a text is quoted where it would not end at the next space, and never leaves its line") {
    CHECK(field("n1") == "x=n1");
    CHECK(field(std::string("10.0.0.1:7000")) == "x=10.0.0.1:7000");
    CHECK(field("") == "x=\"\"");
    CHECK(field("two words") == "x=\"two words\"");
    CHECK(field("a=b") == "x=\"a=b\"");
    CHECK(field("say \"no\"") == "x=\"say \\\"no\\\"\"");
    CHECK(field("a\\") == "x=\"a\\\\\"");
    CHECK(field("a\nrefused=9").find('\n') == std::string::npos);
    CHECK(field("\xC3\xA9") == "x=\"\xC3\xA9\"");
}

TEST_CASE("whatever has a text form can be a field") {
    CHECK(field(coterie::channel::stream) == "x=stream");
    CHECK(field(coterie::decode_error{coterie::decode_errc::truncated, 7}) ==
          "x=\"input ends inside a value at byte 7\"");
    STATIC_REQUIRE(coterie::status_value<std::string_view>);
    STATIC_REQUIRE_FALSE(coterie::status_value<without_text>);
    STATIC_REQUIRE_FALSE(coterie::status_value<double>);
}
