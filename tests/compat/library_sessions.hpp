// SPDX-License-Identifier: BSL-1.0
#pragma once

// A conversation of two sessions that has a packet of each type. Its random bytes come from a counter, so each release
// makes the same packets.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/session.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/entropy.hpp>

#include "compat/library_values.hpp"

namespace coterie::test::library {

/// The file of keys for the sealed conversation.
inline constexpr std::string_view key_file =
    "# the key of the tests\n000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n";

struct counted_entropy {
    std::uint8_t next;

    std::expected<void, entropy_errc> fill(std::span<std::byte> out) noexcept {
        for (std::byte& b : out) b = std::byte{next++};
        return {};
    }
};

/// Passes each packet through `carry(name, packet)`, which returns the bytes that arrive.
/// Returns: the greeting and the payload that each side has received.
template <class Seal>
std::vector<std::vector<std::byte>> converse(const Seal& seal, channel via, auto carry) {
    const auto make = [&](const std::string& name, std::uint8_t first) {
        return adapt::session<Seal, counted_entropy>(
            {.cluster = "orders", .name = name, .greeting = bytes_of(name + ":7101"), .via = via},
            seal, {first});
    };
    auto a = make("a", 1);
    auto b = make("b", 129);
    std::vector<std::byte> hello, reply, confirm, none;
    a.begin(hello).value();
    b.receive(carry("hello", hello), reply).value();
    a.receive(carry("reply", reply), confirm).value();
    b.receive(carry("confirm", confirm), none).value();

    std::vector<std::vector<std::byte>> received;
    std::vector<std::byte> packet;
    const auto tell = [&](auto& from, auto& to, const std::string& text) {
        packet.clear();
        from.seal(bytes_of(text), packet).value();
        packet = carry(text, packet);
        const auto payload = to.receive(packet, none).value().payload;
        received.emplace_back(to.greeting().begin(), to.greeting().end());
        received.emplace_back(payload.begin(), payload.end());
    };
    tell(a, b, "first");
    tell(b, a, "back");
    tell(a, b, "second");
    std::vector<std::byte> lost;
    if (!make("b", 200).receive(packet, lost).has_value()) carry("lost", lost);
    return received;
}

}  // namespace coterie::test::library
