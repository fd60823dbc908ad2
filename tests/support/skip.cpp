// SPDX-License-Identifier: BSL-1.0

#include "support/skip.hpp"

#include <cstdio>
#include <string_view>

namespace coterie::test {

namespace {

bool skipped = false;

}  // namespace

void skip(std::string_view reason) {
    skipped = true;
    std::printf("SKIPPED: %.*s\n", static_cast<int>(reason.size()), reason.data());
}

bool has_skipped() noexcept { return skipped; }

}  // namespace coterie::test
