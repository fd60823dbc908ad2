// SPDX-License-Identifier: BSL-1.0
#include "members/screen.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <cstdio>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include <coterie/core/clock.hpp>
#include <coterie/core/printable.hpp>

#include "common/time_text.hpp"
#include "members/node.hpp"
#include "members/text.hpp"

namespace examples {

namespace {

std::string now_text() {
    return time_text(std::chrono::floor<std::chrono::milliseconds>(coterie::system_clock::now()));
}

std::string place_text(std::string_view name, std::string_view listens_at) {
    std::string text;
    coterie::append_printable(text, name);
    return fmt::format("{} listens at {}; Ctrl-C leaves", text, listens_at);
}

/// In one piece, so that nobody sees half a line or half a table.
void put(std::string_view text) {
    std::fwrite(text.data(), 1, text.size(), stdout);
    std::fflush(stdout);
}

class text_lines final : public screen {
public:
    void begin(std::string_view name, std::string_view listens_at) override {
        put(fmt::format("{}  {}\n", now_text(), place_text(name, listens_at)));
    }
    void tell(const happening& h, const member_node& /*members*/) override {
        put(fmt::format("{}  {}\n", now_text(), event_text(h)));
    }
    void refresh(const member_node& /*members*/) override {}
};

class json_lines final : public screen {
public:
    void begin(std::string_view name, std::string_view listens_at) override {
        put(event_json(now_text(), {.what = "listening",
                                    .member = std::string(name),
                                    .detail = std::string(listens_at)}) +
            '\n');
    }
    void tell(const happening& h, const member_node& /*members*/) override {
        put(event_json(now_text(), h) + '\n');
    }
    void refresh(const member_node& members) override {
        put(table_json(now_text(), members.rows()) + '\n');
    }
};

/// Draws the table over the one before, and below it what has happened last.
class live_table final : public screen {
public:
    void begin(std::string_view name, std::string_view listens_at) override {
        put(place_text(name, listens_at) + "\n\n");
    }
    void tell(const happening& h, const member_node& members) override {
        latest_ += now_text().substr(11, 8) + "  " + event_text(h) + '\n';
        if (++events_ > most_events) latest_.erase(0, latest_.find('\n') + 1);
        refresh(members);
    }
    void refresh(const member_node& members) override {
        const std::string text = table_text(members.rows(), colours::ansi) + '\n' + latest_;
        winsize window{};
        const bool is_known = ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_row > 1;
        const std::size_t room = is_known ? window.ws_row - std::size_t{1} : 23;
        std::string drawn = long_lines_are_cut;
        if (lines_ > 0) drawn += fmt::format("\x1b[{}A", lines_);
        lines_ = 0;
        for (std::size_t at = 0; at < text.size() && lines_ < room; ++lines_) {
            const std::size_t end = text.find('\n', at);
            drawn.append(text, at, end - at) += rest_of_line_is_empty;
            at = end + 1;
        }
        put(drawn + rest_of_screen_is_empty + long_lines_are_wrapped);
    }

private:
    static constexpr std::size_t most_events = 10;
    static constexpr const char* long_lines_are_cut = "\x1b[?7l";
    static constexpr const char* long_lines_are_wrapped = "\x1b[?7h";
    static constexpr const char* rest_of_line_is_empty = "\x1b[K\n";
    static constexpr const char* rest_of_screen_is_empty = "\x1b[J";

    std::string latest_;
    std::size_t events_ = 0;
    std::size_t lines_ = 0;  // of the last table
};

}  // namespace

std::unique_ptr<screen> screen::open(bool wants_json) {
    if (wants_json) return std::make_unique<json_lines>();
    if (::isatty(STDOUT_FILENO) == 1) return std::make_unique<live_table>();
    return std::make_unique<text_lines>();
}

}  // namespace examples
