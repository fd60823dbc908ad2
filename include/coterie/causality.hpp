// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything in causality/: logical clocks and version vectors.

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/clock_error.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/generate_replica_id.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/partial_order.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/retired_replicas.hpp>
#include <coterie/causality/stability_frontier.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
