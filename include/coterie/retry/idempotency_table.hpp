// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs a call once, however often it arrives. The client gives each call a key. The table says whether to run the
// call, to wait for whoever runs it, or to repeat the first answer.
//
//   retry::idempotency_table<id::uuid, reply> calls({.remember_for = 24h, .lease = 30s});
//   const auto claim = calls.begin(key, fingerprint_of(request), now);
//   switch (claim.verdict) {
//       case retry::claim_verdict::run:                                // and then say what came of it
//           (void)calls.complete(key, claim.token, run(request, claim.token), now); break;
//       case retry::claim_verdict::replay: send(*claim.result); break; // the same answer again
//       ...
//
// Whoever runs a call holds a lease. When the lease ends, the next request may run the call, with a larger fencing
// token. Give the token to the storage that the call writes to, and let it refuse older tokens. Then a process that
// only seemed dead does no harm.
//
// The table remembers calls for a limited time and number. A call without a record may have been forgotten. If the
// client says when it issued the call, the table refuses such a call as expired. A store that outlives the process
// keeps what this rule needs, so a restart changes no answer.
// Source: Stripe, "Idempotent requests"; Kleppmann, "How to do distributed locking", 2016, for the token.

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <unordered_map>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/detail/same_key.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/retry/call_record.hpp>

namespace coterie::inline v0::retry {

/// What to do with a call that has arrived.
enum class claim_verdict : std::uint8_t {
    run,       ///< run the call, and then complete() it
    wait,      ///< somebody else runs the call; ask again when its lease ends, or sooner
    replay,    ///< the call was run; send its result again
    mismatch,  ///< the key was used for a call with other parameters; refuse the call
    expired,   ///< the call is too old to know whether it was run; refuse it
    full,      ///< as many calls are running as the table holds; try again later
};

[[nodiscard]] constexpr const char* describe(claim_verdict v) noexcept {
    switch (v) {
        case claim_verdict::run: return "run";
        case claim_verdict::wait: return "wait";
        case claim_verdict::replay: return "replay";
        case claim_verdict::mismatch: return "key used with other parameters";
        case claim_verdict::expired: return "expired";
        case claim_verdict::full: return "table full";
    }
    return "not a claim verdict";
}

/// Why an idempotency table does not take a result.
enum class idempotency_errc : std::uint8_t {
    /// The lease ended, and another caller has claimed the key, or it has expired. To do: drop the result.
    fenced,
};

[[nodiscard]] constexpr const char* describe(idempotency_errc e) noexcept {
    return e == idempotency_errc::fenced ? "fenced by a newer claim" : "not an idempotency error";
}

/// A record in a call_store, and its key.
///
/// Both are null if there is no record. They are valid until the store changes.
template <class Key, class Result>
struct stored_call {
    const Key* key = nullptr;
    const call_record<Result>* record = nullptr;
};

/// A type that keeps the records of an idempotency table.
///
/// It finds records by key, and has two queues: calls in flight, and calls that are over. A store that outlives its
/// table must be a ledger_store too.
template <class S, class Key, class Result>
concept call_store = requires(S& s, const Key& key, call_record<Result> record, bool is_over) {
    { s.find(key) } -> std::same_as<const call_record<Result>*>;  // null where there is none
    s.put(key, std::move(record));  // new or not, at the end of the queue that is_over() names
    s.erase(key);
    { s.size() } -> std::convertible_to<std::size_t>;
    { s.front(is_over) } -> std::same_as<stored_call<Key, Result>>;  // the oldest of a queue
};

/// A call_store that also keeps the ledger of its table.
///
/// Before each change of a record the table sets the ledger. A store on disk must write both at once, or in this order.
template <class S>
concept ledger_store = requires(S& s) {
    { s.ledger() } -> std::convertible_to<call_ledger>;  // what was set last
    s.set_ledger(call_ledger{});
};

/// Keeps the records of an idempotency table in memory.
///
/// Complexity: that of a hash table, whoever chooses the keys, since they are hashed under a secret key. Thread
/// safety: none.
template <keyed_hashable Key, class Result>
class memory_call_store {
public:
    memory_call_store() : memory_call_store(default_hash_key()) {}
    explicit memory_call_store(const hash_key& k) : nodes_(0, {k}) {}
    // The queues point to the nodes, which a move leaves where they are.
    memory_call_store(memory_call_store&& other) noexcept
        : nodes_(std::move(other.nodes_)),
          queues_{std::exchange(other.queues_[0], {}), std::exchange(other.queues_[1], {})},
          ledger_(other.ledger_) {}
    memory_call_store& operator=(memory_call_store&&) = delete;

