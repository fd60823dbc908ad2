// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `replica` (replication/replica.hpp) compares its keys with those of others, and copies what it lacks. For that header alone.

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/held_ranges.hpp>
#include <coterie/replication/reconcile_options.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::start(steady_time now, output& out) {
    begin_life(now);
    probe_clocks(now, out);
    items_ = item_set(life_, identity_.secret, {.timeout = options_.compare_retry});
    items_.run_on({.limits = limits_});
    rejoin_at_ = saturating_add(now, options_.rejoin_delay);
    // The mark and the label come before all else, because they tell whether the view and the store may be used.
    if (label_.await_label())
        ask({.action = store_action::read_mark}, {.what = purpose::mark}, out);
    if (compares()) {
        ask_for_page(out);
    } else if (options_.page_interval.count() > 0) {
        next_page_ = now;
    }
}

// --- details: the set of items -----------------------------------------------------------------------

template <class Key, replicated_value Value>
auto basic_replica<Key, Value>::item_of(std::uint64_t token, std::uint64_t print) noexcept
    -> item_set::item {
    typename item_set::item x{.token = token};
    coterie::detail::store<std::endian::little>(print, x.id.data());
    return x;
}

/// A key has other contents now, by its fingerprints.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::note_change(std::uint64_t token, std::uint64_t before,
                                            std::uint64_t after) {
    if (before == after || !compares()) return;
    if (before != 0) (void)items_.erase(item_of(token, before));
    if (after != 0) (void)items_.insert(item_of(token, after));
}

