// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <stdio.h>  // NOLINT(modernize-deprecated-headers): POSIX declares fileno here.
#include <unistd.h>

#include <cstdio>
#include <string>
#include <utility>

#include "support/catch.hpp"

namespace coterie::test {

/// Calls `f()`. Returns: the first 1,000 bytes that it wrote to stderr.
template <class F>
std::string stderr_of(F&& f) {
    std::FILE* const file = std::tmpfile();
    REQUIRE(file != nullptr);
    std::fflush(stderr);
    const int before = ::dup(2);
    ::dup2(::fileno(file), 2);
    std::forward<F>(f)();
    std::fflush(stderr);
    ::dup2(before, 2);
    ::close(before);
    REQUIRE(std::fseek(file, 0, SEEK_SET) == 0);
    std::string text(1000, '\0');
    text.resize(std::fread(text.data(), 1, text.size(), file));
    std::fclose(file);
    return text;
}

}  // namespace coterie::test
