// SPDX-License-Identifier: BSL-1.0
#pragma once

// `to_string` and `<<` for the values of the library: ids, clocks, CRDTs, quorum values, enums and errors. `<<` also
// prints a result, and so do failed assertions of Catch2 and GoogleTest.
//
//   std::cout << id << ' ' << clock << '\n';        // 01ARZ3NDEKTSV4RRFFQ69G5FAV {"ann": 2, "bob": 1}
//   log(coterie::to_string(cart));                  // {"apples": 3}
//
// adapt/fmt.hpp and adapt/format.hpp give the same texts to {fmt} and std::format. The texts are for people: a CRDT
// shows its value without its metadata. Use the codecs (core/wire.hpp) to store or send a value.
// A CRDT's elements can be numbers, strings, pairs, vectors or types with a text. Control characters are escaped.
//
// A struct with COTERIE_FIELDS prints as {sku: "tea", size: 2}, also in a CRDT, a container, an optional or a result.
// Its own `to_chars`, `append_to`, `<<` or `PrintTo` takes precedence, in that order.

#include <ostream>
#include <string>
#include <string_view>

#include <coterie/adapt/detail/text/struct_streams.hpp>
#include <coterie/adapt/detail/text/value_text.hpp>
#include <coterie/core/detail/last_resort.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

// These are outside the inline namespace, so the library's own search for a user's `to_string` does not find them.
// Including this header therefore does not change the label of a message in a simulation.
namespace coterie {

/// Returns the text of a struct with COTERIE_FIELDS, or of a container, an optional or a result that holds one.
[[nodiscard]] inline std::string to_string(const detail::struct_text& x) { return x.text; }

// clang-format off: compilers quote this line in their error
/// Refuses a value with a part that cannot be printed.
std::string to_string(detail::value_without_text) = delete;  // A field or an element has no text: give its type COTERIE_FIELDS or append_to(std::string&), or an enum describe().
/// Refuses any other type. An ellipsis loses to every other function.
std::string to_string(...) = delete;  // This type has no text: give it COTERIE_FIELDS or append_to(std::string&), or an enum describe().
// clang-format on

}  // namespace coterie

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Returns the text of a value of the library that has no text form of its own.
template <detail::library_value T>
[[nodiscard]] std::string to_string(const T& x) {
    return detail::with_value_text(x, [](std::string_view text) { return std::string(text); });
}

/// Writes the text of a value. The width and the fill of the stream apply to the whole text.
template <detail::printable_value T>
std::ostream& operator<<(std::ostream& out, const T& x) {
    detail::with_value_text(x, [&out](std::string_view text) { out << text; });
    return out;
}

/// Writes the value of a result, "ok" if the value has no text, or "error: " and the error.
template <class T, class E>
    requires detail::printable_value<E> || detail::printable_value<T>
std::ostream& operator<<(detail::last_resort<std::ostream> stream, const expected<T, E>& result) {
    std::ostream& out = stream.value;
    detail::text_writer writer;
    if (!result.has_value()) {
        writer("error: ");
        detail::put_error(writer, result.error());
    } else if constexpr (detail::printable_part<T> && !detail::holds_struct<T>) {
        writer(*result);
    } else if constexpr (requires { out << *result; }) {
        return out << *result;
    } else {
        writer("ok");
    }
    return out << writer.text;
}

// --- details ---------------------------------------------------------------------------------------

// Argument-dependent lookup searches the namespace of a module, but not the namespace around it. Five modules
// are missing here, because programs often have a `check`, `trace`, `sim`, `adapt` or `replication` of their own, which
// `using namespace coterie` would make ambiguous. The global declaration below serves those modules.
// NOLINTBEGIN(misc-unused-using-decls)
// clang-format off
namespace causality { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
namespace consensus { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
namespace coordination { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
namespace crdt { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
namespace id { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
namespace membership { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
namespace placement { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
namespace quorum { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
namespace retry { using COTERIE_DETAIL_ABI::operator<<, COTERIE_DETAIL_ABI::to_string; }
// clang-format on

}  // namespace coterie::inline COTERIE_DETAIL_ABI

using coterie::operator<<;

// A test framework finds `<<` only in the namespaces of its operands. A macro in a struct cannot add to the struct's
// namespace, and a local struct cannot define a friend. That leaves the namespace of the stream. The operators take
// only types of this library as parameters, so they cannot collide with those of the standard library.
namespace std {
using coterie::detail::struct_streams::operator<<;
}  // namespace std
// NOLINTEND(misc-unused-using-decls)
