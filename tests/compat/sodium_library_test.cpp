// SPDX-License-Identifier: BSL-1.0
// The sealed packets of each release still open.

#include <coterie/adapt/sodium.hpp>
#include <coterie/core/channel.hpp>

#include "compat/library_files.hpp"
#include "compat/library_sessions.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("a sealed session talks to that of each release") {
    const auto keys = adapt::key_ring::parse(key_file).value();
    for (const auto& release : releases())
        check_conversation(release / "session_sealed.txt", adapt::sodium_seal(keys),
                           channel::stream);
}
