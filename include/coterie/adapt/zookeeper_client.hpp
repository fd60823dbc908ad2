// SPDX-License-Identifier: BSL-1.0
#pragma once

// Answers the requests of coordination/request.hpp from ZooKeeper, on one thread. For adapt/zookeeper.hpp.

#include <zookeeper/zookeeper.h>
#include <zookeeper/zookeeper.jute.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/zookeeper_session.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/adapt/zookeeper_transaction.hpp>
#include <coterie/adapt/zookeeper_view.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline v0::adapt::detail {

/// The reads and transactions without a response. Thread safety: none.
class zookeeper_client {
public:
    using message = coordination::store_message;
    using request = coordination::request;
    using reply = coordination::reply;
    using job = zookeeper_connection::job;

    /// `run(job)` has the thread of this object call it, by `act`.
    zookeeper_client(zookeeper_options options, callback<void(job&&)> run)
        : options_(std::move(options)),
          session_(options_, {.run = std::move(run),
                              .on_watch = [this](const zookeeper_event& e) { take(e); },
                              .on_reset = [this](const reply& why) { reset(why); }}) {
        COTERIE_DETAIL_REQUIRE_VALID(options_);
    }

    /// The servers, where the options name none. Before the first question.
    void know(const std::vector<std::string>& servers) { session_.know(servers); }
    /// A question.
    void receive(message&& m, steady_time now);
    /// What a connection wants to be done.
    void act(job& f, steady_time now);
    void tick(steady_time now);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;
    /// What is to be told; the caller takes it.
    [[nodiscard]] std::vector<message>& answers() noexcept { return session_.responses(); }
    /// Ends the session.
    void close() { session_.close(); }

private:
    using store_errc = coordination::store_errc;
    using answer = zookeeper_answer;

    /// A question that has no answer yet.
    struct task {
        std::uint64_t number = 0;
        request asked;
        steady_time until;
        std::size_t requests = 0;  // to ZooKeeper, under way
        // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
        // Of a read:
        std::uint64_t ready_at = 0;  // when the view has so many answers, it is worth a look
        std::uint64_t failed = 0;    // the view's answers that had failed when it was asked
        bool is_synced = false;
        std::string base{};  // where it looks, and below
        // Of the keys, when a poll began to wait.
        std::optional<std::vector<std::uint64_t>> revisions{};
        bool is_over = false;      // a poll is to be answered though nothing has changed
        std::string before{};      // the path of the preceding place
        std::string before_key{};  // and its key
        // Of a transaction:
        zookeeper_nodes nodes{};
        zookeeper_plan plan{};
        bool is_sent = false;
        bool must_read = false;  // what was known is old
        int rounds = 0;
        // NOLINTEND(readability-redundant-member-init)
    };

    static constexpr std::uint64_t never = ~std::uint64_t{0};
    static constexpr int max_rounds = 30;

    // --- calls from the session
    void reset(const reply& why);
    void take(const zookeeper_event& e);

    // --- tasks
    void advance();
    void advance(std::uint64_t id, task& t);
    void finish(std::uint64_t id, reply a);
    // Calls `f(task, answer)` with the answer, if the task is there then.
    template <class F>
    [[nodiscard]] auto for_task(std::uint64_t id, F&& f) {
        ++tasks_.at(id).requests;
        return [this, id, f = std::forward<F>(f)](answer&& a) mutable {
            const auto at = tasks_.find(id);
            if (at == tasks_.end()) return;
            --at->second.requests;
            f(at->second, std::move(a));
        };
    }

    void sync(std::uint64_t id);
    void list(std::uint64_t id, task& t);
    void list_one(std::uint64_t id, const std::string& key);
    void trim();
    void poll(std::uint64_t id, task& t);
    void look_before(std::uint64_t id, task& t);
    void choose_before(std::uint64_t id, task& t, const answer& a);
    std::optional<zookeeper_view::picture> look(task& t);
    void wait_for_view(task& t) const { t.ready_at = view_->asked(); }

