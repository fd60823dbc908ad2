// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` stores its label and exchanges reports of it. detail/leaderless/label_keeper.hpp has the rules.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/label_keeper.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
detail::replica_facts basic_replica<Key, Value>::facts() const {
    return {.name = identity_.name,
            .view = view_,
            .ranges = ranges_,
            .clock = *clock_,
            .may_have_old_view = may_have_old_view(),
            .is_store_empty = is_indexed_ && items_.status().items == 0};
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::on_label(const std::optional<store_label>& found, steady_time now,
                                         output& out) {
    counts_.store_unchecked = found.has_value() ? 0 : 1;
    label_.open(found, options_.is_restored, clock_->is_alone(), now);
    if (label_.is_usable()) judge_store(now);
    resume_deferred(now, out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::judge_store(steady_time now) {
    const standing before = label_.standing();
    label_.judge(facts(), now);
    if (label_.standing() != before) compare_now(now);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::review_store(steady_time now, output& out) {
    const standing before = label_.standing();
    const bool are_reports_due = label_.review(facts(), now);
    if (label_.standing() != before) compare_now(now);
    for (const placement::node& n : view_.now().nodes())
        if (are_reports_due && n.name != identity_.name) send_report(n.name, report_request, out);

    const std::optional<store_label> changed =
        is_closed_ ? std::nullopt : label_.take_changed_label();
    if (!changed.has_value()) return;
    ask({.action = store_action::set_label, .label = *changed}, {.what = purpose::label}, out);
    unsynced_.push_back({.to = {}, .what = {}});
    begin_sync(out);
}

template <class Key, replicated_value Value>
void basic_replica<Key, Value>::review_store_if_due(steady_time now, output& out) {
    const std::optional<steady_time> due = label_.next_review();
    if (due.has_value() && now >= *due) review_store(now, out);
}

/// A report travels as a fetch of three tokens.
template <class Key, replicated_value Value>
void basic_replica<Key, Value>::send_report(const std::string& to, std::uint64_t request,
                                            output& out) {
    const detail::label_report own = label_.report(ranges_);
    answer(to, request,
           fetch_request{{own.purgeable.word(), own.repaired.word(), own.is_catching_up ? 1U : 0U}},
           out);
}

/// Returns: whether the message has the request number of a report.
template <class Key, replicated_value Value>
bool basic_replica<Key, Value>::take_report(const address& from, const message& m, steady_time now,
                                            output& out) {
    if (m.request != report_request && m.request != report_response) return false;
    if (label_.standing() == standing::unread || label_.standing() == standing::of_other_cluster)
        return true;
    const auto* const fetch = std::get_if<fetch_request>(&m.what);
    if (fetch == nullptr || fetch->tokens.size() < 3) return true;
    const detail::label_report report{
        .purgeable = causality::hybrid_timestamp::from_word(fetch->tokens[0]),
        .repaired = causality::hybrid_timestamp::from_word(fetch->tokens[1]),
        .is_catching_up = fetch->tokens[2] != 0};
    label_.take_report(from, report, now);
    if (m.request == report_request) send_report(from, report_response, out);
    judge_store(now);
    return true;
}

/// Returns whether keys may be exchanged with a peer, and otherwise asks it for its report.
template <class Key, replicated_value Value>
bool basic_replica<Key, Value>::admits(const address& peer, steady_time now, output& out) {
    // After a pause of the process, a message may come before the timer.
    review_store_if_due(now, out);
    if (label_.admits(peer, now) || peer == identity_.name) return true;
    send_report(peer, report_request, out);
    return false;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
