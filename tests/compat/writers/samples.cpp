// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder samples/ of 0.2.0 or a later release. Run these commands in the root of the project, with the
// release's commit in R:
//
//   mkdir -p build/$R && git archive $R include examples | tar -x -C build/$R
//   kv=$(echo build/$R/examples/{common/file,kv/server/folder_format,kv/server/store_folder}.cpp)
//   g++ -std=c++23 -Ibuild/$R/{include,examples} -Itests tests/compat/writers/samples.cpp $kv -lfmt -o build/$R/samples
//   build/$R/samples tests/data/releases/$R/samples

#include <cstdio>
#include <exception>
#include <filesystem>
#include <stdexcept>

#include "compat/crdt_samples.hpp"
#include "compat/field_samples.hpp"
#include "compat/kv_samples.hpp"
#include "compat/protocol_samples.hpp"
#include "compat/sample.hpp"

using namespace coterie::test::library;

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    write_samples("fields.txt", field_samples());
    write_samples("crdt.txt", crdt_samples());
    write_samples("raft.txt", raft_samples());
    write_samples("raft_values.txt", raft_value_samples());
    write_samples("transfer.txt", transfer_samples());
    write_samples("shipping.txt", shipping_samples());
    write_samples("store.txt", store_samples());
    write_samples("coordination.txt", coordination_samples());
    write_samples("kv.txt", kv_samples());
    write_samples("founding.txt", founding_samples());
} catch (const std::exception& e) {
    std::fprintf(stderr, "samples: %s\n", e.what());
    return 1;
}
