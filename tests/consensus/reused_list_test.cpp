// SPDX-License-Identifier: BSL-1.0

#include <cstddef>
#include <utility>
#include <vector>

#include <coterie/consensus/reused_list.hpp>

#include "support/catch.hpp"

using namespace coterie;

TEST_CASE("a reused list keeps its elements when it grows, is copied or is moved") {
    const auto elements = [](const consensus::reused_list<int>& list) {
        return std::vector<int>(list.begin(), list.end());
    };
    consensus::reused_list<int> list;
    for (const int size : {3, 100, 2}) {
        list.clear();
        CHECK(list.empty());
        std::vector<int> expected(static_cast<std::size_t>(size));
        int next = size;
        for (int& element : expected) element = list.add() = next++;
        CHECK(list.size() == expected.size());
        CHECK(list.back() == expected.back());
        consensus::reused_list<int> copy;
        copy = list;
        consensus::reused_list<int> moved(std::move(copy));
        moved.add() = 0;
        CHECK(elements(list) == expected);
        expected.push_back(0);
        CHECK(elements(moved) == expected);
    }
}
