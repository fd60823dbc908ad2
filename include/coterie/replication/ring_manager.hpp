// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes the nodes of a cluster agree on the views of their ring, stores the current view, and ends a change when all
// nodes of the next ring are ready. `clustered_map` joins it with a map; use it alone for a store of your own.
//
// Each view is chosen by one instance of Paxos, whose acceptors are the nodes of the settled ring. So two changes never
// begin at once, and an abort never crosses an end. There is no leader: any acceptor completes what a dead node began.
// Nodes tell each other the number of their view, and send the view to a node that is behind.

#include <coterie/replication/basic_ring_manager.hpp>  // IWYU pragma: export
#include <coterie/replication/impl/ring/paxos.hpp>     // IWYU pragma: export
#include <coterie/replication/impl/ring/views.hpp>     // IWYU pragma: export
