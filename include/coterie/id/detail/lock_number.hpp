// SPDX-License-Identifier: BSL-1.0
#pragma once

// Names the lock that keeps two processes from using one high-water mark for the same Snowflakes. The mark alone
// cannot: the second process would start at it, and the first would later run through the same milliseconds.

#include <cstdint>
#include <string_view>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/type_name.hpp>
#include <coterie/id/lease.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id::detail {

/// Returns a number for a layout that every build of a program agrees on. Compilers spell namespaces differently, so
/// the type's name counts without them.
template <class Layout>
consteval std::uint64_t portable_layout_number() {
    const auto with = [](std::uint64_t number, char c) {
        return coterie::detail::mix64(number + static_cast<unsigned char>(c));
    };
    std::uint64_t number = 0;
    for (const char c : std::string_view(Layout::name)) number = with(number, c);

    // The text ends like "T = tables::ids<tables::orders>]".
    const std::string_view text = coterie::detail::text_with_name_of<Layout>();
    std::uint64_t word = 0;
    for (const char c : text.substr(text.find('=') + 1)) {
        if (c == ':') {
            word = 0;
        } else if (c == '<' || c == ',' || c == '>' || c == ']') {
            number = with(number + word, c);
            word = 0;
        } else if (c != ' ') {
            word = with(word, c);
        }
    }
    return number;
}

/// Returns the number of the lock that a generator needs under this lease. Processes of different releases overlap
/// during an upgrade, so the result must never change.
template <class Layout>
constexpr std::uint64_t lock_number(const worker_lease& lease) noexcept {
    // Expiry keeps successive leases apart, and a paused former holder must not block the next one.
    const std::uint64_t token = lease.expires == no_limit ? 0 : lease.fencing_token;
    const std::uint64_t worker =
        coterie::detail::mix64(portable_layout_number<Layout>() + lease.worker);
    return coterie::detail::mix64(worker + token);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
