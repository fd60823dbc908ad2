// SPDX-License-Identifier: BSL-1.0
#pragma once

// A probe asks etcd whether ranges have changed since the last revision that their watches have seen. It is one
// linearizable transaction of reads, so its response also shows that the server has a majority.
//
// A put leaves a key with a later revision. Without a put, a removal lowers the number of keys. Only a key that was
// created and removed again leaves no trace, so a probe never advances the revision of a watch.
//
// Source: RangeResponse in rpc.proto of etcd 3.6.6, and etcdserver/apply.go of 3.4.23: `count` ignores the filters.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/adapt/detail/etcd/queues.hpp>
#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline v0::adapt::detail {

/// A range takes up to two reads, and etcd allows 128 in a transaction by default.
inline constexpr std::size_t max_probed_ranges = 64;

/// One range of a probe.
struct probed_range {
    coordination::key_range keys;
    std::uint64_t seen = 0;
    /// The number of keys at the revision `seen`. It is read only once, since etcd may compact that revision.
    std::optional<std::uint64_t> key_count;
    bool has_changed = false;
};

/// Returns the request of a probe.
inline etcd_call probe_request(const std::vector<probed_range>& ranges) {
    json reads = json::array();
    for (const probed_range& range : ranges) {
        if (!range.key_count.has_value()) {
            json before = span_of(range.keys);
            before["revision"] = std::to_string(range.seen);
            before["count_only"] = true;
            reads.push_back({{"request_range", std::move(before)}});
        }
        json newer = span_of(range.keys);
        newer["min_mod_revision"] = std::to_string(range.seen + 1);
        newer["keys_only"] = true;
        newer["limit"] = "1";
        reads.push_back({{"request_range", std::move(newer)}});
    }
    return {.path = "/v3/kv/txn", .text = text_of({{"success", std::move(reads)}})};
}

/// Sets `key_count` and `has_changed` of the ranges from the response to their probe.
inline void read_probe(const json& response, std::vector<probed_range>& ranges) {
    const json& results = member(response, "responses");
    auto at = results.begin();
    const auto next = [&] {
        return at == results.end() ? json() : member(*at++, "response_range");
    };
    for (probed_range& range : ranges) {
        if (!range.key_count.has_value()) range.key_count = number_in(next(), "count");
        const json newer = next();
        range.has_changed =
            !member(newer, "kvs").empty() || number_in(newer, "count") != range.key_count;
    }
}

}  // namespace coterie::inline v0::adapt::detail
