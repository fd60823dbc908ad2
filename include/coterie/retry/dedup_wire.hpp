// SPDX-License-Identifier: BSL-1.0
#pragma once

// The bytes of a dedup window's snapshot.
//
//   std::vector<std::byte> bytes = encode(seen.snapshot(now));

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/retry/dedup_snapshot.hpp>

/// Encodes a snapshot of a dedup window.
///
/// The bytes are a version; whether keys were forgotten early, and how long ago; a count; then each age and key, the
/// oldest first. Ages are in nanoseconds.
template <class Key>
    requires coterie::encodable_with_default<Key>
struct coterie::codec<coterie::retry::dedup_snapshot<Key>> {
    using snapshot = retry::dedup_snapshot<Key>;

    static void encode(writer& w, const snapshot& x) {
        w.version(0);
        w.boolean(x.forgotten_for.has_value());
        if (x.forgotten_for) encode_age(w, *x.forgotten_for);
        w.varint(x.seen.size());
        for (const auto& [age, key] : x.seen) {
            encode_age(w, age);
            encode_to(w, key);
        }
    }
    /// Errors: invalid_value if keys are not in the order of their ages, or one comes twice; out_of_range for an
    /// invalid age. 0.1.0 allowed a key twice, and so does this decoder if the limits name that release.
    [[nodiscard]] static expected<snapshot, decode_error> decode(reader& r) {
        snapshot x;
        (void)r.version(0);
        if (r.boolean()) x.forgotten_for = decode_age(r);
        const std::size_t size = r.count(1);
        x.seen.reserve(r.reservable(size, sizeof(typename snapshot::entry)));
        std::vector<key_bytes> keys;
        keys.reserve(r.reservable(size, sizeof(key_bytes)));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            const auto age = decode_age(r);
            if (r.ok() && !x.seen.empty() && age > x.seen.back().age) {
                (void)r.fail(decode_errc::invalid_value);
            }
            const std::size_t begin = r.offset();
            x.seen.push_back({age, r.value<Key>()});
            keys.push_back(r.read_since(begin));
        }
        if (detail::is_named_6e15778(r)) return r.result(std::move(x));
        // One writer gives equal keys equal bytes.
        std::sort(keys.begin(), keys.end(), is_less);
        const auto is_equal = [](key_bytes a, key_bytes b) { return !is_less(a, b); };
        if (r.ok() && std::adjacent_find(keys.begin(), keys.end(), is_equal) != keys.end()) {
            (void)r.fail(decode_errc::invalid_value);
        }
        return r.result(std::move(x));
    }

private:
    using key_bytes = std::span<const std::byte>;

    static bool is_less(key_bytes a, key_bytes b) {
        return std::lexicographical_compare(a.begin(), a.end(), b.begin(), b.end());
    }

    static void encode_age(writer& w, std::chrono::nanoseconds age) {
        w.varint(static_cast<std::uint64_t>(age.count()));
    }
    static std::chrono::nanoseconds decode_age(reader& r) {
        const std::uint64_t age = r.varint();
        if (age > static_cast<std::uint64_t>(std::chrono::nanoseconds::max().count())) {
            (void)r.fail(decode_errc::out_of_range);
            return {};
        }
        return std::chrono::nanoseconds(age);
    }
};
