// SPDX-License-Identifier: BSL-1.0
#pragma once

// A part of a log: entries that follow each other, and the epoch of each. replication/leader_follower.hpp keeps its log
// in one, and sends and writes parts of it.
//
// An entry is a run of bytes. The first entry of an epoch has no bytes: it only says that the epoch has begun. Two logs
// that have an entry with the same index and epoch are equal up to there. So the first entries of epochs tell how far
// two logs are equal. The log remembers them also for entries that are gone.
//
// That rule holds only while an epoch has one leader. Each leader therefore draws a tag for its epoch. Logs with
// different tags for one epoch belong to different clusters.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/count_leading.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The greatest index and the greatest epoch of a log.
inline constexpr std::uint64_t max_log_number = std::uint64_t{1} << 62;

/// The first entry of an epoch, and the epoch.
struct epoch_start {
    std::uint64_t index = 0;
    std::uint64_t epoch = 0;
    std::uint64_t tag = 0;  ///< a number that the leader has drawn; 0 if it is not known

    friend bool operator==(const epoch_start&, const epoch_start&) = default;
};

/// A part of a log: the entries from `base() + 1` to `last()`. Thread safety: none.
class epoch_log {
public:
    /// The memory that an entry takes beside its bytes.
    static constexpr std::size_t entry_overhead = 16;
    /// The largest number of epochs that are remembered after their entries are gone.
    static constexpr std::size_t most_starts = 1'024;

    /// Returns the index before the first entry.
    [[nodiscard]] std::uint64_t base() const noexcept { return base_; }
    /// Returns the index of the last entry, or base() if there is none.
    [[nodiscard]] std::uint64_t last() const noexcept { return base_ + ends_.size(); }
    [[nodiscard]] bool empty() const noexcept { return ends_.empty(); }
    /// Returns the first entries of epochs, oldest first. For the entry `base()`, a part may only know its epoch.
    [[nodiscard]] const std::vector<epoch_start>& starts() const noexcept { return starts_; }
    /// Returns the epoch of an entry, also of one that is gone. It is 0 if the epoch is not remembered, and for index
    /// 0. Complexity: logarithmic in the epochs.
    [[nodiscard]] std::uint64_t epoch_at(std::uint64_t index) const noexcept {
        const std::size_t until = starts_until(index);
        return until == 0 ? 0 : starts_[until - 1].epoch;
    }
    /// Returns the tag of an epoch, or 0 if it is not known. Complexity: logarithmic in the epochs.
    [[nodiscard]] std::uint64_t tag_of(std::uint64_t epoch) const noexcept {
        const std::size_t until = epochs_until(epoch);
        return until > 0 && starts_[until - 1].epoch == epoch ? starts_[until - 1].tag : 0;
    }
    /// Returns the start of the oldest epoch that has a tag, or zeros.
    [[nodiscard]] epoch_start origin() const noexcept {
        for (const epoch_start& start : starts_)
            if (start.tag != 0) return start;
        return {};
    }
    /// Returns whether an entry begins an epoch, and so has no bytes. Requires: it is here.
    [[nodiscard]] bool begins_epoch(std::uint64_t index) const noexcept {
        const std::size_t until = starts_until(index);
        return until > 0 && starts_[until - 1].index == index;
    }
    /// Returns the bytes of an entry. They are valid until the log changes. Requires: it is here.
    [[nodiscard]] std::span<const std::byte> command(std::uint64_t index) const noexcept {
        COTERIE_ASSERT(index > base_ && index <= last());
        return std::span(bytes_).subspan(begin_of(index), begin_of(index + 1) - begin_of(index));
    }
    /// Returns the memory of the entries after `after`, up to `until`. Requires: both are here, or base().
    [[nodiscard]] std::size_t memory(std::uint64_t after, std::uint64_t until) const noexcept {
        COTERIE_ASSERT(base_ <= after && after <= until && until <= last());
        return begin_of(until + 1) - begin_of(after + 1) +
               static_cast<std::size_t>(until - after) * entry_overhead;
    }
    /// Returns the last entry up to `index` whose epoch is no later than this one.
    [[nodiscard]] std::uint64_t last_within(std::uint64_t index,
                                            std::uint64_t epoch) const noexcept {
        const std::size_t later = epochs_until(epoch);
        return later == starts_.size() ? index : std::min(index, starts_[later].index - 1);
    }
    /// Returns the last entry up to which both logs are equal. Entries that neither log remembers count as equal.
    /// Complexity: logarithmic in the epochs here, for each epoch of the other log.
    [[nodiscard]] std::uint64_t common_with(const epoch_log& other) const noexcept;

