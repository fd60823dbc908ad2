// SPDX-License-Identifier: BSL-1.0
#pragma once

// A move from the value of an update has to copy it, since the update may be rolled back. Moves are noexcept, or a
// vector would copy its CRDTs whenever it grows. So the exception of that copy waits until the function of the update
// has returned.

#include <exception>

#include <coterie/core/detail/try_catch.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// An exception that is thrown later, or none.
class deferred_exception {
public:
    /// Calls `work()`, and keeps what that throws.
    template <class Work>
    void catch_from(const Work& work) noexcept {
        coterie::detail::try_catch(work, [this] { caught_ = std::current_exception(); });
    }

    void rethrow_if_any() const {
        if (caught_) std::rethrow_exception(caught_);
    }

private:
    std::exception_ptr caught_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
