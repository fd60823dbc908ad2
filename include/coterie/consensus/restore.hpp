// SPDX-License-Identifier: BSL-1.0
#pragma once

// Founds a new cluster from a backup (consensus/backup.hpp). Call it for each first voter, before its node starts.
//
//   adapt::posix_files files;                                       // Destroy it before the host opens the log.
//   auto restored = consensus::restore_backup(consensus::read_backup_file(files, "backups/monday"),
//                                             {.name = "x", .first_voters = {"x", "y", "z"}}, machine, files, "x.data/names");
//
// The new log has the state of the backup, and neither the members, the sessions nor the id of the old cluster. The first
// leader draws a new id. Before and after that, the new and the old nodes refuse each other. If first voters were given
// different backups, one refuses the leader with `log_reverted`, or takes the leader's state.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/backup_error.hpp>  // IWYU pragma: export
#include <coterie/consensus/backup_file.hpp>   // IWYU pragma: export
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/backup_format.hpp>
#include <coterie/consensus/detail/disk_state.hpp>
#include <coterie/consensus/detail/machine_versions.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>  // IWYU pragma: export
#include <coterie/consensus/session_table.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// What a backup that was read to its end holds.
struct backup_summary {
    std::uint64_t index = 0;       ///< the last entry that it contains
    std::uint64_t cluster_id = 0;  ///< of the cluster that it was taken from
    std::uint64_t bytes = 0;
    bool has_rows = false;              ///< whether it is of a state on disk
    std::uint32_t cluster_version = 0;  ///< which the restored cluster has too
    std::uint64_t revision = 0;         ///< of a coordination store, with the jump of a restore
};

/// Options of `restore_backup`. All first voters need the same.
struct restore_options {
    /// Is added to the revision of a `coordination::keyspace`, and so to its fencing tokens. It must exceed all growth of
    /// the revision since the backup, the jumps of other restores included. 0 restores the store unchanged.
    std::uint64_t revision_jump = 1'000'000'000'000;
};

/// Reads a backup to its end, and checks that it is whole and that `Machine` can load it.
///
/// Errors: not_a_backup, unsupported_version, damaged, truncated, other_machine, needs_store; those of the source.
/// Memory: one frame of rows, or a whole state in memory.
template <replicable_machine Machine>
[[nodiscard]] expected<backup_summary, backup_error> check_backup(backup_source source);

/// Makes an empty node a first voter of a new cluster with the state of a backup.
///
/// It writes the log into `directory`, which for a host is its directory, a slash and the protocol's name. Rows go into the store
/// of `machine`. A backup of a state in memory also suits a `stored_machine` that names it as `in_memory`. All first voters need
/// the same backup and the same `identity.first_voters`. It waits for the store by `wait`.
///
/// Errors: those of `check_backup`, not_empty, bad_identity, jump_too_large: the log and the store are as before. After
/// storage, cancelled or a crash, delete both before the next attempt.
template <replicable_machine Machine, file_system Files, sleeper Sleeper = blocking_sleeper>
[[nodiscard]] expected<backup_summary, backup_error> restore_backup(
    backup_source source, const raft_identity& identity, const restore_options& options,
    Machine& machine, Files& files, const std::string& directory, Sleeper&& wait = {});
/// Does the same with the default options.
template <replicable_machine Machine, file_system Files, sleeper Sleeper = blocking_sleeper>
[[nodiscard]] expected<backup_summary, backup_error> restore_backup(backup_source source,
                                                                    const raft_identity& identity,
                                                                    Machine& machine, Files& files,
                                                                    const std::string& directory,
                                                                    Sleeper&& wait = {}) {
    return restore_backup(std::move(source), identity, {}, machine, files, directory, wait);
}

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The steps of a restore.
class restorer {
public:
    template <class T>
    using result = expected<T, backup_error>;

    struct content {
        backup_summary summary;
        std::uint64_t term = 0;
        std::vector<std::byte> state;  // An empty session table, and the encoding if there is one.
    };

    [[nodiscard]] static unexpected<backup_error> refusal(backup_errc code,
                                                          std::string detail = {}) {
        return unexpected(backup_error{code, std::move(detail)});
    }

