// SPDX-License-Identifier: BSL-1.0
#pragma once

// The hashes of a key on which all nodes must agree. None may depend on std::hash, which differs between platforms.
//
// 0.1.1 placed keys by std::hash where `hash_of` has no other way, and stores hold them under those tokens. So the
// platform of that release still takes such a key by default. Any other refuses it, and cannot join with other tokens.

#include <cstdint>
#include <version>

#include <coterie/core/detail/deprecated.hpp>
#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

#if defined(__GLIBCXX__) && defined(__x86_64__) && defined(__LP64__)
inline constexpr bool has_std_hash_of_releases = true;
#else
inline constexpr bool has_std_hash_of_releases = false;
#endif

template <class Key>
COTERIE_DETAIL_DEPRECATED(
    "This key is placed by std::hash, which differs between platforms. For a new cluster, give it "
    "a member "
    "hash(const hash_key&). That would move stored keys: see \"token_of\" in docs/upgrading.md")
std::uint64_t token_by_std_hash(const Key& key) {
    return hash_of(hash_key{}, key);
}

/// The default of `store_identity::token_of`.
template <class Key>
[[nodiscard]] std::uint64_t default_token(const Key& key) {
    if constexpr (coterie::detail::has_portable_hash<Key>) {
        return hash_of(hash_key{}, key);
    } else {
        static_assert(has_std_hash_of_releases && coterie::detail::has_keyed_hash<Key>(),
                      "This key has no hash that is the same on all platforms. Give it a member "
                      "std::uint64_t hash(const hash_key& k) const { return hash_of(k, its, "
                      "fields); }, or set token_of.");
        return token_by_std_hash(key);
    }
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