// --- details: comparing ------------------------------------------------------------------------------

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::compare_next(steady_time now, output& out) {
    if (!judge_mark(now, out)) {
        // The replica may have been paused in the middle of a comparison.
        for (comparison& c : comparisons_) end(c, false, now, out);
        drop_ended();
        return next_comparison_.reset();
    }
    tell_ready(out);
    if (readiness_.needs_own_probes(now) && readiness_.begin_probes(now, now))
        probe_replicas(now, out);
    items_.tick(now, found_);
    pass_on(now, out);
    for (comparison& c : comparisons_) {
        if (c.request != 0 && now < c.due) continue;
        if (c.request != 0 && c.attempts >= 5) {
            ranges_.postpone(c.what.peer);
            end(c, false, now, out);
        } else {
            c.request = 0;
            go_on(c, now, out);
        }
    }
    drop_ended();
    if (is_copying_paused_ || !next_comparison_.has_value() || now < *next_comparison_) return;
    // Requests for a peer that is down must not speed up the periodic comparisons.
    const bool is_turn = !ranges_.has_requests() || !ranges_.is_ready() || now >= next_turn_;
    while (comparisons_.size() < options_.max_comparisons) {
        // One at a time is enough where nothing is missing, as far as anybody knows.
        const auto next = ranges_.take(now, !comparisons_.empty() || !is_turn);
        if (!next.has_value()) break;
        const auto search = items_.reconcile(next->peer, next->first, next->last, now, found_);
        if (!search.has_value()) {
            ranges_.failed(*next, saturating_add(now, options_.compare_retry));
            break;
        }
        comparisons_.push_back({.what = *next, .search = *search, .began = now});
        pass_on(now, out);
    }
    const auto after = [now](std::chrono::nanoseconds pause) {
        return saturating_add(now, std::max(pause, std::chrono::nanoseconds(1)));
    };
    if (is_turn)
        next_turn_ =
            after(options_.compare_interval / static_cast<std::int64_t>(1 + ranges_.pairs()));
    next_comparison_ = next_turn_;
    if (!ranges_.is_ready() || ranges_.has_requests())
        next_comparison_ = std::min(next_turn_, after(options_.compare_retry / 8));
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::compare_now(steady_time now) {
    if (!compares()) return;
    ranges_.request_all();
    blocked_.retry_all();
    if (is_indexed_) next_comparison_ = now;
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::accept_loss(const std::string& node, steady_time now) {
    if (!compares()) return;
    ranges_.accept_loss(node);
    release_tokens();
    compare_now(now);
}

/// Sends what items_ asks for or answers, and notes what it has found. `is_complete` is said of the range that was asked for.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::pass_on(steady_time now, output& out, bool is_complete) {
    for (auto& m : found_.messages) {
        for (comparison& c : comparisons_)
            if (!m.message.is_answer && c.what.peer == m.to && c.what.first == m.message.first)
                c.asked = m.message.number;
        const bool claim = m.message.is_answer ? is_complete
                                               : ranges_.is_complete(m.message.first) ||
                                                     ranges_.is_new(m.message.first);
        answer(m.to, message::replica_request, range_comparison{std::move(m.message), claim}, out);
    }
    const auto events = std::exchange(found_.events, {});
    found_.clear();
    for (const auto& [e, after] : events) {
        const auto c = std::ranges::find(comparisons_, e.reconciliation, &comparison::search);
        if (c == comparisons_.end()) continue;
        switch (e.what) {
            case reconcile_news::missing_here:
                for (const auto& x : e.items)
                    if ((c->tokens.empty() || c->tokens.back() != x.token) &&
                        !blocked_.skip(x.token, ranges_.may_lack_writes(x.token), now))
                        c->tokens.push_back(x.token);
                break;
            case reconcile_news::missing_there: break;  // the other one finds out itself
            case reconcile_news::finished:
                c->is_found = true;
                go_on(*c, now, out);
                break;
            case reconcile_news::failed:
                if (c->what.is_urgent) readiness_.set_stuck(true);
                ranges_.postpone(c->what.peer);
                end(*c, false, now, out);
                // Most of the time is for those that answer.
                ranges_.avoid(c->what.peer, saturating_add(now, 2 * (now - c->began)));
                break;
        }
    }
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_comparison(const message& m, const range_comparison& c,
                                              const address& from, steady_time now, output& out) {
    // Before it knows what it has, a replica would seem to lack everything.
    if (!is_mark_judged_ || label_.is_withheld()) return;
    if (!c.part.is_answer) {
        // Only one disk is replaced at a time. If the other node has a new one too, the cluster is new.
        if (!c.is_complete) rejoin_at_ = steady_time::min();
        if (questions_.size() >= 64) return;  // it will be asked again
        questions_.push_back({from, view_.number(), c.part});
        if (waiting_.empty()) return on_question(now, out);
        return ask({.action = store_action::read_mark}, {.what = purpose::question}, out);
    }
    for (comparison& own : comparisons_)
        if (own.what.peer == from && own.asked == c.part.number) {
            own.was_complete = own.was_complete && c.is_complete;
            // A coordinator may still count an acknowledgement of this node's earlier disk, for a write that has not
            // reached the peer yet.
            if (c.is_complete && own.what.is_urgent && own.began < rejoin_at_) own.is_void = true;
            // By an earlier ring it may still take writes that do not come here. By a later one others may have what is
            // missing here.
            if (m.ring != view_.number()) own.is_void = true;
        }
    [[maybe_unused]] const auto taken = items_.receive(from, c.part, now, found_);
    pass_on(now, out);
    drop_ended();
}

/// Answers the first one.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_question(steady_time now, output& out) {
    const question q = std::move(questions_.front());
    questions_.erase(questions_.begin());
    if (q.ring != view_.number()) return;  // writes by the earlier ring may have come after it
    [[maybe_unused]] const auto taken = items_.receive(q.from, q.part, now, found_);
    pass_on(now, out,
            ranges_.is_complete(q.part.first, q.part.last) &&
                !blocked_.is_missing(q.part.first, q.part.last));
}

// --- details: copying --------------------------------------------------------------------------------

/// Fetches more of what is missing, or ends the comparison. Then its `search` is 0.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::go_on(comparison& c, steady_time now, output& out) {
    // The next fetch waits for the store, so a slow disk holds up the copying instead of filling the memory.
    if (c.search == 0 || !c.is_found || c.request != 0 || c.in_store > 0) return;
    if (c.tokens.empty()) return end(c, !c.is_void, now, out);
    if (is_copying_paused_) return;
    c.request = message::replica_request | ++last_request_;
    c.due = saturating_add(now, options_.compare_retry * (1 << c.attempts++));
    const std::size_t size = std::min(c.tokens.size(), most_tokens);
    answer(c.what.peer, c.request,
           fetch_request{{c.tokens.end() - static_cast<std::ptrdiff_t>(size), c.tokens.end()}},
           out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_fetched(const message& m, const fetch_answer<Key, Value>& f,
                                           const address& from, steady_time now, output& out) {
    if (m.request == message::replica_request)
        readiness_.take_response(from, m.ring > view_.number(), now);
    const auto c = std::ranges::find_if(comparisons_, [&](const comparison& x) {
        return x.request == m.request && x.what.peer == from;
    });
    if (c == comparisons_.end()) return;
    c->request = 0;
    c->attempts = 0;
    if (f.done == 0) return end(*c, false, now, out);
    // They were sent from the end of the list; the first of them that are done are behind those that are left.
    const std::size_t sent = std::min(c->tokens.size(), most_tokens);
    const auto begin = c->tokens.end() - static_cast<std::ptrdiff_t>(sent);
    const auto end_of_done =
        begin + static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(f.done, sent));
    // What it had when it was compared it may have lost since.
    auto entry = f.entries.begin();
    for (auto t = begin; t != end_of_done; ++t) {
        const auto first = entry;
        while (entry != f.entries.end() && detail::token_for(identity_, entry->first) == *t)
            ++entry;
        c->is_void = c->is_void || entry == first;
    }
    c->tokens.erase(begin, end_of_done);
    for (const auto& [key, value] : f.entries) {
        const std::uint64_t token = detail::token_for(identity_, key);
        // Some clock is wrong. If it is this node's, it lacks the value.
        if (!clock_->observe(value.changed(), now)) {
            block(*c, token, now);
            continue;
        }
        ++c->in_store;
        ask({.action = store_action::merge,
             .token = token,
             .key = key,
             .value = value,
             .forgotten = forgotten_before(now),
             .may_outgrow = true},
            {.what = purpose::copy, .request = c->search, .key = {token, key}}, out);
    }
    go_on(*c, now, out);
    drop_ended();
}

/// The peer cannot read the first token of the fetch. The others are fetched without it.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_fetch_refused(comparison& c, refusal why, steady_time now,
                                                 output& out) {
    if (c.request == 0 || why == refusal::overloaded)
        return;  // The fetch is repeated when it is due.
    c.request = 0;
    c.attempts = 0;
    const auto first =
        c.tokens.end() - static_cast<std::ptrdiff_t>(std::min(c.tokens.size(), most_tokens));
    block(c, *first, now);
    c.tokens.erase(first);
    go_on(c, now, out);
}

