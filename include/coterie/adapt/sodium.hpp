// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sealed packets: XChaCha20-Poly1305 by libsodium, with keys that all nodes of a cluster share.
//
//   auto keys = adapt::key_ring::parse(text_of_file);     // a key a line; the first one seals, all of them open
//   adapt::session<adapt::sodium_seal> link({...}, adapt::sodium_seal(*keys));
//
// To change keys without losing a packet, take three steps, each on every node before the next one begins: add the new
// key; seal with it; remove the old one. In a file: append the new line, make it the first one, delete the old one.
//
// Anybody with a key can read everything and pose as any node. Link with coterie::sodium, or -lsodium.
//
// Source: draft-irtf-cfrg-xchacha-03.

#include <sodium.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Why a key, or a call of a key ring, is refused.
enum class key_errc : std::uint8_t {
    /// The key has neither 64 hexadecimal digits nor 44 characters of base64. To do: make one with `openssl rand -hex
    /// 32`.
    wrong_length,
    /// A character is neither hexadecimal nor base64, or the last one stands for no whole byte. To do: copy the key
    /// again.
    invalid_character,
    /// The ring has this key already. To do: remove the repeated key.
    duplicate,
    /// The ring has key_ring::capacity keys. To do: remove one.
    full,
    /// The ring has no key with this id. To do: add the key first.
    unknown,
    /// The key is used to seal, so it cannot be removed. To do: call `seal_with` with another key first.
    in_use,
    /// The text has no key. To do: put a key into the file.
    missing,
    /// Libsodium cannot start. To do: check its installation.
    unavailable,
};

[[nodiscard]] constexpr const char* describe(key_errc code) noexcept {
    switch (code) {
        case key_errc::wrong_length:
            return "a key that is not 64 hexadecimal digits or 44 characters of base64";
        case key_errc::invalid_character: return "an invalid character in a key";
        case key_errc::duplicate: return "duplicate key";
        case key_errc::full: return "too many keys";
        case key_errc::unknown: return "no key with this id";
        case key_errc::in_use: return "the active encryption key cannot be removed";
        case key_errc::missing: return "no key";
        case key_errc::unavailable: return "libsodium cannot start";
    }
    return "unknown key error";
}

/// Why a text of keys is refused, and in which line, from 1.
struct key_error {
    key_errc code;
    std::size_t line;

    /// Appends a text such as "duplicate key at line 2".
    template <class Out>
    constexpr void append_to(Out& out) const {
        coterie::detail::append_error_at(out, code, "line", line);
    }

    friend constexpr bool operator==(const key_error&, const key_error&) = default;
};

/// A key of 32 secret bytes. Its memory is wiped at its end.
class sodium_key {
public:
    static constexpr std::size_t size = crypto_aead_xchacha20poly1305_ietf_KEYBYTES;

    /// Makes a new random key. Errors: those of the entropy source, such as os_entropy.
    template <entropy_source Entropy>
    [[nodiscard]] static expected<sodium_key, entropy_errc> generate(Entropy&& entropy) {
        sodium_key key;
        if (const auto filled = entropy.fill(key.bytes_); !filled)
            return unexpected(filled.error());
        return key;
    }

    /// Reads a key: 64 hexadecimal digits, or 44 characters of base64.
    ///
    /// `openssl rand -hex 32` and `openssl rand -base64 32` print such texts. Errors: wrong_length, invalid_character.
    /// Takes equally long for each key.
    [[nodiscard]] static expected<sodium_key, key_errc> parse(std::string_view text);

    sodium_key(const sodium_key&) = delete;
    sodium_key& operator=(const sodium_key&) = delete;
    sodium_key(sodium_key&& other) noexcept : bytes_(other.bytes_) { other.wipe(); }
    sodium_key& operator=(sodium_key&& other) noexcept {
        std::swap(bytes_, other.bytes_);
        return *this;
    }
    ~sodium_key() { wipe(); }

    /// Returns 64 hexadecimal digits, for the file of keys. That string is not wiped.
    [[nodiscard]] std::string to_hex() const;
    /// Returns the id of the key that packets carry: a digest of the key.
    [[nodiscard]] std::uint32_t id() const noexcept;
    [[nodiscard]] std::span<const std::byte, size> bytes() const noexcept { return bytes_; }

private:
    sodium_key() = default;
    void wipe() noexcept { sodium_memzero(bytes_.data(), bytes_.size()); }

    std::array<std::byte, size> bytes_ = {};
};

