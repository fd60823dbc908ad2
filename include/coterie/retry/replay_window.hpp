// SPDX-License-Identifier: BSL-1.0
#pragma once

// Accepts each message once, in any order. The sender numbers its messages. The network may lose, repeat and reorder
// them. If no message may be missing, take `sequence_window`.
//
//   retry::replay_window<> seen;   // one for each sender, and a new one for each life of it
//   if (seen.accept(number) == retry::replay_verdict::accepted) handle(message);
//
// Source: RFC 4303, section 3.4.3; RFC 6479, for a bitmap in a ring of words, which is never shifted.

#include <cstddef>
#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// What a replay_window says of a number.
enum class replay_verdict : std::uint8_t {
    accepted,   ///< the number comes for the first time; process the message
    duplicate,  ///< the number was accepted before; drop the message
    /// the number is older than the window, so nobody knows whether it came before; drop the message
    too_old,
};

[[nodiscard]] constexpr const char* describe(replay_verdict v) noexcept {
    switch (v) {
        case replay_verdict::accepted: return "accepted";
        case replay_verdict::duplicate: return "duplicate";
        case replay_verdict::too_old: return "older than the window";
    }
    return "not a replay verdict";
}

/// Accepts each message number once, in any order.
///
/// It remembers the largest number, and which of the `Size` numbers up to it came. A message that `Size` or more
/// newer ones have overtaken is lost. 1,024 numbers are 10 ms of a sender that sends 100,000 messages a second.
/// Complexity: constant. Memory: Size / 8 + 16 bytes. Thread safety: only concurrent reads are safe.
template <std::size_t Size = 1024>
    requires(Size > 0 && Size % 64 == 0)
class replay_window {
public:
    /// Judges a number, and remembers it if it is accepted. The first number may be any.
    [[nodiscard]] constexpr replay_verdict accept(std::uint64_t number) noexcept {
        const replay_verdict v = judge(number);
        if (v == replay_verdict::accepted) {
            if (number > largest_) advance(number);
            word_of(number) |= bit_of(number);
        }
        return v;
    }

    /// Returns what accept() would say, and remembers nothing.
    [[nodiscard]] constexpr replay_verdict judge(std::uint64_t number) const noexcept {
        if (number > largest_) return replay_verdict::accepted;
        if (largest_ - number >= Size) return replay_verdict::too_old;
        const bool is_seen = (seen_[number / 64 % words] & bit_of(number)) != 0;
        return is_seen ? replay_verdict::duplicate : replay_verdict::accepted;
    }

private:
    // One word more than the window has: it begins and ends within a word.
    static constexpr std::size_t words = Size / 64 + 1;

    static constexpr std::uint64_t bit_of(std::uint64_t number) noexcept {
        return std::uint64_t{1} << number % 64;
    }
    constexpr std::uint64_t& word_of(std::uint64_t number) noexcept {
        return seen_[number / 64 % words];
    }

    /// Clears the words between the largest number and a larger one, and the word of that.
    constexpr void advance(std::uint64_t number) noexcept {
        const std::uint64_t passed = number / 64 - largest_ / 64;
        for (std::uint64_t i = 0; i < passed && i < words; ++i) word_of(number - 64 * i) = 0;
        largest_ = number;
    }

    std::uint64_t largest_ = 0;
    std::uint64_t seen_[words] = {};
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
