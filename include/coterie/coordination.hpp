// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything that processes share through a store. Not a part of coterie.hpp. Including just what you use compiles faster.

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/client_calls.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/client_options.hpp>
#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/election.hpp>
#include <coterie/coordination/fencing_token.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/lease.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/coordination/session.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/coordination/worker_ids.hpp>
