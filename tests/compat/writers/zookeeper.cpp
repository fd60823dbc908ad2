// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder zookeeper/ of 0.2.0 or a later release. It is a test case, since the helpers that start the server
// report through Catch2. Run these commands in the root of the project, with the release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   sources=$(echo tests/compat/writers/zookeeper.cpp tests/support/{main,skip}.cpp)
//   g++ -std=c++23 -Ibuild/$R/include -Itests $sources -lzookeeper_mt -o build/$R/zookeeper
//   env -C tests/data/releases/$R "$PWD/build/$R/zookeeper"

#include <filesystem>
#include <string>

#include "adapt/zookeeper_servers.hpp"
#include "compat/zookeeper_sample.hpp"
#include "support/catch.hpp"

namespace test = coterie::test;

TEST_CASE("write the data directory of a ZooKeeper into ./zookeeper") {
    REQUIRE(!std::filesystem::exists("zookeeper"));
    // The server pads its transaction log to a multiple of this many kilobytes.
    const std::string small_log = "\npreAllocSize=8";
    const test::zookeeper_servers servers(1, {.config = test::library::long_sessions + small_log});
    const test::library::zookeeper_sample keys(servers, "/released");
    servers.copy_data(0, "zookeeper");
}
