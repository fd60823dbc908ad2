// SPDX-License-Identifier: BSL-1.0
#pragma once

// A log of records that survives crashes. Protocols on a host keep their records in it.
//
//   adapt::posix_files files;                                   // or, in a simulated world: self.disk()
//   auto log = record_log<adapt::posix_files>::open(files, "/var/lib/orders/log");
//   log->replay([&](std::uint64_t number, std::span<const std::byte> record) { ... });
//   log->append(first);
//   log->append(second);
//   log->sync();                                                // one fdatasync: both are durable
//
// The records are in segments, files of 4 MiB. A snapshot replaces all records up to one of them. The log only reads
// the files of an earlier process. Records that were left without a sync are written again, into a new file.
//
// The log tells damage from the traces of a crash, because it knows which records were durable. Each record says which
// ones before it were. After a sync a mark says it of all. If a bad record was durable, it is damaged, and `open`
// refuses the log. Otherwise a crash left it, and the log ends there. A small file beside the segments holds the log's
// high-water mark, so `open` also refuses a log whose last segment was cut short or removed.
//
// Source: Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018 (a checksum alone cannot
// tell a crash from damage); Rebello et al., "Can applications recover from fsync failures?", ATC 2020; Pillai et al.,
// "All File Systems Are Not Created Equal", OSDI 2014 (what a crash may leave).

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/log_files.hpp>
#include <coterie/core/detail/log_progress.hpp>
#include <coterie/core/detail/record_frame.hpp>
#include <coterie/core/detail/segment_reader.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/detail/succeeds.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/record_log_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The options of a record log. You may choose others each time that you open it.
struct record_log_options {
    /// The size in bytes at which a new segment begins. A snapshot frees only whole segments. At most 4 GiB.
    std::uint64_t segment_bytes = 4 * 1024 * 1024;
    /// The size in bytes of the largest record. At most 1 GiB.
    std::uint64_t max_record_bytes = 64 * 1024 * 1024;
    /// The most bytes that may be collected between two writes. At most 4 GiB.
    std::uint64_t max_collected_bytes = 256 * 1024 * 1024;
    /// True: creates a log if there is none. False: returns an error. Take false for a restart: a volume that is not
    /// mounted then does not look like a new log.
    bool create = true;
    /// A secret. It prevents that somebody who fills records writes bytes that look like a frame of the log.
    hash_key key = default_hash_key();
    /// True: `open` changes the content of no existing log. Read the records, and call `repair` if you accept them. The log of a
    /// later program then stays as it is.
    bool defer_repair = false;

    /// Returns the first option with an invalid value and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        // So that no count in a frame is too large for it.
        constexpr std::uint64_t most = detail::record_frame::max_size;
        if (segment_bytes > 4 * most) return "segment_bytes: expected at most 4 GiB";
        if (max_record_bytes > most) return "max_record_bytes: expected at most 1 GiB";
        if (max_collected_bytes > 4 * most) return "max_collected_bytes: expected at most 4 GiB";
        return nullptr;
    }
};

/// A log of records in one directory. The records survive crashes.
///
/// Its files must live longer than the log.
/// After an error with can_repeat(), and after record_too_large and too_much_collected, the log goes on. After any
/// other error you must open it again. If a sync has failed, a second one may succeed without the bytes.
/// Thread safety: none.
template <file_system Files>
class record_log {
public:
    /// The result of a call that may fail.
    template <class T>
    using result = expected<T, record_log_error>;

    /// Opens a log or makes a new one. Reads all records after the snapshot and checks them. A log that is damaged, has lost
    /// durable records or is of a later version is not changed.
    ///
    /// Errors: bad_option, damaged with the place, missing, unsupported_version, no_log, no_space, files_failed.
    [[nodiscard]] static result<record_log> open(Files& files, std::string directory,
                                                 const record_log_options& options = {}) {
        if (const char* const bad = options.find_bad())
            return unexpected(
                record_log_error{.code = record_log_errc::bad_option, .file = {}, .option = bad});
        record_log log(files, std::move(directory), options);
        if (const auto done = log.recover(); !done.has_value()) return unexpected(done.error());
        return log;
    }
    record_log(record_log&&) noexcept = default;
    record_log& operator=(record_log&&) noexcept = default;
    ~record_log() = default;

