// SPDX-License-Identifier: BSL-1.0
#pragma once

// The store that the command line names. Each kind has a file of its own, store_<kind>.cpp, since the libraries are large.

#include <chrono>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <coterie/adapt/http_transport.hpp>
#include <coterie/adapt/store_link.hpp>
#include <coterie/coordination/client_options.hpp>

namespace coordinate {

/// What the command line and the environment say of the store.
struct store_arguments {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::vector<std::string> etcd{}, zookeeper{}, raft{};  ///< see coordinate/endpoints.hpp
    std::string user{};                                    ///< only a name
    std::string password_file{};
    std::string key_file{};
    std::string cacert_file{};
    std::string cert_file{};
    std::string marks{};
    std::string locks{};  ///< "own", "curator" or "kazoo"
    std::map<std::string, std::string> environment{};
    // NOLINTEND(readability-redundant-member-init)
    bool in_memory = false;           ///< of this process, for tests
    bool skips_verification = false;  ///< etcdctl's option, which is refused
    bool has_natural_names = false;

    /// Returns a variable of the environment. It is empty if it is not set.
    [[nodiscard]] std::string variable(const std::string& name) const;
};

/// The end of the error for an option or a variable that turns the verification of certificates off.
inline constexpr const char* always_verifies =
    ": not supported; the certificate of a server is always verified. Give its CA by --cacert";

/// A store that may be called.
struct store_address {
    std::string kind;  ///< as the option names it: "etcd"
    std::vector<std::string> servers;
    std::string chroot;
    std::string user, password, key;
    coterie::adapt::http_security tls;
    std::string marks;  ///< empty: the library's default
    std::string locks;
    bool has_natural_names = false;
    /// The command prints changes, so it warns of a server that can lose them.
    bool is_for_watch = false;

    /// "--etcd 127.0.0.1:2379"
    [[nodiscard]] std::string text() const;
};

/// Reads and checks the arguments, and the files that they name. Errors: a line that says what was expected.
[[nodiscard]] std::expected<store_address, std::string> read_store_arguments(
    const store_arguments& a);

using link_or_error = std::expected<std::unique_ptr<coterie::adapt::store_link>, std::string>;

/// Opens the way to a store; `options` becomes what its client needs. Errors: what is wrong with the address.
[[nodiscard]] link_or_error connect(const store_address& at,
                                    coterie::coordination::client_options& options);

// Each in its own file, if its library was installed when the program was built.
[[nodiscard]] link_or_error connect_memory(const store_address& at);
[[nodiscard]] link_or_error connect_etcd(const store_address& at);
[[nodiscard]] link_or_error connect_zookeeper(const store_address& at);
[[nodiscard]] link_or_error connect_raft(const store_address& at);

}  // namespace coordinate
