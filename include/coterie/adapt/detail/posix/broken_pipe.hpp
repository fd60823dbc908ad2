// SPDX-License-Identifier: BSL-1.0
#pragma once

// Holds back SIGPIPE, which ends a process that writes to a closed connection. For calls of libraries that write by
// themselves, such as OpenSSL.

#include <signal.h>
#include <sys/socket.h>  // IWYU pragma: keep

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Tells a socket not to raise SIGPIPE, where the system can. macOS sends it to the process, so masking one thread is
/// not enough there.
inline void never_signal_broken_pipe([[maybe_unused]] int socket) noexcept {
#ifdef SO_NOSIGPIPE
    const int on = 1;
    ::setsockopt(socket, SOL_SOCKET, SO_NOSIGPIPE, &on, sizeof on);
#endif
}

/// While it lives, SIGPIPE does nothing to this thread.
class without_broken_pipe {
public:
    without_broken_pipe() noexcept {
        // On macOS the functions for sets of signals are macros, which take no ::.
        sigemptyset(&signal_);
        sigaddset(&signal_, SIGPIPE);
        ::pthread_sigmask(SIG_BLOCK, &signal_, &before_);
    }
    without_broken_pipe(const without_broken_pipe&) = delete;
    without_broken_pipe& operator=(const without_broken_pipe&) = delete;
    ~without_broken_pipe() {
        if (!is_others_ && is_pending()) {
            // Another thread may take a signal that was sent to the process. With one of its own, this one cannot block.
            int taken = 0;
            if (::raise(SIGPIPE) == 0) ::sigwait(&signal_, &taken);
        }
        ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
    }

private:
    static bool is_pending() noexcept {
        sigset_t pending;  // NOLINT(misc-include-cleaner): <signal.h> it is
        return ::sigpending(&pending) == 0 && sigismember(&pending, SIGPIPE) == 1;
    }

    sigset_t signal_{};
    sigset_t before_{};
    bool is_others_ = is_pending();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
