// SPDX-License-Identifier: BSL-1.0
#pragma once

// The heavy parts of the library, for a program that compiles them once. Define COTERIE_SEPARATE_COMPILATION for the whole
// program, and make this the first include of exactly one source file. The CMake target coterie::compiled does both.
//
// Without that macro the library is header-only, and this header adds nothing to those that it includes.
//
// Interfaces, stored bytes and seeded runs are the same either way. With the macro, Raft's headers do not include those
// of `quorum`. The adapters and the single header stay header-only; Asio has its own ASIO_SEPARATE_COMPILATION. The CMake
// target has the settings that hold at the first find_package or FetchContent_MakeAvailable.

#if defined(COTERIE_DETAIL_DEFINITIONS) && !COTERIE_DETAIL_DEFINITIONS
#error "Include <coterie/compiled.hpp> before all other headers of coterie."
#endif
#define COTERIE_DETAIL_COMPILED_UNIT

#include <coterie/consensus/raft.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/sim/cluster_operator.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/nemesis.hpp>
