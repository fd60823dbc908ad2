// SPDX-License-Identifier: BSL-1.0
#pragma once

// How entries get from the leader of `basic_leader_follower` (replication/basic_leader_follower.hpp) to its followers, and when they
// are acknowledged. replication/leader_follower.hpp includes it.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/count_leading.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

// --- details: a leader -----------------------------------------------------------------------------

template <class Lazy>
auto basic_leader_follower<Lazy>::append(std::span<const std::byte> command, steady_time now,
                                         output& out) -> result<std::uint64_t> {
    const auto refuse_it = [this](error e) {
        ++refused_appends_;
        return no(e);
    };
    if (!is_leader_ || stop_began_.has_value()) return refuse_it(error::not_leader);
    if (command.size() > options_.max_command_bytes) return refuse_it(error::too_large);
    const std::uint64_t before = log_.last();
    note_length(out);  // The log may be full since the restart, or in spite of a snapshot.
    if (log_.memory(commit_, before) >= options_.max_waiting_bytes ||
        log_.memory(log_.base(), before) >= options_.max_log_bytes || before == max_log_number)
        return refuse_it(error::busy);
    log_.add(command);
    if (!is_founding_) write_entries(before, out);
    for (follower& f : followers_) send_entries(f, now, out);
    if (options_.acknowledges_at_once) advance(out);
    note_length(out);
    return before + 1;
}

template <class Lazy>
void basic_leader_follower<Lazy>::note_length(output& out) {
    if (is_length_told_) return;
    // On disk each entry may have a record of its own, which outweighs a small command.
    constexpr std::uint64_t record_overhead = 64;
    constexpr std::size_t least_bytes = std::size_t{16} << 20;
    const std::uint64_t first = std::clamp(saved_, log_.base(), log_.last());
    const std::uint64_t last = std::clamp(applied_, first, log_.last());
    const std::uint64_t freed = log_.memory(first, last) + (last - first) * record_overhead;
    if (freed < std::max(least_bytes, saved_bytes_) &&
        log_.memory(log_.base(), log_.last()) < options_.max_log_bytes / 2)
        return;
    is_length_told_ = true;
    tell({.what = kind::snapshot_due}, out);
}

// Entries of one output go in one message.
template <class Lazy>
auto basic_leader_follower<Lazy>::open_message(const follower& f, std::size_t more,
                                               output& out) const -> message* {
    std::size_t left = followers_.size();
    for (auto m = out.messages.rbegin(); m != out.messages.rend() && left > 0; ++m, --left) {
        message& sent = m->message;
        if (m->to != f.name || sent.kind != shipping_kind::append || sent.entries.empty()) continue;
        const epoch_log& e = sent.entries;
        const bool fits = e.memory(e.base(), e.last()) + more <= options_.max_message_bytes;
        return fits && e.last() + 1 == f.next && sent.epoch == epoch_ ? &sent : nullptr;
    }
    return nullptr;
}

template <class Lazy>
void basic_leader_follower<Lazy>::send_entries(follower& f, steady_time now, output& out) {
    if (f.lacks_members || is_founding_) return;
    while (f.next <= log_.last() && !f.is_full && !(f.is_probed && f.is_asked)) {
        const std::uint64_t before = f.next - 1;
        if (before < log_.base()) return want_state(f, log_.base(), now, out);
        if (!f.is_probed &&
            log_.memory(std::max(f.matched, log_.base()), before) >= options_.max_in_flight_bytes)
            return;
        std::uint64_t until = f.next;
        while (until < log_.last() && log_.memory(before, until + 1) <= options_.max_message_bytes)
            ++until;
        if (f.is_probed || before == f.matched) f.progress_at = now;
        if (message* const open =
                f.is_probed ? nullptr : open_message(f, log_.memory(before, until), out)) {
            open->entries.add(log_, before, until);
        } else {
            message& m = send(f.name, shipping_kind::append, out);
            out.messages.back().via = channel::stream;
            m.index = commit_;
            m.entries = log_.part(before, until);
        }
        if (f.is_probed)
            f.is_asked = true;
        else
            f.next = until + 1;
    }
}

template <class Lazy>
void basic_leader_follower<Lazy>::send_heartbeat(follower& f, output& out) {
    f.is_asked = f.is_probed;
    const std::uint64_t before = f.is_probed ? f.next - 1 : f.matched;
    message& m = send(f.name, shipping_kind::append, out);
    m.index = commit_;
    m.entries = log_.part(before, before);
    // Every heartbeat repeats them, since the follower may have been upgraded or restored since it responded.
    if (members_.epoch == epoch_) m.members = members_;
}

