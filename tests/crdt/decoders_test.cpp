// SPDX-License-Identifier: BSL-1.0

// What holds of every decoder of the library: it keeps to the limit of memory, it takes back what was encoded, and it
// takes nothing but canonical bytes.

#include "support/allocation_counter.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/retired_replicas.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/retry/dedup_wire.hpp>
#include <coterie/retry/idempotency_wire.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "crdt/any_state.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

using bytes_type = std::vector<std::byte>;

/// A decoder of some type, and an encoding of it that is to decode.
struct subject {
    std::string type;
    bytes_type bytes;
    /// Decodes, and encodes what came out.
    std::function<coterie::expected<bytes_type, decode_error>(std::span<const std::byte>)> again;
    /// Decodes within a limit of memory. Returns the error, if there is one.
    std::function<std::optional<decode_error>(std::span<const std::byte>, std::size_t)> within;
};

template <class T>
subject of(std::string type, const T& x) {
    return {
        std::move(type), encode(x),
        [](std::span<const std::byte> bytes) -> coterie::expected<bytes_type, decode_error> {
            const auto back = decode<T>(bytes);
            if (!back.has_value()) return coterie::unexpected(back.error());
            return encode(*back);
        },
        [](std::span<const std::byte> bytes, std::size_t memory) -> std::optional<decode_error> {
            const auto back = decode<T>(bytes, {.max_memory = memory});
            if (!back.has_value()) return back.error();
            return std::nullopt;
        }};
}

subject of(const test::named_state& type, const test::any_state& state) {
    const test::any_state empty = type.empty;
    return {
        type.type, state.encode(),
        [empty](std::span<const std::byte> bytes) -> coterie::expected<bytes_type, decode_error> {
            const auto back = empty.decode(bytes);
            if (!back.has_value()) return coterie::unexpected(back.error());
            return back->encode();
        },
        [empty](std::span<const std::byte> bytes,
                std::size_t memory) -> std::optional<decode_error> {
            const auto back = empty.decode(bytes, {.max_memory = memory});
            if (!back.has_value()) return back.error();
            return std::nullopt;
        }};
}

std::string text_of(std::uint64_t x) {
    return std::string(x % 40, static_cast<char>('a' + x % 26)) + std::to_string(x);
}

/// A column of `n` elements, of which `f(i)` is one.
template <class F>
auto column(std::uint64_t n, F&& f) {
    std::vector<std::invoke_result_t<F, std::uint64_t>> all;
    for (std::uint64_t i = 0; i < n; ++i) all.push_back(f(i));
    return all;
}

/// One of each type that has a codec, of about `n` elements.
std::vector<subject> every_subject(std::uint64_t n) {
    using causality::replica_id;
    using std::chrono::nanoseconds;
    std::vector<subject> all;
    const auto add = [&all](const char* type, const auto& x) { all.push_back(of(type, x)); };

    add("column of integers", column(n, [](auto i) { return i; }));
    add("column of booleans", column(n, [](auto i) { return i % 3 == 0; }));
    add("column of texts", column(n, text_of));
    add("column of empty texts", column(n, [](auto) { return std::string(); }));
    add("column of wide options",
        column(n, [](auto) { return std::optional<std::array<std::uint64_t, 32>>(); }));
    add("column of columns",
        column(n, [](auto i) { return std::vector<std::uint64_t>(i % 9, i); }));
    add("column of nothing", column(n, [](auto) { return nothing(); }));
    add("column of empty arrays", column(n, [](auto) { return std::array<int, 0>(); }));
    add("column of pairs of nothing",
        column(n, [](auto) { return std::pair<nothing, std::array<nothing, 2>>(); }));
    add("column of options of nothing", column(n, [](auto i) {
            return i % 2 == 0 ? std::optional<nothing>() : std::optional<nothing>(nothing());
        }));
    add("text", std::string(n, 'x'));
    add("column of ulids", column(n, [](auto i) { return id::ulid::from_words(i, i); }));
    add("column of uuids", column(n, [](auto i) { return id::uuid::from_words(i, i); }));
    add("column of snowflakes", column(n, [](auto i) {
            return id::snowflake<id::layouts::twitter>::from_value(i).value();
        }));

    causality::version_vector<> versions;
    causality::causal_context<> events;
    causality::causal_context<std::string> named_events;
    causality::retired_replicas<> retired;
    causality::dotted_version_vector_set<std::string> siblings;
    for (std::uint64_t i = 0; i < n; ++i) {
        versions.raise({i, 0}, i + 1);
        events.insert({{i % 5, 0}, 2 * i + 1});
        named_events.insert({text_of(i % 50), i + 1});
        (void)retired.retire({i, 1}, i + 1);
        (void)siblings.put({}, text_of(i), {i % 7, 0});
    }
    add("version_vector", versions);
    add("vector_clock", causality::vector_clock<>(versions));
    add("causal_context", events);
    add("causal_context of texts", named_events);
    add("retired_replicas", retired);
    add("dotted_version_vector_set", siblings);
    add("column of timestamps", column(n, [](auto i) {
            return std::pair(causality::lamport_timestamp<std::string>{i, text_of(i)},
                             causality::hybrid_timestamp::from_word(i));
        }));

    retry::dedup_snapshot<std::string> seen;
    retry::producer_sequencer<std::string> numbers(3);
    for (std::uint64_t i = 0; i < n; ++i) {
        seen.seen.push_back({nanoseconds(n - i), text_of(i)});
        (void)numbers.next(text_of(i));
    }
    add("dedup_snapshot", seen);
    add("producer_sequencer", numbers);
    retry::sequence_window<> window;
    (void)window.accept({7, 0});
    add("sequence_window", window);
    retry::call_record<std::string> record;
    record.result = std::string(n, 'r');
    add("call_record", record);
    add("call_ledger", retry::call_ledger());

    crdt::anti_entropy_message<crdt::g_set<std::string>> message{.session = 1, .up_to = n};
    if (n > 0) message.delta.emplace();
    for (std::uint64_t i = 0; i < n; ++i) (void)message.delta->add(text_of(i));
    add("anti_entropy_message", message);

    rng random(test::seed(), "states");
    for (const auto& type : test::every_type()) {
        test::any_state state = type.empty;
        for (std::uint64_t i = 0; i < n; ++i) {
            const std::uint64_t what = random();
            // Seldom a clear: most of what is added is to stay.
            (void)state.change(i % 5, what % 8 < 7 || i % 64 == 0 ? what : 0, random() % (2 * n));
        }
        all.push_back(of(type, state));
    }
    return all;
}

}  // namespace

