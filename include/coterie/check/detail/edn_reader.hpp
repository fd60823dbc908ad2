// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads the notation of Clojure (EDN), as programs print it, and JSON. For the library's own headers.
//
// Every value comes out in one spelling, so that equal values are equal strings: one blank between elements, lists as
// vectors, sets and maps in order, no tags, no metadata, 1.0 as 1. Nothing here calls itself, however deep the text nests.

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/check/detail/words.hpp>
#include <coterie/check/recorded_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// Whether a line ends with this character: LF, CR LF, or CR alone.
inline bool ends_line(std::string_view text, std::size_t at) {
    return text[at] == '\n' || (text[at] == '\r' && !text.substr(at + 1).starts_with('\n'));
}

inline void append_utf8(std::string& out, std::uint32_t code) {
    const auto push = [&](std::uint32_t byte) { out.push_back(static_cast<char>(byte)); };
    if (code < 0x80) return push(code);
    if (code < 0x800) {
        push(0xc0 | code >> 6);
    } else {
        if (code < 0x10000) {
            push(0xe0 | code >> 12);
        } else {
            push(0xf0 | code >> 18);
            push(0x80 | (code >> 12 & 0x3f));
        }
        push(0x80 | (code >> 6 & 0x3f));
    }
    push(0x80 | (code & 0x3f));
}

/// Writes a string in quotes: one line, and one spelling.
inline void append_quoted(std::string& out, std::string_view characters) {
    static constexpr char digits[] = "0123456789abcdef";
    out.push_back('"');
    for (const char c : characters) {
        const auto code = static_cast<unsigned char>(c);
        if (c == '"' || c == '\\') out.push_back('\\');
        if (code >= 0x20 && code != 0x7f) {
            out.push_back(c);
        } else {
            out.append("\\u00");
            out.push_back(digits[code >> 4]);
            out.push_back(digits[code & 15]);
        }
    }
    out.push_back('"');
}

/// The elements of a collection, from what stands between its brackets in the one spelling.
inline std::vector<std::string_view> split_elements(std::string_view text) {
    std::vector<std::string_view> all;
    std::size_t depth = 0, begin = 0;
    bool is_quoted = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const char c = text[i];
        if (is_quoted) {
            if (c == '\\') ++i;
            is_quoted = c != '"';
        } else if (c == ' ' && depth == 0) {
            all.push_back(text.substr(begin, i - begin));
            begin = i + 1;
        } else {
            is_quoted = c == '"';
            if (c == '[' || c == '{') ++depth;
            if (c == ']' || c == '}') --depth;
        }
    }
    if (!text.empty()) all.push_back(text.substr(begin));
    return all;
}

/// Takes one value after another from a text. What fails once, fails from then on.
class edn_reader {
public:
    /// How many collections can be inside each other.
    static constexpr std::size_t max_depth = 100;

    explicit edn_reader(std::string_view text, std::size_t line = 1) : text_(text), line_(line) {}

    /// What comes next, after blanks, commas and comments; empty at the end.
    std::string_view rest() {
        while (at_ < text_.size()) {
            // A colon by itself stands between a key and its value in JSON.
            const char c = text_[at_];
            if (c == ';')
                skip_line();
            else if (is_blank(c) || (c == ':' && ends_token(at_ + 1)))
                step();
            else
                break;
        }
        return text_.substr(at_);
    }

    /// What comes next, with its blanks and comments.
    [[nodiscard]] std::string_view unread() const { return text_.substr(at_); }

    void skip_line() {
        while (at_ < text_.size() && !ends_line(text_, at_)) ++at_;
    }

    /// Takes `text` if it comes next.
    bool take(std::string_view text) {
        if (!rest().starts_with(text)) return false;
        at_ += text.size();
        return true;
    }

    /// Takes what is not a value, but stands before one: a tag, a quote. Returns: whether there was something.
    bool take_prefix() {
        const std::string_view next = rest();
        if (next.empty()) return false;
        if (std::string_view("'`~@").find(next[0]) != std::string_view::npos) return step(), true;
        if (next[0] != '#' ||
            (next.size() > 1 && std::string_view("{_\"<").find(next[1]) != std::string_view::npos))
            return false;
        const bool is_word_next = next.starts_with("##") || next.starts_with("#'");
        at_ += is_word_next ? std::size_t{2} : std::size_t{1};
        if (!is_word_next) token();
        return true;
    }

