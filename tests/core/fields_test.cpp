// SPDX-License-Identifier: BSL-1.0

// COTERIE_FIELDS and the codecs of core/fields.hpp. The expected bytes follow from docs/formats.md, and never change.

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/constant_default.hpp>
#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <forward_list>
#include <functional>
#include <limits>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/or_set.hpp>

#include "core/bytes.hpp"
#include "support/allocation_counter.hpp"
#include "support/as_written.hpp"
#include "support/awkward_types.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

// A file that defines a macro is a translation unit of its own. This file must be one, because wire_test.cpp checks
// which types have no codec without core/fields.hpp.
#define CHECK_BYTES(hex, ...) CHECK(round_trip(__VA_ARGS__) == to_hex(from_hex(hex)))

using coterie::decode;
using coterie::decode_errc;
using coterie::encodable;
using coterie::encode;
using coterie::hash_of;
using coterie::test::from_hex;
using coterie::test::to_hex;

namespace {

// Without the declaration, g++ 11 and clang 16 would write the defaults.
struct order {
    static constexpr bool has_constant_defaults = true;
    std::string item = "tea";
    std::uint32_t amount = 1;
    COTERIE_FIELDS(item, amount)
    bool operator==(const order&) const = default;
};

// This is `order` in a later version of the program.
struct later_order {
    static constexpr bool has_constant_defaults = true;
    std::string item = "tea";
    std::uint32_t amount = 1;
    std::int32_t priority = 5;
    COTERIE_FIELDS(item, amount, priority)
    bool operator==(const later_order&) const = default;
};

enum class colour : std::uint8_t {
    red,
    green
};
// NOLINTNEXTLINE(performance-enum-size): users write enums without an underlying type
enum class level {
    low = -1,
    high = 300
};

struct everything {
    std::map<std::string, order> orders;
    std::set<colour> colours;
    std::list<double> prices;
    std::deque<char> letters;
    std::forward_list<level> levels;
    std::unordered_map<int, float> weights;
    std::vector<std::variant<std::monostate, order, int>> choices;
    std::tuple<bool, std::optional<order>> extra;
    std::chrono::sys_seconds at;
    COTERIE_FIELDS(orders, colours, prices, letters, levels, weights, choices, extra, at)
    bool operator==(const everything&) const = default;
};

using written_order = coterie::test::as_written<std::string, std::uint32_t>;
using written_everything = coterie::test::as_written<
    std::map<std::string, written_order>, std::set<colour>, std::list<double>, std::deque<char>,
    std::forward_list<level>, std::unordered_map<int, float>,
    std::vector<std::variant<std::monostate, written_order, int>>,
    std::tuple<bool, std::optional<written_order>>, std::chrono::sys_seconds>;

everything sample() {
    return {.orders = {{"a", {.item = "x", .amount = 2}}, {"b", {}}},
            .colours = {colour::green, colour::red},
            .prices = {1.5},
            .letters = {'h', '\xff'},
            .levels = {level::low, level::high},
            .weights = {{1, 1.0F}, {-1, 2.0F}},
            .choices = {std::monostate(), order(), 7},
            .extra = {true, order{.item = ""}},
            .at = std::chrono::sys_seconds(std::chrono::seconds(64))};
}

int next_ticket() {
    static int last = 0;
    return ++last;
}

struct unticketed {
    std::string name;
};

template <class Name>
struct ticketed {
    Name name;
    int ticket = next_ticket();
    COTERIE_FIELDS(name, ticket)
};

template <class First>
struct counted {
    First first;
    std::uint8_t count = 1;
    COTERIE_FIELDS(first, count)
};

struct tree {
    std::vector<tree> children;
    COTERIE_FIELDS(children)
};

struct no_fields {
    COTERIE_FIELDS()
    bool operator==(const no_fields&) const = default;
};

// It has the members by which a container is recognised, and a field that is named like the member `hash(key)`.
template <class T>
class stack {
public:
    using value_type = T;
    void push_back(T x) { items_.push_back(x); }
    [[nodiscard]] auto begin() const { return items_.begin(); }
    [[nodiscard]] auto end() const { return items_.end(); }
    [[nodiscard]] std::size_t size() const { return items_.size(); }
    COTERIE_FIELDS(items_, hash)
#if !COTERIE_DETAIL_CONSTEXPR_CONTAINERS
    // g++ 11 needs this for a class with a private vector: see "Computed defaults" in docs/serialization.md.
    static constexpr bool has_constant_defaults = true;
#endif
    bool operator==(const stack&) const = default;

