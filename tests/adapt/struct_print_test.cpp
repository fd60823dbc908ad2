// SPDX-License-Identifier: BSL-1.0

// Catch2 comes first, so that it finds `<<` only through the operands, as GoogleTest does.
// clang-format off
#include "support/catch.hpp"
// clang-format on

#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <iomanip>
#include <map>
#include <optional>
#include <ostream>
#include <ratio>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <variant>
#include <vector>
#include <version>
#ifdef __cpp_lib_format
#include <format>
#endif

#include <fmt/format.h>
#include <fmt/ranges.h>  // IWYU pragma: keep

#include <coterie/adapt/fmt.hpp>     // IWYU pragma: keep
#include <coterie/adapt/format.hpp>  // IWYU pragma: keep
#include <coterie/adapt/print.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/rw_set.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/sim/detail/message_text.hpp>

namespace crdt = coterie::crdt;
using Catch::Detail::stringify;

struct global_line {
    int size = 1;
    COTERIE_FIELDS(size)
};

namespace shop {

struct line {
    std::string sku = "tea";
    int size = 2;
    auto operator<=>(const line&) const = default;
    COTERIE_FIELDS(sku, size)

    struct nested {
        COTERIE_FIELDS()
    };
};

template <class T>
struct box {
    T held{};
    bool operator==(const box&) const = default;
    COTERIE_FIELDS(held)
};

struct tree {
    int id = 0;
    std::vector<tree> children;
    COTERIE_FIELDS(id, children)
};

struct basket {
    crdt::lww_register<line> last;
    COTERIE_CRDT_FIELDS(last)
};

enum class colour : std::uint8_t {
    red,
    green
};
enum grade : std::uint8_t {
    best = 65
};

struct opaque {
    int value = 0;
    bool operator==(const opaque&) const = default;
};

}  // namespace shop

namespace own {

struct appended {
    int n = 0;
    bool operator==(const appended&) const = default;
    void append_to(std::string& out) const { out += "appended"; }
    COTERIE_FIELDS(n)
};

struct streamed {
    shop::opaque n;
    friend std::ostream& operator<<(std::ostream& out, const streamed&) {
        return out << "streamed";
    }
    COTERIE_FIELDS(n)
};

struct base {
    template <class Char>
    friend std::basic_ostream<Char>& operator<<(std::basic_ostream<Char>& out, const base&) {
        return out << "base";
    }
};
struct derived : base {
    int n = 0;
    bool operator==(const derived& other) const { return n == other.n; }
    COTERIE_FIELDS(n)
};

struct for_gtest {
    int n = 0;
    bool operator==(const for_gtest&) const = default;
    friend void PrintTo(const for_gtest&, std::ostream* out) { *out << "for gtest"; }
    COTERIE_FIELDS(n)
};

struct forwarding {
    int n = 0;
    COTERIE_FIELDS(n)
    friend std::ostream& operator<<(std::ostream& out, const forwarding& x) {
        return out << coterie::to_string(x);
    }
};

struct declared;
std::ostream& operator<<(std::ostream& out, const declared& x);
inline void log(std::ostream& out, const declared& x) { out << x; }
struct declared {
    int n = 0;
    COTERIE_FIELDS(n)
};
std::ostream& operator<<(std::ostream& out, const declared& /*x*/) { return out << "declared"; }
static_assert(coterie::encodable<declared>);

struct formatted {
    int n = 0;
    auto operator<=>(const formatted&) const = default;
    COTERIE_FIELDS(n)
};

struct family {};
struct by_trait : family {
    int n = 0;
    COTERIE_FIELDS(n)
};
struct by_concept {
    int tag = 0;
    COTERIE_FIELDS(tag)
};
template <class T>
concept tagged = std::same_as<T, by_concept>;

struct failure {
    int code = 0;
    [[nodiscard]] std::string message() const { return "its message"; }
    COTERIE_FIELDS(code)
};

template <class Formatter>
struct writes_mine {
    constexpr auto parse(auto& context) { return text.parse(context); }
    auto format(const auto& /*x*/, auto& context) const {
        return text.format(std::string_view("mine"), context);
    }

