// SPDX-License-Identifier: BSL-1.0
// The codecs that date from 0.3.0 read and write the bytes of each release. writers/samples_0_3.cpp wrote them.

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/lww_register.hpp>

#include "compat/default_samples.hpp"
#include "compat/envelope_samples.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "compat/protocol_samples_0_3.hpp"
#include "compat/sample_check.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("structs with trailing defaults have the bytes, hashes and tokens of each release") {
    check_samples(since_0_3("samples_0_3/defaults.txt"), default_samples());
}

TEST_CASE("version 4 of the envelope has the bytes of each release") {
    check_samples(since_0_3("samples_0_3/envelopes.txt"), envelope_samples());
}

TEST_CASE("lists of members, clock probes, ring views and rosters have the bytes of each release") {
    check_samples(since_0_3("samples_0_3/shipping.txt"), shipping_member_samples());
    check_samples(since_0_3("samples_0_3/clock.txt"), clock_samples());
    check_samples(since_0_3("samples_0_3/ring.txt"), ring_samples());
    check_samples(since_0_3("samples_0_3/roster.txt"), roster_samples());
}

TEST_CASE("the padded envelope of each release opens, with more memory than the default limit") {
    for (const auto& file : since_0_3("samples_0_3/padded.txt")) {
        CAPTURE(file);
        const auto parts = named_bytes(file);
        std::vector<std::byte> sealed = parts.at("before");
        REQUIRE(hex_of(sealed).starts_with("43524454047f"));
        // The envelope's checksum confirms the zeros that the file leaves out.
        const auto zeros = decode<std::size_t>(std::span(sealed).subspan(before_padding_size));
        sealed.resize(sealed.size() + zeros.value());
        writer(sealed).raw(parts.at("after"));

        using holder = crdt::lww_register<sparse_slots>;
        const auto refused = crdt::open<holder>(sealed, decode_limits());
        REQUIRE(!refused.has_value());
        CHECK(refused.error().code == decode_errc::memory_exceeded);
        const auto opened = crdt::open<holder>(sealed);
        REQUIRE(opened.has_value());
        const sparse_slots* const slots = opened->get_if();
        REQUIRE(slots != nullptr);
        CHECK(slots->size() == padded_slots);
        CHECK(std::ranges::none_of(*slots, [](const auto& slot) { return slot.has_value(); }));
    }
}