    std::uint8_t hash = 9;

private:
    std::vector<T> items_;
};

enum class own_enum : std::uint8_t {
    one = 1
};

struct mailing_list {
    std::unordered_map<coterie::test::any_case, std::unordered_set<int>> members;
    COTERIE_FIELDS(members)
};

/// As a JSON value, it is a range of its own type and has a std::hash.
struct json_like {
    using value_type = json_like;
    [[nodiscard]] const json_like* begin() const { return this; }
    [[nodiscard]] const json_like* end() const { return this + 1; }
    [[nodiscard]] static std::size_t size() { return 1; }
    bool operator==(const json_like&) const = default;

    int number = 0;
};

struct ticket {
    int number = 0;
    COTERIE_FIELDS(number)
    bool operator==(const ticket&) const = default;
};

}  // namespace

template <>
struct std::hash<ticket> : coterie::keyed_hash<ticket> {};
template <>
struct std::hash<json_like> {
    std::size_t operator()(json_like x) const { return std::hash<int>()(x.number); }
};

template <>
struct coterie::codec<own_enum> {
    static void encode(writer& w, own_enum) { w.string("one"); }
    static coterie::expected<own_enum, decode_error> decode(reader& r) {
        if (r.string() != "one") return r.fail(decode_errc::invalid_value);
        return own_enum::one;
    }
};

namespace {

/// Returns the encoding in hexadecimal, if it decodes to the same value.
template <class T>
std::string round_trip(const T& x) {
    const auto bytes = encode(x);
    const auto back = decode<T>(bytes);
    return back.has_value() && *back == x ? to_hex(bytes) : "no round trip";
}

template <class T>
std::string error_of(std::string_view hex) {
    const auto x = decode<T>(from_hex(hex));
    return x.has_value() ? "no error" : coterie::to_string(x.error());
}

}  // namespace

TEST_CASE("fields: a struct is a count and its fields, without trailing defaults") {
    CHECK_BYTES("02 0161 ac02", order{.item = "a", .amount = 300});
    CHECK_BYTES("02 03746561 00", order{.amount = 0});
    CHECK_BYTES("01 0161", order{.item = "a"});
    CHECK_BYTES("00", order{});
    CHECK_BYTES("00", no_fields{});
    CHECK(decode<order>(from_hex("02 0161 01")).value() == order{.item = "a"});

    stack<int> numbers;
    numbers.push_back(1);
    CHECK_BYTES("01 0102", numbers);
    numbers.hash = 4;
    CHECK_BYTES("02 0102 04", numbers);
}

TEST_CASE("fields: the standard types have fixed bytes") {
    CHECK_BYTES(
        "09"
        "02 0161 02017802 0162 00"
        "02 00 01"
        "01 000000000000f83f"
        "02 68 ff"
        "02 01 d804"
        "02 01 00000040 02 0000803f"
        "03 0000 0100 020e"
        "01 01 0100"
        "8001",
        sample());
    CHECK_BYTES("03 02 02 04", std::multiset<int>{2, 1, 1});
    // The order is that of the bytes, and 256 begins with a lower byte than 129.
    CHECK_BYTES("03 05 8002 8101", std::unordered_set<unsigned>{129, 5, 256});
    CHECK_BYTES("01 ab", std::vector<std::byte>{std::byte{0xab}});
    CHECK_BYTES("036f6e65", own_enum::one);
}

TEST_CASE("fields: both zeros have one encoding, and so have all NaNs") {
    constexpr double nan = std::numeric_limits<double>::quiet_NaN();
    CHECK_BYTES("0000000000000000", -0.0);
    CHECK_BYTES("000080ff", -std::numeric_limits<float>::infinity());
    CHECK(to_hex(encode(nan)) == "000000000000f87f");
    CHECK(to_hex(encode(-nan)) == "000000000000f87f");
    CHECK(error_of<double>("0000000000000080") == "invalid value at byte 0");
    CHECK(error_of<double>("010000000000f87f") == "invalid value at byte 0");
}

TEST_CASE("fields: a field can be added") {
    const order old{.item = "a", .amount = 2};
    const later_order same{.item = "a", .amount = 2, .priority = 5};
    CHECK(decode<later_order>(encode(old)).value() == same);
    CHECK(encode(same) == encode(old));
    CHECK(hash_of({1, 2}, same) == hash_of({1, 2}, old));

    CHECK_BYTES("03 03746561 01 00", later_order{.priority = 0});
    CHECK(error_of<order>("03 03746561 01 00") == "unsupported format version at byte 0");
}

