// SPDX-License-Identifier: BSL-1.0
#pragma once

// gRPC: with_retry() takes grpc::Status. Link coterie::grpc.
//
//   const grpc::Status status = adapt::with_retry(policy, adapt::grpc_call([&](grpc::ClientContext& context) {
//       return stub->Greet(&context, request, &response);
//   }));
//
// gRPC does not tell whether a request was sent, so a call that is not idempotent is not retried while its server is down.
// Let it wait with `context.set_wait_for_ready(true)`, and give its policy a `total_time`, which alone ends that wait.
// grpc_call takes CANCELLED as `ambiguous`, because a server that shuts down cancels calls. If you cancel a context
// yourself, first request the stop of the call's stop_token_environment.

#include <chrono>
#include <optional>
#include <utility>

#include <grpc/support/time.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/status.h>

#include <coterie/adapt/with_retry.hpp>  // IWYU pragma: export
#include <coterie/core/clock.hpp>
#include <coterie/retry/classify.hpp>
#include <coterie/retry/detail/classification.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// An operation for with_retry() that gives each attempt a new context, and obeys `grpc-retry-pushback-ms`.
///
/// `Rpc` takes a `grpc::ClientContext&`, whose deadline is that of the attempt, and returns a grpc::Status. Thread safety:
/// none.
template <class Rpc>
class grpc_call : public retry::detail::protocol_call {
public:
    explicit grpc_call(Rpc rpc) : rpc_(std::move(rpc)) {}

    /// Makes one attempt.
    grpc::Status operator()(retry::attempt attempt) {
        grpc::ClientContext context;
        if (attempt.remaining != no_limit) {
            // A deadline on the monotonic clock does not move when the wall clock steps.
            // NOLINTBEGIN(misc-include-cleaner): <grpc/support/time.h> has the clocks
            const auto remaining = gpr_time_from_nanos(attempt.remaining.count(), GPR_TIMESPAN);
            context.set_deadline(gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), remaining));
            // NOLINTEND(misc-include-cleaner)
        }
        grpc::Status status = rpc_(context);
        if (!status.ok()) pushback_ = pushback_of(context);
        return status;
    }

    /// Returns the failure that the status of the last attempt is.
    [[nodiscard]] retry::failure classify(const grpc::Status& status) const {
        // The caller does not hold the context, and a server that shuts down cancels the calls in its queue.
        if (status.error_code() == grpc::CANCELLED)
            return {retry::error_class::ambiguous, pushback_};
        return retry::classify_grpc_code(status.error_code(), pushback_);
    }

private:
    static std::optional<std::chrono::nanoseconds> pushback_of(const grpc::ClientContext& context) {
        const auto& trailers = context.GetServerTrailingMetadata();
        const auto found = trailers.find("grpc-retry-pushback-ms");
        if (found == trailers.end()) return std::nullopt;
        return retry::parse_grpc_pushback({found->second.data(), found->second.size()});
    }

    Rpc rpc_;
    std::optional<std::chrono::nanoseconds> pushback_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt

// --- details ---------------------------------------------------------------------------------------

template <>
struct coterie::retry::result_traits<grpc::Status> {
    static bool is_ok(const grpc::Status& status) { return status.ok(); }
    static failure classify(const grpc::Status& status) {
        return classify_grpc_code(status.error_code());
    }
    static grpc::Status refused(gate_kind by) {
        const auto code = by == refused_by_deadline ? grpc::DEADLINE_EXCEEDED : grpc::UNAVAILABLE;
        return {code, detail::refusal_text(by)};
    }
};
