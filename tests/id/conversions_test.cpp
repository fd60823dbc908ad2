// SPDX-License-Identifier: BSL-1.0

// Ids to and from streams, blobs and times.

#include <chrono>
#include <cstddef>
#include <iomanip>
#include <istream>
#include <sstream>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/error.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

#include "support/catch.hpp"

using namespace coterie;
using namespace id::literals;

namespace {

using tweet_id = id::snowflake<id::layouts::twitter>;
constexpr auto some_ulid = "01ARZ3NDEKTSV4RRFFQ69G5FAV"_ulid;
constexpr auto some_uuid = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f"_uuid;
constexpr auto some_tweet = 1541815603606036480_twitter;

template <class Id>
void check_blobs(Id wanted) {
    const auto bytes = wanted.bytes();
    std::vector<std::byte> blob(bytes.begin(), bytes.end());
    CHECK(Id::from_blob(blob).value() == wanted);
    const std::string text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    CHECK(Id::from_blob(text).value() == wanted);
    CHECK(Id::from_blob(text + 'x').error() == parse_error{parse_errc::wrong_length, bytes.size()});
    blob.pop_back();
    CHECK(Id::from_blob(blob).error() == parse_error{parse_errc::wrong_length, blob.size()});
    CHECK(Id::from_blob(nullptr, 0).error() == parse_error{parse_errc::wrong_length, 0});
}

template <class Id>
void check_bounds() {
    const sys_milliseconds whole(std::chrono::hours(490'000));
    const wall_time precise = whole + std::chrono::nanoseconds(999'999);
    CHECK(Id::min_at(precise).value() == Id::min_at(whole).value());
    CHECK(Id::max_at(precise).value() == Id::max_at(whole).value());
    CHECK(Id::min_at(wall_time(std::chrono::nanoseconds(-1))).error() == id::id_errc::before_epoch);
    CHECK(Id::min_at(std::chrono::sys_seconds::min()).error() == id::id_errc::before_epoch);
    CHECK(Id::max_at(std::chrono::sys_seconds::max()).error() == id::id_errc::time_exhausted);
}

}  // namespace

static_assert(id::uuid().is_nil() && id::ulid().is_nil());
static_assert(!id::uuid::from_words(0, 1).is_nil() && !id::ulid::from_words(1, 0).is_nil());

TEST_CASE("an id is read from a blob of its length only") {
    check_blobs(some_ulid);
    check_blobs(some_uuid);
    check_blobs(some_tweet);
    CHECK(tweet_id::from_blob(std::vector<unsigned char>(8, 0xFF)).error().code ==
          parse_errc::out_of_range);
}

TEST_CASE("the bounds of a search take a time in any unit") {
    check_bounds<id::ulid>();
    check_bounds<id::uuid>();
    check_bounds<tweet_id>();
}

TEST_CASE("ids and their results print without an adapter") {
    std::ostringstream out;
    out << some_uuid << std::setw(4) << tweet_id::parse("15") << ' ' << id::ulid::parse("01");
    CHECK(out.str() ==
          "017f22e2-79b0-7cc3-98c4-dc0c0c07398f  15 error: wrong length at position 2");
    CHECK(Catch::Detail::stringify(tweet_id::parse("15")) == "15");
}

TEST_CASE("a stream gives ids up to a separator") {
    std::istringstream in(
        " 017F22E2-79B0-7CC3-98C4-DC0C0C07398F,01ARZ3NDEKTSV4RRFFQ69G5FAV\r\n1541815603606036480");
    id::uuid first;
    char comma = 0;
    id::ulid second;
    tweet_id third;
    in >> first >> comma >> second >> third;
    CHECK((in.eof() && !in.fail()));
    CHECK(first == some_uuid);
    CHECK(second == some_ulid);
    CHECK(third == some_tweet);
}

TEST_CASE("a stream refuses a word that is no id, and keeps the old id") {
    for (const auto& word :
         {std::string(), std::string(25, '0'), std::string(27, '0'), std::string("\xFF")}) {
        std::istringstream in(word);
        id::ulid kept = some_ulid;
        in >> kept;
        CHECK(in.fail());
        CHECK(kept == some_ulid);
    }
}

namespace {

// It is a template in its stream, so it is neither more nor less specialized than the library's operator.
template <class Stream>
Stream& operator>>(Stream& in, id::snowflake<id::layouts::mastodon>& x) {
    x = 7_mastodon;
    return in;
}

}  // namespace

TEST_CASE("a program's own operator for reading ids takes precedence") {
    std::istream in(nullptr);
    id::snowflake<id::layouts::mastodon> read;
    in >> read;
    CHECK(read.value() == 7);
}
