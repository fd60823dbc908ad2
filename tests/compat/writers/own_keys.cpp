// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder own_keys/ of 0.5.0, the last release that places a key by std::hash unless told otherwise. Run these
// commands in the root of the project, on x86-64 with libstdc++, and with R=4f2b2063:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/own_keys.cpp -o build/$R/own_keys
//   build/$R/own_keys tests/data/releases/$R/own_keys

#include "compat/own_keys.hpp"

#include <cstdio>
#include <exception>
#include <filesystem>
#include <stdexcept>

#include <coterie/version.hpp>

#if COTERIE_VERSION_MINOR == 5
#include "compat/directory_values_0_4.hpp"
#endif

using namespace coterie::test::library;

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    user_node node(argv[1], 1);
#if COTERIE_VERSION_MINOR == \
    5  // Later headers, with which the linter reads this file, refuse the call.
    auto& map = node.add_map();
    for (int age = 1; age <= stored_users; ++age)
        complete_call({&node}, [&](auto done) { map.write(user_of_age(age), age, done); });
#else
    throw std::runtime_error("expected the headers of 0.5.0");
#endif
} catch (const std::exception& e) {
    std::fprintf(stderr, "own_keys: %s\n", e.what());
    return 1;
}
