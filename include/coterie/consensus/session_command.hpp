// SPDX-License-Identifier: BSL-1.0
#pragma once

// An entry in the log of `replicated` (consensus/replicated.hpp): a command, and the client that has sent it.

#include <cstddef>
#include <cstdint>
#include <utility>

#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// A command and its client. Without a client, it begins a session or lets time pass.
template <class Command>
struct session_command {
    std::uint64_t client = 0;  ///< the number of the client's session; 0: none
    /// The number of the command, from 1. Without a client an odd number begins a session, and lets a node recognize it
    /// as its own. An even number lets time pass, and is twice the session timeout in nanoseconds.
    std::uint64_t sequence = 0;
    /// The client has the answers to all commands up to this one. Without a client it is the limit of sessions where one
    /// begins, and else the time in nanoseconds. 0.1.1 wrote 0 for both limits, and each node took its own.
    std::uint64_t acknowledged = 0;
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    Command command{};

    /// Returns the bytes that the command owns besides its own size.
    [[nodiscard]] std::size_t held_bytes() const noexcept
        requires detail::sized_command<Command>
    {
        return detail::command_bytes(command) - sizeof(Command);
    }

    friend bool operator==(const session_command&, const session_command&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus

template <coterie::encodable Command>
struct coterie::codec<coterie::consensus::session_command<Command>> {
    using value = coterie::consensus::session_command<Command>;

    static void encode(writer& w, const value& x) {
        w.varint(x.client);
        w.varint(x.sequence);
        w.varint(x.acknowledged);
        if (x.client != 0) codec<Command>::encode(w, x.command);
    }
    [[nodiscard]] static expected<value, decode_error> decode(reader& r) {
        value x{.client = r.varint()};
        x.sequence = r.varint();
        x.acknowledged = r.varint();
        if (x.client != 0) {
            auto command = codec<Command>::decode(r);
            if (!command.has_value()) return unexpected(command.error());
            x.command = *std::move(command);
        }
        return r.result(std::move(x));
    }
};
