// SPDX-License-Identifier: BSL-1.0
#pragma once

// The progress of an operator's command that moves many bytes, and its interruption.

#include <signal.h>  // NOLINT(modernize-deprecated-headers): the signals of POSIX

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <coterie/consensus/backup_file.hpp>

#include "kv/admin/say.hpp"

namespace kv {

/// Returns "512 bytes" or "41.3 MB".
[[nodiscard]] inline std::string size_text(std::uint64_t bytes) {
    if (bytes < 100'000) return fmt::format("{} bytes", bytes);
    return fmt::format("{:.1f} MB", static_cast<double>(bytes) / 1e6);
}

/// Prints a line each second. From its construction on, Ctrl-C only sets a flag, so that the command can remove its files.
class byte_progress {
public:
    /// `total` is 0 if it is not known.
    explicit byte_progress(std::string verb, std::uint64_t total = 0)
        : verb_(std::move(verb)), total_(total) {
        for (const int number : {SIGINT, SIGTERM})
            std::signal(number, [](int) { interrupted = 1; });
        std::signal(SIGXFSZ, SIG_IGN);  // A file that may not grow is a full disk.
        std::signal(SIGPIPE, SIG_IGN);
    }

    [[nodiscard]] static bool is_interrupted() { return interrupted != 0; }
    [[nodiscard]] std::uint64_t done() const { return done_; }

    void add(std::size_t bytes) {
        done_ += bytes;
        const auto now = std::chrono::steady_clock::now();
        if (now - said_at_ < std::chrono::seconds(1)) return;
        said_at_ = now;
        say(verb_ + ' ' + size_text(done_) + (total_ == 0 ? "" : " of " + size_text(total_)));
    }

    /// Returns a source that counts the bytes of another one, and that fails after Ctrl-C.
    [[nodiscard]] coterie::consensus::backup_source watch(coterie::consensus::backup_source inner) {
        using coterie::consensus::backup_error;
        return [this, inner = std::move(inner)]() mutable
                   -> std::expected<std::span<const std::byte>, backup_error> {
            if (is_interrupted())
                return std::unexpected(backup_error{coterie::consensus::backup_errc::cancelled});
            auto bytes = inner();
            if (bytes.has_value()) add(bytes->size());
            return bytes;
        };
    }

private:
    static inline volatile std::sig_atomic_t interrupted = 0;

    std::string verb_;
    std::uint64_t total_;
    std::uint64_t done_ = 0;
    std::chrono::steady_clock::time_point said_at_ = std::chrono::steady_clock::now();
};

}  // namespace kv
