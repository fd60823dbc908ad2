// SPDX-License-Identifier: BSL-1.0
#pragma once

// Most deltas name one or two events. These go into the context before the stores are joined, because one search then
// both adds an event and tells whether it was known. For the library's own headers.

#include <cstddef>
#include <cstdint>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/small_vector.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

enum class event_status : std::uint8_t {
    pending,
    known,
    added
};

/// The few events of a delta, and which of them a replica had seen before.
template <causality::replica_name Replica>
class delta_events {
    using context = causality::causal_context<Replica>;
    using event = causality::dot<Replica>;

public:
    /// Adds the events of `theirs` to `mine`. Returns: false, and adds none, unless they are those of a small delta.
    [[nodiscard, gnu::flatten]] bool add(context& mine, const context& theirs) {
        if (theirs.range_count() > most) return false;
        // A small state with several writers is merged faster as a whole.
        if (causality::detail::context_access::read(theirs).seen.size() > 1) return false;
        std::uint64_t count = 0;
        theirs.for_each_range([&](const causality::dot_range<Replica>& r) {
            if (count <= most) count += r.last - r.first + 1;
            for (std::uint64_t counter = r.first; count <= most && counter <= r.last; ++counter)
                events_.push_back({{r.replica, counter}, event_status::pending});
        });
        if (count > most) return false;
        for (auto& [d, found] : events_)
            found = causality::detail::context_access::add(mine, d) ? event_status::added
                                                                    : event_status::known;
        return true;
    }

    template <class F>
    void for_each_known(F&& f) const {
        for (const auto& [d, found] : events_)
            if (found == event_status::known) f(d);
    }
    [[nodiscard]] bool was_known(const event& d) const {
        bool is_among = false;
        for_each_known([&](const event& known) { is_among = is_among || known == d; });
        return is_among;
    }
    template <class Store>
    [[nodiscard]] bool are_known_alive_in(const Store& store) const {
        bool are_alive = true;
        for_each_known([&](const event& d) { are_alive = are_alive && store.is_alive(d); });
        return are_alive;
    }
    [[nodiscard]] bool was_last_known() const {
        return !events_.empty() && events_.back().found == event_status::known;
    }
    [[nodiscard]] context those_with(event_status wanted) const {
        context some;
        for (const auto& [d, found] : events_)
            if (found == wanted) some.insert(d);
        return some;
    }

private:
    static constexpr std::size_t most = 4;

    struct entry {
        event at;
        event_status found;
    };
    coterie::detail::small_vector<entry, most> events_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
