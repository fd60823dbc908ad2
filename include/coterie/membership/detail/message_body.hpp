// SPDX-License-Identifier: BSL-1.0
#pragma once

// The bytes of a message that usually fits a datagram. Such a message is built, copied and received without an allocation.
// For the library's own headers.

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail {

/// Bytes, up to `room` of them inside the object. A regular type.
class message_body {
public:
    static constexpr std::size_t room = 1'200;

    message_body() noexcept {}  // NOLINT(modernize-use-equals-default): the bytes stay as they are
    explicit message_body(std::span<const std::byte> bytes) : size_(bytes.size()) {
        std::byte* to = inside_;
        if (size_ > room) to = outside_ = new std::byte[size_];
        std::copy_n(bytes.data(), bytes.size(), to);
    }
    message_body(const message_body& other) : message_body(other.bytes()) {}
    message_body(message_body&& other) noexcept : size_(other.size_) {
        if (size_ > room) {
            outside_ = std::exchange(other.outside_, nullptr);
            other.size_ = 0;
        } else {
            std::copy_n(other.inside_, size_, inside_);
        }
    }
    message_body& operator=(message_body other) noexcept {
        this->~message_body();
        return *new (this) message_body(std::move(other));
    }
    ~message_body() {
        if (size_ > room) delete[] outside_;
    }

    /// A view of them, until the object changes.
    [[nodiscard]] std::span<const std::byte> bytes() const noexcept {
        return {size_ > room ? outside_ : inside_, size_};
    }

    friend bool operator==(const message_body& a, const message_body& b) noexcept {
        const std::byte* const begin = a.bytes().data();
        return a.size_ == b.size_ && std::equal(begin, begin + a.size_, b.bytes().data());
    }

private:
    std::size_t size_ = 0;
    union {
        std::byte inside_[room];
        std::byte* outside_;
    };
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail
