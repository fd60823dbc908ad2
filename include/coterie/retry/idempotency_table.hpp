// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs a call once, however often it arrives. The client gives each call a key. The table says whether to run the
// call, to wait for whoever runs it, or to repeat the first answer.
//
//   retry::idempotency_table<id::uuid, reply> calls({.lease = no_limit, .when_full = retry::when_full::refuse});
//   const auto claim = calls.begin(key, fingerprint_of(request), now);
//   switch (claim.verdict) {
//       case retry::claim_verdict::run:                                // and then say what came of it
//           (void)calls.complete(key, claim.token, run(request, claim.token), now); break;
//       case retry::claim_verdict::replay: send(*claim.result); break; // the same answer again
//       ...
//
// Whoever runs a call holds a lease. When the lease ends, the next request may run the call, with a larger fencing
// token. Give the token to the storage that the call writes to, and let it refuse older tokens. Then a process that
// only seemed dead does no harm. The table cannot see a handler end, so the lease has no default.
//
// The table remembers calls for a limited time and number. A call without a record may have been forgotten. If the
// client says when it issued the call, the table refuses such a call as expired. A store that outlives the process
// keeps what this rule needs, so a restart changes no answer. adapt/sqlite_idempotency_table.hpp is a table in a file.
// Source: Stripe, "Idempotent requests"; Kleppmann, "How to do distributed locking", 2016, for the token.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/call_store.hpp>  // IWYU pragma: export
#include <coterie/retry/detail/required_lease.hpp>
#include <coterie/retry/detail/store_writer.hpp>
#include <coterie/retry/detail/table_time.hpp>
#include <coterie/retry/when_full.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// What to do with a call that has arrived.
enum class claim_verdict : std::uint8_t {
    run,       ///< run the call, and then complete() it
    wait,      ///< somebody else runs the call; ask again when its lease ends, or sooner
    replay,    ///< the call was run; send its result again
    mismatch,  ///< the key was used for a call with other parameters; refuse the call
    expired,   ///< the call is too old to know whether it was run; refuse it
    full,      ///< the table has no room for a new call, or its store failed; try again later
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
    /// The store could not write, and the record is as it was. To do: see `store_error()`, and call again before the
    /// lease ends.
    store_failed,
};

[[nodiscard]] constexpr const char* describe(idempotency_errc e) noexcept {
    switch (e) {
        case idempotency_errc::fenced: return "fenced by a newer claim";
        case idempotency_errc::store_failed: return "the store could not write the record";
    }
    return "not an idempotency error";
}

namespace detail {

/// Returns the verdict for a call that has a record. `is_running` says whether its last claim still holds.
template <class Result>
constexpr claim_verdict verdict_of(const call_record<Result>& record, std::uint64_t fingerprint,
                                   bool is_running) noexcept {
    if (record.was_abandoned) return claim_verdict::run;
    if (record.fingerprint != fingerprint) return claim_verdict::mismatch;
    if (record.result) return claim_verdict::replay;
    return is_running ? claim_verdict::wait : claim_verdict::run;
}

}  // namespace detail

/// Options of an idempotency_table: times, the number of calls, and what it does when it is full.
///
/// Requires: the times and `capacity` are above zero. The times may be `no_limit`.
struct idempotency_options {
    /// How long a call is remembered after it is over, or after its lease has ended.
    std::chrono::nanoseconds remember_for = std::chrono::hours(24);
    /// How long a call may run before a duplicate runs beside it: a duration, or `no_limit`. It has no default.
    ///
    /// With `no_limit`, only complete() and abandon() end a claim, also one that a store has kept over a crash.
    detail::required_lease lease;
    /// The number of records with which the table is full.
    std::size_t capacity = 100'000;
    /// What a full table does with a new call. It has no default. A call is never evicted during its lease.
    retry::when_full when_full;

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(remember_for);
        COTERIE_DETAIL_REFUSE_OVERFLOW(lease);
        if (remember_for.count() <= 0) return "remember_for: expected more than 0";
        if (lease.count() <= 0) return "lease: expected more than 0";
        if (capacity == 0) return "capacity: expected more than 0";
        return nullptr;
    }
};