    Formatter text;
};
using fmt_mine = writes_mine<fmt::formatter<std::string_view>>;

}  // namespace own

template <>
struct fmt::formatter<own::formatted> : own::fmt_mine {};
template <class T>
struct fmt::formatter<T, std::enable_if_t<std::is_base_of_v<own::family, T>, char>>
    : own::fmt_mine {};
// g++ 11 takes a constrained specialisation with a qualified name for a redefinition.
namespace fmt {
template <own::tagged T>
struct formatter<T> : own::fmt_mine {};
}  // namespace fmt
#ifdef __cpp_lib_format
template <>
struct std::formatter<own::formatted> : own::writes_mine<std::formatter<std::string_view>> {};
template <own::tagged T>
struct std::formatter<T> : own::writes_mine<std::formatter<std::string_view>> {};
#endif

namespace {

constexpr coterie::causality::replica_id ann{1, 1};

template <class T>
void formats(const T& x, const std::string& expected) {
    CHECK(fmt::format("{}", x) == expected);
#ifdef __cpp_lib_format
    CHECK(std::format("{}", x) == expected);
#endif
}

template <class T>
void streams(const T& x, const std::string& expected) {
    std::ostringstream stream;
    stream << x;
    CHECK(stream.str() == expected);
    CHECK(coterie::to_string(x) == expected);
    CHECK(stringify(x) == expected);
}

template <class T>
void prints(const T& x, const std::string& expected) {
    streams(x, expected);
    formats(x, expected);
}

template <class T>
void field_prints(const T& x, const std::string& expected) {
    prints(shop::box<T>{x}, "{held: " + expected + "}");
}

template <class T>
auto in_register(const T& x) {
    return crdt::lww_register<T>().assign_at(ann, {}, x);
}

template <class T>
concept has_text = requires(const T& x) { coterie::to_string(x); } ||
                   requires(std::ostream& out, const T& x) { out << x; };

constexpr const char* tea = R"({sku: "tea", size: 2})";

}  // namespace

TEST_CASE("a struct prints by its fields, wherever it is declared") {
    struct local {
        bool is_open = true;
        COTERIE_FIELDS(is_open)
    };
    prints(global_line(), "{size: 1}");
    prints(shop::line(), tea);
    prints(shop::line::nested(), "{}");
    prints(shop::box<local>(), "{held: {is_open: true}}");
    prints(local(), "{is_open: true}");
    prints(shop::tree{1, {{2, {}}}}, "{id: 1, children: [{id: 2, children: []}]}");
    prints(shop::line{"a\n\"b\"", 0}, R"({sku: "a\n\"b\"", size: 0})");

    CHECK((std::ostringstream() << std::setw(11) << global_line()).str() == "  {size: 1}");
    CHECK(fmt::format("{:*<11}", global_line()) == "{size: 1}**");
}

TEST_CASE("a struct prints in a CRDT, a container, an optional and a result") {
    const shop::line x;
    const std::string list = std::string("[") + tea + "]";
    prints(crdt::or_set<shop::line>().add(ann, x).value(), list);
    prints(crdt::g_set<shop::line>().add(x), list);
    prints(crdt::rw_set<shop::line>().add(ann, x).value(), list);
    prints(crdt::mv_register<shop::line>().assign(ann, x).value(), list);
    prints(std::vector{x}, list);
    prints(in_register(x), tea);
    prints(std::optional(x), tea);
    prints(in_register(std::optional(x)), tea);
    prints(std::optional<shop::line>(), "none");
    prints(shop::basket{in_register(x)}, std::string("{last: ") + tea + "}");
    prints(crdt::lww_map<int, shop::line>().assign_at(ann, {}, 1, x),
           std::string("{1: ") + tea + "}");
    prints(crdt::or_map<int, crdt::or_set<shop::line>>(), "{}");
    prints(coterie::expected<shop::line, coterie::parse_errc>(), tea);
    prints(coterie::expected<shop::line, std::string>(coterie::unexpected("no")), "error: no");
    prints(coterie::expected<shop::line, shop::line>(coterie::unexpected(x)),
           std::string("error: ") + tea);
}

