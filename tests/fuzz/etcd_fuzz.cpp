// SPDX-License-Identifier: BSL-1.0

// Any answers as etcd's: each question gets one answer, whatever comes, and soon after nothing comes any more.
//
// Each line of the input is a step. The first character says which one: a question, time, or an answer, which is the rest of the line.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/etcd_protocol.hpp>
#include <coterie/adapt/http_transport.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

#include "decoded.hpp"

namespace {

using namespace coterie;
using adapt::http_kind;
using coordination::request_kind;
using fuzz::demand;

/// A client, and an etcd that says what the input has.
class exchange {
public:
    explicit exchange(std::string user)
        : protocol_({.user = std::move(user), .max_watches = 2, .max_history_bytes = 1000}) {}

    void step(std::string_view line) {
        const char what = line.front();
        const std::string_view text = line.substr(1);
        switch (what) {
            case 'a': return answer(http_kind::answer, text);
            case 'n': return answer(http_kind::answer, text, 404);
            case 'l': return answer(http_kind::line, text);
            case 'u': return answer(http_kind::unreachable, {});
            case 'x': return answer(http_kind::lost, {});
            case 'o': return answer(http_kind::too_long, {});
            case 't': return pass(std::chrono::seconds(1));
            default: return ask(what, text);
        }
    }
    /// Nothing comes any more, and all questions have an answer.
    void end() {
        for (int i = 0; i < 30; ++i) pass(std::chrono::seconds(1));
        demand(open_.empty());
        demand(protocol_.status().waiting == 0);
        demand(protocol_.status().watches == 0);
        demand(!protocol_.next_deadline().has_value());
    }

private:
    void ask(char what, std::string_view text) {
        const auto revision = static_cast<std::uint64_t>(what & 7);
        const std::string key = text.starts_with('~') ? "a/~" : std::string(text.substr(0, 1));
        open_.insert(next_);
        protocol_.ask(what < 'A' ? "a" : "b",
                      {.number = next_++,
                       .asked = {.what = static_cast<request_kind>((what >> 3) & 7),
                                 .lease = 1,
                                 .ttl = std::chrono::seconds(2),
                                 .revision = revision,
                                 .keys = {.key = key, .is_prefix = text.size() > 1},
                                 .changes = {.when = {{.key = key, .modified = revision}},
                                             .then = {coordination::put(key, "1")}}}},
                      now_, out_);
        carry_out();
    }
    /// The oldest request that is under way is told.
    void answer(http_kind what, std::string_view text, int status = 0) {
        if (sent_.empty()) return;
        const std::uint64_t number = sent_.front();
        if (what != http_kind::line) sent_.pop_front();
        (void)protocol_.receive(
            {}, {.what = what, .number = number, .text = std::string(text), .status = status}, now_,
            out_);
        carry_out();
    }
    void pass(std::chrono::nanoseconds d) {
        now_ += d;
        protocol_.tick(now_, out_);
        carry_out();
    }
    void carry_out() {
        for (const auto& m : out_.messages) {
            if (m.message.what == http_kind::close)
                std::erase(sent_, m.message.number);
            else
                sent_.push_back(m.message.number);
        }
        for (const auto& e : out_.events) demand(open_.erase(e.event.number) == 1);
        out_.clear();
    }

    adapt::etcd_protocol protocol_;
    adapt::etcd_protocol::output out_;
    steady_time now_{std::chrono::hours(1)};
    std::uint64_t next_ = 1;
    std::set<std::uint64_t> open_;    // questions without an answer
    std::deque<std::uint64_t> sent_;  // requests that are under way
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string input(reinterpret_cast<const char*>(data), size);
    std::string_view rest = input;
    exchange x(rest.starts_with('U') ? "user" : "");
    while (!rest.empty()) {
        const std::string_view line = rest.substr(0, rest.find('\n'));
        if (!line.empty()) x.step(line);
        rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    }
    x.end();
    return 0;
}
