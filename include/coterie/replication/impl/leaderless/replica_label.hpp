// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_replica` decides from the label of its store whether it may use that store.
//
// A replica that misses a deletion keeps the old value. Once the others have forgotten the tombstone, nothing tells that
// value from a write that they have missed. So each store records up to which time it is `repaired`, and replicas report
// to each other up to which time deletions are `purgeable`. A replica is overdue if its last repair is longer ago than
// the grace period. Its store is outdated if it is also older than the purgeable deletions.
//
// `purgeable` stays half a grace period behind the time up to which a majority of every range is repaired, and stands
// still while a replica is catching up. So only a minority of a range can become outdated, and the others have its
// acknowledged writes. After an outage of the whole cluster, no replica has made the others outdated.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

namespace detail {

inline constexpr auto end_of_time = causality::hybrid_timestamp::from_word(~std::uint64_t{0});

/// Returns the time from one timestamp to another, which is negative if the second is the earlier one.
[[nodiscard]] constexpr std::chrono::milliseconds time_between(
    causality::hybrid_timestamp from, causality::hybrid_timestamp to) noexcept {
    return std::chrono::milliseconds(to.word() >> 16) -
           std::chrono::milliseconds(from.word() >> 16);
}

}  // namespace detail

// --- details: the verdict ----------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
auto basic_replica<Key, Value, Mistakes>::store_verdict() const noexcept -> expected<void, error> {
    if (standing_ == standing::outdated) return unexpected(error::outdated_store);
    if (standing_ == standing::of_other_cluster) return unexpected(error::other_cluster);
    return {};
}

template <class Key, replicated_value Value, class Mistakes>
std::string basic_replica<Key, Value, Mistakes>::why_store_not_usable(steady_time now) const {
    if (const auto verdict = store_verdict(); !verdict.has_value())
        return describe(verdict.error());
    if (standing_ == standing::unread) return "has not read its store yet";
    const std::string cause = "was down for longer than the grace period, and waits ";
    if (standing_ == standing::awaiting_reports)
        return cause + "for " + find_unreported_peer(now) + ": start that node, or accept its loss";
    return cause + "until it has compared its ranges";
}

/// Comparisons take time, so a very short grace period must not make healthy replicas overdue.
template <class Key, replicated_value Value, class Mistakes>
std::chrono::milliseconds basic_replica<Key, Value, Mistakes>::longest_absence() const noexcept {
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> has floor
    const auto grace = std::chrono::floor<std::chrono::milliseconds>(options_.grace);
    return std::max<std::chrono::milliseconds>(grace, 4 * review_interval);
}

