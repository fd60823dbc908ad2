// SPDX-License-Identifier: BSL-1.0

// Every error type of the library as a std::error_code.

#include <coterie/adapt/error_code.hpp>
#include <coterie/adapt/tls_context.hpp>

#include <string>
#include <system_error>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/etcd_protocol.hpp>
#include <coterie/adapt/json_error.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/causality/clock_error.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/check/recorded_error.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/error.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/expression.hpp>
#include <coterie/quorum/optimize.hpp>
#include <coterie/quorum/pacelc.hpp>
#include <coterie/quorum/parse.hpp>
#include <coterie/quorum/quorum_system.hpp>
#include <coterie/quorum/search.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/map_requests.hpp>
#include <coterie/replication/reconcile_options.hpp>
#include <coterie/replication/ring_change.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/sequence_window.hpp>
#include <coterie/sim/script_error.hpp>

#if __has_include(<sodium.h>)
#include <coterie/adapt/sodium.hpp>
#endif
#if __has_include(<sqlite3.h>)
#include <coterie/adapt/sqlite_call_error.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#endif

#include "support/catch.hpp"

using namespace coterie;

namespace {

void check_code(const std::error_code& code, const std::string& name, int value, const char* text) {
    INFO(name << " " << value);
    CHECK(code.value() == value);
    CHECK(code.category().name() == name);
    CHECK(code.message() == text);
}

/// Checks the enumerators up to `last`. `offset` is 0 for an enum whose first enumerator means success.
template <class E>
void check_enum(const char* name, E last, int offset = 1) {
    CHECK_THROWS_WITH((expected<int, E>(unexpect, last).value()), describe(last));
    for (int i = 1 - offset; i <= static_cast<int>(last); ++i)
        check_code(static_cast<E>(i), name, i + offset, describe(static_cast<E>(i)));
}

template <class Error, class E>
bool converts_as(E code) {
    Error error{};
    error.code = code;
    CHECK_THROWS_WITH((expected<int, Error>(unexpect, error).value()), coterie::to_string(error));
    return std::error_code(error) == code;
}

}  // namespace

TEST_CASE("error_code: every error enum has a category, and no error has the value 0") {
    check_enum("coterie::adapt::asio_host_errc", adapt::asio_host_errc::no_entropy);
    check_enum("coterie::adapt::etcd_protocol_errc", adapt::etcd_protocol_errc::unknown_number);
    check_enum("coterie::adapt::session_errc", adapt::session_errc::forked);
    check_enum("coterie::adapt::state_json_errc", adapt::state_json_errc::invalid_state);
    check_enum("coterie::adapt::tls_errc", adapt::tls_errc::bad_authorities);
    check_enum("coterie::causality::causality_errc", causality::causality_errc::retired_otherwise);
    check_enum("coterie::causality::clock_errc", causality::clock_errc::mark_failed);
    check_enum("coterie::check::recorded_errc", check::recorded_errc::unclear_key);
    check_enum("coterie::consensus::configuration_errc",
               consensus::configuration_errc::rule_too_complex);
    check_enum("coterie::consensus::raft_errc", consensus::raft_errc::unreadable);
    check_enum("coterie::coordination::client_errc", coordination::client_errc::not_an_answer);
    check_enum("coterie::coordination::server_errc", coordination::server_errc::not_a_request);
    check_enum("coterie::coordination::store_errc", coordination::store_errc::misconfigured, 0);
    check_enum("coterie::crdt::anti_entropy_errc", crdt::anti_entropy_errc::other_type);
    check_enum("coterie::crdt::crdt_errc", crdt::crdt_errc::function_failed);
    check_enum("coterie::decode_errc", decode_errc::memory_exceeded);
    check_enum("coterie::entropy_errc", entropy_errc::out_of_memory);
    check_enum("coterie::file_errc", file_errc::io_error);
    check_enum("coterie::call_errc", call_errc::exception);
    check_enum("coterie::host_errc", host_errc::bad_record);
    check_enum("coterie::id::id_errc", id::id_errc::worker_in_use);
    check_enum("coterie::mark_errc", mark_errc::exists);
    check_enum("coterie::membership::swim_errc", membership::swim_errc::too_large);
    check_enum("coterie::parse_errc", parse_errc::not_canonical);
    check_enum("coterie::placement::placement_errc", placement::placement_errc::too_large);
    check_enum("coterie::quorum::delay_errc", quorum::delay_errc::not_a_delay);
    check_enum("coterie::quorum::expression_errc", quorum::expression_errc::too_complex);
    check_enum("coterie::quorum::level_errc", quorum::level_errc::not_serial);
    check_enum("coterie::quorum::optimize_errc", quorum::optimize_errc::too_complex);
    check_enum("coterie::quorum::pacelc_errc", quorum::pacelc_errc::bad_configuration);
    check_enum("coterie::quorum::search_errc", quorum::search_errc::invalid_workload);
    check_enum("coterie::quorum::syntax_errc", quorum::syntax_errc::too_deep);
    check_enum("coterie::quorum::system_errc", quorum::system_errc::too_complex);
    check_enum("coterie::record_log_errc", record_log_errc::visit_failed);
    check_enum("coterie::replication::leader_follower_errc",
               replication::leader_follower_errc::contradiction);
    check_enum("coterie::replication::not_sent", replication::not_sent::refused);
    check_enum("coterie::replication::outcome", replication::outcome::refused, 0);
    check_enum("coterie::replication::reconcile_errc", replication::reconcile_errc::too_many);
    check_enum("coterie::replication::refusal", replication::refusal::not_possible);
    check_enum("coterie::replication::ring_errc", replication::ring_errc::invalid_view);
    check_enum("coterie::replication::store_errc", replication::store_errc::failed);
    check_enum("coterie::replication::store_message_errc",
               replication::store_message_errc::awaits_peers);
    check_enum("coterie::retry::breaker_errc", retry::breaker_errc::probes_away);
    check_enum("coterie::retry::idempotency_errc", retry::idempotency_errc::store_failed);
    check_enum("coterie::retry::sequence_errc", retry::sequence_errc::exhausted);
    check_enum("coterie::retry::stop_reason", retry::stop_reason::cancelled);
    check_enum("coterie::sim::script_errc", sim::script_errc::too_long);
#if __has_include(<sodium.h>)
    check_enum("coterie::adapt::key_errc", adapt::key_errc::unavailable);
    CHECK(converts_as<adapt::key_error>(adapt::key_errc::full));
#endif
#if __has_include(<sqlite3.h>)
    check_enum("coterie::adapt::sqlite_call_errc", adapt::sqlite_call_errc::fenced);
    CHECK(converts_as<adapt::sqlite_call_error>(adapt::sqlite_call_errc::mismatch));
    check_enum("coterie::adapt::sqlite_errc", adapt::sqlite_errc::bad_option);
    CHECK(converts_as<adapt::sqlite_error>(adapt::sqlite_errc::damaged));
#endif
}

