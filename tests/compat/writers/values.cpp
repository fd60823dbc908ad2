// SPDX-License-Identifier: BSL-1.0

// Writes what a release makes of every codec and envelope of id, causality, crdt and retry, and a high-water mark.
// To add a release, run in the root of the repository:
//
//   release=ec43dc4; old=$(mktemp -d); git archive $release include | tar -x -C "$old"
//   g++ -std=c++23 -I"$old/include" -Itests tests/compat/writers/values.cpp -o "$old/write"
//   "$old/write" tests/data/releases/$release/values
//
// A second argument asks for that many rounds of other random values, for a comparison that is not committed.
// A row of values.tsv has a type, a label, the bytes, and the value as the release reads it (compat/value_text.hpp).

#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <expected>
#include <filesystem>
#include <fstream>
#include <optional>
#include <random>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/retired_replicas.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/wire_type.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/dedup_snapshot.hpp>
#include <coterie/retry/dedup_window.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "../../core/bytes.hpp"
#include "../../crdt/remove_key.hpp"
#include "../crdt_calls.hpp"
#include "../value_text.hpp"

using namespace coterie;
using namespace coterie::test::stored;

namespace {

/// Makes random values. The standard fixes the numbers of its engine, so a run can be repeated.
class sampler {
public:
    explicit sampler(std::uint64_t seed) : random_(seed) {}

    std::uint64_t below(std::uint64_t n) { return random_() % n; }

    template <class T>
    T make() {
        return make(std::type_identity<T>());
    }

    /// Makes any change to a CRDT, and returns the delta.
    template <class S>
    S change(S& s, std::uint64_t replica) {
        return or_none<S>(try_change(s, replica));
    }

private:
    template <class T>
    using tag = std::type_identity<T>;

    /// Half of all numbers are 0 or 1: these can be mistaken for a count or a boolean.
    std::uint64_t number() {
        const std::uint64_t bits = random_();
        return below(2) == 0 ? bits % 2 : bits >> below(64);
    }
    std::string text() { return below(3) == 0 ? "" : sample_key<std::string>(below(200)); }
    causality::replica_id replica() { return sample_replica(1 + below(sample_replicas)); }
    steady_time time() {
        return steady_time(std::chrono::nanoseconds(1 + below(std::uint64_t{1} << 50)));
    }

