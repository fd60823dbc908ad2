// SPDX-License-Identifier: BSL-1.0
#pragma once

// A thread that reads rows of adapt/sqlite_state.hpp ahead, so that the protocol thread finds their pages in the kernel's
// cache. It is not the thread that writes, which waits for syncs. Errors are left for the real read to find.

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <coterie/adapt/detail/sqlite/state_rows.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Thread safety: any thread may call.
class state_reader {
public:
    state_reader() = default;
    state_reader(const state_reader&) = delete;
    state_reader& operator=(const state_reader&) = delete;
    ~state_reader() {
        change([this] { is_stopping_ = true; });
        thread_.join();
    }

    /// Reads by this connection from now on.
    void use(std::unique_ptr<state_rows> file) {
        change([&] { next_file_ = std::move(file); });
    }
    /// Requests the row of a key, or with `bytes` about so many of the rows from it on.
    void read(std::string_view key, std::size_t bytes) {
        change([&] { requests_.emplace_back(key, bytes); });
    }
    /// Returns the number of requests that are done.
    [[nodiscard]] std::uint64_t done() {
        const std::lock_guard lock(mutex_);
        return done_;
    }

private:
    template <class F>
    void change(F f) {
        const std::lock_guard lock(mutex_);
        f();
        wake_.notify_one();
    }

    static void read_now(state_rows& file, std::string_view key, std::size_t bytes) {
        if (bytes == 0) return (void)file.get(key);
        std::size_t visited = 0;
        const auto visit = [&](std::string_view row, std::string_view value) {
            return std::exchange(visited, visited + row.size() + value.size()) < bytes;
        };
        file.scan(key, visit);
    }

    void run() {
        std::unique_ptr<state_rows> file;
        std::unique_lock lock(mutex_);
        for (;;) {
            wake_.wait(lock, [this] { return is_stopping_ || next_file_ || !requests_.empty(); });
            if (is_stopping_) return;
            if (next_file_) {
                // Closing the last connection to a deleted file takes long.
                auto old = std::exchange(file, std::move(next_file_));
                lock.unlock();
                old.reset();
                lock.lock();
                continue;
            }
            const auto request = std::move(requests_.front());
            requests_.pop_front();
            lock.unlock();
            if (file) read_now(*file, request.first, request.second);
            lock.lock();
            ++done_;
        }
    }

    std::mutex mutex_;
    std::condition_variable wake_;
    std::deque<std::pair<std::string, std::size_t>> requests_;
    std::unique_ptr<state_rows> next_file_;
    std::uint64_t done_ = 0;
    bool is_stopping_ = false;
    std::thread thread_{[this] { run(); }};
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
