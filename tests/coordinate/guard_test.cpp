// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/core/clock.hpp>

#include "coordinate/guard.hpp"
#include "support/catch.hpp"

using namespace std::chrono_literals;
using coordinate::command_end;
using coordinate::guard;
using coterie::adapt::boottime_clock;

namespace {

constexpr auto long_time = 1h;

/// A named pipe, which stays open as long as any process of a command lives.
class life_line {
public:
    life_line() {
        std::string folder = (std::filesystem::temp_directory_path() / "coterie_XXXXXX").string();
        REQUIRE(::mkdtemp(folder.data()) != nullptr);
        folder_ = folder;
        REQUIRE(::mkfifo(path().c_str(), 0600) == 0);
        end_ = ::open(path().c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        REQUIRE(end_ >= 0);
    }
    life_line(const life_line&) = delete;
    life_line& operator=(const life_line&) = delete;
    ~life_line() {
        ::close(end_);
        std::filesystem::remove_all(folder_);
    }

    [[nodiscard]] std::string path() const { return folder_ / "line"; }
    /// Waits until the command has written something.
    void hear() const {
        char c = 0;
        while (::read(end_, &c, 1) != 1) ::usleep(1000);
    }
    /// Whether no process has the other end.
    [[nodiscard]] bool is_over() const {
        char c = 0;
        ssize_t got = 0;
        while ((got = ::read(end_, &c, 1)) > 0) {
        }
        return got == 0;
    }

private:
    std::filesystem::path folder_;
    int end_ = -1;
};

/// All processes of the script have the line open, and `say` writes to it.
coordinate::guarded_command shell(const life_line& line, const std::string& script,
                                  std::chrono::nanoseconds grace) {
    return {.words = {"sh", "-c", "exec 3>$LINE; say() { echo >&3; }; " + script},
            .variables = {{"NAME", "jobs"}, {"LINE", line.path()}},
            .number_variable = "NUMBER",
            .grace = grace};
}

command_end end_of(guard& g) {
    std::optional<command_end> end;
    while (!end.has_value()) end = g.wait(long_time);
    return *end;
}

coterie::steady_time later() { return boottime_clock::now() + long_time; }

}  // namespace

TEST_CASE("A guard runs a command with its variables, and tells its status") {
    const life_line line;
    guard g(shell(line, "test $NAME = jobs && exit $NUMBER", 1s));
    for (const int number : {0, 7}) {
        g.start(static_cast<std::uint64_t>(number), later());
        const command_end end = end_of(g);
        CHECK(end.status == number);
        CHECK_FALSE(end.was_stopped);
    }
}

TEST_CASE("A command that does not exist ends as in a shell") {
    guard g({.words = {"/no/such/program"}, .variables = {}, .number_variable = "N"});
    g.start(1, later());
    CHECK(end_of(g).status == 127);
}

TEST_CASE("A guard passes signals on") {
    const life_line line;
    guard g(shell(line, "trap 'exit 5' USR1; say; while :; do sleep 0.01; done", 1s));
    g.start(1, later());
    line.hear();
    g.pass_on(SIGUSR1);
    CHECK(end_of(g).status == 5);
}

TEST_CASE("When its time is over, a command is gone with all that it has started") {
    const life_line line;
    // None of them hears SIGTERM, and one has a session of its own.
    guard g(shell(line, "trap '' TERM; sleep 1000 & setsid sleep 1000 & say; sleep 1000", 50ms));
    g.start(1, later());
    line.hear();
    SECTION("since it was told so") { g.stop(); }
    SECTION("since it has heard of no more time") { g.extend(boottime_clock::now() + 10ms); }
    const command_end end = end_of(g);
    CHECK(line.is_over());
    CHECK(end.was_stopped);
    CHECK(end.status == 128 + SIGKILL);
}

TEST_CASE("What a command leaves in its group is ended with it") {
    const life_line line;
    guard g(shell(line, "sleep 1000 & exit 3", long_time));
    g.start(1, later());
    const command_end end = end_of(g);
    CHECK(line.is_over());
    CHECK(end.status == 3);
    CHECK_FALSE(end.was_stopped);
}

TEST_CASE("A command that ends by itself may leave a daemon, but no other process group") {
    const life_line line;
    const life_line daemon;
    // The daemon lives until its pipe has no reader.
    auto command = shell(line,
                         "timeout 1000 sh -c 'echo >&3; exec sleep 1000' & "
                         "setsid sh -c 'exec >$DAEMON; while echo; do sleep 0.01; done' 3>&- & "
                         "trap 'exit 0' USR1; say; wait",
                         long_time);
    command.variables["DAEMON"] = daemon.path();
    guard g(command);
    g.start(1, later());
    line.hear();
    line.hear();
    daemon.hear();
    g.pass_on(SIGUSR1);
    CHECK(end_of(g).status == 0);
    CHECK(line.is_over());
    CHECK_FALSE(daemon.is_over());
}

TEST_CASE("A command whose time is over does not start") {
    guard g({.words = {"false"}, .variables = {}, .number_variable = "N"});
    g.start(1, boottime_clock::now());
    const command_end end = end_of(g);
    CHECK(end.was_stopped);
    CHECK(end.status == 0);
}

TEST_CASE("A command does not outlive the process that has started its guard") {
    const life_line line;
    const pid_t process = ::fork();
    if (process == 0) {
        guard g(shell(line, "say; sleep 1000", 1s));
        g.start(1, later());
        for (;;) ::pause();
    }
    line.hear();
    ::kill(process, SIGKILL);
    ::waitpid(process, nullptr, 0);
    while (!line.is_over()) ::usleep(1000);
}
