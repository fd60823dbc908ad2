// SPDX-License-Identifier: BSL-1.0
#include "common/load_picture.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <string>

#include <fmt/format.h>

namespace examples {

unsigned load_picture::peak() const {
    unsigned most = 1;
    for (const load_row& row : rows) most = std::max(most, std::ranges::max(row.requests));
    return most;
}

std::string outage_heading(std::size_t bars) {
    const std::string word = "outage ";
    return bars < word.size() ? std::string(bars, '^') : fmt::format("{:<{}}", word, bars);
}

const char* load_bar(unsigned requests, unsigned peak) {
    constexpr std::array bars{"▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
    if (requests == 0) return " ";
    return bars.at(std::size_t{requests} * bars.size() / (peak + 1));
}

std::string load_svg(const load_picture& picture) {
    constexpr double left = 230;
    constexpr double width = 640;
    constexpr double height = 60;
    constexpr double gap = 16;
    constexpr double top = 54;
    const std::size_t slices = picture.rows.front().requests.size();
    const double bottom = top + static_cast<double>(picture.rows.size()) * (height + gap);
    const double peak = picture.peak();
    const auto x_of = [&](std::size_t slice) {
        return left + width * static_cast<double>(slice) / static_cast<double>(slices);
    };
    const auto label = [](double x, double y, const std::string& text) {
        return fmt::format("<text x=\"{:.1f}\" y=\"{:.1f}\">{}</text>\n", x, y, text);
    };

    std::string svg = fmt::format(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 1000 {0:.0f}\" "
        "font-family=\"sans-serif\" font-size=\"13\">\n"
        "<rect width=\"1000\" height=\"{0:.0f}\" fill=\"#fff\"/>\n"
        "<text x=\"20\" y=\"28\" font-size=\"16\">{1}</text>\n",
        bottom + 54, picture.title);
    svg += fmt::format(
        "<rect x=\"{:.1f}\" y=\"{}\" width=\"{:.1f}\" height=\"{:.1f}\" fill=\"#f3d9d6\"/>\n",
        x_of(picture.outage_begins), top - 8,
        x_of(picture.outage_ends) - x_of(picture.outage_begins), bottom - top + 8);

    double baseline = top + height;
    for (const load_row& row : picture.rows) {
        std::string points = fmt::format("{:.1f},{:.1f}", left, baseline);
        for (std::size_t slice = 0; slice < slices; ++slice) {
            const double y = baseline - height * row.requests[slice] / peak;
            points +=
                fmt::format(" {:.1f},{:.1f} {:.1f},{:.1f}", x_of(slice), y, x_of(slice + 1), y);
        }
        svg += fmt::format("<polygon points=\"{} {:.1f},{:.1f}\" fill=\"#4c78a8\"/>\n", points,
                           left + width, baseline);
        svg += fmt::format(
            "<path d=\"M{:.1f} {:.1f}h{:.1f}\" stroke=\"#444\" stroke-dasharray=\"3 3\"/>\n", left,
            baseline - height * picture.capacity / peak, width);
        svg += label(20, baseline - 6, row.name);
        svg += label(left + width + 12, baseline - 6, row.result);
        baseline += height + gap;
    }

    const std::chrono::seconds tick(5);
    std::chrono::seconds time(0);
    for (std::size_t slice = picture.outage_begins; slice <= slices;
         slice += static_cast<std::size_t>(tick / picture.slice)) {
        svg += label(x_of(slice) - 4, bottom + 14, fmt::format("{} s", time.count()));
        time += tick;
    }
    return svg + label(20, bottom + 40, picture.caption) + "</svg>\n";
}

}  // namespace examples
