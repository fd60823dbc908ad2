// SPDX-License-Identifier: BSL-1.0
#pragma once

// Converts the errors of the library to std::error_code.
//
//   const auto id = id::ulid::parse(text);
//   if (!id) throw std::system_error(id.error());
//
// Each error enum has its own category, which has the name of the enum. The value of a code is that of the enumerator
// plus one, because 0 means success. Codes with an obvious POSIX counterpart compare equal to that std::errc.
// They are `no_space`, `disk_full`, `too_many_open`, `not_found`, `not_allowed`, `denied`, `in_use`, `io_error`,
// `out_of_memory`, `no_memory`, `bad_option`, `invalid_option`, `out_of_range`, `unsupported_version` (`not_supported`),
// `busy` and `overloaded` (`resource_unavailable_try_again`), `timeout`, `timed_out`, `deadline` and `cancelled`.
//
// This header only declares the error types, so it includes no module and needs no other library.
// If the compiler reports a "specialization after instantiation", include this header before your own.

#include <cstdint>
#include <system_error>  // IWYU pragma: export
#include <type_traits>

#include <coterie/adapt/detail/text/error_category.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Returns the std::error_code of an error enum of the library, or of an error struct that holds one.
///
/// The code of a struct omits its details, such as the offset. `coordination::store_errc::none` and
/// `replication::outcome::ok` give a default std::error_code. Thread safety: any.
template <class E>
    requires detail::error_traits<E>::is_error
