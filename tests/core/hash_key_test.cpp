// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/random.hpp>
#include <coterie/id/uuid.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using coterie::hash_key;
using coterie::hash_of;
using coterie::keyed_hash;
using coterie::detail::siphash;

namespace {

// The key of the paper's example and of the vectors of its authors' code: the bytes 0 to 15.
constexpr hash_key ascending{.k0 = 0x0706050403020100, .k1 = 0x0F0E0D0C0B0A0908};

template <int Compress, int Finish>
std::uint64_t siphash_of(const hash_key& key, std::string_view text) {
    return siphash<Compress, Finish>(key, std::as_bytes(std::span(text)));
}

/// The text of `size` bytes 0, 1, 2 and so on.
std::string ascending_text(std::size_t size) {
    std::string text;
    for (std::size_t i = 0; i < size; ++i) text.push_back(static_cast<char>(i));
    return text;
}

std::vector<hash_key> some_keys(std::size_t count) {
    coterie::rng random(coterie::test::seed(), "hash keys");
    std::vector<hash_key> keys;
    for (std::size_t i = 0; i < count; ++i) {
        const std::uint64_t k0 = random();
        keys.push_back({k0, random()});
    }
    return keys;
}

/// How many pairs of hashes fall together, in three ways of choosing a bucket out of about 2^14: by the high bits, by the
/// low bits, and by the remainder, as libstdc++ does.
std::size_t pairs_together(const std::vector<std::uint64_t>& hashes) {
    constexpr std::uint64_t prime = 16381;
    std::size_t most = 0;
    for (int way = 0; way < 3; ++way) {
        std::vector<std::size_t> load(std::size_t{1} << 14);
        std::size_t pairs = 0;
        for (const std::uint64_t h : hashes) {
            const std::uint64_t bucket = way == 0 ? h >> 50 : way == 1 ? h & 0x3FFF : h % prime;
            pairs += load[static_cast<std::size_t>(bucket)]++;
        }
        most = std::max(most, pairs);
    }
    return most;
}

/// Letters that are equal in upper and in lower case.
struct caseless : std::char_traits<char> {
    static char fold(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }
    static int compare(const char* a, const char* b, std::size_t n) {
        for (std::size_t i = 0; i < n; ++i)
            if (fold(a[i]) != fold(b[i])) return fold(a[i]) < fold(b[i]) ? -1 : 1;
        return 0;
    }
};
using caseless_string = std::basic_string<char, caseless>;

/// A type that hashes itself.
struct order {
    std::string customer;
    std::uint32_t number = 0;

    [[nodiscard]] std::uint64_t hash(const hash_key& key) const {
        return hash_of(key, customer, number);
    }
};

/// A source that has nothing.
struct no_entropy {
    static coterie::expected<void, coterie::entropy_errc> fill(std::span<std::byte>) noexcept {
        return coterie::unexpected(coterie::entropy_errc::not_ready);
    }
};

enum class colour : std::uint8_t {
    red,
    green
};

}  // namespace

template <>
struct std::hash<caseless_string> {
    std::size_t operator()(const caseless_string& text) const noexcept {
        std::size_t sum = 0;
        for (const char c : text) sum = 31 * sum + static_cast<unsigned char>(caseless::fold(c));
        return sum;
    }
};

TEST_CASE("SipHash-2-4 gives what the paper's appendix and its authors' code give") {
    // Source: Aumasson, Bernstein, 2012, appendix A (15 bytes), and vectors.h of github.com/veorq/SipHash.
    constexpr std::uint64_t vectors[] = {0x726FDB47DD0E0E31, 0x74F839C593DC67FD, 0x0D6C8009D9A94F5A,
                                         0x85676696D7FB7E2D, 0xCF2794E0277187B7, 0x18765564CD99A68D,
                                         0xCBC9466E58FEE3CE, 0xAB0200F58B01D137, 0x93F5F5799A932462,
                                         0x9E0082DF0BA9E4B0, 0x7A5DBBC594DDB9F3, 0xF4B32F46226BADA7,
                                         0x751E8FBC860EE5FB, 0x14EA5627C0843D90, 0xF723CA908E7AF2EE,
                                         0xA129CA6149BE45E5, 0x3F2ACC7F57C29BDB};
    for (std::size_t size = 0; size < std::size(vectors); ++size) {
        CAPTURE(size);
        CHECK(siphash_of<2, 4>(ascending, ascending_text(size)) == vectors[size]);
    }
    CHECK(siphash_of<2, 4>(ascending, ascending_text(63)) == 0x958A324CEB064572);
}

