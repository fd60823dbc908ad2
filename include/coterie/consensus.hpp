// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything that lets a cluster agree. Not a part of coterie.hpp. Including just what you use compiles faster.

#include <coterie/consensus/backup.hpp>
#include <coterie/consensus/backup_error.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/consensus/raft.hpp>
#include <coterie/consensus/raft_calls.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/raft_output.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/replicated_calls.hpp>
#include <coterie/consensus/replicated_requests.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/consensus/reused_list.hpp>
#include <coterie/consensus/session_command.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/consensus/stored_machine.hpp>
#include <coterie/consensus/verify.hpp>
