// SPDX-License-Identifier: BSL-1.0
#pragma once

// Locks, for `client::lock`. A client that wants a lock puts a key into the folder of the lock: its place in the queue.
// The first place has the lock. Each other client watches the place before its own, so that a lock that is given back
// wakes one client. The fencing token is the revision that made the place. All places of a client end with its lease.
//
// Source: Hunt et al., "ZooKeeper: Wait-free coordination for Internet-scale systems", 2010, section 2.4 (locks without
// herd effect).

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/lease.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/session.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline v0::coordination {

/// The options of a wait for a lock.
struct lock_options {
    /// A text that others can read: who holds the lock, or how to reach the leader.
    std::string value{};  // NOLINT(readability-redundant-member-init): or g++ warns without it
    /// The longest time to wait. 0: take the lock only if it is free.
    std::chrono::nanoseconds wait = std::chrono::nanoseconds::max();

    /// Returns null: every value of these options is valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept { return nullptr; }
};

/// Returns whether a lock can have this name. It must not be empty, and no part may begin with '~'.
[[nodiscard]] inline bool is_lock_name(std::string_view name) noexcept {
    return !name.empty() && name.front() != '~' && name.find("/~") == name.npos &&
           name.back() != '/';
}

/// Returns the keys of all who hold a lock or wait for it. The key with the smallest `created` holds it.
[[nodiscard]] inline key_range queue_of(const std::string& name) { return all_below(name + "/~"); }

/// Returns whether a key is a place in the queue of a lock. Example: "jobs/nightly/~4711.1".
[[nodiscard]] inline bool is_place(std::string_view key) noexcept {
    const std::size_t at = key.rfind('/');
    return at != key.npos && key.substr(at).starts_with("/~");
}

namespace detail {

/// One client's way through the queues of one lock, or of several in the order of their names.
class lock_task {
public:
    /// The store has `patience` to grant a lease, and with options.wait = 0 to answer at all.
    lock_task(std::vector<std::string> names, lock_options options,
              std::chrono::nanoseconds patience, steady_time now)
        : options_(std::move(options)),
          until_(saturating_add(now, waits() ? options_.wait : patience)),
          lease_until_(std::min(until_, saturating_add(now, patience))) {
        std::ranges::sort(names);
        for (std::string& name : names)
            if (places_.empty() || places_.back().name != name)
                places_.push_back({.name = std::move(name)});
    }

    /// Goes on with whatever time has brought: a lease, its end, the end of the wait.
    void advance(const task_context& c) {
        const lease& own = c.store.own();
        if (lease_ != 0 && own.number() != lease_) return lose(c);
        if (is_ending()) return;
        if (step_ == step::outside && lease_until_ <= c.now && !own.is_held(c.now))
            return leave({client_event::failed, store_errc::unavailable}, c);
        if (step_ != step::held && until_ <= c.now) return leave({client_event::timed_out}, c);
        if (step_ != step::outside) return;
        if (!own.is_held(c.now)) return c.store.want_lease(c.now);
        lease_ = own.number();
        enter(c);
    }
    void take(const session_result& r, const task_context& c);
    /// Gives the lock back, or the wait up.
    void stop(const task_context& c) { leave({client_event::released}, c); }

    [[nodiscard]] bool is_done() const noexcept { return step_ == step::done; }
    /// Whether the locks are held.
    [[nodiscard]] bool is_held() const noexcept { return step_ == step::held; }
    /// What makes a transaction depend on the locks. Requires: is_held().
    void guard(transaction& t) const {
        for (const place& p : places_) t.when.push_back({.key = p.key, .modified = p.created});
    }
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept {
        if (is_held() || is_ending()) return std::nullopt;
        return step_ == step::outside ? lease_until_ : until_;
    }

private:
    enum class step : std::uint8_t {
        outside,
        entering,
        looking,
        waiting,
        held,
        leaving,
        done
    };
    struct place {
        std::string name;
        std::string key{};  // NOLINT(readability-redundant-member-init): or g++ warns without it
        std::uint64_t created = 0;
    };

    [[nodiscard]] bool waits() const noexcept { return options_.wait.count() > 0; }
    [[nodiscard]] bool is_ending() const noexcept {
        return wants_out_ || step_ == step::leaving || step_ == step::done;
    }
    void enter(const task_context& c) {
        place& p = places_[at_];
        p.key = queue_of(p.name).key + std::to_string(lease_) + '.' + std::to_string(c.number);
        step_ = step::entering;
        c.commit({.then = {put(p.key, options_.value, own_lease)}});
    }
    void look(const task_context& c) {
        step_ = step::looking;
        c.ask({.what = request_kind::preceding,
               .revision = places_[at_].created,
               .keys = {.key = places_[at_].key}});
    }
    void wait(const task_context& c) {
        step_ = step::waiting;
        c.ask({.what = request_kind::poll, .revision = seen_, .keys = {.key = before_}});
    }
    /// Why it ends.
    struct reason {
        client_event::kind what{};
        store_errc error{};
    };
    void leave(reason why, const task_context& c);
    void give_places_back(const task_context& c);
    void finish(const task_context& c) {
        step_ = step::done;
        if (!std::exchange(is_told_, true)) c.tell({.what = why_.what, .error = why_.error});
    }
    void lose(const task_context& c) {
        c.drop();
        c.store.take_back(c.number);
        if (!is_ending()) why_ = {client_event::lost};
        finish(c);
    }
    void pass(const task_context& c);

    lock_options options_;
    steady_time until_;
    steady_time lease_until_;
    std::vector<place> places_;
    std::size_t at_ = 0;       // the place that it waits in
    std::uint64_t lease_ = 0;  // that the places have
    step step_ = step::outside;
    std::string before_;      // the place before, which it waits for
    std::uint64_t seen_ = 0;  // the revision up to which it has seen that one
    bool wants_out_ = false;  // as soon as it knows whether it has a place
    bool is_told_ = false;    // that it ends
    reason why_;
};

/// Who has waited for long enough is told at once. Others are told when nothing of theirs is left in the queue.
inline void lock_task::leave(reason why, const task_context& c) {
    if (is_ending()) return;
    why_ = why;
    c.drop();
    if (step_ == step::entering && !c.store.take_back(c.number))
        wants_out_ = true;
    else
        give_places_back(c);
    if (why.what == client_event::timed_out && !std::exchange(is_told_, true))
        c.tell({.what = why.what});
}

/// Names of places come once. So it does no harm to remove them twice.
inline void lock_task::give_places_back(const task_context& c) {
    transaction all;
    for (const place& p : places_)
        if (p.created != 0) all.then.push_back(erase(p.key));
    if (all.then.empty()) return finish(c);
    step_ = step::leaving;
    c.give_back(std::move(all));
}

/// The place is the first one.
inline void lock_task::pass(const task_context& c) {
    if (++at_ < places_.size()) return enter(c);
    step_ = step::held;
    client_event e{.what = client_event::acquired, .token = {places_.front().created}};
    for (const place& p : places_)
        e.keys.push_back({.key = p.name, .created = p.created, .modified = p.created});
    c.tell(std::move(e));
}

inline void lock_task::take(const session_result& r, const task_context& c) {
    const reply& a = r.answer;
    // The lease may have ended since the answer was sent.
    if (lease_ != 0 && c.store.own().number() != lease_) return lose(c);
    if (r.what == request_kind::grant) {
        if (step_ == step::outside) leave({client_event::failed, a.error}, c);
        return;
    }
    switch (step_) {
        case step::entering:
            if (a.error == store_errc::none) places_[at_].created = a.revision;
            if (std::exchange(wants_out_, false)) return give_places_back(c);
            step_ = step::looking;
            if (a.error != store_errc::none) return leave({client_event::failed, a.error}, c);
            return look(c);
        case step::looking:
            if (a.error != store_errc::none) return leave({client_event::failed, a.error}, c);
            if (a.keys.empty()) return pass(c);
            if (!waits()) return leave({client_event::timed_out}, c);
            before_ = a.keys.front().key;
            seen_ = a.revision;
            return wait(c);
        case step::waiting: {
            if (a.error != store_errc::none) return leave({client_event::failed, a.error}, c);
            const bool is_gone = a.keys.empty() ? a.is_whole : !a.keys.back().exists();
            if (is_gone) return look(c);
            seen_ = std::max(seen_, a.revision);
            return wait(c);
        }
        case step::leaving:
            if (a.error != store_errc::none) why_ = {client_event::failed, a.error};
            return finish(c);
        default: return;
    }
}

}  // namespace detail

}  // namespace coterie::inline v0::coordination