template <class Lazy>
auto basic_leader_follower<Lazy>::take_taken(follower& f, const message& m, steady_time now,
                                             output& out) -> result<void> {
    if (m.index > (is_founding_ ? 0 : log_.last())) return refuse(error::contradiction);
    // Any other response may come from a second node whose lost disk is not noticed yet.
    if (is_founding_ || m.index >= begin_)
        f.answered = m.tag != 0 ? std::max(f.answered, m.sequence) : sequence_;
    resolve_doubts();
    found_cluster(now, out);
    if (m.index > f.matched) {
        f.matched = m.index;
        f.matched_at = sequence_;
        f.progress_at = now;
    }
    if (f.is_probed) f.next = f.matched + 1;
    f.next = std::max(f.next, f.matched + 1);
    f.is_probed = f.is_asked = false;
    // The follower's own snapshot may hold all that is committed, and its log begins after that.
    if (m.wants_state) {
        want_state(f, f.wants_state ? begin_ : std::max(begin_, commit_), now, out);
    } else if (f.wants_state && f.matched >= std::max(f.state_from, log_.base())) {
        // A response for an earlier entry is one to a heartbeat, and must not end the transfer.
        f.wants_state = false;
    }
    if (m.index == f.matched) count_in(f, out);
    advance(out);
    send_entries(f, now, out);
    return {};
}

template <class Lazy>
auto basic_leader_follower<Lazy>::take_refused(follower& f, const message& m, steady_time now,
                                               output& out) -> result<void> {
    // A late answer, to what was sent before the present question.
    if (f.is_probed ? m.asked + 1 != f.next : m.asked < f.matched) return {};
    const std::uint64_t equal = log_.last_within(std::min(m.index, log_.last()), m.log_epoch);
    if (equal < f.matched) {
        // A refusal that was overtaken by an acknowledgement proves nothing.
        if (m.tag != 0 && m.sequence <= f.matched_at) return {};
        take_reverted(f, out);
    } else if (m.index == 0 && begin_ > 1 && f.counts && !f.is_admitted) {
        // A member without a log has lost it before this epoch, or never had one.
        take_reverted(f, out);
    }
    const bool was_asked = f.is_probed && f.next == equal + 1;
    f.is_probed = true;
    f.next = std::max(equal, log_.base()) + 1;
    if (equal < m.least) {
        // Its state holds entries that this log does not have. One from this epoch is told from those that it has had.
        want_state(f, begin_, now, out);
    } else if (equal < log_.base()) {
        want_state(f, log_.base(), now, out);
    } else if (!was_asked) {
        f.is_asked = f.wants_state = false;
        if (f.next > log_.last())
            send_heartbeat(f, out);
        else
            send_entries(f, now, out);
    }
    return {};
}

// Who was admitted counts as soon as it has all that was acknowledged, in this epoch and before.
template <class Lazy>
void basic_leader_follower<Lazy>::count_in(follower& f, output& out) {
    if (!f.is_admitted || f.matched < std::max(commit_, begin_) || !are_members_known(f)) return;
    f.is_admitted = false;
    f.counts = true;
    tell({.what = kind::in_sync, .node = f.name}, out);
}

// The last entry that is where the mode wants it.
template <class Lazy>
std::uint64_t basic_leader_follower<Lazy>::safe_until() {
    const std::uint64_t own = options_.acknowledges_at_once ? log_.last() : durable_;
    if (options_.mode == shipping_mode::asynchronous) return own;
    reached_.clear();
    for (const follower& f : followers_) {
        if (!f.counts) continue;
        const std::size_t ahead = coterie::detail::count_leading(
            reached_, [&f](std::uint64_t x) { return x >= f.matched; });
        reached_.insert(reached_.begin() + static_cast<std::ptrdiff_t>(ahead), f.matched);
    }
    const bool is_synchronous = options_.mode == shipping_mode::synchronous;
    const std::size_t needed = is_synchronous ? reached_.size() : options_.acknowledging_followers;
    if (needed > reached_.size()) return 0;
    return needed == 0 ? own : std::min(own, reached_[needed - 1]);
}