TEST_CASE("what was encoded decodes, and encodes to the same bytes") {
    for (const std::uint64_t n : {0U, 1U, 2U, 30U, 300U}) {
        for (const subject& x : every_subject(n)) {
            CAPTURE(x.type, n);
            const auto again = x.again(x.bytes);
            REQUIRE(again.has_value());
            REQUIRE(*again == x.bytes);
        }
    }
}

TEST_CASE("bytes that decode are canonical, also where a part of them is damaged or comes twice") {
    rng random(test::seed(), "damage");
    for (const subject& x : every_subject(4)) {
        std::size_t accepted = 0;
        for (int round = 0; round < 2000; ++round) {
            bytes_type bytes = x.bytes;
            const std::size_t at = uniform_below(random, bytes.size() + 1);
            const std::size_t size = uniform_below(
                random, std::min<std::size_t>(bytes.size() - std::min(at, bytes.size()), 40) + 1);
            const auto begin = bytes.begin() + static_cast<std::ptrdiff_t>(at);
            if (round % 2 == 0) {
                const bytes_type part(begin, begin + static_cast<std::ptrdiff_t>(size));
                bytes.insert(begin, part.begin(), part.end());
            }
            for (std::uint64_t n = uniform_below(random, 3); n > 0 && !bytes.empty(); --n) {
                std::byte& b = bytes[uniform_below(random, bytes.size())];
                b = static_cast<std::byte>(std::to_integer<std::uint64_t>(b) +
                                           uniform_below(random, 5) + 254);
            }
            const auto again = x.again(bytes);
            if (!again.has_value()) continue;
            ++accepted;
            CAPTURE(x.type, round);
            // A record of version 0 is one of an earlier release, and is written again as version 1.
            if (x.type == "call_record" && bytes[0] == std::byte{0}) bytes[0] = std::byte{1};
            // A struct may have trailing fields that are empty, and so consist of zeros. They are not written again.
            if (x.type == "struct" && bytes[0] > again->front()) {
                bytes[0] = again->front();
                while (bytes.size() > again->size() && bytes.back() == std::byte{0})
                    bytes.pop_back();
            }
            REQUIRE(*again == bytes);
        }
        CAPTURE(x.type);
        CHECK(accepted > 0);
    }
}

#if COTERIE_COUNTS_ALLOCATIONS

TEST_CASE("decoding never holds more memory than the limit, and little less is enough") {
    for (const std::uint64_t n : {1U, 100U, 3'000U}) {
        for (const subject& x : every_subject(n)) {
            CAPTURE(x.type, n, x.bytes.size());
            std::ptrdiff_t needed = 0;
            const auto is_enough = [&](std::size_t memory) {
                CAPTURE(memory);
                std::optional<decode_error> error;
                const auto used = test::allocations_of([&] { error = x.within(x.bytes, memory); });
                // What the test itself holds is not much.
                REQUIRE(used.peak <= static_cast<std::ptrdiff_t>(memory) + 1'000);
                if (error.has_value()) {
                    REQUIRE(error->code == decode_errc::memory_exceeded);
                } else {
                    needed = used.peak;
                }
                return !error.has_value();
            };
            std::size_t enough = 16;
            while (!is_enough(enough)) enough *= 2;
            // The least limit that suffices is the one that may be below what is held.
            for (std::size_t step = enough / 4; step > enough / 64; step /= 2) {
                if (is_enough(enough - step)) enough -= step;
            }
            // A boolean counts as a byte, but takes a bit.
            CHECK(enough <= static_cast<std::size_t>(needed) * 8 + 1'000);
        }
    }
}

#endif
