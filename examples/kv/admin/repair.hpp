// SPDX-License-Identifier: BSL-1.0
#pragma once

// `kv repair`: lets all nodes of the engine dynamo compare their copies, and waits until they have what they lacked.

#include "kv/admin/cluster_view.hpp"
#include "kv/engines/name_list.hpp"

namespace kv {

/// Repairs a cluster. The nodes stop waiting for those in `lost`, which must not answer. Returns: the status of the
/// process, which is 0 only if each node has all keys that the others had at the beginning.
int repair(const cluster_address& cluster, const name_list& lost);

}  // namespace kv
