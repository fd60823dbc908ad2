// SPDX-License-Identifier: BSL-1.0
#pragma once

// The folder of adapt/sqlite_state.hpp, and the thread that does its slow work: checkpoints, and copies of other nodes.
//
// The state is the file "state-N.sqlite" with the highest N. A copy is written as "copy.sqlite", and gets the next N once it
// is durable. So a crash at any step leaves one whole state, and `open` deletes the other files.

#include <algorithm>
#include <charconv>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/sqlite/state_file.hpp>
#include <coterie/adapt/detail/sqlite/state_reader.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/file_system.hpp>

namespace coterie::inline v0::adapt::detail {

/// Thread safety: all calls belong to one thread, the writer's.
class sqlite_state_worker {
public:
    using file = std::unique_ptr<sqlite_state_file>;

    sqlite_state_worker(std::string directory, std::size_t cache_bytes, const char* vfs)
        : directory_(std::move(directory)), cache_bytes_(cache_bytes), vfs_(vfs) {}
    sqlite_state_worker(const sqlite_state_worker&) = delete;
    sqlite_state_worker& operator=(const sqlite_state_worker&) = delete;
    ~sqlite_state_worker() {
        change([this] { is_stopping_ = true; });
        if (thread_.joinable()) thread_.join();
    }

    /// Opens the folder, makes its state durable, and starts the thread. Returns: the writer's connection.
    std::expected<file, sqlite_error> open();

    [[nodiscard]] sqlite_state_reader& reader() noexcept { return reader_; }
    /// Begins a checkpoint, unless one is in flight that will cover all commits so far.
    void checkpoint();
    void add_to_copy(std::vector<consensus::row_change> changes);
    void finish_copy(std::uint64_t index, std::string header);
    void drop_copy() {
        post([this] { delete_copy(); });
    }
    /// `committed` is the index of the writer's last commit. A finished copy replaces `writer`, and sets `committed`.
    std::expected<consensus::store_progress, sqlite_error> poll(file& writer,
                                                                std::uint64_t& committed);

private:
    static constexpr std::size_t own_cache_bytes = std::size_t{2} << 20;
    static constexpr std::size_t most_waiting_bytes = std::size_t{4} << 20;
    // The kernel would otherwise collect gigabytes of a copy, and its last sync would delay those of Raft's log.
    static constexpr std::size_t most_unsynced_bytes = std::size_t{16} << 20;
    // The writer waits while so much of the write-ahead log is copied, unless it is faster than the disk.
    static constexpr std::size_t short_log_bytes = std::size_t{2} << 20;
    static constexpr int most_passes = 4;

    /// The last step of a checkpoint needs the writer to commit and wait. It learns of that at one poll, and has
    /// committed by the next.
    enum class pause : std::uint8_t {
        none,
        wanted,
        announced,
        granted
    };

    [[nodiscard]] std::string path_of(std::uint64_t generation) const {
        return directory_ + "/state-" + std::to_string(generation) + ".sqlite";
    }
    [[nodiscard]] std::string copy_path() const { return directory_ + "/copy.sqlite"; }
    [[nodiscard]] static std::uint64_t generation_of(std::string_view name) noexcept;

    template <class F>
    void change(F f) {
        const std::lock_guard lock(mutex_);
        f();
        wake_.notify_one();
    }
    void post(callback<void()> job) {
        change([&] { jobs_.push_back(std::move(job)); });
    }
    bool is_ok(const std::optional<sqlite_error>& error);
    bool is_ok(const std::expected<void, file_errc>& done, const std::string& path);

    void remove(const std::string& path) {
        const auto removed = files_.remove(path);
        if (!removed.has_value() && removed.error() != file_errc::not_found) is_ok(removed, path);
    }

    void run();
    file open_state();
    void run_checkpoint();
    sqlite_state_file& copy();
    void delete_copy();
    void install_copy(std::uint64_t index, std::string_view header);

    const std::string directory_;
    const std::size_t cache_bytes_;
    const char* const vfs_;

    // The thread has these for itself.
    posix_files files_;
    std::uint64_t generation_ = 1;
    file own_;
    file copy_;
    std::size_t unsynced_bytes_ = 0;

