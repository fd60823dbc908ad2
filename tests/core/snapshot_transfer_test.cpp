// SPDX-License-Identifier: BSL-1.0

// The parts of core/detail/snapshot_transfer.hpp by themselves. consensus/snapshot_transfer_test.cpp tests their users.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/snapshot_transfer.hpp>

#include "support/catch.hpp"

namespace coterie::test {

TEST_CASE("one needless retransmission does not set off others") {
    using std::chrono::milliseconds;
    // A part takes less time than the wait for a probe, or several times more.
    const auto part_time = GENERATE(milliseconds(40), milliseconds(300), milliseconds(1'300));
    CAPTURE(part_time.count());
    constexpr std::uint64_t size = 200'000;
    const coterie::detail::transfer_limits limits{.part_bytes = 1'000,
                                                  .max_in_flight_bytes = 100'000,
                                                  .max_in_flight_parts = 256,
                                                  .heartbeat_interval = milliseconds(100),
                                                  .timeout = std::chrono::seconds(1)};
    struct part {
        steady_time arrives_at;
        std::uint64_t offset;
        std::size_t size;
    };
    std::deque<part> link;
    coterie::detail::transfer_window window;
    steady_time now;
    std::uint64_t sent = 0;
    std::uint64_t received = 0;
    bool has_gone_back = false;
    const auto send = [&](std::uint64_t offset, std::size_t bytes) {
        const steady_time begin = link.empty() ? now : link.back().arrives_at;
        link.push_back({bytes == 0 ? begin : begin + part_time, offset, bytes});
        sent += bytes;
    };
    for (; received < size && sent < 3 * size; now += milliseconds(10)) {
        for (; !link.empty() && link.front().arrives_at <= now; link.pop_front()) {
            if (link.front().offset == received) received += link.front().size;
            (void)window.take_response(received, now, limits);
        }
        if (received >= size / 4 && !has_gone_back) {
            // The link stalls until a probe has left, and then an old response arrives again.
            window.fill(size, now, limits, send);
            for (part& p : link) p.arrives_at += 10 * limits.timeout;
            for (int step = 0; step < 10; ++step) {
                now += limits.timeout;
                window.probe(now, now, limits, send);
            }
            has_gone_back = window.take_response(received, now, limits);
            REQUIRE(has_gone_back);
        }
        window.fill(size, now, limits, send);
        window.probe(now, now, limits, send);
    }
    CHECK(received == size);
    CHECK(sent < size + size / 10);
}

TEST_CASE("a part adds exactly the bytes that follow those that have arrived") {
    std::vector<std::byte> whole(8);
    for (std::size_t i = 0; i < whole.size(); ++i) whole[i] = static_cast<std::byte>(i);
    const auto first = [&](std::size_t count) {
        return std::vector(whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(count));
    };
    for (std::size_t arrived = 0; arrived <= whole.size(); ++arrived)
        for (std::size_t begin = 0; begin <= whole.size(); ++begin)
            for (std::size_t end = begin; end <= whole.size(); ++end) {
                std::vector<std::byte> state = first(arrived);
                coterie::detail::add_part(state, std::span(whole).subspan(begin, end - begin),
                                          begin);
                REQUIRE(state == first(begin > arrived ? arrived : std::max(arrived, end)));
            }
}

}  // namespace coterie::test
