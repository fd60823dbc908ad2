// SPDX-License-Identifier: BSL-1.0

#include <coterie/id/uuid_v5.hpp>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include <coterie/id/uuid.hpp>

#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::id::literals;

TEST_CASE("uuid_v5 gives the vector of RFC 9562, appendix A.4, at compile time") {
    constexpr id::uuid site = id::uuid_v5(id::uuid_namespace_dns, "www.example.com");
    STATIC_REQUIRE(site == "2ed6657d-e927-568b-95e1-2665a8aea6a2"_uuid);
    CHECK(site.version() == 5);
    CHECK(site.variant() == id::uuid_variant::rfc9562);
}

TEST_CASE("uuid_v5 agrees with Python's uuid.uuid5 in each namespace") {
    const auto text = [](id::uuid name_space, std::string_view name) {
        return id::uuid_v5(name_space, name).to_string();
    };
    CHECK(text(id::uuid_namespace_dns, {}) == "4ebd0208-8328-5d69-8c44-ec50939c0967");
    CHECK(text(id::uuid_namespace_url, "https://example.com/orders/17") ==
          "2c6180c3-3c5d-5827-824c-e8783afd3ddc");
    CHECK(text(id::uuid_namespace_oid, "1.3.6.1") == "1447fa61-5277-5fef-a9b3-fbc6e44f4af3");
    CHECK(text(id::uuid_namespace_x500, "CN=Ada,O=Example") ==
          "55d513d9-d70a-5032-8e77-3c937d0faf3a");
    CHECK(text("2ed6657d-e927-568b-95e1-2665a8aea6a2"_uuid, "order 17") ==
          "9b1db95c-fdfc-52b6-8765-196f4ae201dd");
}

TEST_CASE("uuid_v5 hashes zero bytes and non-ASCII bytes as Python does") {
    const std::string name("\xC3\xA9\0z", 4);
    constexpr id::uuid wanted = "b1c1ae30-d1de-50b6-9e51-600d34cb424b"_uuid;
    CHECK(id::uuid_v5(id::uuid_namespace_dns, name) == wanted);
    CHECK(id::uuid_v5(id::uuid_namespace_dns, std::as_bytes(std::span(name))) == wanted);
}

TEST_CASE("uuid_v5 agrees with Python for each length of a name, across SHA-1's blocks") {
    // Each result is the next namespace, so the last one depends on all of them.
    id::uuid chained = id::uuid_namespace_dns;
    for (std::size_t size = 0; size < 200; ++size)
        chained = id::uuid_v5(chained, std::string(size, 'x'));
    CHECK(chained.to_string() == "8d009add-6ddf-50bf-9ea3-896ce9effe11");
}
