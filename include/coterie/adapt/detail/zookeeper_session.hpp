// SPDX-License-Identifier: BSL-1.0
#pragma once

// The session of a link to ZooKeeper, which is also its lease. It answers grant, renew and revoke. For
// adapt/zookeeper_client.hpp, which answers the other requests.

#include <zookeeper/zookeeper.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline v0::adapt::detail {

/// One session at a time. Thread safety: none.
class zookeeper_session {
public:
    using message = coordination::store_message;
    using reply = coordination::reply;
    using job = zookeeper_connection::job;

    /// The calls from a session to its user.
    struct user {
        /// Has the user's thread call the job. The threads of libzookeeper call this.
        callback<void(job&&)> run;
        /// A watch has fired.
        callback<void(const zookeeper_event&)> on_watch;
        /// The connection is gone with its watches and its requests in flight. The user fails its tasks with this
        /// reply and drops all that it has cached.
        callback<void(const reply&)> on_reset;
    };

    zookeeper_session(zookeeper_options options, user u)
        : options_(std::move(options)), user_(std::move(u)) {}

    /// Sets the servers, if the options name none. Requires: no request has come yet.
    void know(const std::vector<std::string>& servers);
    /// Returns whether the request is for the user. If not, the session responds to it.
    [[nodiscard]] bool admit(const message& m, steady_time now);
    /// Does what is due. The user calls it after each job, and at `next_deadline()`.
    void tick(steady_time now);
    /// Returns when `tick` is due, or the maximum.
    [[nodiscard]] steady_time next_deadline() const;
    /// Ends the session.
    void close() { end({.error = store_errc::unavailable}); }

    /// Returns whether the user may send requests.
    [[nodiscard]] bool is_ready() const noexcept { return is_connected_; }
    /// Requires: `is_ready()` was true since the last `on_reset`.
    [[nodiscard]] zookeeper_connection& connection() const noexcept { return *connection_; }
    /// Returns the id of the session, which is the number of its lease, or 0.
    [[nodiscard]] std::uint64_t id() const noexcept { return id_; }
    /// Returns the highest revision in the responses of this session.
    [[nodiscard]] std::uint64_t revision() const noexcept { return revision_; }

    /// Returns the error and the reason for a code of libzookeeper. `path` is the node concerned, if it is known.
    [[nodiscard]] static reply failure(int code, bool may_be_done, std::string_view path = {});
    /// Returns the reply to a request that has waited too long for a server.
    [[nodiscard]] reply overdue() const { return {.error = store_errc::unavailable}; }
    /// Queues the response to the request with this number.
    void respond(std::uint64_t number, reply a);
    /// Returns the queued responses. The caller removes them.
    [[nodiscard]] std::vector<message>& responses() noexcept { return responses_; }

private:
    using store_errc = coordination::store_errc;
    using request = coordination::request;

    /// A grant or a renewal without a response.
    struct renewal {
        steady_time asked_at;
        bool is_sent = false;
    };

    // Of a session without a lease. libzookeeper gives a server up after as long.
    static constexpr std::chrono::nanoseconds reader_ttl = std::chrono::seconds(4);

    bool begin(std::uint64_t asked, std::chrono::nanoseconds ttl);
    void end(const reply& why);
    void take(const zookeeper_event& e);
    void renew(std::uint64_t number);
    [[nodiscard]] std::chrono::nanoseconds ttl() const { return timeout_ * 2 / 3; }

    zookeeper_options options_;
    user user_;
    std::shared_ptr<zookeeper_connection> connection_;
    bool is_connected_ = false;
    std::uint64_t id_ = 0;
    std::uint64_t asked_lease_ = 0;
    std::chrono::nanoseconds timeout_{};
    steady_time lease_until_ = steady_time::max();
    steady_time now_;
    std::map<std::uint64_t, renewal> renewals_;
    std::uint64_t revision_ = 0;
    std::vector<message> responses_;
};

// --- details ---------------------------------------------------------------------------------------

inline void zookeeper_session::know(const std::vector<std::string>& servers) {
    if (!options_.servers.empty()) return;
    for (const std::string& s : servers)
        options_.servers += (options_.servers.empty() ? "" : ",") + s;
}

inline bool zookeeper_session::begin(std::uint64_t asked, std::chrono::nanoseconds ttl) {
    close();
    connection_ = std::make_shared<zookeeper_connection>(
        [this](job&& f) { user_.run(std::move(f)); }, [this](zookeeper_event&& e) { take(e); });
    asked_lease_ = asked;
    lease_until_ = asked == 0 ? steady_time::max()
                              : saturating_add(saturating_add(now_, ttl), options_.patience);
    if (connection_->open(options_,
                          std::chrono::duration_cast<std::chrono::milliseconds>(ttl + ttl / 2)))
        return true;
    close();
    return false;
}