    /// Takes values that the text marks as left out, and metadata.
    void take_left_out() {
        while ((take("#_") || take("^")) && read(nullptr)) {
        }
    }

    /// Reads the characters of a string. Returns: whether there was one.
    bool read_characters(std::string& out) { return take("\"") && read_string(out); }

    /// Reads a value. `out`: takes it at its end; null to skip it. Returns: whether there was one.
    bool read(std::string* out) {
        std::vector<frame> open;
        while (!error_.has_value()) {
            if (take_prefix()) continue;
            if (rest().empty()) return fail(recorded_errc::truncated);
            frame next = take_opener(out != nullptr ? out->size() : 0);
            if (next.closer != 0) {
                if (open.size() == max_depth) return fail(recorded_errc::too_deep);
                if (out != nullptr) out->append(next.spelling);
                open.push_back(next);
                continue;
            }
            if (!open.empty() && text_[at_] == open.back().closer) {
                if (out != nullptr && !close(open.back(), *out)) return false;
                step();
                open.pop_back();
            } else if (!read_atom(out)) {
                return false;
            }
            if (open.empty()) return true;
            if (open.back().closer != left_out) {
                if (out != nullptr) out->push_back(' ');
                continue;
            }
            if (out != nullptr) out->resize(open.back().begin);
            open.pop_back();
        }
        return false;
    }

    /// Where the reader is.
    [[nodiscard]] std::size_t line() const noexcept { return line_; }
    [[nodiscard]] std::size_t column() const noexcept { return at_ - line_begin_ + 1; }

    /// What went wrong first.
    [[nodiscard]] const std::optional<recorded_error>& error() const noexcept { return error_; }

    /// Returns: false.
    bool fail(recorded_errc code) { return fail(code, line_, column()); }
    bool fail(recorded_errc code, std::size_t line, std::size_t column) {
        if (!error_.has_value()) error_ = recorded_error{code, line, column};
        return false;
    }

private:
    static constexpr char left_out = ' ';  // nothing starts with a blank

    struct frame {
        char closer = 0;
        std::string_view spelling;
        std::size_t begin = 0;
    };

    static bool is_blank(char c) { return c == ' ' || c == ',' || (c >= '\t' && c <= '\r'); }

    bool ends_token(std::size_t at) const {
        if (at >= text_.size() || is_blank(text_[at])) return true;
        switch (text_[at]) {
            case '"':
            case '(':
            case ')':
            case '[':
            case ']':
            case '{':
            case '}':
            case ';': return true;
            default: return false;
        }
    }

    void step() {
        const bool is_last = ends_line(text_, at_++);
        if (!is_last) return;
        ++line_;
        line_begin_ = at_;
    }

    std::string_view token() {
        const std::size_t begin = at_;
        while (!ends_token(at_)) ++at_;
        return text_.substr(begin, at_ - begin);
    }

    /// Requires: something comes next.
    frame take_opener(std::size_t begin) {
        const char first = text_[at_];
        const bool may_open =
            first == '#' || first == '{' || first == '[' || first == '(' || first == '^';
        if (!may_open) return {};
        if (take("#{")) return {'}', "#{", begin};
        if (take("{")) return {'}', "{", begin};
        if (take("[")) return {']', "[", begin};
        if (take("(")) return {')', "[", begin};
        if (take("#_") || take("^")) return {left_out, "", begin};
        return {};
    }

    bool close(const frame& closed, std::string& out) {
        if (out.back() == ' ') out.pop_back();
        if (closed.spelling != "[" && !sort_elements(closed, out)) return false;
        out.push_back(closed.spelling == "[" ? ']' : '}');
        return true;
    }

