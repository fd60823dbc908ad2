// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a host (core/host.hpp) tells a protocol about itself. A protocol that wants to know has
//
//   void run_on(const host_traits& host);
//
// `host::add` calls it before `restore`, `replay` and `start`. A driver of your own may call it too.

#include <cstddef>
#include <cstdint>

#include <coterie/core/wire.hpp>

namespace coterie::inline v0 {

/// The boot number of a host, and the limits of its network and its disk.
struct host_traits {
    /// A number that no other start of this node has. A protocol takes it if its own `boot` is 0.
    std::uint64_t boot = 0;
    /// The largest encoding of a protocol's message that the host carries, in bytes.
    std::size_t max_message = ~std::size_t{0};
    /// The largest encoding of a protocol's record that the host stores, in bytes.
    std::size_t max_record = ~std::size_t{0};
    /// The limits with which the host decodes messages.
    decode_limits limits{};
};

}  // namespace coterie::inline v0
