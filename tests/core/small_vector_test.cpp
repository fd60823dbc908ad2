// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/detail/small_vector.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

/// A string whose move is a copy, which may throw.
struct copied_text {
    explicit copied_text(std::string s) : text(std::move(s)) {}
    copied_text(const copied_text&) = default;
    copied_text& operator=(const copied_text&) = default;
    ~copied_text() = default;
    friend bool operator==(const copied_text&, const copied_text&) = default;

    std::string text;
};

static_assert(detail::small_vector<copied_text, 2>::inline_capacity == 0);

struct tree {
    detail::heap_vector<tree> children;
};

template <class T, std::size_t Inline, class Make>
void check_as_vector(Make make) {
    std::mt19937_64 random(test::seed());
    detail::small_vector<T, Inline> ours;
    std::vector<T> plain;
    for (std::size_t step = 0; step < 3'000; ++step) {
        const auto at = static_cast<std::ptrdiff_t>(random() % (plain.size() + 1));
        const auto what = random() % 12;
        if (what < 3) {
            ours.push_back(make(step));
            plain.push_back(make(step));
        } else if (what < 6) {
            ours.insert(ours.begin() + at, make(step));
            plain.insert(plain.begin() + at, make(step));
        } else if (what == 6) {
            ours.erase(ours.begin() + (at / 2), ours.begin() + at);
            plain.erase(plain.begin() + (at / 2), plain.begin() + at);
        } else if (what == 7) {
            ours.erase(ours.begin() + at, ours.end());
            plain.erase(plain.begin() + at, plain.end());
            ours.shrink_to_fit();
            REQUIRE((ours.heap_bytes() == 0) == (plain.size() <= ours.inline_capacity));
        } else if (what == 8 && !plain.empty()) {
            ours.pop_back();
            plain.pop_back();
        } else if (what == 9) {
            std::size_t asked = 0;
            const auto is_third = [&asked](const T& /*element*/) { return ++asked % 3 == 0; };
            ours.erase_if(is_third);
            REQUIRE(std::exchange(asked, 0) == plain.size());
            std::erase_if(plain, is_third);
        } else {
            auto copy = ours;
            const auto moved = std::move(ours);
            REQUIRE(moved == copy);
            ours = std::move(copy);
        }
        REQUIRE(std::ranges::equal(ours, plain));
    }
}

}  // namespace

TEST_CASE("a small_vector is a vector, inline and on the heap") {
    const auto text = [](std::size_t i) { return std::string(i % 40, 'x') + std::to_string(i); };
    check_as_vector<std::size_t, 2>([](std::size_t i) { return i; });
    check_as_vector<std::string, 2>(text);
    check_as_vector<std::string, 0>(text);
    check_as_vector<copied_text, 2>([&text](std::size_t i) { return copied_text(text(i)); });
}

TEST_CASE("a heap_vector may hold the type that it is a member of") {
    tree root;
    root.children.emplace_back().children.emplace_back();
    const tree copy = root;
    REQUIRE(copy.children.front().children.size() == 1);
}

TEST_CASE("a small_vector aligns elements that need more than the default alignment") {
    struct alignas(256) wide {
        int number;
    };
    coterie::detail::small_vector<wide, 0> all;
    for (int i = 0; i < 100; ++i) {
        all.push_back({i});
        REQUIRE(reinterpret_cast<std::uintptr_t>(all.data()) % alignof(wide) == 0);
    }
}
