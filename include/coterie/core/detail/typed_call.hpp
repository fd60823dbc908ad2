// SPDX-License-Identifier: BSL-1.0
#pragma once

// Joins a call object (core/detail/call_front.hpp) with its callback, for the table of calls in flight.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <coterie/core/call_error.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/call_table.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class Hosted, class Call, class Done>
class typed_call final : public any_call {
public:
    typed_call(Hosted& hosted, Call call, Done done)
        : hosted_(&hosted), call_(std::move(call)), done_(std::move(done)) {}

    next_step advance() override {
        if constexpr (is_polled) {
            return conclude(call_.poll(hosted_->protocol_, hosted_->now(), hosted_->out_));
        } else {
            auto number = call_.begin(hosted_->protocol_, hosted_->now(), hosted_->out_);
            if (!number.has_value()) return conclude(unexpected(std::move(number.error())));
            request_ = {.series = static_cast<std::uint8_t>(Call::series), .number = *number};
            return request_;
        }
    }

    next_step take([[maybe_unused]] const void* event) override {
        if constexpr (is_polled)
            return request_;
        else
            return conclude(
                call_.take(*hosted_, *static_cast<const typename Hosted::event*>(event)));
    }

    [[nodiscard]] bool has_succeeded() const noexcept override {
        return result_.has_value() && result_->has_value();
    }

    [[nodiscard]] bool ends_at_stop() const noexcept override { return Call::ends_at_stop; }

    abandoned abandon() override {
        auto& protocol = hosted_->protocol_;
        const std::uint64_t number = request_.number;
        if (!is_polled && request_ == call_id()) return abandoned::never_sent;
        if constexpr (requires { call_.abandon(protocol, number, hosted_->now(), hosted_->out_); })
            return call_.abandon(protocol, number, hosted_->now(), hosted_->out_);
        else
            return is_polled ? abandoned::forgotten : abandoned::in_flight;
    }

    void fail(call_errc code, bool may_be_sent, const std::string& reason) override {
        error why{.code = code, .is_indeterminate = may_be_sent && Call::writes, .reason = reason};
        // The error of the last attempt tells why the time was not enough.
        if (code == call_errc::timed_out && result_.has_value()) why.cause = result_->error().cause;
        if constexpr (requires { call_.awaited(); }) {
            if (code == call_errc::timed_out) why.reason = call_.awaited();
        }
        result_.emplace(unexpect, std::move(why));
    }

    void complete() override {
        if (result_.has_value()) done_(*std::move(result_));
    }

private:
    using error = typename Call::error;
    using result = typename Call::result;
    static constexpr bool is_polled = Call::series == call_series::polled;

    next_step conclude(std::optional<result> found) {
        if (!found.has_value()) return request_;
        const result& outcome = result_.emplace(*std::move(found));
        if constexpr (requires { call_.can_retry(outcome.error()); }) {
            if (!outcome.has_value() && call_.can_retry(outcome.error())) return request_ = {};
        }
        return std::nullopt;
    }

    Hosted* hosted_;
    Call call_;
    Done done_;
    call_id request_;  // The default has the series `polled`, and stands for no request.
    std::optional<result> result_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
