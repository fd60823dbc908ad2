// SPDX-License-Identifier: BSL-1.0
#pragma once

// An audit asks etcd whether ranges have changed since the last revision that their watches have seen. It is one
// transaction that compares and counts.
//
// A put leaves a key with a later revision. Without a put, a removal lowers the number of keys. Only a key that was
// created and removed again leaves no trace, so an audit never advances the revision of a watch.
//
// Source: applyCompare in etcdserver/apply.go of etcd 3.5.0: a comparison holds for a range if it holds for each key.

#include <algorithm>
#include <chrono>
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
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A range takes up to two reads, and etcd allows 128 in a transaction by default.
inline constexpr std::size_t max_audited_ranges = 64;

/// Limits the audits of one range, since etcd reads all of its keys for each one.
class audit_schedule {
public:
    /// Takes the revision of the store, and that which the watch has seen.
    void consider(std::uint64_t revision, std::uint64_t seen, steady_time now) noexcept {
        is_due_ = revision > seen && revision != audited_ && now >= not_before_;
    }
    /// Returns whether to begin an audit.
    [[nodiscard]] bool take_due() noexcept { return std::exchange(is_due_, false); }
    /// Returns whether the last audit has found no change.
    [[nodiscard]] bool has_passed() const noexcept { return audited_ != 0; }

    /// Spaces the audits so that etcd reads at most 1,000 keys a second for them.
    void succeed(std::uint64_t revision, std::uint64_t key_count, steady_time now) noexcept {
        constexpr std::uint64_t most_keys = 1'000'000;
        audited_ = revision;
        not_before_ =
            saturating_add(now, std::chrono::milliseconds(std::min(key_count, most_keys)));
        backoff_ = first_backoff;
    }
    /// Backs off, because the audits themselves may have made the server slow.
    void fail(steady_time now) noexcept {
        not_before_ = saturating_add(now, backoff_);
        backoff_ = std::min(4 * backoff_, last_backoff);
    }

private:
    static constexpr std::chrono::seconds first_backoff{10};
    static constexpr std::chrono::seconds last_backoff{1000};

    // The store had this revision at the last audit. It is 0 if that audit has found a change.
    std::uint64_t audited_ = 0;
    steady_time not_before_ = steady_time::min();
    std::chrono::seconds backoff_ = first_backoff;
    bool is_due_ = false;
};

/// One range of an audit.
struct audited_range {
    coordination::key_range keys;
    std::uint64_t seen = 0;
    /// The number of keys at the revision `seen`. It is read only once, since etcd may compact that revision.
    std::optional<std::uint64_t> key_count;
};

/// Returns the request of an audit.
inline etcd_call audit_request(const std::vector<audited_range>& ranges) {
    json no_puts = json::array();
    json counted = json::array();
    for (const audited_range& range : ranges) {
        json no_put = span_of(range.keys);
        no_put["target"] = "MOD";
        no_put["result"] = "LESS";
        no_put["mod_revision"] = std::to_string(range.seen + 1);
        no_puts.push_back(std::move(no_put));
        if (!range.key_count.has_value()) {
            json before = span_of(range.keys);
            before["revision"] = std::to_string(range.seen);
            counted.push_back(std::move(before));
        }
        counted.push_back(span_of(range.keys));
    }
    return compare_and_count(std::move(no_puts), std::move(counted));
}

/// Sets `key_count` of the ranges from the response to their audit. Returns: whether any of them has changed.
[[nodiscard]] inline bool read_audit(const json& response, std::vector<audited_range>& ranges) {
    bool has_changed = !is_true(response, "succeeded");
    std::size_t next = 0;
    for (audited_range& range : ranges) {
        if (!range.key_count.has_value()) range.key_count = count_in(response, next++);
        if (count_in(response, next++) != range.key_count) has_changed = true;
    }
    return has_changed;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
