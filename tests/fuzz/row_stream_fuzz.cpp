// SPDX-License-Identifier: BSL-1.0

// Any bytes as the stream of rows that a leader sends. The frames must not depend on how the stream is cut into parts.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <coterie/consensus/detail/row_stream.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/wire.hpp>

#include "decoded.hpp"

namespace {

using coterie::consensus::detail::row_receiver;

std::string frames_of(std::span<const std::byte> stream, std::size_t part_bytes) {
    using kind = row_receiver::frame::kind;
    row_receiver receiver;
    std::string found;
    for (std::size_t at = 0; at < stream.size(); at += part_bytes) {
        receiver.add(at, stream.subspan(at, std::min(part_bytes, stream.size() - at)));
        row_receiver::frame f = receiver.next(stream.size());
        for (; f.what == kind::rows; f = receiver.next(stream.size()))
            for (const coterie::consensus::row_change& c : f.rows)
                found += c.key + (c.value.has_value() ? '=' + *c.value : "-");
        if (f.what == kind::invalid) return found + "invalid";
        if (f.what == kind::end) return found + std::to_string(f.header.size());
    }
    return found;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto input = std::as_bytes(std::span(data, size));
    // A fuzzer cannot guess a checksum, so the input is also the body of a valid frame.
    std::vector<std::byte> framed;
    coterie::writer w(framed);
    w.fixed(std::uint8_t{1});
    w.fixed(std::uint64_t{size});
    w.fixed(coterie::crc32c(input));
    w.raw(input);
    for (const auto stream : {input, std::span<const std::byte>(framed)})
        fuzz::demand(frames_of(stream, 7) == frames_of(stream, stream.size()));
    return 0;
}