    /// Returns true if `open` found no log and created this one. After a restart, the data is then lost or not mounted.
    [[nodiscard]] bool was_created() const noexcept { return was_created_; }
    /// Returns the number of the next record. The first record has number 1. Numbers go on after a restart.
    [[nodiscard]] std::uint64_t next() const noexcept { return next_; }
    /// Returns the number up to which all records are durable, by themselves or in the snapshot.
    [[nodiscard]] std::uint64_t synced() const noexcept { return std::max(synced_, covered_); }
    /// Returns the number up to which the snapshot covers all records. 0: there is no snapshot.
    [[nodiscard]] std::uint64_t covered() const noexcept { return covered_; }
    /// Returns the size of the largest record that `append` takes.
    [[nodiscard]] std::size_t max_record_bytes() const noexcept {
        // No write() makes room for a record above max_collected_bytes.
        return static_cast<std::size_t>(
            std::min(options_.max_record_bytes, options_.max_collected_bytes));
    }

    /// Returns the latest snapshot. It is empty if there is none. Errors: damaged, files_failed.
    [[nodiscard]] result<std::vector<std::byte>> read_snapshot() const;

    /// Calls `visit(number, std::span<const std::byte>)` for each record after the snapshot, in order. A `visit` that
    /// returns a bool stops with false. It must not call the log.
    ///
    /// Errors: as write; damaged, if that happened after the log was opened; visit_failed, if `visit` returns an error as
    /// a expected, a std::error_code or a std::errc.
    /// Complexity: linear. The memory holds one record, or 256 KiB.
    template <class Visit>
    [[nodiscard]] result<void> replay(Visit&& visit);

    /// Removes what a crash has left, and makes all records durable. Only a log with `defer_repair` needs it; `append`,
    /// `sync` and `begin_snapshot` call it too. Errors: as write.
    [[nodiscard]] result<void> repair();

    /// Collects a record. Returns: its number. It is durable after a sync.
    /// Errors: record_too_large, too_much_collected, unusable; those of a deferred repair.
    [[nodiscard]] result<std::uint64_t> append(std::span<const std::byte> record);

    /// Passes the collected records to the files. It syncs only when a new segment begins.
    ///
    /// Errors: no_space (everything is still collected); files_failed, unusable.
    [[nodiscard]] result<void> write();

    /// Writes the collected records, and returns when all records are durable. One sync is enough for all. Errors: as
    /// write.
    [[nodiscard]] result<void> sync();

    /// Begins a snapshot that covers all records up to one. They need not be durable. A snapshot that was begun before
    /// is given up. You may append and sync until it is finished. There is one exception: a state from elsewhere may
    /// cover next() or later numbers. Then append nothing until it is finished; the next record comes after it.
    ///
    /// Requires: covers > 0, covers >= covered().
    /// Errors of the three functions: no_space, after which this snapshot is given up and the log goes on;
    /// files_failed, unusable.
    [[nodiscard]] result<void> begin_snapshot(std::uint64_t covers);
    /// Adds a part. Requires: a snapshot was begun and has not failed.
    [[nodiscard]] result<void> add_to_snapshot(std::span<const std::byte> part);
    /// Ends the snapshot. Returns when it is durable and has replaced the one before. Then removes all segments that
    /// it covers. A segment of an earlier process is cut down to its later records, if that halves it and their copy fits.
    /// Requires: as add_to_snapshot.
    [[nodiscard]] result<void> finish_snapshot();

private:
    struct segment {
        std::uint64_t first;
        std::uint64_t size;
        bool is_inherited = false;  // An earlier process wrote it.
    };
    struct snapshot {
        std::uint64_t covers;
        std::uint64_t size;
        std::uint64_t unsynced;
        std::uint32_t sum;
    };
    using reader = detail::segment_reader<Files>;

    record_log(Files& files, std::string directory, const record_log_options& options)
        : files_(files, std::move(directory)), options_(options) {}

