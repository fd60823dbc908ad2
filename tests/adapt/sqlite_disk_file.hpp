// SPDX-License-Identifier: BSL-1.0
#pragma once

// One file of adapt/sqlite_disk.hpp: its bytes in the kernel's cache and on the disk, and SQLite's locks on it.
//
// Source: "File Locking And Concurrency In SQLite Version 3" and "WAL-mode File Format", sqlite.org.

#include <sqlite3.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/random.hpp>

namespace coterie::test {

/// The locks of a database file, and the index of its write-ahead log. Functions return SQLite's codes.
class sqlite_disk_locks {
public:
    using owner = const sqlite3_file*;

    int lock(owner who, int level) {
        // Readers wait only for a writer that is about to change the file. A writer excludes other writers, and at the
        // last level also readers.
        const int conflict = level == SQLITE_LOCK_SHARED     ? SQLITE_LOCK_PENDING
                             : level == SQLITE_LOCK_RESERVED ? SQLITE_LOCK_RESERVED
                                                             : SQLITE_LOCK_SHARED;
        for (const auto& [other, held] : levels_)
            if (other != who && held >= conflict) return SQLITE_BUSY;
        levels_[who] = std::max(levels_[who], level);
        return SQLITE_OK;
    }
    int unlock(owner who, int level) {
        levels_[who] = std::min(levels_[who], level);
        if (level == SQLITE_LOCK_NONE) levels_.erase(who);
        return SQLITE_OK;
    }
    [[nodiscard]] bool has_writer() const {
        return std::ranges::any_of(levels_,
                                   [](const auto& l) { return l.second >= SQLITE_LOCK_RESERVED; });
    }

    /// Returns a region of the index, or null if there is none.
    void* map(owner who, int region, int size, bool extends) {
        slots_.try_emplace(who);
        if (extends) regions_.try_emplace(region, static_cast<std::size_t>(size));
        return regions_.contains(region) ? regions_.at(region).data() : nullptr;
    }
    int lock_index(owner who, int first, int count, int flags) {
        const unsigned wanted = ((1U << count) - 1) << first;
        held_slots& own = slots_[who];
        if ((flags & SQLITE_SHM_UNLOCK) != 0) {
            own.any &= ~wanted;
            own.exclusive &= ~wanted;
            return SQLITE_OK;
        }
        const bool is_exclusive = (flags & SQLITE_SHM_EXCLUSIVE) != 0;
        for (const auto& [other, held] : slots_)
            if (other != who && ((is_exclusive ? held.any : held.exclusive) & wanted) != 0)
                return SQLITE_BUSY;
        own.any |= wanted;
        if (is_exclusive) own.exclusive |= wanted;
        return SQLITE_OK;
    }
    /// The index ends with its last user, so that the next one recovers it from the log.
    int unmap(owner who) {
        slots_.erase(who);
        if (slots_.empty()) regions_.clear();
        return SQLITE_OK;
    }

private:
    /// A bit for each lock of the index.
    struct held_slots {
        unsigned any = 0;
        unsigned exclusive = 0;
    };

    std::map<owner, int> levels_;
    std::map<owner, held_slots> slots_;
    std::map<int, std::vector<std::byte>> regions_;
};

/// Thread safety: none.
class sqlite_disk_file {
public:
    using bytes = std::vector<std::byte>;
    static constexpr std::size_t sector = 512;

    /// Fills what lies beyond the end with zeros. Returns: whether nothing does.
    bool read(std::size_t offset, std::span<std::byte> into) const {
        const std::span<const std::byte> there = part(now, offset, into.size());
        std::fill(std::copy_n(there.data(), there.size(), into.data()), into.data() + into.size(),
                  std::byte{0});
        return there.size() == into.size();
    }
    /// The kernel writes whole sectors from its cache.
    void write(std::size_t offset, std::span<const std::byte> data) {
        put(now, offset, data);
        for (std::size_t at = offset - offset % sector; at < offset + data.size(); at += sector) {
            const std::span<const std::byte> whole = part(now, at, sector);
            changes_.push_back({at, bytes(whole.data(), whole.data() + whole.size())});
        }
    }
    /// Replaces the content durably.
    void assign(bytes content) {
        now = durable_ = std::move(content);
        changes_.clear();
        was_synced = true;
    }
    void truncate(std::size_t size) {
        now.resize(std::min(now.size(), size));
        changes_.push_back({size, {}});
    }
    void sync() {
        for (const change& c : std::exchange(changes_, {})) make_durable(c);
        was_synced = true;
    }
    /// Linux marks the pages that it failed to write as clean. Reads find their new bytes until they leave the cache, and
    /// no later sync writes them.
    void fail_sync(rng& random) {
        std::erase_if(changes_, [&](const change& c) {
            return !c.data.empty() && uniform_below(random, 2) == 0;
        });
        sync();
        durable_.resize(now.size());
        const bool is_evicted = uniform_below(random, 2) == 0;
        if (is_evicted) now = durable_;
    }
    /// Keeps none, all or some of the changes since the last sync. Returns: whether the content has changed.
    bool lose_power(rng& random) {
        const std::uint64_t halves_kept = uniform_below(random, 3);
        for (const change& c : std::exchange(changes_, {}))
            if (uniform_below(random, 2) < halves_kept) make_durable(c);
        return std::exchange(now, durable_) != durable_;
    }
    /// Changes a byte in the cache and on the disk. Requires: offset < now.size().
    void flip(std::size_t offset, std::byte mask) {
        now[offset] ^= mask;
        if (offset < durable_.size()) durable_[offset] ^= mask;
    }
    /// Returns the size without the zeros at the end, which only reserve space.
    [[nodiscard]] std::size_t used_bytes() const {
        std::size_t size = now.size();
        while (size > 0 && now[size - 1] == std::byte{0}) --size;
        return size;
    }

    bytes now;                ///< what reads find
    bool was_synced = false;  ///< Then its name is durable.
    sqlite_disk_locks locks;

private:
    /// The new content of a sector. Without data it is a truncation.
    struct change {
        std::size_t offset;
        bytes data;
    };

    static std::span<const std::byte> part(const bytes& all, std::size_t offset, std::size_t size) {
        const std::size_t from = std::min(offset, all.size());
        return std::span(all).subspan(from, std::min(size, all.size() - from));
    }
    static void put(bytes& to, std::size_t offset, std::span<const std::byte> data) {
        if (data.empty()) return;
        to.resize(std::max(to.size(), offset + data.size()));
        std::copy_n(data.data(), data.size(), to.data() + offset);
    }
    void make_durable(const change& c) {
        if (c.data.empty()) durable_.resize(std::min(durable_.size(), c.offset));
        put(durable_, c.offset, c.data);
    }

    bytes durable_;
    std::vector<change> changes_;  // since the last sync
};

}  // namespace coterie::test
