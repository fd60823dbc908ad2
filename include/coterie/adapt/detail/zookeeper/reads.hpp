// SPDX-License-Identifier: BSL-1.0
#pragma once

// Answers `list` and `poll` from ZooKeeper. For adapt/detail/zookeeper/client.hpp.

#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/zookeeper/key.hpp>
#include <coterie/adapt/detail/zookeeper/task.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A task that takes its keys from the view.
class zookeeper_look : public zookeeper_task {
public:
    using zookeeper_task::zookeeper_task;

protected:
    /// Returns the keys of the request, or nothing while the view reads them.
    std::optional<reply> look();

    std::uint64_t ready_at_ = 0;      // When the view has so many responses, it is worth a look.
    std::vector<std::string> bases_;  // The keys are at these paths or below them.
    bool is_place_gone_ = false;
};

/// Lists keys.
class zookeeper_list final : public zookeeper_look {
public:
    using zookeeper_look::zookeeper_look;

private:
    void advance() override;
    void respond(reply found) {
        found.revision = std::max(found.revision, c_.session.revision());
        finish(std::move(found));
    }

    std::optional<zookeeper_key> one_;
    bool is_synced_ = false;
    std::uint64_t failed_ = 0;  // the view's failures when it was synced
};

/// Waits for a change. ZooKeeper keeps no history, so the response has all keys.
class zookeeper_poll final : public zookeeper_look {
public:
    using zookeeper_look::zookeeper_look;

    void wake(const std::string& path) override {
        for (const std::string& base : bases_) sleeps_ = sleeps_ && !path.starts_with(base);
    }
    void expire() override {
        if (std::exchange(is_over_, true)) return zookeeper_task::expire();
        until_ = saturating_add(c_.now, c_.options.patience);
        sleeps_ = false;
        // No watch fires when the right to read is withdrawn, so these nodes are read again.
        for (const std::string& base : bases_)
            c_.view->forget({.type = ZOO_CHANGED_EVENT, .path = base});
    }

private:
    void advance() override;

    std::optional<std::vector<std::uint64_t>> revisions_;  // of the keys, when it began to wait
    std::uint64_t trims_ = 0;                              // of the view, when it began to wait
    bool sleeps_ = false;
    bool is_over_ = false;  // It responds though nothing has changed.
    bool is_confirmed_ = false;
};

// --- details ---------------------------------------------------------------------------------------

inline auto zookeeper_look::look() -> std::optional<reply> {
    if (c_.view->answered() < ready_at_) return std::nullopt;
    const auto& [key, is_prefix] = asked_.keys;
    std::optional<reply> found;
    const bool is_place = !is_prefix && coordination::is_place(key);
    // A place of another client may have been put again, with another number. A waiter does not mind that.
    const bool is_known =
        is_place && c_.known.contains(key) && (asked_.what == request::poll || c_.is_own(key));
    if (is_prefix || (is_place && !is_known)) {
        bases_ = c_.view->folders_of(key);
        found = c_.view->look_below(key);
        if (found && is_place)
            std::erase_if(found->keys, [this](const auto& k) { return k.key != asked_.keys.key; });
    } else {
        const zookeeper_key at = is_known ? c_.known.at(key) : nodes_of(key);
        bases_ = at.twins;
        bases_.push_back(at.escaped.path);
        if (at.natural) bases_.push_back(at.natural->path);
        found = c_.view->look_at(key, at);
        is_place_gone_ = is_known && found && found->keys.empty();
        if (is_place_gone_ && !c_.is_own(key)) c_.known.erase(key);
    }
    if (!found) ready_at_ = c_.view->asked();
    return found;
}

/// One key is read without a watch, unless it is not there: the view tells since when.
inline void zookeeper_list::advance() {
    const auto& [key, is_prefix] = asked_.keys;
    if (!one_ && !is_prefix && !coordination::is_place(key)) {
        is_synced_ = true;
        failed_ = c_.view->failed();
        sync();
        return read(one_.emplace(nodes_of(key)));
    }
    if (const zookeeper_node* n = one_ ? one_->holder() : nullptr)
        return respond(
            {.revision = static_cast<std::uint64_t>(n->stat.mzxid), .keys = {n->as_key(key)}});
    if (c_.view->answered() < ready_at_) return;
    if (std::exchange(failed_, c_.view->failed()) != c_.view->failed()) is_synced_ = false;
    const bool was_synced = std::exchange(is_synced_, true);
    if (!was_synced) c_.view->sync();
    std::optional<reply> found = look();
    if (!was_synced) ready_at_ = c_.view->asked();
    if (!found || (!was_synced && found->error == store_errc::none)) return;
    respond(*std::move(found));
    c_.view->trim();
}

inline void zookeeper_poll::advance() {
    if (is_confirmed_) {
        finish({.revision = asked_.revision});
        return c_.view->trim();
    }
    if (sleeps_ && trims_ == c_.view->trims()) return;
    std::optional<reply> found = look();
    if (!found) return;
    // A folder that came or went is no update. Each change of a key gives it a revision that no key had.
    std::vector<std::uint64_t> revisions;
    revisions.reserve(found->keys.size());
    for (const coordination::key_value& k : found->keys) revisions.push_back(k.modified);
    std::ranges::sort(revisions);
    if (revisions_ == revisions) asked_.revision = std::max(asked_.revision, found->revision);
    const bool has_changed =
        found->revision > asked_.revision || (revisions_ && revisions_ != revisions);
    if (found->error != store_errc::none || has_changed || is_place_gone_) {
        found->revision = std::max(found->revision, asked_.revision);
        found->is_whole = true;
        return finish(*std::move(found));
    }
    revisions_ = std::move(revisions);
    trims_ = c_.view->trims();
    sleeps_ = true;
    // Only a server that is there can say that nothing has changed.
    is_confirmed_ = is_over_;
    if (is_over_) sync();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