    [[nodiscard]] std::string path(const segment& s) const { return files_.path(s.first, ".log"); }
    [[nodiscard]] std::string snapshot_path() const { return files_.path(covered_, ".snapshot"); }
    [[nodiscard]] std::string new_segment() const { return files_.path("segment.new"); }
    [[nodiscard]] std::string new_snapshot() const { return files_.path("snapshot.new"); }
    [[nodiscard]] bool is_unfinished_file(const std::string& name) const noexcept {
        return name == "segment.new" || name == "snapshot.new" || name == progress_.new_name;
    }
    [[nodiscard]] bool is_own_file(const std::string& name) const {
        return detail::number_in(name, ".log").has_value() ||
               detail::number_in(name, ".snapshot").has_value() || name == progress_.name ||
               is_unfinished_file(name);
    }
    result<reader> open(const segment& s) const {
        return reader::open(files_.files(), path(s), s.size, s.first);
    }

    [[nodiscard]] detail::log_progress progress() const noexcept {
        return {.synced = synced(), .covered = covered_, .segment = segments_.back().first};
    }

    void collect(std::span<const std::byte> record);
    result<void> begin_segment();
    result<void> add_segment(segment fresh);
    void mark_synced();
    [[nodiscard]] std::size_t covered_segments() const noexcept;
    void remove_covered();
    result<void> trim_first_segment();
    result<void> copy_uncovered();
    void skip_to_covered() noexcept;
    result<void> put_in_snapshot(snapshot& begun, std::span<const std::byte> data);

    result<void> recover();
    result<void> check_snapshots(const std::vector<file_entry>& found);
    result<void> check_progress(const std::vector<file_entry>& found);
    result<void> check_segments();
    result<void> end_after_crash(reader& last);
    result<void> copy_records(segment from, std::uint64_t end);

    detail::log_files<Files> files_;
    detail::progress_file<Files> progress_;
    record_log_options options_;
    std::uint32_t salt_ = 0;
    bool was_created_ = false;

    // In order; each holds the records up to the first of the next one. There is always one.
    detail::heap_vector<segment> segments_;
    // Whether the last segment is this process's own.
    bool appending_ = false;
    // The files that `repair` removes, until it has succeeded.
    std::optional<std::vector<std::string>> leftovers_;

    // Frames of the records from written_ + 1 to next_ - 1.
    std::vector<std::byte> collected_;
    std::uint64_t next_ = 1;
    std::uint64_t written_ = 0;
    std::uint64_t synced_ = 0;

    std::uint64_t covered_ = 0;
    std::uint64_t snapshot_size_ = 0;
    std::optional<snapshot> begun_;
};

// --- details: records --------------------------------------------------------------------------------

template <file_system Files>
void record_log<Files>::collect(std::span<const std::byte> record) {
    constexpr std::size_t header_size = detail::record_frame::header_size;
    const std::size_t begin = collected_.size();
    collected_.resize(begin + header_size);
    collected_.insert(collected_.end(), record.data(), record.data() + record.size());
    detail::record_frame{.number = next_,
                         .size = static_cast<std::uint32_t>(record.size()),
                         .unsynced = static_cast<std::uint32_t>(next_ - synced_),
                         .sum = crc32c(record, salt_)}
        .encode(salt_, std::span(collected_).subspan(begin).template first<header_size>());
    ++next_;
}

template <file_system Files>
auto record_log<Files>::append(std::span<const std::byte> record) -> result<std::uint64_t> {
    if (const auto usable = files_.usable(); !usable.has_value()) return unexpected(usable.error());
    if (leftovers_.has_value())
        if (const auto done = repair(); !done.has_value()) return unexpected(done.error());
    if (record.size() > max_record_bytes())
        return detail::log_error(record_log_errc::record_too_large, files_.directory());
    if (collected_.size() + record.size() > options_.max_collected_bytes)
        return detail::log_error(record_log_errc::too_much_collected);
    collect(record);
    return next_ - 1;
}

template <file_system Files>
auto record_log<Files>::write() -> result<void> {
    if (const auto usable = files_.usable(); !usable.has_value()) return usable;
    if (collected_.empty()) return {};
    if (!appending_ || segments_.back().size >= options_.segment_bytes)
        if (const auto begun = begin_segment(); !begun.has_value()) return begun;
    segment& last = segments_.back();
    if (const auto done = files_.put(path(last), last.size, collected_); !done.has_value())
        return done;
    collected_.clear();
    written_ = next_ - 1;
    return {};
}

