// SPDX-License-Identifier: BSL-1.0
#pragma once

// Two replicas that reconcile over links that lose, repeat and reorder messages, and what comes of it.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/item_position.hpp>
#include <coterie/replication/range_reconciler.hpp>

#include "support/catch.hpp"

namespace coterie::test {

inline constexpr hash_key cluster_secret{0x0123456789ABCDEF, 0xFEDCBA9876543210};

/// An item with random bytes, as a digest is.
template <std::size_t IdSize>
replication::reconciled_item<IdSize> random_item(rng& random) {
    replication::reconciled_item<IdSize> x{.token = random(), .id = {}};
    for (std::size_t i = 0; i + 8 <= IdSize; i += 8)
        detail::store<std::endian::little>(random(), x.id.data() + i);
    return x;
}

/// What a reconciliation has told.
template <std::size_t IdSize>
struct reconciled {
    std::set<replication::reconciled_item<IdSize>> here, there;
    std::size_t named = 0;  ///< items in events; more than in the sets if one was named twice
    std::optional<replication::reconcile_news> end;
    std::size_t bytes = 0;
    std::size_t messages = 0;  ///< of both; two are a round trip
};

/// How bad links are: of a hundred messages.
struct link_troubles {
    unsigned lost = 0;
    unsigned repeated = 0;
    unsigned late = 0;
};

/// Node 0 asks node 1.
template <std::size_t IdSize>
class replica_pair {
public:
    using reconciler = replication::range_reconciler<IdSize, int>;
    using result = reconciled<IdSize>;

    explicit replica_pair(const replication::reconcile_options& options = {})
        : nodes{reconciler(1, cluster_secret, options), reconciler(2, cluster_secret, options)} {}

    /// Reconciles a range, and calls `meanwhile()` before each message arrives.
    template <class F>
    result run(std::uint64_t first, std::uint64_t last, const link_troubles& troubles, rng& random,
               F&& meanwhile) {
        result r;
        REQUIRE(nodes[0].reconcile(1, first, last, now, out_).has_value());
        std::vector<sent> under_way;
        const auto chance = [&](unsigned percent) { return uniform_below(random, 100) < percent; };
        const auto carry = [&](int from) {
            for (auto& m : out_.messages) {
                REQUIRE(m.to == 1 - from);
                const std::vector<std::byte> bytes = encode(m.message);
                r.bytes += bytes.size();
                ++r.messages;
                if (chance(troubles.lost)) continue;
                for (int copies = chance(troubles.repeated) ? 2 : 1; copies > 0; --copies)
                    under_way.push_back({from, bytes});
            }
            for (auto& e : out_.events) {
                REQUIRE_FALSE(r.end.has_value());
                r.named += e.event.items.size();
                auto& told =
                    e.event.what == replication::reconcile_news::missing_here ? r.here : r.there;
                told.insert(e.event.items.begin(), e.event.items.end());
                if (e.event.what >= replication::reconcile_news::finished) {
                    r.end = e.event.what;
                    REQUIRE(e.event.missing_here + e.event.missing_there == r.named);
                }
            }
            out_.clear();
        };
        carry(0);
        for (int steps = 0; !r.end.has_value(); ++steps) {
            REQUIRE(steps < 1'000'000);
            if (under_way.empty()) {
                REQUIRE(nodes[0].next_deadline().has_value());
                now = std::max(now, *nodes[0].next_deadline());
                nodes[0].tick(now, out_);
                carry(0);
                continue;
            }
            const std::size_t which =
                chance(troubles.late) ? uniform_below(random, under_way.size()) : 0;
            const sent m = under_way[which];
            under_way.erase(under_way.begin() + static_cast<std::ptrdiff_t>(which));
            meanwhile();
            const auto message = decode<replication::reconcile_message>(m.bytes);
            REQUIRE(message.has_value());
            REQUIRE(nodes[1 - m.from].receive(m.from, *message, now, out_).has_value());
            carry(1 - m.from);
        }
        return r;
    }
    result run(std::uint64_t first = 0, std::uint64_t last = ~std::uint64_t{0}) {
        rng random(1);
        return run(first, last, {}, random, [] {});
    }

    reconciler nodes[2];
    steady_time now{};

private:
    struct sent {
        int from;
        std::vector<std::byte> bytes;
    };
    typename reconciler::output out_;
};

}  // namespace coterie::test
