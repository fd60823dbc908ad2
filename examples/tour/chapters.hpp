// SPDX-License-Identifier: BSL-1.0
#pragma once

// The chapters of the tour. Each runs a part of the library and returns a report, which main.cpp prints.

#include <string>

namespace tour {

/// What a chapter did and found. main.cpp wraps the two paragraphs, and indents the table by two columns.
struct report {
    std::string setup;   ///< A paragraph that says what was run.
    std::string table;   ///< Lines of at most 78 columns.
    std::string result;  ///< A paragraph whose claims are computed from the run.
    std::string svg{};   ///< A space-time diagram, if the chapter draws one.
};

/// The source of time and randomness. Only monotonic_ids() has a use for the real one.
struct run_options {
    bool live = false;  ///< Selects the system's clock and entropy in place of fixed ones.
};

/// Decodes a Snowflake, a ULID and a UUIDv7.
report id_layouts(const run_options& options);

/// Generates ids while the clock steps back and the process restarts.
report monotonic_ids(const run_options& options);

/// Merges concurrent edits of a shopping cart in three ways.
report crdts(const run_options& options);

/// Simulates stale reads and write latency for several N, R and W.
report quorums(const run_options& options);

/// Compares retry policies after the outage of a server.
report retries(const run_options& options);

/// Partitions SWIM clusters, and applies split-brain resolvers to each node's view.
report split_brain(const run_options& options);

/// Writes to a partitioned leaderless store with strict and sloppy quorums.
report sloppy_quorums(const run_options& options);

/// Runs a Raft cluster through a crash of its leader and a partition.
report raft(const run_options& options);

/// Pauses the holder of a lock beyond its lease.
report fencing_tokens(const run_options& options);

/// Runs one fault script twice with the same seed, and once with another.
report simulation(const run_options& options);

/// Stamps the messages of three servers by wall, Lamport, hybrid and vector clocks.
report logical_clocks(const run_options& options);

}  // namespace tour
