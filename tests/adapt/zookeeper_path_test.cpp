// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/detail/zookeeper/names.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "support/catch.hpp"

namespace adapt = coterie::adapt;

TEST_CASE("A key is a path of ZooKeeper, and what ZooKeeper cannot have is escaped") {
    struct row {
        std::string_view key;
        std::string_view path;
    };
    constexpr row rows[] = {
        {"limits/x", "/limits/x"},
        {"jobs/nightly/~4711.1", "/jobs/nightly/~4711.1"},
        {"", "/%"},
        {"/", "/%/%"},
        {"a/", "/a/%"},
        {"a//b", "/a/%/b"},
        {".", "/%2E"},
        {"a/../b", "/a/%2E./b"},
        {"a/.../b", "/a/.../b"},
        {"100%", "/100%25"},
        {"a b\n", "/a%20b%0A"},
        {"gr\xC3\xB6\xC3\x9F"
         "e",
         "/gr%C3%B6%C3%9Fe"},
        {"zookeeper/quota", "/%7Aookeeper/quota"},
        {"a%-0000000001", "/a%25-0000000001"},
        {"a/%+", "/a/%25+"},
    };
    for (const auto& [key, path] : rows) {
        CHECK(adapt::zookeeper_path(key) == path);
        // The names lead back to the key.
        std::string back;
        for (std::string_view rest = path; !rest.empty();) {
            rest.remove_prefix(1);
            const auto name = adapt::parse_zookeeper_name(rest.substr(0, rest.find('/')));
            REQUIRE(name.has_value());
            CHECK_FALSE(name->sequence.has_value());
            back += name->part;
            rest.remove_prefix(std::min(rest.find('/'), rest.size()));
            if (!rest.empty()) back += '/';
        }
        CHECK(back == key);
    }
}

TEST_CASE("Names that no key has are not taken for one") {
    for (const char* name : {"zookeeper", "%+", "%2", "%2e", "%41", "a%", "%%", "a%-", "a%-12x",
                             "a%-99999999999", "a b", "."}) {
        INFO(name);
        CHECK_FALSE(adapt::parse_zookeeper_name(name).has_value());
    }
}

TEST_CASE("The number that ZooKeeper adds to a name is found, also after it has wrapped") {
    using name = adapt::zookeeper_name;
    CHECK(adapt::parse_zookeeper_name("~7.1%-0000000012") == name{"~7.1", 12});
    CHECK(adapt::parse_zookeeper_name("~7.1%--000000012") == name{"~7.1", -12});
    CHECK(adapt::parse_zookeeper_name("%%-0000000012") == name{"", 12});
    constexpr auto last = std::numeric_limits<std::int32_t>::max();
    constexpr auto first = std::numeric_limits<std::int32_t>::min();
    CHECK(adapt::is_counted_before(1, 2));
    CHECK_FALSE(adapt::is_counted_before(2, 2));
    CHECK_FALSE(adapt::is_counted_before(2, 1));
    CHECK(adapt::is_counted_before(last, first));
    CHECK(adapt::is_counted_before(last - 5, first + 5));
    CHECK_FALSE(adapt::is_counted_before(first, last));
    CHECK(adapt::is_counted_before(-1, 0));
}

TEST_CASE("The folder of a node is what its path has before the last slash") {
    CHECK(adapt::zookeeper_folder("/a/b/c") == "/a/b");
    CHECK(adapt::zookeeper_folder("/a") == "/");
}

TEST_CASE("A key has a natural path if ZooKeeper allows it and no other key is stored there") {
    const auto natural = [](std::string_view key) {
        return adapt::detail::natural_path(key, false).value_or("none");
    };
    for (const std::string key :
         {"a b", "50%", "a/zookeeper", "a%-1", "a b/c%20d", "\u00A0", "\uD7FF", "\uF900", "\uFFEF"})
        CHECK(natural(key) == '/' + key);
    CHECK(natural("/a/b") == "/a/b");
    CHECK(natural("/a%20b") == "/a%20b");
    for (const char* key : {"a/b",      "a%20b",    "a/%",    "/%/a",        "/",
                            "//a",      "a b/",     "a b/..", "zookeeper",   "/zookeeper/quota",
                            "a/~%+",    "a\x1F",    "a\x7F",  "\xC2\x9F",    "\uE000",
                            "\uF8FF",   "\uFFF0",   "\xC3",   "\U0001F600",  "\xED\xA0\x80",
                            "\xC0\xAF", "\xC3\x28", "\x80",   "\xE0\x82\xA0"}) {
        INFO(key);
        CHECK(natural(key) == "none");
    }
}

TEST_CASE("The places of Curator and kazoo are told from other nodes") {
    using adapt::detail::foreign_place_number;
    for (const std::string name : {"_c_1f-lock-", "_c_1f-latch-", "_c_1f-__READ__",
                                   "_c_1f-__WRIT__", "1f__lock__", "1f__rlock__"}) {
        CHECK(foreign_place_number(name + "0000000012") == 12);
        CHECK(foreign_place_number(name + "-000000012") == -12);
        CHECK_FALSE(foreign_place_number(name + "12").has_value());
    }
    for (const char* name : {"block-0000000012", "~7.1%+__lock__0000000012", "a-lock-0000000012x",
                             "a/b-lock-0000000012"})
        CHECK_FALSE(foreign_place_number(name).has_value());
}
