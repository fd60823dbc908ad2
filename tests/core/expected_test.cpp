// SPDX-License-Identifier: BSL-1.0
// What [expected] of the C++ standard asks for. core_tests runs this file on std::expected, which checks the expected
// values, and language_modes runs it on the stand-in.
#include <cstddef>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <memory>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/detail/bad_access.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>

#include "support/catch.hpp"

using coterie::bad_expected_access;
using coterie::expected;
using coterie::parse_errc;
using coterie::parse_error;
using coterie::unexpect;
using coterie::unexpected;

namespace {

using number = expected<int, int>;
using outcome = expected<void, int>;
using text = expected<std::string, std::string>;
using owner = expected<std::unique_ptr<int>, int>;

// A negative one throws when it is copied or moved.
struct brittle {
    int id;

    explicit brittle(int n) noexcept : id(n) {}
    brittle(const brittle& other) : id(other.id) {
        if (id < 0) throw std::runtime_error("copy");
    }
    brittle& operator=(const brittle&) = default;
};

// It can be swapped, but only by its own function.
struct swap_only {
    int id;

    explicit swap_only(int n) : id(n) {}
    swap_only(swap_only&&) = default;
    friend void swap(swap_only& a, swap_only& b) noexcept { std::swap(a.id, b.id); }
};

struct pinned {
    std::size_t size;

    pinned(std::initializer_list<int> list, std::size_t more) noexcept : size(list.size() + more) {}
    pinned(pinned&&) = delete;
};

template <class T>
concept has_arrow = requires(T x) { x.operator->(); };
template <class T>
concept has_value_or = requires(T x) { x.value_or(0); };

static_assert(std::is_same_v<outcome::value_type, void>);
static_assert(std::is_same_v<outcome::unexpected_type, unexpected<int>>);
static_assert(std::is_same_v<outcome::rebind<int>, number>);
static_assert(has_arrow<number> && !has_arrow<outcome>);
static_assert(has_value_or<number> && !has_value_or<outcome>);

static_assert(std::is_trivially_copy_constructible_v<number>);
static_assert(std::is_trivially_move_constructible_v<outcome>);
static_assert(std::is_trivially_destructible_v<number> && !std::is_trivially_destructible_v<text>);
static_assert(!std::is_copy_constructible_v<owner> && !std::is_copy_assignable_v<owner>);
static_assert(std::is_nothrow_move_constructible_v<owner> &&
              std::is_nothrow_move_assignable_v<owner>);
static_assert(!std::is_nothrow_move_constructible_v<expected<brittle, int>>);
static_assert(!std::is_default_constructible_v<expected<brittle, int>>);
static_assert(!std::is_move_constructible_v<expected<pinned, int>>);
static_assert(!std::is_copy_assignable_v<expected<brittle, brittle>>);
static_assert(!std::is_swappable_v<expected<brittle, brittle>>);
static_assert(std::is_nothrow_swappable_v<expected<swap_only, int>>);

template <class From, class To>
constexpr bool is_explicit = std::is_constructible_v<To, From> && !std::is_convertible_v<From, To>;

static_assert(is_explicit<int, unexpected<int>>);
static_assert(is_explicit<int, expected<brittle, int>>);
static_assert(is_explicit<number, expected<brittle, int>>);
static_assert(is_explicit<const number&, expected<int, brittle>>);
static_assert(is_explicit<unexpected<int>, expected<int, brittle>>);
static_assert(is_explicit<number, bool>);
static_assert(!std::is_constructible_v<outcome, number> &&
              !std::is_constructible_v<number, outcome>);

static_assert(std::is_same_v<decltype(*std::declval<number>()), int&&>);
static_assert(std::is_same_v<decltype(std::declval<const number&>().value()), const int&>);
static_assert(std::is_same_v<decltype(std::declval<const number>().error()), const int&&>);
static_assert(std::is_same_v<decltype(*std::declval<const outcome&>()), void>);

}  // namespace

TEST_CASE("expected is constructed from a value, an error or their arguments") {
    CHECK(number().value() == 0);
    CHECK(outcome().has_value());
    CHECK(outcome(std::in_place).has_value());
    CHECK(text("abc")->size() == 3);
    CHECK(*text(std::in_place, 2U, 'a') == "aa");
    CHECK(text(unexpect, 2U, 'b').error() == "bb");
    CHECK(text(unexpected("no")).error() == "no");
    CHECK(expected<pinned, int>(std::in_place, {1, 2}, 3U)->size == 5);
    CHECK(expected<void, std::vector<int>>(unexpect, {4, 5}).error() == std::vector{4, 5});
    CHECK(unexpected<std::string>(std::in_place, 2U, 'c').error() == "cc");
}

