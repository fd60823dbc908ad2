// SPDX-License-Identifier: BSL-1.0
#pragma once

// Decides from the label of a store whether its replica may use it. impl/leaderless/replica_label.hpp does the I/O.
//
// A replica that misses a deletion keeps the old value. Once the others have forgotten the tombstone, nothing tells that
// value from a write that they have missed. So each store records up to which time it is `repaired`, and replicas report
// to each other up to which time deletions are `purgeable`. A replica is overdue if its last repair is longer ago than
// the grace period. Its store is outdated if it is also older than the purgeable deletions.
//
// `purgeable` stays half a grace period behind the time up to which a majority of every range is repaired, and stands
// still while a replica is catching up. So only a minority of a range can become outdated, and the others have its
// acknowledged writes. After an outage of the whole cluster, no replica has made the others outdated.
//
// `accept_loss` ends a wait, but repairs nothing. The lost nodes may only be cut off, and may have purged deletions.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/held_ranges.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

inline constexpr auto end_of_time = causality::hybrid_timestamp::from_word(~std::uint64_t{0});
/// The clocks of the nodes may differ by this much.
inline constexpr std::chrono::milliseconds clock_tolerance{1000};

/// Whether a store may be used.
enum class store_standing : std::uint8_t {
    usable,
    unread,
    catching_up,  // It compares and copies keys, but serves no client.
    awaiting_reports,
    outdated,
    of_other_cluster
};

/// What replicas tell each other of their labels.
struct label_report {
    causality::hybrid_timestamp purgeable{};
    causality::hybrid_timestamp repaired = end_of_time;
    bool is_catching_up = false;
};

/// The parts of a replica that the verdict on its store depends on.
struct replica_facts {
    const std::string& name;
    const ring_view& view;
    const held_ranges& ranges;
    cluster_clock& clock;
    bool may_have_old_view;
    bool is_store_empty;
};

class label_keeper {
public:
    using timestamp = causality::hybrid_timestamp;
    static constexpr std::chrono::seconds review_interval{1};

    // Comparisons take time, so a very short grace period must not make healthy replicas overdue.
    label_keeper(std::chrono::nanoseconds grace, bool compares) noexcept
        : longest_absence_(
              // NOLINTNEXTLINE(misc-include-cleaner): <chrono> has floor
              std::max<milliseconds>(std::chrono::floor<milliseconds>(grace), 4 * review_interval)),
          compares_(compares) {}

    void name_cluster(std::string_view name) noexcept {
        if (label_.cluster_name == 0 && !name.empty()) label_.cluster_name = number_of(name);
    }
    void set_first_ring(std::uint64_t hash) noexcept { label_.first_ring = hash; }
    /// Withholds the store until `open`. Returns: false if there is nothing to check.
    bool await_label() noexcept {
        const bool checks = compares_ || label_.cluster_name != 0;
        if (checks) standing_ = store_standing::unread;
        return checks;
    }
    /// Takes the label of the store, which is empty if the store keeps none.
    void open(const std::optional<store_label>& found, bool is_restored, bool is_alone,
              steady_time now);
    void note_deletion(timestamp time) noexcept {
        newest_deletion_ = std::max(newest_deletion_, time);
    }

    [[nodiscard]] store_standing standing() const noexcept { return standing_; }
    [[nodiscard]] bool is_usable() const noexcept { return standing_ == store_standing::usable; }
    [[nodiscard]] bool is_withheld() const noexcept {
        return !is_usable() && standing_ != store_standing::catching_up;
    }
    [[nodiscard]] steady_time withheld_at() const noexcept { return withheld_at_; }
    [[nodiscard]] expected<void, store_message_errc> verdict() const noexcept;
    [[nodiscard]] std::string why_not_usable(const ring_view& view, const std::string& self,
                                             const held_ranges& ranges, steady_time now) const;
    [[nodiscard]] std::chrono::milliseconds longest_absence() const noexcept {
        return longest_absence_;
    }
    /// Returns the time up to which expired deletions may be forgotten. The store must have it, or a restart could deny it.
    [[nodiscard]] timestamp purgeable() const noexcept {
        if (is_withheld()) return {};
        return compares_ && stored_.has_value() ? stored_->purgeable : end_of_time;
    }