TEST_CASE("fields: the hash is that of the encoding") {
    STATIC_REQUIRE(coterie::keyed_hashable<everything>);
    STATIC_REQUIRE(coterie::detail::has_portable_hash<everything>);
    const order x{.item = "a", .amount = 300};
    CHECK(hash_of({1, 2}, x) == hash_of({1, 2}, from_hex("02 0161 ac02")));
    CHECK(hash_of({1, 2}, x) != hash_of({1, 3}, x));
    CHECK(coterie::keyed_hash<everything>({1, 2})(sample()) ==
          static_cast<std::size_t>(hash_of({1, 2}, sample())));
    // Stored keys are placed by this number.
    CHECK(hash_of({}, x) == 0x1C5FE93AA4D353A6);
}

TEST_CASE("fields: a struct is an element of a CRDT") {
    coterie::crdt::or_set<order> cart;
    REQUIRE(cart.add(coterie::causality::replica_id{1, 1}, order{.amount = 3}).has_value());
    const auto back =
        coterie::crdt::open<coterie::crdt::or_set<later_order>>(coterie::crdt::seal(cart));
    REQUIRE(back.has_value());
    CHECK(back->contains(later_order{.amount = 3}));
    CHECK_FALSE(back->contains(later_order{}));
}

namespace {

template <class T>
std::string signature_of() {
    std::vector<std::byte> bytes;
    coterie::writer w(bytes);
    coterie::crdt::detail::signature<T>::write(w);
    return to_hex(bytes);
}

/// Returns the outcome if a value with the signature of From is opened as a To.
template <class To, class From>
std::string opened_as() {
    std::vector<std::byte> from = from_hex(signature_of<From>());
    const std::vector<std::byte> to = from_hex("0a" + signature_of<To>());
    from.insert(from.begin(), to.front());
    coterie::reader r(from);
    coterie::crdt::detail::check_signature(r, to);
    return r.finish() ? "opens" : coterie::to_string(r.error());
}

struct list_of_orders {
    std::vector<order> children;
    COTERIE_FIELDS(children)
};

struct signed_order {
    std::string item;
    int amount = 0;
    COTERIE_FIELDS(item, amount)
    bool operator==(const signed_order&) const = default;
};

}  // namespace

TEST_CASE("fields: signatures have the bytes that the page of formats gives") {
    CHECK(signature_of<order>() == "75026e6466");
    CHECK(signature_of<tree>() == "75016e7800");
    CHECK(signature_of<std::variant<std::monostate, int>>() == "7602750067");
    CHECK(signature_of<std::chrono::milliseconds>() == "7701e80767");
    CHECK(signature_of<std::chrono::sys_seconds>() == "77010167");
    CHECK(signature_of<level>() == "67");
    CHECK(signature_of<char>() == "64");
    CHECK(signature_of<own_enum>() == "60");
    CHECK(signature_of<std::tuple<bool, int, float>>() == "7163716769");
    CHECK(signature_of<std::map<std::string, colour>>() == "6e716e6464");
    CHECK(signature_of<std::forward_list<double>>() == "6e6a");
}

TEST_CASE("fields: a sealed value opens only as a type with its encoding") {
    using std::chrono::milliseconds;
    using std::chrono::seconds;
    CHECK(opened_as<signed_order, order>() == "invalid value at byte 5");
    CHECK(opened_as<std::tuple<std::string, unsigned>, order>() == "invalid value at byte 2");
    CHECK(opened_as<std::map<int, int>, std::map<int, unsigned>>() == "invalid value at byte 4");
    CHECK(opened_as<std::string, std::set<int>>() == "invalid value at byte 2");
    CHECK(opened_as<unsigned, level>() == "invalid value at byte 1");
    CHECK(opened_as<unsigned, seconds>() == "invalid value at byte 4");
    CHECK(opened_as<milliseconds, seconds>() == "invalid value at byte 3");
    CHECK(opened_as<std::variant<bool, int>, std::variant<bool, unsigned>>() ==
          "invalid value at byte 4");

    CHECK(opened_as<list_of_orders, tree>() == "invalid value at byte 5");

    CHECK(opened_as<tree, tree>() == "opens");
    CHECK(opened_as<std::int64_t, seconds>() == "opens");
    CHECK(opened_as<std::vector<int>, std::set<int>>() == "opens");
    CHECK(opened_as<std::pair<int, bool>, std::tuple<int, bool>>() == "opens");
    CHECK(opened_as<own_enum, everything>() == "opens");
    CHECK(opened_as<std::variant<order, int>, std::variant<std::monostate>>() == "opens");
    // The comparison goes on after the fields that only one side has.
    CHECK(opened_as<std::pair<later_order, int>, std::pair<order, int>>() == "opens");
    CHECK(opened_as<std::pair<order, int>, std::pair<later_order, int>>() == "opens");
    CHECK(opened_as<std::pair<order, int>, std::pair<later_order, bool>>() ==
          "invalid value at byte 8");
}

