// SPDX-License-Identifier: BSL-1.0
#include "common/text_input.hpp"

#include <stdio.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <coterie/core/detail/utf8.hpp>

namespace examples {

namespace {

constexpr std::string_view utf8_bom = "\xEF\xBB\xBF", utf16le_bom = "\xFF\xFE",
                           utf16be_bom = "\xFE\xFF";

[[noreturn]] void refuse_encoding(const std::string& what) {
    throw text_error(what + "; expected text in UTF-8 or UTF-16");
}

void append_utf8(std::string& out, char32_t code) {
    const unsigned tail = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    constexpr std::array<char32_t, 4> lead{0, 0xC0, 0xE0, 0xF0};
    out.push_back(static_cast<char>(lead[tail] | code >> (6 * tail)));
    for (unsigned i = tail; i-- > 0;)
        out.push_back(static_cast<char>(0x80 | (code >> (6 * i) & 0x3F)));
}

std::string from_utf16(std::string_view bytes, bool is_big_endian) {
    // A shell that appends to such a file writes a newline of one byte.
    if (bytes.ends_with('\n') && bytes[bytes.size() - 2] != '\0')
        refuse_encoding("UTF-16 is joined with another encoding");
    if (bytes.size() % 2 != 0) refuse_encoding("UTF-16 ends inside a character");
    const auto take = [&]() -> char32_t {
        if (bytes.empty()) return 0;
        const char32_t first = static_cast<unsigned char>(bytes[0]),
                       second = static_cast<unsigned char>(bytes[1]);
        bytes.remove_prefix(2);
        return is_big_endian ? first << 8 | second : second << 8 | first;
    };
    std::string text;
    while (!bytes.empty()) {
        char32_t code = take();
        if (code == 0) refuse_encoding("binary data or UTF-32");
        if (code == 0xFFFE) {  // This is the BOM of a joined file in the other byte order.
            is_big_endian = !is_big_endian;
            continue;
        }
        if (code >= 0xD800 && code <= 0xDFFF) {
            const char32_t low = take();
            if (code > 0xDBFF || low < 0xDC00 || low > 0xDFFF)
                refuse_encoding("binary data or broken UTF-16");
            code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
        }
        append_utf8(text, code);
    }
    return text;
}

/// Without a BOM, UTF-16 shows by the zero byte of each ASCII character. A stray zero byte is not enough.
std::string from_unmarked_utf16(std::string_view bytes) {
    std::array<std::size_t, 2> zeros{};
    for (std::size_t i = 0; i < bytes.size(); ++i) zeros[i % 2] += bytes[i] == '\0' ? 1U : 0U;
    const bool is_big_endian = zeros[0] > zeros[1];
    if (zeros[is_big_endian ? 0 : 1] * 8 < bytes.size()) refuse_encoding("binary data");
    const std::string_view head = bytes.substr(0, bytes.find('\0'));
    if (head.contains(utf16le_bom) || head.contains(utf16be_bom))
        refuse_encoding("UTF-16 is joined with another encoding");
    return from_utf16(bytes, is_big_endian);
}

bool is_windows_1252(std::string_view bytes) {
    bool has_invalid = false;
    for (; !bytes.empty(); bytes.remove_prefix(1)) {
        const auto c = coterie::detail::first_character(bytes);
        if (c.size > 1) return false;
        has_invalid = has_invalid || !c.is_valid;
    }
    return has_invalid;
}

std::string from_windows_1252(std::string_view bytes) {
    // The other bytes are their own code points.
    constexpr std::u16string_view from_0x80 = u"€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8DŽ\x8F\x90‘’“”•–—˜™š›œ\x9DžŸ";
    static_assert(from_0x80.size() == 0x20);
    std::string text;
    for (const char c : bytes) {
        const char32_t byte = static_cast<unsigned char>(c);
        append_utf8(text, byte >= 0x80 && byte < 0xA0 ? char32_t{from_0x80[byte - 0x80]} : byte);
    }
    return text;
}

[[noreturn]] void refuse_unreadable(int error) {
    throw text_error("cannot be read: " + std::generic_category().message(error));
}

/// Collects the bytes of a file within the limits. Each function throws a text_error beyond them.
class bounded_reader {
public:
    bounded_reader(std::FILE* file, std::size_t most_bytes)
        : file_(file), most_bytes_(most_bytes) {}

    /// Reads up to the next "\n", and waits for no byte after it.
    void read_line() {
        std::string block;
        for (int c = 0; c != '\n' && (c = getc_unlocked(file_)) != EOF;) {
            block.push_back(static_cast<char>(c));
            if (block.size() == block_size) add(std::exchange(block, {}));
        }
        add(std::move(block));
    }

    void read_rest() {
        while (std::feof(file_) == 0) {
            std::string block(block_size, '\0');
            block.resize(std::fread(block.data(), 1, block.size(), file_));
            add(std::move(block));
        }
    }

    /// Returns all bytes that were read.
    [[nodiscard]] std::string& bytes() {
        joined_.reserve(size_);
        for (const std::string& block : std::exchange(blocks_, {})) joined_ += block;
        return joined_;
    }

private:
    static constexpr std::size_t block_size = 1 << 16;

