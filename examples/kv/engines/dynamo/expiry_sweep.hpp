// SPDX-License-Identifier: BSL-1.0
#pragma once

// Replaces the expired values of the engine dynamo by tombstones, so that they do not keep their bytes for `grace`.
//
// A replica must not do that by itself. It may have missed a PERSIST or a later SET, and its tombstone would then delete
// the key on all replicas. So the sweep reads a quorum first, and writes the generation that an INCR would begin there.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>

#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/dynamo/own_pages.hpp"

namespace kv {

/// Goes through the keys of one node for ever. It reads 1 MiB of live values a second.
class expiry_sweep {
public:
    /// Begins the sweep. A read of `r` replicas must see every write. `is_clock_right` tells whether this node may
    /// judge deadlines.
    expiry_sweep(coterie::host& node, coterie::hosted<entry_map>& map, own_pages& pages, unsigned r,
                 std::function<bool()> is_clock_right);
    expiry_sweep(const expiry_sweep&) = delete;
    expiry_sweep& operator=(const expiry_sweep&) = delete;
    expiry_sweep(expiry_sweep&&) = delete;
    expiry_sweep& operator=(expiry_sweep&&) = delete;
    ~expiry_sweep() = default;

    /// Returns the number of values that this node has replaced.
    [[nodiscard]] std::uint64_t reclaimed() const noexcept { return reclaimed_; }

private:
    void read_page_after(std::chrono::nanoseconds pause);
    void on_page(std::optional<own_pages::page> page);
    void reclaim(const std::string& key, std::size_t bytes);
    void end_key(std::size_t freed);
    [[nodiscard]] bool is_due(const entry& e) const;

    coterie::host* node_;
    coterie::hosted<entry_map>* map_;
    own_pages* pages_;
    unsigned r_;
    std::function<bool()> is_clock_right_;
    std::uint64_t next_ = 0;      // the first token of the next page
    std::size_t in_flight_ = 0;   // keys of the current page
    std::size_t page_bytes_ = 0;  // that the current page has read
    std::size_t freed_bytes_ = 0;
    unsigned failures_ = 0;  // pages in a row
    std::uint64_t reclaimed_ = 0;
};

}  // namespace kv