TEST_CASE("SipHash-1-3 gives what its authors' code and CPython give") {
    // Source: github.com/veorq/SipHash with one and three rounds.
    constexpr std::uint64_t vectors[] = {0xABAC0158050FC4DC, 0xC9F49BF37D57CA93, 0x82CB9B024DC7D44D,
                                         0x8BF80AB8E7DDF7FB, 0xCF75576088D38328, 0xDEF9D52F49533B67,
                                         0xC50D2B50C59F22A7, 0xD3927D989BB11140, 0x369095118D299A8E,
                                         0x25A48EB36C063DE4, 0x79DE85EE92FF097F, 0x70C118C1F94DC352,
                                         0x78A384B157B4D9A2, 0x306F760C1229FFA7, 0x605AA111C0F95D34,
                                         0xD320D86D2A519956, 0xCC4FDD1A7D908B66};
    for (std::size_t size = 0; size < std::size(vectors); ++size) {
        CAPTURE(size);
        CHECK(siphash_of<1, 3>(ascending, ascending_text(size)) == vectors[size]);
    }
    // What hash(b"...") gives in CPython 3.11 with PYTHONHASHSEED=0, a key of zero bits.
    CHECK(siphash_of<1, 3>({}, "a") == 0x407448D2B89B1813);
    CHECK(siphash_of<1, 3>({}, "abcdefg") == 0x6DB12AAE9070F506);
    CHECK(siphash_of<1, 3>({}, "abcdefgh") == 0x3F7B849C0B8E35EA);
    CHECK(siphash_of<1, 3>({}, "digest-sip_hash") == 0xCE31007E34130C0A);
    CHECK(siphash_of<1, 3>({}, ascending_text(63)) == 0x385D3E39E5F37359);
}

TEST_CASE("equal values have equal hashes, whatever holds them") {
    for (const hash_key& key : some_keys(3)) {
        const std::string text = "the same text";
        CHECK(hash_of(key, text) == hash_of(key, std::string_view(text)));
        CHECK(hash_of(key, std::vector{1, 2, 3}) == hash_of(key, std::deque{1, 2, 3}));
        CHECK(hash_of(key, caseless_string("Ann")) == hash_of(key, caseless_string("aNN")));
        CHECK(hash_of(key, std::vector{caseless_string("Ann")}) ==
              hash_of(key, std::vector{caseless_string("aNN")}));
        CHECK(hash_of(key, 0.0) == hash_of(key, -0.0));
        CHECK(hash_of(key, std::map<int, int>{{1, 2}, {3, 4}}) ==
              hash_of(key, std::map<int, int>{{3, 4}, {1, 2}}));
        CHECK(keyed_hash<std::string>(key)(text) == hash_of(key, text));
    }
}

