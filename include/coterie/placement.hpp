// SPDX-License-Identifier: BSL-1.0
#pragma once

// Everything in placement/: where the copies of a key belong.

#include <coterie/placement/bounded_loads.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/jump_hash.hpp>
#include <coterie/placement/ketama.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/moved.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/node_index.hpp>
#include <coterie/placement/redis_slot.hpp>
#include <coterie/placement/rendezvous.hpp>
#include <coterie/placement/token.hpp>
