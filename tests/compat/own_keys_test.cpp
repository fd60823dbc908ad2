// SPDX-License-Identifier: BSL-1.0

// A key of the user's own type that has only a std::hash, which differs between platforms.

#define COTERIE_NO_DEPRECATION_WARNINGS

#include <cstddef>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/error.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

struct user {
    std::string name;
    auto operator<=>(const user&) const = default;
};

}  // namespace

template <>
struct std::hash<user> {
    std::size_t operator()(const user& u) const { return std::hash<std::string>()(u.name); }
};

template <>
struct coterie::codec<user> {
    static void encode(writer& w, const user& u) { encode_to(w, u.name); }
    static std::expected<user, decode_error> decode(reader& r) {
        return r.result(user{r.value<std::string>()});
    }
};

TEST_CASE("std::hash is found at any depth of a key") {
    STATIC_REQUIRE_FALSE(coterie::detail::has_portable_hash<user>);
    STATIC_REQUIRE_FALSE(coterie::detail::has_portable_hash<double>);
    STATIC_REQUIRE_FALSE(
        coterie::detail::has_portable_hash<std::vector<std::pair<int, std::optional<user>>>>);
    STATIC_REQUIRE_FALSE(coterie::detail::has_portable_hash<std::variant<int, user>>);
}

TEST_CASE("with a token_of of its own, such a key works on every platform, with one fingerprint") {
    using value = replication::last_writer_wins<int>;
    const replication::store_identity<user> identity{
        .name = "a", .token_of = [](const user& u) { return hash_of(hash_key{}, u.name); }};
    const auto ring = placement::hash_ring::make({{.name = "a"}}, {.copies = 1}).value();
    const replication::replicated_map<user, value> map(identity, ring);

    value one;
    (void)one.apply(1, {});
    CHECK(replication::fingerprint_of({}, user{"ann"}, one) ==
          hash_of({}, encode(std::string("ann")), one.fingerprint({})));
}

#if defined(__GLIBCXX__) && defined(__x86_64__) && defined(__linux__)
TEST_CASE("on the platform of ec43dc4, such a key keeps its token") {
    CHECK(replication::store_identity<user>{}.token_of({"ann"}) == 0xD38DC54C08965509);
}
#endif
