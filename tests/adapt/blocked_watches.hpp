// SPDX-License-Identifier: BSL-1.0
#pragma once

// Counts the bytes that wait behind a blocked handler, on any link.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/client_options.hpp>
#include <coterie/coordination/transaction.hpp>

#include "adapt/faulty_link.hpp"
#include "support/catch.hpp"

namespace coterie::test {

/// Watches a range that outgrows `max_backlog_bytes` while a handler blocks. `connect()` returns a link to one store.
template <class Connect>
void check_backlog_limit(Connect connect, coordination::client_options options = {}) {
    constexpr std::size_t watch_count = 8;
    constexpr std::size_t limit = 20'000;
    // A few values that are each above the limit, or many small ones.
    const auto value_size = GENERATE(std::size_t{40'000}, std::size_t{4'000});
    const std::size_t key_count = 8 * limit / value_size;
    const std::string range = "backlog" + std::to_string(value_size) + '/';
    CAPTURE(value_size);
    adapt::coordinator writer(connect(), options);
    options.max_backlog_bytes = limit;
    // The link is cut for a moment below.
    options.patience = std::chrono::milliseconds(500);
    options.poll_patience = std::chrono::seconds(2);
    link_faults faults;
    adapt::coordinator reader(faults.around(connect()), options);

    std::vector<std::atomic<std::size_t>> bytes(watch_count);
    std::vector<std::atomic<bool>> is_current(watch_count);
    std::vector<adapt::holding> watches;
    watches.reserve(watch_count);
    std::atomic<std::size_t> events = 0;
    for (std::size_t i = 0; i < watch_count; ++i) {
        const auto count_bytes = [&, i](const coordination::client_event& e) {
            for (const coordination::key_value& k : e.keys) {
                bytes[i] += k.value.size();
                if (k.key == range + "last") is_current[i] = true;
            }
            ++events;
        };
        watches.push_back(reader.watch(coordination::all_below(range), count_bytes));
    }
    CHECK(comes_true([&] { return events >= watch_count; }));
    std::atomic<bool> is_reached = false;
    std::atomic<bool> is_open = false;
    const adapt::holding blocker = reader.watch({"blocker"}, [&](const auto& /*event*/) {
        is_reached = true;
        is_open.wait(false);
    });
    CHECK(comes_true([&] { return is_reached.load(); }));

    const auto set = [&](const std::string& key, const std::string& value) {
        CHECK(writer.commit({.then = {coordination::put(range + key, value)}}).has_value());
    };
    for (std::size_t i = 0; i < key_count; ++i)
        set(std::to_string(i), std::string(value_size, 'v'));

    // Without the store, the handlers get just what has waited. The first event of a new watch queues behind that.
    std::atomic<bool> is_drained = false;
    const adapt::holding marker =
        reader.watch({"marker"}, [&](const auto& /*event*/) { is_drained = true; });
    CHECK(comes_true([&] { return faults.seen().polled.contains("marker"); }));
    faults.cut(true);
    is_open = true;
    is_open.notify_all();
    CHECK(comes_true([&] { return is_drained.load(); }));
    CHECK(std::ranges::count_if(bytes, [](const auto& waited) { return waited > limit; }) <= 1);

    faults.cut(false);
    set("last", "");
    CHECK(comes_true([&] { return std::ranges::all_of(is_current, std::identity()); }));
}

}  // namespace coterie::test
