// SPDX-License-Identifier: BSL-1.0
#pragma once

// Refuses commands that followers could not receive, or that a node could not read from its disk. One such command in
// the log would stop all later ones. For consensus/raft.hpp and consensus/replicated.hpp.

#include <algorithm>
#include <cstddef>
#include <type_traits>
#include <vector>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

class command_check {
public:
    /// Takes the limits of a host, and lowers the options that make messages and records of several commands.
    void run_on(const host_traits& host, raft_options& options) noexcept {
        constexpr std::size_t around = 512;  // The other fields of a message or a record take less.
        const std::size_t room = std::min(host.max_message, host.max_record);
        max_encoding_ = room - std::min(around, room / 2);
        limits_ = host.limits;
        // An encoding may be larger than the memory of its command, by which batches are measured.
        options.max_message_bytes = std::min(options.max_message_bytes, room / 2);
        options.snapshot_part_bytes = std::min(options.snapshot_part_bytes, max_encoding_);
        options.max_uncommitted_bytes =
            std::min(options.max_uncommitted_bytes, host.max_record / 4 * 3);
    }

    /// Encodes a command and decodes it again. Errors: too_large, unreadable.
    template <class Command>
    [[nodiscard]] expected<void, raft_errc> operator()(const Command& c) {
        if constexpr (std::is_integral_v<Command>) return {};
        // If the buffer were cleared before its use, g++ 12 would warn at -O3 of an overflow that cannot happen.
        const coterie::detail::scope_exit clear([this] { bytes_.clear(); });
        writer w(bytes_);
        codec<Command>::encode(w, c);
        const bool fits = bytes_.size() <= max_encoding_;
        reader r(bytes_, limits_);
        const bool is_read = fits && codec<Command>::decode(r).has_value() && r.finish();
        if (bytes_.capacity() > most_kept) bytes_ = std::vector<std::byte>();
        if (is_read) return {};
        return unexpected(fits ? raft_errc::unreadable : raft_errc::too_large);
    }

private:
    static constexpr std::size_t any = ~std::size_t{0};
    static constexpr std::size_t most_kept = std::size_t{256} << 10;

    std::size_t max_encoding_ = any;
    decode_limits limits_{.max_bytes = any, .max_elements = any, .max_memory = any};
    std::vector<std::byte> bytes_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