TEST_CASE("expected converts its value or its error") {
    using wide = expected<std::int64_t, std::int64_t>;
    const number bad = unexpected(2);
    CHECK(wide(number(1)).value() == 1);
    CHECK(wide(bad).error() == 2);
    CHECK(expected<void, std::int64_t>(outcome(unexpect, 3)).error() == 3);

    // A value type that can hold the whole source takes it, even with an error inside.
    CHECK(expected<number, int>(bad).value().error() == 2);
}

TEST_CASE("expected takes and compares a literal of another type without a warning") {
    expected<std::size_t, std::uint8_t> size = 1;
    CHECK((size == 1));
    size = unexpected(2);
    CHECK(size.error() == 2);
}

TEST_CASE("expected is assigned and swapped between all states, and leaks nothing") {
    using shared = expected<std::shared_ptr<int>, std::shared_ptr<int>>;
    const auto one = std::make_shared<int>(1);
    const auto two = std::make_shared<int>(2);
    const bool has_first = GENERATE(false, true);
    const bool has_second = GENERATE(false, true);
    {
        const shared first = has_first ? shared(one) : shared(unexpect, one);
        const shared second = has_second ? shared(two) : shared(unexpect, two);
        shared a = first;
        shared b = second;
        swap(a, b);
        CHECK((a == second && b == first));
        a = first;
        CHECK((a == first));
        b = shared(second);
        CHECK((b == second));
        a = two;
        CHECK(a.value() == two);
        const unexpected failure(one);
        b = failure;
        CHECK(b.error() == one);
        CHECK(b.emplace(two) == two);
        CHECK(b.has_value());
    }
    CHECK(one.use_count() == 1);
    CHECK(two.use_count() == 1);
}

TEST_CASE("expected of void changes its state") {
    outcome a;
    outcome b = unexpected(1);
    a.swap(b);
    CHECK((a == unexpected(1) && b.has_value()));
    b = a;
    a.emplace();
    CHECK((b == unexpected(1) && a.has_value()));
}

TEST_CASE("expected holds types that cannot be copied or assigned") {
    owner pointer = unexpected(1);
    pointer = std::make_unique<int>(7);
    const auto taken = std::move(pointer).value_or(nullptr);
    CHECK(*taken == 7);

    expected<swap_only, int> a(1);
    expected<swap_only, int> b(2);
    swap(a, b);
    CHECK((a->id == 2 && b->id == 1));

    expected<pinned, int> fixed = unexpected(1);
    CHECK(fixed.emplace({1, 2}, 1U).size == 3);
}

TEST_CASE("expected keeps its state if an assignment or a swap throws") {
    expected<brittle, std::string> bad = unexpected("kept");
    expected<brittle, std::string> risky_value(-1);
    CHECK_THROWS_AS(bad = risky_value, std::runtime_error);
    CHECK_THROWS_AS(bad.swap(risky_value), std::runtime_error);
    CHECK((bad == unexpected("kept")));
    CHECK(risky_value.value().id == -1);

    expected<std::string, brittle> good = "kept";
    expected<std::string, brittle> risky_error(unexpect, -1);
    CHECK_THROWS_AS(good = risky_error, std::runtime_error);
    // The swap of libstdc++ 12 destroys the wrong member in this case.
#if !COTERIE_HAS_STD_EXPECTED
    CHECK_THROWS_AS(good.swap(risky_error), std::runtime_error);
#endif
    CHECK(good.value() == "kept");
    CHECK_FALSE(risky_error.has_value());
}

TEST_CASE("value() of an expected throws its error") {
    const number bad = unexpected(4);
    int thrown = 0;
    try {
        (void)bad.value();
    } catch (const bad_expected_access<int>& e) {
        thrown = e.error();
    }
    CHECK(thrown == 4);
    CHECK_THROWS_AS(outcome(unexpect, 1).value(), bad_expected_access<void>);
    CHECK_THROWS_AS(text(unexpect).value(), std::exception);
    CHECK(bad.value_or(9) == 9);
    CHECK(number(1).value_or(9) == 1);
}

