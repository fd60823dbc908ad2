// SPDX-License-Identifier: BSL-1.0
#pragma once

// Writes the envelopes of the versions 1 and 2, which the library only reads.

#include <array>
#include <cstddef>
#include <vector>

#include <coterie/crdt/envelope.hpp>

namespace coterie::test {

template <crdt::sealable L>
std::vector<std::byte> seal_without_signature(const L& value) {
    const std::array type{static_cast<std::byte>(L::type_on_wire)};
    return crdt::detail::seal_as(crdt::detail::version_without_signature<L>, type, value);
}

}  // namespace coterie::test
