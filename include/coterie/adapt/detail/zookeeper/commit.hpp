// SPDX-License-Identifier: BSL-1.0
#pragma once

// Answers `commit` from ZooKeeper: reads the nodes, checks the conditions, and sends the multi of
// adapt/detail/zookeeper/transaction.hpp. If a node has changed meanwhile, it begins again. For adapt/detail/zookeeper/client.hpp.

#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/zookeeper/key.hpp>
#include <coterie/adapt/detail/zookeeper/session.hpp>
#include <coterie/adapt/detail/zookeeper/task.hpp>
#include <coterie/adapt/detail/zookeeper/transaction.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Carries out one transaction.
class zookeeper_commit final : public zookeeper_task {
public:
    using zookeeper_task::zookeeper_task;

    void expire() override {
        if (!is_sent_) return zookeeper_task::expire();
        until_ = steady_time::max();  // The session gives up a server that does not respond.
    }
    void fail(reply why) override {
        if (is_sent_) why.error = store_errc::no_answer;
        finish(std::move(why));
    }

private:
    void advance() override;
    void find_nodes();
    bool check_conditions();
    void find_folders();
    void find_folders_of(const std::string& path, bool stays);
    void send(const zookeeper_plan& plan);
    void rejected(const zookeeper_plan& plan, const answer& a);
    void committed(const zookeeper_plan& plan, answer&& a);
    void conclude(const zookeeper_plan& plan, std::int64_t zxid,
                  const std::vector<std::string>& paths);

    zookeeper_keys keys_;
    std::set<std::string> asked_folders_;
    std::set<std::string> missing_folders_;
    std::optional<zookeeper_plan> plan_;
    reply folder_error_;
    int rounds_ = 0;
    bool must_read_ = false;  // What was assumed is wrong.
    bool adds_keepers_ = true;
    bool is_sent_ = false;
};

// --- details ---------------------------------------------------------------------------------------

inline void zookeeper_commit::advance() {
    if (!plan_) {
        find_nodes();
        if (waits() || !check_conditions()) return;
        find_folders();
        if (waits()) return;
    }
    const zookeeper_plan& plan =
        plan_ ? *plan_
              : plan_.emplace(
                    asked_.changes, keys_,
                    zookeeper_plan::setting{c_.session.id(), c_.options.natural_names,
                                            c_.options.locks, adds_keepers_, missing_folders_});
    if (!plan.named_twice().empty())
        return finish(
            {.error = store_errc::invalid,
             .reason = "two keys of the transaction name the node " + plan.named_twice()});
    if (plan.changes().empty()) return finish({.revision = c_.session.revision()});
    if (fits(plan.size(server().chroot().size()))) send(plan);
}

/// Another client may have removed a node and created it again with the same version. So only own keys are taken from
/// memory. A node may be assumed absent, since the multi checks that.
inline void zookeeper_commit::find_nodes() {
    const auto need = [this](const std::string& key, bool is_expected_absent, bool is_put) {
        if (keys_.contains(key)) return;
        const bool is_own = !must_read_ && c_.is_own(key);
        if (const auto at = c_.known.find(key); is_own && at != c_.known.end()) {
            keys_.insert(*at);
            return;
        }
        zookeeper_key& k = keys_.emplace(key, nodes_of(key)).first->second;
        if (k.is_place() ? is_own && is_put : !must_read_ && is_expected_absent && !k.natural)
            return;
        if (!waits()) sync();
        read(k);
    };
    for (const auto& c : asked_.changes.when) need(c.key, c.modified == 0, false);
    for (const auto& c : asked_.changes.then) need(c.key, false, c.value.has_value());
}

/// A refusal has the values of all conditions, so those that were assumed are read for it.
inline bool zookeeper_commit::check_conditions() {
    const auto& when = asked_.changes.when;
    const auto holds = [this](const auto& c) { return keys_.at(c.key).revision() == c.modified; };
    if (std::ranges::all_of(when, holds)) return true;
    must_read_ = true;
    if (std::erase_if(keys_, [](const auto& k) { return !k.second.is_read; }) != 0) {
        find_nodes();
        return false;
    }
    reply refusal{.error = store_errc::refused, .revision = c_.session.revision()};
    for (const auto& c : when) {
        const zookeeper_node* const n = keys_.at(c.key).holder();
        refusal.keys.push_back(n != nullptr ? n->as_key(c.key) : coordination::key_value{c.key});
    }
    finish(std::move(refusal));
    return false;
}

inline void zookeeper_commit::find_folders() {
    std::map<std::string, bool> puts;  // whether the key stays
    for (const auto& c : asked_.changes.then)
        if (c.value) puts[c.key] = c.lease == 0;
    for (const auto& [key, k] : keys_) {
        const bool is_put = puts.contains(key);
        if (k.is_place() ? !is_put : k.holder() != nullptr) continue;
        const bool stays = is_put && puts[key];
        find_folders_of(k.escaped.path, stays);
        if (k.natural) find_folders_of(k.natural->path, true);
        if (k.is_place() && c_.options.locks != zookeeper_locks::own)
            find_folders_of(k.twin_prefix, stays);
    }
}

