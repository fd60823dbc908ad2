// SPDX-License-Identifier: BSL-1.0
#pragma once

// The record logs of a host, each in a directory of its own below the host's. Private to adapt/asio_host.hpp.

#include <memory>
#include <string>
#include <utility>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

struct own_files {
    std::unique_ptr<posix_files> own;
};

/// A log that takes its files along when it goes, so that the directory is free again.
class log_on_own_files final : own_files, public record_log_on<posix_files> {
public:
    log_on_own_files(std::unique_ptr<posix_files> files, record_log<posix_files> log)
        : own_files{std::move(files)}, record_log_on(std::move(log)) {}
};

/// A log of the user's own may throw. What it has written is then unknown, as after any error of a disk.
[[nodiscard]] inline expected<void, record_log_error> write_and_sync(group_commit& group) {
    expected<void, record_log_error> result;
    const auto write = [&] {
        result = group.write();
        if (result.has_value()) result = group.sync();
    };
    coterie::detail::try_catch(write, [&] {
        result = unexpected(record_log_error{
            .code = record_log_errc::files_failed,
            .file = "the log has thrown " + coterie::detail::current_exception_text()});
    });
    return result;
}

/// Locks the host's directory when the first log is opened, and holds it until the host ends.
class log_directory {
public:
    /// Locks the directory, if it can hold the log of this protocol.
    [[nodiscard]] expected<void, host_error> lock_for(const asio_host_options& options,
                                                      const std::string& protocol_name);
    /// Opens the log of a protocol, made by `new`. Requires: `lock_for` has succeeded.
    [[nodiscard]] static expected<any_record_log*, host_error> open_log(
        const asio_host_options& options, const std::string& protocol_name);

private:
    posix_files files_;
};

inline expected<void, host_error> log_directory::lock_for(const asio_host_options& options,
                                                          const std::string& protocol_name) {
    if (options.directory.empty())
        return unexpected(host_error{host_errc::no_storage, protocol_name});
    if (protocol_name.front() == '.' || protocol_name.find('/') != std::string::npos)
        return unexpected(
            host_error{host_errc::storage, protocol_name + ": not the name of a directory"});
    if (const auto taken = files_.take_directory(options.directory); !taken.has_value())
        return unexpected(storage_error({.code = record_log_errc::files_failed,
                                         .file = options.directory,
                                         .cause = taken.error()}));
    return {};
}

inline expected<any_record_log*, host_error> log_directory::open_log(
    const asio_host_options& options, const std::string& protocol_name) {
    auto files = std::make_unique<posix_files>();
    record_log_options deferred = options.log;
    deferred.defer_repair = true;
    auto log =
        record_log<posix_files>::open(*files, options.directory + '/' + protocol_name, deferred);
    if (!log.has_value()) return unexpected(storage_error(log.error()));
    return new log_on_own_files(std::move(files), *std::move(log));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
