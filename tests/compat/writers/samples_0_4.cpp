// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder samples_0_4/ of 0.4.0 or a later release. Run these commands in the root of the project, with the
// release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/samples_0_4.cpp -lprotobuf -o build/$R/samples_0_4
//   build/$R/samples_0_4 tests/data/releases/$R/samples_0_4

#include <cstdio>
#include <exception>
#include <filesystem>
#include <stdexcept>

#include "compat/protobuf_samples.hpp"
#include "compat/protocol_samples_0_4.hpp"
#include "compat/sample.hpp"

using namespace coterie::test::library;

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    write_samples("machine_version.txt", machine_version_samples());
    write_samples("notices.txt", notice_samples());
    write_samples("anti_entropy.txt", typed_anti_entropy_samples());
    write_samples("replicator.txt", replicator_samples());
    write_samples("label.txt", label_samples());
    write_samples("new_meanings.txt", new_meaning_samples());
    write_samples("protobuf.txt", protobuf_samples());
} catch (const std::exception& e) {
    std::fprintf(stderr, "samples_0_4: %s\n", e.what());
    return 1;
}
