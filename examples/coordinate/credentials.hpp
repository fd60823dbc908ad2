// SPDX-License-Identifier: BSL-1.0
#pragma once

// The user, the password and the TLS files, from options or, for etcd, from the variables of etcdctl. An option wins
// over a variable. No error repeats a password.

#include <expected>
#include <string>

#include "coordinate/store.hpp"

namespace coordinate {

/// Fills in the user and the password. Requires: `at` has its kind. Errors: a line that says what was expected.
[[nodiscard]] std::expected<void, std::string> read_user(const store_arguments& a,
                                                         store_address& at);

/// Fills in the TLS files of etcd. Each server gets the address that the link will take. Errors: a
/// line that names the option or the variable.
[[nodiscard]] std::expected<void, std::string> read_tls(const store_arguments& a,
                                                        store_address& at);

/// Fills in the TLS files for kv, or else its shared key. Errors: a line that names the option.
[[nodiscard]] std::expected<void, std::string> read_raft_secrets(const store_arguments& a,
                                                                 store_address& at);

}  // namespace coordinate
