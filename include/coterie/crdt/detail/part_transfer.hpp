// SPDX-License-Identifier: BSL-1.0
#pragma once

// Carries the encoding of one large delta to one peer, with one part in flight. So a transfer never fills the queue
// of a host, and a lost part costs one part. Splitting bytes, and not the value, works for every type and for a
// single large element, and the receiver merges the delta atomically.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/crdt/anti_entropy_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// The sender's side of a transfer.
class outgoing_parts {
public:
    outgoing_parts(std::uint64_t since, std::vector<std::byte> bytes) noexcept
        : bytes_(std::move(bytes)), since_(since) {}

    /// The number before which the receiver must have all deltas.
    [[nodiscard]] std::uint64_t since() const noexcept { return since_; }
    [[nodiscard]] std::size_t size() const noexcept { return bytes_.size(); }

    /// Returns the part that begins at `offset`. Requires: offset < size().
    [[nodiscard]] anti_entropy_part next(std::size_t offset, std::size_t most) {
        auto some = std::span(bytes_).subspan(offset);
        if (some.size() > most) some = some.first(most);
        return {false, ++number_, size(), offset, {some.begin(), some.end()}};
    }
    [[nodiscard]] anti_entropy_part probe() const { return {.number = number_, .size = size()}; }

    /// Whether it acknowledges the part in flight, or a probe after it. Reacting to older ones would double the traffic.
    [[nodiscard]] bool is_current(const anti_entropy_part& acknowledgement) const noexcept {
        return acknowledgement.number == number_;
    }

private:
    std::vector<std::byte> bytes_;
    std::uint64_t since_;
    std::uint64_t number_ = 0;
};

/// The receiver's side. Its memory grows with the bytes that arrive, not with the size that a peer claims.
class incoming_parts {
public:
    /// Takes a part of the delta that goes up to a number. Returns: whether this part completes it.
    bool take(std::uint64_t up_to, const anti_entropy_part& part) {
        if (up_to > up_to_) {
            *this = incoming_parts();
            up_to_ = up_to;
            size_ = part.size;
        }
        const bool is_next = up_to == up_to_ && part.offset == arrived_ && !part.bytes.empty() &&
                             part.bytes.size() <= size_ - arrived_;
        if (!is_next) return false;
        // Each step of growth leaves a freed block in the heap, so there are few steps.
        if (const std::uint64_t needed = arrived_ + part.bytes.size(); needed > bytes_.capacity())
            bytes_.reserve(static_cast<std::size_t>(std::min(size_, 32 * needed)));
        bytes_.insert(bytes_.end(), part.bytes.begin(), part.bytes.end());
        arrived_ += part.bytes.size();
        return arrived_ == size_;
    }

    /// Gives away the bytes. Their count stays, since the last acknowledgement may be lost.
    [[nodiscard]] std::vector<std::byte> release() noexcept { return std::exchange(bytes_, {}); }

    /// Acknowledges a part. A transfer that a later one has replaced counts as complete, so that its sender ends it.
    [[nodiscard]] anti_entropy_part acknowledge(std::uint64_t up_to,
                                                const anti_entropy_part& part) const {
        return {true, part.number, part.size, up_to == up_to_ ? arrived_ : part.size};
    }

private:
    std::vector<std::byte> bytes_;
    std::uint64_t up_to_ = 0;
    std::uint64_t size_ = 0;
    std::uint64_t arrived_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
