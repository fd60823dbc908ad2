// SPDX-License-Identifier: BSL-1.0
#pragma once

// A replicated sum whose code throws for certain amounts.

#include <cstdint>
#include <expected>
#include <stdexcept>

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::test {

struct tally_amount {
    static constexpr std::uint64_t fails_to_encode = 1'000'001;
    static constexpr std::uint64_t fails_to_apply = 1'000'002;

    tally_amount() = default;
    tally_amount(std::uint64_t n) noexcept : value(n) {}  // NOLINT(google-explicit-constructor)

    std::uint64_t value = 0;

    friend bool operator==(const tally_amount&, const tally_amount&) = default;
};

}  // namespace coterie::test

template <>
struct coterie::codec<coterie::test::tally_amount> {
    static void encode(writer& w, const test::tally_amount& amount) {
        if (amount.value == test::tally_amount::fails_to_encode)
            throw std::runtime_error("cannot encode");
        w.varint(amount.value);
    }
    static std::expected<test::tally_amount, decode_error> decode(reader& r) {
        return r.result(test::tally_amount(r.varint()));
    }
};

namespace coterie::test {

struct tally {
    using command = tally_amount;
    using answer = std::uint64_t;

    answer apply(const command& amount) {
        if (amount.value == command::fails_to_apply) throw std::runtime_error("cannot apply");
        return total += amount.value;
    }

    std::uint64_t total = 0;
    COTERIE_FIELDS(total)
};

using shared_tally = consensus::replicated<tally>;

}  // namespace coterie::test
