// SPDX-License-Identifier: BSL-1.0
#pragma once

// Real servers of ZooKeeper, one or a cluster, for the tests of adapt/zookeeper.hpp.

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "support/catch.hpp"
#include "support/child_process.hpp"
#include "support/ports.hpp"
#include "support/skip.hpp"

namespace coterie::test {

/// What a test adds to the setup of each server.
struct zookeeper_setup {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::string config{};              ///< lines of zoo.cfg, which override the usual ones
    std::vector<std::string> flags{};  ///< flags of the JVM, which override the usual ones
    std::filesystem::path data{};      ///< a data directory; a single server starts from a copy
    // NOLINTEND(readability-redundant-member-init)
};

/// The configuration of servers that close each session without a login.
inline constexpr const char* zookeeper_requires_login =
    "enforce.auth.enabled=true\nenforce.auth.schemes=digest";

/// A cluster on free ports of this machine.
class zookeeper_servers {
public:
    /// Whether there are some. If not, it says so.
    static bool are_installed() {
        if (is_installed("java") && std::filesystem::exists(library)) return true;
        skip_without("ZooKeeper (libzookeeper-java, default-jre-headless)");
        return false;
    }

    explicit zookeeper_servers(std::size_t n, const zookeeper_setup& setup = {})
        : flags_(setup.flags) {
        struct ports {
            std::uint16_t client, quorum, election;
        };
        std::vector<ports> all;
        for (std::size_t i = 0; i < n; ++i)
            all.push_back({reserve_port(), reserve_port(), reserve_port()});
        for (std::size_t i = 0; i < n; ++i) {
            const std::filesystem::path home = folder(i);
            std::filesystem::create_directories(home / "data");
            if (!setup.data.empty()) copy(setup.data, home / "data");
            std::ofstream(home / "data" / "myid") << i + 1 << '\n';
            std::ofstream config(home / "zoo.cfg");
            config << "tickTime=200\ninitLimit=50\nsyncLimit=10\nminSessionTimeout=500\n"
                      "clientPortAddress=127.0.0.1\nadmin.enableServer=false\n"
                      "4lw.commands.whitelist=srvr\nmaxClientCnxns=0\npreAllocSize=1024\n"
                   << "clientPort=" << all[i].client << "\ndataDir=" << (home / "data").string()
                   << '\n';
            for (std::size_t k = 0; n > 1 && k < n; ++k)
                config << "server." << k + 1 << "=127.0.0.1:" << all[k].quorum << ':'
                       << all[k].election << '\n';
            config << setup.config << '\n';
            config.close();
            clients_.push_back(all[i].client);
            running_.push_back(start(i));
        }
        wait();
    }