/// The keys of a node: all of them open packets, and one of them seals.
///
/// Sessions see every change at once. Complexity: linear in the number of keys, at most `capacity`. Thread safety: that
/// of a value; change it on the thread of the sessions.
class key_ring {
public:
    static constexpr std::size_t capacity = 8;

    key_ring() = default;

    /// Reads keys from a text, one a line. The first one seals. Ignores blank lines and lines that begin with #.
    ///
    /// Errors: all but unknown and in_use, with the line. The caller should wipe the text.
    [[nodiscard]] static expected<key_ring, key_error> parse(std::string_view text);

    /// Adds a key that opens packets. The first key of a ring also seals. Returns: its id. Errors: duplicate, full,
    /// unavailable.
    [[nodiscard]] expected<std::uint32_t, key_errc> add(sodium_key key);
    /// Seals with another key of the ring from now on. Errors: unknown.
    [[nodiscard]] expected<void, key_errc> seal_with(std::uint32_t id);
    /// Removes a key. Errors: unknown, in_use.
    [[nodiscard]] expected<void, key_errc> remove(std::uint32_t id);

    /// Returns the key that seals, or null if the ring is empty.
    [[nodiscard]] const sodium_key* sealing() const noexcept { return find(sealing_); }
    /// Returns the key with this id, or null.
    [[nodiscard]] const sodium_key* find(std::uint32_t id) const noexcept {
        const auto at = std::ranges::find(keys_, id, &entry::id);
        return at == keys_.end() ? nullptr : &at->key;
    }
    /// Returns the id of the key that seals. Requires: the ring is not empty.
    [[nodiscard]] std::uint32_t sealing_id() const noexcept { return sealing_; }
    /// Returns the number of keys.
    [[nodiscard]] std::size_t size() const noexcept { return keys_.size(); }

private:
    struct entry {
        std::uint32_t id;
        sodium_key key;
    };

    std::vector<entry> keys_;
    std::uint32_t sealing_ = 0;
};

/// Seals packets with the keys of a ring, by XChaCha20-Poly1305.
///
/// The ring must stay at its place as long as the seal is used. Complexity: linear; opening copies the text once.
/// Thread safety: any number of threads, as long as nobody changes the ring.
class sodium_seal {
public:
    /// The number of bytes that it adds: the key's id, and the tag.
    static constexpr std::size_t overhead =
        sizeof(std::uint32_t) + crypto_aead_xchacha20poly1305_ietf_ABYTES;

    explicit sodium_seal(const key_ring& keys) noexcept : keys_(&keys) {}

    /// Seals in place. Errors: no_key. Requires: packet.size() >= overhead.
    [[nodiscard]] expected<void, session_errc> seal(const seal_number& number,
                                                    std::span<const std::byte> agreed,
                                                    std::span<std::byte> packet) const noexcept;
    /// Returns the text, a part of `buffer`. Errors: unknown_key, broken_seal. Requires: packet.size() >= overhead.
    [[nodiscard]] expected<std::span<const std::byte>, session_errc> open(
        const seal_number& number, std::span<const std::byte> agreed,
        std::span<const std::byte> packet, std::vector<std::byte>& buffer) const;

private:
    const key_ring* keys_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

// libsodium speaks of unsigned char.
inline const unsigned char* octets(const std::byte* bytes) noexcept {
    return reinterpret_cast<const unsigned char*>(bytes);
}
inline unsigned char* octets(std::byte* bytes) noexcept {
    return reinterpret_cast<unsigned char*>(bytes);
}

}  // namespace detail

inline expected<sodium_key, key_errc> sodium_key::parse(std::string_view text) {
    constexpr std::size_t hex_size = 2 * size, base64_size = (size + 2) / 3 * 4;
    sodium_key key;
    unsigned char* const to = detail::octets(key.bytes_.data());
    std::size_t written = 0;
    const char* end = nullptr;  // where it stopped, if that is not the end
    int failed = 0;
    if (text.size() == hex_size) {
        failed = sodium_hex2bin(to, size, text.data(), text.size(), nullptr, &written, &end);
    } else if (text.size() == base64_size) {
        failed = sodium_base642bin(to, size, text.data(), text.size(), nullptr, &written, &end,
                                   sodium_base64_VARIANT_ORIGINAL);
    } else {
        return unexpected(key_errc::wrong_length);
    }
    if (failed != 0 || written != size || end != text.data() + text.size()) {
        return unexpected(key_errc::invalid_character);
    }
    return key;
}

