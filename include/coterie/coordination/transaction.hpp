// SPDX-License-Identifier: BSL-1.0
#pragma once

// Keys, and transactions that change them. All stores of this room have the same transactions: all changes are made
// together or none, and only if nobody else has changed the keys in their conditions.
//
//   const transaction t{.when = {unchanged(found)}, .then = {put(found.key, "new"), erase("old")}};
//
// Each transaction that changes something gives its keys the next revision of the store. Revisions only grow.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// A key in a store, with its value and its revisions.
struct key_value {
    std::string key;
    std::string value{};  // NOLINT(readability-redundant-member-init): or g++ warns without it
    std::uint64_t created = 0;   ///< the revision that created the key; 0: there is no such key
    std::uint64_t modified = 0;  ///< the revision that last changed it; 0: it never existed
    std::uint64_t lease = 0;     ///< the lease with which the key ends; 0: none

    /// Returns whether there is such a key.
    [[nodiscard]] bool exists() const noexcept { return created != 0; }

    friend bool operator==(const key_value&, const key_value&) = default;
};

/// A condition of a transaction: the key was last changed by this revision.
struct condition {
    std::string key;
    std::uint64_t modified = 0;  ///< 0: there must be no such key

    friend bool operator==(const condition&, const condition&) = default;
};

/// Returns the condition that a key is still as it was found, or still absent.
[[nodiscard]] inline condition unchanged(const key_value& found) {
    return {.key = found.key, .modified = found.exists() ? found.modified : 0};
}
/// Returns the condition that there is no such key.
[[nodiscard]] inline condition absent(std::string key) {
    return {.key = std::move(key), .modified = 0};
}

/// Stands for the lease of the client that makes a change.
inline constexpr std::uint64_t own_lease = ~std::uint64_t{0};

/// A change of a key: a new value, or its removal.
struct change {
    std::string key;
    std::optional<std::string> value;  ///< the new value; empty: the key is removed, if it is there
    std::uint64_t lease = 0;           ///< the lease with which the key ends; 0: none

    friend bool operator==(const change&, const change&) = default;
};

/// Returns a change that gives a key a new value.
[[nodiscard]] inline change put(std::string key, std::string value, std::uint64_t lease = 0) {
    return {.key = std::move(key), .value = std::move(value), .lease = lease};
}
/// Returns a change that removes a key.
[[nodiscard]] inline change erase(std::string key) {
    return {.key = std::move(key), .value = {}, .lease = 0};
}

/// Changes that are made together or not at all. It must not change a key twice.
struct transaction {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::vector<condition> when{};  ///< conditions that must all hold
    std::vector<change> then{};
    // NOLINTEND(readability-redundant-member-init)

    /// Returns the bytes that the transaction owns besides its own size.
    [[nodiscard]] std::size_t held_bytes() const noexcept {
        std::size_t bytes = when.size() * sizeof(condition) + then.size() * sizeof(change);
        for (const condition& c : when) bytes += c.key.size();
        for (const change& c : then) bytes += c.key.size() + (c.value ? c.value->size() : 0);
        return bytes;
    }

    friend bool operator==(const transaction&, const transaction&) = default;
};

/// A range of keys: one key, or all keys with the same beginning.
struct key_range {
    std::string key;
    bool is_prefix = false;

    /// Returns whether the range has this key.
    [[nodiscard]] bool contains(std::string_view other) const noexcept {
        return is_prefix ? other.starts_with(key) : other == key;
    }
    friend bool operator==(const key_range&, const key_range&) = default;
};

/// Returns the range of keys that begin with `prefix`. End it with '/' for the keys of a folder.
[[nodiscard]] inline key_range all_below(std::string prefix) {
    return {.key = std::move(prefix), .is_prefix = true};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination

/// Encodes the fields in order.
template <>
struct coterie::codec<coterie::coordination::key_value> {
    static void encode(writer& w, const coterie::coordination::key_value& k) {
        w.string(k.key);
        w.string(k.value);
        w.varint(k.created);
        w.varint(k.modified);
        w.varint(k.lease);
    }
    [[nodiscard]] static expected<coterie::coordination::key_value, decode_error> decode(
        reader& r) {
        coterie::coordination::key_value k;
        k.key = r.value<std::string>();
        k.value = r.value<std::string>();
        k.created = r.varint();
        k.modified = r.varint();
        k.lease = r.varint();
        return r.result(std::move(k));
    }
};

/// Encodes the fields in order.
template <>
struct coterie::codec<coterie::coordination::condition> {
    static void encode(writer& w, const coterie::coordination::condition& c) {
        w.string(c.key);
        w.varint(c.modified);
    }
    [[nodiscard]] static expected<coterie::coordination::condition, decode_error> decode(
        reader& r) {
        coterie::coordination::condition c;
        c.key = r.value<std::string>();
        c.modified = r.varint();
        return r.result(std::move(c));
    }
};

/// Encodes the fields in order.
template <>
struct coterie::codec<coterie::coordination::change> {
    static void encode(writer& w, const coterie::coordination::change& c) {
        w.string(c.key);
        encode_to(w, c.value);
        w.varint(c.lease);
    }
    [[nodiscard]] static expected<coterie::coordination::change, decode_error> decode(reader& r) {
        coterie::coordination::change c;
        c.key = r.value<std::string>();
        c.value = r.value<std::optional<std::string>>();
        c.lease = r.varint();
        return r.result(std::move(c));
    }
};
