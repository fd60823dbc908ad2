// SPDX-License-Identifier: BSL-1.0
#pragma once

// The hashes of a key on which all nodes must agree. None may depend on std::hash, which differs between platforms.
//
// Up to 0.5.0, the default placed a key by std::hash where `hash_of` has no other way, and stores hold such keys under those
// tokens. Any other token would hide them, so the compile error gives the `token_of` for them first.

#include <cstdint>

#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// The default of `store_identity::token_of`.
template <class Key>
[[nodiscard]] std::uint64_t default_token(const Key& key) {
    static_assert(
        coterie::detail::has_portable_hash<Key>,
        "This key has no hash that is the same on all platforms. If a store has such keys, "
        "pass this token_of, or they are not found: "
        "[](const Key& k) { return hash_of(hash_key{}, k); }. It is in store_identity, and follows "
        "the options of clustered_map::add. "
        "Only for a new cluster, give the key COTERIE_FIELDS, or a member std::uint64_t "
        "hash(const hash_key& k) const { return hash_of(k, its, fields); }.");
    if constexpr (coterie::detail::has_portable_hash<Key>)
        return hash_of(hash_key{}, key);
    else
        return 0;  // This spares the user a second error.
}

/// Returns the token of a key. A user's `token_of` may hash the result of `encode`.
template <class Identity, class Key>
[[nodiscard]] std::uint64_t token_for(const Identity& identity, const Key& key) {
    static_assert(coterie::detail::check_key<Key>());
    const coterie::detail::key_encoding scope;
    return identity.token_of(key);
}

/// Returns the hash of a key together with the fingerprint of its value.
template <class Key>
[[nodiscard]] std::uint64_t hash_with_key(const hash_key& secret, const Key& key,
                                          std::uint64_t fingerprint) {
    const coterie::detail::digest_encoding scope;
    if constexpr (!coterie::detail::has_portable_hash<Key> && encodable<Key>)
        return hash_of(secret, encode(key), fingerprint);
    else
        return hash_of(secret, key, fingerprint);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
