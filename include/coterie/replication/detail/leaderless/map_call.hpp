// SPDX-License-Identifier: BSL-1.0
#pragma once

// The call objects (core/detail/call_front.hpp) of `replicated_map`.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/request_error.hpp>
#include <coterie/replication/store_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// What reads and writes have in common.
template <class Value, coterie::detail::call_effect Effect>
class map_call : public coterie::detail::call_type<Value, request_error, Effect> {
public:
    using begun = expected<std::uint64_t, call_error<request_error>>;

    std::optional<call_result<Value, request_error>> take(const auto& /*hosted*/,
                                                          const auto& e) const {
        const auto& response = *std::get_if<answered<Value>>(&e);
        if (response.result == outcome::ok) return response.value;
        const request_error cause(response.result, response.needed, response.got);
        const bool is_late = response.result == outcome::timeout;
        return unexpected(
            call_error<request_error>{.code = is_late ? call_errc::timed_out : call_errc::failed,
                                      .is_indeterminate = this->writes && cause.is_indeterminate(),
                                      .cause = cause});
    }

protected:
    [[nodiscard]] static begun begun_as(const expected<std::uint64_t, not_sent>& number) {
        if (number.has_value()) return *number;
        const bool is_overloaded = number.error() == not_sent::overloaded;
        return map_call::not_applied(is_overloaded ? call_errc::overloaded : call_errc::failed,
                                     request_error(number.error()));
    }
};

template <class Key, class Value>
class map_read : public map_call<Value, coterie::detail::call_effect::none> {
public:
    map_read(Key key, std::optional<Value> seen, const read_options& options)
        : key_(std::move(key)), seen_(std::move(seen)), options_(options) {}

    typename map_read::begun begin(auto& map, steady_time now, auto& out) const {
        return this->begun_as(seen_.has_value() ? map.read_since(key_, *seen_, options_, now, out)
                                                : map.read(key_, options_, now, out));
    }

private:
    Key key_;
    std::optional<Value> seen_;
    read_options options_;
};

template <class Key, class Value>
class map_write : public map_call<Value, coterie::detail::call_effect::writes> {
public:
    map_write(Key key, typename Value::update update, const write_options& options)
        : key_(std::move(key)), update_(std::move(update)), options_(options) {}

    typename map_write::begun begin(auto& map, steady_time now, auto& out) const {
        return this->begun_as(map.write(key_, update_, options_, now, out));
    }

private:
    Key key_;
    typename Value::update update_;
    write_options options_;
};

class health_call
    : public coterie::detail::call_type<void, request_error, coterie::detail::call_effect::none,
                                        coterie::detail::call_series::polled> {
public:
    static constexpr bool ends_at_stop = true;

    std::optional<result> poll(auto& map, steady_time now, auto& out) {
        if (!since_.has_value()) since_ = now;
        awaited_ = map.why_not_healthy(*since_, now, out);
        if (!awaited_.empty()) return std::nullopt;
        return result();
    }
    [[nodiscard]] const std::string& awaited() const noexcept { return awaited_; }

private:
    std::optional<steady_time> since_;
    std::string awaited_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