/// Returns the time up to which expired deletions may be forgotten. The store must have it, or a restart could deny it.
template <class Key, replicated_value Value, class Mistakes>
causality::hybrid_timestamp basic_replica<Key, Value, Mistakes>::purgeable() const noexcept {
    if (is_store_withheld()) return {};
    return compares() && stored_label_.has_value() ? stored_label_->purgeable : detail::end_of_time;
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::on_label(const std::optional<store_label>& found,
                                                   steady_time now, output& out) {
    counts_.store_unchecked = found.has_value() ? 0 : 1;
    store_label label = found.value_or(store_label());
    // An id that only one side knows is no conflict, so that old stores open and a cluster can get a name later.
    const auto adopt = [this](std::uint64_t& stored, std::uint64_t own) {
        if (stored == 0 || options_.is_restored) stored = own;
        return own == 0 || own == stored;
    };
    if (adopt(label.cluster_name, label_.cluster_name) &&
        adopt(label.first_ring, label_.first_ring)) {
        standing_ = standing::usable;
        label_ = label;
        stored_label_ = found;
        // The store is new, or of a release that has recorded no time.
        if (label_.repaired == causality::hybrid_timestamp()) repaired_at_ = now;
        // Peers that are catching up get the time to say so.
        purgeable_held_until_ = clock_->is_alone() ? now : saturating_add(now, report_lifetime);
        if (found.has_value()) next_review_ = now;
        if (found.has_value() && compares()) judge_absence(now);
    } else {
        standing_ = standing::of_other_cluster;
    }
    resume_deferred(now, out);
}

// --- details: absence --------------------------------------------------------------------------------

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::review_store(steady_time now, output& out) {
    next_review_.reset();
    if (!stored_label_.has_value()) return;
    if (!compares()) return write_label(out);
    next_review_ = saturating_add(now, review_interval);
    // The first verdict decides whether comparisons count as repairs. The second one ends a catching up.
    judge_absence(now);
    note_repairs(now);
    judge_absence(now);

    if (now >= next_reports_) {
        advance_purgeable(now);
        std::erase_if(reports_, [&](const auto& report) {
            return !view_.has_node(report.first) && !has_just_reported(report.first, now);
        });
        const auto routine =
            std::min<std::chrono::milliseconds>(longest_absence() / 16, std::chrono::minutes(1));
        next_reports_ = saturating_add(now, is_overdue_ ? review_interval : routine);
        for (const placement::node& n : view_.now().nodes())
            if (n.name != identity_.name) send_report(n.name, report_request, out);
    }
    write_label(out);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::judge_absence(steady_time now) {
    // Until peers have told the time, this is the node's own clock, which may be wrong in either direction.
    const auto age_of_label = [&](causality::hybrid_timestamp time) {
        return detail::time_between(time, clock_->future(now));
    };
    const bool was_overdue = is_overdue_;
    is_overdue_ = repaired_at_.has_value()
                      ? now - *repaired_at_ > longest_absence()
                      : std::chrono::abs(age_of_label(label_.repaired)) > longest_absence();
    // Peers must hear at once that this replica is catching up, or has done so.
    if (is_overdue_ != was_overdue) next_reports_ = now;

    // A replica that has run without a majority goes on serving, and only `admits` fewer peers. One that was down must
    // ask all of them, because any may have served without it.
    standing next = standing::usable;
    if (is_overdue_ && label_.repaired < label_.purgeable)
        next = standing::outdated;
    else if (is_overdue_ && age_of_label(label_.served) > longest_absence())
        next =
            find_unreported_peer(now).empty() ? standing::catching_up : standing::awaiting_reports;

    if (next == standing_) return;
    if (!is_store_withheld()) withheld_at_ = now;
    standing_ = next;
    compare_now(now);
}

template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::note_repairs(steady_time now) {
    if (clock_->awaits_time()) return;
    if (!is_paused()) repaired_at_ = std::max(repaired_at_, ranges_.repaired_as_of(now));
    // An empty store can revive nothing.
    if (is_indexed_ && items_.status().items == 0) repaired_at_ = now;
    if (standing_ == standing::usable) label_.served = clock_->believed_before({}, now);
    if (!repaired_at_.has_value()) return;
    // A deletion has its timestamp before it arrives, and the clocks of the nodes differ a little.
    const std::chrono::milliseconds margin(tolerance);
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> has ceil
    const auto age = std::chrono::ceil<std::chrono::milliseconds>(now - *repaired_at_);
    label_.repaired = clock_->believed_before(age + 2 * margin, now);
}

/// Half a grace period is early enough for all replicas to hear of it before a deletion expires. Without a deletion
/// since its last repair, a store is never outdated.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::advance_purgeable(steady_time now) {
    if (is_paused() || now < purgeable_held_until_ || newest_deletion_ <= label_.purgeable) return;
    const auto repaired = std::min(repaired_in_ring(), clock_->believed_before({}, now));
    const auto half = static_cast<std::uint64_t>(longest_absence().count() / 2);
    const auto limit = causality::hybrid_timestamp::from_word(
        repaired.word() - std::min(repaired.word(), half << 16));
    label_.purgeable = std::max(label_.purgeable, std::min(newest_deletion_, limit));
}

/// Returns the time up to which a majority of each range has reported to be repaired. Lost nodes do not count.
template <class Key, replicated_value Value, class Mistakes>
causality::hybrid_timestamp basic_replica<Key, Value, Mistakes>::repaired_in_ring() const {
    const placement::hash_ring& ring = view_.now();
    causality::hybrid_timestamp earliest = detail::end_of_time;
    std::vector<causality::hybrid_timestamp> times;
    std::uint64_t token = 0;
    do {
        times.clear();
        for (const placement::node_index n : ring.replicas(token)) {
            const std::string& name = ring.nodes()[n].name;
            if (name == identity_.name)
                times.push_back(repaired_to_report());
            else if (!ranges_.is_lost(name))
                times.push_back(reports_.contains(name) ? reports_.at(name).repaired
                                                        : causality::hybrid_timestamp());
        }
        std::ranges::sort(times);
        if (!times.empty()) earliest = std::min(earliest, times[(times.size() - 1) / 2]);
        token = ring.same_until(token) + 1;
    } while (token != 0);
    return earliest;
}

/// Writes the label if an id has changed, or a time by more than about an hour of the default grace period.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::write_label(output& out) {
    const store_label stored = stored_label_.value_or(label_);
    const auto has_moved = [&](causality::hybrid_timestamp store_label::* time) {
        return std::chrono::abs(detail::time_between(stored.*time, label_.*time)) >
               longest_absence() / 256;
    };
    const bool has_changed = stored.cluster_name != label_.cluster_name ||
                             stored.first_ring != label_.first_ring ||
                             has_moved(&store_label::served) || has_moved(&store_label::repaired) ||
                             has_moved(&store_label::purgeable);
    if (!has_changed || is_closed_) return;
    stored_label_ = label_;
    ask({.action = store_action::set_label, .label = label_}, {.what = purpose::label}, out);
    unsynced_.push_back({.to = {}, .what = {}});
    begin_sync(out);
}

