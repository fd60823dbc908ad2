// SPDX-License-Identifier: BSL-1.0
#pragma once

// Joins a call object (core/detail/call_front.hpp) with its callback, for the table of calls in flight.

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>

#include <coterie/core/call_error.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/call_table.hpp>

namespace coterie::inline v0::detail {

template <class Hosted, class Call, class Done>
class typed_call final : public any_call {
public:
    typed_call(Hosted& hosted, Call call, Done done)
        : hosted_(&hosted), call_(std::move(call)), done_(std::move(done)) {}

    std::optional<call_id> begin() override {
        call_id awaited{.series = static_cast<std::uint8_t>(Call::series)};
        if constexpr (is_polled) {
            if (poll()) return std::nullopt;
        } else {
            auto number = call_.begin(hosted_->protocol_, hosted_->now(), hosted_->out_);
            if (!number.has_value()) {
                result_.emplace(std::unexpect, std::move(number.error()));
                return std::nullopt;
            }
            awaited.number = *number;
        }
        return awaited;
    }

    bool take([[maybe_unused]] const void* event) override {
        if constexpr (!is_polled)
            keep(call_.take(*hosted_, *static_cast<const typename Hosted::event*>(event)));
        return result_.has_value();
    }

    bool poll() override {
        if constexpr (is_polled)
            keep(call_.poll(hosted_->protocol_, hosted_->now(), hosted_->out_));
        return result_.has_value();
    }

    [[nodiscard]] bool has_succeeded() const noexcept override {
        return result_.has_value() && result_->has_value();
    }

    abandoned abandon([[maybe_unused]] std::uint64_t number) override {
        auto& protocol = hosted_->protocol_;
        if constexpr (requires { call_.abandon(protocol, number, hosted_->now(), hosted_->out_); })
            return call_.abandon(protocol, number, hosted_->now(), hosted_->out_);
        else
            return is_polled ? abandoned::forgotten : abandoned::in_flight;
    }

    void fail(call_errc code, bool may_be_sent, const std::string& reason) override {
        const bool is_indeterminate = may_be_sent && Call::writes;
        result_.emplace(
            std::unexpect,
            error{.code = code, .is_indeterminate = is_indeterminate, .reason = reason});
    }

    void complete() override {
        if (result_.has_value()) done_(*std::move(result_));
    }

private:
    using error = typename Call::error;
    using result = typename Call::result;
    static constexpr bool is_polled = Call::series == call_series::polled;

    // Users' values need not be assignable.
    void keep(std::optional<result> found) {
        if (found.has_value()) result_.emplace(*std::move(found));
    }

    Hosted* hosted_;
    Call call_;
    Done done_;
    std::optional<result> result_;
};

}  // namespace coterie::inline v0::detail
