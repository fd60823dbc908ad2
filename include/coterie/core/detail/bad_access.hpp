// SPDX-License-Identifier: BSL-1.0
#pragma once

// The exception that `value()` throws for an error of the library. Its `what()` is the error's text, where the
// standard's is the same for all errors.
//
// It specialises bad_expected_access, which the standard allows for a program's own types. Each file that can name such
// an error must see it, or the linker would mix two layouts of one class. So it covers only the library's types, and
// tools/header_rules.py checks that their headers reach this one.
//
// IWYU pragma: always_keep

#include <string>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/type_name.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class E>
    requires std::is_enum_v<E> && requires(E e) { describe(e); }
void append_error_text(std::string& out, const E& error) {
    out += describe(error);
}
template <class E>
    requires requires(const E& error, std::string& out) { error.append_to(out); }
void append_error_text(std::string& out, const E& error) {
    error.append_to(out);
}

template <class E>
concept library_error = is_library_type<E>() && requires(const E& error, std::string& out) {
    append_error_text(out, error);
};

template <class E>
std::string cause_of(const E& error) {
    std::string text;
    append_error_text(text, error);
    return text;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail

template <coterie::detail::library_error E>
#if COTERIE_HAS_STD_EXPECTED
class std::bad_expected_access<E>
#else
class coterie::bad_expected_access<E>
#endif
    : public coterie::bad_expected_access<void> {
public:
    explicit bad_expected_access(E cause)
        : error_(std::move(cause)), text_(coterie::detail::cause_of(error_)) {}

    [[nodiscard]] const char* what() const noexcept override { return text_.c_str(); }

    [[nodiscard]] E& error() & noexcept { return error_; }
    [[nodiscard]] const E& error() const& noexcept { return error_; }
    [[nodiscard]] E&& error() && noexcept { return std::move(error_); }
    [[nodiscard]] const E&& error() const&& noexcept { return std::move(error_); }

private:
    E error_;
    std::string text_;
};