    /// See `call_store`.
    const call_record<Result>* find(const Key& key) const {
        const auto at = nodes_.find(key);
        return at == nodes_.end() ? nullptr : &at->second.record();
    }
    void put(const Key& key, call_record<Result> record) {
        held_record own = std::move(record);  // The copy that may throw is before all changes.
        const auto [at, is_new] = nodes_.try_emplace(key, std::move(own));
        if (!is_new) {
            unlink(at->second);
            // NOLINTNEXTLINE(bugprone-use-after-move): try_emplace moves only into a new node
            at->second.held = std::move(own);
        }
        at->second.key = &at->first;
        link(at->second);
    }
    void erase(const Key& key) {
        const auto at = nodes_.find(key);
        if (at == nodes_.end()) return;
        unlink(at->second);
        nodes_.erase(at);
    }
    [[nodiscard]] std::size_t size() const noexcept { return nodes_.size(); }
    stored_call<Key, Result> front(bool is_over) const noexcept {
        const node* const first = queues_[is_over ? 1 : 0].first;
        if (first == nullptr) return {};
        return {first->key, &first->record()};
    }
    [[nodiscard]] const call_ledger& ledger() const noexcept { return ledger_; }
    void set_ledger(const call_ledger& l) noexcept { ledger_ = l; }

private:
    using held_record = coterie::detail::held<call_record<Result>>;

    struct node {
        explicit node(held_record&& x) noexcept : held(std::move(x)) {}
        const call_record<Result>& record() const noexcept {
            return coterie::detail::value_in(held);
        }

        held_record held;
        const Key* key = nullptr;
        node* previous = nullptr;
        node* next = nullptr;
    };
    struct queue {
        node* first = nullptr;
        node* last = nullptr;
    };

    queue& queue_of(const node& n) noexcept { return queues_[n.record().is_over() ? 1 : 0]; }
    void link(node& n) noexcept {
        queue& q = queue_of(n);
        n.previous = q.last;
        n.next = nullptr;
        (q.last == nullptr ? q.first : q.last->next) = &n;
        q.last = &n;
    }
    void unlink(node& n) noexcept {
        queue& q = queue_of(n);
        (n.previous == nullptr ? q.first : n.previous->next) = n.next;
        (n.next == nullptr ? q.last : n.next->previous) = n.previous;
    }

    std::unordered_map<Key, node, coterie::detail::key_hasher<Key>,
                       coterie::detail::key_equality<Key>>
        nodes_;
    queue queues_[2];
    call_ledger ledger_;
};

/// Options of an idempotency_table: times, and the number of calls.
///
/// `remember_for` is how long a call is remembered when it is over. `lease` is how long a call may run before another
/// one may run it. `capacity` is the largest number of records. Requires: all above zero, and the times at most 20
/// years.
struct idempotency_options {
    std::chrono::nanoseconds remember_for = std::chrono::hours(24);
    std::chrono::nanoseconds lease = std::chrono::seconds(30);
    std::size_t capacity = 100'000;

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        constexpr std::chrono::hours longest(20 * 365 * 24);
        if (remember_for.count() <= 0 || remember_for > longest) {
            return "remember_for: expected more than 0, at most 20 years";
        }
        if (lease.count() <= 0 || lease > longest) {
            return "lease: expected more than 0, at most 20 years";
        }
        if (capacity == 0) return "capacity: expected more than 0";
        return nullptr;
    }
};