    void add(std::string block) {
        if (std::ferror(file_) != 0) refuse_unreadable(errno);
        size_ += block.size();
        if (size_ > most_bytes_)
            throw text_error("larger than the limit of " + std::to_string(most_bytes_ >> 20) +
                             " MiB; check that it is the right input");
        const std::size_t line_end = std::min({block.find('\n'), block.find('\r'), block.size()});
        line_size_ += line_end;
        if (line_size_ > most_line_bytes)
            throw text_error(
                "a line is longer than the limit of " + std::to_string(most_line_bytes >> 20) +
                " MiB; check that it is the right input, or put each record on its own line");
        if (line_end < block.size()) line_size_ = block.size() - block.find_last_of("\r\n") - 1;
        blocks_.push_back(std::move(block));
    }

    std::FILE* file_;
    std::size_t most_bytes_;
    std::size_t size_ = 0;
    std::size_t line_size_ = 0;  // of the last line so far
    // One growing string would need up to three times the limit before the input is refused.
    std::vector<std::string> blocks_;
    std::string joined_;
};

}  // namespace

std::string decode_text(std::string bytes) {
    if (bytes.starts_with(utf16le_bom) || bytes.starts_with(utf16be_bom))
        bytes = from_utf16(bytes, bytes.starts_with(utf16be_bom));
    else if (bytes.contains('\0'))
        bytes = from_unmarked_utf16(bytes);
    else if (is_windows_1252(bytes))
        bytes = from_windows_1252(bytes);

    std::string text;
    text.reserve(bytes.size());
    for (std::string_view rest = bytes; !rest.empty();) {
        if (rest.starts_with(utf8_bom)) {
            rest.remove_prefix(utf8_bom.size());
            continue;
        }
        text.push_back(rest.front() == '\r' ? '\n' : rest.front());
        rest.remove_prefix(rest.starts_with("\r\n") ? 2 : 1);
    }
    // The command `copy a+b` of Windows ends its result with Ctrl-Z.
    if (text.ends_with('\x1A')) text.pop_back();
    return text;
}

std::string read_text(const std::string& path, std::size_t most_bytes) try {
    const bool is_stdin = path == "-";
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(
        is_stdin ? nullptr : std::fopen(path.c_str(), "rbe"), std::fclose);
    if (!is_stdin && opened == nullptr) refuse_unreadable(errno);
    bounded_reader reader(is_stdin ? stdin : opened.get(), most_bytes);
    reader.read_rest();
    return decode_text(std::move(reader.bytes()));
} catch (const text_error& why) {
    throw text_error((path == "-" ? "standard input" : path) + ": " + why.what());
}

std::string read_input_lines() {
    bounded_reader reader(stdin, most_text_bytes);
    reader.read_line();
    const std::string& line = reader.bytes();
    if (line.contains('\0') || line.starts_with(utf16le_bom) || line.starts_with(utf16be_bom))
        reader.read_rest();
    return decode_text(std::move(reader.bytes()));
}

std::string_view trimmed(std::string_view text) {
    for (std::size_t size = 0; size != text.size();) {
        size = text.size();
        for (const std::string_view blank :
             std::array<std::string_view, 5>{" ", "\t", "\u00A0", "\u202F", "\u2009"}) {
            if (text.starts_with(blank)) text.remove_prefix(blank.size());
            if (text.ends_with(blank)) text.remove_suffix(blank.size());
        }
    }
    return text;
}

std::string lower_case(std::string_view text) {
    std::string lower(text);
    for (char& c : lower)
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    return lower;
}

std::string with_plain_spaces(std::string_view text) {
    std::string out;
    while (!text.empty()) {
        const auto [code, size, is_valid] = coterie::detail::first_character(text);
        const bool is_space = code == 0xA0 || (code >= 0x2000 && code <= 0x200A) ||
                              code == 0x202F || code == 0x205F || code == 0x3000;
        const bool has_no_width = code == 0x200B || code == 0x2060 || code == 0xFEFF;
        if (!has_no_width) out.append(is_space ? " " : text.substr(0, size));
        text.remove_prefix(size);
    }
    return out;
}

bool is_table_frame(std::string_view line) {
    if (line.starts_with("+-") || line.starts_with("+="))
        return line.find_first_not_of("+-= ") == line.npos;
    const bool is_bracketed = line.starts_with('(');
    const std::size_t start = is_bracketed ? 1 : 0;
    const std::size_t end = line.find_first_not_of("0123456789", start);
    if (end == start || end == line.npos || !line.substr(end).starts_with(" row")) return false;
    const std::string_view rest =
        line.substr(end + (line.substr(end).starts_with(" rows") ? 5 : 4));
    return is_bracketed ? rest == ")" || rest == " affected)" : rest.starts_with(" in set");
}

std::string for_terminal(std::string_view text) {
    std::string out;
    while (!text.empty()) {
        const auto c = coterie::detail::first_character(text);
        const bool is_control =
            coterie::detail::must_be_escaped(c.code) && c.code != '\n' && c.code != '\t';
        if (!c.is_valid)
            coterie::detail::append_escape(out, static_cast<unsigned char>(text.front()));
        else if (is_control)
            coterie::detail::append_escape(out, c.code);
        else
            out.append(text.substr(0, c.size));
        text.remove_prefix(c.size);
    }
    return out;
}

}  // namespace examples