/// Says whether a call that has arrived must run, wait or be answered again.
///
/// If the clock steps back, no lease gets shorter. It gets longer by about one lease at most, or by a second. A lease
/// from before the step runs only while one table keeps getting calls. Evicting a record from before the step makes new
/// calls with `issued` expired, until the clock reaches that record's time.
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
        /// For `full`: whether the cause is a write that failed. See `store_error()`.
        bool has_store_failed = false;
        /// For `run`: whether the lease of an earlier run has ended without a result. That run may have taken
        /// effect, or may still be running.
        bool is_rerun = false;
    };

    // clang-format off: compilers quote this line in their error
    idempotency_table() = delete;  // Pass options, with .lease = a time or no_limit, and .when_full = retry::when_full::refuse or retry::when_full::evict.
    // clang-format on
    explicit idempotency_table(const idempotency_options& o) : idempotency_table(o, Store(), 0) {}
    /// Makes a table of a store that may have records already.
    ///
    /// The options may differ from the earlier ones. Records keep their times, and expire in the order of their
    /// queue. A store with more than `capacity` records opens whole, and the table is then full. If there are records
    /// and the ledger has no token, as in a store of 0.1.0, tokens go on 2^48 above those of the oldest records.
    idempotency_table(const idempotency_options& o, Store store)
        requires ledger_store<Store>
        : idempotency_table(o, std::move(store), 0) {
        if (ledger_.last_token == 0) skip_unknown_tokens();
    }
    /// Makes a table of a store that has records but no ledger, as those of 0.1.0 have.
    ///
    /// `last_token` is the largest token that was ever given. Unless the store keeps the ledger from now on, a call
    /// that was forgotten before a restart may run again after it.
    idempotency_table(const idempotency_options& o, Store store, std::uint64_t last_token)
        : options_(o),
          store_(std::move(store)),
          ledger_(stored_ledger()),
          time_(ledger_.latest, o.lease) {
        COTERIE_DETAIL_REQUIRE_VALID(o);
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

    /// Reports the result of a call. Errors: fenced, store_failed.
    ///
    /// A lease that has ended does no harm, unless somebody else has taken the call.
    [[nodiscard]] expected<void, idempotency_errc> complete(const Key& key, std::uint64_t token,
                                                            Result result, steady_time now);

    /// Reports that a call is still running. Returns: the new end of the lease. Errors: fenced, store_failed.
    [[nodiscard]] expected<steady_time, idempotency_errc> renew(const Key& key, std::uint64_t token,
                                                                steady_time now);

    /// Reports that a call was not run and left nothing behind. Errors: fenced, store_failed.
    ///
    /// The next request may run it, also with other parameters, as long as the table has room to remember this.
    /// Otherwise the call is expired.
    [[nodiscard]] expected<void, idempotency_errc> abandon(const Key& key, std::uint64_t token);

    /// Returns the number of calls that the table remembers.
    [[nodiscard]] std::size_t size() const noexcept { return store_.size(); }

    /// Returns the number of calls that this object has evicted for lack of room, although they may have run.
    [[nodiscard]] std::uint64_t early_evictions() const noexcept { return early_evictions_; }

    /// Returns how often this object has given the verdict `full` for lack of room.
    [[nodiscard]] std::uint64_t refusals() const noexcept { return refusals_; }

    /// Returns the number of claims with `is_rerun` that this object has given.
    [[nodiscard]] std::uint64_t reruns() const noexcept { return reruns_; }

    /// Returns the time up to which calls without a record are expired: they may have run.
    [[nodiscard]] steady_time horizon() const noexcept { return ledger_.horizon; }

    /// Returns the error of the store's last write that failed, as a std::optional of the error type of its `put`.
    [[nodiscard]] const auto& store_error() const noexcept { return writer_.last_error(); }

private:
    using outcome = expected<void, idempotency_errc>;

    static constexpr claim failed_claim() noexcept {
        return {.verdict = claim_verdict::full, .has_store_failed = true};
    }
    call_ledger stored_ledger() {
        if constexpr (ledger_store<Store>) {
            return store_.ledger();
        } else {
            return {};
        }
    }
    void advance(steady_time now) noexcept {
        ledger_.latest = time_.advance(ledger_.latest, now);
        if (!first_use_) first_use_ = ledger_.latest;
    }
    steady_time after(std::chrono::nanoseconds d) const noexcept {
        return saturating_add(ledger_.latest, d);
    }
    steady_time on_clock(steady_time t) const noexcept { return time_.on_clock(t, ledger_.latest); }
    /// The horizon is made of `since`, and is compared with `issued`. So `since` is a time on the caller's clock, and
    /// never before `earlier`, which the clock has read before.
    steady_time stamp(steady_time earlier) const noexcept {
        return earlier > time_.reading() ? earlier : time_.reading();
    }

    claim answer(const Key& key, const call_record<Result>& record, std::uint64_t fingerprint);
    // These two stay out of line, so that a replay needs no call.
    [[gnu::noinline]] claim take(const Key& key, std::uint64_t fingerprint, steady_time earlier,
                                 bool is_rerun);
    [[gnu::noinline]] outcome forget(const stored_call<Key, Result>& call);
    const call_record<Result>* running(const Key& key, std::uint64_t token);
    void skip_unknown_tokens();
    outcome put(const Key& key, call_record<Result> record);
    outcome erase(const Key& key);
    outcome forget_expired();
    bool is_needed(const call_record<Result>& record) const noexcept;
    bool can_make_room(const call_record<Result>* record) const noexcept;
    outcome make_room();

    idempotency_options options_;
    Store store_;
    detail::store_writer<Key, Result, Store> writer_;
    call_ledger ledger_;
    detail::table_time time_;
    std::optional<steady_time> first_use_;
    std::uint64_t early_evictions_ = 0;
    std::uint64_t refusals_ = 0;
    std::uint64_t reruns_ = 0;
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
    const bool can_erase = forget_expired().has_value();
    // A store that cannot erase can still replay.
    if (const auto* const record = store_.find(key)) return answer(key, *record, fingerprint);
    if (issued <= ledger_.horizon) return {claim_verdict::expired};
    if (!can_erase || !make_room()) return failed_claim();
    if (store_.size() >= options_.capacity) {
        ++refusals_;
        return {claim_verdict::full};
    }
    if (issued <= ledger_.horizon) return {claim_verdict::expired};
    // The call may have been issued before the clock stepped back.
    return take(key, fingerprint, issued <= ledger_.latest ? issued : steady_time::min(), false);
}

