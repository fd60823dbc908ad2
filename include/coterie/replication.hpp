// SPDX-License-Identifier: BSL-1.0
#pragma once

// Includes everything in replication/: keys that several nodes hold, without a leader. It is not a part of coterie.hpp.
// A program that includes only the headers that it needs compiles faster.

#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/basic_replicator.hpp>
#include <coterie/replication/basic_ring_manager.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/coordinator.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/fingerprint.hpp>
#include <coterie/replication/fingerprint_tree.hpp>
#include <coterie/replication/follow_members.hpp>
#include <coterie/replication/held_ranges.hpp>
#include <coterie/replication/hint_queue.hpp>
#include <coterie/replication/item_position.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/latency_quantile.hpp>
#include <coterie/replication/lattice_value.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_calls.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_members.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/map_calls.hpp>
#include <coterie/replication/map_requests.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/merkle_tree.hpp>
#include <coterie/replication/range_reconciler.hpp>
#include <coterie/replication/reconcile_message.hpp>
#include <coterie/replication/reconcile_options.hpp>
#include <coterie/replication/replica.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/replicator.hpp>
#include <coterie/replication/replicator_calls.hpp>
#include <coterie/replication/replicator_event.hpp>
#include <coterie/replication/replicator_options.hpp>
#include <coterie/replication/request_error.hpp>
#include <coterie/replication/requirement.hpp>
#include <coterie/replication/ring_calls.hpp>
#include <coterie/replication/ring_change.hpp>
#include <coterie/replication/ring_manager.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/ring_view_codec.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>
