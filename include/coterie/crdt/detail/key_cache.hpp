// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds most entries of a sorted map by the hash of their key, since a binary search waits for memory at each step.
//
// The cache may lack any entry, and the map then falls back on its binary search. Keys that collide therefore cost only
// that search, and the hash needs no secret. The map has one duty: it must erase an entry here before it frees the
// entry or moves its key away.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>

#include <coterie/core/detail/small_vector.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Caches nothing. The hash of a user's key may be missing, slow or throwing.
template <class Key, class Entry>
class key_cache {
public:
    [[nodiscard]] static Entry* find(const Key& /*key*/) noexcept { return nullptr; }
    static void insert(Entry& /*entry*/, auto& /*all*/) noexcept {}
    static void erase(const Entry& /*entry*/) noexcept {}
    static void clear() noexcept {}
};

/// Points to entries whose member `first` is the key. A copy is empty, because a copy of the map has other entries.
template <class Key, class Entry>
    requires std::same_as<Key, std::string> || (std::integral<Key> && sizeof(Key) <= 8)
class key_cache<Key, Entry> {
public:
    key_cache() = default;
    key_cache(const key_cache& /*other*/) noexcept {}
    key_cache(key_cache&&) noexcept = default;
    key_cache& operator=(const key_cache& other) noexcept {
        if (this != &other) clear();
        return *this;
    }
    key_cache& operator=(key_cache&&) noexcept = default;
    ~key_cache() = default;

    /// Returns the entry of a key, or null if the cache does not have it.
    [[nodiscard]] Entry* find(const Key& key) const noexcept {
        if (slots_.empty()) return nullptr;
        const std::size_t first = first_slot(key);
        for (std::size_t i = first; i < first + probes; ++i) {
            if (slots_[i] != nullptr && slots_[i]->first == key) return slots_[i];
        }
        return nullptr;
    }

    /// Caches one of the map's rows `all`. If the map has outgrown the cache, it caches all of them anew.
    void insert(Entry& entry, auto& all) {
        if (all.size() < least_entries) return;
        if (2 * all.size() <= slots_.size()) return put(entry);
        clear();
        slots_.reserve(4 * all.size());
        while (slots_.size() < slots_.capacity()) slots_.push_back(nullptr);
        all.for_each_mutable([this](auto& row) { put(*row); });
    }

    void erase(const Entry& entry) noexcept {
        if (slots_.empty()) return;
        const std::size_t first = first_slot(entry.first);
        for (std::size_t i = first; i < first + probes; ++i) {
            if (slots_[i] == &entry) slots_[i] = nullptr;
        }
    }

    void clear() noexcept { slots_ = {}; }

private:
    /// A key may stand in this many consecutive slots.
    static constexpr std::size_t probes = 4;
    /// A search of fewer entries is as fast as the hash.
    static constexpr std::size_t least_entries = 8;

    [[nodiscard]] std::size_t first_slot(const Key& key) const noexcept {
        // The std::hash of an integer is the integer, so a multiplication by the golden ratio spreads its bits.
        const std::uint64_t hash = std::hash<Key>()(key) * std::uint64_t{0x9E3779B97F4A7C15};
        return static_cast<std::size_t>((hash >> 32) * (slots_.size() - probes) >> 32);
    }

    void put(Entry& entry) noexcept {
        const std::size_t first = first_slot(entry.first);
        for (std::size_t i = first; i < first + probes; ++i) {
            if (slots_[i] != nullptr) continue;
            slots_[i] = &entry;
            return;
        }
    }

    coterie::detail::heap_vector<Entry*> slots_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
