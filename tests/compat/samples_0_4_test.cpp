// SPDX-License-Identifier: BSL-1.0
// The codecs that date from 0.4.0 read and write the bytes of each release. writers/samples_0_4.cpp wrote them.

#include "compat/library_files.hpp"
#include "compat/protocol_samples_0_4.hpp"
#include "compat/sample_check.hpp"
#include "support/catch.hpp"

using namespace coterie::test::library;

TEST_CASE("version 3 of Raft's formats has the bytes of each release") {
    check_samples(since_0_4("samples_0_4/machine_version.txt"), machine_version_samples());
    check_samples(since_0_4("samples_0_4/notices.txt"), notice_samples());
}

TEST_CASE("version 2 of anti-entropy and of the replicator has the bytes of each release") {
    check_samples(since_0_4("samples_0_4/anti_entropy.txt"), typed_anti_entropy_samples());
    check_samples(since_0_4("samples_0_4/replicator.txt"), replicator_samples());
}

TEST_CASE("the label of a store and its report have the bytes of each release") {
    check_samples(since_0_4("samples_0_4/label.txt"), label_samples());
}

TEST_CASE("ended rosters, lost votes and the cluster of a lease have the bytes of each release") {
    check_samples(since_0_4("samples_0_4/new_meanings.txt"), new_meaning_samples());
}
