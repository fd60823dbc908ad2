// SPDX-License-Identifier: BSL-1.0
#pragma once

// Defines `asio_handle::backup_to_file`, which saves a `replicated` state in one call.
//
//   const auto index = shared.backup_to_file("backups/monday", 10min, asio::use_future).get();
//
// A thread of its own fetches the parts and writes them. The host polls for its result, so a disk that hangs delays neither
// the node nor the timeout.

#include <fcntl.h>
#include <sys/stat.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include <coterie/adapt/asio_handle.hpp>  // IWYU pragma: export
#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/backup.hpp>  // IWYU pragma: export
#include <coterie/consensus/backup_file.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <class P>
class backup_file_call : public coterie::detail::call_type<std::uint64_t, consensus::backup_errc,
                                                           coterie::detail::call_effect::writes,
                                                           coterie::detail::call_series::polled> {
public:
    backup_file_call(const asio_handle<P>& shared, std::string path)
        : shared_(shared), path_(std::move(path)) {}

    std::optional<result> poll(P& state, steady_time now, auto& out) {
        if (job_ != nullptr) {
            if (!job_->is_done) return std::nullopt;
            // An overloaded host may have refused the worker's own cancellation.
            state.cancel_backup(job_->number, now, out);
            return job_->outcome;
        }
        job_ = std::make_shared<job>();
        if (shared_.mailbox_->start_worker([copy = *this] { copy.run(); })) return std::nullopt;
        return not_applied(call_errc::overloaded, consensus::backup_errc::busy);
    }

    auto abandon(P& state, std::uint64_t /*request*/, steady_time now, auto& out) {
        using enum coterie::detail::abandoned;
        state.cancel_backup(job_->number, now, out);
        return job_->is_decided.exchange(true) ? forgotten : never_sent;
    }

    [[nodiscard]] std::string awaited() const {
        return job_ != nullptr && job_->lacks_leader ? describe(no_leader) : "";
    }

private:
    struct job {
        std::atomic<std::uint64_t> number = 0;
        std::atomic<bool> lacks_leader = false;
        // Whoever sets this first decides: the worker commits the file, or the caller gives it up.
        std::atomic<bool> is_decided = false;
        std::atomic<bool> is_done = false;
        std::optional<result> outcome;  // It belongs to the worker until `is_done`.
    };
    static constexpr auto no_leader = consensus::backup_errc::no_leader;
    static constexpr auto storage = consensus::backup_errc::storage;

    void run() const {
        const auto fail = [this] {
            job_->outcome = indeterminate(call_errc::exception, storage,
                                          coterie::detail::current_exception_text());
        };
        coterie::detail::try_catch([this] { job_->outcome = save(); }, fail);
        shared_.cancel_backup(job_->number, no_limit, asio::use_future).wait();
        job_->is_done = true;
    }

    [[nodiscard]] auto fetch_first_part() const {
        constexpr std::chrono::milliseconds retry_interval(50);
        for (;;) {
            auto part = shared_.backup(no_limit, asio::use_future).get();
            job_->lacks_leader = !part.has_value() && part.error().cause == no_leader;
            if (!job_->lacks_leader || job_->is_decided) return part;
            std::this_thread::sleep_for(retry_interval);
        }
    }

    [[nodiscard]] result save() const {
        if (path_.empty()) return not_applied(call_errc::failed, storage, "the path is empty");
        // The new file would take the place of a device or of a link, and not go through it.
        if (struct stat old = {}; ::lstat(path_.c_str(), &old) == 0) {
            if (!S_ISREG(old.st_mode))
                return not_applied(call_errc::failed, storage, path_ + ": not a regular file");
        } else if (const file_errc why = file_error(); why != file_errc::not_found) {
            return not_applied(call_errc::failed, storage, path_ + ": " + describe(why));
        }
        auto part = fetch_first_part();
        if (!part.has_value()) return unexpected(part.error());
        job_->number = part->number;
        posix_files files;
        consensus::backup_file file(files, path_, part->number);
        const descriptor created(
            ::open(file.temporary_path().c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
        if (const auto made = done_or_error(created.is_open()); !made.has_value())
            return not_applied(call_errc::failed, storage, path_ + ": " + describe(made.error()));
        while (!job_->is_decided) {
            if (const auto written = file.write(part->bytes); !written.has_value())
                return not_applied(call_errc::failed, storage, written.error().detail);
            if (part->is_last) break;
            part = shared_.continue_backup(part->number, no_limit, asio::use_future).get();
            if (!part.has_value()) return unexpected(part.error());
        }
        if (job_->is_decided.exchange(true)) return unexpected(error{.code = call_errc::cancelled});
        // The sync of the directory can fail when the file has its name already.
        if (const auto saved = file.commit(); !saved.has_value())
            return indeterminate(call_errc::failed, storage, saved.error().detail);
        return part->index;
    }

    asio_handle<P> shared_;
    std::string path_;
    std::shared_ptr<job> job_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
