// SPDX-License-Identifier: BSL-1.0
#pragma once

// The texts of the library's values that have no text form (core/text.hpp): clocks, CRDTs, quorum values and the
// like. They are here and not in the types, so that only programs that print pay for them. The types are recognised
// by name (compiler_names.hpp), so this header includes none of them.

#include <charconv>
#include <concepts>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coterie/adapt/detail/text/compiler_names.hpp>
#include <coterie/adapt/detail/text/crdt_content.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/core/text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Collects a text. As an argument it also lets the overloads below find each other, whatever their order.
struct text_writer {
    std::string text;

    /// Appends each part. A string is not quoted, but it is made fit for a terminal.
    template <class... Parts>
    void operator()(const Parts&... parts) {
        (append(parts), ...);
    }

private:
    template <class T>
    void append(const T& x) {
        if constexpr (!text_form<T> && std::convertible_to<const T&, std::string_view>) {
            append_printable(text, x);
        } else {
            put_element_text(*this, x);
        }
    }
};

/// A value whose text this header defines.
template <class T>
concept library_value = (!library_name<T>.empty() || crdt_fields<T>) && !text_form<T> &&
                        requires(text_writer& out, const T& x) { put_value_text(out, x); };

/// A type that `to_string`, the formatters and streams print.
template <class T>
concept printable_value = text_form<T> || library_value<T>;

/// A value for which programs may pass the format specifications of a range, so a formatter of ranges takes precedence.
template <class T>
concept formatted_as_range = library_type<T, "crdt::g_set", "crdt::or_set", "quorum::findings">;

/// A type that can be printed as a part of a value.
template <class T>
concept printable_part = requires(text_writer& out, const T& x) { put_element_text(out, x); };

template <class Range>
using element_of = std::remove_cvref_t<decltype(*std::declval<const Range&>().begin())>;

/// Calls `use(std::string_view)` with the text of `x`. Returns: the result of `use`.
template <printable_value T, class Use>
decltype(auto) with_value_text(const T& x, const Use& use) {
    if constexpr (text_form<T>) {
        return coterie::with_text(x, use);
    } else {
        text_writer out;
        put_value_text(out, x);
        return use(std::string_view(out.text));
    }
}

// Elements look as they do in the ranges of {fmt} and std::format.

template <class Range>
void put_list(text_writer& out, const Range& range) {
    out("[");
    const char* separator = "";
    for (const auto& x : range) {
        out(std::exchange(separator, ", "));
        put_element_text(out, x);
    }
    out("]");
}

template <class Range>
void put_map(text_writer& out, const Range& range) {
    out("{");
    const char* separator = "";
    for (const auto& [key, value] : range) {
        out(std::exchange(separator, ", "));
        put_element_text(out, key);
        out(": ");
        put_element_text(out, value);
    }
    out("}");
}

template <class T>
    requires printable_value<T> || std::is_arithmetic_v<T> ||
             std::convertible_to<const T&, std::string_view>
void put_element_text(text_writer& out, const T& x) {
    if constexpr (printable_value<T>) {
        with_value_text(x, [&out](std::string_view text) { out.text += text; });
    } else if constexpr (std::same_as<T, bool>) {
        out(x ? "true" : "false");
    } else if constexpr (std::same_as<T, char>) {
        out("'", std::string_view(&x, 1), "'");
    } else if constexpr (std::is_arithmetic_v<T>) {
        char digits[64];
        const char* const end = std::to_chars(digits, std::end(digits), +x).ptr;
        out.text.append(digits, static_cast<std::size_t>(end - digits));
    } else {
        std::string escaped;
        for (const char c : std::string_view(x)) {
            if (c == '"' || c == '\\') escaped += '\\';
            escaped += c;
        }
        out("\"", escaped, "\"");
    }
}

template <printable_part First, printable_part Second>
void put_element_text(text_writer& out, const std::pair<First, Second>& x) {
    out("(");
    put_element_text(out, x.first);
    out(", ");
    put_element_text(out, x.second);
    out(")");
}

/// Writes a std::vector, a std::array or another contiguous range.
template <class T>
    requires(!printable_value<T> && !std::convertible_to<const T&, std::string_view> &&
             requires(const T& x) { x.data(); } && printable_part<element_of<T>>)
void put_element_text(text_writer& out, const T& x) {
    put_list(out, x);
}

template <class E>
void put_enum(text_writer& out, E e) {
    const std::string_view name = enumerator_name(e);
    name.empty() ? out(+static_cast<std::underlying_type_t<E>>(e)) : out(name);
}

template <class E>
    requires scoped_enum<E>
void put_value_text(text_writer& out, E e) {
    put_enum(out, e);
}

// --- CRDTs and clocks

template <crdt_set T>
    requires printable_part<element_of<T>>
void put_value_text(text_writer& out, const T& x) {
    put_list(out, x);
}

template <class T>
    requires(crdt_map<T> ||
             library_type<T, "causality::version_vector", "causality::vector_clock">) &&
            printable_part<element_of<T>>
void put_value_text(text_writer& out, const T& x) {
    put_map(out, x);
}

template <crdt_cell T, class Content = decltype(crdt_content(std::declval<const T&>()))>
    requires printable_part<std::remove_cv_t<std::remove_pointer_t<Content>>>
void put_value_text(text_writer& out, const T& x) {
    const Content content = crdt_content(x);
    if constexpr (std::is_pointer_v<Content>) {
        content == nullptr ? out("none") : put_element_text(out, *content);
    } else {
        put_element_text(out, content);
    }
}

