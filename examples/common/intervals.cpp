// SPDX-License-Identifier: BSL-1.0

#include "common/intervals.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <tuple>

#include <fmt/format.h>

#include <coterie/core/printable.hpp>

namespace examples {
namespace {

constexpr std::size_t longest_text = 72;

/// One line without control characters, of `longest` columns at most. A longer text loses whole characters in its middle.
std::string printable(std::string_view text, std::size_t longest = longest_text) {
    const std::size_t width = coterie::columns(text), half = (longest - 3) / 2;
    std::string line;
    std::size_t column = 0;
    coterie::for_each_printable(text, [&](char32_t code, std::string_view bytes) {
        const std::size_t begin = column;
        column += coterie::columns(code, bytes);
        if (width <= longest || column <= half || begin >= width - half)
            line += bytes;
        else if (begin <= half)
            line += "...";
    });
    return line;
}

std::string in_xml(std::string_view text) {
    std::string escaped;
    coterie::append_xml(escaped, text);
    return escaped;
}

/// Of each time that something begins or ends at, which one it is.
std::map<std::int64_t, int> ranks_of(const std::vector<interval>& intervals) {
    std::map<std::int64_t, int> ranks;
    for (const interval& i : intervals) ranks[i.begin] = ranks[i.end] = 0;
    int rank = 0;
    for (auto& [time, of_it] : ranks) of_it = rank++;
    return ranks;
}

/// One picture, and how large it came out.
class svg_picture {
public:
    svg_picture(const picture& drawn, int top) : picture_(&drawn), intervals_(drawn.intervals) {
        std::sort(intervals_.begin(), intervals_.end(), [](const interval& a, const interval& b) {
            return std::tie(a.begin, a.client, a.end) < std::tie(b.begin, b.client, b.end);
        });
        choose_intervals();
        text_ = fmt::format("<g transform=\"translate(0,{})\">\n", top) + heading();
        for (const auto& [client, of_it] : lanes_) text_ += draw_lane(client);
        for (const interval& i : intervals_) text_ += draw(i);
        text_ += "</g>\n";
    }

    [[nodiscard]] const std::string& text() const { return text_; }
    [[nodiscard]] int height() const {
        return top_lane + static_cast<int>(lanes_.size()) * lane_height + margin;
    }

    static constexpr int width = 1000;  // what a page can show

private:
    static constexpr int margin = 20, left = 110, top_lane = 82, lane_height = 34, bar = 22;
    static constexpr int letter = 7, step = 14;

    [[nodiscard]] std::string label(const interval& i) const {
        return printable(i.text, longest_label_);
    }
    [[nodiscard]] int label_width(const interval& i) const {
        return static_cast<int>(coterie::columns(label(i))) * letter;
    }

    /// Finds what fits the width: with shorter labels if need be, and then without the earliest intervals.
    void choose_intervals() {
        for (longest_label_ = 40; place(); longest_label_ -= 8)
            if (longest_label_ <= 16) break;
        while (intervals_.size() > 1 && place()) {
            intervals_.erase(intervals_.begin() + (intervals_.front().is_blamed ? 1 : 0));
            ++left_out_;
        }
    }

    /// Gives each client a lane and each time a place: so far apart that no label covers the next bar in its lane.
    /// Returns: whether that is too wide.
    bool place() {
        ranks_ = ranks_of(intervals_);
        lanes_.clear();
        for (const interval& i : intervals_) lanes_[i.client] = 0;
        int lane = 0;
        for (auto& [client, of_it] : lanes_) of_it = lane++;

        x_.assign(ranks_.size(), left);
        std::map<std::uint64_t, const interval*> last;  // of each client
        int right = left;
        auto next = intervals_.begin();
        for (const auto& [time, rank] : ranks_) {
            int& x = x_[static_cast<std::size_t>(rank)];
            if (rank > 0) x = x_[static_cast<std::size_t>(rank) - 1] + step;
            for (; next != intervals_.end() && next->begin == time; ++next) {
                if (const interval*& before = last[next->client];
                    before != nullptr && before->end <= time)
                    x = std::max(x, x_at(before->end) + label_width(*before) + step);
                last[next->client] = &*next;
            }
        }
        for (const interval& i : intervals_)
            right = std::max(right, x_at(i.end) + label_width(i) + step);
        return right > width - margin;
    }

