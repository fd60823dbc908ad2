// SPDX-License-Identifier: BSL-1.0
#include <coterie/id/detail/decimal.hpp>

#include <cstddef>
#include <cstdint>
#include <string>

#include "support/catch.hpp"

namespace {

using coterie::id::detail::read_8_digits;

bool is_written_as_by_the_standard(std::uint64_t number) {
    const std::string wanted = std::to_string(number);
    std::string text(wanted.size() + 8, '#');
    const char* const end = coterie::id::detail::write_decimal(number, text.data());
    return end == text.data() + wanted.size() && text == wanted + "########";
}

}  // namespace

TEST_CASE("each group of four digits is written and read in each place") {
    int wrong = 0;
    for (std::uint64_t group = 0; group < 10'000; ++group) {
        for (const std::uint64_t number : {group, group * 10'001, group * 10'000 + 9'999}) {
            const std::uint64_t padded = 100'000'000 + number;
            const bool is_right = is_written_as_by_the_standard(number) &&
                                  is_written_as_by_the_standard(padded) &&
                                  read_8_digits(&std::to_string(padded)[1]) == number;
            wrong += is_right ? 0 : 1;
        }
    }
    CHECK(wrong == 0);
}

TEST_CASE("numbers of each length are written") {
    std::uint64_t power = 1;
    for (int digits = 1; digits <= 20; ++digits, power *= 10) {
        CHECK(is_written_as_by_the_standard(power));
        CHECK(is_written_as_by_the_standard(power - 1));
    }
    CHECK(is_written_as_by_the_standard(~std::uint64_t{0}));
}

TEST_CASE("no other byte passes for a digit") {
    for (std::size_t place = 0; place < 8; ++place) {
        for (int byte = 0; byte < 256; ++byte) {
            std::string text = "90909090";
            text[place] = static_cast<char>(byte);
            REQUIRE(read_8_digits(text.data()).has_value() == ('0' <= byte && byte <= '9'));
        }
    }
}
