// SPDX-License-Identifier: BSL-1.0

// Generating, formatting and parsing ids. The generators use the real clock and the real entropy.

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <latch>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/core/clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/id/uuid_v7_generator.hpp>

#include "overview/plain_id_text.hpp"
#include "overview/row.hpp"
#include "support/burst_layout.hpp"
#include "support/clock_reads.hpp"
#include "support/measure.hpp"
#include "support/sweep.hpp"

namespace {

namespace id = coterie::id;
namespace plain = bench::plain;
using bench::overview::each_call;
using bench::overview::inputs;
using bench::overview::row;
using snowflake = id::snowflake<id::layouts::twitter>;

constexpr std::size_t cache_line = 64;

/// Adds the rows that format and parse an `Id`. `Plain` does the same to the id's bits, as `bits_of` returns them.
template <class Id, class Plain>
void add_text_rows(const std::string& name, const std::vector<Id>& ids, auto bits_of) {
    using buffer = std::array<char, Id::max_text_size>;
    std::vector<std::string> texts;
    std::vector<decltype(bits_of(ids[0]))> bits;
    for (const Id& one : ids) {
        texts.push_back(coterie::to_string(one));
        bits.push_back(bits_of(one));
        buffer text{};
        const char* const end = Plain::format(bits.back(), text);
        bench::require(std::string_view(text.data(), end) == texts.back(), "both format alike");
        bench::require(Plain::parse(texts.back()) == bits.back(), "both parse alike");
    }

    const auto format = [ids, text = buffer()](std::size_t i) mutable {
        return ids[i].to_chars(std::span(text));
    };
    const auto plain_format = [bits, text = buffer()](std::size_t i) mutable {
        return Plain::format(bits[i], text);
    };
    row(name + ": format", each_call(format), Plain::format_name, each_call(plain_format));

    const auto parse = [texts](std::size_t i) { return Id::parse(texts[i]); };
    const auto plain_parse = [texts](std::size_t i) { return Plain::parse(texts[i]); };
    row(name + ": parse", each_call(parse), Plain::parse_name, each_call(plain_parse));
}

/// Measures `call()` while a second thread makes the same calls all the time.
template <class Call>
void beside_a_thread(benchmark::State& state, Call call) {
    std::latch has_started(1);
    const std::jthread other([&](const std::stop_token& stop) {
        has_started.count_down();
        while (!stop.stop_requested()) bench::keep(call());
    });
    has_started.wait();
    each_call([&](std::size_t) { return call(); })(state);
}

/// The times of this row are medians, because the fastest run would be one in which the second thread had no core.
void add_shared_snowflake_row() {
    const char* const baseline =
        "Snowflake: generate, 2 threads, baseline: clock read, atomic write";
    const auto generate = [](benchmark::State& state) {
        id::snowflake_generator generator(bench::burst_layout{}, id::static_lease(1),
                                          coterie::no_mark());
        beside_a_thread(state, [&] { return generator.next().value(); });
    };
    const auto plain_generate = [](benchmark::State& state) {
        alignas(cache_line) std::atomic<std::uint64_t> word = 0;
        beside_a_thread(state, [&] { return bench::read_clock_and_exchange(word); });
    };
    bench::measure("Snowflake: generate, 2 threads", baseline, generate)->UseManualTime();
    bench::measure(baseline, {}, plain_generate)->UseManualTime();
}

void add_snowflake_rows() {
    const auto generate = [](benchmark::State& state) {
        id::snowflake_generator generator(bench::burst_layout{}, id::static_lease(1),
                                          coterie::no_mark());
        each_call([&](std::size_t) { return generator.next().value(); })(state);
    };
    const auto plain_generate = [](benchmark::State& state) {
        std::atomic<std::uint64_t> word = 0;
        each_call([&](std::size_t) { return bench::read_clock_and_exchange(word); })(state);
    };
    row("Snowflake: generate", generate, "clock read, atomic write", plain_generate);
    add_shared_snowflake_row();

    coterie::rng random(1);
    std::vector<snowflake> ids(inputs);
    for (snowflake& one : ids) one = snowflake::from_value(random() & snowflake::max_value).value();
    add_text_rows<snowflake, plain::decimal_text>("Snowflake", ids,
                                                  [](snowflake one) { return one.value(); });
}

template <class Id, class Plain>
void add_128_bit_rows(const std::string& name, auto generate) {
    row(name + ": generate", each_call([generate](std::size_t) { return generate().value(); }),
        "a clock read", each_call([](std::size_t) { return bench::read_clock(); }));

    coterie::rng random(1);
    std::vector<Id> ids(inputs);
    for (Id& one : ids) {
        const std::uint64_t high = random();
        one = Id::from_words(high, random());
    }
    add_text_rows<Id, Plain>(name, ids,
                             [](const Id& one) { return plain::bits128{one.high(), one.low()}; });
}

/// Adds the two ways to spend less time on reading the clock.
void add_fast_uuid_rows() {
    const auto in_batches = [](benchmark::State& state) {
        constexpr std::size_t batches = 32;
        id::uuid_v7_generator<> generator;
        std::vector<id::uuid> ids(inputs);
        const auto fill = [&](std::size_t) { generator.next_n(ids).value(); };
        while (state.KeepRunningBatch(batches * inputs))
            bench::overview::time_batch(state, batches, fill);
    };
    row("UUIDv7: next_n, each of 1,024", in_batches, "a clock read",
        each_call([](std::size_t) { return bench::read_clock(); }));

    const auto coarse = [](benchmark::State& state) {
        id::uuid_v7_generator<coterie::coarse_clock> generator;
        each_call([&](std::size_t) { return generator.next().value(); })(state);
    };
    row("UUIDv7: next with coarse_clock", coarse, "a coarse clock read",
        each_call([](std::size_t) { return bench::read_coarse_clock(); }));
}

[[maybe_unused]] const bool ids_registered = [] {
    add_snowflake_rows();
    add_128_bit_rows<id::ulid, plain::ulid_text>("ULID", [] { return id::generate_ulid(); });
    add_128_bit_rows<id::uuid, plain::uuid_text>("UUIDv7", [] { return id::generate_uuid_v7(); });
    add_fast_uuid_rows();
    return true;
}();

}  // namespace