    sqlite_state_reader reader_;

    std::mutex mutex_;  // It guards the rest.
    std::condition_variable wake_;
    std::deque<callback<void()>> jobs_;  // The first one is running.
    std::optional<sqlite_error> error_;
    pause pause_ = pause::none;
    bool is_checkpointing_ = false;
    bool is_stopping_ = false;
    std::uint64_t paused_at_ = 0;
    std::uint64_t durable_ = 0;
    std::size_t waiting_bytes_ = 0;
    file next_writer_;
    std::thread thread_;
};

// Returns 0 for a file that belongs to no state.
inline std::uint64_t sqlite_state_worker::generation_of(std::string_view name) noexcept {
    constexpr std::string_view prefix = "state-";
    if (!name.starts_with(prefix)) return 0;
    std::uint64_t generation = 0;
    const char* const end = name.data() + name.size();
    const std::string_view rest(std::from_chars(name.data() + prefix.size(), end, generation).ptr,
                                end);
    return rest == ".sqlite" || rest == ".sqlite-wal" ? generation : 0;
}

inline bool sqlite_state_worker::is_ok(const std::optional<sqlite_error>& error) {
    const std::lock_guard lock(mutex_);
    if (!error_) error_ = error;
    return !error_;
}

inline bool sqlite_state_worker::is_ok(const std::expected<void, file_errc>& done,
                                       const std::string& path) {
    if (done.has_value()) return is_ok(std::nullopt);
    const sqlite_errc code = done.error() == file_errc::in_use     ? sqlite_errc::in_use
                             : done.error() == file_errc::no_space ? sqlite_errc::no_space
                                                                   : sqlite_errc::cannot_open;
    return is_ok(
        sqlite_error{code, path, code == sqlite_errc::cannot_open ? describe(done.error()) : ""});
}

inline auto sqlite_state_worker::open() -> std::expected<file, sqlite_error> {
    const auto failed = [this] { return std::unexpected(error_.value_or(sqlite_error())); };
    if (!is_ok(files_.take_directory(directory_), directory_)) return failed();
    const auto found = files_.list(directory_);
    if (!found.has_value()) {
        is_ok(std::unexpected(found.error()), directory_);
        return failed();
    }
    for (const file_entry& f : *found)
        if (f.name.ends_with(".sqlite")) generation_ = std::max(generation_, generation_of(f.name));
    file writer = open_state();
    // A process that was killed may have left commits and names that only the kernel has.
    own_->restart_log();
    if (!is_ok(own_->error()) || !is_ok(files_.sync_directory(directory_), directory_))
        return failed();
    for (const file_entry& f : *found)
        if (const std::uint64_t n = generation_of(f.name); n != 0 && n != generation_)
            remove(directory_ + '/' + f.name);
    delete_copy();
    thread_ = std::thread([this] { run(); });
    return writer;
}

inline auto sqlite_state_worker::open_state() -> file {
    constexpr auto journal = sqlite_state_file::journal::write_ahead;
    own_ = std::make_unique<sqlite_state_file>(path_of(generation_), journal, own_cache_bytes, vfs_);
    if (!is_ok(own_->error())) return nullptr;
    auto writer = std::make_unique<sqlite_state_file>(path_of(generation_), journal, cache_bytes_, vfs_);
    if (is_ok(writer->error()))
        reader_.use(std::make_unique<sqlite_state_file>(writer->path(), journal, own_cache_bytes, vfs_));
    return writer;
}

inline void sqlite_state_worker::run() {
    std::unique_lock lock(mutex_);
    for (;;) {
        wake_.wait(lock, [this] { return is_stopping_ || !jobs_.empty(); });
        if (is_stopping_ || error_) return;
        callback<void()> job = std::move(jobs_.front());
        lock.unlock();
        job();
        job = {};
        lock.lock();
        jobs_.pop_front();
    }
}

inline auto sqlite_state_worker::poll(file& writer, std::uint64_t& committed)
    -> std::expected<consensus::store_progress, sqlite_error> {
    const std::lock_guard lock(mutex_);
    if (error_) return std::unexpected(*error_);
    if (pause_ == pause::wanted) {
        pause_ = pause::announced;
    } else if (pause_ == pause::announced) {
        pause_ = pause::granted;
        paused_at_ = committed;
        wake_.notify_one();
    }
    const bool is_replaced = next_writer_ != nullptr;
    if (is_replaced) {
        committed = durable_;
        jobs_.emplace_back([this, old = std::exchange(writer, std::move(next_writer_))]() mutable {
            const std::string path = old->path();
            old.reset();
            remove(path);
            remove(path + "-wal");
        });
        wake_.notify_one();
    }
    return consensus::store_progress{.durable = durable_,
                                     .is_busy = !jobs_.empty(),
                                     .is_writable = pause_ == pause::none,
                                     .copy_has_room = waiting_bytes_ < most_waiting_bytes,
                                     .is_replaced = is_replaced,
                                     .prefetched = reader_.done()};
}

// --- checkpoints -----------------------------------------------------------------------------------

inline void sqlite_state_worker::checkpoint() {
    change([this] {
        if (!std::exchange(is_checkpointing_, true))
            jobs_.emplace_back([this] { run_checkpoint(); });
    });
}

// The log can only start anew when all of it is copied, which never happens beside a busy writer. So each pass copies
// what was written during the one before, and the writer waits for the last and shortest one.
inline void sqlite_state_worker::run_checkpoint() {
    std::size_t copied = 0;
    for (int pass = 0; pass < most_passes; ++pass) {
        const std::size_t before = std::exchange(copied, own_->copy_log());
        if (copied < before + short_log_bytes) break;
    }
    {
        std::unique_lock lock(mutex_);
        pause_ = pause::wanted;
        wake_.wait(lock, [this] { return is_stopping_ || pause_ == pause::granted; });
        if (is_stopping_) return;
    }
    own_->restart_log();
    if (!is_ok(own_->error())) return;
    change([this] {
        durable_ = paused_at_;
        pause_ = pause::none;
        is_checkpointing_ = false;
    });
}

// --- copies ----------------------------------------------------------------------------------------

inline sqlite_state_file& sqlite_state_worker::copy() {
    if (copy_ == nullptr)
        copy_ = std::make_unique<sqlite_state_file>(copy_path(), sqlite_state_file::journal::none,
                                                    own_cache_bytes, vfs_);
    return *copy_;
}

inline void sqlite_state_worker::delete_copy() {
    copy_.reset();
    for (const char* suffix : {"", "-wal", "-journal"}) remove(copy_path() + suffix);
}

inline void sqlite_state_worker::add_to_copy(std::vector<consensus::row_change> changes) {
    std::size_t bytes = 0;
    for (const consensus::row_change& c : changes)
        bytes += sizeof c + c.key.size() + (c.value.has_value() ? c.value->size() : 0);
    change([&] { waiting_bytes_ += bytes; });
    post([this, bytes, changes = std::move(changes)] {
        for (const consensus::row_change& c : changes) copy().write(c.key, c.value);
        unsynced_bytes_ += bytes;
        if (unsynced_bytes_ >= most_unsynced_bytes) {
            unsynced_bytes_ = 0;
            copy().commit();
            copy().sync();
        }
        is_ok(copy().error());
        change([&] { waiting_bytes_ -= bytes; });
    });
}

inline void sqlite_state_worker::finish_copy(std::uint64_t index, std::string header) {
    post([this, index, header = std::move(header)] { install_copy(index, header); });
}

inline void sqlite_state_worker::install_copy(std::uint64_t index, std::string_view header) {
    copy().set_header(header);
    copy().commit();
    copy().use_log();
    copy().sync();
    if (!is_ok(copy().error())) return;
    copy_.reset();
    ++generation_;
    if (!is_ok(files_.rename(copy_path(), path_of(generation_)), copy_path()) ||
        !is_ok(files_.sync_directory(directory_), directory_))
        return;
    delete_copy();
    file writer = open_state();
    own_->restart_log();
    if (!is_ok(own_->error())) return;
    change([&] {
        next_writer_ = std::move(writer);
        durable_ = index;
    });
}

}  // namespace coterie::inline v0::adapt::detail
