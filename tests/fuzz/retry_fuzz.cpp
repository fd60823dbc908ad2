// SPDX-License-Identifier: BSL-1.0

// Any bytes are what a receiver or a table knows, or an error with a place in them; and that has no other bytes.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/dedup_wire.hpp>
#include <coterie/retry/idempotency_wire.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "decoded.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto input = std::as_bytes(std::span(data, size));
    (void)fuzz::decoded<coterie::retry::sequence_window<>>(input);
    (void)fuzz::decoded<coterie::retry::producer_sequencer<std::string>>(input);
    using record = coterie::retry::call_record<std::string>;
    (void)(size > 0 && data[0] == 0 ? fuzz::migrated<record>(input) : fuzz::decoded<record>(input));
    (void)fuzz::decoded<coterie::retry::call_ledger>(input);
    using keys = coterie::retry::dedup_snapshot<std::string>;
    if (const auto snapshot = fuzz::decoded<keys>(input)) {
        using namespace std::chrono_literals;
        using coterie::retry::dedup_verdict;
        using coterie::retry::when_full;
        const coterie::steady_time now(1h);
        for (const when_full choice : {when_full::refuse, when_full::evict}) {
            coterie::retry::dedup_window<std::string> window(
                {.remember_for = 24h, .capacity = 4, .when_full = choice}, *snapshot, now);
            std::size_t young = 0;
            for (const auto& [age, key] : snapshot->seen) {
                if (age >= 24h) continue;
                fuzz::demand(window.insert(key, now) == dedup_verdict::duplicate);
                ++young;
            }
            fuzz::demand(window.size() == young);

            const std::string new_key(size + 1, 'x');  // longer than any key of the input
            const bool is_refused = choice == when_full::refuse && young >= 4;
            fuzz::demand(window.insert(new_key, now) ==
                         (is_refused ? dedup_verdict::full : dedup_verdict::accepted));
            fuzz::demand(window.size() ==
                         (is_refused ? young : std::min<std::size_t>(young + 1, 4)));
            fuzz::demand(fuzz::decoded<keys>(coterie::encode(window.snapshot(now))).has_value());
        }
    }
    return 0;
}