    /// `Loaded` is the type whose codec reads a backup of a state in memory, or the machine if there is none.
    template <class Machine, class Loaded, class TakeRows>
    [[nodiscard]] static result<content> read(backup_source& source, bool has_store,
                                              std::uint64_t jump, TakeRows take_rows) {
        backup_reader in(source);
        const result<backup_head> head = in.read_head();
        if (!head.has_value()) return unexpected(head.error());
        if (head->label !=
            (head->has_rows ? backup_label_of<Machine>() : backup_label_of<Loaded>()))
            return refusal(backup_errc::other_machine);
        if (head->has_rows && !has_store) return refusal(backup_errc::needs_store);
        std::vector<std::byte> state = encode(session_table<typename Machine::answer>());
        const std::size_t state_at = state.size();
        const result<backup_end> end =
            in.read_rows([&](std::vector<row_change>&& rows) -> result<void> {
                if (head->has_rows) return take_rows(std::move(rows));
                for (const row_change& piece : rows)
                    if (piece.value.has_value())
                        writer(state).raw(std::as_bytes(std::span(*piece.value)));
                return {};
            });
        if (!end.has_value()) return unexpected(end.error());
        if (end->index == 0 || end->index > max_index / 2)
            return refusal(backup_errc::damaged, "invalid index");
        if (end->cluster_version > machine_version_of<Machine>())
            return refusal(
                backup_errc::unsupported_version,
                "expected machine_version " + std::to_string(end->cluster_version) + " or later");
        // Equal indexes and terms must mean equal states. The term comes from the backup's checksum, so that Raft notices
        // first voters that were given different backups of one index.
        const backup_summary summary{end->index, end->cluster_id, in.size(), head->has_rows,
                                     end->cluster_version};
        content found{summary, 1 + (in.fingerprint() >> 8), std::move(state)};
        if (head->has_rows) return found;
        if constexpr (encodable<Loaded>) {
            const auto bytes = std::span(found.state).subspan(state_at);
            if (auto loaded = decode<Loaded>(bytes, coterie::detail::stored_limits())) {
                if constexpr (requires { loaded->skip_revisions(jump); }) {
                    if (!loaded->skip_revisions(jump)) return refusal(backup_errc::jump_too_large);
                    found.summary.revision = loaded->revision();
                    // The first leader needs all votes, so it has the largest jump. A voter with a smaller one refuses it.
                    found.term += jump;
                    found.state.resize(state_at);
                    writer(found.state).raw(encode(*loaded));
                }
                return found;
            }
        }
        return refusal(backup_errc::other_machine, "the codec does not decode the state");
    }

    template <class Machine, class TakeRows>
    [[nodiscard]] static result<content> read(backup_source& source, bool has_store,
                                              std::uint64_t jump, TakeRows take_rows) {
        if constexpr (requires { typename Machine::in_memory; })
            if (has_store)
                return read<Machine, typename Machine::in_memory>(source, true, jump, take_rows);
        return read<Machine, Machine>(source, has_store, jump, take_rows);
    }

    [[nodiscard]] static result<configuration> members_of(const raft_identity& identity) {
        configuration members{.voters = identity.first_voters,
                              .election_rule = identity.election_rule,
                              .commit_rule = identity.commit_rule};
        std::sort(members.voters.begin(), members.voters.end());
        if (const auto valid = members.validate(); !valid.has_value())
            return refusal(backup_errc::bad_identity, to_string(valid.error()));
        if (!members.is_voter(identity.name))
            return refusal(backup_errc::bad_identity, "expected " + identity.name + " among them");
        return members;
    }

    static raft_snapshot snapshot_of(content& from, configuration members,
                                     const raft_identity& identity) {
        const std::uint64_t start =
            coterie::detail::start_number(identity.name, identity.boot, steady_time());
        members.version = from.summary.cluster_version;
        return {.disk = rng(start, "restore", from.term)() | 1,
                .term = from.term,
                .vote = {},
                .index = from.summary.index,
                .log_term = from.term,
                .members = std::move(members),
                .state = std::move(from.state)};
    }

