// SPDX-License-Identifier: BSL-1.0
#pragma once

// Writes the records of a protocol in groups, with one sync for each group. One group is written at a time, and
// records that come meanwhile are the next one. The slow part may run in another thread. For hosts (core/host.hpp).
//
//   log.add(1, bytes);                     // on the host's thread, at any time
//   if (log.can_begin()) log.begin();
//   log.write();                           // both may take long; in any thread, but not during begin and finish
//   log.sync();
//   log.finish();                          // on the host's thread: durable up to this token
//
// A large snapshot is written in parts, one with each group, so that records do not wait for it.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// A record log on any kind of files. See core/record_log.hpp for the functions.
class any_record_log {
public:
    using error = record_log_error;

    any_record_log() = default;
    any_record_log(const any_record_log&) = delete;
    any_record_log& operator=(const any_record_log&) = delete;
    virtual ~any_record_log() = default;

    /// The functions are those of record_log.
    [[nodiscard]] virtual std::uint64_t next() const = 0;
    [[nodiscard]] virtual std::uint64_t covered() const = 0;
    [[nodiscard]] virtual std::size_t max_record_bytes() const { return ~std::size_t{0}; }
    [[nodiscard]] virtual expected<std::vector<std::byte>, error> read_snapshot() = 0;
    [[nodiscard]] virtual expected<void, error> replay(
        callback<bool(std::uint64_t, std::span<const std::byte>)> visit) = 0;
    [[nodiscard]] virtual expected<void, error> repair() { return {}; }
    [[nodiscard]] virtual expected<std::uint64_t, error> append(
        std::span<const std::byte> record) = 0;
    [[nodiscard]] virtual expected<void, error> write() = 0;
    [[nodiscard]] virtual expected<void, error> sync() = 0;
    [[nodiscard]] virtual expected<void, error> begin_snapshot(std::uint64_t covers) = 0;
    [[nodiscard]] virtual expected<void, error> add_to_snapshot(
        std::span<const std::byte> part) = 0;
    [[nodiscard]] virtual expected<void, error> finish_snapshot() = 0;
};

/// A record log on files of one type, as an `any_record_log`.
template <class Files>
class record_log_on : public any_record_log {
public:
    explicit record_log_on(record_log<Files> log) : log_(std::move(log)) {}

    /// The functions are those of record_log.
    [[nodiscard]] std::uint64_t next() const override { return log_.next(); }
    [[nodiscard]] std::uint64_t covered() const override { return log_.covered(); }
    [[nodiscard]] std::size_t max_record_bytes() const override { return log_.max_record_bytes(); }
    [[nodiscard]] expected<std::vector<std::byte>, error> read_snapshot() override {
        return log_.read_snapshot();
    }
    [[nodiscard]] expected<void, error> replay(
        callback<bool(std::uint64_t, std::span<const std::byte>)> visit) override {
        return log_.replay(visit);
    }
    [[nodiscard]] expected<void, error> repair() override { return log_.repair(); }
    [[nodiscard]] expected<std::uint64_t, error> append(
        std::span<const std::byte> record) override {
        return log_.append(record);
    }
    [[nodiscard]] expected<void, error> write() override { return log_.write(); }
    [[nodiscard]] expected<void, error> sync() override { return log_.sync(); }
    [[nodiscard]] expected<void, error> begin_snapshot(std::uint64_t covers) override {
        return log_.begin_snapshot(covers);
    }
    [[nodiscard]] expected<void, error> add_to_snapshot(std::span<const std::byte> part) override {
        return log_.add_to_snapshot(part);
    }
    [[nodiscard]] expected<void, error> finish_snapshot() override {
        return log_.finish_snapshot();
    }

private:
    record_log<Files> log_;
};

/// Collects the records of one protocol and writes them in groups.
///
/// Thread safety: `write` and `sync` may run in another thread between `begin` and `finish`, and `add` may run at the
/// same time. All other calls belong to the host's thread.
class group_commit {
public:
    using error = record_log_error;

    /// The number of bytes of a snapshot that are written with one group, plus twice those of its records.
    static constexpr std::size_t snapshot_part = std::size_t{1} << 20;

