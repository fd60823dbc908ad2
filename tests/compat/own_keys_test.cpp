// SPDX-License-Identifier: BSL-1.0

// A key of the user's own type that has only a std::hash, which differs between platforms.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>

#include "compat/library_cluster.hpp"
#include "compat/library_files.hpp"
#include "compat/own_keys.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/skip.hpp"

using namespace coterie;
using namespace coterie::test::library;

namespace {

#if defined(__GLIBCXX__) && defined(__x86_64__) && defined(__LP64__)
constexpr bool has_std_hash_of_releases = true;
#else
constexpr bool has_std_hash_of_releases = false;
#endif

/// Returns how many users of the map that 0.5.0 stored are read with their ages.
int users_found_by(std::uint64_t (*token_of)(const user&)) {
    const folder_copy copy(test::project_data_dir() / "releases/4f2b2063/own_keys");
    user_node node(copy.path(), 2);
    auto& map = node.add_map(token_of);
    int found = 0;
    for (int age = 1; age <= stored_users; ++age) {
        map.read(user_of_age(age), [&found, age](const auto& read) {
            found += read.value().value_or(0) == age ? 1 : 0;
        });
    }
    folder_host::run({&node});
    return found;
}

}  // namespace

TEST_CASE("std::hash is found at any depth of a key") {
    STATIC_REQUIRE_FALSE(coterie::detail::has_portable_hash<user>);
    STATIC_REQUIRE_FALSE(coterie::detail::has_portable_hash<double>);
    STATIC_REQUIRE_FALSE(
        coterie::detail::has_portable_hash<std::vector<std::pair<int, std::optional<user>>>>);
    STATIC_REQUIRE_FALSE(coterie::detail::has_portable_hash<std::variant<int, user>>);
}

TEST_CASE("with a token_of of its own, such a key works on every platform, with one fingerprint") {
    const replication::store_identity<user> identity{
        .name = "a", .token_of = [](const user& u) { return hash_of(hash_key{}, u.name); }};
    const auto ring = placement::hash_ring::make({{.name = "a"}}, {.copies = 1}).value();
    const replication::replicated_map<user, user_age> map(identity, ring);

    user_age one;
    (void)one.apply(1, {});
    CHECK(replication::fingerprint_of({}, user{"ann"}, one) ==
          hash_of({}, encode(std::string("ann")), one.fingerprint({})));
}

TEST_CASE("the token_of that the compile error gives finds the keys that std::hash has placed") {
    if (!has_std_hash_of_releases)
        return test::skip("the releases placed such keys only with libstdc++ on x86-64");
    const auto advised = [](const user& k) { return hash_of(hash_key{}, k); };
    CHECK(advised({"ann"}) == 0xD38DC54C08965509);  // the default token in ec43dc4
    CHECK(users_found_by(advised) == stored_users);
    CHECK(users_found_by([](const user& k) { return hash_of(hash_key{}, encode(k)); }) == 0);
}
