// SPDX-License-Identifier: BSL-1.0
#pragma once

// A list of faults with their times, as a value and as text with one fault a line. It can be written, read
// (sim/parse_fault_script.hpp), drawn at random (sim/nemesis.hpp), replayed and shrunk (sim/shrink.hpp).
//
//   at 2s     partition n1 n2 | n3 n4 n5
//   at 5s     heal
//   at 6s     crash n3
//   at 8s     restart n3
//   from 20s  calm
//
//   const sim::fault_script script{{{.at = 6s, .kind = sim::fault_kind::crash, .node = "n3"}}};
//   print(to_string(script));                                               // "at 6s     crash n3"
//
// fault_kind (sim/fault_kind.hpp) lists all faults with their texts.
//
// Times count from the start of the simulation, or from `play` in a test. Their units are ns, us, ms, s, min and h. Steps
// and offsets of clocks can also be in d or y (365 days), up to 100 years. `calm` restarts nodes, corrects drifts,
// offsets and resets, and restores links and disks. Steps stay, and so does the lag of a freeze.

#include <coterie/sim/fault.hpp>               // IWYU pragma: export
#include <coterie/sim/parse_fault_script.hpp>  // IWYU pragma: export