    /// The number of bytes of records that are collected before they are written.
    static constexpr std::size_t most_collected = std::size_t{8} << 20;

    /// Takes over a log that was made by `new`.
    explicit group_commit(any_record_log* log) noexcept;
    group_commit(const group_commit&) = delete;
    group_commit& operator=(const group_commit&) = delete;
    ~group_commit();

    /// Returns the log, to recover from. Requires: no group is being written.
    [[nodiscard]] any_record_log& log() noexcept { return *log_; }

    /// Adds a record. Requires: its token is the next one.
    void add(persist_token token, std::span<const std::byte> record);
    /// Adds a snapshot of all requests so far, or one that takes the next token itself. It replaces a snapshot that
    /// was not begun. If it covers less than an earlier one, it is dropped. Requires: it covers something.
    void add_snapshot(persist_token covers, std::vector<std::byte> bytes) {
        add_snapshot(covers, {}, std::move(bytes));
    }
    /// Adds a snapshot that is a short `head` and then `bytes`, which spares the copy that would join them.
    void add_snapshot(persist_token covers, std::vector<std::byte> head,
                      std::vector<std::byte> bytes);

    /// Returns true if requests wait and no group is being written.
    [[nodiscard]] bool can_begin() const noexcept { return !is_under_way_ && !is_idle(); }
    /// Returns the number of bytes of records that wait for the next group.
    [[nodiscard]] std::size_t waiting_bytes() const noexcept { return waiting_.bytes.size(); }
    /// Returns true if everything is durable.
    [[nodiscard]] bool is_idle() const noexcept {
        return !is_under_way_ && waiting_.ends.empty() && !snapshot_.has_value() &&
               !next_snapshot_.has_value();
    }
    /// Starts a group with everything that waits. Requires: can_begin().
    void begin();
    /// Passes the group to the files. After an error with can_repeat() call it again.
    [[nodiscard]] expected<void, error> write();
    /// Makes the group durable. Errors: as `write`. After an error with can_repeat() call `write` again.
    [[nodiscard]] expected<void, error> sync();
    /// Ends the group. Returns: the token up to which everything is durable.
    persist_token finish();

private:
    struct group {
        std::vector<std::byte> bytes;
        std::vector<std::size_t> ends;  // of each record
        persist_token last = 0;

        void clear() noexcept {
            bytes.clear();
            ends.clear();
        }
    };
    struct snapshot {
        persist_token covers;
        std::vector<std::byte> head;
        std::vector<std::byte> bytes;
        bool takes_token;  // records after it must wait
        std::size_t written = 0;
        bool is_begun = false;
    };

    expected<void, error> write_records();
    expected<void, error> write_part(snapshot& s);

    std::unique_ptr<any_record_log> log_;
    group waiting_;
    group under_way_;
    std::size_t appended_ = 0;               // records of the group under way that the log has
    std::size_t collected_ = 0;              // bytes of them that the log has not written
    std::optional<snapshot> snapshot_;       // being written
    std::optional<snapshot> next_snapshot_;  // not begun
    persist_token last_;
    persist_token durable_;
    persist_token covered_;  // by the newest snapshot that was asked for
    bool is_under_way_ = false;
};

// --- details ---------------------------------------------------------------------------------------

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL void group_commit::add(persist_token token, std::span<const std::byte> record) {
    COTERIE_ASSERT(token == last_ + 1);
    last_ = waiting_.last = token;
    waiting_.bytes.insert(waiting_.bytes.end(), record.data(), record.data() + record.size());
    waiting_.ends.push_back(waiting_.bytes.size());
}

COTERIE_DETAIL_DECL void group_commit::add_snapshot(persist_token covers,
                                                    std::vector<std::byte> head,
                                                    std::vector<std::byte> bytes) {
    COTERIE_ASSERT(0 < covers && covers <= last_ + 1);
    if (covers < covered_) return;  // it took longer than a newer one
    covered_ = covers;
    const bool takes_token = covers == last_ + 1;
    if (takes_token) {
        last_ = covers;
        waiting_.clear();  // covered
    } else if (next_snapshot_.has_value() && next_snapshot_->takes_token) {
        return;  // the state that is to be installed comes first, and says as much
    }
    next_snapshot_.emplace(snapshot{covers, std::move(head), std::move(bytes), takes_token});
}

