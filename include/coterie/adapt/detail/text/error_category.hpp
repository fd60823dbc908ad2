// SPDX-License-Identifier: BSL-1.0
#pragma once

// The std::error_category of an error enum, for adapt/error_code.hpp.

#include <cstdint>
#include <string>
#include <system_error>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Has `is_error` and `name` for each type that adapt/error_code.hpp lists.
template <class E>
struct error_traits {};

/// The value of a code less that of its enumerator. It is 0 if the first enumerator means success.
template <class E>
inline constexpr int error_offset = requires { E::none; } || requires { E::ok; } ? 0 : 1;

/// Returns the POSIX counterpart of an enumerator, or 0. These names mean the same in every enum of the library.
template <class E>
constexpr std::errc posix_counterpart([[maybe_unused]] E code) noexcept {
#define COTERIE_DETAIL_MAP(from, to)               \
    if constexpr (requires { E::from; }) {         \
        if (code == E::from) return std::errc::to; \
    }
    COTERIE_DETAIL_MAP(no_space, no_space_on_device)
    COTERIE_DETAIL_MAP(disk_full, no_space_on_device)
    COTERIE_DETAIL_MAP(too_many_open, too_many_files_open)
    COTERIE_DETAIL_MAP(not_found, no_such_file_or_directory)
    COTERIE_DETAIL_MAP(not_allowed, permission_denied)
    COTERIE_DETAIL_MAP(denied, permission_denied)
    COTERIE_DETAIL_MAP(in_use, device_or_resource_busy)
    COTERIE_DETAIL_MAP(io_error, io_error)
    COTERIE_DETAIL_MAP(out_of_memory, not_enough_memory)
    COTERIE_DETAIL_MAP(no_memory, not_enough_memory)
    COTERIE_DETAIL_MAP(bad_option, invalid_argument)
    COTERIE_DETAIL_MAP(invalid_option, invalid_argument)
    COTERIE_DETAIL_MAP(out_of_range, result_out_of_range)
    COTERIE_DETAIL_MAP(unsupported_version, not_supported)
    COTERIE_DETAIL_MAP(busy, resource_unavailable_try_again)
    COTERIE_DETAIL_MAP(overloaded, resource_unavailable_try_again)
    COTERIE_DETAIL_MAP(timeout, timed_out)
    COTERIE_DETAIL_MAP(timed_out, timed_out)
    COTERIE_DETAIL_MAP(deadline, timed_out)
    COTERIE_DETAIL_MAP(cancelled, operation_canceled)
#undef COTERIE_DETAIL_MAP
    return {};
}

/// The category of the enum E.
template <class E>
class enum_category final : public std::error_category {
public:
    [[nodiscard]] const char* name() const noexcept override { return error_traits<E>::name; }

    [[nodiscard]] std::string message(int value) const override {
        if (value == 0) return "success";
        return is_error(value) ? describe(enumerator(value)) : "unknown error";
    }

    [[nodiscard]] std::error_condition default_error_condition(int value) const noexcept override {
        const std::errc posix =
            is_error(value) ? posix_counterpart(enumerator(value)) : std::errc();
        if (posix == std::errc()) return {value, *this};
        return posix;
    }

private:
    static bool is_error(int value) noexcept { return value > 0 && value <= UINT8_MAX; }
    static E enumerator(int value) noexcept { return static_cast<E>(value - error_offset<E>); }
};

/// Returns the FNV-1a hash of a name.
consteval std::uint64_t category_id(const char* name) noexcept {
    std::uint64_t id = 0xCBF29CE484222325;
    for (; *name != 0; ++name) id = (id ^ static_cast<unsigned char>(*name)) * 0x100000001B3;
    return id;
}

/// Returns the first category that the process has offered for an id.
///
/// Categories are compared by address, so shared libraries must agree on one. With -fvisibility=hidden they would not
/// share a template whose argument is the enum.
template <std::uint64_t Id>
COTERIE_DETAIL_PROCESS_WIDE const std::error_category& shared_category(
    const std::error_category& offered) noexcept {
    static const std::error_category& first = offered;
    return first;
}

/// Returns the category of the enum E.
template <class E>
const std::error_category& category_of() noexcept {
    // The category is never destroyed, so that destructors of static objects can still use their codes.
    union immortal {
        constexpr immortal() : category() {}
        ~immortal() {}  // NOLINT(modernize-use-equals-default): the default would be deleted
        enum_category<E> category;
    };
    static const immortal own;
    return shared_category<category_id(error_traits<E>::name)>(own.category);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
