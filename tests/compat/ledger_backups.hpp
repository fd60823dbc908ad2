// SPDX-License-Identifier: BSL-1.0
#pragma once

// Restores and compares the ledgers of the folder backups/ of each release, for its writer and for the tests.

#include <cstdint>
#include <filesystem>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/consensus/verify.hpp>

#include "compat/library_cluster.hpp"
#include "compat/sqlite_ledger.hpp"

namespace coterie::test::library {

/// Makes `folder`/x the directory of the only voter of a new cluster.
template <class Machine>
consensus::backup_summary restore_as_x(const std::filesystem::path& backup, Machine machine,
                                       const std::filesystem::path& folder) {
    adapt::posix_files files;
    return consensus::restore_backup(consensus::read_backup_file(files, backup),
                                     {.name = "x", .first_voters = {"x"}}, machine, files,
                                     folder / "x/ledger")
        .value();
}

/// Returns the digest with which the only node of a cluster responds to a comparison.
std::uint64_t digest_at(folder_host& node, auto& shared) {
    consensus::verification result;
    shared.verify_replicas([&](const auto& comparison) { result = comparison.value(); });
    run_until({&node}, [&] { return !result.replicas.empty(); });
    return result.replicas.front().digest;
}

}  // namespace coterie::test::library
