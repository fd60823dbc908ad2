// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes ids parameters and results of libpqxx 6.4, 7 and 8. A uuid or a ulid goes into a `uuid` column, and a snowflake
// into a `bigint`. PostgreSQL sorts both as `<` sorts the ids.
//
//   const auto order = row["id"].as<id::ulid>();
//
// Errors are exceptions here, as libpqxx demands. A value that is no such id throws pqxx::conversion_error. So does a
// snowflake of 2^63 or more, which as a negative `bigint` would sort before all older ones.

#include <concepts>
#include <cstddef>  // IWYU pragma: keep
#include <cstdint>
#include <optional>   // IWYU pragma: keep
#include <pqxx/pqxx>  // IWYU pragma: export
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coterie/core/text.hpp>
#include <coterie/id/snowflake.hpp>  // IWYU pragma: keep
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

// --- details ---------------------------------------------------------------------------------------

// NOLINTBEGIN(misc-include-cleaner): the headers that declare the names of libpqxx are private
template <class Id>
    requires coterie::id::detail::is_id<Id>
struct pqxx::string_traits<Id> {
    static constexpr bool is_ulid = std::same_as<Id, coterie::id::ulid>;
    static constexpr bool is_snowflake = requires { typename Id::layout; };

    static constexpr const char* name() noexcept { return is_snowflake ? "Snowflake id" : "UUID"; }
    static std::string to_string(const Id& x) {
        if constexpr (is_snowflake) {
            if (!std::in_range<std::int64_t>(x.value()))
                throw conversion_error("Snowflake id " + x.to_string() + " exceeds a bigint");
        }
        if constexpr (is_ulid)
            return coterie::id::uuid::from_ulid(x).to_string();
        else
            return x.to_string();
    }
    static Id from_string(std::string_view text) {
        const auto x = std::conditional_t<is_ulid, coterie::id::uuid, Id>::parse(text);
        if (!x.has_value()) {
            const std::string why =
                text.starts_with('-') ? "it is negative" : coterie::to_string(x.error());
            throw conversion_error("cannot read '" + std::string(text.substr(0, 64)) + "' as a " +
                                   name() + ": " + why);
        }
        if constexpr (is_ulid)
            return x->to_ulid();
        else
            return *x;
    }

#if PQXX_VERSION_MAJOR < 7
    static void from_string(const char* text, Id& x) { x = from_string(text); }
    static constexpr bool has_null() noexcept { return false; }
    static bool is_null(const Id& /*x*/) { return false; }
    static Id null() { throw conversion_error(std::string("cannot read NULL as a ") + name()); }
#else
    // Version 8 also takes this interface of version 7, whose texts end in a zero.
    static constexpr bool converts_to_string = true;
    static constexpr bool converts_from_string = true;
    static constexpr std::size_t size_buffer(const Id& /*x*/) noexcept {
        return coterie::id::uuid::max_text_size + 1;
    }
    static zview to_buf(char* begin, char* end, const Id& x) {
        const std::string text = to_string(x);
        if (std::cmp_less_equal(end - begin, text.size()))
            throw conversion_overrun("the buffer is too small for the id " + text);
        begin[text.copy(begin, text.size())] = '\0';
        return zview(begin, text.size());
    }
    static char* into_buf(char* begin, char* end, const Id& x) {
        return begin + to_buf(begin, end, x).size() + 1;
    }
#endif
};

#if PQXX_VERSION_MAJOR >= 7
template <class Id>
    requires coterie::id::detail::is_id<Id>
struct pqxx::nullness<Id> : pqxx::no_null<Id> {};
#else
// Debian builds 6.4 without support for std::nullopt. The second argument repeats that of libpqxx, to take precedence.
template <class Id>
    requires coterie::id::detail::is_id<Id>
struct pqxx::string_traits<
    std::optional<Id>, std::enable_if_t<pqxx::internal::is_optional<std::optional<Id>>::value>> {
    using traits = string_traits<Id>;

    static constexpr const char* name() noexcept { return traits::name(); }
    static std::string to_string(const std::optional<Id>& x) {
        return traits::to_string(x.has_value() ? *x : traits::null());
    }
    static void from_string(const char* text, std::optional<Id>& x) {
        x = traits::from_string(text);
    }
    static constexpr bool has_null() noexcept { return true; }
    static bool is_null(const std::optional<Id>& x) { return !x.has_value(); }
    static std::optional<Id> null() { return std::nullopt; }
};
#endif

#if PQXX_VERSION_MAJOR >= 8
// Otherwise an array of ids needs the encoding of a connection.
template <class Id>
    requires coterie::id::detail::is_id<Id>
inline constexpr bool pqxx::is_unquoted_safe<Id> = true;
#endif
// NOLINTEND(misc-include-cleaner)