TEST_CASE("fields: an envelope has version 4 only for what version 3 cannot describe") {
    using coterie::crdt::open;
    using coterie::crdt::seal;
    using orders = coterie::crdt::or_set<order, int>;
    const auto with_checksum = [](std::string_view hex) {
        auto bytes = from_hex(hex);
        coterie::writer(bytes).fixed(coterie::crc32c(bytes));
        return bytes;
    };
    CHECK(seal(orders()) == with_checksum("43524454 04 06 75026e6466 67 000000"));
    CHECK(seal(coterie::crdt::or_set<colour, int>()) ==
          with_checksum("43524454 03 06 64 67 000000"));
    CHECK(open<coterie::crdt::or_set<signed_order, int>>(seal(orders())).error().code ==
          decode_errc::invalid_value);
    CHECK(open<orders>(with_checksum("43524454 04 7f020000 06 60 67 000000")) == orders());
    CHECK(open<orders>(with_checksum("43524454 03 06 75026e6466 67 000000")).error().code ==
          decode_errc::unsupported_version);
    // 0.2.0 called a struct opaque.
    CHECK(open<orders>(with_checksum("43524454 03 06 60 67 000000")) == orders());
    CHECK(open<orders>(with_checksum("43524454 04 06 75ffffffff0f")).error().code ==
          decode_errc::limit_exceeded);
}

TEMPLATE_LIST_TEST_CASE("fields: keyed_hash is equal for equal values, also inside others", "",
                        coterie::test::awkward_types) {
    using values = coterie::test::awkward<TestType>;
    using nested = std::pair<std::vector<TestType>, std::variant<int, std::optional<TestType>>>;
    const auto hash = [](int n, int form) {
        const TestType x = values::make(n, form);
        return coterie::keyed_hash<nested>({1, 2})({{x}, std::optional(x)});
    };
    for (int n = 0; n < 8; ++n) CHECK(hash(n, 0) == hash(n, 1));
    CHECK((hash(5, 0) == hash(6, 0)) == std::is_same_v<TestType, coterie::test::constant_hash>);
}

TEST_CASE("fields: keyed_hash finds a hash of its own inside a hash table") {
    const auto hash = [](const char* first, const char* second) {
        mailing_list list;
        for (const char* const name : {first, second}) list.members[{name}] = {1, 2};
        return coterie::keyed_hash<mailing_list>({1, 2})(list);
    };
    CHECK(hash("Ann", "Bob") == hash("BOB", "ann"));
    CHECK(hash("Ann", "Bob") != hash("Ann", "Cem"));
}

TEST_CASE("fields: a std::hash can be built on keyed_hash, and a table keeps its key") {
    const coterie::keyed_hash<ticket> hash({1, 2});
    const std::size_t outside = hash({7});
    CHECK(hash({8}) != outside);
    const coterie::hash_key other{3, 4};
    const coterie::hash_key_scope scope(other);
    CHECK(hash({7}) == outside);
    CHECK(std::unordered_set<ticket>{{7}, {8}, {7}}.size() == 2);
}

TEST_CASE("fields: a range of its own type is hashed by its std::hash") {
    const coterie::keyed_hash<json_like> hash({1, 2});
    CHECK(hash({7}) != hash({8}));
}

