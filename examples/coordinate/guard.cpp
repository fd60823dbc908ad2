// SPDX-License-Identifier: BSL-1.0
#include "coordinate/guard.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <poll.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/prctl.h>
#endif

#include <fmt/core.h>

#include "common/text_input.hpp"

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/core/clock.hpp>

namespace coordinate {

namespace {

using namespace std::chrono_literals;
using coterie::steady_time;
using coterie::adapt::boottime_clock;

/// What the two processes tell each other.
struct message {
    enum class kind : std::uint8_t {
        start,   // number, until
        extend,  // until
        stop,
        pass_on,  // number: a signal
        started,  // number: the process group of the command
        ended,    // number: the status; until: not 0 if the guard has stopped it
    };
    kind what{};
    std::int64_t number = 0;
    std::int64_t until = 0;
};

bool send(int line, const message& m) {
    return ::send(line, &m, sizeof m, MSG_NOSIGNAL) == ssize_t{sizeof m};
}

/// Waits for a message. Returns: nothing where the other process is gone.
std::optional<message> receive(int line) {
    message m;
    ssize_t got = 0;
    do {
        got = ::recv(line, &m, sizeof m, MSG_WAITALL);
    } while (got < 0 && errno == EINTR);
    return got == ssize_t{sizeof m} ? std::optional(m) : std::nullopt;
}

/// What the process of the guard does.
class keeper {
public:
    keeper(const guarded_command& command, int line)
        : command_(command), line_(line), own_group_(::getpgrp()) {
        // Signals of the terminal are for the command and for the other process.
        sigset_t all;
        ::sigfillset(&all);
        ::sigprocmask(SIG_SETMASK, &all, nullptr);
        struct sigaction wake = {};
        wake.sa_handler = [](int) {};
        ::sigaction(SIGCHLD, &wake, nullptr);
        terminal_ = ::open("/dev/tty", O_RDWR | O_CLOEXEC);
#ifdef __linux__
        ::prctl(PR_SET_NAME, "coordinate/cmd");
        ::prctl(PR_SET_CHILD_SUBREAPER,
                1);  // what the command leaves behind becomes a child of this process
#endif
    }

    [[noreturn]] void run() {
        for (;;) {
            if (wait()) take(receive(line_));
            reap();
            if (process_ != 0) advance(boottime_clock::now());
            if (process_ == 0 && is_alone_) ::_exit(0);
        }
    }

private:
    /// Returns: whether there is a message, or the other process is gone.
    bool wait() const {
        // This time stands still while the machine sleeps.
        std::chrono::nanoseconds time = 1s;
        if (process_ == 0)
            time = 1h;
        else if (is_ending_)
            time = 10ms;
        else if (const steady_time now = boottime_clock::now(); until_ < now + time)
            time = std::max(until_, now) - now;
        const timespec limit{.tv_sec = time / 1s, .tv_nsec = (time % 1s).count()};
        fd_set lines;
        FD_ZERO(&lines);
        if (!is_alone_) FD_SET(line_, &lines);
        sigset_t but_children;
        ::sigfillset(&but_children);
        ::sigdelset(&but_children, SIGCHLD);
        return ::pselect(line_ + 1, &lines, nullptr, nullptr, &limit, &but_children) > 0;
    }

    void take(const std::optional<message>& m) {
        if (!m.has_value()) {
            is_alone_ = true;
            return stop();
        }
        switch (m->what) {
            case message::kind::start: return start(*m);
            case message::kind::extend:
                if (!is_ending_) until_ = steady_time(std::chrono::nanoseconds(m->until));
                return;
            case message::kind::stop: return stop();
            case message::kind::pass_on: return pass_on(static_cast<int>(m->number));
            default: return;
        }
    }

    void stop() { until_ = std::min(until_, boottime_clock::now()); }

    void pass_on(int signal) {
        if (process_ == 0) return;
        // The shell may have put the job into the foreground.
        if (signal == SIGCONT && has_terminal()) {
            ::tcsetpgrp(terminal_, process_);
            has_lent_terminal_ = true;
        }
        ::kill(-process_, signal);
    }

    [[nodiscard]] bool has_terminal() const {
        return terminal_ >= 0 && ::tcgetpgrp(terminal_) == own_group_;
    }

    void start(const message& m) {
        until_ = steady_time(std::chrono::nanoseconds(m.until));
        is_ending_ = has_ended_ = was_stopped_ = wants_terminal_ = false;
        status_ = 0;
        told_.clear();
        has_lent_terminal_ = has_terminal();
        const pid_t guard = ::getpid();
        process_ = ::fork();
        if (process_ == 0) become_command(guard, m.number);
        if (process_ < 0) {
            fmt::print(stderr, "coordinate: no process for the command: {}\n",
                       std::strerror(errno));
            process_ = 0;
            send(line_, {.what = message::kind::started});
            send(line_, {.what = message::kind::ended, .number = 126});
            return;
        }
        ::setpgid(process_, process_);  // both do it, since either may be first
        send(line_, {.what = message::kind::started, .number = process_});
    }

