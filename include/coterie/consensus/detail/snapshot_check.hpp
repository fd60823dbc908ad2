// SPDX-License-Identifier: BSL-1.0
#pragma once

// Decodes a large snapshot on a thread of its own, before the snapshot replaces any entry. For `replicated`.
//
// Building and destroying a second state takes several times as long as its encoding, and a codec cannot be interrupted.
// A state that is cheap to copy is also encoded there. The result is taken at a time that follows from the size alone, so
// that a simulation stays deterministic. In real time it is taken later if the thread is still running.

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/detail/try_catch.hpp>

// <thread> would add 5,000 lines to each user of Raft. These C libraries have threads without a flag for the linker.
// NOLINTNEXTLINE(misc-include-cleaner): each header of the C library has these
#if defined(__APPLE__) || (defined(__GLIBC__) && __GLIBC__ * 1000 + __GLIBC_MINOR__ >= 2034) || \
    (defined(__linux__) && !defined(__GLIBC__))
#define COTERIE_DETAIL_HAS_PTHREADS 1
#include <pthread.h>
#else
#define COTERIE_DETAIL_HAS_PTHREADS 0
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// At most one check in flight. A copy has none.
class snapshot_check {
public:
    using decoder = bool (*)(std::span<const std::byte> state);
    /// Appends the rest of a state.
    using encoder = callback<void(std::vector<std::byte>& state)>;
    /// A smaller state is decoded in a few milliseconds.
    static constexpr std::size_t least_bytes = std::size_t{1} << 20;

    snapshot_check() = default;
    snapshot_check(const snapshot_check& /*other*/) noexcept {}
    snapshot_check(snapshot_check&& other) noexcept : job_(std::exchange(other.job_, {})) {}
    snapshot_check& operator=(snapshot_check other) noexcept {
        std::swap(job_, other.job_);
        return *this;
    }
    ~snapshot_check() {
        if (is_in_flight()) wait(*job_);
    }

    [[nodiscard]] bool is_in_flight() const noexcept { return job_.has_value(); }
    /// Returns when to call `finish`.
    [[nodiscard]] steady_time due_at() const noexcept {
        return is_in_flight() ? job_->due_at : steady_time::max();
    }

    /// Takes the state after the last applied entry. With `encode_rest` it is only the beginning, of about `size` bytes in
    /// all. Where no thread can be started, it does the work at once. Requires: no check is in flight.
    template <class Raft>
    void begin(const Raft& raft, std::vector<std::byte> state, std::size_t size,
               encoder encode_rest, decoder decodes, steady_time now) {
        job_ = coterie::detail::boxed<job>(std::in_place);
        job& j = *job_;
        const auto delay_per_byte = time_per_byte + turn_per_byte * turn_of(raft);
        j.due_at = saturating_add(now, delay_per_byte * static_cast<std::int64_t>(size));
        j.snapshot = raft.snapshot_of_applied(std::move(state));
        j.encode_rest = std::move(encode_rest);
        j.decodes = decodes;
        if (!start_thread(j)) run(&j);
    }
    /// Gives up the wait for this node's turn. Requires: a check is in flight.
    void hurry(steady_time now) noexcept { job_->due_at = now; }
    /// Moves `due_at` ahead if `finish` would have to wait.
    void postpone_if_running(steady_time now) noexcept {
        if (is_in_flight() && !job_->is_done)
            job_->due_at = saturating_add(now, std::chrono::milliseconds(10));
    }
    /// Waits for the check in flight, if any, and compacts the log. Returns: false if the state was not decoded.
    template <class Raft>
    [[nodiscard]] bool finish(Raft& raft, steady_time now, typename Raft::output& out) {
        if (!is_in_flight()) return true;
        coterie::detail::boxed<job> taken = std::exchange(job_, {});
        job& j = *taken;
        wait(j);
        // A leader's snapshot may have overtaken it.
        if (j.is_decoded && j.snapshot.index >= raft.log().first())
            raft.compact(std::move(j.snapshot), false, now, out);
        return j.is_decoded;
    }

private:
    // A std::map of short strings takes up to a third of this time.
    static constexpr std::chrono::nanoseconds time_per_byte{50};
    static constexpr std::chrono::nanoseconds turn_per_byte{15};

    /// All nodes take a snapshot at the same entry. They write it in three turns, so that a majority has a free disk.
    template <class Raft>
    static std::int64_t turn_of(const Raft& raft) {
        std::int64_t before = 0;
        for (const auto& voter : raft.members().voters)
            before += voter < raft.identity_.name ? 1 : 0;
        return before % 3;
    }

    struct job {
        raft_snapshot snapshot;
        encoder encode_rest;
        decoder decodes = nullptr;
        steady_time due_at;
        bool is_decoded = false;
        std::atomic<bool> is_done = false;
#if COTERIE_DETAIL_HAS_PTHREADS
        // NOLINTNEXTLINE(misc-include-cleaner): <pthread.h> has it
        std::optional<pthread_t> thread;
#endif
    };

    static void* run(void* address) noexcept {
        job& j = *static_cast<job*>(address);
        const auto work = [&] {
            // The copy of the state ends with its encoder, so that later commands need not copy what they change.
            if (encoder encode_rest = std::move(j.encode_rest)) encode_rest(j.snapshot.state);
            j.is_decoded = j.decodes(j.snapshot.state);
        };
        coterie::detail::try_catch(work, [&] { j.is_decoded = false; });
        j.is_done = true;
        return nullptr;
    }

#if COTERIE_DETAIL_HAS_PTHREADS
    // NOLINTBEGIN(misc-include-cleaner): <pthread.h> has the types
    static bool start_thread(job& j) noexcept {
        // Some C libraries give a thread 128 KiB, which is too little for a recursive codec.
        constexpr std::size_t stack_bytes = std::size_t{8} << 20;
        pthread_attr_t attributes;
        if (::pthread_attr_init(&attributes) != 0) return false;
        ::pthread_attr_setstacksize(&attributes, stack_bytes);
        pthread_t thread{};
        if (::pthread_create(&thread, &attributes, run, &j) == 0) j.thread = thread;
        ::pthread_attr_destroy(&attributes);
        return j.thread.has_value();
    }
    // NOLINTEND(misc-include-cleaner)
    static void wait(const job& j) noexcept {
        if (j.thread) ::pthread_join(*j.thread, nullptr);
    }
#else
    static bool start_thread(job& /*j*/) noexcept { return false; }
    static void wait(const job& /*j*/) noexcept {}
#endif

    coterie::detail::boxed<job> job_;  // The thread has its address.
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