    template <class Files>
    [[nodiscard]] static result<void> check_empty(const state_store* store, Files& files,
                                                  const std::string& directory) {
        if (store != nullptr) {
            bool has_data = !store->header().empty();
            store->scan({}, [&](std::string_view, std::string_view) {
                has_data = true;
                return false;
            });
            if (!store->failure().empty()) return refusal(backup_errc::storage, store->failure());
            if (has_data) return refusal(backup_errc::not_empty, "the state store");
        }
        const auto listed = files.list(directory);
        if (!listed.has_value() && listed.error() != file_errc::not_found)
            return backup_file_error(directory, listed.error());
        if (listed.has_value() && !listed->empty())
            return refusal(backup_errc::not_empty, directory);
        return {};
    }

    // The rows go into the store's copy, which is invisible until the whole backup has been checked.
    template <class Sleeper>
    [[nodiscard]] static result<void> add_rows(state_store& store, std::vector<row_change> rows,
                                               Sleeper& wait) {
        store.add_to_copy(std::move(rows));
        return await(store, &store_progress::copy_has_room, wait);
    }
    static void drop_rows(state_store& store) { store.drop_copy(); }

    /// `store` is null unless it has the rows of the backup as its copy.
    template <class Files, class Sleeper>
    [[nodiscard]] static result<void> install(raft_snapshot snapshot, state_store* store,
                                              Files& files, const std::string& directory,
                                              Sleeper& wait) {
        const auto failed = [](const auto& done) {
            return refusal(backup_errc::storage, to_string(done.error()));
        };
        auto log = record_log<Files>::open(files, directory);
        if (!log.has_value()) return failed(log);
        // A node refuses to start with rows and no log, so a crash between the two leaves no node that serves.
        if (store != nullptr) {
            store->finish_copy(snapshot.index, disk_state::encode_header(snapshot));
            if (auto done = await(*store, &store_progress::is_replaced, wait); !done.has_value())
                return done;
            snapshot.state.assign(disk_state::marker.begin(), disk_state::marker.end());
        }
        std::vector<std::byte> bytes;
        writer w(bytes);
        encode_newest(w, snapshot);
        auto done = log->begin_snapshot(1);
        if (done.has_value()) done = log->add_to_snapshot(bytes);
        if (done.has_value()) done = log->finish_snapshot();
        if (!done.has_value()) return failed(done);
        return {};
    }

private:
    template <class Sleeper>
    static result<void> await(state_store& store, bool store_progress::* flag, Sleeper& wait) {
        for (;;) {
            const bool is_reached = store.poll().*flag;
            if (!store.failure().empty()) return refusal(backup_errc::storage, store.failure());
            if (is_reached) return {};
            if (!wait.sleep_for(std::chrono::milliseconds(1)))
                return refusal(backup_errc::cancelled);
        }
    }
};

}  // namespace detail

template <replicable_machine Machine>
expected<backup_summary, backup_error> check_backup(backup_source source) {
    const auto read = detail::restorer::read<Machine>(
        source, stored_machine<Machine>, 0,
        [](const std::vector<row_change>&) { return expected<void, backup_error>(); });
    if (!read.has_value()) return unexpected(read.error());
    return read->summary;
}

template <replicable_machine Machine, file_system Files, sleeper Sleeper>
expected<backup_summary, backup_error> restore_backup(
    backup_source source, const raft_identity& identity, const restore_options& options,
    [[maybe_unused]] Machine& machine, Files& files, const std::string& directory, Sleeper&& wait) {
    using detail::restorer;
    state_store* store = nullptr;
    if constexpr (stored_machine<Machine>) store = machine.store();
    auto members = restorer::members_of(identity);
    if (!members.has_value()) return unexpected(std::move(members.error()));
    if (auto empty = restorer::check_empty(store, files, directory); !empty.has_value())
        return unexpected(std::move(empty.error()));
    const auto give_up = [&](const backup_error& why) {
        if (store != nullptr) restorer::drop_rows(*store);
        return unexpected(why);
    };
    auto read = restorer::read<Machine>(
        source, store != nullptr, options.revision_jump, [&](std::vector<row_change> rows) {
            return restorer::add_rows(*store, std::move(rows), wait);
        });
    if (!read.has_value()) return give_up(read.error());
    const auto done =
        restorer::install(restorer::snapshot_of(*read, *std::move(members), identity),
                          read->summary.has_rows ? store : nullptr, files, directory, wait);
    if (!done.has_value()) return give_up(done.error());
    return read->summary;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
