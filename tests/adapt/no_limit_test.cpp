// SPDX-License-Identifier: BSL-1.0
//
// Lists the duration options of all modules. Those that need Asio, cpp-httplib, SQLite or ZooKeeper are in the tests of
// that adapter. The options test of each module shows what no_limit does there.
#include <chrono>
#include <optional>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/etcd_protocol_options.hpp>
#include <coterie/adapt/http_threads.hpp>
#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/coordination/client_options.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/lease.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/coordination/worker_ids.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/crdt/anti_entropy_options.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/membership/pause_detector.hpp>
#include <coterie/membership/phi_accrual.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/stable_after.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/basic_ring_manager.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/replication/reconcile_options.hpp>
#include <coterie/replication/replicator_options.hpp>
#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/ratio_budget.hpp>
#include <coterie/retry/retry_state.hpp>
#include <coterie/sim/clock_faults.hpp>
#include <coterie/sim/draw_script.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/sim/test_options.hpp>

#include "support/catch.hpp"
#include "support/duration_options.hpp"

using namespace coterie;

TEST_CASE("no_limit is the maximum of each type of time") {
    using std::chrono::milliseconds;
    using std::chrono::nanoseconds;
    static_assert(nanoseconds(no_limit) == nanoseconds::max());
    static_assert(milliseconds(no_limit) == milliseconds::max());
    static_assert(id::worker_lease{.expires = no_limit}.expires == wall_time::max());
    static_assert(saturating_add(steady_time(nanoseconds(1)), no_limit) == no_limit);
    static_assert(no_limit != nanoseconds(1));

    std::optional<nanoseconds> wait = no_limit;
    CHECK((wait == nanoseconds::max()));
    wait.reset();
    CHECK((wait != no_limit));
    wait = no_limit;
    CHECK((wait == no_limit));
}

