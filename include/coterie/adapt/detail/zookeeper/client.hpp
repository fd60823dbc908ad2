// SPDX-License-Identifier: BSL-1.0
#pragma once

// Answers the requests of coordination/request.hpp from ZooKeeper, on one thread. For adapt/zookeeper.hpp.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/zookeeper/commit.hpp>
#include <coterie/adapt/detail/zookeeper/preceding.hpp>
#include <coterie/adapt/detail/zookeeper/reads.hpp>
#include <coterie/adapt/detail/zookeeper/sweep.hpp>
#include <coterie/adapt/detail/zookeeper/task.hpp>
#include <coterie/adapt/detail/zookeeper/view.hpp>
#include <coterie/adapt/zookeeper_connection.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The reads and transactions without a response. Thread safety: none.
class zookeeper_client {
public:
    using message = coordination::store_message;
    using request = coordination::request;
    using reply = coordination::reply;
    using job = zookeeper_connection::job;

    /// `run(job)` has the thread of this object call it, by `act`.
    zookeeper_client(zookeeper_options options, callback<void(job&&)> run)
        : c_(std::move(options), {.run = std::move(run),
                                  .on_watch = [this](const zookeeper_event& e) { take(e); },
                                  .on_reset = [this](const reply& why) { reset(why); }}) {
        COTERIE_DETAIL_REQUIRE_VALID(c_.options);
    }

    /// The servers, where the options name none. Before the first question.
    void know(const std::vector<std::string>& servers) { c_.session.know(servers); }
    /// A question.
    void receive(message&& m, steady_time now);
    /// What a connection wants to be done.
    void act(job& f, steady_time now) {
        c_.now = now;
        f();
        tick(now);
    }
    void tick(steady_time now);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;
    /// What is to be told; the caller takes it.
    [[nodiscard]] std::vector<message>& answers() noexcept { return c_.session.responses(); }
    /// Ends the session.
    void close() { c_.session.close(); }

private:
    using store_errc = coordination::store_errc;

    void reset(const reply& why);
    void take(const zookeeper_event& e) {
        if (c_.view) c_.view->forget(e);
        for (const auto& t : tasks_) t->wake(e.path);
    }
    [[nodiscard]] reply judge(const coordination::transaction& t) const;
    template <class Task>
    void start(std::optional<std::uint64_t> number, request q) {
        tasks_.push_back(std::make_shared<Task>(c_, number, std::move(q)));
    }
    void audit_if_due();
    void advance();

    zookeeper_context c_;
    std::vector<std::shared_ptr<zookeeper_task>> tasks_;
    std::uint64_t erases_ = 0;
    steady_time audit_at_;
};

// --- details ---------------------------------------------------------------------------------------

inline void zookeeper_client::reset(const reply& why) {
    if (c_.view) std::exchange(c_.view, nullptr)->drop_watches();
    c_.known.clear();
    c_.folders.clear();
    c_.size_limit.reset();
    for (const auto& t : std::exchange(tasks_, {})) t->fail(why);
}

/// Returns what is wrong with a transaction whatever the server has.
inline auto zookeeper_client::judge(const coordination::transaction& t) const -> reply {
    const auto has_no_name = [](const auto& c) { return c.key.empty(); };
    if (std::ranges::any_of(t.when, has_no_name) || std::ranges::any_of(t.then, has_no_name))
        return {.error = store_errc::invalid, .reason = "a key is empty"};
    std::set<std::string_view> changed;
    for (const coordination::change& c : t.then) {
        if (!changed.insert(c.key).second)
            return {.error = store_errc::invalid,
                    .reason = "the key " + c.key + " is changed twice"};
        if (c.lease != 0 && c.lease != c_.session.id())
            return {.error = store_errc::no_lease,
                    .reason = "the lease of " + c.key + " is not the session of this link"};
    }
    return {};
}

inline void zookeeper_client::receive(message&& m, steady_time now) {
    c_.now = now;
    if (!c_.session.admit(m, now)) return;
    if (tasks_.size() >= c_.options.max_waiting)
        return c_.session.respond(m.number, {.error = store_errc::unavailable,
                                             .reason = "more than max_waiting requests wait"});
    if (reply bad = judge(m.asked.changes); bad.error != store_errc::none)
        return c_.session.respond(m.number, std::move(bad));
    for (const coordination::change& c : m.asked.changes.then) {
        if (c.value || coordination::is_place(c.key) ||
            erases_++ % zookeeper_sweep::erases_per_sweep != 0)
            continue;
        start<zookeeper_sweep>({}, {.what = request::list, .keys = {.key = c.key}});
        break;  // Each sweep lists the whole folder, and more of them would delay the renewals.
    }
    audit_if_due();
    switch (m.asked.what) {
        case request::commit: start<zookeeper_commit>(m.number, std::move(m.asked)); break;
        case request::list: start<zookeeper_list>(m.number, std::move(m.asked)); break;
        case request::preceding: start<zookeeper_preceding>(m.number, std::move(m.asked)); break;
        default: start<zookeeper_poll>(m.number, std::move(m.asked));
    }
    advance();
}

inline void zookeeper_client::tick(steady_time now) {
    c_.now = now;
    c_.session.tick(now);
    for (const auto& t : tasks_)
        if (now >= t->until()) t->expire();
    advance();
}

inline std::optional<steady_time> zookeeper_client::next_deadline() const {
    steady_time next = c_.session.next_deadline();
    for (const auto& t : tasks_) next = std::min(next, t->until());
    return next == steady_time::max() ? std::nullopt : std::optional(next);
}

/// A task needs all its nodes at one moment, so an audit waits until none of them is in flight.
inline void zookeeper_client::audit_if_due() {
    if (!c_.view || c_.now < audit_at_ || c_.view->answered() != c_.view->asked()) return;
    audit_at_ = saturating_add(c_.now, c_.options.poll_time);
    c_.view->audit();
}

inline void zookeeper_client::advance() {
    if (c_.session.is_ready()) {
        if (!c_.view)
            c_.view =
                std::make_unique<zookeeper_view>(c_.session.connection(), c_.options.max_keys);
        const std::uint64_t trims = c_.view->trims();
        for (const auto& t : tasks_) t->step();
        // The polls that had their turn before the view was trimmed need new watches as well.
        if (trims != c_.view->trims())
            for (const auto& t : tasks_) t->step();
        audit_if_due();
    }
    std::erase_if(tasks_, [](const auto& t) { return t->is_done(); });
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

    [[nodiscard]] expected<void, error> receive(const address& /*from*/, const message& m,
                                                steady_time now, output& out) {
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

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
