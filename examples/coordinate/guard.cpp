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
#include <ctime>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <poll.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/prctl.h>
#endif

#include <fmt/format.h>

#include "common/text_input.hpp"
#include "coordinate/process_tree.hpp"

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

/// Sends a message to the guard, which somebody may have stopped.
void send_to_guard(pid_t guard, int line, const message& m) {
    if (send(line, m)) ::kill(guard, SIGCONT);
}

/// How long to wait for processes that were sent SIGKILL. What the kernel does not let go, and what has become another
/// user's, cannot be ended.
constexpr auto kill_patience = 5s;

bool is_group_gone(pid_t group) { return ::kill(-group, 0) != 0 && errno == ESRCH; }

/// Gives the terminal to the job if a command that is gone has it. A shell that has taken the terminal keeps it.
void reclaim_terminal(pid_t job) {
    const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC);
    if (terminal < 0) return;
    sigset_t output;
    sigset_t before;
    ::sigemptyset(&output);
    ::sigaddset(&output, SIGTTOU);
    ::pthread_sigmask(SIG_BLOCK, &output, &before);
    if (const pid_t owner = ::tcgetpgrp(terminal); owner > 0 && is_group_gone(owner))
        ::tcsetpgrp(terminal, job);
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    ::close(terminal);
}

bool is_in_pipeline() {
    return std::ranges::any_of(std::vector{STDIN_FILENO, STDOUT_FILENO}, [](int file) {
        struct stat about = {};
        return ::fstat(file, &about) == 0 && S_ISFIFO(about.st_mode);
    });
}

timespec timespec_of(std::chrono::nanoseconds time) {
    return {.tv_sec = time / 1s, .tv_nsec = (time % 1s).count()};
}

/// What the process of the guard does.
class keeper {
public:
    keeper(const guarded_command& command, int line)
        : command_(command), line_(line), job_(::getpgrp()) {
        // Signals of the terminal are for the command and for the other process.
        sigset_t all;
        ::sigfillset(&all);
        ::sigprocmask(SIG_SETMASK, &all, nullptr);
        ::setpgid(0, 0);  // SIGKILL and SIGSTOP for the job cannot be blocked.
        struct sigaction wake = {};
        wake.sa_handler = [](int) {};
        for (const int signal : {SIGCHLD, SIGCONT}) ::sigaction(signal, &wake, nullptr);
        terminal_ = ::open("/dev/tty", O_RDWR | O_CLOEXEC);
        adopt_orphans();
#ifdef __linux__
        ::prctl(PR_SET_NAME, "coordinate/cmd");
        ::prctl(PR_SET_PDEATHSIG, SIGCONT);
        sigevent alarm = {};
        alarm.sigev_notify = SIGEV_SIGNAL;
        alarm.sigev_signo = SIGCONT;
        has_alarm_ = ::timer_create(CLOCK_BOOTTIME, &alarm, &alarm_) == 0;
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
        std::chrono::nanoseconds time = 1s;
        if (process_ == 0)
            time = 1h;
        else if (is_ending_)
            time = 10ms;
        else if (const steady_time now = boottime_clock::now(); until_ < now + time)
            time = std::max(until_, now) - now;
        const timespec limit = timespec_of(time);
#ifdef __linux__
        // Unlike the limit, the alarm continues a guard that was stopped, and it counts while the machine sleeps.
        const itimerspec alarm{.it_interval = timespec_of(100ms),
                               .it_value = timespec_of(time + 1ms)};
        if (has_alarm_) ::timer_settime(alarm_, 0, &alarm, nullptr);
#endif
        fd_set lines;
        FD_ZERO(&lines);
        if (!is_alone_) FD_SET(line_, &lines);
        sigset_t blocked;
        ::sigfillset(&blocked);
        for (const int signal : {SIGCHLD, SIGCONT}) ::sigdelset(&blocked, signal);
        return ::pselect(line_ + 1, &lines, nullptr, nullptr, &limit, &blocked) > 0;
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
        if (signal == SIGCONT && lends_terminal_ && has_terminal())
            ::tcsetpgrp(terminal_, process_);
        ::kill(-process_, signal);
    }