TEST_CASE("each kind of field prints") {
    using std::chrono::duration;
    field_prints(shop::colour::green, "green");
    field_prints(shop::colour{9}, "9");
    field_prints(shop::best, "65");
    field_prints('\n', R"('\n')");
    field_prints(0.1F, "0.1");
    field_prints(std::chrono::milliseconds(-250), "-250ms");
    field_prints(std::chrono::seconds(coterie::no_limit), "no_limit");
    field_prints(duration<double, std::ratio<1, 60>>(1.5), "1.5[1/60]s");
    field_prints(std::chrono::sys_seconds(std::chrono::seconds(7)), "7s");
    field_prints(std::tuple<int, std::string>{1, "a"}, R"((1, "a"))");
    field_prints(std::variant<std::monostate, std::string>("a"), R"("a")");
    field_prints(std::variant<std::monostate, int>(), "{}");
    field_prints(std::optional<std::string>("none"), R"("none")");
    field_prints(std::map<shop::colour, std::set<int>>{{{}, {2, 1}}}, "{red: [1, 2]}");
    field_prints(std::vector{true, false}, "[true, false]");
    field_prints(std::array{std::byte{0}, std::byte{255}}, "[0, 255]");
    field_prints(coterie::id::ulid(), "00000000000000000000000000");
    field_prints(crdt::g_set<shop::colour>().add({}), "[red]");
}

TEST_CASE("a struct's own text takes precedence over its fields") {
    const auto check = [](const auto& x, const std::string& expected) {
        prints(x, expected);
        prints(in_register(x), expected);
        field_prints(x, expected);
    };
    check(own::appended(), "appended");
    check(own::derived(), "base");
    check(own::for_gtest(), "for gtest");
    prints(own::declared(), "declared");
    prints(own::streamed(), "streamed");
    field_prints(own::streamed(), "streamed");
    prints(coterie::expected<own::streamed, coterie::parse_errc>(), "streamed");
    prints(coterie::expected<shop::line, own::failure>(coterie::unexpect), "error: its message");
}

TEST_CASE("a struct's own operator can use the text of its fields") {
    field_prints(own::forwarding(), "{n: 0}");
    CHECK(stringify(own::forwarding()) == "{n: 0}");
}

TEST_CASE("a struct's own formatter takes precedence in its library") {
    const own::formatted x;
    formats(x, "mine");
    formats(own::by_concept(), "mine");
    CHECK(fmt::format("{}", own::by_trait()) == "mine");
    formats(in_register(x), "mine");
    formats(shop::box<own::formatted>(), "{held: mine}");
    formats(crdt::or_set<own::formatted>().add(ann, x).value(), "[mine]");
    CHECK(fmt::format("{::>5}", crdt::rw_set<own::formatted>().add(ann, x).value()) == "[ mine]");
    streams(x, "{n: 0}");
}

TEST_CASE("a value without a text can still be compared in an assertion, and be in a result") {
    using boxed = shop::box<shop::opaque>;
    STATIC_REQUIRE_FALSE(has_text<boxed>);
    STATIC_REQUIRE_FALSE(has_text<std::vector<boxed>>);
    STATIC_REQUIRE_FALSE(has_text<shop::box<std::optional<boxed>>>);
    CHECK(boxed() == boxed());
    CHECK(stringify(boxed()) == "{?}");
    CHECK(stringify(coterie::expected<boxed, coterie::parse_errc>()) == "ok");
}

TEST_CASE("the text of a struct does not become its label in a simulation") {
    CHECK(coterie::sim::detail::describe_message(shop::line()) == "line");
}
