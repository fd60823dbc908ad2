// SPDX-License-Identifier: BSL-1.0
#pragma once

// A seal (adapt/packet_seal.hpp) that is chosen while the program runs. So code that uses it is compiled once, with or
// without key.
//
//   chosen_seal seal;                                                      // without a key: a checksum
//   if (auto keys = key_ring::parse(text)) seal = chosen_seal::with<sodium_seal>(*std::move(keys));

#include <cstddef>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A seal that is chosen while the program runs. All copies share its keys.
///
/// Complexity and thread safety: those of the chosen seal.
class chosen_seal {
public:
    /// Bytes that a seal adds: enough for the largest one. The others leave some of them unused.
    static constexpr std::size_t overhead = 20;

    /// Makes an `unsealed` seal: a checksum without a key.
    chosen_seal() = default;
    /// Makes a `Seal(keys)`, and keeps the keys that it refers to.
    template <packet_seal Seal, class Keys>
        requires(Seal::overhead <= overhead)
    [[nodiscard]] static chosen_seal with(Keys keys) {
        chosen_seal made;
        made.seal_ = std::make_shared<const keyed<Seal, Keys>>(std::move(keys));
        return made;
    }

    /// Returns whether it has a key, and not only a checksum.
    [[nodiscard]] bool has_key() const noexcept { return seal_ != nullptr; }

    /// The functions of `packet_seal`.
    [[nodiscard]] expected<void, session_errc> seal(const seal_number& number,
                                                    std::span<const std::byte> agreed,
                                                    std::span<std::byte> packet) const {
        return seal_ == nullptr ? close(unsealed(), number, agreed, packet)
                                : seal_->seal(number, agreed, packet);
    }
    /// \copydoc seal
    [[nodiscard]] expected<std::span<const std::byte>, session_errc> open(
        const seal_number& number, std::span<const std::byte> agreed,
        std::span<const std::byte> packet, std::vector<std::byte>& buffer) const {
        return seal_ == nullptr ? open(unsealed(), number, agreed, packet, buffer)
                                : seal_->open(number, agreed, packet, buffer);
    }

private:
    struct any_seal {
        any_seal() = default;
        any_seal(const any_seal&) = delete;
        any_seal& operator=(const any_seal&) = delete;
        virtual ~any_seal() = default;
        [[nodiscard]] virtual expected<void, session_errc> seal(const seal_number&,
                                                                std::span<const std::byte>,
                                                                std::span<std::byte>) const = 0;
        [[nodiscard]] virtual expected<std::span<const std::byte>, session_errc> open(
            const seal_number&, std::span<const std::byte>, std::span<const std::byte>,
            std::vector<std::byte>&) const = 0;
    };

    template <class Seal, class Keys>
    struct keyed final : any_seal {
        explicit keyed(Keys k) : keys(std::move(k)), own(keys) {}
        [[nodiscard]] expected<void, session_errc> seal(
            const seal_number& number, std::span<const std::byte> agreed,
            std::span<std::byte> packet) const override {
            return close(own, number, agreed, packet);
        }
        [[nodiscard]] expected<std::span<const std::byte>, session_errc> open(
            const seal_number& number, std::span<const std::byte> agreed,
            std::span<const std::byte> packet, std::vector<std::byte>& buffer) const override {
            return chosen_seal::open(own, number, agreed, packet, buffer);
        }

        Keys keys;
        Seal own;
    };

    template <class Seal>
    static expected<void, session_errc> close(const Seal& by, const seal_number& number,
                                              std::span<const std::byte> agreed,
                                              std::span<std::byte> packet) {
        return by.seal(number, agreed, packet.first(packet.size() - overhead + Seal::overhead));
    }
    template <class Seal>
    static expected<std::span<const std::byte>, session_errc> open(
        const Seal& by, const seal_number& number, std::span<const std::byte> agreed,
        std::span<const std::byte> packet, std::vector<std::byte>& buffer) {
        return by.open(number, agreed, packet.first(packet.size() - overhead + Seal::overhead),
                       buffer);
    }

    std::shared_ptr<const any_seal> seal_;  // null: unsealed
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