    [[nodiscard]] int x_at(std::int64_t time) const {
        return x_[static_cast<std::size_t>(ranks_.at(time))];
    }
    [[nodiscard]] int y_of(std::uint64_t client) const {
        return top_lane + lanes_.at(client) * lane_height;
    }

    /// What is drawn, and what is not.
    [[nodiscard]] std::string note() const {
        std::string text = fmt::format("Drawn: {} of the {} operations in the history.",
                                       intervals_.size(), picture_->recorded);
        if (left_out_ != 0)
            text +=
                fmt::format(" Left out: {} earlier operations that are needed as well.", left_out_);
        return text;
    }

    [[nodiscard]] std::string heading() const {
        return fmt::format(
            "<text x=\"{0}\" y=\"26\" font-size=\"15\" font-weight=\"bold\">{1}</text>\n"
            "<text x=\"{0}\" y=\"46\" fill=\"#555\">{2}</text>\n"
            "<text x=\"{0}\" y=\"64\" fill=\"#555\">{3}</text>\n",
            margin, in_xml(printable(picture_->title, 100)),
            in_xml(printable(picture_->subtitle, 140)), note());
    }

    [[nodiscard]] std::string draw_lane(std::uint64_t client) const {
        const int y = y_of(client) + bar / 2;
        return fmt::format(
            "<text x=\"{}\" y=\"{}\">client {}</text>\n<path d=\"M{} {}H{}\" stroke=\"#ccc\"/>\n",
            margin, y + 4, client, left - 10, y, width - margin);
    }

    /// A bar, and its label in it if there is room, or else behind it.
    [[nodiscard]] std::string draw(const interval& i) const {
        const int x = x_at(i.begin), y = y_of(i.client), length = std::max(8, x_at(i.end) - x);
        const bool fits = label_width(i) + step <= length;
        return fmt::format(
            "<g><title>client {}, {} to {}: {}</title>\n"
            "<rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\" rx=\"4\" fill=\"{}\" "
            "stroke=\"{}\"/>\n<text x=\"{}\" y=\"{}\" stroke=\"white\" stroke-width=\"{}\" "
            "paint-order=\"stroke\">{}</text></g>\n",
            i.client, i.begin, i.end, in_xml(i.text), x, y, length, bar,
            i.is_blamed ? "#fcd5ce" : "#dbe9f6", i.is_blamed ? "#c1121f" : "#457b9d",
            fits ? x + 8 : x + length + 4, y + 15, fits ? 0 : 4, in_xml(label(i)));
    }

    const picture* picture_;
    std::vector<interval> intervals_;  // those that are drawn, by their begin
    std::map<std::int64_t, int> ranks_;
    std::map<std::uint64_t, int> lanes_;
    std::vector<int> x_;  // of each rank
    std::size_t longest_label_ = 40, left_out_ = 0;
    std::string text_;
};

}  // namespace

std::string draw_intervals(std::vector<interval> intervals) {
    std::sort(intervals.begin(), intervals.end(), [](const interval& a, const interval& b) {
        return a.begin != b.begin ? a.begin < b.begin : a.end < b.end;
    });
    const auto ranks = ranks_of(intervals);
    std::string text;
    for (const interval& i : intervals) {
        const auto begin = static_cast<std::size_t>(ranks.at(i.begin)) * 2;
        const auto end = std::max(begin + 1, static_cast<std::size_t>(ranks.at(i.end)) * 2);
        const std::string line =
            std::string(begin, ' ') + '|' + std::string(end - begin - 1, '-') + '|';
        text += fmt::format("   client {:<6}{:<{}} {}{}\n", i.client, line, 2 * ranks.size(),
                            printable(i.text), i.is_blamed ? "   <--" : "");
    }
    return text;
}

std::string draw_svg(const std::vector<picture>& pictures) {
    std::string body;
    int height = 0;
    for (const picture& p : pictures) {
        const svg_picture drawn(p, height);
        body += drawn.text();
        height += drawn.height();
    }
    return fmt::format(
               "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {0} {1}\" width=\"{0}\" "
               "height=\"{1}\" font-family=\"sans-serif\" font-size=\"12\">\n"
               "<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n",
               svg_picture::width, height) +
           body + "</svg>\n";
}

}  // namespace examples
