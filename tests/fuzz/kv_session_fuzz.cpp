// SPDX-License-Identifier: BSL-1.0

// Any bytes as what a client sends to examples/kv. The first byte says how large the pieces are in which they come. The replies do
// not depend on that.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "decoded.hpp"
#include "kv/local_session.hpp"

// What the fuzzer is to see, and the test of its cost to count.
#include "kv/engines/operation.cpp"          // NOLINT(bugprone-suspicious-include)
#include "kv/engines/raft/disk_table.cpp"    // NOLINT(bugprone-suspicious-include)
#include "kv/engines/raft/keyspace.cpp"      // NOLINT(bugprone-suspicious-include)
#include "kv/engines/raft/memory_table.cpp"  // NOLINT(bugprone-suspicious-include)
#include "kv/engines/transaction.cpp"        // NOLINT(bugprone-suspicious-include)
#include "kv/server/glob.cpp"                // NOLINT(bugprone-suspicious-include)
#include "kv/server/request_reader.cpp"      // NOLINT(bugprone-suspicious-include)
#include "kv/server/scan_command.cpp"        // NOLINT(bugprone-suspicious-include)
#include "kv/server/session.cpp"             // NOLINT(bugprone-suspicious-include)
#include "kv/server/session_commands.cpp"    // NOLINT(bugprone-suspicious-include)

namespace {

using fuzz::demand;

std::string replies_to(std::string_view bytes, std::size_t piece) {
    const kv::test::local_node node;
    const auto client = kv::test::connect(node);
    while (client->is_reading() && !bytes.empty()) {
        client->take(bytes.substr(0, piece));
        bytes.remove_prefix(std::min(piece, bytes.size()));
    }
    demand(client->most_held() <= 2 * kv::most_answer);
    return client->sent();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
    const std::size_t piece = data[0] % 16 + 1;
    demand(replies_to(bytes, piece) == replies_to(bytes, std::size_t{1} << 16));
    return 0;
}
