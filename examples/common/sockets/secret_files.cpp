// SPDX-License-Identifier: BSL-1.0
#include "common/sockets/secret_files.hpp"

#include <expected>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <coterie/adapt/sodium.hpp>
#include <coterie/core/text.hpp>

#include "common/secret.hpp"
#include "common/tls_files.hpp"

#ifdef EXAMPLES_HAVE_TLS
#include <coterie/adapt/tls.hpp>
#endif

namespace examples {

namespace {

using coterie::adapt::key_ring;

std::expected<key_ring, std::string> read_keys(const std::string& option, const std::string& file) {
    const auto text = read_secret(option, file);
    if (!text.has_value()) return std::unexpected(text.error());
    auto keys = key_ring::parse(*text);
    if (!keys.has_value())
        return std::unexpected(option + ' ' + file + ": " + coterie::to_string(keys.error()) +
                               "; `openssl rand -hex 32` makes one");
    return *std::move(keys);
}

}  // namespace

template <class Secret>
auto secret_files::load(const std::string& file,
                        const std::function<std::expected<Secret, std::string>()>& read)
    -> loaded<Secret> {
    auto first = read();
    if (!first.has_value()) return std::unexpected(first.error());
    auto secret = std::make_shared<Secret>(*std::move(first));
    const auto read_again = [secret, file, read]() -> std::expected<void, std::string> {
        // Opening a named pipe again would block the node.
        if (std::error_code ignored; !std::filesystem::is_regular_file(file, ignored))
            return std::unexpected(file + ": expected a regular file");
        auto next = read();
        if (!next.has_value()) return std::unexpected(next.error());
        *secret = *std::move(next);
        return {};
    };
    sources_.push_back({file, read_again});
    return secret;
}

auto secret_files::load_keys(const std::string& option, const std::string& file)
    -> loaded<key_ring> {
    if (file.empty()) return nullptr;
    return load<key_ring>(file, [option, file] { return read_keys(option, file); });
}

auto secret_files::load_password(const std::string& file) -> loaded<std::string> {
    if (file.empty()) return std::make_shared<std::string>();
    return load<std::string>(file, [file] { return read_password(file); });
}

std::expected<shared_tls, std::string> secret_files::load_tls(const std::string& key_option,
                                                              const tls_files& files) {
    if (files.empty()) return nullptr;
#ifdef EXAMPLES_HAVE_TLS
    const auto context = coterie::adapt::tls_context::load({.certificate = files.certificate,
                                                            .key = files.key,
                                                            .authorities = files.authorities,
                                                            .domain = files.domain});
    if (!context.has_value()) return std::unexpected(coterie::to_string(context.error()));
    // OpenSSL does not check who may read the private key.
    if (const auto key = read_secret(key_option, files.key); !key.has_value())
        return std::unexpected(key.error());
    const auto read_again = [tls = *context]() -> std::expected<void, std::string> {
        const auto done = tls->reload();
        if (!done.has_value()) return std::unexpected(coterie::to_string(done.error()));
        return {};
    };
    sources_.push_back({files.certificate, read_again});
    return *context;
#else
    return std::unexpected(
        key_option +
        ": TLS needs a program that was built where OpenSSL (libssl-dev) is installed");
#endif
}

std::vector<std::string> secret_files::reload() {
    if (sources_.empty()) return {"no key, password or certificate to reload"};
    std::vector<std::string> lines;
    for (const source& s : sources_) {
        const auto done = s.reload();
        lines.push_back(done.has_value() ? "reloaded " + s.file
                                         : "a reload has failed, so the old secret stays in use: " +
                                               done.error());
    }
    return lines;
}

}  // namespace examples