    [[noreturn]] void become_command(pid_t guard, std::int64_t number) const {
        ::setpgid(0, 0);
        if (has_lent_terminal_) ::tcsetpgrp(terminal_, ::getpid());
#ifdef __linux__
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
#endif
        if (::getppid() != guard) ::_exit(126);
        for (const auto& [name, value] : command_.variables)
            ::setenv(name.c_str(), value.c_str(), 1);
        ::setenv(command_.number_variable.c_str(), std::to_string(number).c_str(), 1);
        std::vector<char*> words;
        for (const std::string& word : command_.words)
            words.push_back(const_cast<char*>(word.c_str()));
        words.push_back(nullptr);
        sigset_t none;
        ::sigemptyset(&none);
        ::sigprocmask(SIG_SETMASK, &none, nullptr);
        ::execvp(words.front(), words.data());
        const int why = errno;
        fmt::print(stderr, "coordinate: {}: {}\n", examples::for_terminal(command_.words.front()),
                   std::strerror(why));
        ::_exit(why == ENOENT ? 127 : 126);
    }

    void reap() {
        int status = 0;
        pid_t child = 0;
        while ((child = ::waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
            if (WIFSTOPPED(status)) {
                // The shell would not know that its job stands still, and the lock would be lost.
                if (child == process_ && WSTOPSIG(status) == SIGTSTP) ::kill(-process_, SIGCONT);
                // It has asked for the terminal in the background. The shell says to nobody here when that is over.
                if (child == process_ && WSTOPSIG(status) == SIGTTIN) wants_terminal_ = true;
            } else if (child == process_) {
                has_ended_ = true;
                status_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
            }
        }
        has_children_ = child == 0;
    }

    /// Ends the command when its time is over, and what it has left when it has ended by itself.
    void advance(steady_time now) {
        if (wants_terminal_ && has_terminal()) {
            wants_terminal_ = false;
            pass_on(SIGCONT);
        }
        if (!was_stopped_ && now >= until_) {
            was_stopped_ = !has_ended_;
            begin_to_end(until_);
        }
        if (has_ended_) begin_to_end(now);
        if (!is_ending_) return;
        const bool is_group_gone = ::kill(-process_, 0) != 0 && errno == ESRCH;
        const bool is_over = has_ended_ && is_group_gone && (!was_stopped_ || !has_children_);
        // What the kernel does not let go, and what has become another user's, cannot be ended.
        if (is_over || now >= kill_at_ + 5s) return finish();
        const int signal = now < kill_at_ ? SIGTERM : SIGKILL;
        if (signal == SIGKILL) ::kill(-process_, SIGKILL);
        if (was_stopped_)
            for (const pid_t child : children())
                if (told_.insert(child).second || signal == SIGKILL) ::kill(child, signal);
    }
    void begin_to_end(steady_time from) {
        if (std::exchange(is_ending_, true)) return;
        kill_at_ = coterie::saturating_add(from, command_.grace);
        told_.insert(process_);
        ::kill(-process_, SIGTERM);
        ::kill(-process_, SIGCONT);
    }
    void finish() {
        if (has_lent_terminal_) ::tcsetpgrp(terminal_, own_group_);
        process_ = 0;
        send(line_, {.what = message::kind::ended, .number = status_, .until = was_stopped_});
    }

    /// The processes whose parent is this one: the command, and what others have left.
    static std::vector<pid_t> children() {
        std::ifstream list(fmt::format("/proc/self/task/{}/children", ::getpid()));
        std::vector<pid_t> all;
        for (pid_t child = 0; list >> child;) all.push_back(child);
        return all;
    }

    const guarded_command& command_;
    int line_;
    pid_t own_group_;
    int terminal_ = -1;
    pid_t process_ = 0;  // the command, and its group; 0: none
    steady_time until_ = steady_time::max();
    steady_time kill_at_;
    int status_ = 0;
    bool has_ended_ = false;    // the command, by itself or not
    bool was_stopped_ = false;  // since its time was over
    bool is_ending_ = false;    // SIGTERM was sent
    bool has_children_ = false;
    bool has_lent_terminal_ = false;
    bool wants_terminal_ = false;
    bool is_alone_ = false;  // the other process is gone
    std::set<pid_t> told_;   // who has got SIGTERM
};

}  // namespace

guard::guard(const guarded_command& command) {
    int ends[2] = {};
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        throw std::system_error(errno, std::generic_category(), "no line to the guard");
    std::fflush(nullptr);
    process_ = ::fork();
    if (process_ == 0) {
        ::close(ends[0]);
        keeper(command, ends[1]).run();
    }
    ::close(ends[1]);
    line_ = ends[0];
    if (process_ < 0) throw std::system_error(errno, std::generic_category(), "no guard");
}

guard::~guard() {
    ::close(line_);
    while (::waitpid(process_, nullptr, 0) < 0 && errno == EINTR) {
    }
}

void guard::start(std::uint64_t number, steady_time until) {
    send(line_, {.what = message::kind::start,
                 .number = static_cast<std::int64_t>(number),
                 .until = until.time_since_epoch().count()});
    if (const auto answer = receive(line_)) group_ = static_cast<pid_t>(answer->number);
}

void guard::extend(steady_time until) const {
    send(line_, {.what = message::kind::extend, .until = until.time_since_epoch().count()});
}

void guard::stop() const { send(line_, {.what = message::kind::stop}); }

void guard::pass_on(int signal) const {
    send(line_, {.what = message::kind::pass_on, .number = signal});
}

std::optional<command_end> guard::wait(std::chrono::milliseconds longest) {
    pollfd line{.fd = line_, .events = POLLIN, .revents = 0};
    if (::poll(&line, 1, static_cast<int>(longest.count())) <= 0) return std::nullopt;
    if (const auto m = receive(line_))
        return command_end{static_cast<int>(m->number), m->until != 0};
    // Somebody has killed the guard.
    if (group_ > 0) ::kill(-group_, SIGKILL);
    return command_end{128 + SIGKILL, true};
}

}  // namespace coordinate
