// SPDX-License-Identifier: BSL-1.0
#pragma once

// The common part of the requests that a link to ZooKeeper works on. For adapt/detail/zookeeper/client.hpp.

#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <coterie/adapt/detail/zookeeper/key.hpp>
#include <coterie/adapt/detail/zookeeper/names.hpp>
#include <coterie/adapt/detail/zookeeper/session.hpp>
#include <coterie/adapt/detail/zookeeper/size_limit.hpp>
#include <coterie/adapt/detail/zookeeper/view.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/adapt/zookeeper_path.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// What all tasks of a link share.
struct zookeeper_context {
    zookeeper_context(zookeeper_options o, zookeeper_session::user user)
        : options(std::move(o)), session(options, std::move(user)) {}

    /// Returns whether a key has the number of the session in its name, as marks and places do. No other client writes it.
    [[nodiscard]] bool is_own(const std::string& key) const {
        return session.id() != 0 && key.find(std::to_string(session.id())) != std::string::npos;
    }
    void remember(const std::string& key, zookeeper_key nodes) {
        if (known.size() / 2 >= options.max_keys) known.clear();
        known.insert_or_assign(key, std::move(nodes));
    }

    zookeeper_options options;
    zookeeper_session session;
    steady_time now;
    zookeeper_size_limit size_limit;
    // These three end with the connection.
    std::unique_ptr<zookeeper_view> view;
    zookeeper_keys known;           ///< own keys, and the places that own ones wait for
    std::set<std::string> folders;  ///< that were there, and need no keeper
};

/// A request without a response. Thread safety: none.
class zookeeper_task : public std::enable_shared_from_this<zookeeper_task> {
public:
    using reply = coordination::reply;
    using request = coordination::request;

    /// A task without a number sends no response.
    zookeeper_task(zookeeper_context& c, std::optional<std::uint64_t> number, request asked)
        : c_(c),
          asked_(std::move(asked)),
          until_(saturating_add(
              c.now, asked_.what == request::poll ? c.options.poll_time : c.options.patience)),
          number_(number) {}
    zookeeper_task(const zookeeper_task&) = delete;
    zookeeper_task& operator=(const zookeeper_task&) = delete;
    virtual ~zookeeper_task() = default;

    /// Goes on unless it waits for the server. Requires: the session is ready.
    void step() {
        if (is_done_ || in_flight_ != 0) return;
        has_short_paths_ = has_short_paths_ || fits(largest_read());
        if (has_short_paths_) advance();
    }
    /// A watch on this path has fired.
    virtual void wake(const std::string& /*path*/) {}
    /// Its time is over.
    virtual void expire() { finish(c_.session.overdue()); }
    /// The connection is lost.
    virtual void fail(reply why) { finish(std::move(why)); }

    [[nodiscard]] bool is_done() const noexcept { return is_done_; }
    [[nodiscard]] steady_time until() const noexcept { return until_; }

protected:
    using store_errc = coordination::store_errc;
    using answer = zookeeper_answer;

    virtual void advance() = 0;

    void finish(reply a) {
        if (!std::exchange(is_done_, true) && number_) c_.session.respond(*number_, std::move(a));
    }
    /// Returns a callback for the server's response that calls `f` unless the task is done. `advance` waits for it.
    template <class F>
    [[nodiscard]] auto then(F f) {
        ++in_flight_;
        return [weak = weak_from_this(), f = std::move(f)](answer&& a) mutable {
            const auto self = weak.lock();
            if (!self || self->is_done_) return;
            --self->in_flight_;
            f(std::move(a));
        };
    }
    [[nodiscard]] bool waits() const noexcept { return in_flight_ != 0; }
    [[nodiscard]] zookeeper_connection& server() const noexcept { return c_.session.connection(); }
    [[nodiscard]] zookeeper_key nodes_of(const std::string& key) const {
        return {key, !server().chroot().empty()};
    }
    /// Returns whether a read has found a node or none. If not, the task fails.
    bool is_answered(const answer& a, const std::string& path) {
        if (a.code != ZOK && a.code != ZNONODE)
            finish(zookeeper_session::failure(a.code, false, path));
        return !is_done_;
    }
    /// Has the server catch up with the others before it does what comes next.
    void sync() {
        server().sync(then([this](const answer& a) { is_answered(a, ""); }));
    }
    /// Returns whether a request of this size can be sent now. If it never can, the task fails.
    bool fits(std::size_t bytes);
    /// Reads the nodes of a key, without a watch. Requires: `into` lasts as long as the task waits.
    void read(zookeeper_key& into);

