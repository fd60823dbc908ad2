// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `disk_state` (detail/disk_state.hpp) hashes its state for a comparison of replicas: by the machine, or by its rows.

#include <cstddef>
#include <cstdint>
#include <optional>

#include <coterie/consensus/detail/disk_state.hpp>
#include <coterie/consensus/detail/replica_digest.hpp>
#include <coterie/consensus/state_store.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

template <class R>
digest_form disk_state::begin_digest(R& r) {
    if constexpr (requires { r.machine_.begin_state_digest(); }) {
        r.machine_.begin_state_digest();
        return digest_form::custom;
    } else {
        store_of(r).digest_.begin();
        return digest_form::rows;
    }
}

template <class R>
std::optional<std::uint64_t> disk_state::continue_digest(R& r, std::size_t bytes) {
    if (!has_prefetched(digest_prefetch_)) return std::nullopt;
    return digest_step(r, bytes);
}

template <class R>
std::optional<std::uint64_t> disk_state::digest_step(R& r, [[maybe_unused]] std::size_t bytes) {
    state_store& store = store_of(r);
    std::optional<std::uint64_t> digest;
    if constexpr (requires { r.machine_.begin_state_digest(); })
        digest = r.machine_.continue_state_digest();
    else
        digest = store.digest_.scan(store, bytes);
    digest_prefetch_ = store.prefetches_;
    // A scan that has failed ends early. The next `settle` stops the node.
    return store.failure().empty() ? digest : std::nullopt;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
