// SPDX-License-Identifier: BSL-1.0
#pragma once

// The checkers under the names that 0.1.0 gave them in sim. Only deprecated headers include this one, so sim itself
// does not depend on check.

#include <coterie/check/bounded_staleness.hpp>
#include <coterie/check/causal_order.hpp>
#include <coterie/check/convergence.hpp>
#include <coterie/check/counter_model.hpp>
#include <coterie/check/history.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/lock_model.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/queue_model.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/regular.hpp>
#include <coterie/check/session_guarantees.hpp>
#include <coterie/check/set_model.hpp>
#include <coterie/check/unique_ids.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/check/versioned_access.hpp>
#include <coterie/core/nothing.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

// NOLINTBEGIN(misc-unused-using-decls)
using check::access_kind;
using check::answer;
using check::causal_order;
using check::client_id;
using check::convergent;
using check::counter_call;
using check::counter_input;
using check::counter_model;
using check::delivery;
using check::describe;
using check::described_model;
using check::history;
using check::history_of;
using check::key_value_call;
using check::key_value_input;
using check::key_value_model;
using check::keyed_model;
using check::linearizable;
using check::lock_call;
using check::lock_input;
using check::lock_model;
using check::lock_output;
using check::model;
using check::monotonic_reads;
using check::monotonic_writes;
using check::observation;
using check::operation;
using check::operation_id;
using check::outcome;
using check::queue_call;
using check::queue_input;
using check::queue_model;
using check::read_your_writes;
using check::register_call;
using check::register_input;
using check::register_model;
using check::register_output;
using check::regular;
using check::search_limits;
using check::session_log;
using check::set_call;
using check::set_input;
using check::set_model;
using check::stale_by_at_most;
using check::unique_ids;
using check::verdict;
using check::versioned_access;
using check::writes_follow_reads;
using coterie::nothing;
// NOLINTEND(misc-unused-using-decls)

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
