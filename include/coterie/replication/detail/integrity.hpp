// SPDX-License-Identifier: BSL-1.0
#pragma once

// Remembers that an exception of users' code has interrupted a change of a protocol's state.

#include <coterie/core/detail/try_catch.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

class integrity {
public:
    /// Returns `work()`. If that throws, the state is never intact again.
    template <class Work>
    decltype(auto) guard(Work work) {
        return coterie::detail::on_exception(work, [this] { is_intact_ = false; });
    }
    [[nodiscard]] bool is_intact() const noexcept { return is_intact_; }

private:
    bool is_intact_ = true;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
