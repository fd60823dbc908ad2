// SPDX-License-Identifier: BSL-1.0
#pragma once

// The encoding by which a stored key is found. It must never change, but the ordinary encoding of a struct with
// COTERIE_FIELDS differs from that of 0.2.0: it keeps the trailing fields whose default may be computed.

#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::detail {

// It is no member of a writer, because a user's `token_of` or `hash` calls `encode`, which makes a writer of its own.
COTERIE_DETAIL_PROCESS_WIDE inline constinit thread_local bool is_encoding_key = false;

/// While this exists, structs omit all trailing fields that have their default value; with false, they do not.
class key_encoding {
public:
    explicit key_encoding(bool is_on = true) noexcept
        : before_(std::exchange(is_encoding_key, is_on)) {}
    key_encoding(const key_encoding&) = delete;
    key_encoding& operator=(const key_encoding&) = delete;
    ~key_encoding() { is_encoding_key = before_; }

private:
    bool before_;
};

}  // namespace coterie::inline v0::detail
