// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys of a store, as a state that only requests change. Equal requests lead to equal keys. coordination/server.hpp
// keeps one in memory, or one on each node of a Raft cluster:
//
//   node.add("keys", consensus::replicated<keyspace>({...}));
//
// The limits decide what a request does. So replicas that are made with different limits must begin with `set_limits`.
//
// It has no clock. A lease ends when the server asks for it (`expire`), and only if it was not renewed meanwhile.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// Limits of a store's keys.
struct keyspace_limits {
    /// Changes of a transaction, and also its conditions; etcd has the same limit.
    std::size_t max_changes = 128;
    /// Bytes of a request; ZooKeeper has the same limit.
    std::size_t max_request_bytes = std::size_t{1} << 20;
    /// Bytes of an answer.
    std::size_t max_answer_bytes = std::size_t{16} << 20;
    std::size_t max_bytes = std::size_t{64} << 20;  ///< bytes of all keys and values
    std::size_t max_history = 10'000;               ///< changes that are remembered for watches
    /// Leases that exist at the same time.
    std::size_t max_leases = 100'000;
    /// The shortest ttl of a lease.
    std::chrono::nanoseconds min_ttl = std::chrono::milliseconds(100);
    /// The longest ttl of a lease.
    std::chrono::nanoseconds max_ttl = std::chrono::hours(24);

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(min_ttl);
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_ttl);
        if (max_changes == 0) return "max_changes: expected more than 0";
        if (max_request_bytes == 0) return "max_request_bytes: expected more than 0";
        if (max_answer_bytes == 0) return "max_answer_bytes: expected more than 0";
        if (max_bytes == 0) return "max_bytes: expected more than 0";
        if (max_ttl.count() <= 0 || max_ttl < min_ttl)
            return "max_ttl: expected more than 0, and min_ttl or more";
        return nullptr;
    }

    friend bool operator==(const keyspace_limits&, const keyspace_limits&) = default;
};

/// The keys and leases of a store, and the last changes. A value with a codec.
///
/// Complexity: a transaction is logarithmic in the number of keys; `list` and `preceding` are linear in the keys of
/// their range. Thread safety: none.
class keyspace {
public:
    /// The names that `consensus::replicated` needs.
    using command = request;
    using answer = reply;  ///< \copydoc command

    /// A lease that has not ended.
    struct lease {
        std::chrono::nanoseconds ttl{};
        std::uint64_t renewals = 0;
        std::set<std::string> keys;
    };

    keyspace() = default;
    /// Makes a store without keys. The first transaction makes the revision after `revision`.
    explicit keyspace(const keyspace_limits& limits, std::uint64_t revision = 1)
        : revision_(revision), forgotten_(revision) {
        COTERIE_DETAIL_REQUIRE_VALID(limits);
        adopt(limits);
    }

    /// Returns a request that replaces the limits. Keys and leases above the new limits stay. Servers refuse it from
    /// clients. It is a transaction on the empty key, so 0.1.1 reads it and changes nothing.
    [[nodiscard]] static request set_limits(keyspace_limits limits);
    /// Returns whether a request is one of `set_limits`.
    [[nodiscard]] static bool sets_limits(const request& q) {
        return q.what == request_kind::commit && q.changes.then.size() == 1 &&
               q.changes.then[0].key.empty() && q.changes.then[0].value == limits_tag;
    }

    /// Carries out a request that changes something: grant, renew, revoke, expire, commit. Other requests are
    /// `invalid`.
    reply apply(const request& q);
    /// Answers a request that changes nothing: list, preceding, poll. Other requests are `invalid`.
    [[nodiscard]] reply read(const request& q) const;
    /// Returns whether a poll has an answer now.
    [[nodiscard]] bool has_news(const key_range& keys, std::uint64_t after) const;

    /// Skips the revisions that a lost history may have used, for `restore_backup`. Returns: false if that would pass 2^61.
    [[nodiscard]] bool skip_revisions(std::uint64_t count);

    /// Returns the limits that hold now.
    [[nodiscard]] const keyspace_limits& limits() const noexcept { return limits_; }
    /// Returns the revision of the last change.
    [[nodiscard]] std::uint64_t revision() const noexcept { return revision_; }
    /// Returns the leases by their numbers.
    [[nodiscard]] const std::map<std::uint64_t, lease>& leases() const noexcept { return leases_; }
    /// The number of keys.
    [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }

private:
    friend struct coterie::codec<keyspace>;

