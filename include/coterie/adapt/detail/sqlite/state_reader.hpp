// SPDX-License-Identifier: BSL-1.0
#pragma once

// A thread that reads rows of adapt/sqlite_state.hpp ahead, so that the protocol thread finds their pages in the kernel's
// cache. It is not the thread that writes, which waits for syncs. Errors are left for the real read to find.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/detail/sqlite/job_thread.hpp>
#include <coterie/adapt/detail/sqlite/state_rows.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Thread safety: any thread may call.
class state_reader {
public:
    /// Makes later requests use this connection. The thread closes the old one, which takes long for a deleted file.
    void use(std::unique_ptr<state_rows> file) {
        thread_.post([this, file = std::move(file)]() mutable { file_ = std::move(file); });
    }
    /// Requests the row of a key, or with `bytes` about so many of the rows from it on.
    void read(std::string_view key, std::size_t bytes) {
        thread_.post([this, key = std::string(key), bytes] {
            if (file_) read_now(*file_, key, bytes);
            ++done_;
        });
    }
    /// Returns the number of requests that are done.
    [[nodiscard]] std::uint64_t done() const noexcept { return done_; }

private:
    static void read_now(state_rows& file, std::string_view key, std::size_t bytes) {
        if (bytes == 0) return (void)file.get(key);
        std::size_t visited = 0;
        const auto visit = [&](std::string_view row, std::string_view value) {
            return std::exchange(visited, visited + row.size() + value.size()) < bytes;
        };
        file.file().ahead().begin_scan(file.file().path());
        file.scan(key, visit);
        file.file().ahead().end_scan();
    }

    std::unique_ptr<state_rows> file_;  // Only the jobs use it.
    std::atomic<std::uint64_t> done_ = 0;
    job_thread thread_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
