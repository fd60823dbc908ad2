// SPDX-License-Identifier: BSL-1.0

// Uses and encodes clocks and CRDTs with the checked containers of libstdc++. cmake/checks.cmake defines _GLIBCXX_DEBUG.

#include <cstdio>
#include <exception>
#include <string>
#include <vector>

#include <coterie/causality/vector_clock.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/detail/constant_default.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>

using namespace coterie;

namespace {

struct site {
    crdt::g_set<int> pages;
    crdt::or_set<std::string, int> online;
    crdt::or_map<int, crdt::pn_counter<int>, int> views;
    COTERIE_CRDT_FIELDS(pages, online, views)
};

struct order {
    std::vector<int> items;
    int quantity = 1;
    COTERIE_FIELDS(items, quantity)
    bool operator==(const order&) const = default;
};

// Digests and stored keys omit constant defaults, so a debug build must take the same defaults for constant.
static_assert(coterie::detail::constant_by_default<order> ||
              coterie::detail::assumed_constant_by_default<order>);

site visited_at(int replica) {
    site visited;
    const auto add_view = [replica](auto& views) { return views.increment(replica); };
    for (int page = 0; page < 300; ++page) {
        visited.pages.add(page * replica);
        visited.online.add(replica, std::to_string(page)).value();
        visited.views.update(replica, page, add_view).value();
    }
    visited.online.remove(replica, "7");
    visited.views.remove_unless_concurrently_updated(replica, 7);
    return visited;
}

}  // namespace

int main() try {
    causality::vector_clock<std::string> clock;
    clock.increment("ann").value();
    COTERIE_ASSERT(decode<decltype(clock)>(encode(clock)) == clock);
    COTERIE_ASSERT(decode<order>(encode(order())) == order());

    site both = visited_at(1);
    both.merge(visited_at(2).delta_since(both));
    COTERIE_ASSERT(both.views.find_or_default(0).value() == 2);
    COTERIE_ASSERT(crdt::open<site>(crdt::seal(both)).value() == both);
    return 0;
} catch (const std::exception& error) {
    std::puts(error.what());
    return 1;
}