    struct entry {
        std::string value;
        std::uint64_t created = 0;
        std::uint64_t modified = 0;
        std::uint64_t lease = 0;
    };
    using entries = std::map<std::string, entry, std::less<>>;

    [[nodiscard]] static key_value found(const entries::value_type& e) {
        return {.key = e.first,
                .value = e.second.value,
                .created = e.second.created,
                .modified = e.second.modified,
                .lease = e.second.lease};
    }
    // The overheads are constants and not `sizeof`, because replicas on all platforms must count alike.
    [[nodiscard]] static std::size_t bytes_of(std::string_view key, std::string_view value) {
        return key.size() + value.size() + 56;
    }
    [[nodiscard]] static std::size_t bytes_of(const transaction& t) {
        const std::size_t strings =
            t.held_bytes() - t.when.size() * sizeof(condition) - t.then.size() * sizeof(change);
        return strings + t.when.size() * 40 + t.then.size() * 80;
    }
    [[nodiscard]] reply answer_with(store_errc error) const {
        return {.error = error, .revision = revision_};
    }

    static constexpr std::string_view limits_tag = "limits 1";

    template <class Use>
    static void for_each_limit(keyspace_limits& l, Use&& visit);
    void adopt(const keyspace_limits& limits) {
        limits_ = limits;
        // The decoder refuses a snapshot in which a lease could have no ttl.
        limits_.min_ttl = std::max(limits_.min_ttl, std::chrono::nanoseconds(1));
    }
    reply take_limits(const std::vector<condition>& values);
    reply grant(const request& q);
    reply end_lease(std::uint64_t number);
    reply commit(const transaction& t);
    [[nodiscard]] store_errc judge(const transaction& t) const;
    [[nodiscard]] store_errc judge_room(const transaction& t) const;
    void put(const change& c);
    void erase(const std::string& key);
    void remember(key_value change);
    [[nodiscard]] reply list(const key_range& keys) const;
    [[nodiscard]] reply preceding(const std::string& key, std::uint64_t revision) const;
    [[nodiscard]] reply poll(const key_range& keys, std::uint64_t after) const;
    [[nodiscard]] auto changes_after(std::uint64_t revision) const;
    template <class Use>
    void for_each(const key_range& keys, Use&& use) const;

