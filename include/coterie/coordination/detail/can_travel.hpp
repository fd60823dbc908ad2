// SPDX-License-Identifier: BSL-1.0
#pragma once

// Whether a host carries a message between a client and a store. A host drops a larger one, and the client would wait
// for the response in vain.

#include <algorithm>
#include <cstddef>
#include <vector>

#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail {

/// Returns whether the host sends and decodes the message, even if it grows by `growth` bytes.
[[nodiscard]] inline bool can_travel(const store_message& m, const host_traits& host,
                                     std::size_t growth = 0) {
    const std::size_t most = std::min(host.max_message, host.limits.max_bytes);
    // The memory of a message is more than its encoding, so most messages need not be encoded here.
    std::size_t memory = sizeof m + m.asked.held_bytes() + growth;
    for (const key_value& k : m.answer.keys) memory += sizeof k + k.key.size() + k.value.size();
    if (memory <= std::min({most, host.limits.max_elements, host.limits.max_memory / 2}))
        return true;
    const std::vector<std::byte> bytes = encode(m);
    return bytes.size() + growth <= most && decode<store_message>(bytes, host.limits).has_value();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail
