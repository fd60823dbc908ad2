// SPDX-License-Identifier: BSL-1.0
#pragma once

// The files of a record log (core/record_log.hpp): their names, and how to write them so that the state after a
// failure is known. For the library's own headers.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/detail/record_frame.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/record_log_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
using log_result = expected<T, record_log_error>;

inline unexpected<record_log_error> log_error(record_log_errc code, std::string file = {},
                                              std::uint64_t offset = 0) {
    return unexpected(record_log_error{.code = code, .file = std::move(file), .offset = offset});
}

/// Returns the error for durable records that a file no longer has. Its text says what to do, in the place of an option.
inline unexpected<record_log_error> missing_records(std::string file, std::uint64_t offset = 0) {
    auto error = log_error(record_log_errc::missing, std::move(file), offset);
    error.error().option =
        "restore the newest content of this file, or treat the whole directory as a lost disk";
    return error;
}

inline constexpr std::size_t log_name_digits = 20;

/// The number in a name such as "00000000000000000012.log". Empty for every other name.
inline std::optional<std::uint64_t> number_in(std::string_view name, std::string_view kind) {
    if (name.size() != log_name_digits + kind.size() || !name.ends_with(kind)) return {};
    // So that nothing that is added to it can wrap.
    constexpr std::uint64_t most = ~std::uint64_t{0} / 2;
    std::uint64_t number = 0;
    for (const char c : name.substr(0, log_name_digits)) {
        if (c < '0' || c > '9' || number > most / 10) return {};
        number = number * 10 + static_cast<std::uint64_t>(c - '0');
    }
    if (number == 0) return {};
    return number;
}

/// The directory of a log. After a failure with an unknown outcome it refuses all further calls.
template <file_system Files>
class log_files {
public:
    log_files(Files& files, std::string directory)
        : files_(&files), directory_(std::move(directory)) {}

    [[nodiscard]] Files& files() const noexcept { return *files_; }
    [[nodiscard]] const std::string& directory() const noexcept { return directory_; }

    [[nodiscard]] std::string path(std::string_view name) const {
        return std::string(directory_).append(1, '/').append(name);
    }
    [[nodiscard]] std::string path(std::uint64_t number, std::string_view kind) const {
        std::string digits(log_name_digits, '0');
        for (auto digit = digits.rbegin(); number != 0; number /= 10)
            *digit++ = static_cast<char>('0' + number % 10);
        return path(digits.append(kind));
    }

    /// Succeeds if nothing has failed so far. Errors: unusable.
    [[nodiscard]] log_result<void> usable() const {
        if (unusable_) return log_error(record_log_errc::unusable, directory_);
        return {};
    }

    /// Takes the directory. Returns: its files, whose names are durable.
    [[nodiscard]] log_result<std::vector<file_entry>> take() {
        auto done = files_->take_directory(directory_);
        // An earlier process may have ended between giving a file its name and this.
        if (done.has_value()) done = files_->sync_directory(directory_);
        if (!done.has_value()) return failed(directory_, done.error());
        auto found = files_->list(directory_);
        if (!found.has_value()) return failed(directory_, found.error());
        return *std::move(found);
    }

    /// Releases up to 0.5.0 let every user read the files.
    void close_to_others([[maybe_unused]] std::string_view name) {
        if constexpr (requires { files_->close_to_others(directory_); })
            files_->close_to_others(path(name));
    }

    /// Makes a new file with a header. Returns: its size.
    [[nodiscard]] log_result<std::uint64_t> make(const std::string& path,
                                                 const log_file_header& header) {
        const auto gone = files_->remove(path);
        if (!gone.has_value() && gone.error() != file_errc::not_found)
            return failed(path, gone.error());
        std::uint64_t size = 0;
        const auto done = put(path, size, header.encode());
        if (!done.has_value()) return unexpected(done.error());
        return size;
    }

    /// Adds all or nothing to a file of that size. Errors: no_space, files_failed.
    [[nodiscard]] log_result<void> put(const std::string& path, std::uint64_t& size,
                                       std::span<const std::byte> data) {
        const auto done = files_->append(path, data);
        if (done.has_value()) {
            size += data.size();
            return {};
        }
        const bool is_full = done.error() == file_errc::no_space;
        if (is_full && (size == 0 || files_->truncate(path, size).has_value()))
            return log_error(record_log_errc::no_space, path);
        return failed(path, done.error());
    }

    /// Makes a file durable. Errors: files_failed, also where the disk is full.
    [[nodiscard]] log_result<void> sync(const std::string& path) {
        const auto done = files_->sync(path);
        if (!done.has_value()) return failed(path, done.error());
        return {};
    }

    /// Makes a new file durable and gives it its name. Where the disk is full it can be made again.
    [[nodiscard]] log_result<void> publish(const std::string& fresh, const std::string& path) {
        auto done = files_->sync(fresh);
        if (done.has_value()) done = files_->rename(fresh, path);
        if (done.has_value()) done = files_->sync_directory(directory_);
        if (done.has_value()) return {};
        if (done.error() == file_errc::no_space) return log_error(record_log_errc::no_space, path);
        return failed(path, done.error());
    }

    /// Removes a file that nobody needs. What stays is removed when the log is opened.
    void remove(const std::string& path) { (void)files_->remove(path); }

private:
    unexpected<record_log_error> failed(const std::string& path, file_errc cause) {
        if (cause == file_errc::too_many_open)
            return log_error(record_log_errc::too_many_open, path);
        unusable_ = true;
        return unexpected(
            record_log_error{.code = record_log_errc::files_failed, .file = path, .cause = cause});
    }

    Files* files_;
    std::string directory_;
    bool unusable_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