    /// As zookeeper_options has them.
    [[nodiscard]] std::string names() const {
        std::string all;
        for (std::size_t i = 0; i < size(); ++i) all += (i == 0 ? "" : ",") + name(i);
        return all;
    }
    [[nodiscard]] std::string name(std::size_t i) const {
        return "127.0.0.1:" + std::to_string(clients_[i]);
    }
    [[nodiscard]] child_process& operator[](std::size_t i) { return running_[i]; }
    [[nodiscard]] std::size_t size() const noexcept { return running_.size(); }
    /// Starts a server again that was killed.
    void restart(std::size_t i) { running_[i] = start(i); }
    /// Waits until all servers answer.
    void wait() {
        for (std::size_t i = 0; i < size(); ++i) {
            const auto patience = std::chrono::steady_clock::now() + std::chrono::minutes(1);
            while (mode(i).empty()) {
                INFO(text_of(folder(i) / "log"));
                REQUIRE(std::chrono::steady_clock::now() < patience);
                std::this_thread::sleep_for(std::chrono::milliseconds(20));
            }
        }
    }
    /// The server that leads the cluster.
    [[nodiscard]] std::size_t leader() const {
        for (std::size_t i = 0; i < size(); ++i)
            if (mode(i) == "leader") return i;
        FAIL("No server leads");
        return 0;
    }
    /// Copies the data directory of a server, while it runs.
    void copy_data(std::size_t i, const std::filesystem::path& to) const {
        copy(folder(i) / "data", to);
    }
    /// Copies the data of each server.
    void back_up() const {
        for (std::size_t i = 0; i < size(); ++i) copy_data(i, folder(i) / "backup");
    }
    /// Starts all servers again from their copies. An epoch other than 0 is written as docs/coordination-servers.md says.
    void restore(int epoch = 0) {
        for (child_process& server : running_) server.kill();
        for (std::size_t i = 0; i < size(); ++i) {
            copy(folder(i) / "backup", folder(i) / "data");
            for (const char* file : {"acceptedEpoch", "currentEpoch"})
                if (epoch != 0) std::ofstream(folder(i) / "data" / "version-2" / file) << epoch;
            restart(i);
        }
        wait();
    }
    /// Runs commands of zkCli, one a line, and returns what it has printed. Each call starts a JVM.
    std::string cli(const std::string& commands) const {
        const std::filesystem::path in = folder_.path() / "commands";
        const std::filesystem::path out = folder_.path() / "printed";
        std::ofstream(in) << commands << "\nquit\n";
        std::filesystem::remove(out);
        std::vector<std::string> words = java({"-Dfile.encoding=UTF-8"}, "ZooKeeperMain");
        words.insert(words.begin(), {"sh", "-c", R"(exec "$@" < "$0")", in.string()});
        words.insert(words.end(), {"-server", names()});
        child_process(words, out.string()).wait();
        return text_of(out);
    }

private:
    static constexpr const char* library = "/usr/share/java/zookeeper.jar";

    [[nodiscard]] std::filesystem::path folder(std::size_t i) const {
        return folder_.path() / std::to_string(i);
    }
    static void copy(const std::filesystem::path& from, const std::filesystem::path& to) {
        std::filesystem::remove_all(to);
        std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
    }
    [[nodiscard]] static std::vector<std::string> java(const std::vector<std::string>& flags,
                                                       const std::string& main) {
        // One compiler thread and one collector: it starts in half the time, and others need the processor.
        std::vector<std::string> words(
            {"java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
             "-Dzookeeper.fsync.warningthresholdms=10000", "-Dzookeeper.forceSync=no",
             "-Dznode.container.checkIntervalMs=200", "-cp", library});
        words.insert(words.end(), flags.begin(), flags.end());
        words.push_back("org.apache.zookeeper." + main);
        return words;
    }
    [[nodiscard]] child_process start(std::size_t i) const {
        std::vector<std::string> words = java(flags_, "server.quorum.QuorumPeerMain");
        words.push_back((folder(i) / "zoo.cfg").string());
        return child_process(words, (folder(i) / "log").string());
    }
    /// "standalone", "leader" or "follower"; nothing where it does not serve.
    [[nodiscard]] std::string mode(std::size_t i) const {
        const int s = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        sockaddr_in at{};
        at.sin_family = AF_INET;
        at.sin_port = htons(clients_[i]);
        at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        // A server that has just begun to listen may never answer.
        const timeval patience{.tv_sec = 0, .tv_usec = 500'000};
        ::setsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
        std::string answer;
        if (::connect(s, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0 &&
            ::send(s, "srvr", 4, MSG_NOSIGNAL) == 4) {
            char bytes[4096];
            for (ssize_t n = 0; (n = ::recv(s, bytes, sizeof bytes, 0)) > 0;)
                answer.append(bytes, static_cast<std::size_t>(n));
        }
        ::close(s);
        const std::size_t from = answer.find("Mode: ");
        if (from == answer.npos) return {};
        return answer.substr(from + 6, answer.find('\n', from) - from - 6);
    }

    std::vector<std::string> flags_;
    temporary_folder folder_;
    std::vector<std::uint16_t> clients_;
    std::vector<child_process> running_;  // end before their folder
};

}  // namespace coterie::test
