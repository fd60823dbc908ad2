// SPDX-License-Identifier: BSL-1.0
#pragma once

// Servers of others as child processes: etcd, ZooKeeper. They listen on free ports of this machine, keep their files in a folder that
// goes with them, and end with the test.

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

namespace coterie::test {

/// Whether a program is in one of the folders of PATH.
inline bool is_installed(const std::string& program) {
    const char* const path = std::getenv("PATH");
    std::istringstream folders(path == nullptr ? "" : path);
    for (std::string folder; std::getline(folders, folder, ':');)
        if (::access((folder + '/' + program).c_str(), X_OK) == 0) return true;
    return false;
}

/// A program that runs until this ends, or until the thread ends that has started it.
class child_process {
public:
    /// The first word is the program, which PATH has. What it prints goes to the end of a file.
    explicit child_process(const std::vector<std::string>& command,
                           const std::string& output = "/dev/null") {
        std::vector<char*> words;
        for (const std::string& word : command) words.push_back(const_cast<char*>(word.c_str()));
        words.push_back(nullptr);
        id_ = ::fork();
        REQUIRE(id_ >= 0);
        if (id_ == 0) run(words.data(), output.c_str());
    }
    child_process(child_process&& other) noexcept : id_(std::exchange(other.id_, 0)) {}
    child_process& operator=(child_process&& other) noexcept {
        std::swap(id_, other.id_);
        return *this;
    }
    ~child_process() { kill(); }

    /// Ends it at once, as a crash would, and waits until it is gone.
    void kill() {
        if (id_ == 0) return;
        ::kill(id_, SIGKILL);
        ::waitpid(id_, nullptr, 0);
        id_ = 0;
    }
    /// Lets it do nothing until `resume`.
    void stop() const {
        if (id_ == 0) return;
        ::kill(id_, SIGSTOP);
        ::waitpid(id_, nullptr, WUNTRACED);
    }
    void resume() const {
        if (id_ != 0) ::kill(id_, SIGCONT);
    }
    /// Returns when it has ended by itself.
    void wait() {
        if (id_ != 0) ::waitpid(std::exchange(id_, 0), nullptr, 0);
    }
    [[nodiscard]] pid_t id() const noexcept { return id_; }
    /// Whether it has not ended.
    [[nodiscard]] bool is_running() {
        if (id_ != 0 && ::waitpid(id_, nullptr, WNOHANG) == id_) id_ = 0;
        return id_ != 0;
    }

private:
    /// In the new process, where only system calls are allowed.
    [[noreturn]] static void run(char** words, const char* output) {
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        const int file = ::open(output, O_WRONLY | O_CREAT | O_APPEND, 0600);
        ::dup2(::open("/dev/null", O_RDONLY), 0);
        ::dup2(file, 1);
        ::dup2(file, 2);
        for (int other = 3; other < 1024; ++other) ::close(other);
        ::execvp(words[0], words);
        ::_exit(127);
    }

    pid_t id_ = 0;
};

/// All of a file, to show what a server has printed.
inline std::string text_of(const std::filesystem::path& file) {
    std::ifstream in(file);
    return {std::istreambuf_iterator<char>(in), {}};
}

}  // namespace coterie::test
