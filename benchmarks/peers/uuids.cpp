// SPDX-License-Identifier: BSL-1.0

// The same work on UUIDs by coterie, Boost.UUID and libuuid, as benchmarks named <library>/<work>. table.py runs them.
//
// A library is a struct with the same four functions, so that all are timed by the same loops on the same ids. Each mints from a
// secure source that belongs to the calling thread, and each parser validates its input.

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/core/random.hpp>
#include <coterie/id/generate.hpp>
#include <coterie/id/uuid.hpp>

#include "support/measure.hpp"

#ifdef COTERIE_HAS_BOOST_UUID
#include <boost/uuid/random_generator.hpp>
#include <boost/uuid/time_generator_v7.hpp>
#include <boost/uuid/uuid.hpp>
#include <boost/uuid/uuid_io.hpp>
#include <boost/version.hpp>
#endif
#ifdef COTERIE_LIBUUID_VERSION
#include <uuid/uuid.h>
#endif

namespace {

constexpr std::size_t samples = 1024;
constexpr std::size_t text_size = 36;
using text = std::array<char, text_size + 1>;  // libuuid reads and writes a null at the end.
constexpr std::size_t cache_line = 64;

struct ours {
    using uuid = coterie::id::uuid;

    static auto mint_v4() { return coterie::id::generate_uuid_v4(); }
    static auto mint_v7() { return coterie::id::generate_uuid_v7(); }
    static void to_chars(const uuid& id, text& to) {
        id.to_chars(std::span(to).first<text_size>());
    }
    static bool parse(const text& from, uuid& id) {
        const auto parsed = uuid::parse(std::string_view(from.data(), text_size));
        if (parsed.has_value()) id = *parsed;
        return parsed.has_value();
    }
};

#ifdef COTERIE_HAS_BOOST_UUID
struct boost_uuid {
    using uuid = boost::uuids::uuid;

    static uuid mint_v4() {
        thread_local boost::uuids::random_generator generator;
        return generator();
    }
    static uuid mint_v7() {
        thread_local boost::uuids::time_generator_v7 generator;
        return generator();
    }
    static void to_chars(const uuid& id, text& to) {
        boost::uuids::to_chars(id, to.data(), to.data() + text_size);
    }
    static bool parse(const text& from, uuid& id) {
        return static_cast<bool>(
            boost::uuids::from_chars(from.data(), from.data() + text_size, id));
    }
};
#endif

#ifdef COTERIE_LIBUUID_VERSION
/// The libuuid of Debian 12 has no version 7.
struct libuuid {
    using uuid = std::array<unsigned char, 16>;

    static uuid mint_v4() {
        uuid id;
        uuid_generate_random(id.data());
        return id;
    }
    static void to_chars(const uuid& id, text& to) { uuid_unparse_lower(id.data(), to.data()); }
    static bool parse(const text& from, uuid& id) {
        return uuid_parse(from.data(), id.data()) == 0;
    }
};
#endif

/// The sample ids in the type of a library, and their texts.
template <class Library>
struct sample {
    std::vector<text> texts{samples};
    std::vector<typename Library::uuid> ids{samples};
    bool round_trips = true;

    sample() {
        coterie::rng random(1, "ids");
        for (std::size_t i = 0; i < samples; ++i) {
            const std::uint64_t high = random();
            ours::to_chars(ours::uuid::from_words(high, random()), texts[i]);
            text written{};
            if (Library::parse(texts[i], ids[i])) Library::to_chars(ids[i], written);
            round_trips = round_trips && written == texts[i];
        }
    }
};

/// Times `call(sample, index)` on each id in turn.
template <class Library, class Call>
void measure_text(const std::string& name, Call call) {
    bench::measure(name.c_str(), {}, [call](benchmark::State& state) mutable {
        const sample<Library> s;
        if (!s.round_trips) state.SkipWithError("the library does not write the text that it read");
        std::size_t i = 0;
        for ([[maybe_unused]] auto _ : state) {
            call(s, i++ % samples);
            benchmark::ClobberMemory();
        }
    });
}

template <class Library>
void measure_library(const std::string& name) {
    bench::measure_call((name + "/mint v4").c_str(), {}, [] { return Library::mint_v4(); });
    if constexpr (requires { Library::mint_v7(); })
        bench::measure_call((name + "/mint v7").c_str(), {}, [] { return Library::mint_v7(); });
    // The time of a wide store depends on its address. A text has an odd size, so these start at each byte of a cache line.
    using texts = std::array<text, cache_line>;
    measure_text<Library>(name + "/to_chars",
                          [all = texts()](const auto& s, std::size_t i) mutable {
                              text& to = all[i % cache_line];
                              Library::to_chars(s.ids[i], to);
                              benchmark::DoNotOptimize(to.data());
                          });
    measure_text<Library>(name + "/parse",
                          [id = typename Library::uuid()](const auto& s, std::size_t i) mutable {
                              benchmark::DoNotOptimize(Library::parse(s.texts[i], id));
                              benchmark::DoNotOptimize(&id);
                          });
}

[[maybe_unused]] const bool registered = [] {
    measure_library<ours>("coterie");
#ifdef COTERIE_HAS_BOOST_UUID
    measure_library<boost_uuid>("Boost.UUID " + std::to_string(BOOST_VERSION / 100'000) + "." +
                                std::to_string(BOOST_VERSION / 100 % 1'000));
#endif
#ifdef COTERIE_LIBUUID_VERSION
    measure_library<libuuid>("libuuid " COTERIE_LIBUUID_VERSION);
#endif
    return true;
}();

}  // namespace
