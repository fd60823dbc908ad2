// SPDX-License-Identifier: BSL-1.0
#pragma once

// Answers `preceding` from ZooKeeper: finds the place that a waiter for a lock must watch. It may be one of Curator or
// kazoo. For adapt/detail/zookeeper/client.hpp.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <coterie/adapt/detail/zookeeper/key.hpp>
#include <coterie/adapt/detail/zookeeper/names.hpp>
#include <coterie/adapt/detail/zookeeper/task.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/coordination/lock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Lists the queue without a watch, since each change there would wake all waiters. Then it watches the one place.
class zookeeper_preceding final : public zookeeper_task {
public:
    using zookeeper_task::zookeeper_task;

private:
    /// A place that may precede the own one.
    struct candidate {
        std::string key;
        zookeeper_key nodes;
        bool may_be_later = false;
    };

    void advance() override;
    void choose_last(const std::string& folder, const answer& a);
    void choose_foreign(const std::string& folder, const answer& a);
    void choose(const std::string& folder, const std::string& name, bool may_be_later);

    std::optional<candidate> chosen_;
    std::set<std::string> skipped_;  // names of nodes that are gone or are no keys
    std::uint64_t revision_ = 0;     // of the last change of the queue
    std::uint64_t ready_at_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

inline void zookeeper_preceding::advance() {
    if (chosen_) {
        if (c_.view->answered() < ready_at_) return;
        std::optional<reply> found = c_.view->look_at(chosen_->key, chosen_->nodes);
        ready_at_ = c_.view->asked();
        if (!found) return;
        if (found->error != store_errc::none) return finish(*std::move(found));
        if (!found->keys.empty()) {
            if (chosen_->may_be_later && found->keys.front().created > asked_.revision)
                return finish({.revision = revision_});
            if (coordination::is_place(chosen_->key) && !c_.is_own(chosen_->key))
                c_.remember(chosen_->key, std::move(chosen_->nodes));
            return finish(*std::move(found));
        }
        skipped_.insert(chosen_->nodes.escaped.path);
        chosen_.reset();
    }
    const std::string folder = zookeeper_folder(zookeeper_path(asked_.keys.key));
    server().children(folder, false,
                      then([this, folder](const answer& a) { choose_last(folder, a); }));
}

inline void zookeeper_preceding::choose_last(const std::string& folder, const answer& a) {
    if (!is_answered(a, folder)) return;
    revision_ = static_cast<std::uint64_t>(a.stat.pzxid);
    const zookeeper_key own = nodes_of(asked_.keys.key);
    const std::string numbered = std::string(own.escaped.path).append(zookeeper_sequence_mark);
    std::optional<std::int32_t> own_number;
    for (const std::string& name : a.names)
        if (zookeeper_child(folder, name).starts_with(numbered))
            own_number = own_place_number(name);
    // The client reads its own place next, and finds that it was removed.
    if (!own_number) return finish({.revision = revision_});
    std::optional<std::pair<std::int32_t, std::string>> last;
    for (const std::string& name : a.names) {
        const auto number =
            name.starts_with('~') ? own_place_number(name) : foreign_place_number(name);
        if (number && is_counted_before(*number, *own_number) &&
            (!last || is_counted_before(last->first, *number)) &&
            !skipped_.contains(zookeeper_child(folder, name)))
            last.emplace(*number, name);
    }
    if (last) return choose(folder, last->second, false);
    const std::string natural = zookeeper_folder(own.twin_prefix);
    if (natural == folder) return finish({.revision = revision_});
    server().children(natural, false,
                      then([this, natural](const answer& b) { choose_foreign(natural, b); }));
}

/// Other programs queue in the natural folder, which counts on its own. So their first place is compared by its revision.
inline void zookeeper_preceding::choose_foreign(const std::string& folder, const answer& a) {
    if (!is_answered(a, folder)) return;
    std::optional<std::pair<std::int32_t, std::string>> first;
    for (const std::string& name : a.names) {
        const auto number = foreign_place_number(name);
        if (number && (!first || is_counted_before(*number, first->first)) &&
            !skipped_.contains(zookeeper_child(folder, name)))
            first.emplace(*number, name);
    }
    if (!first) return finish({.revision = revision_});
    choose(folder, first->second, true);
}

inline void zookeeper_preceding::choose(const std::string& folder, const std::string& name,
                                        bool may_be_later) {
    const std::string& own = asked_.keys.key;
    const auto parsed = name.starts_with('~') ? parse_zookeeper_name(name) : std::nullopt;
    // The node is looked at as a place of this library, so that it is not watched once it is gone.
    chosen_ = {own.substr(0, own.rfind('/') + 1) + (parsed ? parsed->part : name), nodes_of(own),
               may_be_later};
    chosen_->nodes.escaped.path = zookeeper_child(folder, name);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
