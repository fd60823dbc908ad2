// SPDX-License-Identifier: BSL-1.0
#pragma once

// Gives a handle for other threads (adapt/asio_handle.hpp) access to the calls of a hosted protocol.

#include <string>
#include <utility>

#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

struct call_access {
    /// Begins one of several calls that share an output. Its caller is not on the stack, so an exception becomes its error.
    /// Requires: it is called within `hosted::call`.
    template <class P, class Call, class Done>
    static call_id begin(hosted<P>& target, Call& call, steady_time deadline, Done done) {
        call_id id;
        const auto fail = [&] {
            std::string what = current_exception_text();
            target.host_->keep_exception();
            target.tear_unless_intact();
            // A polled call may have done half of its work. A request is all or nothing while its protocol is intact.
            const bool may_be_applied = target.is_torn_ || Call::series == call_series::polled;
            done(unexpected(typename Call::error{.code = call_errc::exception,
                                                 .is_indeterminate = Call::writes && may_be_applied,
                                                 .reason = std::move(what)}));
        };
        try_catch([&] { id = target.begin_call(std::move(call), deadline, done); }, fail);
        return id;
    }

    static host& host_of(any_hosted& target) { return *target.host_; }

    static void cancel(any_hosted& target, call_id id) { target.cancel(id); }

    /// Gives the current exception to the host of a protocol. If that is gone, it throws the exception again.
    static void pass_on([[maybe_unused]] any_hosted* target) {
#ifdef __cpp_exceptions
        if (target == nullptr) throw;
        target->host_->keep_exception();
#endif
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
