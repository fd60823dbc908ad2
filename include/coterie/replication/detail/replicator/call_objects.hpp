// SPDX-License-Identifier: BSL-1.0
#pragma once

// The call objects (core/detail/call_front.hpp) of a replicator.

#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/replication/replicator_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Holds a call back until the value includes that of enough replicas.
class read_quorum {
public:
    explicit read_quorum(std::size_t replicas) noexcept : replicas_(replicas) {}

    [[nodiscard]] bool is_reached(auto& replica) {
        if (replicas_ == 0) return true;
        if (round_ == 0) round_ = replica.ask_peers();
        return replica.replicas_read(round_) >= replicas_;
    }

    /// Returns `work()`. After a wait no caller can get its exception, which therefore becomes the error of the call.
    template <class Result, class Work>
    Result run(const auto& replica, Work work) const {
        if (replicas_ == 0) return work();
        std::optional<Result> result;
        call_error<crdt::crdt_errc> thrown{.code = call_errc::exception};
        const auto keep_text = [&] {
            if (!replica.is_intact()) std::rethrow_exception(std::current_exception());
            thrown.reason = coterie::detail::current_exception_text();
        };
        coterie::detail::try_catch([&] { result.emplace(work()); }, keep_text);
        if (!result.has_value()) return unexpected(std::move(thrown));
        return *std::move(result);
    }

private:
    std::size_t replicas_;
    std::uint64_t round_ = 0;
};

/// With `ToPeer`, the change also takes the replica id of a peer.
template <class F, bool ToPeer = false>
class update_call : public coterie::detail::call_type<void, crdt::crdt_errc,
                                                      coterie::detail::call_effect::writes> {
public:
    using request = expected<std::uint64_t, error>;

    update_call(F change, const update_options& options, std::string peer = {})
        : change_(std::move(change)),
          options_(options),
          quorum_(options.read_replicas),
          peer_(std::move(peer)) {}

    [[nodiscard]] request begin(auto& replica, steady_time now, auto& out) {
        if (!quorum_.is_reached(replica)) return unexpected(error{.code = call_errc::timed_out});
        const auto update = [&](auto&& change) -> request {
            const auto number = replica.update(change, options_, now, out);
            if (number.has_value()) return *number;
            const bool lacks_quota = number.error() == crdt::crdt_errc::not_enough_quota;
            return not_applied(call_errc::failed, number.error(),
                               lacks_quota ? replica.why_quota_is_withheld() : "");
        };
        if constexpr (ToPeer) {
            const auto to = replica.id_of(peer_);
            if (!to.has_value())
                return unexpected(error{.reason = peer_ + " is no peer that has told its id"});
            return update(
                [this, id = *to](auto& state, const auto& me) { return change_(state, me, id); });
        } else {
            return quorum_.run<request>(replica, [&] { return update(change_); });
        }
    }
    static bool can_retry(const error& why) noexcept { return why.code == call_errc::timed_out; }
    static std::optional<result> take(const auto& /*hosted*/, const auto& /*event*/) {
        return result();
    }

    /// The call keeps its place until the update is durable, so `max_calls` bounds the memory behind a stalled disk.
    coterie::detail::abandoned abandon(auto& replica, std::uint64_t number, steady_time /*now*/,
                                       auto& out) {
        holders_ = replica.abandon_update(number, out);
        return coterie::detail::abandoned::in_flight;
    }
    [[nodiscard]] const std::string& awaited() const noexcept { return holders_; }

private:
    F change_;
    update_options options_;
    read_quorum quorum_;
    std::string peer_;
    std::string holders_;
};

/// Its query takes the replicator.
template <class Value, class Query>
class read_call
    : public coterie::detail::call_type<Value, crdt::crdt_errc, coterie::detail::call_effect::none,
                                        coterie::detail::call_series::polled> {
public:
    using result = call_result<Value, crdt::crdt_errc>;

    read_call(Query query, std::size_t replicas) : query_(std::move(query)), quorum_(replicas) {}

    std::optional<result> poll(auto& replica, steady_time /*now*/, const auto& /*out*/) {
        if (!quorum_.is_reached(replica)) return std::nullopt;
        return quorum_.run<result>(replica, [&] {
            if constexpr (std::is_void_v<Value>) {
                query_(replica);
                return result();
            } else {
                return result(std::in_place, query_(replica));
            }
        });
    }

private:
    Query query_;
    read_quorum quorum_;
};

class reclaim_call
    : public coterie::detail::call_type<void, crdt::crdt_errc, coterie::detail::call_effect::writes,
                                        coterie::detail::call_series::polled> {
public:
    static constexpr bool ends_at_stop = true;

    explicit reclaim_call(std::string name) : name_(std::move(name)) {}

    std::optional<result> poll(auto& replica, steady_time now, auto& out) {
        if (round_ == 0) round_ = replica.ask_peers();
        const std::optional<std::string> awaited = replica.reclaim_quota(name_, round_, now, out);
        if (!awaited.has_value())
            return result(unexpected(error{.reason = name_ + " is no known node"}));
        awaited_ = *awaited;
        if (!awaited_.empty()) return std::nullopt;
        return result();
    }
    [[nodiscard]] const std::string& awaited() const noexcept { return awaited_; }

private:
    std::string name_;
    std::string awaited_;
    std::uint64_t round_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