    keyspace_limits limits_;
    std::uint64_t revision_ = 1;
    entries entries_;
    std::map<std::uint64_t, lease> leases_;
    std::deque<key_value> history_;
    std::uint64_t forgotten_ = 1;  // the history has all changes after this revision
    std::size_t bytes_ = 0;
    std::size_t history_bytes_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

/// Calls `visit(std::uint64_t&)` for each limit. It may change the limit.
template <class Use>
void keyspace::for_each_limit(keyspace_limits& l, Use&& visit) {
    for (std::size_t* const limit : {&l.max_changes, &l.max_request_bytes, &l.max_answer_bytes,
                                     &l.max_bytes, &l.max_history, &l.max_leases}) {
        std::uint64_t value = *limit;
        visit(value);
        *limit = static_cast<std::size_t>(std::min<std::uint64_t>(value, ~std::size_t{0}));
    }
    for (std::chrono::nanoseconds* const limit : {&l.min_ttl, &l.max_ttl}) {
        auto value = static_cast<std::uint64_t>(limit->count());
        visit(value);
        *limit = std::chrono::nanoseconds(static_cast<std::int64_t>(value));
    }
}

template <class Use>
void keyspace::for_each(const key_range& keys, Use&& use) const {
    for (auto at = entries_.lower_bound(keys.key); at != entries_.end() && keys.contains(at->first);
         ++at)
        use(*at);
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL request keyspace::set_limits(keyspace_limits limits) {
    transaction t{.then = {coordination::put({}, std::string(limits_tag))}};
    for_each_limit(limits, [&t](std::uint64_t value) { t.when.push_back({{}, value}); });
    return {.what = request_kind::commit, .changes = std::move(t)};
}

COTERIE_DETAIL_DECL reply keyspace::take_limits(const std::vector<condition>& values) {
    keyspace_limits limits;
    std::size_t count = 0;
    for_each_limit(limits, [&](std::uint64_t& value) {
        if (count < values.size()) value = values[count].modified;
        ++count;
    });
    // Earlier releases took any negative min_ttl, and their logs must replay to the same state.
    limits.min_ttl = std::max(limits.min_ttl, std::chrono::nanoseconds(0));
    if (count != values.size() || limits.find_bad() != nullptr)
        return answer_with(store_errc::invalid);
    adopt(limits);
    return answer_with(store_errc::none);
}

COTERIE_DETAIL_DECL reply keyspace::apply(const request& q) {
    if (sets_limits(q)) return take_limits(q.changes.when);
    switch (q.what) {
        case request_kind::grant: return grant(q);
        case request_kind::renew: {
            const auto at = leases_.find(q.lease);
            if (at == leases_.end()) return answer_with(store_errc::no_lease);
            ++at->second.renewals;
            return {.revision = revision_, .lease = q.lease, .ttl = at->second.ttl};
        }
        case request_kind::revoke: return end_lease(q.lease);
        case request_kind::expire: {
            const auto at = leases_.find(q.lease);
            if (at == leases_.end() || at->second.renewals > q.revision)
                return answer_with(store_errc::refused);
            return end_lease(q.lease);
        }
        case request_kind::commit: return commit(q.changes);
        default: return answer_with(store_errc::invalid);
    }
}

COTERIE_DETAIL_DECL bool keyspace::skip_revisions(std::uint64_t count) {
    constexpr std::uint64_t most = std::uint64_t{1} << 61;
    if (count == 0) return true;
    if (count > most || revision_ > most - count) return false;
    revision_ += count;
    // A watch may have seen changes that are lost, so it must get all keys again.
    forgotten_ = revision_;
    history_.clear();
    history_bytes_ = 0;
    // A lease must last for its ttl, since its holder may still work. But nobody may renew it, since it may have locks
    // that were given back after the backup. So it gets another number. An odd factor keeps numbers distinct, and 0 as 0.
    constexpr std::uint64_t factor = 0x9e3779b97f4a7c15;
    for (auto& [number, l] : std::exchange(leases_, {})) leases_[number * factor] = std::move(l);
    for (auto& [key, e] : entries_) e.lease *= factor;
    return true;
}

COTERIE_DETAIL_DECL reply keyspace::grant(const request& q) {
    if (q.lease == 0 || q.ttl <= q.ttl.zero()) return answer_with(store_errc::invalid);
    if (leases_.size() >= limits_.max_leases && !leases_.contains(q.lease))
        return answer_with(store_errc::too_large);
    lease& granted = leases_[q.lease];
    if (granted.ttl == granted.ttl.zero())
        granted.ttl = std::clamp(q.ttl, limits_.min_ttl, limits_.max_ttl);
    ++granted.renewals;
    return {.revision = revision_, .lease = q.lease, .ttl = granted.ttl};
}

COTERIE_DETAIL_DECL reply keyspace::end_lease(std::uint64_t number) {
    const auto at = leases_.find(number);
    if (at == leases_.end()) return answer_with(store_errc::no_lease);
    const std::set<std::string> keys = std::move(at->second.keys);
    leases_.erase(at);
    if (!keys.empty()) ++revision_;
    for (const std::string& key : keys) erase(key);
    return answer_with(store_errc::none);
}

COTERIE_DETAIL_DECL store_errc keyspace::judge_room(const transaction& t) const {
    std::size_t added = 0;
    std::size_t removed = 0;
    for (const change& c : t.then) {
        if (c.value) added += bytes_of(c.key, *c.value);
        if (const auto at = entries_.find(c.key); at != entries_.end())
            removed += bytes_of(c.key, at->second.value);
    }
    // Who counts up in a key that is there goes on when there is no room: clients do so to give locks back.
    constexpr std::size_t digit = 1;
    return added > removed + digit && bytes_ - removed + added > limits_.max_bytes
               ? store_errc::too_large
               : store_errc::none;
}

COTERIE_DETAIL_DECL store_errc keyspace::judge(const transaction& t) const {
    if (t.when.size() > limits_.max_changes || t.then.size() > limits_.max_changes ||
        bytes_of(t) > limits_.max_request_bytes)
        return store_errc::too_large;
    std::set<std::string_view> changed;
    for (const change& c : t.then) {
        if (c.key.empty() || !changed.insert(c.key).second) return store_errc::invalid;
        if (c.lease != 0 && !leases_.contains(c.lease)) return store_errc::no_lease;
    }
    return store_errc::none;
}

COTERIE_DETAIL_DECL reply keyspace::commit(const transaction& t) {
    if (const store_errc error = judge(t); error != store_errc::none) return answer_with(error);
    const auto modified = [this](const std::string& key) {
        const auto at = entries_.find(key);
        return at == entries_.end() ? 0 : at->second.modified;
    };
    if (!std::ranges::all_of(t.when,
                             [&](const condition& c) { return modified(c.key) == c.modified; })) {
        reply refusal = answer_with(store_errc::refused);
        for (const condition& c : t.when) {
            const auto at = entries_.find(c.key);
            refusal.keys.push_back(at == entries_.end() ? key_value{.key = c.key} : found(*at));
        }
        return refusal;
    }
    if (const store_errc error = judge_room(t); error != store_errc::none)
        return answer_with(error);
    const bool changes = std::ranges::any_of(
        t.then, [&](const change& c) { return c.value || entries_.contains(c.key); });
    if (changes) ++revision_;
    for (const change& c : t.then) {
        if (c.value)
            put(c);
        else
            erase(c.key);
    }
    return answer_with(store_errc::none);
}

COTERIE_DETAIL_DECL void keyspace::put(const change& c) {
    const auto [at, is_new] = entries_.try_emplace(c.key);
    entry& e = at->second;
    if (is_new)
        e.created = revision_;
    else
        bytes_ -= bytes_of(c.key, e.value);
    if (e.lease != c.lease) {
        if (e.lease != 0) leases_[e.lease].keys.erase(c.key);
        if (c.lease != 0) leases_[c.lease].keys.insert(c.key);
    }
    e.lease = c.lease;
    e.value = c.value.value_or(std::string());
    e.modified = revision_;
    bytes_ += bytes_of(c.key, e.value);
    remember(found(*at));
}

COTERIE_DETAIL_DECL void keyspace::erase(const std::string& key) {
    const auto at = entries_.find(key);
    if (at == entries_.end()) return;
    if (const auto holder = leases_.find(at->second.lease); holder != leases_.end())
        holder->second.keys.erase(key);
    bytes_ -= bytes_of(key, at->second.value);
    remember({.key = key, .modified = revision_});
    entries_.erase(at);
}

/// Whole revisions are forgotten, never a part of one.
COTERIE_DETAIL_DECL void keyspace::remember(key_value change) {
    history_bytes_ += bytes_of(change.key, change.value);
    history_.push_back(std::move(change));
    while (history_.front().modified != revision_ &&
           (history_.size() > limits_.max_history || history_bytes_ > limits_.max_answer_bytes)) {
        forgotten_ = history_.front().modified;
        while (history_.front().modified == forgotten_) {
            history_bytes_ -= bytes_of(history_.front().key, history_.front().value);
            history_.pop_front();
        }
    }
}

COTERIE_DETAIL_DECL reply keyspace::read(const request& q) const {
    switch (q.what) {
        case request_kind::list: return list(q.keys);
        case request_kind::preceding: return preceding(q.keys.key, q.revision);
        case request_kind::poll: return poll(q.keys, q.revision);
        default: return answer_with(store_errc::invalid);
    }
}

COTERIE_DETAIL_DECL reply keyspace::list(const key_range& keys) const {
    std::size_t bytes = 0;
    for_each(keys, [&](const auto& e) { bytes += bytes_of(e.first, e.second.value); });
    if (bytes > limits_.max_answer_bytes) return answer_with(store_errc::too_large);
    reply all = answer_with(store_errc::none);
    for_each(keys, [&](const auto& e) { all.keys.push_back(found(e)); });
    return all;
}

COTERIE_DETAIL_DECL reply keyspace::preceding(const std::string& key,
                                              std::uint64_t revision) const {
    // A folder may have others below it: who waits for "jobs" does not wait for "jobs/nightly".
    const std::size_t folder = key.rfind('/') + 1;
    const bool is_queue = key.substr(folder).starts_with('~');
    const entries::value_type* last = nullptr;
    for_each(all_below(key.substr(0, folder + (is_queue ? 1 : 0))), [&](const auto& e) {
        if (e.first.find('/', folder) == std::string::npos && e.second.created < revision &&
            (last == nullptr || last->second.created < e.second.created))
            last = &e;
    });
    reply one = answer_with(store_errc::none);
    if (last != nullptr) one.keys.push_back(found(*last));
    return one;
}

COTERIE_DETAIL_DECL auto keyspace::changes_after(std::uint64_t revision) const {
    return std::partition_point(history_.begin(), history_.end(),
                                [&](const key_value& c) { return c.modified <= revision; });
}

COTERIE_DETAIL_DECL bool keyspace::has_news(const key_range& keys, std::uint64_t after) const {
    return after < forgotten_ || std::any_of(
                                     changes_after(after), history_.end(),
                                     [&](const key_value& c) { return keys.contains(c.key); });
}

COTERIE_DETAIL_DECL reply keyspace::poll(const key_range& keys, std::uint64_t after) const {
    if (after < forgotten_) {
        reply all = list(keys);
        all.is_whole = all.error == store_errc::none;
        return all;
    }
    reply news = answer_with(store_errc::none);
    std::copy_if(changes_after(after), history_.end(), std::back_inserter(news.keys),
                 [&](const key_value& c) { return keys.contains(c.key); });
    return news;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination

/// For snapshots: the limits, the keys in order, the leases, and the history.
template <>
struct coterie::codec<coterie::coordination::keyspace> {
    using keyspace = coterie::coordination::keyspace;

    static void encode(writer& w, const keyspace& k) {
        auto limits = k.limits_;
        keyspace::for_each_limit(limits, [&w](std::uint64_t limit) { w.varint(limit); });
        w.varint(k.revision_);
        w.varint(k.forgotten_);
        w.varint(k.leases_.size());
        for (const auto& [number, lease] : k.leases_) {
            w.varint(number);
            w.svarint(lease.ttl.count());
            w.varint(lease.renewals);
        }
        w.varint(k.entries_.size());
        for (const auto& e : k.entries_) encode_to(w, keyspace::found(e));
        w.varint(k.history_.size());
        for (const auto& c : k.history_) encode_to(w, c);
    }

    /// What no keyspace can have said is refused: it comes from another node.
    [[nodiscard]] static expected<keyspace, decode_error> decode(reader& r) {
        using coterie::coordination::key_value;
        keyspace k;
        const auto is_possible = [&k](const key_value& c) {
            return c.created <= c.modified && 0 < c.modified && c.modified <= k.revision_;
        };
        keyspace::for_each_limit(k.limits_, [&r](std::uint64_t& limit) { limit = r.varint(); });
        k.revision_ = r.varint();
        k.forgotten_ = r.varint();
        if (k.limits_.min_ttl.count() <= 0 || k.limits_.max_ttl < k.limits_.min_ttl ||
            k.forgotten_ > k.revision_)
            return r.fail(decode_errc::invalid_value);
        for (std::size_t n = r.count(3); r.ok() && n > 0; --n) {
            const std::uint64_t number = r.varint();
            k.leases_[number] = {
                .ttl = std::chrono::nanoseconds(r.svarint()), .renewals = r.varint(), .keys = {}};
            if (number == 0 || k.leases_[number].ttl.count() <= 0)
                return r.fail(decode_errc::invalid_value);
        }
        for (std::size_t n = r.count(5); r.ok() && n > 0; --n) {
            auto e = r.value<key_value>();
            const auto holder = k.leases_.find(e.lease);
            if ((e.lease != 0 && holder == k.leases_.end()) || !is_possible(e) || !e.exists() ||
                k.entries_.contains(e.key))
                return r.fail(decode_errc::invalid_value);
            if (e.lease != 0) holder->second.keys.insert(e.key);
            k.bytes_ += keyspace::bytes_of(e.key, e.value);
            k.entries_[std::move(e.key)] = {std::move(e.value), e.created, e.modified, e.lease};
        }
        for (std::size_t n = r.count(5); r.ok() && n > 0; --n) {
            auto c = r.value<key_value>();
            if (!is_possible(c) || c.modified <= k.forgotten_ ||
                (!k.history_.empty() && c.modified < k.history_.back().modified))
                return r.fail(decode_errc::invalid_value);
            k.history_.push_back(std::move(c));
            k.history_bytes_ += keyspace::bytes_of(k.history_.back().key, k.history_.back().value);
        }
        return r.result(std::move(k));
    }
};