template <class Key, class Result, call_store<Key, Result> Store>
inline auto idempotency_table<Key, Result, Store>::answer(const Key& key,
                                                          const call_record<Result>& record,
                                                          std::uint64_t fingerprint) -> claim {
    const bool is_leased = !record.is_over() && ledger_.latest < record.until &&
                           !time_.has_outlasted(record.since, ledger_.latest);
    const claim_verdict verdict = detail::verdict_of(record, fingerprint, is_leased);
    switch (verdict) {
        case claim_verdict::run: return take(key, fingerprint, record.since, !record.was_abandoned);
        case claim_verdict::wait: return {verdict, 0, on_clock(record.until)};
        case claim_verdict::replay:
            return {verdict, record.token, on_clock(record.until), &*record.result};
        default: return {verdict};
    }
}

template <class Key, class Result, call_store<Key, Result> Store>
auto idempotency_table<Key, Result, Store>::take(const Key& key, std::uint64_t fingerprint,
                                                 steady_time earlier, bool is_rerun) -> claim {
    const steady_time until = after(options_.lease);
    const std::uint64_t token = ++ledger_.last_token;
    if (!put(key, {fingerprint, token, stamp(earlier), until, std::nullopt})) return failed_claim();
    if (is_rerun) ++reruns_;
    return {.verdict = claim_verdict::run,
            .token = token,
            .until = on_clock(until),
            .is_rerun = is_rerun};
}

/// The record of a call that the holder of the token runs; null if it does not.
template <class Key, class Result, call_store<Key, Result> Store>
const call_record<Result>* idempotency_table<Key, Result, Store>::running(const Key& key,
                                                                          std::uint64_t token) {
    const call_record<Result>* const record = store_.find(key);
    return record != nullptr && record->token == token && !record->is_over() ? record : nullptr;
}

template <class Key, class Result, call_store<Key, Result> Store>
expected<void, idempotency_errc> idempotency_table<Key, Result, Store>::complete(
    const Key& key, std::uint64_t token, Result result, steady_time now) {
    advance(now);
    const auto* const record = running(key, token);
    if (record == nullptr) return unexpected(idempotency_errc::fenced);
    return put(key, {record->fingerprint, token, stamp(record->since), after(options_.remember_for),
                     std::move(result)});
}

template <class Key, class Result, call_store<Key, Result> Store>
expected<steady_time, idempotency_errc> idempotency_table<Key, Result, Store>::renew(
    const Key& key, std::uint64_t token, steady_time now) {
    advance(now);
    const auto* const record = running(key, token);
    if (record == nullptr) return unexpected(idempotency_errc::fenced);
    const steady_time until = after(options_.lease);
    const auto stored =
        put(key, {record->fingerprint, token, stamp(record->since), until, std::nullopt});
    if (!stored) return unexpected(stored.error());
    return on_clock(until);
}