[[nodiscard]] std::error_code make_error_code(const E& error) noexcept {
    if constexpr (std::is_enum_v<E>) {
        const int value = static_cast<int>(error) + detail::error_offset<E>;
        return value == 0 ? std::error_code() : std::error_code(value, detail::category_of<E>());
    } else if constexpr (requires { error.code; }) {
        return make_error_code(error.code);
    } else {
        // This is replication::request_error, which holds one of two enums.
        return error.refusal.has_value() ? make_error_code(*error.refusal)
                                         : make_error_code(error.result);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI

// --- details ---------------------------------------------------------------------------------------

// std::error_code finds make_error_code only in the namespace of the error type.
// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are parts of qualified names
#define COTERIE_DETAIL_ERROR(declaration, space, type)                   \
    namespace coterie::inline COTERIE_DETAIL_ABI space {                 \
    declaration;                                                         \
    using coterie::COTERIE_DETAIL_ABI::make_error_code;                  \
    }                                                                    \
    template <>                                                          \
    struct coterie::detail::error_traits<coterie space::type> {          \
        static constexpr bool is_error = true;                           \
        static constexpr const char* name = "coterie" #space "::" #type; \
    };                                                                   \
    template <>                                                          \
    struct std::is_error_code_enum<coterie space::type> : std::true_type {};
#define COTERIE_DETAIL_ERROR_ENUM(space, type) \
    COTERIE_DETAIL_ERROR(enum class type : std::uint8_t, space, type)
#define COTERIE_DETAIL_ERROR_STRUCT(space, type) COTERIE_DETAIL_ERROR(struct type, space, type)
// NOLINTEND(bugprone-macro-parentheses)

COTERIE_DETAIL_ERROR_ENUM(, call_errc)
COTERIE_DETAIL_ERROR_ENUM(, decode_errc)
COTERIE_DETAIL_ERROR_ENUM(, entropy_errc)
COTERIE_DETAIL_ERROR_ENUM(, file_errc)
COTERIE_DETAIL_ERROR_ENUM(, host_errc)
COTERIE_DETAIL_ERROR_ENUM(, mark_errc)
COTERIE_DETAIL_ERROR_ENUM(, parse_errc)
COTERIE_DETAIL_ERROR_ENUM(, record_log_errc)
COTERIE_DETAIL_ERROR_STRUCT(, decode_error)
COTERIE_DETAIL_ERROR_STRUCT(, host_error)
COTERIE_DETAIL_ERROR_STRUCT(, parse_error)
COTERIE_DETAIL_ERROR_STRUCT(, record_log_error)

COTERIE_DETAIL_ERROR_ENUM(::adapt, asio_host_errc)
COTERIE_DETAIL_ERROR_ENUM(::adapt, etcd_protocol_errc)
COTERIE_DETAIL_ERROR_ENUM(::adapt, key_errc)
COTERIE_DETAIL_ERROR_ENUM(::adapt, session_errc)
COTERIE_DETAIL_ERROR_ENUM(::adapt, sqlite_call_errc)
COTERIE_DETAIL_ERROR_ENUM(::adapt, sqlite_errc)
COTERIE_DETAIL_ERROR_ENUM(::adapt, state_json_errc)
COTERIE_DETAIL_ERROR_ENUM(::adapt, tls_errc)
COTERIE_DETAIL_ERROR_STRUCT(::adapt, asio_host_error)
COTERIE_DETAIL_ERROR_STRUCT(::adapt, tls_error)
COTERIE_DETAIL_ERROR_STRUCT(::adapt, key_error)
COTERIE_DETAIL_ERROR_STRUCT(::adapt, sqlite_call_error)
COTERIE_DETAIL_ERROR_STRUCT(::adapt, sqlite_error)
COTERIE_DETAIL_ERROR_STRUCT(::adapt, state_json_error)

COTERIE_DETAIL_ERROR_ENUM(::causality, causality_errc)
COTERIE_DETAIL_ERROR_ENUM(::causality, clock_errc)
COTERIE_DETAIL_ERROR_STRUCT(::causality, clock_error)

COTERIE_DETAIL_ERROR_ENUM(::check, recorded_errc)
COTERIE_DETAIL_ERROR_STRUCT(::check, recorded_error)

COTERIE_DETAIL_ERROR_ENUM(::consensus, backup_errc)
COTERIE_DETAIL_ERROR_ENUM(::consensus, configuration_errc)
COTERIE_DETAIL_ERROR_ENUM(::consensus, raft_errc)
COTERIE_DETAIL_ERROR_ENUM(::consensus, verify_errc)
COTERIE_DETAIL_ERROR_STRUCT(::consensus, backup_error)

COTERIE_DETAIL_ERROR_ENUM(::coordination, client_errc)
COTERIE_DETAIL_ERROR_ENUM(::coordination, server_errc)
COTERIE_DETAIL_ERROR_ENUM(::coordination, store_errc)

COTERIE_DETAIL_ERROR_ENUM(::crdt, anti_entropy_errc)
COTERIE_DETAIL_ERROR_ENUM(::crdt, crdt_errc)

COTERIE_DETAIL_ERROR_ENUM(::id, id_errc)
COTERIE_DETAIL_ERROR_STRUCT(::id, id_error)

COTERIE_DETAIL_ERROR_ENUM(::membership, swim_errc)

COTERIE_DETAIL_ERROR_ENUM(::placement, placement_errc)

COTERIE_DETAIL_ERROR_ENUM(::quorum, delay_errc)
COTERIE_DETAIL_ERROR_ENUM(::quorum, expression_errc)
COTERIE_DETAIL_ERROR_ENUM(::quorum, level_errc)
COTERIE_DETAIL_ERROR_ENUM(::quorum, optimize_errc)
COTERIE_DETAIL_ERROR_ENUM(::quorum, pacelc_errc)
COTERIE_DETAIL_ERROR_ENUM(::quorum, search_errc)
COTERIE_DETAIL_ERROR_ENUM(::quorum, syntax_errc)
COTERIE_DETAIL_ERROR_ENUM(::quorum, system_errc)
COTERIE_DETAIL_ERROR_STRUCT(::quorum, optimize_error)
COTERIE_DETAIL_ERROR_STRUCT(::quorum, syntax_error)
COTERIE_DETAIL_ERROR_STRUCT(::quorum, system_error)

COTERIE_DETAIL_ERROR_ENUM(::replication, leader_follower_errc)
COTERIE_DETAIL_ERROR_ENUM(::replication, not_sent)
COTERIE_DETAIL_ERROR_ENUM(::replication, outcome)
COTERIE_DETAIL_ERROR_ENUM(::replication, reconcile_errc)
COTERIE_DETAIL_ERROR_ENUM(::replication, refusal)
COTERIE_DETAIL_ERROR_ENUM(::replication, ring_errc)
COTERIE_DETAIL_ERROR_ENUM(::replication, store_errc)
COTERIE_DETAIL_ERROR_ENUM(::replication, store_message_errc)
COTERIE_DETAIL_ERROR_STRUCT(::replication, request_error)

COTERIE_DETAIL_ERROR_ENUM(::retry, breaker_errc)
COTERIE_DETAIL_ERROR_ENUM(::retry, idempotency_errc)
COTERIE_DETAIL_ERROR_ENUM(::retry, sequence_errc)
COTERIE_DETAIL_ERROR_ENUM(::retry, stop_reason)

COTERIE_DETAIL_ERROR_ENUM(::sim, script_errc)
COTERIE_DETAIL_ERROR_STRUCT(::sim, script_error)

#undef COTERIE_DETAIL_ERROR_STRUCT
#undef COTERIE_DETAIL_ERROR_ENUM
#undef COTERIE_DETAIL_ERROR