TEST_CASE("the exception for an error of the library has its text, and outlives the result") {
    const parse_error error{parse_errc::invalid_character, 7};
    CHECK_THROWS_WITH((expected<void, parse_errc>(unexpect, error.code).value()),
                      "invalid character");

    std::string logged;
    try {
        (void)expected<int, parse_error>(unexpect, error).value();
    } catch (const bad_expected_access<parse_error>& e) {
        CHECK(e.error() == error);
        const bad_expected_access<void>& base = e;
        logged = base.what();
    }
    CHECK(logged == "invalid character at position 7");
}

TEST_CASE("the exception for a user's error is the same whether the library is included or not") {
    struct own_error {
        void append_to(std::string& out) const { out += "own"; }
    };
    STATIC_REQUIRE(!coterie::detail::library_error<own_error>);
    STATIC_REQUIRE(!coterie::detail::library_error<std::pair<parse_errc, int>>);
}

TEST_CASE("expected compares its state first, also at compile time") {
    constexpr number good = 1;
    constexpr number bad = unexpected(1);
    STATIC_REQUIRE((good != bad));
    STATIC_REQUIRE((good == expected<std::int64_t, char>(1)));
    STATIC_REQUIRE((good == 1 && 2 != good && bad != 1));
    STATIC_REQUIRE((bad == unexpected(1) && unexpected(2) != bad && good != unexpected(1)));
    STATIC_REQUIRE((outcome() == outcome(std::in_place) && outcome() != outcome(unexpect)));
    STATIC_REQUIRE((unexpected(1) == unexpected(1L)));
}

// With the std::expected of libstdc++ 12 this comparison does not compile.
#if !COTERIE_HAS_STD_EXPECTED
TEST_CASE("a class that derives from expected is compared as one, and not as a value") {
    struct derived : number {
        using number::number;
    };
    const derived first(unexpect, 1);
    CHECK((first == derived(unexpect, 1)));
    CHECK((first != derived(unexpect, 2)));
}
#endif

// The std::expected of libstdc++ 12 is older than these parts of the standard.
#if !COTERIE_HAS_STD_EXPECTED || __cpp_lib_expected >= 202211L
TEST_CASE("the monadic operations of expected call their function in one state only") {
    const number good = 2;
    const number bad = unexpected(3);
    const auto twice = [](int n) { return 2 * n; };
    const auto refuse = [](int n) { return outcome(unexpect, -n); };
    const auto recover = [](int n) { return expected<int, char>(-n); };
    CHECK((good.and_then(refuse) == unexpected(-2)));
    CHECK((bad.and_then(refuse) == unexpected(3)));
    CHECK((good.or_else(recover) == 2));
    CHECK((bad.or_else(recover) == -3));
    CHECK((good.transform(twice) == 4));
    CHECK((bad.transform(twice) == bad));
    CHECK((good.transform_error(twice) == good));
    CHECK((bad.transform_error(twice) == unexpected(6)));
    CHECK(good.error_or(9) == 9);
    CHECK(bad.error_or(9) == 3);

    CHECK((good.transform([](int) {}) == outcome()));
    CHECK((outcome().transform([] { return 5; }) == 5));
    CHECK(outcome().or_else(refuse).has_value());
    CHECK(outcome().transform_error(twice).has_value());
}

TEST_CASE("transform of an expected moves from an rvalue, and never moves its result") {
    const auto take = [](std::unique_ptr<int> p) { return *p; };
    CHECK((owner(std::make_unique<int>(7)).transform(take) == 7));
    CHECK(number(1).transform([](int n) { return pinned({n}, 1); })->size == 2);
    CHECK(expected<number, int>(std::in_place).transform(&number::has_value).value());
}
#endif

#if COTERIE_HAS_STD_EXPECTED
TEST_CASE("the names of expected are the standard's own") {
    STATIC_REQUIRE(std::is_same_v<number, std::expected<int, int>>);
    STATIC_REQUIRE(std::is_same_v<unexpected<int>, std::unexpected<int>>);
}
#else
TEST_CASE("an expected of bool takes the value of another expected, and not its state") {
    CHECK((expected<bool, int>(number(0)) == false));
    CHECK((expected<bool, int>(number(unexpect, 1)) == unexpected(1)));
}
#endif
