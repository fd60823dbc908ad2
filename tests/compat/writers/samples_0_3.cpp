// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder samples_0_3/ of 0.3.0 or a later release. Run these commands in the root of the project, with the
// release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/samples_0_3.cpp -o build/$R/samples_0_3
//   build/$R/samples_0_3 tests/data/releases/$R/samples_0_3

#include <cstddef>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <span>
#include <stdexcept>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>

#include "compat/default_samples.hpp"
#include "compat/envelope_samples.hpp"
#include "compat/library_values.hpp"
#include "compat/protocol_samples_0_3.hpp"
#include "compat/sample.hpp"

namespace {

using namespace coterie;
using namespace coterie::test::library;

/// The padding is megabytes of zeros, so the file has only the bytes before and after them.
void write_padded_envelope() {
    const auto sealed = crdt::seal(register_of(sparse_slots(padded_slots)));
    const std::span bytes(sealed);
    reader r(bytes);
    (void)r.raw(before_padding_size);
    const std::size_t zeros = r.bytes().size();
    std::ofstream file("padded.txt");
    file << "before " << hex_of(bytes.first(r.offset() - zeros)) << '\n';
    file << "after " << hex_of(bytes.subspan(r.offset())) << '\n';
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    write_samples("defaults.txt", default_samples());
    write_samples("envelopes.txt", envelope_samples());
    write_samples("shipping.txt", shipping_member_samples());
    write_samples("clock.txt", clock_samples());
    write_samples("ring.txt", ring_samples());
    write_samples("roster.txt", roster_samples());
    write_padded_envelope();
} catch (const std::exception& e) {
    std::fprintf(stderr, "samples_0_3: %s\n", e.what());
    return 1;
}