    [[nodiscard]] std::optional<steady_time> next_review() const noexcept { return next_review_; }
    /// Judges the store, and notes its repairs. Returns: whether reports to all peers are due.
    bool review(const replica_facts& replica, steady_time now);
    /// Sets the standing by the times that are known so far.
    void judge(const replica_facts& replica, steady_time now);
    /// Returns the label if it is to be written, and takes it for stored.
    std::optional<store_label> take_changed_label();
    /// The next review writes the label again.
    void note_failed_write() noexcept { stored_ = store_label(); }

    [[nodiscard]] label_report report(const held_ranges& ranges) const noexcept;
    void take_report(const std::string& from, const label_report& report, steady_time now);
    /// Returns whether keys may be exchanged with a peer. An overdue replica first needs its report.
    [[nodiscard]] bool admits(const std::string& peer, steady_time now) const {
        return !is_overdue_ || has_just_reported(peer, now);
    }
    /// Returns a node of the ring that has not just reported and is not given up, or an empty text.
    [[nodiscard]] std::string find_unreported_peer(const ring_view& view, const std::string& self,
                                                   const held_ranges& ranges,
                                                   steady_time now) const;

private:
    using milliseconds = std::chrono::milliseconds;
    static constexpr std::chrono::seconds report_lifetime{10};

    struct peer_report {
        steady_time received;
        timestamp repaired;
    };

    /// Returns the time from one timestamp to another, which is negative if the second is the earlier one.
    [[nodiscard]] static milliseconds time_between(timestamp from, timestamp to) noexcept {
        return milliseconds(to.word() >> 16) - milliseconds(from.word() >> 16);
    }
    [[nodiscard]] bool keeps_times() const noexcept { return compares_ && stored_.has_value(); }
    [[nodiscard]] bool has_just_reported(const std::string& peer, steady_time now) const;
    void note_repairs(const replica_facts& replica, steady_time now);
    void advance_purgeable(const replica_facts& replica, steady_time now);
    [[nodiscard]] timestamp repaired_in_ring(const replica_facts& replica) const;

    milliseconds longest_absence_;
    bool compares_;
    store_standing standing_ = store_standing::usable;
    store_label label_;
    std::optional<store_label> stored_;       // empty if the store keeps none
    std::optional<steady_time> repaired_at_;  // as `label_.repaired`, but known in this run
    timestamp newest_deletion_;
    bool is_overdue_ = false;
    std::map<std::string, peer_report> reports_;
    steady_time purgeable_held_until_;
    steady_time withheld_at_ = steady_time::min();
    std::optional<steady_time> next_review_;
    steady_time next_reports_ = steady_time::min();
};

// --- details: the verdict ----------------------------------------------------------------------------

inline void label_keeper::open(const std::optional<store_label>& found, bool is_restored,
                               bool is_alone, steady_time now) {
    store_label label = found.value_or(store_label());
    // An id that only one side knows is no conflict, so that old stores open and a cluster can get a name later.
    const auto adopt = [is_restored](std::uint64_t& stored, std::uint64_t own) {
        if (stored == 0 || is_restored) stored = own;
        return own == 0 || own == stored;
    };
    if (!adopt(label.cluster_name, label_.cluster_name) ||
        !adopt(label.first_ring, label_.first_ring)) {
        standing_ = store_standing::of_other_cluster;
        return;
    }
    standing_ = store_standing::usable;
    label_ = label;
    stored_ = found;
    // The store is new, or of a release that has recorded no time.
    if (label_.repaired == timestamp()) repaired_at_ = now;
    // Peers that are catching up get the time to say so.
    purgeable_held_until_ = is_alone ? now : saturating_add(now, report_lifetime);
    if (found.has_value()) next_review_ = now;
}

inline expected<void, store_message_errc> label_keeper::verdict() const noexcept {
    if (standing_ == store_standing::outdated)
        return unexpected(store_message_errc::outdated_store);
    if (standing_ == store_standing::of_other_cluster)
        return unexpected(store_message_errc::other_cluster);
    return {};
}

