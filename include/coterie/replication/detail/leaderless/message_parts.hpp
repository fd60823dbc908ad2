// SPDX-License-Identifier: BSL-1.0
#pragma once

// Carries a message that is above the host's limit in several parts. The receiver requests one part after the other,
// so a transfer has one part in flight. A lost part ends the transfer, and the original request is repeated or times out.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/store_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// The transfers in one direction. Each holds the bytes of one message, until its peer has been silent for too long.
class part_transfers {
public:
    /// Drops the transfers whose peers are silent.
    void tick(steady_time now) {
        std::erase_if(all_, [now](const transfer& t) { return t.until <= now; });
    }
    /// Returns when `tick` is due.
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept {
        if (all_.empty()) return std::nullopt;
        return std::ranges::min_element(all_, {}, &transfer::until)->until;
    }

protected:
    static constexpr std::chrono::seconds patience{10};

    struct transfer {
        std::string peer;
        std::uint64_t number = 0;
        std::vector<std::byte> bytes;
        steady_time until;
    };

    std::vector<transfer>::iterator find(const std::string& peer, std::uint64_t number) {
        return std::ranges::find_if(
            all_, [&](const transfer& t) { return t.number == number && t.peer == peer; });
    }

    std::vector<transfer> all_;
};

/// Keeps large messages until their receivers have requested the last part.
class part_sender : public part_transfers {
public:
    /// Begins a transfer. Returns: its first part, or nothing if the others hold four times the message limit.
    std::optional<message_part> offer(const std::string& to, std::uint64_t number,
                                      std::vector<std::byte> bytes, const decode_limits& limits,
                                      steady_time now) {
        std::size_t held = 0;
        for (const transfer& t : all_) held += t.bytes.size();
        if (held / 4 >= limits.max_bytes) return std::nullopt;
        all_.push_back({.peer = to, .number = number, .bytes = std::move(bytes), .until = now});
        return next(to, {.transfer = number}, limits, now);
    }

    /// Returns the part that a receiver requests, if its transfer is known.
    std::optional<message_part> next(const std::string& from, const message_part& request,
                                     const decode_limits& limits, steady_time now) {
        const auto t = find(from, request.transfer);
        if (t == all_.end() || request.offset >= t->bytes.size()) return std::nullopt;
        // Smaller parts than the limit leave room for other messages in the queue of the peer.
        const std::size_t most = std::min(limits.max_bytes, limits.max_elements) / 4 + 1;
        const auto left = static_cast<std::size_t>(t->bytes.size() - request.offset);
        const auto first = t->bytes.begin() + static_cast<std::ptrdiff_t>(request.offset);
        message_part part{
            .transfer = t->number,
            .size = t->bytes.size(),
            .offset = request.offset,
            .bytes = {first, first + static_cast<std::ptrdiff_t>(std::min(left, most))}};
        t->until = saturating_add(now, patience);
        if (left <= most) all_.erase(t);
        return part;
    }
};

/// Joins the parts of large messages.
class part_receiver : public part_transfers {
public:
    /// Takes a message with a part. Returns: the request for the next part; the whole message; or nothing for a part out of order.
    template <class Message>
    std::optional<Message> take(const std::string& from, const Message& m,
                                const decode_limits& limits, steady_time now) {
        const auto& part = std::get<message_part>(m.what);
        decode_limits whole = limits_in_parts(limits);
        // The limits are those of a payload, and the message around it adds a few bytes and levels.
        whole.max_bytes = std::max(whole.max_bytes, whole.max_bytes + other_fields);
        whole.max_depth = std::max(whole.max_depth, whole.max_depth + other_levels);
        if (part.size > whole.max_bytes) return std::nullopt;
        auto t = find(from, part.transfer);
        if (t == all_.end()) {
            if (part.offset != 0 || all_.size() >= most_transfers) return std::nullopt;
            t = all_.insert(t, {.peer = from,
                                .number = part.transfer,
                                .bytes = {},
                                .until = saturating_add(now, patience)});
        }
        if (part.offset != t->bytes.size()) return std::nullopt;
        t->bytes.insert(t->bytes.end(), part.bytes.begin(), part.bytes.end());
        t->until = saturating_add(now, patience);
        if (t->bytes.size() < part.size)
            return Message{
                .request = m.request,
                .what = message_part{.transfer = part.transfer, .offset = t->bytes.size()}};
        auto joined = decode<Message>(t->bytes, whole);
        all_.erase(t);
        if (!joined.has_value() || std::holds_alternative<message_part>(joined->what))
            return std::nullopt;
        return *std::move(joined);
    }

private:
    static constexpr std::size_t most_transfers = 16;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
