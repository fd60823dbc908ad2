// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything in crdt/: conflict-free replicated data types, and anti-entropy.

#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/crdt/anti_entropy_options.hpp>
#include <coterie/crdt/anti_entropy_status.hpp>
#include <coterie/crdt/basic_anti_entropy.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>
#include <coterie/crdt/update.hpp>
#include <coterie/crdt/wire_type.hpp>