/// Says whether a call that has arrived must run, wait or be answered again.
///
/// Complexity: amortised that of the store. Thread safety: none. Hold your lock for begin() and complete(), not while
/// the call runs.
template <class Key, class Result, call_store<Key, Result> Store = memory_call_store<Key, Result>>
class idempotency_table {
public:
    /// The answer of begin().
    struct claim {
        claim_verdict verdict;
        /// For `run`: the fencing token. It is larger than those of all earlier runs of any call.
        std::uint64_t token = 0;
        /// For `run` and `wait`: the end of the lease.
        steady_time until = steady_time::min();
        /// For `replay`: the result. It is valid until the next call to the table.
        const Result* result = nullptr;
    };

    explicit idempotency_table(const idempotency_options& o = {})
        : idempotency_table(o, Store(), 0) {}
    /// Makes a table of a store that may have records already.
    ///
    /// The options may differ from the earlier ones. If there are more than `capacity` records, the first call
    /// forgets the oldest. If there are records and the ledger has no token, as in a store of 6e15778, tokens go on
    /// 2^48 above those of the oldest records.
    idempotency_table(const idempotency_options& o, Store store)
        requires ledger_store<Store>
        : idempotency_table(o, std::move(store), 0) {
        if (ledger_.last_token == 0) skip_unknown_tokens();
    }
    /// Makes a table of a store that has records but no ledger, as those of 6e15778 have.
    ///
    /// `last_token` is the largest token that was ever given. Unless the store keeps the ledger from now on, a call
    /// that was forgotten before a restart may run again after it.
    idempotency_table(const idempotency_options& o, Store store, std::uint64_t last_token)
        : options_(o), store_(std::move(store)) {
        COTERIE_DETAIL_REQUIRE_VALID(o);
        if constexpr (ledger_store<Store>) ledger_ = store_.ledger();
        if (ledger_.last_token < last_token) ledger_.last_token = last_token;
    }

    /// Takes a call that the client issued at `issued`, by the table's clock. Returns: what to do.
    ///
    /// `fingerprint` is a hash of the parameters. A repetition must have the same `issued`, and `issued` must not be
    /// later than the first arrival. Otherwise a call may run twice.
    [[nodiscard]] claim begin(const Key& key, std::uint64_t fingerprint, steady_time now,
                              steady_time issued);
    /// Takes a call without the time when it was issued. Returns: what to do.
    ///
    /// Such a call never expires. If it was forgotten, it runs again.
    [[nodiscard]] claim begin(const Key& key, std::uint64_t fingerprint, steady_time now) {
        return begin(key, fingerprint, now, steady_time::max());
    }

    /// Reports the result of a call. Errors: fenced.
    ///
    /// A lease that has ended does no harm, unless somebody else has taken the call.
    [[nodiscard]] std::expected<void, idempotency_errc> complete(const Key& key,
                                                                 std::uint64_t token, Result result,
                                                                 steady_time now);

    /// Reports that a call is still running. Returns: the new end of the lease. Errors: fenced.
    [[nodiscard]] std::expected<steady_time, idempotency_errc> renew(const Key& key,
                                                                     std::uint64_t token,
                                                                     steady_time now);

    /// Reports that a call was not run and left nothing behind. Errors: fenced.
    ///
    /// The next request may run it, also with other parameters, as long as the table has room to remember this.
    /// Otherwise the call is expired.
    [[nodiscard]] std::expected<void, idempotency_errc> abandon(const Key& key,
                                                                std::uint64_t token);

    /// Returns the number of calls that the table remembers.
    [[nodiscard]] std::size_t size() const noexcept { return store_.size(); }