TEST_CASE("fields: types that would lose data have no codec") {
    struct derived : order {
        int more = 0;
    };
    struct derived_map : std::map<int, int> {
        int more = 0;
    };
    enum plain {  // NOLINT(performance-enum-size): it must have no underlying type
        first
    };
    STATIC_REQUIRE_FALSE(encodable<derived>);
    STATIC_REQUIRE_FALSE(encodable<derived_map>);
    STATIC_REQUIRE_FALSE(encodable<plain>);
    STATIC_REQUIRE_FALSE(encodable<std::map<int, int*>>);
    STATIC_REQUIRE_FALSE(encodable<std::string_view>);
    STATIC_REQUIRE_FALSE(encodable<long double>);
}

TEST_CASE("fields: bad bytes give the reason and the offset") {
    CHECK(error_of<order>("02 0161") == "input ends inside a value at byte 3");
    CHECK(error_of<order>("02 0161 8080808010") == "integer out of range at byte 3");
    CHECK(error_of<std::set<int>>("02 04 02") == "invalid value at byte 2");
    CHECK(error_of<std::set<int>>("02 02 02") == "invalid value at byte 2");
    CHECK(error_of<std::map<int, int>>("02 0200 0202") == "invalid value at byte 3");
    CHECK(error_of<std::unordered_set<int>>("02 04 02") == "invalid value at byte 2");
    CHECK(error_of<std::unordered_map<int, int>>("02 0200 0202") == "invalid value at byte 3");
    CHECK(error_of<std::variant<int, bool>>("02 00") == "unsupported format version at byte 0");
    CHECK(error_of<std::list<int>>("ffffffff0f") == "limit exceeded at byte 0");
    CHECK(error_of<std::list<int>>("7f 00") == "input ends inside a value at byte 0");
    // Each level is a struct and a vector, of one byte each.
    const std::vector<std::byte> deep(100'000, std::byte{1});
    CHECK(coterie::to_string(decode<tree>(deep).error()) == "limit exceeded at byte 64");
}

TEST_CASE("fields: a truncated encoding is refused, and a changed one is refused or canonical") {
    const auto bytes = encode(sample());
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        const auto x = decode<everything>(std::span(bytes).first(size));
        REQUIRE_FALSE(x.has_value());
        REQUIRE(x.error().code == decode_errc::truncated);
    }

    std::size_t accepted = 0;
    const auto try_input = [&](const std::vector<std::byte>& input) {
        const auto x = decode<everything>(input);
        if (x.has_value()) ++accepted;
        const auto model = decode<written_everything>(input);
        if (model.has_value() != x.has_value()) FAIL(to_hex(input));
        if (!x.has_value()) {
            if (x.error().offset > input.size()) FAIL(to_hex(input));
            return;
        }
        // The input may be longer than the value's own bytes, but only by trailing defaults.
        const auto again = encode(*x);
        if (encode(*model) != input || (again != input && again.size() >= input.size()))
            FAIL(to_hex(input));
    };
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        auto input = bytes;
        for (unsigned value = 0; value < 256; ++value) {
            input[at] = static_cast<std::byte>(value);
            try_input(input);
        }
    }
    coterie::rng random(coterie::test::seed());
    for (int round = 0; round < 5000; ++round) {
        auto input = bytes;
        const auto place = [&] {
            return input.begin() + coterie::uniform_between(random, 0, int(input.size()) - 1);
        };
        input.erase(place());
        input.insert(place(), static_cast<std::byte>(coterie::uniform_below(random, 4)));
        try_input(input);
    }
    CHECK(accepted > 1000);
}

#if COTERIE_COUNTS_ALLOCATIONS