template <crdt_fields T>
void put_value_text(text_writer& out, const T& x) {
    out("{");
    const char* separator = "";
    for_each_named_field(x, [&]<class Field>(std::string_view name, const Field& field) {
        out(std::exchange(separator, ", "), name, ": ");
        // The other fields are still useful if one holds a type without a text.
        if constexpr (printable_part<Field>) {
            put_element_text(out, field);
        } else {
            out("?");
        }
    });
    out("}");
}

template <library_type<"replication::lattice_value"> T>
    requires printable_part<std::remove_cvref_t<decltype(std::declval<T>().state())>>
void put_value_text(text_writer& out, const T& x) {
    out(x.state());
}

template <library_type<"causality::dot"> T>
    requires printable_part<decltype(T::replica)>
void put_value_text(text_writer& out, const T& x) {
    out(x.replica, ":", x.counter);
}

template <library_type<"causality::dot_range"> T>
    requires printable_part<decltype(T::replica)>
void put_value_text(text_writer& out, const T& x) {
    out(x.replica, ":", x.first);
    if (x.last != x.first) out("-", x.last);
}

template <library_type<"causality::causal_context"> T>
    requires printable_part<typename T::range>
void put_value_text(text_writer& out, const T& x) {
    out("{");
    const char* separator = "";
    x.for_each_range([&](const auto& range) { out(std::exchange(separator, ", "), range); });
    out("}");
}

template <library_type<"causality::dotted_version_vector_set"> T>
    requires printable_part<decltype(std::declval<T>().values())> &&
             printable_part<typename T::context_type>
void put_value_text(text_writer& out, const T& x) {
    out(x.values(), " at ", x.context());
}

template <library_type<"causality::lamport_timestamp"> T>
    requires printable_part<decltype(T::replica)>
void put_value_text(text_writer& out, const T& x) {
    out(x.time, "@", x.replica);
}

void put_value_text(text_writer& out, const library_type<"causality::lamport_clock"> auto& x) {
    out(x.time());
}

void put_value_text(text_writer& out, const library_type<"causality::clock_interval"> auto& x) {
    out("[", x.earliest.time_since_epoch().count(), "ns, ", x.latest.time_since_epoch().count(),
        "ns] ", x.status);
}

void put_value_text(text_writer& out, const library_type<"causality::clock_error_bound"> auto& x) {
    out(x.status, ", max_error=", x.max_error.count(),
        "ns, drift_per_second=", x.drift_per_second.count(), "ns");
}

// --- Quorums

void put_value_text(text_writer& out, const library_type<"quorum::nrw"> auto& x) {
    out("N=", x.n, ", R=", x.r, ", W=", x.w);
}

void put_value_text(text_writer& out, const library_type<"quorum::count_of"> auto& x) {
    out(x.needed, " of ", x.nodes);
}

void put_value_text(text_writer& out, const library_type<"quorum::level_at"> auto& x) {
    out(x.level, " in data centre ", x.datacenter);
}

void put_value_text(text_writer& out, const library_type<"quorum::level_miss"> auto& x) {
    out("read ", x.read, " misses write ", x.write);
}

void put_value_text(text_writer& out, const library_type<"quorum::findings"> auto& x) {
    put_list(out, x);
}

void put_value_text(text_writer& out, const library_type<"quorum::expression"> auto& x) {
    out(x.to_string());
}

void put_value_text(text_writer& out, const library_type<"quorum::quorum_system"> auto& x) {
    out("reads ", x.reads(), ", writes ", x.writes());
}

void put_value_text(text_writer& out, const library_type<"quorum::tally"> auto& x) {
    out(x.state(), ": answered ", x.answers(), ", failed ", x.failures(), ", pending ",
        x.pending());
}

// --- Ids, placement and retries

void put_value_text(text_writer& out, const library_type<"id::worker_lease"> auto& x) {
    out("worker ", x.worker, ", fencing token ", x.fencing_token);
    if (x.expires != decltype(x.expires)::max())
        out(", until ", x.expires.time_since_epoch().count(), "ns");
}

void put_value_text(text_writer& out, const library_type<"placement::node"> auto& x) {
    out(x.name, " (weight ", x.weight);
    if (!x.zone.empty()) out(", zone ", x.zone);
    if (!x.rack.empty()) out(", rack ", x.rack);
    out(")");
}

void put_value_text(text_writer& out, const library_type<"placement::moved_range"> auto& x) {
    out("[", x.first, ", ", x.last, "] from node ", x.from, " to node ", x.to);
}

void put_value_text(text_writer& out, const library_type<"retry::sequence_number"> auto& x) {
    out(x.epoch, ":", x.sequence);
}

// --- Errors

/// Writes the error of a user's operation. The rest of the text is still useful if that error has no text.
template <class E>
void put_error(text_writer& out, const E& e) {
    if constexpr (printable_part<E>) {
        out(e);
    } else if constexpr (requires { e.message(); }) {
        out(e.message());
    } else if constexpr (requires { e.what(); }) {
        out(e.what());
    } else if constexpr (scoped_enum<E> && requires { make_error_code(e).message(); }) {
        out(make_error_code(e).message());
    } else if constexpr (scoped_enum<E>) {
        put_enum(out, e);
    } else {
        out("error");
    }
}

void put_value_text(text_writer& out, const library_type<"retry::retry_error"> auto& x) {
    // Without an attempt, the error is only a placeholder.
    if (x.attempts == 0) return out(x.reason, " before the first attempt");
    put_error(out, x.error);
    out(" (", x.reason, " after ", x.attempts, x.attempts == 1 ? " attempt" : " attempts",
        x.may_be_done ? "; may be done)" : ")");
}

void put_value_text(text_writer& out, const library_type<"retry::gate_error"> auto& x) {
    x.error.has_value() ? put_error(out, *x.error) : out("refused: ", x.refused_by);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
