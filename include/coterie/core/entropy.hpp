// SPDX-License-Identifier: BSL-1.0
#pragma once

// Secure random bytes as an object. A source fills a span or returns an error. The library never falls back to a
// weaker source. Take `os_entropy` (core/os_entropy.hpp) in production. `seeded_entropy`, in this header, repeats its
// bytes, and is for tests and simulations only.

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/error.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The reasons why there are no secure random bytes.
enum class entropy_errc : std::uint8_t {
    /// The system offers no secure random bytes, or forbids the call. To do: check the sandbox's rules for
    /// system calls.
    unavailable,
    /// The system's generator has no seed yet, early in its boot. To do: try again later.
    not_ready,
    /// There was no memory page for the generator's state. To do: free memory, and try again.
    out_of_memory,
};

[[nodiscard]] constexpr const char* describe(entropy_errc code) noexcept {
    switch (code) {
        case entropy_errc::unavailable: return "no source of secure random bytes";
        case entropy_errc::not_ready: return "the system's random generator is not seeded yet";
        case entropy_errc::out_of_memory: return "no memory for the random generator's state";
    }
    return "unknown entropy error";
}

/// A source of random bytes: `fill` writes all of the span, or fails.
///
/// After an error do not use the contents of the span. A reference to a source is a source too.
template <class E>
concept entropy_source = requires(std::remove_reference_t<E>& source, std::span<std::byte> out) {
    { source.fill(out) } noexcept -> std::same_as<expected<void, entropy_errc>>;
};

/// Repeatable bytes for tests: equal seeds give equal bytes on every platform. They are not secret.
///
/// Complexity: linear. Thread safety: none.
class seeded_entropy {
public:
    explicit constexpr seeded_entropy(std::uint64_t seed) noexcept : random_(seed, "entropy") {}

    /// An object that was given a copy would repeat the bytes, and so the ids, of the original. For an intended copy, assign.
    // clang-format off: compilers quote this line in their error
    seeded_entropy(const seeded_entropy&) = delete;  // Use coterie::test_environment, or a reference (seeded_entropy&).
    // clang-format on
    seeded_entropy(seeded_entropy&&) noexcept = default;
    seeded_entropy& operator=(const seeded_entropy&) = default;
    seeded_entropy& operator=(seeded_entropy&&) noexcept = default;

    /// Never fails.
    [[nodiscard]] constexpr expected<void, entropy_errc> fill(std::span<std::byte> out) noexcept {
        std::byte word[8] = {};
        for (std::size_t i = 0; i < out.size(); ++i) {
            if (i % 8 == 0) detail::store<std::endian::little>(random_(), word);
            out[i] = word[i % 8];
        }
        return {};
    }

private:
    rng random_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
