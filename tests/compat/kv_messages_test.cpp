// SPDX-License-Identifier: BSL-1.0
// The nodes of today's kv read and write the messages and small files of each release. writers/samples.cpp wrote them.

#include "compat/kv_samples.hpp"
#include "compat/sample_check.hpp"
#include "support/catch.hpp"

using namespace coterie::test::library;

TEST_CASE("the claims and listings of kv have the bytes of each release") {
    check_samples("kv.txt", kv_samples());
}

TEST_CASE("each founding state of kv has the file of each release") {
    check_samples("founding.txt", founding_samples());
}
