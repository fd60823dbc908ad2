// SPDX-License-Identifier: BSL-1.0

// Mistakes in a replicated map that storms do not find (replication_mistakes_test.cpp), each with a script that shows it.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <variant>
#include <vector>

#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_message.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using namespace std::chrono_literals;

namespace {

using names = std::vector<std::string>;

std::size_t copied_after_a_change() {
    replicated_map_options options = small_texts::plain();
    options.copies.compare_interval = 1s;
    small_texts s({"a", "b", "c"}, 3, options);
    s.run(100ms);
    s.isolate("c");
    s.write("a", "k", "old", {.w = 2});
    s.heal();
    s.write("a", "k", "new", {.w = 3});
    s.run(60s);
    return s["c"].status().copies.copied;
}

std::ptrdiff_t copies_after_lost_handovers() {
    const names five{"a", "b", "c", "d", "e"};
    small_texts s(five);
    const names r = s.replicas("k");
    s.isolate(r[0]);
    s.isolate(r[1]);
    s.notice();
    s.write(r[2], "k", "v", {.w = 3, .is_sloppy = true});
    s.heal();
    s.lose_if([](const small_texts::letter& l) {
        return std::holds_alternative<write_request<std::string, text>>(l.what.what);
    });
    s.notice();
    s.run(1s);
    s.lose_if({});
    s.run(30s);
    return std::ranges::count_if(r, [&](const std::string& n) { return s.at(n, "k") != text(); });
}

outcome write_while_the_ring_changes(const names& who_knows) {
    small_texts s({"a", "b", "c"});
    s.view().begin_change(ring_of({"d", "e", "f"}));
    for (const char* name : {"d", "e", "f"}) s.start(name);
    s.tell_view(who_knows);
    return s.write("a", "k", "v").result;
}

}  // namespace

TEST_CASE("the tree does not keep the fingerprint of an old value", "[replicated_map]") {
    CHECK(copied_after_a_change() <= 2);
    CHECK(with_mutant("erased_item_kept", copied_after_a_change) > 10);
}

TEST_CASE("a hint stays until it is answered", "[replicated_map]") {
    CHECK(copies_after_lost_handovers() == 3);
    CHECK(with_mutant("hint_dropped_unanswered", copies_after_lost_handovers) < 3);
}

TEST_CASE("while the ring changes, writes go to the new replicas too", "[replicated_map]") {
    const auto write = [] { return write_while_the_ring_changes({}); };
    CHECK(write() == outcome::ok);
    CHECK(with_mutant("pending_not_written", write) != outcome::ok);
}

TEST_CASE("replicas that know the next ring take no write by the old one", "[replicated_map]") {
    const auto write = [] { return write_while_the_ring_changes({"b", "c"}); };
    CHECK(write() != outcome::ok);
    CHECK(with_mutant("old_ring_accepted", write) == outcome::ok);
}
