// SPDX-License-Identifier: BSL-1.0
#pragma once

// The queue of a lock in etcd has places of two kinds. Those of this library are "name/~...". Those of `etcdctl lock`,
// `etcdctl elect` and Go's package concurrency are "name/<lease in hex>", with that lease. Both are ordered by the
// revision that created them. etcdctl waits for every older key below "name/", so it needs nothing more from us.
//
// Source: client/v3/concurrency/mutex.go, election.go and key.go of etcd 3.4.23 and 3.6.6.

#include <array>
#include <charconv>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/base64.hpp>
#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns whether the range is `queue_of(name)`.
inline bool is_etcd_queue(const coordination::key_range& keys) {
    return keys.is_prefix && keys.key.ends_with("/~");
}

/// Returns "name/" for the queue "name/~".
inline std::string folder_of_etcd_queue(const coordination::key_range& queue) {
    return queue.key.substr(0, queue.key.size() - 1);
}

/// Returns what to ask etcd for. For a queue it spans both kinds of places, and `belongs_to` drops the keys between.
inline json span_of(const coordination::key_range& keys) {
    json range = range_of(keys);
    if (is_etcd_queue(keys)) range["key"] = to_base64(folder_of_etcd_queue(keys) + '1');
    return range;
}

/// Returns whether a key from `span_of(keys)` counts.
inline bool belongs_to(const coordination::key_range& keys, const coordination::key_value& k) {
    if (!is_etcd_queue(keys) || keys.contains(k.key)) return true;
    std::array<char, 16> hex{};
    char* const end = std::to_chars(hex.data(), hex.data() + hex.size(), k.lease, 16).ptr;
    return k.key == folder_of_etcd_queue(keys).append(hex.data(), end);
}

/// Returns whether a key has the name of one of etcdctl's places, for a removal whose lease is not known.
inline bool may_belong_to(const coordination::key_range& queue, std::string_view key) {
    return key.find_first_not_of("0123456789abcdef", queue.key.size() - 1) == key.npos;
}

/// Returns the range in which the places of etcdctl are.
inline json foreign_span_of(const coordination::key_range& queue) {
    const std::string folder = folder_of_etcd_queue(queue);
    return {{"key", to_base64(folder + '1')}, {"range_end", to_base64(folder + 'g')}};
}

/// Counts a place, and all places of this library in its queue. The transaction succeeds if no key that could be a place
/// of etcdctl has a lease, so that a free lock takes one request whatever else is stored below its name.
inline etcd_call etcd_look_for(const coordination::request& preceding) {
    const coordination::key_range queue = siblings_of(preceding.keys.key);
    json no_lease = foreign_span_of(queue);
    no_lease["target"] = "LEASE";
    no_lease["result"] = "EQUAL";
    no_lease["lease"] = "0";
    return compare_and_count(json::array({std::move(no_lease)}),
                             json::array({range_of({.key = preceding.keys.key}), range_of(queue)}));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