template <class Lazy>
void basic_leader_follower<Lazy>::advance(output& out) {
    if (!is_leader_) return;
    const std::uint64_t safe = safe_until();
    if (safe <= commit_) return;
    // An entry of an earlier epoch may be on many disks and still lose against one of a later epoch. It is safe when one of this
    // epoch is, which stands after it.
    if (safe < begin_) return;
    const std::uint64_t first = std::max(commit_, begin_) + 1;
    commit(safe, out);
    if (first <= safe) tell({.what = kind::acknowledged, .first = first, .index = safe}, out);
}

// --- details: a follower ---------------------------------------------------------------------------

template <class Lazy>
auto basic_leader_follower<Lazy>::take_append(const std::string& from, const message& m,
                                              output& out) -> result<void> {
    leader_commit_ = m.index;
    const epoch_log& sent = m.entries;
    std::uint64_t equal = log_.common_with(sent);
    if (equal < sent.base()) {
        refuse_entries(from, m, out);
        return {};
    }
    // Where the log is full, the leader sends again what is left out here.
    if (equal < sent.last() && has_room()) {
        if (equal < saved_) {
            refuse_entries(from, m, out);
            return {};
        }
        if (equal < log_.last()) discard_after(equal, out);
        if (equal < sent.last()) {
            log_.add(sent, equal, sent.last());
            write_entries(equal, out);
        }
        equal = sent.last();
    }
    // The first entry of the epoch may have come in version 1.
    if (log_.set_tag(m.epoch, m.tag)) write_entries(log_.last(), out);
    // An entry of this epoch is the leader's, and so is all before it.
    if (position().epoch == m.epoch) equal = log_.last();
    if (equal == log_.last()) may_have_only_copy_ = false;
    commit(std::min(m.index, equal), out);
    if (!sent.empty()) note_length(out);
    answer(from, equal, out);
    return {};
}

// A snapshot frees only committed entries. After a restart nothing is committed until the new leader's first entry has
// arrived, so a follower that refused all entries above its limit would wait for ever. So would one that has lost its
// state: it can take no snapshot, and the leader sends no state until that first entry is committed.
template <class Lazy>
bool basic_leader_follower<Lazy>::has_room() const noexcept {
    const std::size_t memory = log_.memory(log_.base(), log_.last());
    if (commit_ > saved_ && !is_state_lost_) return memory < options_.max_log_bytes;
    return memory / 2 < std::max(options_.max_log_bytes, leader_follower_options().max_log_bytes);
}

template <class Lazy>
void basic_leader_follower<Lazy>::answer(const std::string& to, std::uint64_t index, output& out) {
    message& m = send(to, shipping_kind::taken, out, last_token_);
    m.index = index;
    m.wants_state = is_state_lost_ && (!arriving_.is_ready || arriving_.is_own);
}

// Tells the leader where the logs could be equal, so that each question skips an epoch.
template <class Lazy>
void basic_leader_follower<Lazy>::refuse_entries(const std::string& from, const message& m,
                                                 output& out) {
    const std::uint64_t before = m.entries.base();
    const std::uint64_t equal = log_.common_with(m.entries);
    message& answer = send(from, shipping_kind::refused, out, last_token_);
    answer.asked = before;
    answer.index = equal >= before ? equal
                                   : log_.last_within(std::min(before, log_.last()),
                                                      m.entries.epoch_at(before));
    answer.log_epoch = log_.epoch_at(answer.index);
    answer.least = saved_;
}

template <class Lazy>
void basic_leader_follower<Lazy>::discard_after(std::uint64_t index, output& out) {
    discarded_ += log_.last() - index;
    tell({.what = kind::discarded, .first = index + 1, .index = log_.last()}, out);
    log_.truncate(index);
    commit_ = std::min(commit_, index);
    recovered_commit_ = std::min(recovered_commit_, index);
    if (applied_ <= index) return;
    applied_ = index;
    is_state_lost_ = true;
    tell({.what = kind::state_lost, .index = index}, out);
}

template <class Lazy>
void basic_leader_follower<Lazy>::commit(std::uint64_t index, output& out) {
    if (index <= commit_) return;
    commit_ = index;
    tell({.what = kind::committed, .index = index}, out);
}

template <class Lazy>
template <std::invocable<std::uint64_t, std::span<const std::byte>> F>
void basic_leader_follower<Lazy>::apply(F&& f) {
    if (is_state_lost_ || arriving_.is_own) return;
    while (applied_ < commit_) {
        ++applied_;
        if (!log_.begins_epoch(applied_))
            integrity_.guard([&] { f(applied_, log_.command(applied_)); });
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
