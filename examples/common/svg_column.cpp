// SPDX-License-Identifier: BSL-1.0
#include "common/svg_column.hpp"

#include <algorithm>
#include <cstdlib>
#include <string_view>

#include <fmt/format.h>

namespace examples {

namespace {

constexpr std::string_view opening = "<svg";

/// The number in an attribute of the first element.
double attribute(const std::string& picture, const std::string& name) {
    const std::string begin = " " + name + "=\"";
    const std::size_t at = picture.find(begin);
    return at == picture.npos ? 0 : std::strtod(picture.c_str() + at + begin.size(), nullptr);
}

}  // namespace

void svg_column::add(const std::string& picture) {
    body_ += fmt::format("<svg y=\"{:g}\"{}", height_, picture.substr(opening.size()));
    width_ = std::max(width_, attribute(picture, "width"));
    height_ += attribute(picture, "height");
    ++size_;
}

std::string svg_column::text() const {
    return fmt::format(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{0:g}\" height=\"{1:g}\" "
        "viewBox=\"0 0 {0:g} {1:g}\">\n{2}</svg>\n",
        width_, height_, body_);
}

}  // namespace examples
