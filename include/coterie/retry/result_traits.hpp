// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a retried call knows about the result of its operation. The traits of other libraries' results are in
// adapt/abseil.hpp, adapt/grpc.hpp and adapt/httplib.hpp.

#include <concepts>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/retry/attempt.hpp>  // IWYU pragma: export
#include <coterie/retry/classify.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/gate_outcome.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Specialise it for a result of your own, with three static functions.
///
/// - `bool is_ok(result)` says whether the attempt succeeded.
/// - `failure classify(result)` gives the class of a failed result. It may take the `wall_time` as a second argument.
/// - `Result refused(gate_kind)` makes the result of a call that a gate or the deadline allowed no attempt.
///
/// Only a call with retry_options can be refused, and so needs `refused`. The error type of an `expected` needs no `is_ok`.
/// If a result wraps its error, `error(result)` returns a reference to that, whose type then has the `classify`.
///
/// A call keeps its first `ambiguous` result while it retries. Before that it calls `void release(Result&)`, which gives back
/// what the next attempt needs, such as a connection of a pool. A result that can be copied may omit this function.
template <class Result>
struct result_traits {};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <class Result>
concept known_result = requires { result_traits<Result>::is_ok(std::declval<const Result&>()); };

template <class Result>
concept refusable = requires { result_traits<Result>::refused(refused_by_deadline); };

template <class Result>
concept releasable = requires(Result& r) { result_traits<Result>::release(r); };

template <class Error>
concept classified = requires(const Error& e) { result_traits<Error>::classify(e); };

inline std::string refusal_text(gate_kind by) {
    return std::string("no attempt was made: refused by the ") + describe(by);
}

}  // namespace detail

template <>
struct result_traits<std::errc> {
    static bool is_ok(std::errc e) noexcept { return e == std::errc(); }
    static failure classify(std::errc e) noexcept {
        return classify_error_code(std::make_error_code(e));
    }
    static std::errc refused(gate_kind by) noexcept {
        return by == refused_by_deadline ? std::errc::timed_out
                                         : std::errc::device_or_resource_busy;
    }
};

// The error_code of Boost converts to and from that of the standard.
template <std::convertible_to<std::error_code> Code>
    requires std::convertible_to<std::error_code, Code> && requires(Code code) { code.category(); }
struct result_traits<Code> {
    static bool is_ok(const std::error_code& e) noexcept { return !e; }
    static failure classify(const std::error_code& e) noexcept { return classify_error_code(e); }
    static Code refused(gate_kind by) noexcept {
        return std::make_error_code(result_traits<std::errc>::refused(by));
    }
};

// An empty result does not show that the attempt had no effect. For an optional error it is even the success.
template <class T>
    requires(!detail::classified<T>)
struct result_traits<std::optional<T>> {
    static bool is_ok(const std::optional<T>& r) noexcept { return r.has_value(); }
    static failure classify(const std::optional<T>&) noexcept { return error_class::ambiguous; }
    static std::optional<T> refused(gate_kind) noexcept { return std::nullopt; }
    static void release(std::optional<T>&) noexcept {}
};

template <class T, class E>
struct result_traits<expected<T, E>> {
    static bool is_ok(const expected<T, E>& r) noexcept { return r.has_value(); }
    static const E& error(const expected<T, E>& r) noexcept { return r.error(); }
    static void release([[maybe_unused]] expected<T, E>& r) {
        if constexpr (detail::releasable<E>) result_traits<E>::release(r.error());
    }
    [[nodiscard]] static expected<T, E> refused(gate_kind by)
        requires detail::refusable<E>
    {
        return expected<T, E>(unexpect, result_traits<E>::refused(by));
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
