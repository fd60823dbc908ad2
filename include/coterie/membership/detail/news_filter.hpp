// SPDX-License-Identifier: BSL-1.0
#pragma once

// Remembers the latest pieces of gossip. Each piece comes a dozen times, so a copy should cost only one look. For the
// library's own headers.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hash_key.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail {

/// Hashes of some pieces of news that have come before. New ones take the place of old ones.
///
/// Two different pieces have the same hash once in 2^32. The exchange of whole states, which does not use this filter,
/// repairs that.
class news_filter {
public:
    static constexpr std::size_t size = 2048;  // 8 KiB
    static constexpr std::size_t ways = 8;     // places that one hash can have

    news_filter() : key_(default_hash_key()), seen_(size) {}

    /// Returns the hash of a piece of news.
    [[nodiscard]] std::uint64_t hash(std::span<const std::byte> news) const noexcept {
        coterie::detail::word_hash h(key_);
        h.absorb(news.size());
        const std::byte* at = news.data();
        std::size_t left = news.size();
        for (; left > 8; at += 8, left -= 8)
            h.absorb(coterie::detail::load<std::uint64_t, std::endian::native>(at));
        std::uint64_t last = 0;
        for (; left > 0; --left) last = last << 8 | static_cast<std::uint64_t>(at[left - 1]);
        h.absorb(last);
        return h.finish();
    }
    /// Fetches the memory that the hash will need.
    void prefetch(std::uint64_t hash) const noexcept { coterie::detail::prefetch(places(hash)); }
    /// Returns whether news with this hash has come before.
    [[nodiscard]] bool has(std::uint64_t hash) const noexcept {
        const std::uint32_t* const at = places(hash);
        bool is_there = false;
        for (std::size_t i = 0; i < ways; ++i) is_there |= at[i] == hash >> 32;
        return is_there;
    }
    void add(std::uint64_t hash) noexcept {
        std::uint32_t* const at = seen_.data() + (places(hash) - seen_.data());
        at[next_++ % ways] = static_cast<std::uint32_t>(hash >> 32);
    }

private:
    [[nodiscard]] const std::uint32_t* places(std::uint64_t hash) const noexcept {
        return &seen_[hash % (size / ways) * ways];
    }

    std::size_t next_ = 0;  // the place that the next one takes
    hash_key key_;
    std::vector<std::uint32_t> seen_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail
