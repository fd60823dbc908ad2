// SPDX-License-Identifier: BSL-1.0

// Any bytes as a message about addresses, and as the file of them: what is accepted is valid, and reads back the same.

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <coterie/adapt/detail/asio/address_file.hpp>
#include <coterie/adapt/detail/asio/address_message.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/wire.hpp>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using coterie::adapt::detail::address_file;
    using coterie::adapt::detail::address_message;
    const std::span<const std::byte> input = std::as_bytes(std::span(data, size));
    if (const auto m = address_message::from_packet(input)) {
        if (m->nodes.size() > address_message::most_nodes) __builtin_trap();
        const auto packets = m->to_packets(size);
        if (packets.size() != 1 || address_message::from_packet(packets[0]) != m) __builtin_trap();
    }
    // The fuzzer would never find the CRC.
    std::vector<std::byte> bytes(input.begin(), input.end());
    coterie::writer(bytes).fixed(coterie::crc32c(input));
    const auto file = address_file::from_bytes(bytes);
    if (file.has_value() && address_file::from_bytes(file->to_bytes()) != file) __builtin_trap();
    return 0;
}
