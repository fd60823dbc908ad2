// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys, the password and the certificates of a process, which it can read again while it runs.

#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <coterie/adapt/sodium.hpp>
#include <coterie/adapt/tls_context.hpp>

#include "common/tls_files.hpp"

namespace examples {

using shared_tls = std::shared_ptr<coterie::adapt::tls_context>;

/// Loads secrets, and updates them in place at each `reload`. An error is a line that names the file and the cause.
///
/// Thread safety: `reload` belongs to the thread that uses the secrets.
class secret_files {
public:
    template <class Secret>
    using loaded = std::expected<std::shared_ptr<const Secret>, std::string>;

    /// Loads the file of keys that `option` has named. Returns null without a file.
    [[nodiscard]] loaded<coterie::adapt::key_ring> load_keys(const std::string& option,
                                                             const std::string& file);
    /// Loads the file of --password. Returns an empty password without a file.
    [[nodiscard]] loaded<std::string> load_password(const std::string& file);
    /// Loads certificates, whose private key was named by `key_option`. Returns null without files.
    [[nodiscard]] std::expected<shared_tls, std::string> load_tls(const std::string& key_option,
                                                                  const tls_files& files);

    /// Reads all files again. A secret whose file is bad keeps its value. Returns lines for the log.
    [[nodiscard]] std::vector<std::string> reload();

private:
    struct source {
        std::string file;
        std::function<std::expected<void, std::string>()> reload;
    };

    template <class Secret>
    loaded<Secret> load(const std::string& file,
                        const std::function<std::expected<Secret, std::string>()>& read);

    std::vector<source> sources_;
};

}  // namespace examples
