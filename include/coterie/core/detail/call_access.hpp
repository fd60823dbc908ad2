// SPDX-License-Identifier: BSL-1.0
#pragma once

// Gives a handle for other threads (adapt/asio_handle.hpp) access to the calls of a hosted protocol.

#include <coterie/core/detail/call_table.hpp>
#include <coterie/core/host.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

struct call_access {
    static call_table& calls_of(any_hosted& target) { return target.calls_; }
    static host& host_of(any_hosted& target) { return *target.host_; }

    /// Gives the current exception to the host of a protocol. If that is gone, it throws the exception again.
    static void pass_on([[maybe_unused]] any_hosted* target) {
#ifdef __cpp_exceptions
        if (target == nullptr) throw;
        target->host_->keep_exception();
#endif
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