TEST_CASE("different values of a type have different hashes, and other ones under another key") {
    const auto hashes = [](const hash_key& key) {
        std::set<std::uint64_t> all;
        int type = 0;
        // Values of different types may have one hash: the type goes in front.
        const auto add = [&]<class T>(const std::vector<T>& values) {
            const std::size_t before = all.size();
            for (const T& x : values) all.insert(hash_of(key, type, x));
            CAPTURE(type);
            CHECK(all.size() == before + values.size());
            ++type;
        };
        using bytes = std::array<std::byte, 16>;
        using strings = std::vector<std::string>;
        using coterie::causality::replica_id;
        add(std::vector{0, 1, -1, 1 << 30});
        add(std::vector<std::uint64_t>{0, 1, std::uint64_t{1} << 63, ~std::uint64_t{0}});
        add(std::vector{colour::red, colour::green});
        add(std::vector{0.0, 2.5, -2.5});
        add(strings{"", std::string(1, '\0'), std::string(8, '\0'), "a", "ab", "abcdefgh"});
        add(std::vector<std::u16string>{u"", u"a", u"ab", u"ba"});
        add(std::vector<strings>{{}, {""}, {"", ""}, {"ab", "c"}, {"a", "bc"}});
        add(std::vector<std::vector<bool>>{{}, {true}, {false}, {false, true}});
        add(std::vector<bytes>{{}, {std::byte{1}}, {std::byte{0}, std::byte{1}}});
        add(std::vector<std::array<std::byte, 5>>{{}, {std::byte{1}}});
        add(std::vector{coterie::id::uuid(), coterie::id::uuid::from_bytes(bytes{std::byte{1}})});
        add(std::vector<replica_id>{{0, 0}, {0, 1}, {1, 0}, {1, 1}});
        add(std::vector<std::pair<int, int>>{{0, 0}, {0, 1}, {1, 0}});
        add(std::vector<std::tuple<std::string, int>>{{"c", 1}, {"c", 2}, {"d", 1}});
        add(std::vector<std::optional<int>>{{}, 0, 1});
        add(std::vector<std::variant<int, std::string>>{7, "7", 0, ""});
        add(std::vector<order>{{"ann", 1}, {"ann", 2}, {"bob", 1}});
        return all;
    };
    std::set<std::uint64_t> seen;
    std::size_t all = 0;
    for (const hash_key& key : some_keys(8)) {
        const std::set<std::uint64_t> found = hashes(key);
        all += found.size();
        seen.insert(found.begin(), found.end());
    }
    CHECK(seen.size() == all);
}

TEST_CASE("a text inside a variant, an optional or a pair is hashed under the key") {
    // What std::hash says of a text everybody can compute. Its collisions must not be those of these.
    const hash_key key = some_keys(1)[0];
    const std::string text = "ann";
    using variant = std::variant<int, std::string>;
    CHECK(hash_of(key, variant(text)) == hash_of(key, 1, text));
    CHECK(hash_of(key, std::optional(text)) == hash_of(key, true, text));
    CHECK(hash_of(key, std::pair(text, 1)) == hash_of(key, text, 1));
    CHECK(hash_of(key, std::tuple(1, text)) == hash_of(key, 1, text));
}

TEST_CASE("numbers that were chosen fall together as rarely as random ones") {
    constexpr std::size_t count = std::size_t{1} << 14;
    constexpr std::size_t expected = count / 2;  // as many numbers as buckets
    std::vector<hash_key> keys = some_keys(8);
    // Poor keys, such as people write in tests.
    keys.insert(keys.end(), {{0, 0}, {1, 2}, {42, 0}, {0, 1}, {~std::uint64_t{0}, 0}});
    // Multiples of what makes a folded product weak, too: the divisors of 2^64 - 1.
    const std::uint64_t steps[] = {1,
                                   3,
                                   16381,
                                   65537,
                                   6700417,
                                   std::uint64_t{1} << 14,
                                   std::uint64_t{1} << 32,
                                   std::uint64_t{1} << 50,
                                   ~std::uint64_t{0} / 65537,
                                   ~std::uint64_t{0} / 641};
    for (const hash_key& key : keys) {
        for (const std::uint64_t step : steps) {
            CAPTURE(key.k0, key.k1, step);
            std::vector<std::uint64_t> one, two;
            for (std::uint64_t i = 0; i < count; ++i) {
                one.push_back(hash_of(key, i * step));
                two.push_back(hash_of(key, i * step, ~(i * step)));
            }
            CHECK(pairs_together(one) < expected * 5 / 4);
            CHECK(pairs_together(two) < expected * 5 / 4);
        }
    }
}

TEST_CASE("names that collide under one key are strangers under another") {
    const std::vector<hash_key> keys = some_keys(2);
    std::vector<std::uint64_t> numbers, texts;
    for (std::uint64_t i = 0; numbers.size() < 4096; ++i) {
        // All of one bucket in 256 under the first key.
        if (hash_of(keys[0], i) % 256 == 0) numbers.push_back(hash_of(keys[1], i));
    }
    for (std::uint64_t i = 0; texts.size() < 4096; ++i) {
        const std::string text = std::to_string(i);
        if (hash_of(keys[0], text) % 256 == 0) texts.push_back(hash_of(keys[1], text));
    }
    constexpr std::size_t expected = std::size_t{4096} * 4096 / 2 / 16384;
    CHECK(pairs_together(numbers) < expected * 3 / 2);
    CHECK(pairs_together(texts) < expected * 3 / 2);
}

TEST_CASE("a process has one key, and every thread finds the same") {
    const hash_key key = coterie::process_hash_key();
    hash_key other;
    std::thread([&] { other = coterie::process_hash_key(); }).join();
    CHECK(key == other);
    CHECK(key == keyed_hash<int>().key());
    CHECK(keyed_hash<int>()(7) == keyed_hash<int>(key)(7));
    CHECK(key != coterie::detail::drawn_hash_key(coterie::system_entropy()));
}

TEST_CASE("a scope gives the tables of its thread another key") {
    const hash_key outer{.k0 = 1, .k1 = 2}, inner{.k0 = 3, .k1 = 4};
    {
        const coterie::hash_key_scope scope(outer);
        const keyed_hash<int> made_in_it;
        CHECK(made_in_it.key() == outer);
        {
            const coterie::hash_key_scope innermost(inner);
            CHECK(keyed_hash<int>().key() == inner);
            CHECK(made_in_it.key() == outer);
        }
        CHECK(keyed_hash<int>().key() == outer);
        CHECK(coterie::process_hash_key() != outer);
        hash_key elsewhere;
        std::thread([&] { elsewhere = keyed_hash<int>().key(); }).join();
        CHECK(elsewhere == coterie::process_hash_key());
    }
    CHECK(keyed_hash<int>().key() == coterie::process_hash_key());
}

TEST_CASE("a key is what a source gives, and something else where it gives nothing") {
    coterie::seeded_entropy source(7);
    std::array<std::byte, 16> bytes{};
    REQUIRE(coterie::seeded_entropy(7).fill(bytes));
    const hash_key key = coterie::detail::drawn_hash_key(source);
    CHECK(std::to_integer<std::uint64_t>(bytes[0]) == (key.k0 & 0xFF));
    CHECK(std::to_integer<std::uint64_t>(bytes[15]) == key.k1 >> 56);
    const hash_key without = coterie::detail::drawn_hash_key(no_entropy());
    CHECK(without.k0 != 0);
    CHECK(without.k1 != 0);
    CHECK(without != key);
}

TEST_CASE("a table of the standard library takes the key as an argument") {
    std::unordered_map<std::string, int, keyed_hash<std::string>> ages(
        0, keyed_hash<std::string>(hash_key{.k0 = 1, .k1 = 2}));
    ages["ann"] = 40;
    CHECK(ages.at("ann") == 40);
    CHECK(ages.hash_function().key() == hash_key{.k0 = 1, .k1 = 2});
    STATIC_REQUIRE(noexcept(keyed_hash<int>()(1)));
    STATIC_REQUIRE(noexcept(keyed_hash<coterie::id::uuid>()(coterie::id::uuid())));
    STATIC_REQUIRE(noexcept(keyed_hash<colour>()(colour::red)));
    // So that libstdc++ stores what was computed.
    STATIC_REQUIRE_FALSE(noexcept(keyed_hash<std::string>()(std::string())));
    STATIC_REQUIRE_FALSE(noexcept(keyed_hash<order>()(order())));
}
