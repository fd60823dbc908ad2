// SPDX-License-Identifier: BSL-1.0
#pragma once

// The records that `basic_raft` writes to its disk, and how it recovers from them.

#include <algorithm>
#include <cstdint>
#include <string>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// Where the disk is far behind, the last writes are known to be durable together.
template <replicable C, class E>
void basic_raft<C, E>::add_write() {
    if (writes_.size() == most_writes) writes_.pop_back();
    writes_.push_back({last_token_, last_index()});
}

// What is asked for on one output becomes one record.
template <replicable C, class E>
auto basic_raft<C, E>::begin_record(output& out) -> record& {
    if (writes_.empty() || out.records.empty() || out.records.back().token != last_token_) {
        auto& request = out.records.add();
        request.token = ++last_token_;
        request.record.disk = request.record.cluster_id = 0;
        request.record.promise = {};
        request.record.entries.begin_at(1);
        add_write();
    }
    record& r = out.records.back().record;
    r.term = term_;
    r.vote = vote_;
    r.commit = commit_;
    return r;
}

template <replicable C, class E>
void basic_raft<C, E>::save_ballot(output& out) {
    (void)begin_record(out);
    ballot_token_ = last_token_;
    positions_.add(last_token_, 0);
}

template <replicable C, class E>
void basic_raft<C, E>::save_entries(std::uint64_t begin, output& out) {
    const std::uint64_t last = last_index();
    entry_run<C>& saved = begin_record(out).entries;
    if (begin < saved.first())
        saved.begin_at(begin);
    else if (!saved.empty())
        saved.truncate(begin);
    saved.append(log_, begin, last + 1);
    writes_.back().last = last;
    positions_.add(last_token_, last);
}

// Writes that are under way make durable what was there before, and not what takes its place.
template <replicable C, class E>
void basic_raft<C, E>::cut(std::uint64_t next) noexcept {
    if (next >= log_.next()) return;
    COTERIE_ASSERT(role_ == raft_role::follower && next > commit_);
    waiting_bytes_ -= std::min(waiting_bytes_, detail::bytes_between(log_, next, log_.next()));
    log_.truncate(next);
    durable_ = std::min(durable_, next - 1);
    for (write& w : writes_) w.last = std::min(w.last, next - 1);
}

template <replicable C, class E>
void basic_raft<C, E>::persisted(persist_token token, steady_time now, output& out) {
    durable_token_ = std::max(durable_token_, token);
    auto done = writes_.begin();
    for (; done != writes_.end() && done->token <= token; ++done) durable_ = done->last;
    if (done == writes_.end())
        writes_.clear();
    else
        writes_.erase(writes_.begin(), done);
    if (self_ == nobody) return;
    if (role_ == raft_role::candidate && ballot_token_ <= durable_token_ &&
        !granted_.contains(static_cast<unsigned>(self_)))
        return count_vote(self_, true, now, out);
    if (role_ != raft_role::leader || durable_ <= acknowledged_[self_]) return;
    acknowledge(self_, durable_);
    peers_[self_].stored_at = now;
    if (try_commit(now, out)) send_appends(now, out);
}

template <replicable C, class E>
void basic_raft<C, E>::replay(persist_token token, const record& r) {
    last_token_ = durable_token_ = token;
    if (r.disk != 0) disk_ = r.disk;
    if (r.cluster_id != 0) {
        cluster_id_ = r.cluster_id;
        stored_promise_ = r.promise;
    }
    // A snapshot may be newer than the records after it.
    if (r.term > term_ || (r.term == term_ && !r.vote.empty())) {
        term_ = r.term;
        vote_ = r.vote;
    }
    const std::uint64_t begin = std::max(r.entries.first(), log_.first());
    // What the entries have taken the place of is gone, also where the snapshot has all of them.
    if (!r.entries.empty()) log_.truncate(begin);
    // So may its last entry be, where others have taken the place of those in the record.
    if (begin < r.entries.next() && begin <= log_.next() &&
        r.entries.term_at(begin) >= term_of(begin - 1)) {
        log_.append(r.entries, begin, r.entries.next());
        positions_.add(token, last_index());
    } else {
        positions_.add(token, 0);
    }
    commit_ = std::max(commit_, std::min(r.commit, last_index()));
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL void detail::raft_state::restore(persist_token token, const raft_snapshot& s) {
    last_token_ = durable_token_ = token;
    disk_ = s.disk;
    cluster_id_ = s.cluster_id;
    stored_promise_ = s.promise;
    term_ = s.term;
    vote_ = s.vote;
    base_term_ = s.log_term;
    commit_ = applied_ = s.index;
    set_members(s.members);
    arriving_ = {.index = s.index,
                 .log_term = s.log_term,
                 .bytes = s.state,
                 .members = {},
                 .is_installed = true};
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