COTERIE_DETAIL_DECL void group_commit::begin() {
    COTERIE_ASSERT(can_begin());
    is_under_way_ = true;
    appended_ = collected_ = 0;
    if (next_snapshot_.has_value() && (!snapshot_.has_value() || next_snapshot_->takes_token))
        snapshot_ = std::exchange(next_snapshot_, std::nullopt);
    if (snapshot_.has_value() && snapshot_->takes_token) return;
    std::swap(waiting_, under_way_);
}

COTERIE_DETAIL_DECL expected<void, record_log_error> group_commit::write_records() {
    const std::span<const std::byte> all(under_way_.bytes);
    while (appended_ < under_way_.ends.size()) {
        if (collected_ >= most_collected) {
            if (auto written = log_->write(); !written.has_value()) return written;
            collected_ = 0;
        }
        const std::size_t begin = appended_ == 0 ? 0 : under_way_.ends[appended_ - 1];
        const std::size_t size = under_way_.ends[appended_] - begin;
        auto number = log_->append(all.subspan(begin, size));
        // The log also counts its frames, and its limit may be below `most_collected`.
        if (!number.has_value() && number.error().code == record_log_errc::too_much_collected) {
            if (auto written = log_->write(); !written.has_value()) return written;
            number = log_->append(all.subspan(begin, size));
        }
        if (!number.has_value()) return unexpected(number.error());
        ++appended_;
        COTERIE_ASSERT(*number == under_way_.last - (under_way_.ends.size() - appended_));
        collected_ += size;
    }
    return log_->write();
}

COTERIE_DETAIL_DECL expected<void, record_log_error> group_commit::write_part(snapshot& s) {
    if (!s.is_begun) {
        if (auto begun = log_->begin_snapshot(s.covers); !begun.has_value()) return begun;
        if (!s.head.empty())
            if (auto added = log_->add_to_snapshot(s.head); !added.has_value()) return added;
        s.is_begun = true;
        s.written = 0;
    }
    std::span<const std::byte> part = std::span<const std::byte>(s.bytes).subspan(s.written);
    // The log grows by less than half of the snapshot meanwhile, however large the groups are.
    const std::size_t most = snapshot_part + 2 * under_way_.bytes.size();
    if (part.size() > most) part = part.first(most);
    auto added = log_->add_to_snapshot(part);
    if (added.has_value())
        s.written += part.size();
    else
        s.is_begun = false;
    return added;
}

COTERIE_DETAIL_DECL expected<void, record_log_error> group_commit::write() {
    COTERIE_ASSERT(is_under_way_);
    if (auto written = write_records(); !written.has_value()) return written;
    return snapshot_.has_value() ? write_part(*snapshot_) : expected<void, error>();
}

COTERIE_DETAIL_DECL expected<void, record_log_error> group_commit::sync() {
    COTERIE_ASSERT(is_under_way_);
    if (!under_way_.ends.empty()) {
        if (auto synced = log_->sync(); !synced.has_value()) return synced;
    }
    if (!snapshot_.has_value() || snapshot_->written < snapshot_->bytes.size()) return {};
    auto finished = log_->finish_snapshot();
    if (!finished.has_value()) snapshot_->is_begun = false;
    return finished;
}

COTERIE_DETAIL_DECL persist_token group_commit::finish() {
    COTERIE_ASSERT(is_under_way_);
    is_under_way_ = false;
    if (!under_way_.ends.empty()) durable_ = under_way_.last;
    under_way_.clear();
    if (snapshot_.has_value() && snapshot_->written == snapshot_->bytes.size()) {
        if (durable_ < snapshot_->covers) durable_ = snapshot_->covers;
        snapshot_.reset();
    }
    return durable_;
}

COTERIE_DETAIL_DECL group_commit::group_commit(any_record_log* log) noexcept
    : log_(log), last_(log->next() - 1), durable_(last_), covered_(log->covered()) {}

COTERIE_DETAIL_DECL group_commit::~group_commit() = default;

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI
