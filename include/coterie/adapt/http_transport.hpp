// SPDX-License-Identifier: BSL-1.0
#pragma once

// The part of HTTP that a client of a store needs: POST requests whose answers come as a whole or line by line. A
// protocol sends `http_message`s and gets them back as answers. adapt/http_threads.hpp carries them out on a transport.

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The kind of a message about an HTTP request.
enum class http_kind : std::uint8_t {
    // To a server:
    post,    ///< sends `text` to `path`; the answer comes as a whole
    stream,  ///< sends `text` to `path`; the answer comes line by line
    close,   ///< ends a request: nobody waits for more of the answer
    // From there:
    line,         ///< one line of the answer
    answer,       ///< the whole answer; of a stream, its end
    unreachable,  ///< there is no connection, and nothing was sent
    lost,      ///< the connection has ended before the answer; the server may have done the request
    too_long,  ///< the answer, or a line of it, is above the limit
};

/// An HTTP request, or a part of its answer.
struct http_message {
    using kind = http_kind;
    /// The kinds by their short names. With `using enum`, g++ 12 crashes where a generic lambda names one.
    static constexpr kind post = kind::post;
    static constexpr kind stream = kind::stream;
    static constexpr kind close = kind::close;
    static constexpr kind line = kind::line;
    static constexpr kind answer = kind::answer;
    static constexpr kind unreachable = kind::unreachable;
    static constexpr kind lost = kind::lost;
    static constexpr kind too_long = kind::too_long;

    kind what{};
    std::uint64_t number = 0;  ///< the number of the request; its answers have the same
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::string path{};
    std::string text{};
    std::vector<std::pair<std::string, std::string>> headers{};
    /// Why a request has failed, if the transport tells.
    std::string reason{};
    // NOLINTEND(readability-redundant-member-init)
    int status = 0;  ///< the HTTP status of an answer, such as 404; 0: not known
    /// Of `unreachable`: the address or the TLS files are wrong, so another try does not help.
    bool is_misconfigured = false;

    friend bool operator==(const http_message&, const http_message&) = default;

    /// Appends the path of a request, or "answer".
    void append_to(std::string& out) const { out += path.empty() ? "answer" : path; }
};

/// Returns a server's address with https://, or nothing if it has another scheme.
[[nodiscard]] inline std::optional<std::string> https_address(const std::string& server) {
    if (server.starts_with("https://")) return server;
    if (server.find("://") != std::string::npos) return std::nullopt;
    return "https://" + server;
}

/// TLS files. With any of them, all connections use TLS: "host:port" means https://, and http:// is refused.
struct http_security {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::string
        authorities{};  ///< a PEM file of certificate authorities; empty: those of the system
    /// A PEM file with the client's certificate, if servers ask for one, followed by any intermediate certificates.
    std::string certificate{};
    std::string key{};  ///< the PEM file of its private key
    // NOLINTEND(readability-redundant-member-init)

    /// The reason why `address_of` returns nothing.
    static constexpr const char* needs_https = "expected https://, or no TLS files";

    /// Returns the address that a connection to a server takes, or nothing if there must be none.
    [[nodiscard]] std::optional<std::string> address_of(const std::string& server) const {
        if (authorities.empty() && certificate.empty() && key.empty()) return server;
        return https_address(server);
    }
};

/// A connection to one HTTP server. It opens when it is first needed, and again after it was lost.
///
/// The server is "host:port", "http://host:port" or "https://host:port". With TLS files, the library passes only the
/// last form. `post(request, take)` waits for the answer, however long it takes. It calls `take(part)` for each part of
/// the text until that returns false. It returns `answer`, `unreachable` or `lost`. Another thread may call `stop()`,
/// also several times: then a waiting `post` returns soon. A transport may also have `explain(result)`, which adds
/// `reason`, `status` and `is_misconfigured` to the result of its last `post`. See adapt/httplib_transport.hpp.
///
/// If a transport has `use_ip_address(ip)`, the library resolves the server's name and calls that before the first
/// `post`. The transport then connects to `ip`, but keeps the name for the Host header, SNI and the certificate's check.
template <class T>
concept http_transport =
    std::constructible_from<T, const std::string&, const http_security&> &&
    requires(T& t, const http_message& request, callback<bool(std::string_view)>& take) {
        { t.post(request, take) } -> std::same_as<http_kind>;
        t.stop();
    };

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
