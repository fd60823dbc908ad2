// SPDX-License-Identifier: BSL-1.0

// What the nodes of a replicated map must agree on. The numbers are those that ec43dc4 computed on x86-64 with
// libstdc++, so stores of that release hold their keys under them.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::id::literals;

namespace {

enum class letter : char {
    e_acute = '\xe9'
};

struct account {
    std::string name;
    std::int32_t branch = 0;

    [[nodiscard]] std::uint64_t hash(const hash_key& key) const {
        return hash_of(key, name, branch);
    }
    friend bool operator==(const account&, const account&) = default;
};

template <class Key>
std::uint64_t token(const Key& key) {
    return replication::store_identity<Key>{}.token_of(key);
}

template <class Value>
Value written(const typename Value::update& update) {
    Value value;
    replication::write_stamp stamp{};
    stamp.time = causality::hybrid_timestamp::from_word(0x0123'4567'89AB'CDEF);
    stamp.writer = {1, 2};
    (void)value.apply(update, stamp);
    return value;
}

}  // namespace

TEST_CASE("a key has the token that ec43dc4 gave it on x86-64") {
    CHECK(token(std::string("caf\xc3\xa9")) == 0xD62695B1742B13C3);
    CHECK(token(std::string(40, '\xe9')) == 0x869D887DF45F61FD);
    CHECK(token(std::u16string(u"caf\u00e9")) == 0x0B6CFFE07219C929);
    CHECK(token(std::int64_t{-7}) == 0x0383A8EE5D6D6EE7);
    CHECK(token(-7L) == 0x0383A8EE5D6D6EE7);
    CHECK(token(std::size_t{7}) == 0x8F7B7ABFC1E4DE02);
    CHECK(token(std::pair('\xe9', 1)) == 0x1C38094A76ECA7FE);
    CHECK(token(letter::e_acute) == 0xDC7E77562733035A);
    CHECK(token(std::array<std::uint8_t, 8>{1, 2, 3, 4, 5, 6, 7, 200}) == 0x42B23184CEFBAA99);
    CHECK(token("017f22e2-79b0-7cc3-98c4-dc0c0c07398f"_uuid) == 0xD161027F748CA6C7);
    CHECK(token("01ARZ3NDEKTSV4RRFFQ69G5FAV"_ulid) == 0xF49DF86FD662C9B5);
    CHECK(token(1541815603606036480_twitter) == 0x78E257BF78B5F602);
    CHECK(token(causality::replica_id{1, 2}) == 0xA6671F8DC1DD78E5);
    CHECK(token(causality::hybrid_timestamp::from_word(0x0123'4567'89AB'CDEF)) ==
          0xDFD005966B7A281B);
    CHECK(token(std::tuple(std::optional(true), std::vector{-1, 2},
                           std::map<int, char>{{1, '\xff'}})) == 0xB93FDEC5E8B48F8D);
    CHECK(token(std::variant<int, std::string>("a")) == 0xA9188C77D8B2C99F);
    CHECK(token(account{"ann", -1}) == 0x3CD0997E9D3DF9E8);
    CHECK(replication::number_of("n\xc5\x93ud") == 0x96692E4DED81251B);
}

TEST_CASE("a value has the fingerprint that ec43dc4 gave it on x86-64") {
    const hash_key secret{3, 4};
    const auto last = written<replication::last_writer_wins<int>>(1);
    CHECK(last.fingerprint(secret) == 0x4CAC359DA8A3245E);
    CHECK(replication::fingerprint_of(secret, causality::replica_id{1, 2}, last) ==
          0xBD4CBF2A43B656CE);
    CHECK(written<replication::siblings<int>>({.value = 1}).fingerprint(secret) ==
          0x35EA89AF173556F8);
}