    zookeeper_context& c_;
    request asked_;
    steady_time until_;

private:
    [[nodiscard]] std::size_t largest_read() const;
    void read_node(zookeeper_key& k, zookeeper_node& n);
    void find_place(zookeeper_key& k, const std::string& folder);

    std::optional<std::uint64_t> number_;
    std::size_t in_flight_ = 0;
    bool has_short_paths_ = false;
    bool is_done_ = false;
};

// --- details ---------------------------------------------------------------------------------------

inline std::size_t zookeeper_task::largest_read() const {
    constexpr std::size_t around = 64;  // for the header, and a sequence number or an ACL
    std::size_t path = zookeeper_path(asked_.keys.key).size();
    for (const auto& c : asked_.changes.when) path = std::max(path, zookeeper_path(c.key).size());
    for (const auto& c : asked_.changes.then) path = std::max(path, zookeeper_path(c.key).size());
    return around + server().chroot().size() + path;
}

inline bool zookeeper_task::fits(std::size_t bytes) {
    using enum zookeeper_size_limit::verdict;
    const bool is_allowed = bytes <= c_.options.max_request_bytes;
    const auto verdict = is_allowed ? c_.size_limit.judge(bytes, server(), c_.now) : too_large;
    if (verdict != too_large) return verdict != unknown;
    const std::string* key = &asked_.keys.key;
    std::size_t most = 0;
    for (const auto& c : asked_.changes.then)
        if (const std::size_t size = c.key.size() + (c.value ? c.value->size() : 0); size > most) {
            key = &c.key;
            most = size;
        }
    constexpr std::size_t shown = 200;
    finish({.error = store_errc::too_large,
            .reason = "ZooKeeper: the request for " + zookeeper_path(*key).substr(0, shown) +
                      " has " + std::to_string(bytes) + " bytes, " +
                      (is_allowed ? "and the server closes the connection at this size; see its "
                                    "jute.maxbuffer"
                                  : "and max_request_bytes is " +
                                        std::to_string(c_.options.max_request_bytes))});
    return false;
}

inline void zookeeper_task::read(zookeeper_key& into) {
    into.is_read = true;
    if (!into.is_place()) {
        read_node(into, into.escaped);
        if (into.natural) read_node(into, *into.natural);
        return;
    }
    const std::string folder = zookeeper_folder(into.escaped.path);
    find_place(into, folder);
    if (const std::string other = zookeeper_folder(into.twin_prefix); other != folder)
        find_place(into, other);
}

inline void zookeeper_task::read_node(zookeeper_key& k, zookeeper_node& n) {
    server().get(n.path, false, then([this, &k, &n](answer&& a) {
                     // The natural node does not count beside an escaped key, so it need not be readable.
                     if (k.escaped.is_key() || !is_answered(a, n.path)) return;
                     n.exists = a.code == ZOK;
                     n.stat = a.stat;
                     n.data = std::move(a.data);
                     if (n.stat.numChildren == 0 || asked_.what != request::commit) return;
                     server().exists(zookeeper_child(n.path, zookeeper_keeper), false,
                                     then([&n](const answer& keeper) {
                                         n.has_keeper = keeper.code != ZNONODE;
                                     }));
                 }));
}

/// The name of a place has a number that only its folder tells.
inline void zookeeper_task::find_place(zookeeper_key& k, const std::string& folder) {
    server().children(
        folder, false, then([this, &k, folder, bare = k.escaped.path](const answer& a) {
            if (folder == zookeeper_folder(bare) && !is_answered(a, folder)) return;
            const std::string numbered = std::string(bare).append(zookeeper_sequence_mark);
            bool is_found = false;
            for (const std::string& name : a.names) {
                std::string path = zookeeper_child(folder, name);
                if (path.starts_with(k.twin_prefix)) {
                    k.twins.push_back(std::move(path));
                } else if (path == bare || (path.starts_with(numbered) && own_place_number(name))) {
                    k.escaped.path = std::move(path);
                    is_found = true;
                }
            }
            if (is_found) read_node(k, k.escaped);
        }));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
