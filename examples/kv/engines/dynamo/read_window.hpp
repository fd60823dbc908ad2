// SPDX-License-Identifier: BSL-1.0
#pragma once

// Limits the values that the engine dynamo fetches at a time, as TCP's slow start does.
//
// A read fetches the whole value, however short the reply to its command is.
// Nobody knows the size of a value before it is read. A sudden burst of reads therefore begins with a few, and doubles with each
// round trip. By then the first values have told how many may follow.

#include <chrono>
#include <cstddef>

#include <coterie/core/clock.hpp>

namespace kv::dynamo {

class read_window {
public:
    [[nodiscard]] bool has_room() const { return in_flight_ < size_; }

    void begin_read(coterie::steady_time now) {
        if (now >= valid_until_) size_ = first_size;
        ++in_flight_;
        if (is_in_use()) valid_until_ = now + lifetime;
    }

    void end_read(bool has_timed_out, coterie::steady_time now) {
        // The replicas may still work on a read that has timed out.
        if (!has_timed_out)
            widen(1, now);
        else if (size_ > first_size)
            --size_;
        --in_flight_;
    }

    /// Makes room for further reads, if the window is in use.
    void widen(std::size_t reads, coterie::steady_time now) {
        if (!is_in_use()) return;
        size_ += reads;
        valid_until_ = now + lifetime;
    }

private:
    static constexpr std::size_t first_size = 16;
    static constexpr std::chrono::seconds lifetime{1};  // of a window that is not in use

    [[nodiscard]] bool is_in_use() const { return 2 * in_flight_ >= size_; }

    std::size_t size_ = first_size;
    std::size_t in_flight_ = 0;
    coterie::steady_time valid_until_ = coterie::steady_time::min();
};

}  // namespace kv::dynamo