inline void zookeeper_session::end(const reply& why) {
    connection_.reset();
    is_connected_ = false;
    id_ = asked_lease_ = revision_ = 0;
    lease_until_ = steady_time::max();
    for (const auto& [number, r] : std::exchange(renewals_, {})) respond(number, why);
    user_.on_reset(why);
}

inline void zookeeper_session::take(const zookeeper_event& e) {
    if (e.type != ZOO_SESSION_EVENT) return user_.on_watch(e);
    is_connected_ = e.state == ZOO_CONNECTED_STATE;
    if (is_connected_) {
        id_ = e.session;
        timeout_ = e.timeout;
    }
    if (e.state == ZOO_EXPIRED_SESSION_STATE) close();
    if (e.state == ZOO_AUTH_FAILED_STATE) end({.error = store_errc::denied});
}

inline bool zookeeper_session::admit(const message& m, steady_time now) {
    now_ = now;
    const request& q = m.asked;
    const auto refuse = [&](store_errc why) {
        respond(m.number, {.error = why});
        return false;
    };
    switch (q.what) {
        case request::grant:
            if (q.lease == 0 || q.ttl.count() <= 0) return refuse(store_errc::invalid);
            if (asked_lease_ != q.lease && !begin(q.lease, q.ttl))
                return refuse(store_errc::unavailable);
            break;
        case request::renew:
            if (id_ == 0 || q.lease != id_) return refuse(store_errc::no_lease);
            break;
        case request::revoke:
            if (id_ == 0 || q.lease != id_) return refuse(store_errc::no_lease);
            close();
            return refuse(store_errc::none);
        case request::expire: return refuse(store_errc::invalid);
        default: return connection_ || begin(0, reader_ttl) || refuse(store_errc::unavailable);
    }
    renewals_[m.number] = {.asked_at = now};
    tick(now);
    return false;
}

/// libzookeeper keeps a session alive though nobody uses it. So a lease that is not renewed is ended here.
inline void zookeeper_session::tick(steady_time now) {
    now_ = now;
    if (now >= lease_until_) close();
    for (auto at = renewals_.begin(); at != renewals_.end();) {
        auto& [number, r] = *at++;
        if (now >= saturating_add(r.asked_at, options_.patience)) {
            respond(number, overdue());
            renewals_.erase(std::uint64_t{number});
        } else if (is_connected_ && !std::exchange(r.is_sent, true)) {
            renew(number);
        }
    }
}

inline steady_time zookeeper_session::next_deadline() const {
    steady_time next = lease_until_;
    for (const auto& [number, r] : renewals_)
        next = std::min(next, saturating_add(r.asked_at, options_.patience));
    return next;
}

inline void zookeeper_session::renew(std::uint64_t number) {
    connection_->sync([this, number](zookeeper_answer&& a) {
        const auto r = renewals_.extract(number);
        if (r.empty()) return;
        if (a.code != ZOK) return respond(number, failure(a.code, false));
        lease_until_ = saturating_add(r.mapped().asked_at, ttl());
        respond(number, {.revision = revision_, .lease = id_, .ttl = ttl()});
    });
}

inline void zookeeper_session::respond(std::uint64_t number, reply a) {
    revision_ = std::max(revision_, a.revision);
    a.is_lower_bound = true;
    responses_.push_back({.number = number, .is_answer = true, .answer = std::move(a)});
}

inline auto zookeeper_session::failure(int code, bool may_be_done, std::string_view path) -> reply {
    if (code == ZOK) return {};
    reply a{.reason = std::string("ZooKeeper: ") + zerror(code)};
    if (!path.empty()) a.reason.append(" at ").append(path);
    switch (code) {
        case ZSESSIONEXPIRED: a.error = store_errc::no_lease; break;
        case ZNOAUTH:
        case ZAUTHFAILED:
        case ZINVALIDACL: a.error = store_errc::denied; break;
        case ZNOTEMPTY:
        case ZNOCHILDRENFOREPHEMERALS:
        case ZBADARGUMENTS: a.error = store_errc::invalid; break;
        case ZSESSIONMOVED:  // it came by the way to the server before
        case ZINVALIDSTATE: a.error = store_errc::unavailable; break;
        default: a.error = may_be_done ? store_errc::no_answer : store_errc::unavailable;
    }
    return a;
}

}  // namespace coterie::inline v0::adapt::detail
