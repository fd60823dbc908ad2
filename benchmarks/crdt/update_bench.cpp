// SPDX-License-Identifier: BSL-1.0

// What a service with its own database calls: crdt::update beside the bare changes, a cart of or_counters beside one of
// pn_counters, and the plain LWW write beside that with a given timestamp.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/fields.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/update.hpp>

#include "support/sweep.hpp"

namespace {

constexpr coterie::causality::replica_id shop_replica{1, 1};
constexpr std::size_t shop_calls = 5000;

template <class Counter>
using counted_items = coterie::crdt::or_map<std::string, Counter>;

/// The keys of the calls, each one of `size`.
std::vector<std::string> called_items(std::size_t size) {
    std::vector<std::string> items;
    items.reserve(shop_calls);
    for (std::size_t i = 0; i < shop_calls; ++i)
        items.push_back(bench::element<std::string>(bench::element<std::uint64_t>(i) % size));
    return items;
}

template <class Counter>
counted_items<Counter> counted_once(std::size_t size) {
    counted_items<Counter> all;
    for (std::size_t i = 0; i < size; ++i)
        all.increment(shop_replica, bench::element<std::string>(i)).value();
    return all;
}

struct stocked_shop {
    counted_items<coterie::crdt::pn_counter<>> sold, stock;
    COTERIE_CRDT_FIELDS(sold, stock)
};

struct seller {
    const char* name;
    bool wants_delta;
};

void compare_sales(benchmark::State& state, std::size_t size) {
    const std::vector<std::string> items = called_items(size);
    const auto counted = counted_once<coterie::crdt::pn_counter<>>(size);
    const seller with_delta{"coterie", true}, bare{"the two changes", false};
    bench::contest(state, size, with_delta, bare)
        .time("sell", bench::usual_target, [&](const seller& side) {
            stocked_shop shop{counted, counted};
            const auto sell = [&](std::size_t i) {
                const auto change = [&](stocked_shop& s) {
                    bench::keep(s.sold.increment(shop_replica, items[i]));
                    bench::keep(s.stock.decrement(shop_replica, items[i]));
                };
                if (side.wants_delta) return bench::keep(coterie::crdt::update(shop, change));
                change(shop);
            };
            sell(0);  // It builds the index of each map.
            return bench::time_each(shop_calls, sell);
        });
}

template <class Counter>
struct counted_cart {
    const char* name;
    counted_items<Counter> items;
};

void compare_carts(benchmark::State& state, std::size_t size) {
    using coterie::crdt::or_counter, coterie::crdt::pn_counter;
    const std::vector<std::string> items = called_items(size);
    const counted_cart<or_counter<>> exact{"coterie", counted_once<or_counter<>>(size)};
    const counted_cart<pn_counter<>> shared{"pn_counter", counted_once<pn_counter<>>(size)};
    const auto increments = [&](auto& cart) {
        return [&](std::size_t i) { bench::keep(cart.increment(shop_replica, items[i])); };
    };
    bench::contest sides(state, size, exact, shared);
    sides.time("increment", bench::usual_target, [&](const auto& side) {
        auto cart = side.items;
        return bench::time_each(shop_calls, increments(cart));
    });
    sides.time("read", bench::usual_target, [&](const auto& side) {
        auto cart = side.items;
        (void)bench::time_each(shop_calls, increments(cart));
        return bench::time_each(shop_calls, [&](std::size_t i) {
            bench::keep(cart.find_or_default(items[i]).value());
        });
    });
}

struct last_writer {
    const char* name;
    bool gives_timestamp;
};

void compare_lww_writes(benchmark::State& state, std::size_t size) {
    using coterie::causality::hybrid_timestamp;
    const std::vector<std::string> items = called_items(size);
    coterie::crdt::lww_map<std::string, std::uint64_t> filled;
    for (std::size_t i = 0; i < size; ++i)
        filled.assign(shop_replica, coterie::wall_time(), bench::element<std::string>(i), i);
    const last_writer plain{"coterie", false}, given{"assign_at", true};
    bench::contest(state, size, plain, given).time("assign", 1.2, [&](const last_writer& side) {
        auto map = filled;
        return bench::time_each(shop_calls, [&](std::size_t i) {
            const coterie::wall_time now{std::chrono::microseconds(i)};
            bench::keep(
                side.gives_timestamp
                    ? map.assign_at(shop_replica, hybrid_timestamp::from_word(i + 1), items[i], i)
                    : map.assign(shop_replica, now, items[i], i));
        });
    });
}

[[maybe_unused]] const bool updates_registered = [] {
    const auto sizes = {3UZ, 10UZ, 1000UZ, 100'000UZ};
    bench::sweep("crdt::update of two maps", sizes, compare_sales);
    bench::sweep("or_map<string, or_counter>", sizes, compare_carts);
    bench::sweep("lww_map<string> by the wall time", sizes, compare_lww_writes);
    return true;
}();

}  // namespace
