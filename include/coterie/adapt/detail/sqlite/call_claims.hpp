// SPDX-License-Identifier: BSL-1.0
#pragma once

// The calls of an sqlite_idempotency_table that are in flight, in front of its file.
//
// A claim needs no lease here. Only one process has the file, and that process knows which work has not returned. So a
// claim on the disk that is not in memory belongs to work that was interrupted, and the next request may take it.
// Work that has not returned keeps its claim for `max_work_time`, which is unlimited by default.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/detail/sqlite/call_file.hpp>
#include <coterie/adapt/sqlite_call_error.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>
#include <coterie/retry/idempotency_table.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Decides what happens to each request. Thread safety: none.
///
/// Its time is that of the file, plus the time since it was opened. No wall clock can therefore expire a record.
class call_claims {
public:
    /// The stored response, or else the right to run the work.
    struct claim {
        std::optional<std::string> response;
        std::uint64_t token = 0;
        bool is_rerun = false;
    };

    call_claims(call_file file, std::chrono::nanoseconds remember_for,
                std::chrono::nanoseconds max_work_time)
        : file_(std::move(file)), remember_for_(remember_for), max_work_time_(max_work_time) {}
    call_claims(const call_claims&) = delete;
    call_claims& operator=(const call_claims&) = delete;
    // Each of these responses was reported as not stored already.
    ~call_claims() { [[maybe_unused]] const auto stored = store_responses(); }

    /// `had_fingerprint` tells whether another fingerprint in the file is that of the same request.
    [[nodiscard]] expected<claim, sqlite_call_error> begin(
        std::string_view key, std::uint64_t fingerprint,
        callback<bool(std::uint64_t)> had_fingerprint, std::chrono::nanoseconds uptime) {
        if (key.empty() || key.size() > max_key_bytes) return fail(sqlite_call_errc::bad_key);
        const auto is_stored = store_responses();
        const steady_time now = time_at(uptime);
        const auto own = in_flight_.find(key);
        const bool is_in_flight = own != in_flight_.end();
        if (is_in_flight) {
            const bool is_held = now < saturating_add(own->second.since, max_work_time_);
            const auto verdict = retry::detail::verdict_of(own->second, fingerprint, is_held);
            if (verdict == retry::claim_verdict::mismatch) return fail(sqlite_call_errc::mismatch);
            if (verdict == retry::claim_verdict::wait) return fail(sqlite_call_errc::in_progress);
            if (verdict == retry::claim_verdict::replay)
                return fail(sqlite_call_errc::response_not_stored, to_string(is_stored.error()));
        }

        auto found = file_.find(key);
        if (!found.has_value()) return fail_before_work(found.error());
        std::optional<record>& earlier = *found;
        const bool is_remembered = earlier.has_value() && now < earlier->until;
        if (is_remembered) {
            if (earlier->fingerprint != fingerprint && had_fingerprint(earlier->fingerprint))
                earlier->fingerprint = fingerprint;
            const auto verdict = retry::detail::verdict_of(*earlier, fingerprint, false);
            if (verdict == retry::claim_verdict::mismatch) return fail(sqlite_call_errc::mismatch);
            if (verdict == retry::claim_verdict::replay) return claim{std::move(earlier->result)};
        }

        // New work waits for the responses in memory, which would otherwise grow without a limit.
        if (!is_stored.has_value()) return fail_before_work(is_stored.error());
        record claimed{fingerprint, 0, now, saturating_add(now, remember_for_), std::nullopt};
        const auto written = file_.claim(key, claimed, in_flight_.size());
        if (!written.has_value()) return fail_before_work(written.error());
        in_flight_.insert_or_assign(std::string(key), claimed);
        return claim{std::nullopt, claimed.token, is_remembered || is_in_flight};
    }

    /// Stores the response of a claim. If that fails, the response stays in memory for the next attempt.
    [[nodiscard]] expected<void, sqlite_call_error> complete(std::string_view key,
                                                             std::uint64_t token,
                                                             std::string response,
                                                             std::chrono::nanoseconds uptime) {
        // SQLite would never take such a row. An empty response cannot be decoded, but keeps the work from running again.
        if (response.size() > max_response_bytes) response.clear();
        const auto own = in_flight_.find(key);
        if (own == in_flight_.end() || own->second.token != token)
            return fail(sqlite_call_errc::fenced);
        record& done = own->second;
        done.since = time_at(uptime);
        done.until = saturating_add(done.since, remember_for_);
        done.result = std::move(response);
        const auto written = file_.complete(key, done);
        if (!written.has_value())
            return fail(sqlite_call_errc::response_not_stored, to_string(written.error()));
        in_flight_.erase(own);
        return {};
    }

    /// Ends a claim whose work gave no response. Its record on the disk already says so.
    void interrupt(std::string_view key, std::uint64_t token) noexcept {
        const auto own = in_flight_.find(key);
        if (own != in_flight_.end() && own->second.token == token) in_flight_.erase(own);
    }

private:
    using record = call_file::record;

    static constexpr std::size_t max_key_bytes = 1024;
    static constexpr std::size_t max_response_bytes = 999'000'000;

    static unexpected<sqlite_call_error> fail(sqlite_call_errc code, std::string detail = {}) {
        return unexpected(sqlite_call_error{code, std::move(detail)});
    }
    static unexpected<sqlite_call_error> fail_before_work(const sqlite_error& e) {
        if (e.code == sqlite_errc::no_space)
            return fail(sqlite_call_errc::no_space, e.file + ": " + e.detail);
        return fail(sqlite_call_errc::store_failed, to_string(e));
    }

    [[nodiscard]] steady_time time_at(std::chrono::nanoseconds uptime) const noexcept {
        return saturating_add(file_.latest(), uptime);
    }

    expected<void, sqlite_error> store_responses() {
        for (auto call = in_flight_.begin(); call != in_flight_.end();) {
            if (!call->second.result) {
                ++call;
                continue;
            }
            if (auto written = file_.complete(call->first, call->second); !written.has_value())
                return written;
            call = in_flight_.erase(call);
        }
        return {};
    }

    call_file file_;
    std::chrono::nanoseconds remember_for_;
    std::chrono::nanoseconds max_work_time_;
    // A record with a result is one whose response could not be stored.
    std::map<std::string, record, std::less<>> in_flight_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
