// SPDX-License-Identifier: BSL-1.0

// Each template of the library has a codec if its parts have one, and only then: what is asked first must not fail later
// in a hundred lines.

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/retired_replicas.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/dedup_wire.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/idempotency_wire.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace encodable_test {

/// Can be an element, a key, a value and a replica's name, but has no codec.
struct stranger {
    int x = 0;
    friend auto operator<=>(const stranger&, const stranger&) = default;
};

/// Is ordered, has a codec, and no default.
struct pinned {
    explicit pinned(std::uint8_t v) : x(v) {}
    std::uint8_t x;
    friend auto operator<=>(const pinned&, const pinned&) = default;
};

/// Is regular and ordered, and has no hash.
struct unhashed {
    int x = 0;
    friend auto operator<=>(const unhashed&, const unhashed&) = default;
};

}  // namespace encodable_test

using encodable_test::pinned;
using encodable_test::stranger;
using encodable_test::unhashed;

template <>
struct std::hash<stranger> {
    std::size_t operator()(const stranger& s) const { return static_cast<std::size_t>(s.x); }
};

template <>
struct coterie::codec<pinned> {
    static void encode(writer& w, const pinned& p) { w.fixed(p.x); }
    static coterie::expected<pinned, decode_error> decode(reader& r) {
        return r.result(pinned(r.fixed<std::uint8_t>()));
    }
};

namespace {

/// What is true of `Template` with a part that has a codec, and false with one that has none.
template <template <class...> class Template, class... Rest>
constexpr bool follows_its_first_part =
    encodable<Template<std::string, Rest...>> && !encodable<Template<stranger, Rest...>> &&
    !encodable<std::vector<Template<stranger, Rest...>>> &&
    !encodable<std::optional<std::pair<int, Template<stranger, Rest...>>>>;

/// The same of the name of a replica, which stands alone or last.
template <class Good, class Bad>
constexpr bool tells_apart = encodable<Good> && !encodable<Bad>;

// core
static_assert(follows_its_first_part<std::vector>);
static_assert(follows_its_first_part<std::optional>);
static_assert(follows_its_first_part<std::pair, int>);
static_assert(tells_apart<std::pair<int, int>, std::pair<int, stranger>>);
static_assert(tells_apart<std::array<int, 2>, std::array<stranger, 2>>);

// causality
static_assert(follows_its_first_part<causality::version_vector>);
static_assert(follows_its_first_part<causality::vector_clock>);
static_assert(follows_its_first_part<causality::causal_context>);
static_assert(follows_its_first_part<causality::retired_replicas>);
static_assert(follows_its_first_part<causality::lamport_timestamp>);
static_assert(follows_its_first_part<causality::dotted_version_vector_set>);
static_assert(tells_apart<causality::dotted_version_vector_set<int, int>,
                          causality::dotted_version_vector_set<int, stranger>>);

// crdt
static_assert(follows_its_first_part<crdt::g_counter>);
static_assert(follows_its_first_part<crdt::pn_counter>);
static_assert(follows_its_first_part<crdt::bounded_counter>);
static_assert(follows_its_first_part<crdt::ew_flag>);
static_assert(follows_its_first_part<crdt::dw_flag>);
static_assert(follows_its_first_part<crdt::g_set>);
static_assert(follows_its_first_part<crdt::two_phase_set>);
static_assert(follows_its_first_part<crdt::or_set>);
static_assert(follows_its_first_part<crdt::rw_set>);
static_assert(follows_its_first_part<crdt::mv_register>);
static_assert(follows_its_first_part<crdt::max_register>);
static_assert(follows_its_first_part<crdt::min_register>);
static_assert(follows_its_first_part<crdt::lww_register>);
static_assert(follows_its_first_part<crdt::lww_map, int>);
static_assert(follows_its_first_part<crdt::or_map, crdt::ew_flag<>>);
static_assert(tells_apart<crdt::or_set<int, int>, crdt::or_set<int, stranger>>);
static_assert(tells_apart<crdt::rw_set<int, int>, crdt::rw_set<int, stranger>>);
static_assert(tells_apart<crdt::mv_register<int, int>, crdt::mv_register<int, stranger>>);
static_assert(tells_apart<crdt::lww_register<int, int, int>, crdt::lww_register<int, stranger>>);
static_assert(
    tells_apart<crdt::lww_register<int, int, int>, crdt::lww_register<int, int, stranger>>);
static_assert(tells_apart<crdt::lww_map<int, int, int>, crdt::lww_map<int, stranger>>);
static_assert(tells_apart<crdt::lww_map<int, int, int>, crdt::lww_map<int, int, stranger>>);
static_assert(
    tells_apart<crdt::lww_map<int, int, int, int>, crdt::lww_map<int, int, int, stranger>>);

// A map, by each kind of value that it has, and by what these hold.
template <class Good, class Bad>
constexpr bool is_told_by_map = tells_apart<crdt::or_map<int, Good>, crdt::or_map<int, Bad>> &&
                                tells_apart<crdt::or_map<int, crdt::or_map<int, Good>>,
                                            crdt::or_map<int, crdt::or_map<int, Bad>>> &&
                                !encodable<crdt::or_map<stranger, Good>> &&
                                !encodable<crdt::or_map<int, crdt::or_map<stranger, Good>>>;
static_assert(is_told_by_map<crdt::or_set<int>, crdt::or_set<stranger>>);
static_assert(is_told_by_map<crdt::rw_set<int>, crdt::rw_set<stranger>>);
static_assert(is_told_by_map<crdt::mv_register<int>, crdt::mv_register<stranger>>);
static_assert(is_told_by_map<crdt::g_set<int>, crdt::g_set<stranger>>);
static_assert(is_told_by_map<crdt::max_register<int>, crdt::max_register<stranger>>);
static_assert(is_told_by_map<crdt::lww_register<int>, crdt::lww_register<stranger>>);
static_assert(is_told_by_map<crdt::lww_map<int, int>, crdt::lww_map<int, stranger>>);
template <class Replica>
using counts = crdt::or_map<int, crdt::pn_counter<Replica>, Replica>;
static_assert(tells_apart<counts<int>, counts<stranger>>);

// What goes into an envelope is what has a codec.
static_assert(crdt::sealable<crdt::or_set<int>> && !crdt::sealable<crdt::or_set<stranger>>);

template <class T>
using message_of = crdt::anti_entropy_message<crdt::or_set<T>>;
static_assert(follows_its_first_part<message_of>);

// retry
static_assert(follows_its_first_part<retry::dedup_snapshot>);
static_assert(follows_its_first_part<retry::call_record>);
static_assert(follows_its_first_part<retry::producer_sequencer>);

// Where a decoder makes an element before it reads it, one without a default is refused.
static_assert(encodable<pinned> && encodable<std::vector<pinned>> &&
              encodable<std::optional<pinned>> && encodable<crdt::g_set<pinned>> &&
              encodable<crdt::max_register<pinned>>);
static_assert(!encodable<std::array<pinned, 2>> && !encodable<retry::dedup_snapshot<pinned>> &&
              !encodable<crdt::mv_register<pinned>> && !encodable<crdt::lww_register<pinned>> &&
              !encodable<crdt::lww_map<pinned, int>> && encodable<crdt::lww_map<int, pinned>>);

// What is kept in a hash table has a hash.
template <template <class...> class Table, class T, class... Rest>
concept can_hold = requires { typename Table<T, Rest...>; };
static_assert(keyed_hashable<stranger> && !keyed_hashable<unhashed>);
static_assert(keyed_hashable<std::vector<std::pair<int, stranger>>> &&
              !keyed_hashable<std::vector<std::pair<int, unhashed>>> &&
              !keyed_hashable<std::optional<unhashed>> && !keyed_hashable<std::array<unhashed, 2>>);
static_assert(can_hold<crdt::or_set, stranger> && !can_hold<crdt::or_set, unhashed> &&
              !can_hold<crdt::or_set, pinned>);
static_assert(can_hold<crdt::g_set, unhashed> && can_hold<crdt::rw_set, unhashed>);
static_assert(can_hold<retry::dedup_window, stranger> && !can_hold<retry::dedup_window, unhashed>);
static_assert(can_hold<retry::producer_sequencer, stranger> &&
              !can_hold<retry::producer_sequencer, unhashed>);
static_assert(can_hold<retry::memory_call_store, stranger, int> &&
              !can_hold<retry::memory_call_store, unhashed, int>);

}  // namespace

TEST_CASE("a type has a codec if its parts have one, and only then") { SUCCEED("it compiles"); }