inline std::string label_keeper::why_not_usable(const ring_view& view, const std::string& self,
                                                const held_ranges& ranges, steady_time now) const {
    // A correction of all clocks during a restart looks like an absence of every node. At its label's time a store is usable.
    if (standing_ == store_standing::outdated) {
        const std::uint64_t unix_time = (label_.repaired.word() >> 16) / 1000;
        return std::string(describe(store_message_errc::outdated_store)) +
               "; if all clocks were wrong, start the nodes at the Unix time " +
               std::to_string(unix_time) + " instead, and correct the clocks while they run";
    }
    if (const auto refusal = verdict(); !refusal.has_value()) return describe(refusal.error());
    if (standing_ == store_standing::unread) return "has not read its store yet";
    const std::string cause = "was down for longer than the grace period, and waits ";
    if (standing_ != store_standing::awaiting_reports)
        return cause + "until it has compared its ranges";
    return cause + "for " + find_unreported_peer(view, self, ranges, now) +
           ": start that node, or accept its loss";
}

// --- details: absence --------------------------------------------------------------------------------

inline bool label_keeper::review(const replica_facts& replica, steady_time now) {
    next_review_.reset();
    if (!keeps_times()) return false;
    next_review_ = saturating_add(now, review_interval);
    // The first verdict decides whether comparisons count as repairs. The second one ends a catching up.
    judge(replica, now);
    note_repairs(replica, now);
    judge(replica, now);
    if (now < next_reports_) return false;

    advance_purgeable(replica, now);
    std::erase_if(reports_, [&](const auto& report) {
        return !replica.view.has_node(report.first) && !has_just_reported(report.first, now);
    });
    const auto routine = std::min<milliseconds>(longest_absence_ / 16, std::chrono::minutes(1));
    next_reports_ = saturating_add(now, is_overdue_ ? review_interval : routine);
    return true;
}

inline void label_keeper::judge(const replica_facts& replica, steady_time now) {
    if (!keeps_times()) return;
    // Until peers have told the time, this is the node's own clock, which may be wrong in either direction.
    const auto age_of = [&](timestamp time) {
        return time_between(time, replica.clock.future(now));
    };
    const bool was_overdue = is_overdue_;
    is_overdue_ = repaired_at_.has_value()
                      ? now - *repaired_at_ > longest_absence_
                      : std::chrono::abs(age_of(label_.repaired)) > longest_absence_;
    // Peers must hear at once that this replica is catching up, or has done so.
    if (is_overdue_ != was_overdue) next_reports_ = now;

    // A replica that has run without a majority goes on serving, and only `admits` fewer peers. One that was down must
    // ask all of them, because any may have served without it.
    store_standing next = store_standing::usable;
    // The only replica has made every deletion itself. Its repair looks older only if its clock has been set back.
    const bool is_only_replica = replica.clock.is_alone() && reports_.empty();
    if (is_overdue_ && label_.repaired < label_.purgeable && !is_only_replica) {
        next = store_standing::outdated;
    } else if (is_overdue_ && age_of(label_.served) > longest_absence_) {
        const bool has_all_reports =
            find_unreported_peer(replica.view, replica.name, replica.ranges, now).empty();
        next = has_all_reports ? store_standing::catching_up : store_standing::awaiting_reports;
    }
    if (next != standing_ && !is_withheld()) withheld_at_ = now;
    standing_ = next;
}

inline void label_keeper::note_repairs(const replica_facts& replica, steady_time now) {
    if (replica.clock.awaits_time()) return;
    bool serves = is_usable();
    if (!replica.may_have_old_view && !is_withheld()) {
        repaired_at_ = std::max(repaired_at_, replica.ranges.majority_compared_as_of(now));
        // After `accept_loss` the replica serves, but stays overdue until a majority has repaired it.
        const std::optional<steady_time> caught_up = replica.ranges.repaired_as_of(now);
        serves = serves || (caught_up.has_value() && now - *caught_up <= longest_absence_);
    }
    // An empty store can revive nothing.
    if (replica.is_store_empty) repaired_at_ = now;
    if (serves) label_.served = replica.clock.believed_before({}, now);
    if (!repaired_at_.has_value()) return;
    // A deletion has its timestamp before it arrives, and the clocks of the nodes differ a little.
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> has ceil
    const auto age = std::chrono::ceil<milliseconds>(now - *repaired_at_);
    label_.repaired = replica.clock.believed_before(age + 2 * clock_tolerance, now);
}

