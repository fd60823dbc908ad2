// SPDX-License-Identifier: BSL-1.0
#pragma once

// Names the seed of a run that never returns, because it hangs or crashes the process.

#include <array>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#ifndef _WIN32
#include <signal.h>
#include <unistd.h>
#endif

#include <coterie/core/detail/platform.hpp>

#ifdef __ELF__
// NOLINTNEXTLINE(bugprone-reserved-identifier): it is the sanitizers' function, and null without them
extern "C" [[gnu::weak]] void __sanitizer_set_death_callback(void (*callback)());
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail {

inline std::string replay_advice(std::uint64_t seed) {
    return "to see it again, set COTERIE_SEED=" + std::to_string(seed) + '\n';
}

/// Aborts the process if it lives for longer than `timeout`.
class hang_watch {
public:
    hang_watch(std::uint64_t seed, std::chrono::nanoseconds timeout)
        : thread_([this, seed, timeout] { watch(seed, timeout); }) {}
    ~hang_watch() {
        {
            const std::scoped_lock lock(mutex_);
            is_done_ = true;
        }
        done_.notify_one();
        thread_.join();
    }

private:
    void watch(std::uint64_t seed, std::chrono::nanoseconds timeout) {
        std::unique_lock lock(mutex_);
        const auto tell = [seed](const char* what) {
            std::fputs(("seed " + std::to_string(seed) + what + replay_advice(seed)).c_str(),
                       stderr);
        };
        for (int tenth = 0; tenth < 10; ++tenth) {
            if (done_.wait_for(lock, timeout / 10, [this] { return is_done_; })) return;
            // The user, CI or a lack of memory may kill the process before the timeout.
            if (tenth == 0) tell(" is slow, or hangs\n");
        }
        // A second abort would end the process before the test framework has reported the first.
        static std::mutex aborting;
        const std::scoped_lock only_one(aborting);
        tell(" hangs: its run has exceeded test_options::timeout\n");
        std::abort();
    }

    std::mutex mutex_;
    std::condition_variable done_;
    bool is_done_ = false;
    std::thread thread_;
};

#ifdef _WIN32
struct crash_watch {
    crash_watch(std::uint64_t /*seed*/, const char* /*remark*/) {}
};
#else
/// While it lives, a fatal signal of this thread prints the seed. The handler of the test framework runs afterwards.
class COTERIE_DETAIL_PROCESS_WIDE crash_watch {
public:
    crash_watch(std::uint64_t seed, const char* remark)
        : text_("seed " + std::to_string(seed) + " crashes" + remark + '\n' + replay_advice(seed)) {
        current_ = this;
        // After a stack overflow, the handler needs a stack of its own.
        stack_t own{};  // NOLINT(misc-include-cleaner): <signal.h> has it
        own.ss_sp = stack_.data();
        own.ss_size = stack_.size();
        ::sigaltstack(&own, &outer_stack_);
        // macOS checks the size even when the destructor only disables the stack.
        if (outer_stack_.ss_flags == SS_DISABLE) outer_stack_.ss_size = own.ss_size;

        const std::scoped_lock lock(mutex_);
        if (watches_++ > 0) return;
        struct sigaction action{};
        action.sa_sigaction = on_signal;
        action.sa_flags = SA_ONSTACK | SA_SIGINFO;
        for (std::size_t i = 0; i < fatal.size(); ++i) ::sigaction(fatal[i], &action, &outer_[i]);
#ifdef __ELF__
        // A sanitizer ends the process without a signal.
        if (__sanitizer_set_death_callback != nullptr) __sanitizer_set_death_callback(tell);
#endif
    }
    crash_watch(const crash_watch&) = delete;
    crash_watch& operator=(const crash_watch&) = delete;
    ~crash_watch() {
        current_ = nullptr;
        ::sigaltstack(&outer_stack_, nullptr);
        const std::scoped_lock lock(mutex_);
        if (--watches_ == 0) restore_handlers();
    }

private:
    static void tell() {
        const crash_watch* const watch = std::exchange(current_, nullptr);
        if (watch == nullptr) return;
        [[maybe_unused]] const auto written =
            ::write(STDERR_FILENO, watch->text_.data(), watch->text_.size());
    }
    static void restore_handlers() {
        for (std::size_t i = 0; i < fatal.size(); ++i) ::sigaction(fatal[i], &outer_[i], nullptr);
    }
    // NOLINTNEXTLINE(misc-include-cleaner): <signal.h> has siginfo_t
    static void on_signal(int number, siginfo_t* info, void* /*context*/) {
        tell();
        restore_handlers();
        // An access to unmapped memory repeats by itself, so the next handler also gets its address.
        if (number != SIGSEGV || info->si_code != SEGV_MAPERR) ::raise(number);
    }

    static constexpr std::array fatal{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};
    static inline std::mutex mutex_;
    static inline int watches_ = 0;
    static inline struct sigaction outer_[fatal.size()];
    static inline constinit thread_local const crash_watch* current_ = nullptr;

    std::string text_;
    std::vector<char> stack_ = std::vector<char>(std::size_t{128} << 10);
    stack_t outer_stack_{};
};
#endif

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail
