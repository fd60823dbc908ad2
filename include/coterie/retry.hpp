// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything in retry/: retries, budgets, circuit breakers and deduplication.

#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/attempt.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/call_state.hpp>
#include <coterie/retry/call_store.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>
#include <coterie/retry/classify.hpp>
#include <coterie/retry/concurrency_budget.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/dedup_snapshot.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/dedup_wire.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/gate.hpp>
#include <coterie/retry/gate_outcome.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/idempotency_wire.hpp>
#include <coterie/retry/keyed_rate_limiter.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/quota_budget.hpp>
#include <coterie/retry/ratio_budget.hpp>
#include <coterie/retry/replay_window.hpp>
#include <coterie/retry/result_traits.hpp>
#include <coterie/retry/retry_after.hpp>
#include <coterie/retry/retry_async.hpp>
#include <coterie/retry/retry_budget.hpp>
#include <coterie/retry/retry_counters.hpp>
#include <coterie/retry/retry_policy.hpp>
#include <coterie/retry/retry_state.hpp>
#include <coterie/retry/sequence_window.hpp>
#include <coterie/retry/token_bucket.hpp>
#include <coterie/retry/token_budget.hpp>
#include <coterie/retry/watched_breaker.hpp>
#include <coterie/retry/when_full.hpp>