    [[nodiscard]] bool has_terminal() const {
        return terminal_ >= 0 && ::tcgetpgrp(terminal_) == job_;
    }

    void start(const message& m) {
        until_ = steady_time(std::chrono::nanoseconds(m.until));
        is_ending_ = has_ended_ = was_stopped_ = wants_terminal_ = false;
        status_ = 0;
        if (boottime_clock::now() >= until_) return refuse(0, true);
        // Another program of a pipeline, such as a pager, may need the terminal. There the command has to ask for it.
        lends_terminal_ = !is_in_pipeline();
        const bool takes_terminal = lends_terminal_ && has_terminal();
        const pid_t guard = ::getpid();
        process_ = ::pipe2(tripwire_, O_CLOEXEC) == 0 ? ::fork() : -1;
        if (process_ == 0) become_command(guard, m.number, takes_terminal);
        if (process_ < 0) {
            fmt::print(stderr, "coordinate: no process for the command: {}\n",
                       std::strerror(errno));
            return refuse(126, false);
        }
        ::setpgid(process_, process_);  // both do it, since either may be first
        send(line_, {.what = message::kind::started, .number = process_});
    }

    /// Reports the end of a command that has not started.
    void refuse(int status, bool was_stopped) {
        process_ = 0;
        send(line_, {.what = message::kind::started});
        send(line_, {.what = message::kind::ended, .number = status, .until = was_stopped});
    }

    [[noreturn]] void become_command(pid_t guard, std::int64_t number, bool takes_terminal) const {
        ::setpgid(0, 0);
        if (takes_terminal) ::tcsetpgrp(terminal_, ::getpid());
#ifdef __linux__
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        // After exec only the guard has this pipe. If the guard dies, the kernel closes one end and signals the owner of
        // the other. So the whole group dies, even if the holder was killed at the same moment.
        for (const int end : tripwire_) {
            ::fcntl(end, F_SETOWN, -::getpid());
            ::fcntl(end, F_SETSIG, SIGKILL);
            ::fcntl(end, F_SETFL, O_ASYNC);
        }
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
                if (child == process_ &&
                    (WSTOPSIG(status) == SIGTTIN || WSTOPSIG(status) == SIGTTOU))
                    wants_terminal_ = lends_terminal_ = true;
            } else if (child == process_) {
                has_ended_ = true;
                status_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
            }
        }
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
        const std::vector<pid_t> left = processes_to_end();
        if (has_ended_ && is_group_gone(process_) && left.empty()) return finish();
        if (now < kill_at_) return;
        ::kill(-process_, SIGKILL);
        for (const pid_t process : left) ::kill(process, SIGKILL);
        if (!killed_at_.has_value()) killed_at_ = now;
        if (now >= *killed_at_ + kill_patience) finish();
    }
    void begin_to_end(steady_time from) {
        if (std::exchange(is_ending_, true)) return;
        kill_at_ = coterie::saturating_add(from, command_.grace);
        killed_at_.reset();
        // The list comes first, so that what the command starts to clean up gets no SIGTERM.
        std::vector<pid_t> targets = processes_to_end();
        std::erase_if(targets, [this](pid_t process) { return ::getpgid(process) == process_; });
        targets.push_back(-process_);
        for (const pid_t target : targets)
            for (const int signal : {SIGTERM, SIGCONT}) ::kill(target, signal);
    }
    void finish() {
        for (const int end : tripwire_) ::close(end);
        if (lends_terminal_) reclaim_terminal(job_);
        process_ = 0;
        send(line_, {.what = message::kind::ended, .number = status_, .until = was_stopped_});
    }

    /// Only a command that has ended by itself may leave daemons behind.
    [[nodiscard]] std::vector<pid_t> processes_to_end() const {
        const bool spares_daemons = !was_stopped_ && status_ <= 128;
        return descendants(
            [&](pid_t process) { return spares_daemons && ::getsid(process) != ::getsid(0); });
    }

    const guarded_command& command_;
    int line_;
    pid_t job_;  // the process group of the other process
    int terminal_ = -1;
    int tripwire_[2] = {-1, -1};