    /// Returns the time up to which calls without a record are expired: they may have run.
    [[nodiscard]] steady_time horizon() const noexcept { return ledger_.horizon; }

private:
    claim answer(const Key& key, const call_record<Result>& record, std::uint64_t fingerprint);
    claim take(const Key& key, std::uint64_t fingerprint);
    const call_record<Result>* running(const Key& key, std::uint64_t token);
    void advance(steady_time now) noexcept {
        if (now > ledger_.latest) ledger_.latest = now;
        if (!first_use_) first_use_ = ledger_.latest;
    }
    void skip_unknown_tokens();
    void put(const Key& key, call_record<Result> record);
    void forget_expired();
    bool make_room(std::size_t capacity);
    void forget(const stored_call<Key, Result>& call);

    idempotency_options options_;
    Store store_;
    call_ledger ledger_;
    std::optional<steady_time> first_use_;
};

// --- details ---------------------------------------------------------------------------------------

/// A store cannot list its records, and the one with the largest token may be erased. But no table gives 2^48 tokens
/// while it keeps one record.
template <class Key, class Result, call_store<Key, Result> Store>
void idempotency_table<Key, Result, Store>::skip_unknown_tokens() {
    for (const bool is_over : {false, true}) {
        const call_record<Result>* const oldest = store_.front(is_over).record;
        if (oldest == nullptr) continue;
        constexpr std::uint64_t gap = std::uint64_t{1} << 48;
        const std::uint64_t half_of_rest = ~oldest->token / 2;  // Tokens must not wrap.
        const std::uint64_t beyond = oldest->token + (gap < half_of_rest ? gap : half_of_rest);
        if (beyond > ledger_.last_token) ledger_.last_token = beyond;
    }
}

template <class Key, class Result, call_store<Key, Result> Store>
auto idempotency_table<Key, Result, Store>::begin(const Key& key, std::uint64_t fingerprint,
                                                  steady_time now, steady_time issued) -> claim {
    advance(now);
    forget_expired();
    (void)make_room(options_.capacity);
    if (const auto* const record = store_.find(key)) return answer(key, *record, fingerprint);
    if (issued <= ledger_.horizon) return {claim_verdict::expired};
    if (!make_room(options_.capacity - 1)) return {claim_verdict::full};
    if (issued <= ledger_.horizon) return {claim_verdict::expired};
    return take(key, fingerprint);
}

template <class Key, class Result, call_store<Key, Result> Store>
auto idempotency_table<Key, Result, Store>::answer(const Key& key,
                                                   const call_record<Result>& record,
                                                   std::uint64_t fingerprint) -> claim {
    if (record.was_abandoned) return take(key, fingerprint);
    if (record.fingerprint != fingerprint) return {claim_verdict::mismatch};
    if (record.result) return {claim_verdict::replay, record.token, record.until, &*record.result};
    if (ledger_.latest < record.until) return {claim_verdict::wait, 0, record.until};
    return take(key, fingerprint);
}

template <class Key, class Result, call_store<Key, Result> Store>
auto idempotency_table<Key, Result, Store>::take(const Key& key, std::uint64_t fingerprint)
    -> claim {
    const steady_time until = saturating_add(ledger_.latest, options_.lease);
    const std::uint64_t token = ++ledger_.last_token;
    put(key, {fingerprint, token, ledger_.latest, until, std::nullopt});
    return {claim_verdict::run, token, until};
}

/// The record of a call that the holder of the token runs; null if it does not.
template <class Key, class Result, call_store<Key, Result> Store>
const call_record<Result>* idempotency_table<Key, Result, Store>::running(const Key& key,
                                                                          std::uint64_t token) {
    const call_record<Result>* const record = store_.find(key);
    return record != nullptr && record->token == token && !record->is_over() ? record : nullptr;
}