/// What was given up stays known: an absent key may be one that was run and forgotten.
template <class Key, class Result, call_store<Key, Result> Store>
expected<void, idempotency_errc> idempotency_table<Key, Result, Store>::abandon(
    const Key& key, std::uint64_t token) {
    const auto* const record = running(key, token);
    if (record == nullptr) return unexpected(idempotency_errc::fenced);
    if constexpr (ledger_store<Store>) {
        return put(key, {record->fingerprint, token, stamp(record->since),
                         after(options_.remember_for), std::nullopt, true});
    } else {
        return erase(key);  // A store without a ledger predates `was_abandoned`, and would lose it.
    }
}

template <class Key, class Result, call_store<Key, Result> Store>
auto idempotency_table<Key, Result, Store>::put(const Key& key, call_record<Result> record)
    -> outcome {
    if (writer_.put(store_, ledger_, key, std::move(record))) return {};
    return unexpected(idempotency_errc::store_failed);
}

template <class Key, class Result, call_store<Key, Result> Store>
auto idempotency_table<Key, Result, Store>::erase(const Key& key) -> outcome {
    if (writer_.erase(store_, ledger_, key)) return {};
    return unexpected(idempotency_errc::store_failed);
}

/// Forgets what was over long ago.
template <class Key, class Result, call_store<Key, Result> Store>
inline auto idempotency_table<Key, Result, Store>::forget_expired() -> outcome {
    for (auto oldest = store_.front(true);
         oldest.key != nullptr && oldest.record->until <= ledger_.latest;
         oldest = store_.front(true)) {
        if (const auto forgotten = forget(oldest); !forgotten) return forgotten;
    }
    return {};
}

/// Whether the table owes a duplicate what this record says. A run whose lease has ended may still have taken effect,
/// so it counts for `remember_for` too. It does not count for ever, or dead runs would fill a table that refuses.
template <class Key, class Result, call_store<Key, Result> Store>
bool idempotency_table<Key, Result, Store>::is_needed(
    const call_record<Result>& record) const noexcept {
    if (record.was_abandoned) return false;
    return ledger_.latest <
           (record.result ? record.until : saturating_add(record.until, options_.remember_for));
}

/// Whether there is a record, and it may give its place to a new call.
template <class Key, class Result, call_store<Key, Result> Store>
bool idempotency_table<Key, Result, Store>::can_make_room(
    const call_record<Result>* record) const noexcept {
    if (record == nullptr) return false;
    if (!record->is_over() && ledger_.latest < record->until) return false;
    return options_.when_full == when_full::evict || !is_needed(*record);
}

/// Forgets runs whose lease is over, and then the oldest of what is over, until one more call fits or nothing may go.
template <class Key, class Result, call_store<Key, Result> Store>
inline auto idempotency_table<Key, Result, Store>::make_room() -> outcome {
    while (store_.size() >= options_.capacity) {
        auto oldest = store_.front(false);
        if (!can_make_room(oldest.record)) oldest = store_.front(true);
        if (!can_make_room(oldest.record)) break;
        const bool is_early = is_needed(*oldest.record);
        if (const auto forgotten = forget(oldest); !forgotten) return forgotten;
        if (is_early) ++early_evictions_;
    }
    return {};
}

/// A call was issued before it was claimed, which is all that the horizon needs; one that was given up was not run.
template <class Key, class Result, call_store<Key, Result> Store>
auto idempotency_table<Key, Result, Store>::forget(const stored_call<Key, Result>& call)
    -> outcome {
    steady_time since = call.record->since;
    if constexpr (!ledger_store<Store>) {
        // A store without a ledger predates `since` too. A record without an end may have been written just now.
        const auto span = call.record->result ? options_.remember_for : options_.lease;
        const bool is_endless = span == no_limit || call.record->until == no_limit;
        since = is_endless ? ledger_.latest : call.record->until - span;
    } else if (since == steady_time::min()) {
        // A record of 0.1.0 was written before its own end, and before this table was first used. The options
        // cannot tell more, since they may have changed.
        since = first_use_.value_or(ledger_.latest);
        if (call.record->until < since) since = call.record->until;
    }
    if (!call.record->was_abandoned && since > ledger_.horizon) ledger_.horizon = since;
    const Key key = *call.key;  // which is in what the store erases
    return erase(key);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