#ifdef __linux__
    timer_t alarm_{};
    bool has_alarm_ = false;
#endif
    pid_t process_ = 0;  // the command, and its group; 0: none
    steady_time until_ = steady_time::max();
    steady_time kill_at_;
    std::optional<steady_time> killed_at_;
    int status_ = 0;
    bool has_ended_ = false;       // the command, by itself or not
    bool was_stopped_ = false;     // since its time was over
    bool is_ending_ = false;       // SIGTERM was sent
    bool lends_terminal_ = false;  // whenever the job has it
    bool wants_terminal_ = false;
    bool is_alone_ = false;  // the other process is gone
};

}  // namespace

guard::guard(const guarded_command& command)
    : inherited_(descendants([](pid_t) { return false; })) {
    adopt_orphans();
    int ends[2] = {};
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        throw std::system_error(errno, std::generic_category(),
                                "no connection to the guard process");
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
    ::kill(process_, SIGCONT);
    while (::waitpid(process_, nullptr, 0) < 0 && errno == EINTR) {
    }
}

void guard::start(std::uint64_t number, steady_time until) {
    send_to_guard(process_, line_,
                  {.what = message::kind::start,
                   .number = static_cast<std::int64_t>(number),
                   .until = until.time_since_epoch().count()});
    const auto answer = receive(line_);
    group_ = answer.has_value() ? static_cast<pid_t>(answer->number) : 0;
}

void guard::extend(steady_time until) const {
    send_to_guard(process_, line_,
                  {.what = message::kind::extend, .until = until.time_since_epoch().count()});
}

void guard::stop() const { send_to_guard(process_, line_, {.what = message::kind::stop}); }

void guard::pass_on(int signal) const {
    send_to_guard(process_, line_, {.what = message::kind::pass_on, .number = signal});
}

std::optional<command_end> guard::wait(std::chrono::milliseconds longest) {
    pollfd line{.fd = line_, .events = POLLIN, .revents = 0};
    if (::poll(&line, 1, static_cast<int>(longest.count())) <= 0) return std::nullopt;
    if (const auto m = receive(line_))
        return command_end{static_cast<int>(m->number), m->until != 0};
    end_without_guard();
    return command_end{.status = 128 + SIGKILL, .was_stopped = true, .is_guard_gone = true};
}

/// Kills what the guard has left, and waits until it is gone. The lock is still held meanwhile.
void guard::end_without_guard() const {
    // The guard's children become this process's only when it has ended. It is not reaped, so that its id stays taken.
    siginfo_t end = {};
    while (::waitid(P_PID, static_cast<id_t>(process_), &end, WEXITED | WNOWAIT) < 0 &&
           errno == EINTR) {
    }
    if (group_ > 0) ::kill(-group_, SIGKILL);
    const auto is_spared = [this](pid_t process) {
        return process == process_ || std::ranges::find(inherited_, process) != inherited_.end();
    };
    for (const steady_time limit = boottime_clock::now() + kill_patience;
         boottime_clock::now() < limit;) {
        const std::vector<pid_t> left = descendants(is_spared);
        if (left.empty()) break;
        for (const pid_t process : left) {
            ::kill(process, SIGKILL);
            ::waitpid(process, nullptr, WNOHANG);
        }
        ::poll(nullptr, 0, 5);
    }
    reclaim_terminal(::getpgrp());
}

}  // namespace coordinate
