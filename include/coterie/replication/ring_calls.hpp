// SPDX-License-Identifier: BSL-1.0
#pragma once

// A change of the ring as one call, for a `ring_manager` on a host or on a handle for other threads.
// replication/ring_manager.hpp includes this header.
//
//   ring.change(five_nodes, 10min, [](auto view) { if (!view) std::puts(to_string(view.error()).c_str()); });

#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/ring_change.hpp>  // IWYU pragma: export
#include <coterie/replication/ring_view.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

namespace detail {

using ring_call =
    coterie::detail::call_type<ring_view, ring_errc, coterie::detail::call_effect::writes,
                               coterie::detail::call_series::polled>;

class change_call : public ring_call {
public:
    // A change may take hours, and goes on without its caller.
    static constexpr bool ends_at_stop = true;

    explicit change_call(placement::hash_ring next) : next_(std::move(next)) {}

    std::optional<result> poll(auto& manager, steady_time now, auto& /*out*/) {
        const ring_view& view = manager.view();
        const bool has_ring = view.next() == nullptr && view.now() == next_;
        if (!from_.has_value()) {
            from_ = view.settled();
            // This node may have missed a change away from that ring.
            if (has_ring) manager.refresh(now);
        }
        if (has_ring && view.number() == *from_ && manager.is_refreshing()) return std::nullopt;
        if (has_ring) return view;
        if (view.number() == *from_) {
            const auto proposed = manager.propose_change(next_, now);
            if (!proposed.has_value()) return not_applied(call_errc::failed, proposed.error());
            is_proposed_ = true;
            return std::nullopt;
        }
        if (view.number() == *from_ + 1) {
            has_begun_ = has_begun_ || *view.next() == next_;
            return has_begun_ ? std::nullopt : in_progress();
        }
        // The next change may have begun between two polls.
        if (view.now() == next_) return ring_view(next_, view.settled());
        if (has_begun_ && view.settled() == *from_ + 2)
            return not_applied(call_errc::failed, ring_errc::aborted);
        return indeterminate(call_errc::failed, ring_errc::superseded);
    }
    coterie::detail::abandoned abandon(auto& manager, std::uint64_t, steady_time, auto&) const {
        if (is_proposed_ && manager.view().number() == from_) manager.withdraw();
        return coterie::detail::abandoned::forgotten;
    }

private:
    static std::optional<result> in_progress() {
        return not_applied(call_errc::failed, ring_errc::change_in_progress);
    }

    placement::hash_ring next_;
    std::optional<std::uint64_t> from_;  // the number of the settled view that the change begins at
    bool is_proposed_ = false;
    bool has_begun_ = false;
};

class abort_call : public ring_call {
public:
    std::optional<result> poll(auto& manager, steady_time now, auto& /*out*/) {
        const ring_view& view = manager.view();
        if (!change_.has_value() && view.next() == nullptr) {
            // This node may have missed the beginning of a change.
            if (!std::exchange(has_refreshed_, true)) manager.refresh(now);
            return manager.is_refreshing() ? std::nullopt : too_late();
        }
        if (!change_.has_value()) change_ = view;
        if (view.number() == change_->number()) {
            manager.propose_abort(now);
            return std::nullopt;
        }
        if (view.settled() != change_->number() + 1)
            return indeterminate(call_errc::failed, ring_errc::superseded);
        if (view.now() != change_->now()) return too_late();
        return ring_view(view.now(), view.settled());
    }
    coterie::detail::abandoned abandon(auto& manager, std::uint64_t, steady_time, auto&) const {
        if (change_.has_value() && manager.view().number() == change_->number()) manager.withdraw();
        return coterie::detail::abandoned::forgotten;
    }

private:
    static std::optional<result> too_late() {
        return not_applied(call_errc::failed, ring_errc::nothing_to_abort);
    }

    std::optional<ring_view> change_;
    bool has_refreshed_ = false;
};

}  // namespace detail

// NOLINTBEGIN(bugprone-crtp-constructor-accessibility): it is a base class of `hosted` and of handles
/// The calls that `ring_manager` has on a host.
///
/// `token` is a callback, or on a handle any Asio completion token. It gets a `call_result<ring_view, ring_errc>` with the
/// settled view. Both calls need a majority of the nodes of the settled ring.
template <class Front>
class ring_calls : public coterie::detail::call_front<Front> {
public:
    /// Changes the ring, and completes when the change has ended. A change that has begun goes on after a timeout or a
    /// crash of the caller; a second call with the same ring waits for it. Errors: change_in_progress, aborted,
    /// superseded, node_missing, ring_fixed.
    template <class Token>
    auto change(placement::hash_ring next, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::change_call(std::move(next)), timeout,
                                     std::forward<Token>(token));
    }
    /// Aborts the change in progress, and keeps the old ring. Errors: nothing_to_abort, superseded.
    template <class Token>
    auto abort_change(saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::abort_call(), timeout, std::forward<Token>(token));
    }
};
// NOLINTEND(bugprone-crtp-constructor-accessibility)

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
