// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads what a client sends in the Redis protocol (RESP2): arrays of bulk strings, and lines as one types them in telnet.

#include <cstddef>
#include <string>
#include <string_view>

#include "kv/engines/operation.hpp"

namespace kv {

/// How large a command may be.
struct request_limits {
    std::size_t max_bulk = std::size_t{1} << 20;     ///< bytes of a word
    std::size_t max_words = std::size_t{1} << 16;    ///< of a command
    std::size_t max_command = std::size_t{4} << 20;  ///< bytes that its words take in memory
    std::size_t max_line = std::size_t{64} << 10;    ///< bytes of a line
    // Of a client that has not given its password:
    std::size_t max_strange_bulk = std::size_t{16} << 10;
    std::size_t max_strange_words = 10;
};

/// A command, or why there is none.
struct request {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    words command{};      ///< nothing: it is refused
    std::string error{};  ///< the text of the error reply
    // NOLINTEND(readability-redundant-member-init)
    bool is_last = false;  ///< nobody knows where the next command begins: close the connection
};

/// Puts commands together from bytes as they come. A command that is too large is skipped and answered with an error.
///
/// It holds one command within the limits, and the beginning of a line. Each byte is read once, however they come. Two bytes
/// follow each word, whatever they are, and a line may end without a carriage return.
///
/// Thread safety: none.
class request_reader {
public:
    explicit request_reader(const request_limits& limits = {}) : limits_(limits) {}

    /// Whether the client has given its password.
    void set_trusted(bool is_trusted) noexcept { is_trusted_ = is_trusted; }

    /// Takes bytes from the front, up to the end of the next request. Returns: the request, which is there until the next call; or
    /// null, where all bytes were taken and more must come. After a request with `is_last` there is none.
    [[nodiscard]] request* next(std::string_view& bytes);

    /// Returns the bytes of memory that the present request takes.
    [[nodiscard]] std::size_t held_bytes() const noexcept {
        return word_bytes_ + request_.command.capacity() * sizeof(std::string) + line_.capacity();
    }
    /// Returns those of a command that has not come whole, or 0.
    [[nodiscard]] std::size_t unfinished_bytes() const noexcept {
        return is_complete_ ? 0 : held_bytes();
    }
    /// Frees the words of the command that has begun, and skips its rest. Its request then has this error.
    /// Requires: a command has begun and not ended.
    void refuse_unfinished(std::string why);

private:
    void read_line(std::string_view& bytes);
    void read_count(std::string_view line);
    void read_size(std::string_view line);
    void read_inline(std::string_view line);
    void read_word(std::string_view& bytes);
    void refuse(std::string why);
    void break_off(std::string why);

    request_limits limits_;
    bool is_trusted_ = true;
    bool is_complete_ = false;
    request request_;
    std::string line_;              // what has come of a line
    std::size_t words_left_ = 0;    // of the command
    std::size_t bytes_left_ = 0;    // of the word, with the two that follow it
    std::size_t command_size_ = 0;  // in memory, once its last word so far is whole
    std::size_t word_bytes_ = 0;    // that its words have allocated
    bool skips_line_ = false;       // of a refused inline command
};

}  // namespace kv
