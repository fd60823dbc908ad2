// SPDX-License-Identifier: BSL-1.0
#pragma once

// Messages that wait for a socket, one after another in one buffer. The caller limits them: it knows whether to drop
// the oldest or to refuse the newest.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A queue of byte strings in one buffer. Thread safety: none.
///
/// Complexity: amortized linear in the bytes; allocates only until its buffer has grown.
class message_queue {
public:
    /// Adds a message. Requires: it has less than 4 GiB.
    void push(std::span<const std::byte> message) {
        if (begin_ > bytes_.size() / 2) drop_taken();
        std::byte size[header];
        coterie::detail::store<std::endian::little>(static_cast<std::uint32_t>(message.size()),
                                                    size);
        bytes_.insert(bytes_.end(), size, size + header);
        bytes_.insert(bytes_.end(), message.begin(), message.end());
    }

    /// Returns the oldest message. It is valid until the next push or pop. Requires: !empty().
    [[nodiscard]] std::span<const std::byte> front() const noexcept {
        COTERIE_ASSERT(!empty());
        const std::byte* const at = bytes_.data() + begin_;
        return {at + header, coterie::detail::load<std::uint32_t, std::endian::little>(at)};
    }

    /// Removes the oldest message. Requires: !empty().
    void pop() noexcept {
        begin_ += header + front().size();
        if (empty()) clear();
    }

    /// Removes all messages.
    void clear() noexcept {
        begin_ = 0;
        bytes_.clear();
        if (bytes_.capacity() > kept) bytes_ = std::vector<std::byte>();
    }

    /// Returns whether the queue is empty.
    [[nodiscard]] bool empty() const noexcept { return begin_ == bytes_.size(); }
    /// Returns the bytes that wait, with 4 more for each message.
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_.size() - begin_; }

private:
    static constexpr std::size_t header = sizeof(std::uint32_t);
    static constexpr std::size_t kept = 64 * 1024;  // memory of an empty queue

    void drop_taken() {
        bytes_.erase(bytes_.begin(), bytes_.begin() + static_cast<std::ptrdiff_t>(begin_));
        begin_ = 0;
    }

    std::vector<std::byte> bytes_;
    std::size_t begin_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