/// Half a grace period is early enough for all replicas to hear of it before a deletion expires. Without a deletion
/// since its last repair, a store is never outdated.
inline void label_keeper::advance_purgeable(const replica_facts& replica, steady_time now) {
    if (replica.may_have_old_view || is_withheld()) return;
    if (now < purgeable_held_until_ || newest_deletion_ <= label_.purgeable) return;
    const auto repaired =
        std::min(repaired_in_ring(replica), replica.clock.believed_before({}, now));
    const auto half = static_cast<std::uint64_t>(longest_absence_.count() / 2);
    const auto limit =
        timestamp::from_word(repaired.word() - std::min(repaired.word(), half << 16));
    label_.purgeable = std::max(label_.purgeable, std::min(newest_deletion_, limit));
}

/// Returns the time up to which a majority of each range has reported to be repaired. Lost nodes do not count.
inline auto label_keeper::repaired_in_ring(const replica_facts& replica) const -> timestamp {
    const placement::hash_ring& ring = replica.view.now();
    timestamp earliest = end_of_time;
    std::vector<timestamp> times;
    std::uint64_t token = 0;
    do {
        times.clear();
        for (const placement::node_index n : ring.replicas(placement::hash_token(token))) {
            const std::string& name = ring.nodes()[n].name;
            if (name == replica.name)
                times.push_back(report(replica.ranges).repaired);
            else if (!replica.ranges.is_lost(name))
                times.push_back(reports_.contains(name) ? reports_.at(name).repaired : timestamp());
        }
        std::ranges::sort(times);
        if (!times.empty()) earliest = std::min(earliest, times[(times.size() - 1) / 2]);
        token = ring.same_until(placement::hash_token(token)) + 1;
    } while (token != 0);
    return earliest;
}

/// The label is written if an id has changed, or a time by more than about an hour of the default grace period.
inline std::optional<store_label> label_keeper::take_changed_label() {
    if (!stored_.has_value()) return std::nullopt;
    const store_label stored = *stored_;
    const auto has_moved = [&](timestamp store_label::* time) {
        return std::chrono::abs(time_between(stored.*time, label_.*time)) > longest_absence_ / 256;
    };
    const bool has_changed = stored.cluster_name != label_.cluster_name ||
                             stored.first_ring != label_.first_ring ||
                             has_moved(&store_label::served) || has_moved(&store_label::repaired) ||
                             has_moved(&store_label::purgeable);
    if (!has_changed) return std::nullopt;
    stored_ = label_;
    return label_;
}

// --- details: reports --------------------------------------------------------------------------------

/// A replica that keeps no times must not stop the others from purging, and one with a new disk vouches for nothing.
inline label_report label_keeper::report(const held_ranges& ranges) const noexcept {
    const timestamp repaired = ranges.complete() == ranges.size() ? label_.repaired : timestamp();
    return {.purgeable = label_.purgeable,
            .repaired = keeps_times() ? repaired : end_of_time,
            .is_catching_up = is_overdue_ && standing_ != store_standing::outdated};
}

inline void label_keeper::take_report(const std::string& from, const label_report& report,
                                      steady_time now) {
    label_.purgeable = std::max(label_.purgeable, report.purgeable);
    if (report.is_catching_up) purgeable_held_until_ = saturating_add(now, report_lifetime);
    if (keeps_times()) reports_[from] = {.received = now, .repaired = report.repaired};
}

/// A peer holds `purgeable` for `report_lifetime` after it has heard an overdue replica, so its report is good that long.
inline bool label_keeper::has_just_reported(const std::string& peer, steady_time now) const {
    const auto report = reports_.find(peer);
    return report != reports_.end() && now - report->second.received <= report_lifetime;
}

inline std::string label_keeper::find_unreported_peer(const ring_view& view,
                                                      const std::string& self,
                                                      const held_ranges& ranges,
                                                      steady_time now) const {
    for (const placement::node& n : view.now().nodes())
        if (n.name != self && !has_just_reported(n.name, now) && !ranges.is_lost(n.name))
            return n.name;
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
