// SPDX-License-Identifier: BSL-1.0
// The codecs that date from 0.2.0 read and write the bytes of each release. writers/samples.cpp wrote them.

#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/wire.hpp>

#include "compat/crdt_samples.hpp"
#include "compat/field_samples.hpp"
#include "compat/library_files.hpp"
#include "compat/protocol_samples.hpp"
#include "compat/sample_check.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("structs and standard types have the bytes of each release") {
    check_samples(since_0_2("samples/fields.txt"), field_samples());
}

TEST_CASE("envelopes, maps of counters and parts of deltas have the bytes of each release") {
    check_samples(since_0_2("samples/crdt.txt"), crdt_samples());
}

TEST_CASE("version 2 of the protocols has the bytes of each release") {
    check_samples(since_0_2("samples/raft.txt"), raft_samples());
    check_samples(since_0_2("samples/shipping.txt"), shipping_samples());
    check_samples(since_0_2("samples/store.txt"), store_samples());
}

TEST_CASE("Raft's special values and a deletion in a transfer have the bytes of each release") {
    check_samples(since_0_2("samples/raft_values.txt"), raft_value_samples());
    check_samples(since_0_2("samples/transfer.txt"), transfer_samples());
}

TEST_CASE("a coordination store takes the change of limits of each release") {
    check_samples(since_0_2("samples/coordination.txt"), coordination_samples());
    for (const auto& file : since_0_2("samples/coordination.txt")) {
        CAPTURE(file);
        coordination::keyspace keys;
        (void)keys.apply(decode<coordination::request>(named_bytes(file).at("set_limits")).value());
        CHECK(keys.limits() == changed_limits);
        CHECK(keys.size() == 0);
    }
}