template <file_system Files>
auto record_log<Files>::sync() -> result<void> {
    if (const auto done = repair(); !done.has_value()) return done;
    if (const auto done = write(); !done.has_value()) return done;
    if (synced_ == written_) return {};
    if (const auto done = files_.sync(path(segments_.back())); !done.has_value()) return done;
    mark_synced();
    return {};
}

// The records are durable even if the mark fails; the next call then says that the log is unusable. The mark itself need not be
// durable. Without it and the high-water mark, the rot of the last group looks like a crash.
template <file_system Files>
void record_log<Files>::mark_synced() {
    synced_ = written_;
    std::array<std::byte, detail::record_frame::header_size> mark{};
    const detail::record_frame all{.number = synced_, .size = 0, .unsynced = 0, .sum = salt_};
    all.encode(salt_, mark);
    segment& last = segments_.back();
    (void)files_.put(path(last), last.size, mark);
    progress_.append(files_, progress(), salt_);
}

// A segment has its name only when it is whole, and when all records before it are durable.
template <file_system Files>
auto record_log<Files>::begin_segment() -> result<void> {
    // The last mark is synced too, because a file system keeps a file open until all of it is.
    if (appending_) {
        if (const auto done = files_.sync(path(segments_.back())); !done.has_value()) return done;
        synced_ = written_;
    }
    const std::uint64_t first = written_ + 1;
    const auto size = files_.make(new_segment(), {.kind = 'r', .number = first, .salt = salt_});
    if (!size.has_value()) return unexpected(size.error());
    return add_segment({.first = first, .size = *size});
}

template <file_system Files>
auto record_log<Files>::add_segment(segment fresh) -> result<void> {
    if (const auto done = files_.publish(new_segment(), path(fresh)); !done.has_value())
        return done;
    // One that began with the same record, and had no more.
    if (!segments_.empty() && segments_.back().first == fresh.first) segments_.pop_back();
    segments_.push_back(fresh);
    const bool was_appending = std::exchange(appending_, true);
    remove_covered();
    if (was_appending) return progress_.commit(files_, progress(), salt_);
    return progress_.replace(files_, progress(), salt_);
}

template <file_system Files>
std::size_t record_log<Files>::covered_segments() const noexcept {
    std::size_t count = 0;
    while (count + 1 < segments_.size() && segments_[count + 1].first <= covered_ + 1) ++count;
    return count;
}

template <file_system Files>
void record_log<Files>::remove_covered() {
    const std::size_t count = covered_segments();
    for (std::size_t i = 0; i < count; ++i) files_.remove(path(segments_[i]));
    segments_.erase(segments_.begin(), segments_.begin() + static_cast<std::ptrdiff_t>(count));
}

// An earlier process may have filled the disk with one segment, since 0.3.0 let them grow to 64 MiB. A few records after
// the snapshot would keep all of it, and the log could not go on to the next snapshot. Without room the segment stays.
template <file_system Files>
auto record_log<Files>::trim_first_segment() -> result<void> {
    const segment old = segments_.front();
    if (!old.is_inherited || old.first > covered_ || old.size / 2 <= options_.segment_bytes)
        return {};
    // A later segment says where its records end, and that they are durable.
    result<void> done = segments_.size() == 1 ? begin_segment() : result<void>();
    if (done.has_value() && segments_.front().is_inherited) done = copy_uncovered();
    if (done.has_value() || !can_repeat(done.error().code)) return done;
    files_.remove(new_segment());
    return {};
}

