// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything that lets a cluster agree. Not a part of coterie.hpp. Including just what you use compiles faster.

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/record_positions.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/impl/raft/elections.hpp>
#include <coterie/consensus/impl/raft/lifecycle.hpp>
#include <coterie/consensus/impl/raft/members.hpp>
#include <coterie/consensus/impl/raft/reads.hpp>
#include <coterie/consensus/impl/raft/replication.hpp>
#include <coterie/consensus/impl/raft/snapshots.hpp>
#include <coterie/consensus/impl/replicated/lifecycle.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/consensus/raft.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_mistake.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/raft_output.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/session_command.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/consensus/stored_machine.hpp>