    template <std::integral T>
    T make(tag<T> /*type*/) {
        return static_cast<T>(below(4) == 0 ? 0 - number() : number());
    }
    std::string make(tag<std::string> /*type*/) { return text(); }
    template <class A, class B>
    std::pair<A, B> make(tag<std::pair<A, B>> /*type*/) {
        return {make<A>(), make<B>()};
    }
    template <class T>
    std::optional<T> make(tag<std::optional<T>> /*type*/) {
        return below(3) == 0 ? std::nullopt : std::optional(make<T>());
    }
    template <class T>
    std::array<T, 3> make(tag<std::array<T, 3>> /*type*/) {
        return {make<T>(), make<T>(), make<T>()};
    }
    template <class T>
    std::vector<T> make(tag<std::vector<T>> /*type*/) {
        std::vector<T> all;
        for (std::uint64_t n = below(6); n > 0; --n) all.push_back(make<T>());
        return all;
    }
    template <class Layout>
    id::snowflake<Layout> make(tag<id::snowflake<Layout>> /*type*/) {
        for (std::uint64_t bits = random_();; bits >>= 1) {
            if (const auto x = id::snowflake<Layout>::from_value(bits)) return *x;
        }
    }
    causality::replica_id make(tag<causality::replica_id> /*type*/) {
        return {random_(), number()};
    }
    causality::hybrid_timestamp make(tag<causality::hybrid_timestamp> /*type*/) {
        return causality::hybrid_timestamp::from_word((1'770'076'800'000U << 16) + below(1 << 20));
    }
    causality::lamport_timestamp<causality::replica_id> make(
        tag<causality::lamport_timestamp<causality::replica_id>> /*type*/) {
        return {number(), replica()};
    }
    causality::vector_clock<> make(tag<causality::vector_clock<>> /*type*/) {
        return causality::vector_clock<>(make<causality::version_vector<>>());
    }
    template <class Result>
    retry::call_record<Result> make(tag<retry::call_record<Result>> /*type*/) {
        retry::call_record<Result> x;
        const steady_time now = time();
        x.fingerprint = number();
        x.token = 1 + number() / 2;
        x.result = make<std::optional<Result>>();
        x.until = now + std::chrono::seconds(x.result ? 86'400 : 30);
        if constexpr (requires { x.since; }) {
            x.since = now;
            x.was_abandoned = !x.result && below(2) == 0;
        }
        return x;
    }
    /// Until 0.5.0 a full window always evicted, and had no option for that.
    template <class Options>
    static Options evicting() {
        constexpr std::chrono::hours hour(1);
        if constexpr (requires(Options o) { o.when_full; }) {
            return {.remember_for = hour,
                    .capacity = 4,
                    .when_full = decltype(Options::when_full)::evict};
        } else {
            return {.remember_for = hour, .capacity = 4};
        }
    }
    retry::dedup_snapshot<std::string> make(tag<retry::dedup_snapshot<std::string>> /*type*/) {
        retry::dedup_window<std::string> window(evicting<retry::dedup_options>());
        steady_time now = time();
        for (std::uint64_t n = below(12); n > 0; --n) {
            now += std::chrono::milliseconds(below(600'000));
            (void)window.insert(text(), now);
        }
        return window.snapshot(now);
    }
    retry::producer_sequencer<std::string> make(
        tag<retry::producer_sequencer<std::string>> /*type*/) {
        retry::producer_sequencer<std::string> x(number());
        for (std::uint64_t n = below(9); n > 0; --n) (void)x.next(key<std::string>()).value();
        return x;
    }
    template <class T>
    T make(tag<T> /*type*/) {
        if constexpr (requires { T::from_words(0, 0); }) {
            const std::uint64_t high = random_();
            return T::from_words(high, random_());
        } else if constexpr (requires(T x) { x.horizon; }) {
            return {time(), time(), number()};
        } else if constexpr (requires(T x) { x.up_to; }) {
            T x;
            for (auto* const field : {&x.session, &x.receiver, &x.since, &x.up_to})
                *field = number();
            if (below(4) != 0) x.delta = make<typename decltype(T::delta)::value_type>();
            return x;
        } else {
            T x;
            for (std::uint64_t n = below(10); n > 0; --n) grow(x);
            return x;
        }
    }

    void grow(causality::version_vector<>& x) {
        const auto r = replica();
        x.raise(r, number() / 2);
    }
    void grow(causality::causal_context<>& x) { x.insert({replica(), 1 + below(9)}); }
    void grow(causality::retired_replicas<>& x) {
        const auto r = replica();
        (void)x.retire(r, 1 + below(300)).has_value();  // A replica retires only once.
    }
    void grow(causality::dotted_version_vector_set<std::string>& x) {
        const auto seen = below(3) == 0 ? x.context() : decltype(x.context())();
        const auto r = replica();
        (void)x.put(seen, text(), r).value();
    }
    void grow(retry::sequence_window<>& x) {
        const std::uint64_t epoch = below(4);
        for (std::uint64_t n = 0, end = below(11); n < end; ++n) (void)x.accept({epoch, n});
    }
    template <class S>
    void grow(S& s) {
        (void)change(s, 1 + below(sample_replicas));
    }

    template <class Key>
    Key key() {
        return sample_key<Key>(below(sample_keys));
    }

    template <class S>
    static S or_none(std::expected<S, crdt::crdt_errc> delta) {
        return delta ? *std::move(delta) : S();
    }

    template <class K, class V, class R>
    std::expected<crdt::or_map<K, V, R>, crdt::crdt_errc> try_change(crdt::or_map<K, V, R>& s,
                                                                     std::uint64_t replica) {
        const R r = sample_replica<R>(replica);
        const K k = sample_key<K>(below(3));
        // Only 6e15778 can remove a bounded_counter.
        if constexpr (!requires { requires !crdt::or_map<K, V, R>::is_removable; }) {
            if (below(7) == 0) return test::remove_key(s, r, k);
        }
        return s.update(r, k, [&](V& value) { return change(value, replica); });
    }
    template <class R>
    std::expected<crdt::g_counter<R>, crdt::crdt_errc> try_change(crdt::g_counter<R>& s,
                                                                  std::uint64_t replica) {
        return s.increment(sample_replica<R>(replica), below(5) == 0 ? below(1000) : below(4));
    }
    template <class S>
    std::expected<S, crdt::crdt_errc> try_change(S& s, std::uint64_t replica) {
        const auto r = sample_replica(replica);
        const auto stamp = make<causality::hybrid_timestamp>();
        const std::string k = key<std::string>();
        const std::uint64_t n = below(5) == 0 ? below(1000) : below(4);
        const bool is_removal = below(3) == 0;
        if constexpr (requires { s.transfer(r, r, n); }) {
            if (below(3) == 0) return s.transfer(r, this->replica(), n);
        }
        if constexpr (requires { s.decrement(r, n); }) {
            return is_removal ? s.decrement(r, n) : s.increment(r, n);
        } else if constexpr (requires { s.enable(r); }) {
            if (is_removal) return s.disable(r);
            return s.enable(r);
        } else if constexpr (requires { s.add(r, k); }) {
            if (is_removal) return s.remove(r, k);
            return s.add(r, k);
        } else if constexpr (requires { s.add(r, n); }) {
            // Many events with gaps between them are written as a bitmap.
            S delta;
            for (std::uint64_t i = 0; i < 4; ++i) delta.merge(or_none(s.add(r, n + i)));
            for (std::uint64_t i = 0; i < 4; i += 2) delta.merge(s.remove(r, n + i));
            return delta;
        } else if constexpr (requires { s.add(k); }) {
            if constexpr (requires { s.remove(k); }) {
                if (is_removal) return s.remove(k);
            }
            return s.add(text());
        } else if constexpr (S::type_on_wire == crdt::wire_type::lww_map) {
            return is_removal ? remove_at(s, r, stamp, k) : assign_at(s, r, stamp, k, text());
        } else if constexpr (S::type_on_wire == crdt::wire_type::lww_register) {
            return assign_at(s, r, stamp, text());
        } else if constexpr (requires { s.assign(r, k); }) {
            return s.assign(r, text());
        } else {
            return s.assign(make<std::int64_t>());
        }
    }

    std::mt19937_64 random_;
};

/// Writes the rows of one type.
template <class T>
void write_rows(std::ofstream& out, const char* type, sampler& random) {
    const auto row = [&](const char* label, const T& x, const std::vector<std::byte>& bytes) {
        out << type << '\t' << label << '\t' << test::to_hex(bytes) << '\t' << value_text::whole(x)
            << '\n';
    };
    if constexpr (crdt::sealable<T>) {
        // Three replicas change and sometimes merge. `delta` is the last change of the first, which its state lacks.
        std::array<T, sample_replicas> states;
        for (int step = 0; step < 24; ++step) {
            const std::uint64_t r = random.below(sample_replicas);
            (void)random.change(states[r], r + 1);
            if (random.below(3) == 0) states[r].merge(states[random.below(sample_replicas)]);
        }
        T merged = states[0];
        const T delta = random.change(merged, 1);
        for (const T& state : states) merged.merge(state);
        row("empty", T(), encode(T()));
        for (const T& state : states) row("state", state, encode(state));
        row("delta", delta, encode(delta));
        row("sealed-merge", merged, crdt::seal(merged));
    } else {
        constexpr int rows = requires(T x) { x.token; } ? 16 : 4;
        for (int i = 0; i < rows; ++i) {
            const T x = random.make<T>();
            row("value", x, encode(x));
        }
    }
}

/// Stores a plain mark. 6e15778 made the file with the first store, and later releases make it with `create`.
template <class Mark>
bool write_marks(const std::filesystem::path& folder) {
    const sys_milliseconds time(std::chrono::milliseconds(1'770'076'800'123));
    // Since the checksum is the default, `create` takes a format. The value zero is the plain one.
    if constexpr (requires { Mark::create("", {}); }) {
        const auto stored = Mark::create(folder / "stored.mark", {});
        return Mark::create(folder / "created.mark", {}) && stored && stored->store(time);
    } else if constexpr (requires { Mark::create(""); }) {
        if (!Mark::create(folder / "created.mark") || !Mark::create(folder / "stored.mark"))
            return false;
    }
    return Mark(folder / "stored.mark").store(time).has_value();
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception ends the run with its message.
int main(int argc, char** argv) {
    const std::uint64_t rounds = argc == 3 ? std::strtoull(argv[2], nullptr, 10) : 1;
    if (argc < 2 || argc > 3 || rounds == 0 || !std::filesystem::create_directories(argv[1])) {
        std::fputs("usage: write <new folder> [rounds]\n", stderr);
        return 2;
    }
    const std::filesystem::path folder = argv[1];
    std::ofstream out(folder / "values.tsv");
    sampler random(rounds);
    for (std::uint64_t round = 0; round < rounds; ++round) {
        for_each_stored_type([&]<class T>(const char* type) { write_rows<T>(out, type, random); });
    }
    if (out.flush() && write_marks<adapt::file_mark>(folder)) return 0;
    std::fprintf(stderr, "cannot write to %s\n", argv[1]);
    return 1;
}
