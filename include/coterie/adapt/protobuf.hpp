// SPDX-License-Identifier: BSL-1.0
#pragma once

// Gives each generated protobuf message, full or lite, a codec and an `==`. A message then serves as a Raft command, as
// the value of a register or a map, or as a field of a struct. Include this header before the first such use.
//
//   crdt::lww_map<std::string, shop::Order> orders;
//
// A program's own `codec` or `==` for a message takes precedence, and must be visible in every file that uses the message.
// Keep a codec that has stored data. This `==` compares bytes. Unknown fields are kept, and required ones may be missing.
// Put a std::variant of messages into a struct with `==`. A max_register or min_register needs your own `<=>`.
// `max_memory` counts a full message only after parsing, and a lite one by its bytes, so bound untrusted input by `max_bytes`.
//
// The bytes of a message may change with its schema or with protobuf, so it does not compile as a key or a set element without
// a canonical codec of your own. While schemas differ between nodes, anti-entropy repeats its repairs, `verify_replicas` can
// report a difference, and a retried request can get `mismatch`. An mv_register of messages never reports `reused_dot`.
//
// A proto3 string with invalid UTF-8 does not decode. A Raft command, or a write to a map or a replicator, then fails and changes
// nothing. With such a state or result in memory, a Raft node keeps its log and counts `unreadable_snapshots`. Such a result of
// a `stored_machine` stops each node with `storage_failed`, and a corrected program continues from the log. A retry that finds
// such a response in an `sqlite_idempotency_table` gets `unreadable_response`. A node cannot check a field that its schema lacks,
// so call `DiscardUnknownFields()` on clients' messages. Otherwise newer nodes may have to declare that field as `bytes`.

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>

#include <algorithm>
#include <climits>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/fields_codec.hpp>
#include <coterie/core/detail/hash_traits.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/detail/standard_codecs.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>  // IWYU pragma: export

// --- details ---------------------------------------------------------------------------------------

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Unlike std::derived_from, this takes an incomplete type.
template <class T>
concept protobuf_message = std::is_convertible_v<T*, google::protobuf::MessageLite*>;

/// Returns the bytes of a message. Map fields are sorted, so that replicas of one program have equal digests.
inline std::string protobuf_bytes(const google::protobuf::MessageLite& message) {
    std::string bytes;
    {
        google::protobuf::io::StringOutputStream stream(&bytes);
        google::protobuf::io::CodedOutputStream out(&stream);
        out.SetSerializationDeterministic(true);
        // Above 2 GiB, protobuf writes nothing. The invalid tag keeps that from decoding as an empty message.
        if (!message.SerializePartialToCodedStream(&out)) out.WriteTag(0);
    }
    return bytes;
}

/// A message may lack required fields, because `encode` cannot refuse it and stored bytes must decode.
template <protobuf_message Message>
struct default_codec<Message> {
    using encoded_as = std::string;

    static void encode(writer& w, const Message& x) { w.string(protobuf_bytes(x)); }
    [[nodiscard]] static expected<Message, decode_error> decode(reader& r) {
        constexpr std::size_t most = INT_MAX;
        const auto bytes = r.bytes();
        if (bytes.size() > most) return r.fail(decode_errc::limit_exceeded);
        if (!r.count_memory(bytes.size(), 1)) return unexpected(r.error());
        google::protobuf::io::CodedInputStream in(
            reinterpret_cast<const std::uint8_t*>(bytes.data()), static_cast<int>(bytes.size()));
        in.SetRecursionLimit(static_cast<int>(std::min(r.limits().max_depth, most)));
        Message x;
        if (!x.ParsePartialFromCodedStream(&in) || !in.ConsumedEntireMessage())
            return r.fail(decode_errc::invalid_value);
        // The parser has no limit on memory, and only a full message can be measured afterwards.
        if constexpr (requires { x.SpaceUsedLong(); }) r.count_memory(x.SpaceUsedLong(), 1);
        return r.result(std::move(x));
    }
};

/// Finds a message with the codec above. `Outer` are the enclosing types, so that a recursive type ends the search.
template <class... Outer>
struct message_search {
    template <class T>
    static constexpr bool finds() {
        using inner = message_search<T, Outer...>;
        if constexpr ((std::same_as<T, Outer> || ...)) {
            return false;
        } else if constexpr (protobuf_message<T>) {
            return encoding<T>::template is_by<default_codec<T>>;
        } else if constexpr (has_fields<T>) {
            return encoding<T>::template is_by<fields_codec<T>> &&
                   decltype(std::declval<const T&>().coterie_fields()(inner()))::value;
        } else if constexpr (requires { typename T::value_type; }) {
            return inner::template finds<std::remove_cv_t<typename T::value_type>>();
        } else {
            return inner::finds_in_arguments(std::type_identity<T>());
        }
    }
    template <template <class...> class Template, class... T>
        requires hashed_as_tuple<Template<T...>> || hashed_as_variant<Template<T...>>
    static constexpr bool finds_in_arguments(std::type_identity<Template<T...>> /*type*/) {
        return (finds<std::remove_cvref_t<T>>() || ...);
    }
    static constexpr bool finds_in_arguments(auto /*other*/) { return false; }
    template <class... Field>
    auto operator()(const Field&... /*fields*/) const {
        return std::bool_constant<(finds<Field>() || ...)>();
    }
};

template <class T>
    requires(message_search<>::finds<T>())
inline constexpr bool holds_protobuf<T> = true;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail

// Only in this namespace do std::optional and a defaulted `==` find the operator for every message.
namespace google::protobuf {

/// Compares types and bytes. As a template that takes the base class, it loses against any `==` of the program.
template <class = void>
bool operator==(const MessageLite& a, const MessageLite& b) {
    using coterie::detail::protobuf_bytes;
    if (&a == &b) return true;
    return a.GetTypeName() == b.GetTypeName() && protobuf_bytes(a) == protobuf_bytes(b);
}

}  // namespace google::protobuf
