// SPDX-License-Identifier: BSL-1.0

// A dropped error gets a warning, unless it can only be an exhausted 64-bit sequence.

#include <string>
#include <utility>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>
#include <coterie/membership/swim.hpp>

using namespace coterie;

namespace {

constexpr int me = 1;

}  // namespace

// NOLINTBEGIN(bugprone-unused-return-value): the dropped results are the subject
// clang-format off
void updates_that_can_fail(crdt::g_counter<int>& visits, crdt::or_map<int, crdt::pn_counter<int>, int>& stock) {
    visits.increment(me, -1);  // warning: nodiscard
    stock.decrement(me, 7, 2);  // warning: nodiscard
}

void storage(record_log<adapt::posix_files>& log, host& node, membership::swim protocol) {
    log.sync();  // warning: nodiscard
    node.add("members", std::move(protocol));  // warning: nodiscard
}

void calls(hosted<membership::swim>& members) {
    members.call([](auto& swim, steady_time now, auto& out) { return swim.remove("b", now, out); });  // warning: nodiscard
    members.call([](auto&, steady_time, auto&) {});
}
// clang-format on

void sets(crdt::or_set<std::string, int>& cart, crdt::rw_set<std::string, int>& banned) {
    cart.add(me, "milk");
    banned.add(me, "ann");
    banned.remove(me, "ann");
    banned.clear(me);
}

void cells(crdt::mv_register<int, int>& title, crdt::ew_flag<int>& on, crdt::dw_flag<int>& off) {
    title.assign(me, 1);
    on.enable(me);
    off.disable(me);
}

void clocks(causality::vector_clock<int>& clock, causality::lamport_clock& lamport,
            causality::atomic_lamport_clock& shared,
            causality::dotted_version_vector_set<int, int>& versions) {
    clock.increment(me);
    lamport.tick();
    shared.tick();
    versions.put({}, 7, me);
}
// NOLINTEND(bugprone-unused-return-value)
