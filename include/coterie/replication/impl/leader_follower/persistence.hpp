// SPDX-License-Identifier: BSL-1.0
#pragma once

// The records that `basic_leader_follower` writes to its disk, and how it recovers from them.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/replication/basic_leader_follower.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

// An asynchronous leader commits entries that its successor may lack, so such an index guards nothing.
template <class Lazy>
bool basic_leader_follower<Lazy>::has_commit_to_store() const noexcept {
    return options_.mode != shipping_mode::asynchronous && known_commit() > stored_commit_;
}

// The last entries have no next record to carry their commit index. It is written once, so that a busy follower can stop.
template <class Lazy>
void basic_leader_follower<Lazy>::store_commit_at_stop(output& out) {
    if (!has_commit_to_store() || std::exchange(has_stored_at_stop_, true)) return;
    write_entries(log_.last(), out);
}

// Writes the epoch, the entries after one, and a new commit index, which thus needs no sync of its own.
template <class Lazy>
void basic_leader_follower<Lazy>::write_entries(std::uint64_t after, output& out) {
    if (is_founding_) {
        out.records.push_back({.token = ++last_token_, .record = {.epoch = epoch_, .entries = {}}});
        return;
    }
    const bool is_covered = installed_token_ > durable_token_ && out.snapshot.has_value() &&
                            out.snapshot->covers == last_token_;
    const auto takes_more = [&](const record& r) {
        const epoch_log& e = r.entries;
        if (r.epoch != epoch_ || e.last() != after ||
            e.tag_of(e.epoch_at(after)) != log_.tag_of(e.epoch_at(after)))
            return false;
        const std::size_t memory = e.memory(e.base(), after) + log_.memory(after, log_.last());
        return !host_.has_value() || memory + header_bytes <= host_->max_record / 2;
    };
    const bool is_open = !out.snapshot.has_value() && !out.records.empty() &&
                         out.records.back().token == last_token_ &&
                         takes_more(out.records.back().record);
    if (is_covered) {
        // A record would come before the state that it follows.
        out.snapshot->snapshot.epoch = epoch_;
        out.snapshot->snapshot.log = log_;
    } else if (is_open) {
        out.records.back().record.entries.add(log_, after, log_.last());
    } else {
        out.records.push_back(
            {.token = ++last_token_,
             .record = {.epoch = epoch_, .entries = log_.part(after, log_.last())}});
    }
    if (!is_covered && has_commit_to_store())
        out.records.back().record.committed = stored_commit_ = known_commit();
    if (!is_leader_) return;
    // Where too many writes are under way, an entry counts a little later.
    if (writes_.size() == most_writes || (!writes_.empty() && writes_.back().token == last_token_))
        writes_.back() = {last_token_, log_.last()};
    else
        writes_.push_back({last_token_, log_.last()});
}

template <class Lazy>
void basic_leader_follower<Lazy>::restore(persist_token token, const snapshot& s) {
    last_token_ = durable_token_ = token;
    epoch_ = s.epoch;
    log_ = s.log;
    members_ = s.members;
    saved_ = applied_ = commit_ = stored_commit_ = s.index;
    saved_bytes_ = s.state.size();
    arriving_ = {.number = 1, .starts = {}, .bytes = s.state, .is_ready = true, .is_own = true};
}

template <class Lazy>
void basic_leader_follower<Lazy>::replay(persist_token token, const record& r) {
    last_token_ = durable_token_ = token;
    epoch_ = r.epoch;
    if (!r.members.names.empty()) members_ = r.members;
    if (!r.entries.empty()) {
        // A run in asynchronous mode may have replaced entries that an earlier run had committed.
        recovered_commit_ = std::min(recovered_commit_, r.entries.base());
        log_.truncate(r.entries.base());
        log_.add(r.entries, r.entries.base(), r.entries.last());
    }
    log_.set_tag(r.epoch, r.entries.tag_of(r.epoch));
    recovered_commit_ = std::max(recovered_commit_, std::min(r.committed, log_.last()));
    stored_commit_ = known_commit();
}

template <class Lazy>
void basic_leader_follower<Lazy>::persisted(persist_token token, steady_time /*now*/, output& out) {
    durable_token_ = std::max(durable_token_, token);
    std::size_t done = 0;
    while (done < writes_.size() && writes_[done].token <= token) durable_ = writes_[done++].last;
    writes_.erase(writes_.begin(), writes_.begin() + static_cast<std::ptrdiff_t>(done));
    if (done > 0) advance(out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