// Replaces the first segment by its end. If a crash leaves both files, the snapshot covers the old one.
template <file_system Files>
auto record_log<Files>::copy_uncovered() -> result<void> {
    const segment old = segments_.front();
    auto records = open(old);
    if (!records.has_value()) return unexpected(records.error());
    while (records->number() <= covered_)
        if (const auto skipped = records->next_whole(); !skipped.has_value())
            return unexpected(skipped.error());
    if (records->offset() < old.size / 2) return {};  // The copy would take more than it frees.

    detail::file_window<Files> file(files_.files(), path(old), old.size);
    const auto salt = detail::read_header(file, 'r', old.first);
    if (!salt.has_value()) return unexpected(salt.error());
    const auto size =
        files_.make(new_segment(), {.kind = 'r', .number = covered_ + 1, .salt = *salt});
    if (!size.has_value()) return unexpected(size.error());
    segment fresh{.first = covered_ + 1, .size = *size, .is_inherited = true};
    constexpr std::uint64_t step = 1024 * 1024;
    for (std::uint64_t at = records->offset(); at < old.size; at += step) {
        const auto part = file.view(at, static_cast<std::size_t>(std::min(step, old.size - at)));
        if (!part.has_value()) return unexpected(part.error());
        const auto done = files_.put(new_segment(), fresh.size, *part);
        if (!done.has_value()) return done;
    }
    if (const auto done = files_.publish(new_segment(), path(fresh)); !done.has_value())
        return done;
    files_.remove(path(old));
    segments_.front() = fresh;
    return {};
}

template <file_system Files>
template <class Visit>
auto record_log<Files>::replay(Visit&& visit) -> result<void> {
    if (const auto done = write(); !done.has_value()) return done;
    for (std::size_t i = 0; i < segments_.size(); ++i) {
        const std::uint64_t end = i + 1 < segments_.size() ? segments_[i + 1].first : next_;
        if (end <= covered_ + 1) continue;
        auto records = open(segments_[i]);
        if (!records.has_value()) return unexpected(records.error());
        while (records->number() < end) {
            const std::uint64_t number = records->number();
            const auto record = records->next_whole();
            if (!record.has_value()) return unexpected(record.error());
            if (number <= covered_) continue;
            if constexpr (std::is_void_v<decltype(visit(number, *record))>) {
                visit(number, *record);
            } else {
                auto&& visited = visit(number, *record);
                if (!detail::is_success(visited))
                    return detail::log_error(record_log_errc::visit_failed, path(segments_[i]));
                // An error code converts to false when it means success.
                if constexpr (!detail::status_like<std::remove_cvref_t<decltype(visited)>>) {
                    if (!visited) return {};
                }
            }
        }
    }
    return {};
}

// --- details: snapshots ------------------------------------------------------------------------------

template <file_system Files>
auto record_log<Files>::begin_snapshot(std::uint64_t covers) -> result<void> {
    COTERIE_ASSERT(covers > 0 && covers >= covered_);
    if (const auto done = repair(); !done.has_value()) return done;
    begun_.reset();
    const auto size = files_.make(new_snapshot(), {.kind = 's', .number = covers, .salt = salt_});
    if (!size.has_value()) return unexpected(size.error());
    begun_ = snapshot{.covers = covers, .size = *size, .unsynced = 0, .sum = salt_};
    return {};
}

template <file_system Files>
auto record_log<Files>::put_in_snapshot(snapshot& begun, std::span<const std::byte> data)
    -> result<void> {
    if (const auto usable = files_.usable(); !usable.has_value()) return usable;
    const auto done = files_.put(new_snapshot(), begun.size, data);
    if (done.has_value()) return done;
    begun_.reset();
    files_.remove(new_snapshot());  // makes room
    return done;
}

template <file_system Files>
auto record_log<Files>::add_to_snapshot(std::span<const std::byte> part) -> result<void> {
    COTERIE_ASSERT(begun_.has_value());
    snapshot& begun = *begun_;
    if (const auto done = put_in_snapshot(begun, part); !done.has_value()) return done;
    begun.sum = crc32c(part, begun.sum);
    begun.unsynced += part.size();
    // So that the last sync of a large one does not hold up the records.
    constexpr std::uint64_t most_unsynced = 8 * 1024 * 1024;
    if (begun.unsynced < most_unsynced) return {};
    begun.unsynced = 0;
    return files_.sync(new_snapshot());
}

template <file_system Files>
auto record_log<Files>::finish_snapshot() -> result<void> {
    COTERIE_ASSERT(begun_.has_value());
    snapshot finished = *begun_;
    std::array<std::byte, 4> sum{};
    detail::store<std::endian::little>(finished.sum, sum.data());
    if (const auto done = put_in_snapshot(finished, sum); !done.has_value()) return done;
    begun_.reset();
    const auto done = files_.publish(new_snapshot(), files_.path(finished.covers, ".snapshot"));
    if (!done.has_value()) return done;
    if (covered_ != 0 && covered_ != finished.covers) files_.remove(snapshot_path());
    covered_ = finished.covers;
    snapshot_size_ = finished.size;
    if (covered_ >= next_) skip_to_covered();
    remove_covered();
    if (const auto trimmed = trim_first_segment(); !trimmed.has_value()) return trimmed;
    return progress_.replace(files_, progress(), salt_);
}

