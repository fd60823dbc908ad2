// SPDX-License-Identifier: BSL-1.0
#pragma once

// Lets `replicated` (consensus/replicated.hpp) run a state that is larger than memory.
//
//   struct names {
//       using command = std::pair<std::string, std::string>;
//       using answer = bool;
//       answer apply(const command& c) { rows.put(c.first, c.second); return true; }
//       consensus::state_store* store() { return &rows; }
//       adapt::sqlite_state rows;                                   // adapt/sqlite_state.hpp
//   };
//
// All state belongs into the store. A machine that caches some of it has `void reload()`, which is called at the start and
// whenever the rows were replaced. To take over from a `state_machine`, name that one `using in_memory = ...` and write its
// rows in `void import_state(const in_memory&)`. Either function may return an error as a expected, a std::error_code or
// a std::errc. The node then stops, as after a failure of its store.
// It commits no imported row. A machine that also has a codec stays in memory if `store()` returns null.
//
// `apply` runs on the protocol thread. So that it does not wait for the disk, give the machine `void prefetch(const command&)`,
// which passes the keys of a command to `state_store::prefetch`.
//
// The store commits its rows together with the index of the last applied entry, and makes checkpoints in the background.
// A follower that is far behind gets the rows as a stream, while the leader goes on applying commands.

#include <coterie/consensus/detail/disk_digest.hpp>    // IWYU pragma: export
#include <coterie/consensus/detail/disk_transfer.hpp>  // IWYU pragma: export
#include <coterie/consensus/replicated.hpp>            // IWYU pragma: export
#include <coterie/consensus/state_store.hpp>           // IWYU pragma: export
