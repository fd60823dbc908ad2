// SPDX-License-Identifier: BSL-1.0
#pragma once

// The recent changes of one range of etcd's keys, from the lines of its watch. Polls are answered from here.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <optional>
#include <utility>

#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/adapt/detail/etcd/queues.hpp>
#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Has all changes after `from()` and up to `seen()`.
class etcd_history {
public:
    explicit etcd_history(std::uint64_t revision = 0)
        : from_(revision), told_(revision), seen_(revision) {}

    [[nodiscard]] std::uint64_t from() const noexcept { return from_; }
    [[nodiscard]] std::uint64_t seen() const noexcept { return seen_; }
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
    [[nodiscard]] bool ends_with_removal() const noexcept {
        return !changes_.empty() && !changes_.back().exists();
    }
    /// Returns the number of keys at `seen()`, if an audit has counted them since the last change.
    [[nodiscard]] std::optional<std::uint64_t> key_count() const noexcept { return key_count_; }
    void set_key_count(std::optional<std::uint64_t> count) noexcept { key_count_ = count; }

    /// Takes the result in a line of the watch of `keys`.
    void take(const coordination::key_range& keys, const json& result);
    /// Returns what has changed after a revision, if anything has. Requires: after >= from().
    [[nodiscard]] std::optional<coordination::reply> news_after(std::uint64_t after);
    /// Forgets the oldest revisions above a size, but none that no poll has got yet. Returns: false if several of those
    /// are above the size, so that the watch should pause.
    [[nodiscard]] bool trim(std::size_t max_bytes);
    /// Forgets the part of a revision whose rest has not come, since a new watch sends it again.
    void drop_fragment() {
        for (; !changes_.empty() && changes_.back().modified > seen_; changes_.pop_back())
            bytes_ -= bytes_of(changes_.back());
    }

private:
    static std::size_t bytes_of(const coordination::key_value& k) {
        return sizeof k + k.key.size() + k.value.size();
    }

    std::uint64_t from_;
    std::uint64_t told_;  // the last revision that a poll has got or passed
    std::uint64_t seen_;
    std::optional<std::uint64_t> key_count_;
    std::deque<coordination::key_value> changes_;
    std::size_t bytes_ = 0;
};

inline void etcd_history::take(const coordination::key_range& keys, const json& result) {
    etcd_news news = etcd_news_in(result);
    if (!news.keys.empty()) key_count_.reset();
    for (std::size_t i = 0; i < news.keys.size(); ++i) {
        coordination::key_value& k = news.keys[i];
        if (k.modified <= seen_) continue;
        if (!belongs_to(keys, k)) {
            // A place of etcdctl ends when it is removed or loses its lease. Its last state may have been compacted.
            const json& before = member(member(result, "events")[i], "prev_kv");
            const bool was_place = before.is_object() ? belongs_to(keys, key_value_in(before))
                                                      : !k.exists() && may_belong_to(keys, k.key);
            if (!was_place) continue;
            k = {.key = k.key, .modified = k.modified};
        }
        bytes_ += bytes_of(k);
        changes_.push_back(std::move(k));
    }
    // The last revision of a fragment may go on in the next line.
    if (is_true(result, "fragment") && news.revision != 0) --news.revision;
    seen_ = std::max(seen_, news.revision);
}

inline std::optional<coordination::reply> etcd_history::news_after(std::uint64_t after) {
    told_ = std::max(told_, std::min(after, seen_));
    if (changes_.empty() || changes_.back().modified <= after) return std::nullopt;
    coordination::reply r{.revision = seen_};
    std::ranges::copy_if(changes_, std::back_inserter(r.keys),
                         [&](const auto& k) { return k.modified > after && k.modified <= seen_; });
    if (r.keys.empty()) return std::nullopt;
    told_ = seen_;
    return r;
}

inline bool etcd_history::trim(std::size_t max_bytes) {
    while (bytes_ > max_bytes && changes_.front().modified <= told_) {
        from_ = std::max(from_, changes_.front().modified);
        for (; !changes_.empty() && changes_.front().modified <= from_; changes_.pop_front())
            bytes_ -= bytes_of(changes_.front());
    }
    return bytes_ <= max_bytes || changes_.front().modified >= seen_;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
