// SPDX-License-Identifier: BSL-1.0
#include "kv/server/request_reader.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/engines/operation.hpp"

namespace kv {

namespace {

// What Redis takes at most. A larger number is no size, and what follows it is no word.
constexpr std::int64_t largest_bulk = std::int64_t{512} << 20;
constexpr std::int64_t largest_array = std::numeric_limits<std::int32_t>::max();

constexpr std::size_t most_words_kept = 64;  // as room for the next command
constexpr std::size_t longest_size_line = 32;

std::optional<int> hex_digit(char c) {
    if ('0' <= c && c <= '9') return c - '0';
    if ('a' <= c && c <= 'f') return c - 'a' + 10;
    if ('A' <= c && c <= 'F') return c - 'A' + 10;
    return std::nullopt;
}

/// Reads what follows a backslash between double quotes.
char unescape(std::string_view& text) {
    if (text.size() >= 3 && text.front() == 'x') {
        const auto high = hex_digit(text[1]), low = hex_digit(text[2]);
        if (high.has_value() && low.has_value()) {
            text.remove_prefix(3);
            return static_cast<char>(*high * 16 + *low);
        }
    }
    const char c = text.front();
    text.remove_prefix(1);
    switch (c) {
        case 'n': return '\n';
        case 'r': return '\r';
        case 't': return '\t';
        case 'b': return '\b';
        case 'a': return '\a';
        default: return c;
    }
}

/// Appends to a word, which grows to no more than its final size. `append` and `reserve` may take twice that.
void append_within(std::string& word, std::string_view more, std::size_t final_size) {
    if (!word.empty() && word.size() + more.size() > word.capacity()) {
        std::string larger;
        larger.reserve(std::min(2 * (word.size() + more.size()), final_size));
        word.swap(larger.append(word));
    }
    word.append(more);
}

}  // namespace

request* request_reader::next(std::string_view& bytes) {
    if (request_.is_last) return nullptr;
    if (std::exchange(is_complete_, false)) {
        request_.command.clear();
        if (request_.command.capacity() > most_words_kept) words().swap(request_.command);
        if (!request_.error.empty()) std::string().swap(request_.error);  // It may quote a word.
        word_bytes_ = 0;
    }
    while (!is_complete_ && !bytes.empty()) {
        if (bytes_left_ > 0)
            read_word(bytes);
        else
            read_line(bytes);
    }
    return is_complete_ ? &request_ : nullptr;
}

/// The command goes on, but nobody will carry it out.
void request_reader::refuse(std::string why) {
    if (request_.error.empty()) request_.error = std::move(why);
    words().swap(request_.command);
    word_bytes_ = 0;
}

void request_reader::refuse_unfinished(std::string why) {
    refuse(std::move(why));
    if (line_.size() <= longest_size_line) return;
    if (words_left_ == 0 && !line_.starts_with('*')) {
        skips_line_ = true;
        std::string().swap(line_);
    } else {
        // What is left is still too long for a size, so the line ends in the same protocol error.
        line_.resize(longest_size_line + 1);
        line_.shrink_to_fit();
    }
}

void request_reader::break_off(std::string why) {
    request_ = {.error = "ERR Protocol error: " + std::move(why), .is_last = true};
    is_complete_ = true;
}

void request_reader::read_line(std::string_view& bytes) {
    const std::size_t end = bytes.find('\n');
    const bool is_whole = end != std::string_view::npos;
    std::string_view line = bytes.substr(0, end);
    bytes.remove_prefix(is_whole ? end + 1 : bytes.size());
    if (skips_line_) {
        is_complete_ = is_whole;
        skips_line_ = !is_whole;
        return;
    }
    if (!is_whole || !line_.empty()) line = line_.append(line);
    const bool is_count = words_left_ == 0 && line.starts_with('*');
    if (line.size() > limits_.max_line)
        return break_off(is_count           ? "too big mbulk count string"
                         : words_left_ == 0 ? "too big inline request"
                                            : "too big bulk count string");
    if (!is_whole) return;
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (is_count)
        read_count(line.substr(1));
    else if (words_left_ == 0)
        read_inline(line);
    else
        read_size(line);
    if (!line_.empty()) std::string().swap(line_);
}

void request_reader::read_count(std::string_view line) {
    const auto n = parse_integer(line);
    if (!n.has_value() || *n > largest_array) return break_off("invalid multibulk length");
    if (*n <= 0) return;
    words_left_ = static_cast<std::size_t>(*n);
    command_size_ = 0;
    if (!is_trusted_ && words_left_ > limits_.max_strange_words)
        return break_off("unauthenticated multibulk length");
    if (words_left_ > limits_.max_words)
        return refuse("ERR too many arguments: at most " + std::to_string(limits_.max_words));
    request_.command.reserve(std::min<std::size_t>(words_left_, 8));
}

void request_reader::read_size(std::string_view line) {
    if (!line.starts_with('$'))
        return break_off("expected '$', got '" +
                         std::string(line.empty() ? " " : line.substr(0, 1)) + "'");
    const auto n = parse_integer(line.substr(1));
    if (!n.has_value() || *n < 0 || *n > largest_bulk) return break_off("invalid bulk length");
    const auto size = static_cast<std::size_t>(*n);
    bytes_left_ = size + 2;
    command_size_ += size + sizeof(std::string);
    if (!is_trusted_ && size > limits_.max_strange_bulk)
        return break_off("unauthenticated bulk length");
    if (size > limits_.max_bulk)
        refuse("ERR too large a word: at most " + std::to_string(limits_.max_bulk) + " bytes");
    else if (command_size_ > limits_.max_command)
        refuse("ERR too large a command: at most " + std::to_string(limits_.max_command) +
               " bytes");
    if (request_.error.empty()) request_.command.emplace_back();
}

void request_reader::read_word(std::string_view& bytes) {
    const std::size_t size = std::min(bytes_left_, bytes.size());
    if (request_.error.empty() && bytes_left_ > 2) {
        std::string& word = request_.command.back();
        const std::size_t before = word.capacity();
        append_within(word, bytes.substr(0, std::min(size, bytes_left_ - 2)),
                      word.size() + bytes_left_ - 2);
        word_bytes_ += word.capacity() - before;
    }
    bytes.remove_prefix(size);
    bytes_left_ -= size;
    if (bytes_left_ == 0) is_complete_ = --words_left_ == 0;
}

/// Words between blanks. What is in quotes may hold blanks, and between double quotes a backslash begins a special character.
void request_reader::read_inline(std::string_view line) {
    constexpr std::string_view blanks = " \t\r";
    while (true) {
        line.remove_prefix(std::min(line.find_first_not_of(blanks), line.size()));
        if (line.empty()) break;
        std::string word;
        char quote = 0;
        while (!line.empty() && (quote != 0 || blanks.find(line.front()) == blanks.npos)) {
            const char c = line.front();
            line.remove_prefix(1);
            if (quote == 0 && (c == '"' || c == '\'')) {
                quote = c;
            } else if (quote != 0 && c == quote) {
                quote = 0;
                break;
            } else if (c == '\\' && quote == '"' && !line.empty()) {
                word += unescape(line);
            } else if (c == '\\' && quote == '\'' && line.starts_with('\'')) {
                word += '\'';
                line.remove_prefix(1);
            } else {
                word += c;
            }
        }
        // A closing quote ends the word.
        if (quote != 0 || (!line.empty() && blanks.find(line.front()) == blanks.npos))
            return break_off("unbalanced quotes in request");
        word_bytes_ += word.size();
        request_.command.push_back(std::move(word));
    }
    is_complete_ = !request_.command.empty();
}

}  // namespace kv