// The next record begins a segment, after a gap that only covered records have left.
template <file_system Files>
void record_log<Files>::skip_to_covered() noexcept {
    collected_.clear();
    written_ = synced_ = covered_;
    next_ = covered_ + 1;
    appending_ = false;
}

template <file_system Files>
auto record_log<Files>::read_snapshot() const -> result<std::vector<std::byte>> {
    std::vector<std::byte> data;
    if (covered_ == 0) return data;
    detail::file_window<Files> file(files_.files(), snapshot_path(), snapshot_size_);
    const auto salt = detail::read_header(file, 's', covered_);
    if (!salt.has_value()) return unexpected(salt.error());
    constexpr std::uint64_t begin = detail::log_file_header::size;
    data.resize(static_cast<std::size_t>(snapshot_size_ - begin));
    if (const auto done = file.read(begin, data); !done.has_value())
        return unexpected(done.error());
    const auto damaged = detail::log_error(record_log_errc::damaged, file.path(), begin);
    if (data.size() < 4) return damaged;
    const auto sum = detail::load<std::uint32_t, std::endian::little>(&data[data.size() - 4]);
    data.resize(data.size() - 4);
    if (crc32c(data, *salt) != sum) return damaged;
    return data;
}

// --- details: recovery -------------------------------------------------------------------------------

template <file_system Files>
auto record_log<Files>::recover() -> result<void> {
    const auto no_log = detail::log_error(record_log_errc::no_log, files_.directory());
    if (!options_.create && !files_.files().list(files_.directory()).has_value()) return no_log;
    const auto found = files_.take();
    if (!found.has_value()) return unexpected(found.error());
    for (const file_entry& f : *found)
        if (is_own_file(f.name)) files_.close_to_others(f.name);
    for (const file_entry& f : *found)
        if (const auto first = detail::number_in(f.name, ".log"))
            segments_.push_back({.first = *first, .size = f.size, .is_inherited = true});
    std::sort(segments_.begin(), segments_.end(),
              [](const segment& a, const segment& b) { return a.first < b.first; });
    salt_ = static_cast<std::uint32_t>(
        hash_of(options_.key, files_.directory(), segments_.empty() ? 0 : segments_.back().first));
    if (const auto done = check_snapshots(*found); !done.has_value()) return done;
    if (const auto done = check_progress(*found); !done.has_value()) return done;
    if (!segments_.empty()) {
        if (const auto done = check_segments(); !done.has_value()) return done;
        return options_.defer_repair ? result<void>() : repair();
    }
    if (covered_ != 0) return detail::log_error(record_log_errc::missing, files_.directory());
    if (!options_.create) return no_log;
    was_created_ = true;
    if (const auto done = repair(); !done.has_value()) return done;
    return begin_segment();
}

template <file_system Files>
auto record_log<Files>::repair() -> result<void> {
    if (const auto usable = files_.usable(); !usable.has_value()) return usable;
    if (!leftovers_.has_value()) return {};
    for (const std::string& name : *leftovers_) files_.remove(files_.path(name));
    remove_covered();
    if (const std::uint64_t end = next_; synced_ + 1 < end) {
        next_ = synced_ + 1;
        const auto copied = copy_records(segments_.back(), end);
        next_ = end;
        collected_.clear();
        if (!copied.has_value()) return copied;
    }
    leftovers_.reset();
    if (segments_.empty()) return {};
    if (const auto trimmed = trim_first_segment(); !trimmed.has_value()) return trimmed;
    // The high-water mark lags after a loss of power, and after 0.1.1 has written the log.
    if (progress_.last() == progress()) return {};
    return progress_.replace(files_, progress(), salt_);
}

