// SPDX-License-Identifier: BSL-1.0
#pragma once

// A client that waits for each answer: for `kv status`, `kv members`, `kv repair` and `kv load`.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/engines/operation.hpp"

namespace kv {

/// What a node has answered.
struct answer {
    enum class kind : std::uint8_t {
        text,
        error,
        number,
        nothing,
        list
    };

    kind what = kind::nothing;
    std::string text{};  ///< of an error its first word is its kind
    std::int64_t number = 0;
    std::vector<answer> list{};

    friend bool operator==(const answer&, const answer&) = default;
};

/// Reads one reply at the beginning of `bytes` and takes it off them. Returns: nothing, until all of it is there. Errors: what no node says.
[[nodiscard]] std::expected<std::optional<answer>, std::string> read_answer(
    std::string_view& bytes);

/// A connection to a node. Thread safety: none.
class client {
public:
    /// Connects, and gives the password if there is one. Each address of a name has the whole timeout.
    /// Errors: a text such as "127.0.0.1:6379: Connection refused".
    static std::expected<client, std::string> connect(const std::string& address,
                                                      std::chrono::milliseconds timeout,
                                                      const std::string& password = {});
    client(client&&) noexcept;
    client& operator=(client&&) noexcept;
    ~client();

    /// Sends a command and waits for its answer. After an error nobody knows whether it was done, and the connection is of no more use.
    std::expected<answer, std::string> call(const words& command);

private:
    struct connection;
    explicit client(std::unique_ptr<connection> c);

    static std::expected<client, std::string> reach(const std::string& name,
                                                    std::chrono::milliseconds timeout);
    std::expected<void, std::string> dial(const std::string& endpoint);

    std::unique_ptr<connection> connection_;
};

}  // namespace kv