    /// Adds an entry. Requires: an epoch has begun.
    void add(std::span<const std::byte> command) {
        COTERIE_ASSERT(!starts_.empty());
        bytes_.insert(bytes_.end(), command.begin(), command.end());
        ends_.push_back(gone_ + bytes_.size());
    }
    /// Adds the entry that begins an epoch. Requires: it is later than all others.
    void begin_epoch(std::uint64_t epoch) {
        COTERIE_ASSERT(starts_.empty() || starts_.back().epoch < epoch);
        starts_.push_back({last() + 1, epoch});
        ends_.push_back(gone_ + bytes_.size());
    }
    /// Gives the last epoch a tag, if it is this epoch and has none. Returns: whether the log has changed.
    bool set_tag(std::uint64_t epoch, std::uint64_t tag) noexcept {
        if (tag == 0 || starts_.empty() || starts_.back().epoch != epoch || starts_.back().tag != 0)
            return false;
        starts_.back().tag = tag;
        return true;
    }
    /// Removes the tags, for a peer that does not know them.
    void clear_tags() noexcept {
        for (epoch_start& start : starts_) start.tag = 0;
    }
    /// Adds the entries of another log after `after`, up to `until`. Requires: `after` is the last entry here, and the
    /// other log has them.
    void add(const epoch_log& from, std::uint64_t after, std::uint64_t until);
    /// Returns a part of this log: the entries after `after`, up to `until`. With `starts`, it has the first entries of
    /// all epochs.
    [[nodiscard]] epoch_log part(std::uint64_t after, std::uint64_t until,
                                 bool with_starts = false) const;
    /// Removes the entries after this one. Requires: it is here, or base().
    void truncate(std::uint64_t index);
    /// Removes the entries up to this one. Requires: as truncate.
    void drop_until(std::uint64_t index);

    friend bool operator==(const epoch_log& a, const epoch_log& b) noexcept {
        if (a.base_ != b.base_ || a.starts_ != b.starts_ || a.bytes_ != b.bytes_) return false;
        return std::ranges::equal(a.ends_, b.ends_,
                                  [&](auto x, auto y) { return x - a.gone_ == y - b.gone_; });
    }

private:
    friend codec<epoch_log>;

    // The number of epochs that begin up to an entry.
    [[nodiscard]] std::size_t starts_until(std::uint64_t index) const noexcept {
        if (!starts_.empty() && starts_.back().index <= index) return starts_.size();
        return coterie::detail::count_leading(
            starts_, [index](const epoch_start& s) { return s.index <= index; });
    }
    // The number of epochs that are no later than this one.
    [[nodiscard]] std::size_t epochs_until(std::uint64_t epoch) const noexcept {
        return coterie::detail::count_leading(
            starts_, [epoch](const epoch_start& s) { return s.epoch <= epoch; });
    }
    // Where an entry begins in the bytes, also the one after the last.
    [[nodiscard]] std::size_t begin_of(std::uint64_t index) const noexcept {
        const auto before = static_cast<std::size_t>(index - base_ - 1);
        return before == 0 ? 0 : static_cast<std::size_t>(ends_[before - 1] - gone_);
    }

    std::uint64_t base_ = 0;
    std::vector<epoch_start> starts_;
    std::vector<std::byte> bytes_;
    std::vector<std::uint64_t> ends_;  // of each entry, counted from the first that there ever was
    std::uint64_t gone_ = 0;           // bytes of entries that were dropped
};

// --- details ---------------------------------------------------------------------------------------

inline std::uint64_t epoch_log::common_with(const epoch_log& other) const noexcept {
    std::uint64_t index = std::min(last(), other.last());
    for (;;) {
        const std::size_t here = starts_until(index);
        const std::size_t there = other.starts_until(index);
        if (here == 0 || there == 0) return index;
        const epoch_start& a = starts_[here - 1];
        const epoch_start& b = other.starts_[there - 1];
        if (a.epoch == b.epoch) return index;
        index = a.epoch > b.epoch ? last_within(index, b.epoch) : other.last_within(index, a.epoch);
    }
}

inline void epoch_log::add(const epoch_log& from, std::uint64_t after, std::uint64_t until) {
    COTERIE_ASSERT(after == last() && from.base_ <= after && after <= until &&
                   until <= from.last());
    for (std::size_t i = from.starts_until(after); i < from.starts_until(until); ++i)
        starts_.push_back(from.starts_[i]);
    const std::size_t begin = from.begin_of(after + 1);
    const std::size_t end = from.begin_of(until + 1);
    const std::uint64_t shift = gone_ + bytes_.size() - begin;  // may wrap, and comes back
    bytes_.insert(bytes_.end(), from.bytes_.begin() + static_cast<std::ptrdiff_t>(begin),
                  from.bytes_.begin() + static_cast<std::ptrdiff_t>(end));
    for (std::uint64_t i = after + 1; i <= until; ++i)
        ends_.push_back(from.begin_of(i + 1) + shift);
}

