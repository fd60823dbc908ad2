// SPDX-License-Identifier: BSL-1.0
#pragma once

// Chooses which trailing defaults the structs with COTERIE_FIELDS omit.
//
// A reader accepts any choice. Keys and digests are compared with those that earlier releases have computed, so each keeps
// the choice of the release that introduced it.

#include <cstddef>
#include <cstdint>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A rule for the trailing defaults of structs. Each omits those of the one before it, and more. None omits a default
/// that is declared to be computed.
enum class struct_form : std::uint8_t {
    cautious,  ///< omits the defaults that are zero, whatever is known of the others
    value,     ///< also those that are known to be constant
    digest,    ///< also those that an old compiler assumes to be constant, as a new compiler does
    key        ///< all defaults
};
inline constexpr std::size_t struct_forms = static_cast<std::size_t>(struct_form::key) + 1;

// It is no member of a writer, because a user's `token_of` or `hash` calls `encode`, which makes a writer of its own.
COTERIE_DETAIL_PROCESS_WIDE inline constinit thread_local struct_form current_struct_form =
    struct_form::value;

/// Sets a variable of this thread, while it exists.
template <class T>
class scoped_value {
public:
    scoped_value(T& variable, T value) noexcept
        : variable_(&variable), before_(std::exchange(variable, value)) {}
    scoped_value(const scoped_value&) = delete;
    scoped_value& operator=(const scoped_value&) = delete;
    ~scoped_value() { *variable_ = before_; }

private:
    T* variable_;
    T before_;
};

/// While this exists, `encode` returns the bytes by which a stored key is found.
struct key_encoding : scoped_value<struct_form> {
    key_encoding() noexcept : scoped_value(current_struct_form, struct_form::key) {}
};

/// While this exists, `encode` returns the bytes by which replicas compare values. A part of a key keeps the key's form.
struct digest_encoding : scoped_value<struct_form> {
    digest_encoding() noexcept : scoped_value(current_struct_form, current_struct_form) {
        if (current_struct_form == struct_form::value) current_struct_form = struct_form::digest;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