// --- details: reports --------------------------------------------------------------------------------

/// A replica that keeps no times must not stop the others from purging, and one with a new disk vouches for nothing.
template <class Key, replicated_value Value, class Mistakes>
causality::hybrid_timestamp basic_replica<Key, Value, Mistakes>::repaired_to_report()
    const noexcept {
    if (!compares() || !stored_label_.has_value()) return detail::end_of_time;
    return ranges_.complete() == ranges_.size() ? label_.repaired : causality::hybrid_timestamp();
}

/// A report travels as a fetch of three tokens, so that earlier releases respond to it.
template <class Key, replicated_value Value, class Mistakes>
void basic_replica<Key, Value, Mistakes>::send_report(const std::string& to, std::uint64_t request,
                                                      output& out) {
    const std::uint64_t is_catching_up = is_overdue_ && standing_ != standing::outdated ? 1 : 0;
    answer(to, request,
           fetch_request{{label_.purgeable.word(), repaired_to_report().word(), is_catching_up}},
           out);
}

/// Returns: whether the message was a report, or the response of an earlier release to one.
template <class Key, replicated_value Value, class Mistakes>
bool basic_replica<Key, Value, Mistakes>::take_report(const address& from, const message& m,
                                                      steady_time now, output& out) {
    if (m.request != report_request && m.request != report_response) return false;
    if (standing_ == standing::unread || standing_ == standing::of_other_cluster) return true;
    peer_report report{.received = now, .repaired = detail::end_of_time};
    const auto* const fetch = std::get_if<fetch_request>(&m.what);
    if (fetch != nullptr && fetch->tokens.size() >= 3) {
        label_.purgeable =
            std::max(label_.purgeable, causality::hybrid_timestamp::from_word(fetch->tokens[0]));
        report.repaired = causality::hybrid_timestamp::from_word(fetch->tokens[1]);
        if (fetch->tokens[2] != 0) purgeable_held_until_ = saturating_add(now, report_lifetime);
        if (m.request == report_request) send_report(from, report_response, out);
    }
    if (!compares() || !stored_label_.has_value()) return true;
    reports_[from] = report;
    judge_absence(now);
    return true;
}

/// Returns whether keys may be exchanged with a peer. An overdue replica first asks it for its report.
template <class Key, replicated_value Value, class Mistakes>
bool basic_replica<Key, Value, Mistakes>::admits(const address& peer, steady_time now,
                                                 output& out) {
    // After a pause of the process, a message may come before the timer.
    if (next_review_.has_value() && now >= *next_review_) review_store(now, out);
    if (!is_overdue_ || peer == identity_.name || has_just_reported(peer, now)) return true;
    send_report(peer, report_request, out);
    return false;
}

/// A peer holds `purgeable` for `report_lifetime` after it has heard an overdue replica, so its report is good that long.
template <class Key, replicated_value Value, class Mistakes>
bool basic_replica<Key, Value, Mistakes>::has_just_reported(const std::string& peer,
                                                            steady_time now) const {
    const auto report = reports_.find(peer);
    return report != reports_.end() && now - report->second.received <= report_lifetime;
}

/// Returns a node of the ring that has not just reported and is not given up, or an empty text.
template <class Key, replicated_value Value, class Mistakes>
std::string basic_replica<Key, Value, Mistakes>::find_unreported_peer(steady_time now) const {
    for (const placement::node& n : view_.now().nodes())
        if (n.name != identity_.name && !has_just_reported(n.name, now) && !ranges_.is_lost(n.name))
            return n.name;
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