/// A folder that was given data may be a container, for example with a key of 0.1.1. A child that does not stay would
/// make the server remove it, so it gets a keeper first.
inline void zookeeper_commit::find_folders_of(const std::string& path, bool stays) {
    for (std::string folder = zookeeper_folder(path); folder != "/";
         folder = zookeeper_folder(folder)) {
        if (c_.folders.contains(folder) || !asked_folders_.insert(folder).second) continue;
        server().exists(folder, false, then([this, folder, stays](const answer& a) {
                            if (a.code == ZNONODE) missing_folders_.insert(folder);
                            if (a.code != ZOK) return;
                            const bool is_key =
                                a.stat.dataLength != 0 && a.stat.mzxid != a.stat.czxid;
                            if (is_key && stays) return;
                            if (is_key)
                                server().make_folder(zookeeper_child(folder, zookeeper_keeper),
                                                     ZOO_PERSISTENT, [](const answer&) {});
                            if (c_.folders.size() >= c_.options.max_keys) c_.folders.clear();
                            c_.folders.insert(folder);
                        }));
    }
}

/// libzookeeper cannot read the response to a multi that creates a container. So the folders go ahead of it.
inline void zookeeper_commit::send(const zookeeper_plan& plan) {
    for (const auto& [path, mode] : plan.folders())
        server().make_folder(path, mode, then([this, folder = path](const answer& a) {
                                 if (a.code != ZOK && a.code != ZNODEEXISTS && a.code != ZNONODE)
                                     folder_error_ =
                                         zookeeper_session::failure(a.code, false, folder);
                             }));
    is_sent_ = true;
    server().commit(plan.changes(), then([this, &plan](answer&& a) {
                        if (a.code == ZOK) return committed(plan, std::move(a));
                        rejected(plan, a);
                    }));
}

inline void zookeeper_commit::rejected(const zookeeper_plan& plan, const answer& a) {
    constexpr int max_rounds = 30;
    if (a.failed_part >= plan.changes().size())
        return finish(zookeeper_session::failure(a.code, true));
    const zookeeper_change& part = plan.changes()[a.failed_part];
    if (a.code == ZNONODE && folder_error_.error != store_errc::none)
        return finish(std::move(folder_error_));
    // The right to write a key must be enough to write it.
    const bool is_keeper_denied = a.code == ZNOAUTH && part.what == part.create &&
                                  part.path.ends_with(zookeeper_keeper) &&
                                  std::exchange(adds_keepers_, false);
    // The server checks the right to create a node first, so a node that was assumed absent may exist all the same.
    const bool is_old = a.code == ZNONODE || a.code == ZNODEEXISTS || a.code == ZBADVERSION ||
                        ((a.code == ZNOTEMPTY || a.code == ZNOAUTH) && rounds_ == 0);
    if (!(is_old || is_keeper_denied) || ++rounds_ > max_rounds) {
        reply refusal = zookeeper_session::failure(a.code, !is_old, part.path);
        if (a.code == ZNOTEMPTY)
            refusal.reason += "; a key with a lease can have no nodes below it";
        if (a.code == ZNOAUTH && (part.what == part.create || part.what == part.remove))
            refusal.reason += " of " + zookeeper_folder(part.path);
        return finish(std::move(refusal));
    }
    if (a.code == ZNONODE) c_.folders.clear();
    for (const auto& [key, k] : std::exchange(keys_, {}))
        if (!k.is_place()) c_.known.erase(key);
    asked_folders_.clear();
    missing_folders_.clear();
    folder_error_ = {};
    must_read_ = true;
    is_sent_ = false;
    plan_.reset();
}

/// Only a node that was set tells the revision. Without one, a place that was created does, or a folder that has changed.
inline void zookeeper_commit::committed(const zookeeper_plan& plan, answer&& a) {
    if (a.stat.mzxid != 0) return conclude(plan, a.stat.mzxid, a.names);
    const zookeeper_keys made = plan.outcome(0, a.names);
    const bool is_new = !made.empty();
    const std::string path =
        is_new ? made.begin()->second.escaped.path : zookeeper_folder(plan.changes().back().path);
    server().exists(
        path, false, then([this, &plan, is_new, paths = std::move(a.names)](const answer& found) {
            if (is_new && found.code != ZOK)
                return finish({.error = store_errc::no_answer,
                               .reason = "the queue node was removed as soon as it was created"});
            const auto seen = static_cast<std::int64_t>(c_.session.revision());
            conclude(plan, is_new ? found.stat.czxid : std::max(found.stat.pzxid, seen), paths);
        }));
}

inline void zookeeper_commit::conclude(const zookeeper_plan& plan, std::int64_t zxid,
                                       const std::vector<std::string>& paths) {
    const auto revision = static_cast<std::uint64_t>(zxid);
    for (const auto& c : asked_.changes.then) c_.known.erase(c.key);
    for (auto& [key, k] : plan.outcome(revision, paths))
        if (c_.is_own(key) && k.holder() != nullptr && k.holder()->owner() != 0)
            c_.remember(key, std::move(k));
    finish({.revision = revision});
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