    /// Sets and maps are equal in any order.
    bool sort_elements(const frame& closed, std::string& out) {
        const std::size_t begin = closed.begin + closed.spelling.size();
        const std::string inner = out.substr(begin);
        std::vector<std::string_view> all = split_elements(inner);
        if (closed.spelling == "{") {  // a key and its value stay together
            if (all.size() % 2 != 0) return fail(recorded_errc::not_an_event);
            for (std::size_t i = 0; i < all.size() / 2; ++i) {
                const std::string_view key = all[2 * i], value = all[2 * i + 1];
                all[i] = {key.data(), key.size() + 1 + value.size()};
            }
            all.resize(all.size() / 2);
        }
        std::sort(all.begin(), all.end());
        out.resize(begin);
        for (const std::string_view x : all) out.append(x).push_back(' ');
        if (!all.empty()) out.pop_back();
        return true;
    }

    /// A value that is not a collection. Requires: something comes next.
    bool read_atom(std::string* out) {
        const char first = text_[at_];
        if (first != '#' && first != '"' && first != '\\') {
            const std::string_view word = token();
            if (word.empty()) return fail(recorded_errc::not_an_event);
            if (out != nullptr) append_word(*out, word);
            return true;
        }
        std::string characters;
        if (take("#\"") || take("\"")) {
            if (!read_string(characters)) return false;
        } else if (take("#<")) {
            for (std::size_t depth = 1; depth != 0; step()) {
                if (at_ == text_.size()) return fail(recorded_errc::truncated);
                if (text_[at_] == '<') ++depth;
                if (text_[at_] == '>') --depth;
                if (depth != 0) characters.push_back(text_[at_]);
            }
        } else {  // a character after a backslash
            ++at_;
            if (at_ == text_.size()) return fail(recorded_errc::truncated);
            characters.push_back(text_[at_]);
            step();
            characters.append(token());
        }
        if (out != nullptr) append_quoted(*out, characters);
        return true;
    }

    /// The rest of a string, after its first quote.
    bool read_string(std::string& out) {
        const std::size_t first_line = line_, first_column = column() - 1;
        for (; at_ < text_.size(); step()) {
            if (text_[at_] == '"') {
                ++at_;
                if (text_.substr(at_).starts_with(':')) ++at_;  // a key of JSON
                return true;
            }
            if (text_[at_] != '\\') {
                out.push_back(text_[at_]);
                continue;
            }
            if (++at_ == text_.size()) break;
            if (!read_escape(out)) return false;
        }
        return fail(recorded_errc::truncated, first_line, first_column);
    }

    /// What follows a backslash, but for its last character.
    bool read_escape(std::string& out) {
        static constexpr std::string_view escapes = "ntrbf", meanings = "\n\t\r\b\f";
        const std::size_t which = escapes.find(text_[at_]);
        if (which != std::string_view::npos) return out.push_back(meanings[which]), true;
        if (text_[at_] != 'u') return out.push_back(text_[at_]), true;
        std::uint32_t code = hex_at(at_ + 1);
        if (code == no_hex) return fail(recorded_errc::not_an_event);
        at_ += 4;
        if (code >> 10 == 0x36 && text_.substr(at_ + 1).starts_with("\\u") &&
            hex_at(at_ + 3) >> 10 == 0x37) {
            code = 0x10000 + ((code - 0xd800) << 10) + (hex_at(at_ + 3) - 0xdc00);
            at_ += 6;
        }
        append_utf8(out, code);
        return true;
    }

    static constexpr std::uint32_t no_hex = 0x10000;

    /// The number of four hexadecimal digits, or no_hex.
    [[nodiscard]] std::uint32_t hex_at(std::size_t at) const {
        if (at + 4 > text_.size()) return no_hex;
        const char* const first = text_.data() + at;
        std::uint32_t code = 0;
        return std::from_chars(first, first + 4, code, 16).ptr == first + 4 ? code : no_hex;
    }

    /// A number, a name, or nil.
    static void append_word(std::string& out, std::string_view word) {
        const auto is_control = [](char c) {
            return static_cast<unsigned char>(c) < ' ' || c == 0x7f;
        };
        if (std::any_of(word.begin(), word.end(), is_control)) return append_quoted(out, word);
        if (!append_decimal_number(out, word)) out.append(word == "null" ? "nil" : word);
    }

    std::string_view text_;
    std::size_t at_ = 0;
    std::size_t line_;
    std::size_t line_begin_ = 0;
    std::optional<recorded_error> error_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