/// Sets a token aside, so that its range can become complete without it.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::block(comparison& c, std::uint64_t token, steady_time now) {
    if (!blocked_.block(token, ranges_.may_lack_writes(token), options_.compare_retry, now))
        c.is_void = c.needs_pause = true;
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::release_tokens() {
    blocked_.release(
        [this](std::uint64_t token, steady_time t) {
            return ranges_.has_compared_enough(token, t);
        },
        [this](std::uint64_t token, steady_time t) { return ranges_.has_compared_all(token, t); });
}

/// A key that is too large for the store is set aside. Any other failure would meet the next keys too.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_copied(const task& t, std::optional<store_errc> failure,
                                          steady_time now, output& out) {
    if (!failure.has_value()) {
        ++counts_.copied;
        copy_failures_ = 0;
    }
    const auto c = std::ranges::find(comparisons_, t.request, &comparison::search);
    if (c == comparisons_.end()) return;
    --c->in_store;
    if (failure.value_or(store_errc::too_large) == store_errc::too_large) {
        if (failure.has_value()) block(*c, t.key.first, now);
        go_on(*c, now, out);
    } else {
        c->needs_pause = true;
        end(*c, false, now, out);
    }
    drop_ended();
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_fetch(const message& m, const fetch_request& f,
                                         const address& from, output& out) {
    if (f.tokens.empty() || f.tokens.size() > most_tokens || deliveries_ >= 64) return;
    ++deliveries_;
    // What does not fit any more is asked for again. A driver that does not know `tokens` reads the first one.
    ask({.action = store_action::scan,
         .token = f.tokens.front(),
         .last = f.tokens.front(),
         .limit = std::numeric_limits<std::size_t>::max(),
         .max_bytes = options_.page_bytes,
         .tokens = f.tokens},
        {.what = purpose::fetch, .request = m.request, .from = from}, out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_looked_up(const task& t, store_result<Key, Value>& found,
                                             steady_time now, output& out) {
    --deliveries_;
    if (found.bytes > detail::limits_in_parts(limits_).max_bytes)
        return refuse(t.from, t.request, refusal::not_possible, out);
    fetch_answer<Key, Value> keys{.done = std::max<std::size_t>(found.tokens_done, 1)};
    for (auto& e : found.entries) keys.entries.emplace_back(std::move(e.key), std::move(e.value));
    answer(t.from, t.request, std::move(keys), out);
    if (!found.oversize.empty()) send_in_parts(now, out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::end(comparison& c, bool is_good, steady_time now, output& out) {
    items_.cancel(c.search);
    c.search = 0;
    c.request = 0;
    if (!is_good) {
        ranges_.failed(c.what, saturating_add(now, options_.compare_retry));
        if (!c.needs_pause) return;
        if (copy_pause_end_ <= now)
            copy_pause_end_ =
                saturating_add(now, detail::doubled(options_.compare_retry, copy_failures_++, 6));
        return ranges_.avoid(c.what.peer, copy_pause_end_);
    }
    ++counts_.compared;
    ranges_.succeeded(c.what, c.began, c.was_complete, saturating_add(now, options_.compare_retry));
    release_tokens();
    if (ranges_.complete() < ranges_.size() || ranges_.has_requests())
        next_comparison_ = now;  // with the next range
    tell_ready(out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
