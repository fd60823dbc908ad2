// SPDX-License-Identifier: BSL-1.0

// A protobuf message is refused as a key or a set element, with the reason. A compiler reports each type once, so each
// line has a type of its own.

#include <google/protobuf/wrappers.pb.h>

#include <compare>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/adapt/protobuf.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/rw_set.hpp>
#include <coterie/replication/detail/leaderless/key_hash.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/idempotency_table.hpp>

using namespace coterie;
using namespace coterie::crdt;
using namespace google::protobuf;

namespace {

#if COTERIE_MUST_FAIL
template <class Message>
using key = Message;
#else
template <class Message>
using key = int;
#endif

struct tree {
    std::vector<tree> children;
    std::variant<int, key<BoolValue>> leaf;

    COTERIE_FIELDS(children, leaf)
    bool operator==(const tree&) const = default;
};

// This is sound. The fields of `point` are not known before `outer` is complete.
struct outer {
    struct point {
        int x = 0;

        COTERIE_FIELDS(x)
        std::strong_ordering operator<=>(const point&) const = default;
    };
    g_set<point> points;
    lww_map<int, BoolValue> flags;
};

}  // namespace

// clang-format off
void use_as_keys() {
    (void)outer().points.contains({});
    (void)g_set<key<BoolValue>>().contains({});  // error: its bytes are not canonical
    (void)two_phase_set<key<BytesValue>>();  // error: its bytes are not canonical
    (void)rw_set<key<DoubleValue>>();  // error: its bytes are not canonical
    (void)or_set<key<FloatValue>>().contains({});  // error: its bytes are not canonical
    (void)lww_map<key<Int32Value>, int>();  // error: its bytes are not canonical
    (void)or_map<key<Int64Value>, lww_register<int>>();  // error: its bytes are not canonical
    (void)retry::dedup_window<key<StringValue>>({.when_full = retry::when_full::refuse}).insert({}, {});  // error: its bytes are not canonical
    (void)retry::idempotency_table<key<UInt32Value>, int>({.lease = no_limit, .when_full = retry::when_full::refuse}).begin({}, 0, {});  // error: its bytes are not canonical
    (void)replication::detail::token_for(replication::store_identity<key<UInt64Value>>(), key<UInt64Value>());  // error: its bytes are not canonical
    (void)g_set<std::pair<int, key<BoolValue>>>();  // error: its bytes are not canonical
    (void)or_set<tree>().contains({});  // error: its bytes are not canonical
    (void)hash_of({}, std::optional<key<BoolValue>>());  // error: its bytes are not canonical
    (void)encode(std::map<std::vector<key<BoolValue>>, int>());  // error: its bytes are not canonical
}
