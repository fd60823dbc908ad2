// SPDX-License-Identifier: BSL-1.0
#pragma once

// The encoding by which a stored key is found. It must never change, but the ordinary encoding of a struct with
// COTERIE_FIELDS differs from that of 0.2.0: it keeps the trailing fields whose default may be computed.

#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

// It is no member of a writer, because a user's `token_of` or `hash` calls `encode`, which makes a writer of its own.
COTERIE_DETAIL_PROCESS_WIDE inline constinit thread_local bool is_encoding_key = false;

/// Sets a flag of this thread, while it exists.
class scoped_flag {
public:
    scoped_flag(bool& flag, bool value) noexcept
        : flag_(&flag), before_(std::exchange(flag, value)) {}
    scoped_flag(const scoped_flag&) = delete;
    scoped_flag& operator=(const scoped_flag&) = delete;
    ~scoped_flag() { *flag_ = before_; }

private:
    bool* flag_;
    bool before_;
};

/// While this exists, structs omit all trailing fields that have their default value; with false, they do not.
struct key_encoding : scoped_flag {
    explicit key_encoding(bool is_on = true) noexcept : scoped_flag(is_encoding_key, is_on) {}
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
