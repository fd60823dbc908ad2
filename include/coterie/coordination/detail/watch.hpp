// SPDX-License-Identifier: BSL-1.0
#pragma once

// Watches keys, for `client::watch`: first all of them, and then each change once and in order. If the store has
// forgotten changes that this client has not seen, all keys come again, and the event says so.
//
// A store that was restored from a backup may use its revisions a second time, and a poll cannot tell. So after a failed
// poll the watch lists the keys, and compares them with those that it has reported.

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/detail/task_context.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/session.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail {

/// Asks for what has changed, again and again.
class watch_task {
public:
    /// With `after`, what has changed since that revision; 0: all keys first.
    watch_task(key_range keys, std::uint64_t after)
        : keys_(std::move(keys)), seen_(after), wants_all_(after == 0) {}

    void advance(const task_context& c) {
        if (!c.is_paused() && std::exchange(is_idle_, false)) list(c);
    }
    void take(const session_result& r, const task_context& c) {
        if (r.what == request_kind::grant) return;
        const reply& a = r.answer;
        const bool is_check = r.what == request_kind::list && !wants_all_;
        if (a.error == store_errc::no_answer) {
            c.fall_behind(a, keys_.key);
            return list(c);
        }
        // The changes of a range may fit a response although its keys do not.
        if (is_check && a.error == store_errc::too_large) return poll(c);
        if (a.error != store_errc::none) return fail(r, c);
        has_worked_ = true;
        if (r.what == request_kind::poll) c.recover();
        if (r.what == request_kind::poll && !a.is_whole) return take_changes(a, c);
        is_restored_ = is_restored_ || contradicts(a);
        if (is_check && !is_restored_ && a.revision >= seen_)
            resume(a);
        else
            tell_all(a, c);
        // The next poll may wait for long, or fail again. So the list decides whether the watch is current.
        if (!has_news(a)) c.behind.error = store_errc::none;
        poll(c);
    }
    void pause(const task_context& c) {
        c.drop();
        is_idle_ = false;
    }
    void list_again(const task_context& c) {
        c.drop();
        wants_all_ = true;
        is_idle_ = true;
        advance(c);
    }
    void stop(const task_context& c) {
        if (is_done_) return;
        c.drop();
        c.tell({.what = client_event::released});
        is_done_ = true;
    }
    [[nodiscard]] bool is_done() const noexcept { return is_done_; }
    [[nodiscard]] static std::optional<steady_time> next_deadline() noexcept { return {}; }

private:
    using fingerprints = std::map<std::string, std::uint64_t, std::less<>>;

    void list(const task_context& c) const { c.ask({.what = request_kind::list, .keys = keys_}); }
    void poll(const task_context& c) const {
        c.ask({.what = request_kind::poll, .revision = seen_, .keys = keys_});
    }
    void fail(const session_result& r, const task_context& c) {
        is_idle_ = true;
        if (has_worked_) return c.retry_later(r, keys_.key);
        is_done_ = true;
        c.tell(failure(r.answer));
    }
    [[nodiscard]] bool has_news(const reply& all) const {
        const auto is_new = [this](const key_value& k) { return k.modified > seen_; };
        return !missing_.empty() || std::ranges::any_of(all.keys, is_new);
    }
    [[nodiscard]] static std::uint64_t fingerprint(const key_value& k) noexcept {
        // NOLINTNEXTLINE(misc-include-cleaner): <string> has it
        return k.modified + std::hash<std::string>()(k.value);
    }
    /// Returns whether all keys of the range cannot have followed from those that were reported.
    [[nodiscard]] bool contradicts(const reply& all) const {
        if (all.revision < seen_ && !all.is_lower_bound) return true;
        return knows_all_ && std::ranges::any_of(all.keys, [this](const key_value& k) {
                   const auto at = known_.find(k.key);
                   return k.modified <= seen_ &&
                          (at == known_.end() || at->second != fingerprint(k));
               });
    }
    void resume(const reply& all) {
        missing_ = known_;
        for (const key_value& k : all.keys) {
            missing_.erase(k.key);
            if (k.modified <= seen_) known_[k.key] = fingerprint(k);
        }
        checked_ = all.revision;
        knows_all_ = true;
    }
    void tell_all(const reply& all, const task_context& c) {
        seen_ = all.revision;
        wants_all_ = false;
        known_.clear();
        resume(all);
        c.tell({.what = client_event::listed,
                .revision = seen_,
                .keys = all.keys,
                .is_restored = std::exchange(is_restored_, false)});
    }
    void take_changes(const reply& a, const task_context& c) {
        // A server that is behind answers with an earlier revision.
        seen_ = std::max(seen_, a.revision);
        for (const key_value& k : a.keys) {
            missing_.erase(k.key);
            if (k.exists())
                known_[k.key] = fingerprint(k);
            else
                known_.erase(k.key);
        }
        const bool has_no_more = a.keys.empty() && !a.may_lag;
        if (!missing_.empty() && (has_no_more || seen_ >= checked_)) {
            wants_all_ = is_restored_ = true;
            return list(c);
        }
        c.tell({.what = client_event::changed, .revision = seen_, .keys = a.keys});
        poll(c);
    }

    key_range keys_;
    std::uint64_t seen_;
    fingerprints known_;
    // The list at the revision `checked_` lacked these keys, so their removal must be among the changes up to there.
    fingerprints missing_;
    std::uint64_t checked_ = 0;
    bool wants_all_;
    bool knows_all_ = false;
    bool is_restored_ = false;
    bool is_idle_ = true;  // It has no request in flight, and should send one.
    bool has_worked_ = false;
    bool is_done_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail
