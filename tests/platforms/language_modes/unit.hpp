// SPDX-License-Identifier: BSL-1.0
#pragma once

// What unit.cpp offers. It is compiled once as C++20 and once as C++23, so no type of the library appears here.

#include <cstddef>
#include <cstdint>
#include <typeinfo>
#include <vector>

struct language_unit {
    using handler = void (*)(const char* condition, const char* file, unsigned line);

    bool has_std_expected;
    const std::type_info* id_type;
    std::vector<std::byte> (*seeded_run)(std::uint64_t seed);
    std::vector<std::byte> (*decode_and_encode)(const std::vector<std::byte>& bytes);
    handler (*set_assert_handler)(handler next);
    std::uint64_t (*snowflake)();
};

language_unit cxx20_unit();
language_unit cxx23_unit();