inline std::string sodium_key::to_hex() const {
    std::string text(2 * size + 1, '\0');
    sodium_bin2hex(text.data(), text.size(), detail::octets(bytes_.data()), size);
    text.pop_back();
    return text;
}

inline std::uint32_t sodium_key::id() const noexcept {
    constexpr std::string_view purpose = "coterie key id";
    std::array<std::byte, crypto_generichash_BYTES_MIN> digest{};
    crypto_generichash(detail::octets(digest.data()), digest.size(),
                       reinterpret_cast<const unsigned char*>(purpose.data()), purpose.size(),
                       detail::octets(bytes_.data()), size);
    return coterie::detail::load<std::uint32_t, std::endian::little>(digest.data());
}

inline expected<key_ring, key_error> key_ring::parse(std::string_view text) {
    constexpr std::string_view blank = " \t\r";
    key_ring ring;
    std::size_t number = 0;
    while (!text.empty()) {
        ++number;
        const std::size_t size = std::min(text.find('\n'), text.size());
        std::string_view line = text.substr(0, size);
        text.remove_prefix(std::min(size + 1, text.size()));
        line.remove_prefix(std::min(line.find_first_not_of(blank), line.size()));
        line.remove_suffix(line.size() - (line.find_last_not_of(blank) + 1));
        if (line.empty() || line[0] == '#') continue;
        auto key = sodium_key::parse(line);
        if (!key) return unexpected(key_error{key.error(), number});
        const auto added = ring.add(*std::move(key));
        if (!added) return unexpected(key_error{added.error(), number});
    }
    if (ring.size() == 0) return unexpected(key_error{key_errc::missing, number});
    return ring;
}

inline expected<std::uint32_t, key_errc> key_ring::add(sodium_key key) {
    if (sodium_init() < 0) return unexpected(key_errc::unavailable);
    const std::uint32_t id = key.id();
    if (find(id) != nullptr) return unexpected(key_errc::duplicate);
    if (keys_.size() == capacity) return unexpected(key_errc::full);
    if (keys_.empty()) sealing_ = id;
    keys_.push_back({id, std::move(key)});
    return id;
}

inline expected<void, key_errc> key_ring::seal_with(std::uint32_t id) {
    if (find(id) == nullptr) return unexpected(key_errc::unknown);
    sealing_ = id;
    return {};
}

inline expected<void, key_errc> key_ring::remove(std::uint32_t id) {
    const auto at = std::ranges::find(keys_, id, &entry::id);
    if (at == keys_.end()) return unexpected(key_errc::unknown);
    if (id == sealing_) return unexpected(key_errc::in_use);
    keys_.erase(at);
    return {};
}

inline expected<void, session_errc> sodium_seal::seal(const seal_number& number,
                                                      std::span<const std::byte> agreed,
                                                      std::span<std::byte> packet) const noexcept {
    const sodium_key* const key = keys_->sealing();
    if (key == nullptr) return unexpected(session_errc::no_key);
    const auto text = packet.first(packet.size() - overhead);
    std::byte* const id = packet.data() + text.size();
    coterie::detail::store<std::endian::little>(keys_->sealing_id(), id);
    crypto_aead_xchacha20poly1305_ietf_encrypt_detached(
        detail::octets(text.data()), detail::octets(id + sizeof(std::uint32_t)), nullptr,
        detail::octets(text.data()), text.size(), detail::octets(agreed.data()), agreed.size(),
        nullptr, detail::octets(number.data()), detail::octets(key->bytes().data()));
    return {};
}

inline expected<std::span<const std::byte>, session_errc> sodium_seal::open(
    const seal_number& number, std::span<const std::byte> agreed, std::span<const std::byte> packet,
    std::vector<std::byte>& buffer) const {
    const auto text = packet.first(packet.size() - overhead);
    const std::byte* const id = packet.data() + text.size();
    const sodium_key* const key =
        keys_->find(coterie::detail::load<std::uint32_t, std::endian::little>(id));
    if (key == nullptr) return unexpected(session_errc::unknown_key);
    if (buffer.size() < text.size()) buffer.resize(text.size());
    const int failed = crypto_aead_xchacha20poly1305_ietf_decrypt_detached(
        detail::octets(buffer.data()), nullptr, detail::octets(text.data()), text.size(),
        detail::octets(id + sizeof(std::uint32_t)), detail::octets(agreed.data()), agreed.size(),
        detail::octets(number.data()), detail::octets(key->bytes().data()));
    if (failed != 0) return unexpected(session_errc::broken_seal);
    return std::span(buffer).first(text.size());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