// The latest one counts, and `repair` removes those before it. Files of other names are left alone.
template <file_system Files>
auto record_log<Files>::check_snapshots(const std::vector<file_entry>& found) -> result<void> {
    for (const file_entry& f : found) {
        const auto covers = detail::number_in(f.name, ".snapshot");
        if (!covers.has_value() || *covers < covered_) continue;
        covered_ = *covers;
        snapshot_size_ = f.size;
    }
    if (covered_ != 0) {
        detail::file_window<Files> file(files_.files(), snapshot_path(), snapshot_size_);
        const auto salt = detail::read_header(file, 's', covered_);
        if (!salt.has_value()) return unexpected(salt.error());
    }
    std::vector<std::string>& leftovers = leftovers_.emplace();
    for (const file_entry& f : found)
        if (detail::number_in(f.name, ".snapshot").value_or(covered_) != covered_ ||
            is_unfinished_file(f.name))
            leftovers.push_back(f.name);
    return {};
}

// The snapshot and the newest segment must be those that the high-water mark names, or later ones.
template <file_system Files>
auto record_log<Files>::check_progress(const std::vector<file_entry>& found) -> result<void> {
    for (const file_entry& f : found)
        if (f.name == progress_.name)
            if (const auto done = progress_.read(files_, f.size); !done.has_value()) return done;
    const detail::log_progress& was = progress_.last();
    if (covered_ < was.covered)
        return detail::missing_records(files_.path(was.covered, ".snapshot"));
    if ((segments_.empty() ? 0 : segments_.back().first) < was.segment)
        return detail::missing_records(files_.path(was.segment, ".log"));
    return {};
}

template <file_system Files>
auto record_log<Files>::check_segments() -> result<void> {
    const std::size_t first = covered_segments();
    if (segments_[first].first > covered_ + 1)
        return detail::log_error(record_log_errc::missing, path(segments_[first]));
    for (std::size_t i = first;; ++i) {
        const bool is_last = i + 1 == segments_.size();
        const std::uint64_t end = is_last ? ~std::uint64_t{0} : segments_[i + 1].first;
        auto records = open(segments_[i]);
        if (!records.has_value()) return unexpected(records.error());
        while (records->number() < end) {
            const auto record = records->next();
            if (!record.has_value()) return unexpected(record.error());
            if (!record->has_value()) break;
        }
        if (is_last) return end_after_crash(*records);
        if (records->number() == end) continue;
        if (records->offset() == segments_[i].size)
            return detail::missing_records(records->path(), records->offset());
        return detail::log_error(record_log_errc::damaged, records->path(), records->offset());
    }
}

// Where the last segment has no more whole records.
template <file_system Files>
auto record_log<Files>::end_after_crash(reader& last) -> result<void> {
    const auto synced = last.find_synced();
    if (!synced.has_value()) return unexpected(synced.error());
    if (*synced >= last.number() && *synced > covered_)
        return detail::log_error(record_log_errc::damaged, last.path(), last.offset());
    synced_ = written_ = std::max(*synced, covered_);
    next_ = std::max(written_ + 1, last.number());
    if (next_ <= progress_.last().synced)
        return detail::missing_records(last.path(), last.offset());
    return {};
}

// Nobody knows whether these records are durable. After a sync that failed they may be in the system's memory alone, and a
// new sync would not write them. So they are written anew.
template <file_system Files>
auto record_log<Files>::copy_records(segment from, std::uint64_t end) -> result<void> {
    auto records = open(from);
    if (!records.has_value()) return unexpected(records.error());
    const auto size = files_.make(new_segment(), {.kind = 'r', .number = next_, .salt = salt_});
    if (!size.has_value()) return unexpected(size.error());
    segment fresh{.first = next_, .size = *size};
    while (records->number() < end) {
        const std::uint64_t number = records->number();
        const auto record = records->next_whole();
        if (!record.has_value()) return unexpected(record.error());
        if (number < fresh.first) continue;
        collect(*record);
        constexpr std::size_t enough = 1024 * 1024;
        if (collected_.size() < enough && records->number() < end) continue;
        const auto done = files_.put(new_segment(), fresh.size, collected_);
        if (!done.has_value()) return done;
        collected_.clear();
    }
    written_ = next_ - 1;
    if (const auto done = add_segment(fresh); !done.has_value()) return done;
    mark_synced();
    return files_.usable();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
