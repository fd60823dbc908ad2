// SPDX-License-Identifier: BSL-1.0
// Protobuf messages keep the bytes of each release. writers/samples_0_4.cpp wrote them.
//
// This file is a program of its own, so that the other tests of compatibility need no protobuf.

#include "compat/library_files.hpp"
#include "compat/protobuf_samples.hpp"
#include "compat/sample_check.hpp"
#include "support/catch.hpp"

using namespace coterie::test::library;

TEST_CASE("protobuf messages have the bytes and the signature of each release") {
    check_samples(since_0_4("samples_0_4/protobuf.txt"), protobuf_samples());
}
