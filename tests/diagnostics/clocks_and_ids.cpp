// SPDX-License-Identifier: BSL-1.0

// What the compiler says about traps around clocks and ids. tools/diagnostics.py reads the comments.

#include <coterie/core/clock.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/filtered_clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/id/ulid_generator.hpp>

#if COTERIE_MUST_FAIL
#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/any_environment.hpp>
#include <coterie/core/system_environment.hpp>
#include <coterie/id/uuid_v7_generator.hpp>
#endif

using namespace coterie;

// clang-format off
void lent(manual_clock& clock, seeded_entropy& entropy) {
    const id::ulid_generator<manual_clock&, seeded_entropy&> sharing({}, clock, entropy);
    const id::ulid_generator owning({}, manual_clock(), seeded_entropy(1));
    manual_clock intended_copy;
    intended_copy = clock;
}

void chosen_marks(test_environment& env, id::static_lease worker, id::renewable_lease& expiring) {
    using id::layouts::twitter;
    const id::snowflake_generator in_test(env, twitter{}, worker);
    const id::snowflake_generator filtered_in_test(filtered_clock{env}, twitter{}, worker);
    const id::snowflake_generator at_risk(twitter{}, worker, no_mark());
    const id::snowflake_generator leased_in_test(env, twitter{}, expiring);
}

#if COTERIE_MUST_FAIL
void omitted_marks(id::static_lease worker, any_environment erased, manual_clock& manual) {
    using id::layouts::twitter;
    const id::snowflake_generator<twitter, coarse_clock> plain(worker);  // error: pass no_mark() as the mark
    const id::snowflake_generator<twitter, manual_clock&> own(worker, {}, manual);  // error: pass no_mark() as the mark
    const id::snowflake_generator filtered(filtered_clock{}, twitter{}, worker);  // error: pass no_mark() as the mark
    const id::snowflake_generator deduced(id::layouts::discord{}, worker);  // error: pass no_mark() as the mark
    const id::snowflake_generator in_any(erased, twitter{}, worker);  // error: pass no_mark() as the mark
    const id::snowflake_generator on_machine(system_environment(), twitter{}, worker);  // error: pass no_mark() as the mark
}

void lease_that_never_expires() {
    id::renewable_lease lease({.worker = 3});
    const id::snowflake_generator<id::layouts::twitter, filtered_clock<coarse_clock>, id::renewable_lease&> leased(lease);  // error: pass no_mark() as the mark
}

void copies(manual_clock& clock, manual_steady_clock& steady, seeded_entropy& entropy, memory_mark& mark,
            causality::manual_clock_error& error) {
    const id::ulid_generator ulids({}, clock);  // error: Use coterie::test_environment, or a reference
    const id::uuid_v7_generator<manual_clock> uuids({}, clock);  // error: a reference (manual_clock&)
    const causality::hybrid_logical_clock plain({}, clock);  // error: a reference (manual_clock&)
    const causality::atomic_hybrid_logical_clock shared({}, clock);  // error: a reference (manual_clock&)
    const filtered_clock filtered({}, system_clock(), steady);  // error: a reference (manual_clock&)
    const id::ulid_generator repeating({}, system_clock(), entropy);  // error: a reference (seeded_entropy&)
    const causality::hybrid_logical_clock forgetful({}, system_clock(), mark);  // error: a reference (memory_mark&)
    const causality::bounded_clock bounded({}, system_clock(), error);  // error: a reference (manual_clock_error&)
}

struct orders : id::layouts::twitter {
    static inline sys_milliseconds epoch;  // error: id::configured_epoch
};

void first_guess() {
    id::snowflake_generator(orders{}, id::static_lease(1), no_mark()).next().value();
}

void without_a_datacenter() {
    id::static_lease::from_fields<id::layouts::twitter>(3).value();  // error: one number for each node field
}
#endif
// clang-format on