template <class Key, class Result, call_store<Key, Result> Store>
std::expected<void, idempotency_errc> idempotency_table<Key, Result, Store>::complete(
    const Key& key, std::uint64_t token, Result result, steady_time now) {
    advance(now);
    const auto* const record = running(key, token);
    if (record == nullptr) return std::unexpected(idempotency_errc::fenced);
    put(key, {record->fingerprint, token, ledger_.latest,
              saturating_add(ledger_.latest, options_.remember_for), std::move(result)});
    return {};
}

template <class Key, class Result, call_store<Key, Result> Store>
std::expected<steady_time, idempotency_errc> idempotency_table<Key, Result, Store>::renew(
    const Key& key, std::uint64_t token, steady_time now) {
    advance(now);
    const auto* const record = running(key, token);
    if (record == nullptr) return std::unexpected(idempotency_errc::fenced);
    const steady_time until = saturating_add(ledger_.latest, options_.lease);
    put(key, {record->fingerprint, token, ledger_.latest, until, std::nullopt});
    return until;
}

/// What was given up stays known: an absent key may be one that was run and forgotten.
template <class Key, class Result, call_store<Key, Result> Store>
std::expected<void, idempotency_errc> idempotency_table<Key, Result, Store>::abandon(
    const Key& key, std::uint64_t token) {
    const auto* const record = running(key, token);
    if (record == nullptr) return std::unexpected(idempotency_errc::fenced);
    if constexpr (ledger_store<Store>) {
        put(key, {record->fingerprint, token, ledger_.latest,
                  saturating_add(ledger_.latest, options_.remember_for), std::nullopt, true});
    } else {
        store_.erase(key);  // A store without a ledger predates `was_abandoned`, and would lose it.
    }
    return {};
}

template <class Key, class Result, call_store<Key, Result> Store>
void idempotency_table<Key, Result, Store>::put(const Key& key, call_record<Result> record) {
    if constexpr (ledger_store<Store>) store_.set_ledger(ledger_);
    store_.put(key, std::move(record));
}

/// Forgets what was over long ago.
template <class Key, class Result, call_store<Key, Result> Store>
void idempotency_table<Key, Result, Store>::forget_expired() {
    for (auto oldest = store_.front(true);
         oldest.key != nullptr && oldest.record->until <= ledger_.latest;
         oldest = store_.front(true)) {
        forget(oldest);
    }
}

/// Forgets runs whose lease is over, and the oldest of what is over. Returns: whether there are at most so many calls.
template <class Key, class Result, call_store<Key, Result> Store>
bool idempotency_table<Key, Result, Store>::make_room(std::size_t capacity) {
    while (store_.size() > capacity) {
        auto oldest = store_.front(false);
        if (oldest.key == nullptr || oldest.record->until > ledger_.latest)
            oldest = store_.front(true);
        if (oldest.key == nullptr) return false;
        forget(oldest);
    }
    return true;
}

/// A call was issued before it was claimed, which is all that the horizon needs; one that was given up was not run.
template <class Key, class Result, call_store<Key, Result> Store>
void idempotency_table<Key, Result, Store>::forget(const stored_call<Key, Result>& call) {
    steady_time since = call.record->since;
    if constexpr (!ledger_store<Store>) {
        // A store without a ledger predates `since` too.
        since = call.record->until - (call.record->result ? options_.remember_for : options_.lease);
    } else if (since == steady_time::min()) {
        // A record of 6e15778 was written before its own end, and before this table was first used. The options
        // cannot tell more, since they may have changed.
        since = first_use_.value_or(ledger_.latest);
        if (call.record->until < since) since = call.record->until;
    }
    if (!call.record->was_abandoned && since > ledger_.horizon) ledger_.horizon = since;
    const Key key = *call.key;  // which is in what the store erases
    if constexpr (ledger_store<Store>) store_.set_ledger(ledger_);
    store_.erase(key);
}

}  // namespace coterie::inline v0::retry