    // --- transactions
    [[nodiscard]] store_errc judge(const coordination::transaction& t) const;
    void commit(std::uint64_t id, task& t);
    bool know_nodes(std::uint64_t id, task& t);
    void read(std::uint64_t id, task& t, const std::set<std::string>& keys);
    void read_node(std::uint64_t id, const std::string& key, const std::string& path);
    void find_keeper(std::uint64_t id, const std::string& key, const std::string& path);
    void committed(std::uint64_t id, task& t, answer&& a);
    void make_folders(std::uint64_t id, const task& t);
    void find_revision(std::uint64_t id, const task& t, std::vector<std::string> paths);
    void finish_commit(std::uint64_t id, const task& t, std::uint64_t revision,
                       const std::vector<std::string>& paths);
    void learn(const std::string& key, zookeeper_node n);

    zookeeper_options options_;
    zookeeper_session session_;
    std::unique_ptr<zookeeper_view> view_;

    std::map<std::uint64_t, task> tasks_;
    std::uint64_t next_ = 1;
    zookeeper_nodes known_;  // so that most transactions are one request
};

// --- details: sessions -----------------------------------------------------------------------------

inline void zookeeper_client::reset(const reply& why) {
    view_.reset();
    known_.clear();
    for (const auto& [id, t] : std::exchange(tasks_, {}))
        session_.respond(t.number,
                         {.error = t.is_sent && t.requests != 0 ? store_errc::no_answer : why.error,
                          .reason = why.reason});
}

inline void zookeeper_client::take(const zookeeper_event& e) {
    if (view_) view_->forget(e);
    for (auto& [id, t] : tasks_)
        if (t.ready_at == never && e.path.starts_with(t.base)) t.ready_at = 0;
}

// --- details: tasks --------------------------------------------------------------------------------

inline void zookeeper_client::receive(message&& m, steady_time now) {
    if (!session_.admit(m, now)) return;
    const request& q = m.asked;
    if (tasks_.size() >= options_.max_waiting)
        return session_.respond(m.number, {.error = store_errc::unavailable,
                                           .reason = "more than max_waiting requests wait"});
    if (q.what == request::commit)
        if (const store_errc bad = judge(q.changes); bad != store_errc::none)
            return session_.respond(m.number, {.error = bad});
    const auto wait = q.what == request::poll ? options_.poll_time : options_.patience;
    tasks_.emplace(
        next_++,
        task{.number = m.number, .asked = std::move(m.asked), .until = saturating_add(now, wait)});
    advance();
}

inline void zookeeper_client::act(job& f, steady_time now) {
    f();
    session_.tick(now);
    advance();
}

inline void zookeeper_client::tick(steady_time now) {
    session_.tick(now);
    for (auto at = tasks_.begin(); at != tasks_.end();) {
        auto& [id, t] = *at++;
        if (now < t.until) continue;
        if (t.asked.what == request::poll && !std::exchange(t.is_over, true)) {
            t.until = saturating_add(now, options_.patience);
            t.ready_at = 0;
        } else if (t.is_sent) {
            t.until = steady_time::max();  // libzookeeper answers when it gives the server up
        } else {
            finish(id, session_.overdue());
        }
    }
    advance();
}

