// SPDX-License-Identifier: BSL-1.0

#include "support/skip.hpp"

#include <cstdio>
#include <cstdlib>
#include <stdexcept>
#include <string>
#include <string_view>

namespace coterie::test {

namespace {

bool skipped = false;

}  // namespace

void skip(std::string_view reason) {
    skipped = true;
    std::printf("SKIPPED: %.*s\n", static_cast<int>(reason.size()), reason.data());
}

void skip_without(std::string_view program) {
    const std::string reason = std::string(program) + " is not installed";
    const char* const ci = std::getenv("CI");
    if (ci != nullptr && *ci != '\0') throw std::runtime_error(reason + ", which CI requires");
    skip(reason);
}

bool has_skipped() noexcept { return skipped; }

}  // namespace coterie::test