TEST_CASE("each duration option takes no_limit and refuses an overflowed maximum") {
    CHECK_NO_LIMIT(max_step, filtered_clock_options{});
    CHECK_NO_LIMIT(patience, filtered_clock_options{});

    CHECK_NO_LIMIT(tolerance, id::clock_policy{});
    CHECK_NO_LIMIT(max_borrow, id::clock_policy{});
    CHECK_NO_LIMIT(max_wait, id::clock_policy{});
    CHECK_NO_LIMIT(expires, id::worker_lease{});
    CHECK_NO_LIMIT(lease_margin, id::snowflake_options{});
    CHECK_FINITE(mark_ahead, id::snowflake_options{});

    CHECK_NO_LIMIT(additional_error, causality::kernel_clock_options{});
    CHECK_NO_LIMIT(cache_for, causality::bounded_clock_options{});
    CHECK_NO_LIMIT(max_offset, causality::hybrid_clock_options{});
    CHECK_FINITE(mark_ahead, causality::hybrid_clock_options{});
    CHECK_NO_LIMIT(max_wait, causality::hybrid_clock_options{});

    CHECK_NO_LIMIT(interval, crdt::anti_entropy_options{});

    CHECK_NO_LIMIT(delay, retry::constant_backoff<>{});
    CHECK_NO_LIMIT(base, retry::linear_backoff<>{});
    CHECK_NO_LIMIT(step, retry::linear_backoff<>{});
    CHECK_NO_LIMIT(cap, retry::linear_backoff<>{});
    CHECK_NO_LIMIT(base, retry::exponential_backoff<>{});
    CHECK_NO_LIMIT(cap, retry::exponential_backoff<>{});
    CHECK_NO_LIMIT(base, retry::decorrelated_jitter{});
    CHECK_NO_LIMIT(cap, retry::decorrelated_jitter{});
    CHECK_NO_LIMIT(length, retry::time_window{});
    CHECK_NO_LIMIT(slow_after, retry::breaker_options<>{});
    CHECK_NO_LIMIT(open_for, retry::breaker_options<>{});
    CHECK_NO_LIMIT(probe_lease, retry::breaker_options<>{});
    CHECK_NO_LIMIT(remember_for, retry::dedup_options{.when_full = retry::when_full::refuse});
    CHECK_NO_LIMIT(delay, retry::hedging_policy{});
    CHECK_NO_LIMIT(remember_for, retry::idempotency_options{.lease = no_limit,
                                                            .when_full = retry::when_full::refuse});
    CHECK_NO_LIMIT(lease, retry::idempotency_options{.lease = no_limit,
                                                     .when_full = retry::when_full::refuse});
    CHECK_NO_LIMIT(protect_for, retry::keyed_rate_options{});
    CHECK_NO_LIMIT(ttl, retry::ratio_budget::options{.min_per_second = 0});
    CHECK_NO_LIMIT(min_attempt_time, retry::retry_policy<>{});
    CHECK_NO_LIMIT(max_retry_after_excess, retry::retry_policy<>{});
    CHECK_NO_LIMIT(attempt_timeout, retry::retry_policy<>{});
    CHECK_NO_LIMIT(total_time, retry::retry_policy<>{});
    CHECK_NO_LIMIT(max_retry_after, retry::retry_policy<>{});
    CHECK_NO_LIMIT(healthy_after, retry::retry_policy<>{});
    CHECK_NO_LIMIT(max_retry_after, retry::hedging_policy{});

    CHECK_NO_LIMIT(tick_interval, membership::pause_detector_options{});
    CHECK_NO_LIMIT(min_deviation, membership::phi_accrual_options{});
    CHECK_NO_LIMIT(acceptable_pause, membership::phi_accrual_options{});
    CHECK_NO_LIMIT(first_interval, membership::phi_accrual_options{});
    CHECK_FINITE(stop_after, membership::resolver_options{.founders = 3});
    CHECK_NO_LIMIT(quiet_for, membership::stability_limits{});
    CHECK_NO_LIMIT(unstable_for, membership::stability_limits{});
    CHECK_FINITE(probe_interval, membership::swim_options{});
    CHECK_FINITE(probe_timeout, membership::swim_options{});
    CHECK_NO_LIMIT(gossip_interval, membership::swim_options{});
    CHECK_NO_LIMIT(push_pull_interval, membership::swim_options{});
    CHECK_NO_LIMIT(forget_after, membership::swim_options{});

    CHECK_NO_LIMIT(session_timeout, consensus::replicated_options{});
    CHECK_FINITE(election_timeout, consensus::raft_options{});
    CHECK_FINITE(heartbeat_interval, consensus::raft_options{});
    CHECK_NO_LIMIT(hibernate_after, consensus::raft_options{});

    CHECK_NO_LIMIT(max_age, replication::read_options{});
    CHECK_NO_LIMIT(timeout, replication::read_options{});
    CHECK_NO_LIMIT(timeout, replication::write_options{});
    CHECK_NO_LIMIT(timeout, replication::coordinator_options{});
    CHECK_NO_LIMIT(hint_after, replication::coordinator_options{});
    CHECK_NO_LIMIT(grace, replication::replica_options{});
    CHECK_NO_LIMIT(hint_retry, replication::replica_options{});
    CHECK_NO_LIMIT(compare_interval, replication::replica_options{});
    CHECK_NO_LIMIT(compare_retry, replication::replica_options{});
    CHECK_NO_LIMIT(sync_interval, replication::replica_options{});
    CHECK_NO_LIMIT(page_interval, replication::replica_options{});
    CHECK_NO_LIMIT(rejoin_delay, replication::replica_options{});
    CHECK_NO_LIMIT(interval, replication::ring_manager_options{});
    CHECK_NO_LIMIT(heartbeat_interval,
                   replication::leader_follower_options{.answer_timeout = no_limit});
    CHECK_NO_LIMIT(answer_timeout, replication::leader_follower_options{});
    CHECK_NO_LIMIT(timeout, replication::reconcile_options{});
    CHECK_NO_LIMIT(relay_delay, replication::replicator_options{});

    CHECK_NO_LIMIT(patience, coordination::client_options{.servers = {"s"}});
    CHECK_NO_LIMIT(poll_patience, coordination::client_options{.servers = {"s"}});
    CHECK_NO_LIMIT(timeout, coordination::client_options{.servers = {"s"}});
    CHECK_NO_LIMIT(min_ttl, coordination::keyspace_limits{.max_ttl = no_limit});
    CHECK_NO_LIMIT(max_ttl, coordination::keyspace_limits{});
    CHECK_NO_LIMIT(ttl, coordination::lease_options{});
    CHECK_FINITE(stop_time, coordination::lease_options{});
    CHECK_NO_LIMIT(wait, coordination::lock_options{});
    CHECK_NO_LIMIT(poll_time, coordination::server_options{});
    CHECK_NO_LIMIT(lease_check, coordination::server_options{});
    CHECK_NO_LIMIT(max_clock_error, coordination::worker_options{});
    CHECK_FINITE(ahead, coordination::worker_options{});
    CHECK_NO_LIMIT(wait, coordination::worker_options{});

    CHECK_FINITE(duration, sim::clock_fault_profile{});
    CHECK_NO_LIMIT(between, sim::clock_fault_profile{});
    CHECK_NO_LIMIT(lasting, sim::clock_fault_profile{});
    CHECK_NO_LIMIT(min_offset, sim::clock_fault_profile{.max_offset = no_limit});
    CHECK_NO_LIMIT(max_offset, sim::clock_fault_profile{});
    CHECK_FINITE(duration, sim::nemesis_profile{});
    CHECK_NO_LIMIT(calm, sim::nemesis_profile{});
    CHECK_NO_LIMIT(between, sim::nemesis_profile{});
    CHECK_NO_LIMIT(lasting, sim::nemesis_profile{});
    CHECK_NO_LIMIT(delay, sim::nemesis_profile{});
    CHECK_NO_LIMIT(step, sim::nemesis_profile{});
    CHECK_NO_LIMIT(sync, sim::nemesis_profile{});
    CHECK_NO_LIMIT(timeout, sim::test_options{});
    CHECK_NO_LIMIT(interval, sim::ntp_discipline{});
    CHECK_NO_LIMIT(precision, sim::ntp_discipline{});
    CHECK_NO_LIMIT(step_above, sim::ntp_discipline{});

    CHECK_NO_LIMIT(connect_timeout, adapt::asio_host_options{
                                        .name = "a", .cluster = "test", .listen = "127.0.0.1:0"});
    CHECK_NO_LIMIT(message_timeout, adapt::asio_host_options{
                                        .name = "a", .cluster = "test", .listen = "127.0.0.1:0"});
    CHECK_NO_LIMIT(
        silence, adapt::asio_host_options{.name = "a", .cluster = "test", .listen = "127.0.0.1:0"});
    CHECK_NO_LIMIT(patience, adapt::etcd_protocol_options{});
    CHECK_NO_LIMIT(poll_time, adapt::etcd_protocol_options{});
    CHECK_NO_LIMIT(look_time, adapt::etcd_protocol_options{});
    CHECK_NO_LIMIT(idle_time, adapt::etcd_protocol_options{});
    CHECK_NO_LIMIT(max_idle_time, adapt::http_limits{});

    // The check of a nested struct must reach the user.
    CHECK_NO_LIMIT(throttled.cap, retry::retry_policy<>{});
    CHECK_NO_LIMIT(window.length, retry::breaker_options<retry::time_window>{});
    CHECK_NO_LIMIT(window.length, retry::throttle_options{});
    CHECK_NO_LIMIT(stability.unstable_for, membership::resolver_options{.founders = 3});
    CHECK_NO_LIMIT(reconnect.cap, adapt::asio_host_options{
                                      .name = "a", .cluster = "test", .listen = "127.0.0.1:0"});
}
