// SPDX-License-Identifier: BSL-1.0

// Values that are above the message limit, because replicas have merged them or an earlier release has stored them.

#include <chrono>
#include <cstddef>
#include <string>
#include <variant>
#include <vector>

#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

constexpr std::size_t limit = 40'000;

/// Three nodes with the default options and 20 small keys. Each has taken one sibling of "large" while it was alone.
struct diverged_store : map_cluster<texts> {
    diverged_store() : map_cluster<texts>({"a", "b", "c"}, 3, {}) {
        limit_messages(limit);
        for (const char* name : {"a", "b", "c"}) start(name);
        run(seconds(3));
        for (int i = 0; i < 20; ++i) write("a", std::to_string(i), {.value = "small"});
        part({{"a"}, {"b"}, {"c"}});
        for (const char* name : {"a", "b", "c"})
            write(name, "large", {.value = std::string(limit * 2 / 3, name[0])}, {.w = 1});
        heal();
        run(minutes(3));
    }

    void check_has_all(const std::string& name) const {
        CHECK(keys(name).size() == 21);
        CHECK(at(name, "large").values().size() == 3);
        const auto status = (*this)[name].status().copies;
        CHECK(status.complete == status.ranges);
        CHECK(status.blocked == 0);
    }
};

bool is_part(const diverged_store::letter& l) {
    return std::holds_alternative<message_part>(l.what.what);
}

}  // namespace

TEST_CASE("siblings that exceed a message together reach all replicas", "[large_values]") {
    const diverged_store s;
    for (const char* name : {"a", "b", "c"}) s.check_has_all(name);
}

TEST_CASE("a new disk gets a value above the message limit", "[large_values]") {
    diverged_store s;
    int parts = 0;
    SECTION("over a good network") {}
    SECTION("if each message comes twice") { s.repeat(2); }
    SECTION("if parts are lost") {
        s.lose_if([&](const auto& l) {
            if (!is_part(l)) return false;
            ++parts;
            return parts < 30 && parts % 7 == 0;
        });
    }
    s.wipe("c");
    s.start("c");
    s.run(minutes(1));
    s.check_has_all("c");
}

TEST_CASE("a value above the message limit can be read and resolved", "[large_values]") {
    diverged_store s;
    SECTION("after it was merged") {}
    SECTION("after it was found on the disk") {
        for (const char* name : {"a", "b", "c"}) s.start(name);
        s.run(seconds(3));
    }
    s.crash("b");
    const auto all = s.read("a", "large");
    REQUIRE(all.result == outcome::ok);
    CHECK(all.value.values().size() == 3);
    CHECK(s.write("a", "large", {.value = "a fourth one"}).result == outcome::refused);
    CHECK(s.write("a", "large", {.seen = all.value.context(), .value = "one"}).result ==
          outcome::ok);
    CHECK(s.read("c", "large").value.values() == std::vector<std::string>{"one"});
}

TEST_CASE("a node that has left the ring hands over a value above the message limit",
          "[large_values]") {
    diverged_store s;
    s.view() = ring_view(ring_of({"d"}, 1), 3);
    s.start("d");
    s.tell_view();
    s.run(minutes(1));
    s.check_has_all("d");
    CHECK(s.keys("a").size() == 0);
}

TEST_CASE("only a part is sent in version 2", "[large_values]") {
    using message = store_message<std::string, text>;
    const auto bytes_of = [](const message& m) {
        std::vector<std::byte> bytes;
        writer w(bytes);
        encode_newest(w, m);
        std::vector<int> numbers;
        numbers.reserve(bytes.size());
        for (const std::byte b : bytes) numbers.push_back(std::to_integer<int>(b));
        return numbers;
    };
    CHECK(bytes_of({.request = 5, .ring = 1, .what = write_answer{true}}) ==
          std::vector{1, 5, 1, 7, 1});
    const message_part part{.transfer = 9, .size = 4, .offset = 3, .bytes = {std::byte{0x2A}}};
    CHECK(bytes_of({.request = 5, .ring = 1, .what = part}) ==
          std::vector{2, 5, 1, 10, 9, 4, 3, 1, 0x2A});
}