TEST_CASE("error_code: a code keeps the enumerator and its text") {
    const std::error_code code = decode_errc::truncated;
    check_code(code, "coterie::decode_errc", 1, "input ends inside a value");
    CHECK(code == decode_errc::truncated);
    CHECK(code != decode_errc::damaged);
    CHECK(code != parse_errc::wrong_length);

    CHECK(code.category().message(0) == "success");
    CHECK(code.category().message(200) == "unknown decode error");
    CHECK(code.category().message(257) == "unknown error");
    CHECK(code.category().message(-1) == "unknown error");
}

TEST_CASE("error_code: enumerators that mean success are no error") {
    CHECK(make_error_code(coordination::store_errc::none) == std::error_code());
    CHECK(make_error_code(replication::outcome::ok) == std::error_code());
}

TEST_CASE("error_code: a struct converts as the enum that it holds") {
    CHECK(converts_as<decode_error>(decode_errc::damaged));
    CHECK(converts_as<host_error>(host_errc::bad_name));
    CHECK(converts_as<parse_error>(parse_errc::not_canonical));
    CHECK(converts_as<record_log_error>(record_log_errc::missing));
    CHECK(converts_as<adapt::state_json_error>(adapt::state_json_errc::other_type));
    CHECK(converts_as<adapt::asio_host_error>(adapt::asio_host_errc::cannot_bind));
    CHECK(converts_as<causality::clock_error>(causality::clock_errc::before_epoch));
    CHECK(converts_as<check::recorded_error>(check::recorded_errc::too_deep));
    CHECK(converts_as<id::id_error>(id::id_errc::forked));
    CHECK(converts_as<quorum::optimize_error>(quorum::optimize_errc::infeasible));
    CHECK(converts_as<quorum::syntax_error>(quorum::syntax_errc::too_deep));
    CHECK(converts_as<quorum::system_error>(quorum::system_errc::too_complex));
    CHECK(converts_as<sim::script_error>(sim::script_errc::same_node));

    using replication::not_sent;
    using replication::outcome;
    using replication::request_error;
    CHECK(std::error_code(request_error(not_sent::overloaded)) == not_sent::overloaded);
    CHECK(std::error_code(request_error(outcome::timeout, 2, 1)) == outcome::timeout);
}

TEST_CASE("error_code: codes compare equal to their POSIX counterparts") {
    const auto is = [](std::error_code code, std::errc condition) { return code == condition; };
    using enum std::errc;
    CHECK(is(file_errc::no_space, no_space_on_device));
    CHECK(is(host_errc::disk_full, no_space_on_device));
    CHECK(is(record_log_errc::too_many_open, too_many_files_open));
    CHECK(is(file_errc::not_found, no_such_file_or_directory));
    CHECK(is(file_errc::not_allowed, permission_denied));
    CHECK(is(coordination::store_errc::denied, permission_denied));
    CHECK(is(file_errc::in_use, device_or_resource_busy));
    CHECK(is(file_errc::io_error, io_error));
    CHECK(is(entropy_errc::out_of_memory, not_enough_memory));
    CHECK(is(id::id_errc::no_memory, not_enough_memory));
    CHECK(is(record_log_errc::bad_option, invalid_argument));
    CHECK(is(placement::placement_errc::invalid_option, invalid_argument));
    CHECK(is(parse_errc::out_of_range, result_out_of_range));
    CHECK(is(decode_errc::unsupported_version, not_supported));
    CHECK(is(consensus::raft_errc::busy, resource_unavailable_try_again));
    CHECK(is(replication::not_sent::overloaded, resource_unavailable_try_again));
    CHECK(is(replication::outcome::timeout, timed_out));
    CHECK(is(coordination::store_errc::timed_out, timed_out));
    CHECK(is(call_errc::timed_out, timed_out));
    CHECK(is(retry::stop_reason::deadline, timed_out));
    CHECK(is(retry::stop_reason::cancelled, operation_canceled));

    const std::error_code other = consensus::raft_errc::not_leader;
    CHECK(&other.default_error_condition().category() == &other.category());
    CHECK_FALSE(is(other, operation_not_permitted));  // Both have the value 1.
}
