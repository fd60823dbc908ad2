// SPDX-License-Identifier: BSL-1.0
#pragma once

// A cluster of etcd for tests, on free ports of this machine.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/etcd_requests.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/adapt/httplib_transport.hpp>
#include <coterie/core/callback.hpp>

#include "support/catch.hpp"
#include "support/child_process.hpp"
#include "support/ports.hpp"
#include "support/skip.hpp"

namespace coterie::test {

/// Returns whether all programs are installed. If not, the test is skipped.
inline bool has_programs(std::initializer_list<const char*> programs) {
    for (const char* program : programs) {
        if (is_installed(program)) continue;
        skip_without(program);
        return false;
    }
    return true;
}

/// Makes a certificate that is its own authority.
inline adapt::http_security self_signed(const std::filesystem::path& stem,
                                        const std::string& subject = "IP:127.0.0.1") {
    const std::string certificate = stem.string() + ".pem";
    const std::string key = stem.string() + ".key";
    child_process({"openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                   "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", "-subj",
                   "/CN=" + stem.filename().string(), "-addext", "subjectAltName=" + subject,
                   "-keyout", key, "-out", certificate})
        .wait();
    return {.authorities = certificate, .certificate = certificate, .key = key};
}

/// Its servers can end, stand still, and come back with what is on their disks.
class etcd_servers {
public:
    /// With `security`, clients have to speak TLS.
    explicit etcd_servers(std::size_t count, adapt::http_security security = {},
                          std::vector<std::string> arguments = {})
        : security_(std::move(security)), arguments_(std::move(arguments)), servers_(count) {
        for (std::size_t i = 0; i < count; ++i) {
            server& s = servers_[i];
            s.client = (is_secure() ? "https://" : "http://") + reserve_address();
            s.peer = "http://" + reserve_address();
            members_ += (i == 0 ? "" : ",") + name(i) + '=' + s.peer;
        }
        for (std::size_t i = 0; i < count; ++i) start(i);
        for (std::size_t i = 0; i < count; ++i) wait_for(i);
    }

    [[nodiscard]] std::vector<std::string> addresses() const {
        std::vector<std::string> all;
        for (const server& s : servers_) all.push_back(s.client);
        return all;
    }
    /// Starts it with the disk that it has.
    void start(std::size_t i) {
        const server& s = servers_[i];
        std::vector<std::string> command = {"etcd",        "--name",
                                            name(i),       "--data-dir",
                                            file(name(i)), "--listen-client-urls",
                                            s.client,      "--advertise-client-urls",
                                            s.client,      "--listen-peer-urls",
                                            s.peer,        "--initial-advertise-peer-urls",
                                            s.peer,        "--initial-cluster",
                                            members_,      "--heartbeat-interval",
                                            "50",          "--election-timeout",
                                            "500",         "--logger",
                                            "zap",         "--log-level",
                                            "error"};
        if (is_secure())
            command.insert(command.end(),
                           {"--cert-file", security_.certificate, "--key-file", security_.key,
                            "--trusted-ca-file", security_.authorities, "--client-cert-auth"});
        command.insert(command.end(), arguments_.begin(), arguments_.end());
        servers_[i].process.emplace(command, output());
    }
    /// Returns when the cluster can be asked there.
    void wait_for(std::size_t i) {
        const auto patience = std::chrono::steady_clock::now() + std::chrono::seconds(30);
        const auto is_ready = [](const std::string& text) {
            return text.starts_with("{\"header\"") || adapt::etcd_wants_login(text) ||
                   text.starts_with("404");  // without a gateway
        };
        while (!is_ready(ask(i, adapt::etcd_probe_for({.key = "a"})))) {
            INFO(text_of(output()));
            REQUIRE(std::chrono::steady_clock::now() < patience);
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
        }
    }
    /// Sends a request. Returns: the answer, or nothing.
    std::string ask(std::size_t i, const adapt::etcd_call& call) const {
        std::string text;
        callback<bool(std::string_view)> take = [&text](std::string_view part) {
            text += part;
            return true;
        };
        adapt::httplib_transport(servers_[i].client, security_)
            .post({.path = call.path, .text = call.text}, take);
        return text;
    }
    /// Starts etcdctl for the first server, as root once there are users. It prints to a file.
    [[nodiscard]] child_process start_etcdctl(const std::vector<std::string>& words,
                                              const std::string& file) const {
        std::vector<std::string> command = {"etcdctl", "--endpoints", servers_[0].client};
        if (has_users_) command.insert(command.end(), {"--user", "root:secret"});
        if (is_secure())
            command.insert(command.end(), {"--cacert", security_.authorities, "--cert",
                                           security_.certificate, "--key", security_.key});
        command.insert(command.end(), words.begin(), words.end());
        return child_process(command, file);
    }
    /// Runs etcdctl, and requires that it reports no error.
    void etcdctl(const std::vector<std::string>& words) const {
        std::filesystem::remove(file("etcdctl"));
        start_etcdctl(words, file("etcdctl")).wait();
        const std::string printed = text_of(file("etcdctl"));
        INFO(words.front() << ": " << printed);
        REQUIRE_FALSE(printed.contains("Error:"));
    }
    /// Adds a user with the password "word" and rights on these prefixes, and turns authentication on.
    void add_user(const std::string& user, const std::vector<std::string>& prefixes) {
        etcdctl({"user", "add", user + ":word"});
        etcdctl({"role", "add", user});
        for (const std::string& prefix : prefixes)
            etcdctl({"role", "grant-permission", user, "--prefix", "readwrite", prefix});
        etcdctl({"user", "grant-role", user, user});
        if (has_users_) return;
        etcdctl({"user", "add", "root:secret"});
        etcdctl({"auth", "enable"});
        has_users_ = true;
    }
    /// Replaces the only server by one that is made from a snapshot.
    void restore(const std::string& snapshot) {
        process(0).kill();
        std::filesystem::remove_all(file(name(0)));
        etcdctl({"snapshot", "restore", snapshot, "--name", name(0), "--data-dir", file(name(0)),
                 "--initial-cluster", members_, "--initial-advertise-peer-urls", servers_[0].peer});
        start(0);
        wait_for(0);
    }
    /// Returns the path of a file that goes with the servers.
    [[nodiscard]] std::string file(const std::string& name) const {
        return (folder_.path() / name).string();
    }
    [[nodiscard]] child_process& process(std::size_t i) { return *servers_[i].process; }
    [[nodiscard]] std::size_t size() const noexcept { return servers_.size(); }

private:
    struct server {
        std::string client;
        std::string peer;
        std::optional<child_process> process;
    };

    static std::string name(std::size_t i) { return "etcd" + std::to_string(i); }
    [[nodiscard]] bool is_secure() const { return !security_.certificate.empty(); }
    [[nodiscard]] std::string output() const { return file("output"); }

    temporary_folder folder_;
    adapt::http_security security_;
    std::vector<std::string> arguments_;
    std::string members_;
    bool has_users_ = false;
    std::vector<server> servers_;  // end before their files
};

}  // namespace coterie::test
