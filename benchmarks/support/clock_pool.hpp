// SPDX-License-Identifier: BSL-1.0
#pragma once

// The work on clocks and counters, which are both tables with a number for each replica.

#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "support/measure.hpp"
#include "support/plain.hpp"
#include "support/sweep.hpp"

namespace bench {

/// The names of so many replicas, in ascending order.
template <class Replica>
std::vector<Replica> replica_names(std::size_t count) {
    constexpr std::uint64_t lowest = std::uint64_t{1} << 63;  // all have 19 digits
    std::vector<Replica> names;
    names.reserve(count);
    for (std::size_t i = 0; i < count; ++i) {
        const std::uint64_t number = lowest + i * 700'000'001;
        if constexpr (std::same_as<Replica, std::string>) {
            names.push_back("node:" + std::to_string(number));
        } else {
            names.push_back({number, 1});
        }
    }
    return names;
}

/// A clock in which each replica has counted to `events`. It lacks the replicas whose index is `absent` modulo 8.
struct shape {
    int events = 1;
    std::size_t absent = 8;
    friend auto operator<=>(const shape&, const shape&) = default;
};
inline constexpr shape complete{}, ahead{.events = 2}, lacking{.absent = 1},
    ahead_and_lacking{2, 2};

/// One side of a contest of clocks or counters. Each merge changes its target.
template <class Clock, class Replica>
class clock_pool {
public:
    clock_pool(const char* side, const std::vector<Replica>& replicas)
        : name(side), replicas_(replicas), size_(replicas.size()) {
        for (std::size_t i = 0; i < (size_ > 10'000 ? 100U : 4000U); ++i)
            writers_.push_back(&replicas[element<std::uint64_t>(i) % size_]);
        std::vector<Clock> clocks;
        bytes_ = heap_bytes_of([&] {
            clocks.resize(instances(size_));
            for (Clock& c : clocks) c = make(complete);
            return clocks.data();
        });
        sender_ = clocks[0];
        receiver_ = clocks[0];
    }

    const Clock& clock(shape s) {
        if (!made_.contains(s)) made_.emplace(s, make(s));
        return made_.at(s);
    }

    std::optional<double> comparison(shape a, shape b) {
        if (!walks()) return std::nullopt;
        return time_repeated([&x = clock(a), &y = clock(b)](std::size_t) { keep(compare(x, y)); });
    }

    std::optional<double> merge(shape into, shape from) {
        if (!walks()) return std::nullopt;
        const Clock& source = clock(from);
        std::vector<Clock> copies(instances(size_), clock(into));
        const double cost =
            time_each(copies.size(), [&](std::size_t i) { copies[i].merge(source); });
        require(source <= copies[0] && !(source <= clock(into)), "a merge changes its target");
        return cost;
    }

    /// Passes the count and the work of many increments to `meter`.
    template <class Meter>
    double increments(Meter meter) {
        return meter(writers_.size(),
                     [&](std::size_t i) { keep(sender_.increment(*writers_[i])); });
    }

    /// The same for merges of the deltas of such increments.
    template <class Meter>
    double deltas(Meter meter) {
        std::vector<decltype(sender_.increment(replicas_[0]))> sent;
        sent.reserve(writers_.size());
        for (const Replica* r : writers_) sent.push_back(sender_.increment(*r));
        const double cost = meter(sent.size(), [&](std::size_t i) { receiver_.merge(*sent[i]); });
        require(!walks() || sender_ <= receiver_, "the deltas arrive");
        return cost;
    }

    [[nodiscard]] double bytes_for_each_replica() const {
        return bytes_ / static_cast<double>(instances(size_) * size_);
    }

    const char* name;

private:
    /// A large hash table is far slower to walk than a vector, so it stays out of the rows of whole states.
    [[nodiscard]] bool walks() const {
        return size_ <= 1000 || !std::same_as<Clock, plain::hashed_clock<Replica>>;
    }

    [[nodiscard]] Clock make(shape s) const { return make(s, 0, size_); }

    /// Builds a large counter from halves, so that the set-up does not depend on how fast an increment is.
    [[nodiscard]] Clock make(shape s, std::size_t from, std::size_t to) const {
        if (requires(Clock counter) { counter.value(); } && to - from > 64) {
            const std::size_t middle = from + (to - from) / 2;
            Clock halves = make(s, from, middle);
            halves.merge(make(s, middle, to));
            return halves;
        }
        Clock made;
        for (std::size_t i = from; i < to; ++i) {
            if (i % 8 == s.absent) continue;
            for (int e = 0; e < s.events; ++e) (void)made.increment(replicas_[i]);
        }
        return made;
    }

    const std::vector<Replica>& replicas_;
    std::size_t size_;
    std::vector<const Replica*> writers_;
    double bytes_ = 0;
    Clock sender_, receiver_;
    std::map<shape, Clock> made_;
};

inline constexpr auto timer = [](std::size_t count, auto call) { return time_each(count, call); };

}  // namespace bench
