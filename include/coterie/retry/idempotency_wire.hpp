// SPDX-License-Identifier: BSL-1.0
#pragma once

// The bytes of an idempotency table's records and ledger, for a store that is not in memory. A steady time has a
// meaning on one machine only, until its next boot. So a store that outlives a reboot must give the table a clock
// that never goes back.
//
//   std::vector<std::byte> row = encode(retry::call_record<std::string>{...});

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/retry/call_record.hpp>

/// Encodes a call_record.
///
/// The bytes are the version 1, the fingerprint, the token, two times in nanoseconds, the result, and whether the call
/// was given up. Version 0 has two layouts: 0.1.1 wrote the same fields, and 0.1.0 wrote neither the first time nor
/// the last field. Bytes that are valid in both are read so that a finished call does not run again, unless
/// `decode_limits::written_by` names the release.
template <coterie::encodable Result>
struct coterie::codec<coterie::retry::call_record<Result>> {
    static constexpr void encode(writer& w, const retry::call_record<Result>& x) {
        w.version(1);
        w.fixed(x.fingerprint);
        w.varint(x.token);
        w.svarint(x.since.time_since_epoch().count());
        w.svarint(x.until.time_since_epoch().count());
        encode_to(w, x.result);
        w.boolean(x.was_abandoned);
    }
    /// Errors: invalid_value if a call was given up and has a result; unsupported_version.
    [[nodiscard]] static constexpr expected<retry::call_record<Result>, decode_error> decode(
        reader& r) {
        if (r.version(1) == 1) return r.result(read_fields(r, true));
        for (search layouts(r);;) {
            const bool has_since = search::layout(r) == wire_release::commit_ec43dc4;
            auto x = read_fields(r, has_since);
            if (has_since && looks_like_6e15778(x)) search::mark_unlikely(r);
            if (layouts.is_settled()) return r.result(std::move(x));
        }
    }

private:
    using search = detail::layout_search;

    static constexpr retry::call_record<Result> read_fields(reader& r, bool has_since) {
        retry::call_record<Result> x;
        x.fingerprint = r.fixed<std::uint64_t>();
        x.token = r.varint();
        if (has_since) x.since = steady_time(std::chrono::nanoseconds(r.svarint()));
        x.until = steady_time(std::chrono::nanoseconds(r.svarint()));
        x.result = r.value<std::optional<Result>>();
        x.was_abandoned = has_since && r.boolean();
        if (x.was_abandoned && x.result) (void)r.fail(decode_errc::invalid_value);
        return x;
    }

    // Where 0.1.1 has `until`, 0.1.0 has the byte that says whether there is a result. Misread as a time, that
    // byte is -1 ns for a finished call and 0 for one in flight. The record would be over at once, and the call would
    // run again.
    static constexpr bool looks_like_6e15778(const retry::call_record<Result>& x) {
        const auto until = x.until.time_since_epoch().count();
        return until == -1 || (until == 0 && x.since > x.until);
    }
};

/// Encodes a call_ledger: a version, two times in nanoseconds, the token.
template <>
struct coterie::codec<coterie::retry::call_ledger> {
    static COTERIE_DETAIL_CONSTEXPR void encode(writer& w, const retry::call_ledger& x) {
        w.version(0);
        w.svarint(x.horizon.time_since_epoch().count());
        w.svarint(x.latest.time_since_epoch().count());
        w.varint(x.last_token);
    }
    [[nodiscard]] static constexpr expected<retry::call_ledger, decode_error> decode(reader& r) {
        retry::call_ledger x;
        (void)r.version(0);
        x.horizon = steady_time(std::chrono::nanoseconds(r.svarint()));
        x.latest = steady_time(std::chrono::nanoseconds(r.svarint()));
        x.last_token = r.varint();
        return r.result(x);
    }
};
