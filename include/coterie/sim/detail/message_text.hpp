// SPDX-License-Identifier: BSL-1.0
#pragma once

// The label of a message in a trace and in a diagram. For the library's own headers.
//
// A message says its own label: by a text form (core/text.hpp), or by a `to_string(message)` in its namespace. Without
// one, a number or a text is its own label, and a struct is labelled with the name of its type.

#include <concepts>
#include <cstddef>
#include <cstdio>
#include <iterator>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>

#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/trace/trace_hash.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail {

struct host_packet;

template <class M>
concept byte_message = requires(M& m) {
    requires sizeof(*std::data(m)) == 1;
    std::size(m);
};

template <class M>
concept variant_message = requires(const M& m) {
    { m.valueless_by_exception() } -> std::same_as<bool>;
};

/// Returns the plain name of a type from the text that a compiler writes.
///
/// It is "rpc" for "[with T = shop::rpc<int>]", and empty for a type without a name. Compilers differ in the text
/// around that name.
constexpr std::string_view last_name(std::string_view written) {
    if (written.ends_with(']')) written.remove_suffix(1);
    if (written.ends_with('>')) {
        std::size_t open = 0;
        do {
            if (written.back() == '>') ++open;
            if (written.back() == '<') --open;
            written.remove_suffix(1);
        } while (open != 0 && !written.empty());
    }
    constexpr std::string_view letters =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
    const std::size_t before = written.find_last_not_of(letters);
    return written.substr(before == std::string_view::npos ? 0 : before + 1);
}

/// Returns the name of a type without its namespace and its arguments. Every compiler gives the same.
template <class T>
constexpr auto type_name() {  // auto: g++ would explain the name std::string_view behind that of T
    return last_name(__PRETTY_FUNCTION__);
}

/// Returns the label of a message.
template <class M>
std::string describe_message(const M& m) {
    if constexpr (text_form<M>) {
        return coterie::to_string(m);
    } else if constexpr (requires {
                             { to_string(m) } -> std::convertible_to<std::string>;
                         }) {
        return to_string(m);
    } else if constexpr (std::convertible_to<const M&, std::string_view>) {
        return std::string(std::string_view(m));
    } else if constexpr (std::is_arithmetic_v<M>) {
        return std::to_string(m);
    } else if constexpr (byte_message<M>) {
        return std::to_string(std::size(m)) + " bytes";
    } else if constexpr (variant_message<M>) {
        return visit([](const auto& alternative) { return describe_message(alternative); }, m);
    } else {
        return std::string(type_name<M>());
    }
}

/// Returns eight hexadecimal digits that depend on all bytes.
inline std::string short_hash(std::span<const std::byte> bytes) {
    trace::trace_hash hash;
    hash.add({}, {reinterpret_cast<const char*>(bytes.data()), bytes.size()});
    char digits[9];
    std::snprintf(digits, sizeof digits, "%08x", static_cast<unsigned>(hash.value()));
    return digits;
}

/// Returns " #" and a hash of the content of a message, or nothing if its type hides the content.
template <bool MayEncode = true, class M>
std::string content_mark(const M& m, const std::string& label) {
    if constexpr (byte_message<const M>) {
        return " #" + short_hash(std::as_bytes(std::span(std::data(m), std::size(m))));
    } else if constexpr (std::is_same_v<M, host_packet>) {
        return detail::content_mark(m.bytes, label);
    } else if constexpr (MayEncode && encodable<M>) {
        return detail::content_mark(coterie::detail::encoding<M>::for_digest(m), label);
    } else if constexpr (variant_message<M>) {
        // Nothing else encodes this variant, so the codec of an alternative may not even compile.
        return visit([&](const auto& held) { return detail::content_mark<false>(held, label); }, m);
    } else if constexpr (std::has_unique_object_representations_v<M>) {
        return detail::content_mark(std::as_bytes(std::span(std::addressof(m), 1)), label);
    } else {
        // Padding and owning pointers differ between equal messages, so only the label can be compared.
        if (std::is_empty_v<M> || label != type_name<M>()) return {};
        [[maybe_unused]] static const int once = std::fprintf(
            stderr,
            "the check of determinism cannot read the message `%s`: give it a to_string, "
            "or COTERIE_FIELDS to all structs of its network\n",
            label.c_str());
        return {};
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail
