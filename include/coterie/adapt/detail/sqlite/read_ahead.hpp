// SPDX-License-Identifier: BSL-1.0
#pragma once

// Limits how far Linux reads ahead of a scan. Rows lie in the file in many sorted runs, and a scan by key takes turns
// among them. The kernel would read far ahead in each run, and with a small cache drop those pages before their use.
// It does not read ahead of a page that has been asked for already, so this asks for a few pages before each read.

#ifdef __linux__
#include <fcntl.h>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#endif

#include <cstdint>
#include <string>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

class read_ahead {
public:
    /// SQLite does not hand out its descriptor, but all descriptors of a file share the kernel's cache.
    void begin_scan([[maybe_unused]] const std::string& path) {
#ifdef __linux__
        if (!file_.is_open()) file_ = descriptor(path, O_RDONLY);
#endif
        is_scanning_ = true;
    }
    void end_scan() noexcept { is_scanning_ = false; }

    void before_read(std::int64_t offset, std::int64_t size) noexcept {
        if (!is_scanning_) return;
        if (offset != run_end_) run_begin_ = offset;
        run_end_ = offset + size;
        // A file that was restored or filled is a single run, and the kernel's own way suits that.
        if (offset - run_begin_ >= window) return;
#ifdef __linux__
        // The next window is asked for in the middle of this one, so that it arrives before it is needed.
        const std::int64_t end = (offset + window + (window / 2)) / window * window;
        ::posix_fadvise(file_.get(), offset, end - offset, POSIX_FADV_WILLNEED);
#endif
    }

private:
    static constexpr std::int64_t window = std::int64_t{32} << 10;

#ifdef __linux__
    descriptor file_{-1};
#endif
    bool is_scanning_ = false;
    // The latest reads have followed each other through this part of the file.
    std::int64_t run_begin_ = 0;
    std::int64_t run_end_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
