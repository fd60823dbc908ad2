// SPDX-License-Identifier: BSL-1.0
// A handle sets adjacent futures in reverse order, which saves their threads a wake-up for each. Callbacks must not notice.
#include <coterie/adapt/asio_handle.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/use_future.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/protocol.hpp>

#include "support/catch.hpp"

namespace {

/// A protocol that only numbers the calls that it gets.
struct ticket_counter {
    using address = std::string;
    using message = std::string;
    enum class error : std::uint8_t {
        none
    };
    using output = coterie::protocol_output<std::string, std::string, int>;
    struct status_type {
        void append_to(std::string& /*out*/) const {}
    };

    void start(coterie::steady_time, output&) {}
    std::expected<void, error> receive(const address&, const message&, coterie::steady_time,
                                       output&) {
        return {};
    }
    void tick(coterie::steady_time, output&) {}
    [[nodiscard]] std::optional<coterie::steady_time> next_deadline() const { return std::nullopt; }
    [[nodiscard]] status_type status() const { return {}; }

    std::size_t next = 0;
};

}  // namespace

TEST_CASE("a callback of a handle runs after all earlier futures, and before all later ones") {
    using ticket = coterie::call_result<std::size_t, coterie::nothing>;
    asio::io_context io;
    const auto node = coterie::adapt::asio_host::open(
                          io, {.name = "a", .cluster = "test", .listen = "127.0.0.1:0"})
                          .value();
    const auto handle = node->handle(*node->add("tickets", ticket_counter()).value());
    const auto draw = [](ticket_counter& counter, auto, auto&) { return counter.next++; };
    const std::chrono::hours timeout(1);

    std::vector<std::future<ticket>> futures;
    const auto count_ready = [&futures] {
        return std::ranges::count_if(futures, [](const std::future<ticket>& future) {
            return future.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
        });
    };
    std::vector<std::size_t> tickets_of_callbacks;
    std::vector<std::ptrdiff_t> ready_at_callbacks;
    const auto callback = [&](const ticket& drawn) {
        tickets_of_callbacks.push_back(drawn.value());
        ready_at_callbacks.push_back(count_ready());
    };
    for (const char token : std::string_view("cfffccfcff")) {
        if (token == 'f')
            futures.push_back(handle.call(draw, timeout, asio::use_future));
        else
            handle.call(draw, timeout, callback);
    }
    while (count_ready() < 6 || tickets_of_callbacks.size() < 4) io.run_one();

    CHECK(tickets_of_callbacks == std::vector<std::size_t>{0, 4, 5, 7});
    CHECK(ready_at_callbacks == std::vector<std::ptrdiff_t>{0, 3, 3, 4});
    std::vector<std::size_t> tickets_of_futures;
    tickets_of_futures.reserve(futures.size());
    for (std::future<ticket>& future : futures) tickets_of_futures.push_back(future.get().value());
    CHECK(tickets_of_futures == std::vector<std::size_t>{1, 2, 3, 6, 8, 9});
}
