// SPDX-License-Identifier: BSL-1.0
#pragma once

// One line that names the fields of a struct gives it a codec and a portable hash. With adapt/print.hpp and
// adapt/json.hpp, the struct also prints and converts to JSON by these names. The encoding holds no names.
//
//   struct order {
//       std::string item;
//       std::uint32_t amount = 1;
//       COTERIE_FIELDS(item, amount)
//   };
//   expected<order, decode_error> back = decode<order>(encode(order{"tea", 3}));
//
// Trailing fields that have their default value are not written. A field can therefore be added at the end of the line:
// old bytes still open, and old values keep their bytes and their hash. Code that does not know a field refuses a
// value that sets it, with `unsupported_version`. The order, types and default values of fields must never change.
//
// A default may be computed, such as the time, and the reader would then compute another one. So a field is omitted
// only if its default is zero or empty, or if the struct can be constructed at compile time. A struct can also say
// which it has, by `static constexpr bool has_constant_defaults`. A reader accepts a trailing default whether or not it
// was written. See docs/serialization.md.
//
// This header also adds codecs for enums, char, float, double, std::chrono durations and time points, std::tuple,
// std::variant and the standard containers. Any specialisation of `codec` takes precedence over them.

#include <type_traits>

#include <coterie/core/detail/fields_codec.hpp>
#include <coterie/core/detail/hash_traits.hpp>
#include <coterie/core/detail/standard_codecs.hpp>
#include <coterie/core/wire.hpp>  // IWYU pragma: export

/// Gives a struct a codec, a portable hash, a text and JSON, from the names of its fields.
///
/// Write it in a public section of the struct. The order of the names is the order on the wire.
/// Requires: it names every data member once, and at most 127; each has a codec.
/// A struct that also has a codec of its own is hashed by its encoding, unless it has a hash too.
// clang-format off
#define COTERIE_FIELDS(...)                                                                        \
    _Pragma("GCC diagnostic push")                                                                 \
    _Pragma("GCC diagnostic ignored \"-Wshadow\"")                                                 \
    void coterie_check_fields() const {                                                            \
        __VA_OPT__([[maybe_unused]] const auto& [__VA_ARGS__] = *this;) /* Name every member. */   \
    }                                                                                              \
    _Pragma("GCC diagnostic pop")                                                                  \
    /* A function, because a local struct cannot have a static data member. */                     \
    [[nodiscard, maybe_unused]] static constexpr const char* coterie_field_names() noexcept {      \
        return #__VA_ARGS__;                                                                       \
    }                                                                                              \
    [[nodiscard, maybe_unused]] auto coterie_fields() {                                            \
        return [&](auto coterie_use) { return coterie_use(__VA_ARGS__); };                         \
    }                                                                                              \
    [[nodiscard, maybe_unused]] auto coterie_fields() const {                                      \
        return [&](auto coterie_use) { return coterie_use(__VA_ARGS__); };                         \
    }
// clang-format on

// --- details ---------------------------------------------------------------------------------------

namespace coterie::inline COTERIE_DETAIL_ABI {

// This is the primary template, so that no specialisation of a user can be ambiguous with it.
template <class T>
struct codec
    : std::conditional_t<detail::has_fields<T>, detail::fields_codec<T>, detail::default_codec<T>> {
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