namespace {

// One byte stands for each of these, and their default values allocate.
struct heavy {
    std::string text = std::string(4000, 'x');
    std::deque<int> queue;
    COTERIE_FIELDS(text, queue)
};

template <class T>
void check_memory_limit() {
    constexpr std::size_t limit = 1 << 20;
    for (const std::size_t count : {10U, 100U, 1000U, 10'000U, 100'000U}) {
        auto bytes = encode(count);
        bytes.resize(bytes.size() + count);
        std::optional<decode_errc> error;
        const auto used = coterie::test::allocations_of([&] {
            const auto x = decode<T>(bytes, {.max_memory = limit});
            if (!x.has_value()) error = x.error().code;
        });
        CHECK(used.peak <= std::ptrdiff_t{limit});
        if (count == 10) CHECK_FALSE(error.has_value());
        if (count == 100'000) CHECK(error == decode_errc::memory_exceeded);
    }
}

}  // namespace

TEST_CASE("fields: decoding keeps to the memory limit") {
    check_memory_limit<std::vector<heavy>>();
    check_memory_limit<std::vector<std::deque<int>>>();
    check_memory_limit<std::list<std::deque<int>>>();
    check_memory_limit<std::deque<std::optional<std::array<int, 500>>>>();
    check_memory_limit<std::multiset<int>>();
    check_memory_limit<std::unordered_multiset<int>>();
}

#endif

TEMPLATE_TEST_CASE("no compiler takes a computed default for a constant", "", std::string,
                   std::vector<int>, (std::variant<std::string, int>)) {
    // As in the codec, the type is constructed before the compiler is asked about it.
    ticketed<TestType> sent;
    STATIC_REQUIRE_FALSE(coterie::detail::constant_by_default<ticketed<TestType>>);
    // A compiler that sees the computed default refuses the struct: see must_fail/fields_changing_default.cpp.
    if constexpr (!coterie::detail::has_constant_default<TestType>) {
        // The codec draws this ticket for its own copy of the defaults.
        sent.ticket += 1;
        CHECK(decode<ticketed<TestType>>(encode(sent)).value().ticket == sent.ticket);
    }
}

TEST_CASE(
    "a default beside a string is omitted if it is zero, or if the compiler has constant strings") {
    CHECK(unticketed().name.empty());
    const bool has_constant_strings = coterie::detail::has_constant_default<unticketed>;
    CHECK(to_hex(encode(counted<std::string>())) == (has_constant_strings ? "00" : "020001"));
    CHECK(to_hex(encode(signed_order())) == "00");
    CHECK(to_hex(encode(counted<int>())) == "00");
}

namespace {

struct size {
    int width = 0;
    int height = 0;
    COTERIE_FIELDS(width, height)
};

struct reordered_size {
    int width = 0;
    int height = 0;
    COTERIE_FIELDS(height, width)
};

struct user {
    int id = 0;
    int visits = 0;
    COTERIE_FIELDS(id, visits)
    bool operator==(const user& other) const { return id == other.id; }
};

/// The two instances are one struct in two processes, which have read different settings.
template <int Setting>
struct configured {
    static inline int setting = Setting;

    std::map<int, int> labels;
    int zone = setting;
    COTERIE_FIELDS(labels, zone)
};

}  // namespace

// The next four cases pin documented limits.
TEST_CASE("fields: reordered fields of one type exchange their values") {
    const auto read = decode<reordered_size>(encode(size{.width = 4, .height = 3})).value();
    CHECK(read.width == 3);
    CHECK(read.height == 4);
}

TEST_CASE("fields: plain bytes decode as another type or unit") {
    CHECK(decode<int>(encode(7U)) == -4);
    CHECK(decode<std::chrono::seconds>(encode(std::chrono::milliseconds(5))).value().count() == 5);
}

TEST_CASE("fields: without a hash of its own, a struct is hashed by a field that == ignores") {
    const user before{.id = 1, .visits = 1};
    const user after{.id = 1, .visits = 2};
    REQUIRE((before == after));
    const coterie::keyed_hash<user> hash;
    CHECK(hash(before) != hash(after));
}

TEST_CASE("fields: an undeclared computed default is lost if it is zero, or part of a key") {
    CHECK(decode<configured<2>>(encode(configured<0>())).value().zone == 2);
    CHECK(decode<configured<2>>(encode(configured<1>())).value().zone == 1);

    const coterie::detail::key_encoding scope;
    const auto stored_key = encode(configured<1>());
    CHECK(encode(configured<2>{.labels = {}, .zone = 1}) != stored_key);
    CHECK(encode(configured<2>()) == stored_key);
}

TEST_CASE("every compiler omits the same defaults from a digest") {
    const coterie::detail::digest_encoding scope;
    const auto bytes = [](const auto& x) { return to_hex(coterie::encode(x)); };
    CHECK(bytes(counted<std::string>()) == "00");
    CHECK(bytes(counted<std::vector<int>>()) == "00");
    CHECK(bytes(counted<order>()) == "00");
    CHECK(bytes(counted<std::optional<std::set<int>>>()) == "00");
    CHECK(bytes(counted<std::variant<std::string, std::set<int>>>()) == "00");
    CHECK(bytes(counted<std::tuple<int, std::string>>()) == "00");
    CHECK(bytes(counted<std::array<std::string, 2>>()) == "00");
    CHECK(bytes(counted<std::set<int>>()) != "00");
    CHECK(bytes(counted<std::tuple<std::string, std::set<int>>>()) != "00");
}
