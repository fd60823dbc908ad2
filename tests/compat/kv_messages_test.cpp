// SPDX-License-Identifier: BSL-1.0
// The nodes of today's kv read and write the messages and small files of each release. writers/samples.cpp wrote them.

#include <coterie/core/wire.hpp>

#include "compat/kv_samples.hpp"
#include "compat/library_files.hpp"
#include "compat/sample_check.hpp"
#include "core/bytes.hpp"
#include "kv/engines/raft/founding_guard.hpp"
#include "support/catch.hpp"

using namespace coterie::test::library;

TEST_CASE("the claims and listings of kv have the bytes of each release") {
    check_samples(since_0_2("samples/kv.txt"), kv_samples());
}

TEST_CASE("the claim of a restored cluster has the specified bytes") {
    const kv::cluster_claim claim{.cluster = 300, .disk = 5, .has_majority = true, .origin = 7};
    const auto specified = coterie::test::from_hex("ac02 05 01 07");
    CHECK(coterie::encode(claim) == specified);
    CHECK((coterie::decode<kv::cluster_claim>(specified) == claim));
}

TEST_CASE("each founding state of kv has the file of each release") {
    check_samples(since_0_2("samples/founding.txt"), founding_samples());
}