inline epoch_log epoch_log::part(std::uint64_t after, std::uint64_t until, bool with_starts) const {
    epoch_log x;
    x.base_ = after;
    const std::size_t known = starts_until(after);
    if (with_starts) {
        x.starts_.assign(starts_.begin(), starts_.begin() + static_cast<std::ptrdiff_t>(known));
    } else if (known > 0) {
        x.starts_.push_back({after, starts_[known - 1].epoch, starts_[known - 1].tag});
    }
    if (until > after) x.add(*this, after, until);
    return x;
}

inline void epoch_log::truncate(std::uint64_t index) {
    COTERIE_ASSERT(index >= base_ && index <= last());
    bytes_.resize(begin_of(index + 1));
    ends_.resize(static_cast<std::size_t>(index - base_));
    starts_.resize(starts_until(index));
}

inline void epoch_log::drop_until(std::uint64_t index) {
    COTERIE_ASSERT(index >= base_ && index <= last());
    const std::size_t bytes = begin_of(index + 1);
    bytes_.erase(bytes_.begin(), bytes_.begin() + static_cast<std::ptrdiff_t>(bytes));
    ends_.erase(ends_.begin(), ends_.begin() + static_cast<std::ptrdiff_t>(index - base_));
    gone_ += bytes;
    base_ = index;
    const std::size_t known = starts_until(index);
    if (known > most_starts)
        starts_.erase(starts_.begin(),
                      starts_.begin() + static_cast<std::ptrdiff_t>(known - most_starts));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

/// The base, where epochs begin, the size of each entry, then the bytes of all. A zero announces the tag of an epoch.
template <>
struct coterie::codec<coterie::replication::epoch_log> {
    using log = coterie::replication::epoch_log;

    static void encode(writer& w, const log& x) {
        w.varint(x.base_);
        w.varint(x.starts_.size());
        coterie::replication::epoch_start before;
        for (const auto& start : x.starts_) {
            if (start.tag != 0) {
                w.varint(0);
                w.fixed(start.tag);
            }
            w.varint(start.index - before.index);
            w.varint(start.epoch - before.epoch);
            before = start;
        }
        w.varint(x.ends_.size());
        std::uint64_t end = x.gone_;
        for (const std::uint64_t next : x.ends_) w.varint(next - std::exchange(end, next));
        w.raw(x.bytes_);
    }

    [[nodiscard]] static expected<log, decode_error> decode(reader& r) {
        log x;
        x.base_ = r.varint();
        if (x.base_ > coterie::replication::max_log_number) (void)r.fail(decode_errc::out_of_range);
        decode_starts(r, x);
        const std::size_t size = r.count();
        x.ends_.reserve(r.reservable(size, sizeof(std::uint64_t)));
        std::size_t start = x.starts_until(x.base_);
        std::uint64_t bytes = 0;
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            const std::uint64_t more = r.varint();
            const bool begins =
                start < x.starts_.size() && x.starts_[start].index == x.base_ + i + 1;
            if (begins) ++start;
            if (more > r.remaining() || (begins && more > 0))
                (void)r.fail(decode_errc::invalid_value);
            x.ends_.push_back(bytes += more);
        }
        // Each entry is of an epoch, and each epoch begins here or before.
        const bool has_epochs =
            x.last() == 0 ||
            (!x.starts_.empty() && x.starts_[0].index <= (x.base_ == 0 ? 1 : x.base_));
        if (r.ok() && (!has_epochs || start < x.starts_.size()))
            (void)r.fail(decode_errc::invalid_value);
        if (!r.ok() || !r.count_memory(static_cast<std::size_t>(bytes), 1))
            return unexpected(r.error());
        const auto all = r.raw(static_cast<std::size_t>(bytes));
        x.bytes_.assign(all.begin(), all.end());
        return r.result(std::move(x));
    }

private:
    static void decode_starts(reader& r, log& x) {
        const std::size_t count = r.count(2);
        x.starts_.reserve(r.reservable(count, sizeof(x.starts_[0])));
        coterie::replication::epoch_start at;
        for (std::size_t i = 0; i < count && r.ok(); ++i) {
            std::uint64_t entries = r.varint();
            const std::uint64_t tag = entries == 0 ? r.fixed<std::uint64_t>() : 0;
            if (tag != 0) entries = r.varint();
            const std::uint64_t epochs = r.varint();
            constexpr std::uint64_t most = coterie::replication::max_log_number;
            if (entries == 0 || epochs == 0 || entries > most - at.index ||
                epochs > most - at.epoch)
                return void(r.fail(decode_errc::invalid_value));
            at = {at.index + entries, at.epoch + epochs, tag};
            x.starts_.push_back(at);
        }
    }
};
