// SPDX-License-Identifier: BSL-1.0
#pragma once

// A PostgreSQL server as a child process, on loopback and with its files in a temporary folder.

#include <signal.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <optional>
#include <random>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "support/catch.hpp"
#include "support/child_process.hpp"
#include "support/ports.hpp"
#include "support/temporary_folder.hpp"

namespace coterie::test {

/// Returns the folder of the server's programs, which Debian keeps out of PATH. An empty path stands for PATH.
inline std::optional<std::filesystem::path> find_postgres() {
    std::error_code ignored;
    for (const auto& version : std::filesystem::directory_iterator("/usr/lib/postgresql", ignored))
        if (std::filesystem::exists(version.path() / "bin/initdb")) return version.path() / "bin";
    if (is_installed("initdb")) return std::filesystem::path();
    return std::nullopt;
}

/// A new server, which accepts connections when the constructor returns.
class postgres_server {
public:
    explicit postgres_server(const std::filesystem::path& programs) : process_(start(programs)) {
        const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
        while (text_of(file("data/postmaster.pid")).find("\nready") == std::string::npos) {
            if (!process_.is_running() || std::chrono::steady_clock::now() > deadline)
                FAIL("PostgreSQL did not start:\n" << text_of(file("log")));
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
        }
    }
    postgres_server(const postgres_server&) = delete;
    postgres_server& operator=(const postgres_server&) = delete;
    ~postgres_server() {
        // After SIGKILL, the server's children and its shared memory would stay.
        if (process_.is_running()) ::kill(process_.id(), SIGQUIT);
        process_.wait();
    }

    [[nodiscard]] std::string connection_string() const {
        return "hostaddr=127.0.0.1 sslmode=disable gssencmode=disable dbname=postgres user=test "
               "port=" +
               port_ + " password=" + password_;
    }

private:
    static constexpr unsigned nobody = 65'534;

    [[nodiscard]] std::string file(const char* name) const { return folder_.path() / name; }

    [[nodiscard]] child_process start(const std::filesystem::path& programs) const {
        // Without a password, any user of this machine could run programs through the server.
        std::ofstream(file("password")) << password_ << '\n';
        if (::geteuid() == 0) {
            for (const char* name : {"password", "."})
                REQUIRE(::chown(file(name).c_str(), nobody, nobody) == 0);
        }
        run({programs / "initdb", "-D", file("data"), "--username=test", "--auth=scram-sha-256",
             "--pwfile=" + file("password"), "--no-locale", "--no-sync"})
            .wait();
        return run({programs / "postgres", "-D", file("data"), "--listen_addresses=127.0.0.1",
                    "--port=" + port_, "--unix_socket_directories=", "--fsync=off"});
    }

    [[nodiscard]] child_process run(std::vector<std::string> command) const {
        // PostgreSQL refuses to run as root. A change of user clears the signal that ends a child with the test.
        if (::geteuid() == 0) {
            const std::string user = std::to_string(nobody);
            command.insert(command.begin(), {"setpriv", "--reuid", user, "--regid", user,
                                             "--clear-groups", "--pdeathsig", "QUIT"});
        }
        return child_process(command, file("log"));
    }

    temporary_folder folder_;
    std::string port_ = std::to_string(reserve_port());
    std::string password_ = std::to_string(std::random_device()());
    child_process process_;
};

}  // namespace coterie::test