inline std::optional<steady_time> zookeeper_client::next_deadline() const {
    steady_time next = session_.next_deadline();
    for (const auto& [id, t] : tasks_) next = std::min(next, t.until);
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

inline void zookeeper_client::finish(std::uint64_t id, reply a) {
    const auto at = tasks_.find(id);
    session_.respond(at->second.number, std::move(a));
    tasks_.erase(at);
}

inline void zookeeper_client::advance() {
    if (!session_.is_ready()) return;
    if (!view_) view_ = std::make_unique<zookeeper_view>(session_.connection(), options_.max_keys);
    for (auto at = tasks_.begin(); at != tasks_.end();) {
        auto& [id, t] = *at++;
        if (t.requests == 0) advance(id, t);
    }
}

inline void zookeeper_client::advance(std::uint64_t id, task& t) {
    switch (t.asked.what) {
        case request::commit: return commit(id, t);
        case request::list: return list(id, t);
        case request::preceding: return look_before(id, t);
        default: return poll(id, t);
    }
}

// --- details: reads --------------------------------------------------------------------------------

/// What a read asks for, as the view has it.
inline auto zookeeper_client::look(task& t) -> std::optional<zookeeper_view::picture> {
    if (view_->answered() < t.ready_at) return std::nullopt;
    const coordination::key_range& keys = t.asked.keys;
    std::optional<zookeeper_view::picture> found;
    const bool is_place = !keys.is_prefix && coordination::is_place(keys.key);
    if (is_place && known_.contains(keys.key)) {
        t.base = known_.at(keys.key).path;
        found = view_->look_at(keys.key, t.base, false);
    } else if (is_place) {
        t.base = zookeeper_folder_of(keys.key);
        found = view_->look_below(keys.key);
        if (found) {
            const auto at = std::ranges::find(found->keys, keys.key, &coordination::key_value::key);
            found->keys =
                at == found->keys.end() ? std::vector<coordination::key_value>() : std::vector{*at};
        }
    } else {
        t.base = keys.is_prefix ? zookeeper_folder_of(keys.key) : zookeeper_path(keys.key);
        found =
            keys.is_prefix ? view_->look_below(keys.key) : view_->look_at(keys.key, t.base, true);
    }
    if (!found) wait_for_view(t);
    if (!found || is_place) return found;
    for (std::size_t i = 0; i < found->keys.size(); ++i)
        learn(found->keys[i].key, node_of(found->paths[i], found->stats[i], true));
    return found;
}

/// Has the server catch up with the others before it does what comes next.
inline void zookeeper_client::sync(std::uint64_t id) {
    session_.connection().sync(for_task(id, [this, id](const task&, const answer& a) {
        if (a.code != ZOK) finish(id, zookeeper_session::failure(a.code, false));
    }));
}

/// One key is read without a watch, unless it is not there: the view tells since when.
inline void zookeeper_client::list_one(std::uint64_t id, const std::string& key) {
    sync(id);
    session_.connection().get(
        zookeeper_path(key), false, for_task(id, [this, id, key](const task&, answer&& a) {
            if (a.code == ZNONODE) return;
            if (a.code != ZOK) return finish(id, zookeeper_session::failure(a.code, false));
            reply one{.revision =
                          std::max(session_.revision(), static_cast<std::uint64_t>(a.stat.mzxid))};
            if (a.data) {
                learn(key, node_of(zookeeper_path(key), a.stat, true));
                one.keys.push_back(key_of(key, a.stat, a.data));
            }
            finish(id, std::move(one));
        }));
}

/// What was read and is not polled keeps its watches until it changes. There is a limit to that.
inline void zookeeper_client::trim() {
    if (view_->size() <= 2 * options_.max_keys) return;
    view_->forget_all();
    for (auto& [id, t] : tasks_)
        if (t.ready_at == never) t.ready_at = 0;
}

inline void zookeeper_client::list(std::uint64_t id, task& t) {
    if (!t.is_synced && !t.asked.keys.is_prefix && !coordination::is_place(t.asked.keys.key)) {
        t.is_synced = true;
        t.failed = view_->failed();
        return list_one(id, t.asked.keys.key);
    }
    if (view_->answered() < t.ready_at) return;
    if (std::exchange(t.failed, view_->failed()) != view_->failed()) t.is_synced = false;
    const bool was_synced = std::exchange(t.is_synced, true);
    if (!was_synced) view_->sync();
    auto found = look(t);
    if (!was_synced) return wait_for_view(t);
    if (!found) return;
    std::ranges::sort(found->keys, {}, &coordination::key_value::key);
    finish(id, {.error = found->error,
                .revision = std::max(session_.revision(), found->revision),
                .keys = std::move(found->keys)});
    trim();
}

inline void zookeeper_client::poll(std::uint64_t id, task& t) {
    if (t.ready_at == never) return;
    auto found = look(t);
    if (!found) return;
    // A folder that came or went is no news for who waits. Each change of a key gives it a revision that no key had.
    std::vector<std::uint64_t> revisions;
    for (const coordination::key_value& k : found->keys) revisions.push_back(k.modified);
    std::ranges::sort(revisions);
    if (t.revisions == revisions) t.asked.revision = std::max(t.asked.revision, found->revision);
    const std::uint64_t after = t.asked.revision;
    const bool is_gone =
        !t.asked.keys.is_prefix && coordination::is_place(t.asked.keys.key) && found->keys.empty();
    if (found->error != store_errc::none || found->revision > after || is_gone) {
        std::ranges::sort(found->keys, {}, &coordination::key_value::key);
        return finish(id, {.error = found->error,
                           .revision = std::max(found->revision, after),
                           .is_whole = true,
                           .keys = std::move(found->keys)});
    }
    t.revisions = std::move(revisions);
    if (!t.is_over) {
        t.ready_at = never;
        return;
    }
    // That nothing has changed is worth something only from a server that is there.
    session_.connection().sync(for_task(id, [this, id, after](const task&, const answer& a) {
        finish(id, a.code == ZOK ? reply{.revision = after}
                                 : zookeeper_session::failure(a.code, false));
        trim();
    }));
}

/// Lists the queue without a watch, since each change there would wake all who wait. Then it watches the one place.
inline void zookeeper_client::look_before(std::uint64_t id, task& t) {
    if (t.before.empty()) {
        const std::string folder = zookeeper_folder(zookeeper_path(t.asked.keys.key));
        return session_.connection().children(
            folder, false,
            for_task(id, [this, id](task& own, const answer& a) { choose_before(id, own, a); }));
    }
    if (view_->answered() < t.ready_at) return;
    auto found = view_->look_at(t.before_key, t.before, false);
    if (!found) return wait_for_view(t);
    if (found->keys.empty()) {
        t.before.clear();
        return look_before(id, t);
    }
    learn(t.before_key, node_of(t.before, found->stats.front(), true));
    finish(id, {.revision = found->revision, .keys = std::move(found->keys)});
}

inline void zookeeper_client::choose_before(std::uint64_t id, task& t, const answer& a) {
    const std::string& key = t.asked.keys.key;
    const std::size_t slash = key.rfind('/');
    std::optional<std::int32_t> own;
    std::vector<std::pair<zookeeper_name, std::string>> places;
    for (const std::string& name : a.names) {
        auto parsed = parse_zookeeper_name(name);
        if (!parsed || !parsed->sequence || !parsed->part.starts_with('~')) continue;
        if (parsed->part == key.substr(slash + 1)) own = parsed->sequence;
        places.emplace_back(*std::move(parsed), name);
    }
    // Without its own place the client has no lease any more, and will notice.
    if (a.code != ZOK || !own)
        return finish(id,
                      {.error = a.code == ZNOAUTH ? store_errc::denied : store_errc::unavailable});
    std::erase_if(places,
                  [&](const auto& p) { return !is_counted_before(*p.first.sequence, *own); });
    const auto last = std::ranges::max_element(places, [](const auto& x, const auto& y) {
        return is_counted_before(*x.first.sequence, *y.first.sequence);
    });
    if (last == places.end())
        return finish(id, {.revision = static_cast<std::uint64_t>(a.stat.pzxid)});
    t.before_key = key.substr(0, slash + 1) + last->first.part;
    t.before = zookeeper_child(zookeeper_folder(zookeeper_path(key)), last->second);
}

// --- details: transactions -------------------------------------------------------------------------

inline void zookeeper_client::learn(const std::string& key, zookeeper_node n) {
    if (known_.size() >= 2 * options_.max_keys) known_.clear();
    known_.insert_or_assign(key, std::move(n));
}

inline auto zookeeper_client::judge(const coordination::transaction& t) const -> store_errc {
    constexpr std::size_t around = 100;  // bytes that a part takes besides
    if (t.held_bytes() + (t.when.size() + t.then.size()) * around > options_.max_request_bytes)
        return store_errc::too_large;
    std::set<std::string_view> changed;
    for (const coordination::change& c : t.then) {
        if (c.key.empty() || !changed.insert(c.key).second) return store_errc::invalid;
        if (c.lease != 0 && c.lease != session_.id()) return store_errc::no_lease;
    }
    const bool is_named = std::ranges::none_of(t.when, [](const auto& c) { return c.key.empty(); });
    return is_named ? store_errc::none : store_errc::invalid;
}

/// Returns: false where a node must be read first, which has begun.
inline bool zookeeper_client::know_nodes(std::uint64_t id, task& t) {
    std::set<std::string> missing;
    const auto need = [&](const std::string& key, bool may_guess) {
        if (t.nodes.contains(key)) return;
        const auto at = known_.find(key);
        if (!t.must_read && at != known_.end())
            t.nodes.emplace(key, at->second);
        else if (!t.must_read && (may_guess || coordination::is_place(key)))
            t.nodes.emplace(key, zookeeper_node{.path = zookeeper_path(key)});
        else
            missing.insert(key);
    };
    for (const auto& c : t.asked.changes.when) need(c.key, c.modified == 0);
    for (const auto& c : t.asked.changes.then) need(c.key, false);
    const bool holds = std::ranges::all_of(t.asked.changes.when, [&](const auto& c) {
        const auto at = t.nodes.find(c.key);
        return at == t.nodes.end() || at->second.revision() == c.modified;
    });
    // What a refusal tells is read for it.
    for (const auto& c : t.asked.changes.when)
        if (!holds && !t.nodes[c.key].is_read) missing.insert(c.key);
    if (!missing.empty()) read(id, t, missing);
    return missing.empty();
}

inline void zookeeper_client::read(std::uint64_t id, task& t, const std::set<std::string>& keys) {
    sync(id);
    for (const std::string& key : keys) {
        const auto at = known_.find(key);
        t.nodes.erase(key);
        if (!coordination::is_place(key)) {
            read_node(id, key, zookeeper_path(key));
        } else if (at != known_.end()) {
            read_node(id, key, at->second.path);
        } else {
            // Its name has a number that only its folder tells.
            const std::string path = zookeeper_path(key) + std::string(zookeeper_sequence_mark);
            const std::string folder = zookeeper_folder(path);
            session_.connection().children(
                folder, false,
                for_task(id, [this, id, key, folder, path](task& own, const answer& a) {
                    for (const std::string& name : a.names)
                        if (zookeeper_child(folder, name).starts_with(path))
                            return read_node(id, key, zookeeper_child(folder, name));
                    if (a.code != ZOK && a.code != ZNONODE)
                        return finish(id, zookeeper_session::failure(a.code, false));
                    own.nodes[key] = {.path = zookeeper_path(key), .is_read = true};
                }));
        }
    }
}

inline void zookeeper_client::read_node(std::uint64_t id, const std::string& key,
                                        const std::string& path) {
    session_.connection().get(path, false, for_task(id, [this, id, key, path](task& t, answer&& a) {
                                  if (a.code != ZOK && a.code != ZNONODE)
                                      return finish(id, zookeeper_session::failure(a.code, false));
                                  zookeeper_node n{.path = path};
                                  if (a.code == ZOK) n = node_of(path, a.stat, a.data.has_value());
                                  n.is_read = true;
                                  n.value = std::move(a.data).value_or(std::string());
                                  t.nodes.insert_or_assign(key, std::move(n));
                                  if (a.code == ZOK && a.stat.numChildren > 0)
                                      find_keeper(id, key, path);
                              }));
}

inline void zookeeper_client::find_keeper(std::uint64_t id, const std::string& key,
                                          const std::string& path) {
    session_.connection().exists(zookeeper_child(path, zookeeper_keeper), false,
                                 for_task(id, [this, id, key](task& t, const answer& a) {
                                     if (a.code != ZOK && a.code != ZNONODE)
                                         return finish(id,
                                                       zookeeper_session::failure(a.code, false));
                                     t.nodes.at(key).has_keeper = a.code == ZOK;
                                 }));
}

inline void zookeeper_client::commit(std::uint64_t id, task& t) {
    if (!know_nodes(id, t)) return;
    const coordination::transaction& all = t.asked.changes;
    if (!std::ranges::all_of(
            all.when, [&](const auto& c) { return t.nodes.at(c.key).revision() == c.modified; })) {
        reply refusal{.error = store_errc::refused, .revision = session_.revision()};
        for (const auto& c : all.when) refusal.keys.push_back(t.nodes.at(c.key).key(c.key));
        return finish(id, std::move(refusal));
    }
    t.plan = zookeeper_plan(all, t.nodes, session_.id());
    if (t.plan.changes().empty()) return finish(id, {.revision = session_.revision()});
    t.is_sent = true;
    session_.connection().commit(t.plan.changes(), for_task(id, [this, id](task& own, answer&& a) {
                                     committed(id, own, std::move(a));
                                 }));
}

inline void zookeeper_client::committed(std::uint64_t id, task& t, answer&& a) {
    if (a.code == ZOK) {
        if (!t.plan.tells_revision()) return find_revision(id, t, std::move(a.names));
        return finish_commit(id, t, static_cast<std::uint64_t>(a.stat.mzxid), a.names);
    }
    t.is_sent = false;
    // A node that was not read may have a keeper, which goes with it.
    const bool is_old = a.code == ZNONODE || a.code == ZNODEEXISTS || a.code == ZBADVERSION ||
                        (a.code == ZNOTEMPTY && !t.must_read);
    if (!is_old || ++t.rounds > max_rounds)
        return finish(id, zookeeper_session::failure(a.code, !is_old));
    if (a.code == ZNONODE) make_folders(id, t);
    for (const auto& [key, n] : t.nodes)
        if (!coordination::is_place(key)) known_.erase(key);
    t.nodes.clear();
    t.must_read = true;
}

/// Folders of keys that end with a lease are removed with the last one. ZooKeeper does what it is asked in order.
inline void zookeeper_client::make_folders(std::uint64_t id, const task& t) {
    std::map<std::string, int> folders{{"/", ZOO_PERSISTENT}};  // of zookeeper_options::servers
    for (const zookeeper_change& c : t.plan.changes()) {
        if (c.what != c.create) continue;
        const bool stays = c.data && (c.mode & ZOO_EPHEMERAL) == 0;
        for (std::string path = zookeeper_folder(c.path); path != "/";
             path = zookeeper_folder(path))
            if (!folders.contains(path) || stays)
                folders[path] = stays ? ZOO_PERSISTENT : ZOO_CONTAINER;
    }
    for (const auto& [path, mode] : folders)
        session_.connection().make_folder(path, mode,
                                          for_task(id, [](const task&, const answer&) {}));
}

/// Nothing in the answer tells the revision. A node that was created does, or else a folder that has changed.
inline void zookeeper_client::find_revision(std::uint64_t id, const task& t,
                                            std::vector<std::string> paths) {
    const auto created = std::ranges::find_if_not(paths, &std::string::empty);
    const bool is_new = created != paths.end();
    const std::string path = is_new ? *created : zookeeper_folder(t.plan.changes().back().path);
    session_.connection().exists(
        path, false,
        for_task(id, [this, id, is_new, paths = std::move(paths)](const task& own,
                                                                  const answer& a) {
            if (a.code != ZOK) return finish(id, {.error = store_errc::no_answer});
            finish_commit(id, own, static_cast<std::uint64_t>(is_new ? a.stat.czxid : a.stat.pzxid),
                          paths);
        }));
}

inline void zookeeper_client::finish_commit(std::uint64_t id, const task& t, std::uint64_t revision,
                                            const std::vector<std::string>& paths) {
    for (auto& [key, n] : t.plan.outcome(revision, paths)) {
        if (n.exists)
            learn(key, std::move(n));
        else
            known_.erase(key);
    }
    finish(id, {.revision = revision});
}

/// The client as a protocol, for adapt/protocol_thread.hpp.
class zookeeper_protocol : public protocol_defaults {
public:
    using address = std::string;
    using message = coordination::store_message;
    struct event {};
    using error = coordination::store_errc;
    using output = protocol_output<address, message, event>;

    explicit zookeeper_protocol(zookeeper_client& client) : client_(&client) {}

    std::expected<void, error> receive(const address& /*from*/, const message& m, steady_time now,
                                       output& out) {
        client_->receive(message(m), now);
        tell(out);
        return {};
    }
    void act(callback<void()>& f, steady_time now, output& out) {
        client_->act(f, now);
        tell(out);
    }
    void tick(steady_time now, output& out) {
        client_->tick(now);
        tell(out);
    }
    [[nodiscard]] std::optional<steady_time> next_deadline() const {
        return client_->next_deadline();
    }

private:
    void tell(output& out) {
        for (message& m : client_->answers())
            out.messages.push_back({.to = {}, .message = std::move(m)});
        client_->answers().clear();
    }

    zookeeper_client* client_;
};

}  // namespace coterie::inline v0::adapt::detail
