// SPDX-License-Identifier: BSL-1.0
#pragma once

// The thread that writes for adapt/sqlite_state.hpp: its changes, its checkpoints, and the copies of other nodes.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/sqlite/job_thread.hpp>
#include <coterie/adapt/detail/sqlite/state_changes.hpp>
#include <coterie/adapt/detail/sqlite/state_folder.hpp>
#include <coterie/adapt/detail/sqlite/state_reader.hpp>
#include <coterie/adapt/detail/sqlite/state_rows.hpp>
#include <coterie/adapt/sqlite_error.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Does its jobs in order, and stops at the first error. Thread safety: all calls belong to one thread.
class state_worker {
public:
    struct settings {
        const char* vfs;
        std::size_t write_cache_bytes;
        std::size_t read_cache_bytes;
        std::size_t log_bytes;
    };
    struct report {
        consensus::store_progress progress;
        bool is_writing = false;             ///< whether the last `write` is in flight
        std::unique_ptr<state_rows> reader;  ///< once for each state, the first one included
    };

    state_worker(std::string directory, const settings& s)
        : settings_(s), folder_(std::move(directory), s.vfs, s.write_cache_bytes) {
        open_readers();
        error_ = folder_.error();
    }

    [[nodiscard]] state_reader& prefetcher() noexcept { return prefetcher_; }

    /// Requires: no other write is in flight.
    void write(std::shared_ptr<const state_changes> changes);
    void checkpoint() {
        post([this] { folder_.checkpoint(); });
    }
    /// Frees the memory of changes, which takes long for many rows.
    void discard(std::shared_ptr<const state_changes> changes) {
        post([changes = std::move(changes)] {});
    }
    void add_to_copy(std::vector<consensus::row_change> changes);
    void finish_copy(std::uint64_t index, std::string header);
    void drop_copy() {
        post([this] { folder_.delete_copy(); });
    }
    /// Deletes the state that a copy has replaced, and takes its reader.
    void remove_old_state(std::unique_ptr<state_rows> reader) {
        post([this, reader = std::move(reader)]() mutable {
            reader.reset();
            folder_.remove_old_state();
        });
    }
    [[nodiscard]] expected<report, sqlite_error> poll();

private:
    static constexpr std::size_t most_waiting_bytes = std::size_t{4} << 20;

    template <class F>
    void change(F f) {
        const std::lock_guard lock(mutex_);
        f();
    }
    template <class Job>
    void post(Job job) {
        thread_.post([this, job = std::move(job)]() mutable {
            if (folder_.error()) return;
            job();
            change([this] { error_ = folder_.error(); });
        });
    }
    void open_readers(std::uint64_t index = 0);

    const settings settings_;
    state_folder folder_;  // The thread has it for itself.
    state_reader prefetcher_;

    std::mutex mutex_;  // It guards what `poll` reports.
    std::optional<sqlite_error> error_;
    bool is_writing_ = false;
    std::uint64_t durable_ = 0;
    std::size_t waiting_bytes_ = 0;
    std::unique_ptr<state_rows> next_reader_;

    job_thread thread_;
};

inline void state_worker::open_readers(std::uint64_t index) {
    auto reader = folder_.open_reader(settings_.read_cache_bytes);
    prefetcher_.use(folder_.open_reader(state_folder::small_cache_bytes));
    if (folder_.error()) return;
    change([&] {
        next_reader_ = std::move(reader);
        durable_ = index;
    });
}

inline auto state_worker::poll() -> expected<report, sqlite_error> {
    const std::lock_guard lock(mutex_);
    if (error_) return unexpected(*error_);
    return report{.progress = {.durable = durable_,
                               .is_busy = thread_.is_busy(),
                               .copy_has_room = waiting_bytes_ < most_waiting_bytes,
                               .is_replaced = next_reader_ != nullptr,
                               .prefetched = prefetcher_.done()},
                  .is_writing = is_writing_,
                  .reader = std::move(next_reader_)};
}

inline void state_worker::write(std::shared_ptr<const state_changes> changes) {
    change([this] { is_writing_ = true; });
    post([this, changes = std::move(changes)] {
        folder_.write(*changes);
        if (folder_.error()) return;
        change([&] {
            durable_ = changes->index;
            is_writing_ = false;
        });
        if (folder_.is_checkpoint_due(settings_.log_bytes)) folder_.checkpoint();
    });
}

inline void state_worker::add_to_copy(std::vector<consensus::row_change> changes) {
    std::size_t bytes = 0;
    for (const consensus::row_change& c : changes)
        bytes += sizeof c + c.key.size() + (c.value.has_value() ? c.value->size() : 0);
    change([&] { waiting_bytes_ += bytes; });
    post([this, bytes, changes = std::move(changes)] {
        for (const consensus::row_change& c : changes) folder_.add_to_copy(c.key, c.value);
        change([&] { waiting_bytes_ -= bytes; });
    });
}

inline void state_worker::finish_copy(std::uint64_t index, std::string header) {
    post([this, index, header = std::move(header)] {
        folder_.install_copy(header);
        open_readers(index);
    });
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
