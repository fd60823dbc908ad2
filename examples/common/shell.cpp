// SPDX-License-Identifier: BSL-1.0
#include "common/shell.hpp"

#include <string>
#include <string_view>

namespace examples {

std::string shell_word(std::string_view text) {
    constexpr std::string_view plain =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:,@+";
    if (!text.empty() && text.find_first_not_of(plain) == std::string_view::npos)
        return std::string(text);
    std::string word = "'";
    for (const char c : text) word += c == '\'' ? R"('\'')" : std::string(1, c);
    return word + '\'';
}

std::string shell_path(std::string_view path) {
    return shell_word((path.starts_with('-') ? "./" : "") + std::string(path));
}

}  // namespace examples
