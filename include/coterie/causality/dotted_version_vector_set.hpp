// SPDX-License-Identifier: BSL-1.0
#pragma once

// The values of one key in a store like Dynamo, where many clients write through few servers. A client reads values
// and a context, and writes with that context. The write replaces the values that the client has read. Other values
// stay beside the new one: they are siblings.
//
//   causality::dotted_version_vector_set<std::string> key;
//   const auto context = key.context();                // goes to the client, with key.values()
//   auto dot = key.put(context, "new", server);        // comes back with the value
//   key.merge(other_server);                           // read repair, anti-entropy
//
// The context counts events of servers, so it does not grow with the number of clients. Each value has a dot of its
// own. So two clients that write in turn leave two siblings. With a version vector alone they would add one more each
// time.
//
// Source: Almeida, Baquero, Gonçalves, Preguiça and Fonte, "Scalable and Accurate Causality Tracking for Eventually
// Consistent Stores", DAIS 2014; Preguiça et al., "Dotted Version Vectors", arXiv:1011.5808.

#include <algorithm>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/causality/detail/clock_as_key.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/partial_order.hpp>  // IWYU pragma: export
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hashable.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// The values of one key that no later write has replaced.
///
/// A regular type, partially ordered by what it has seen: see `compare`. `total_less` orders it totally, if its values
/// have a total order, or no `<` and a codec.
/// Complexity: linear in the number of servers and of siblings. Thread safety: only concurrent reads are safe.
template <std::regular Value, replica_name Replica = replica_id>
class dotted_version_vector_set {
public:
    /// The type of the context, which a client returns to say what it has read.
    using context_type = version_vector<Replica>;

    /// Writes a value at server `r`. It replaces the values that `context` has seen. Returns: the name of the write.
    /// Errors: counter_exhausted; then nothing changes.
    expected<dot<Replica>, causality_errc> put(const context_type& context, Value value,
                                               const Replica& r) {
        const auto own = place_of(r);
        const bool is_there = own != servers_.end() && own->replica == r;
        const std::uint64_t last = std::max(is_there ? own->counter : 0, context.at(r));
        if (last >= max_counter) return unexpected(causality_errc::counter_exhausted);
        // The copies that may throw are before all changes.
        server written{r, last + 1, {}};
        written.values.push_back(std::move(value));
        if (is_there) {
            const std::size_t unseen = count_after(*own, context.at(r));
            written.values.insert(written.values.end(), own->values.begin(),
                                  own->values.begin() + static_cast<std::ptrdiff_t>(unseen));
        }
        see(context);
        acquire(r) = std::move(written);
        return dot<Replica>{r, last + 1};
    }

    /// Removes the values that `context` has seen.
    void remove(const context_type& context) { see(context); }

    /// Returns the values, ordered by server, with the latest first.
    [[nodiscard]] std::vector<Value> values() const {
        std::vector<Value> all;
        for (const server& s : servers_) all.insert(all.end(), s.values.begin(), s.values.end());
        return all;
    }

    /// Returns the number of values.
    [[nodiscard]] std::size_t size() const noexcept {
        std::size_t n = 0;
        for (const server& s : servers_) n += s.values.size();
        return n;
    }

    /// Returns true if there is no value.
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }

    /// Returns the context for a client that reads the values now.
    [[nodiscard]] context_type context() const {
        context_type all;
        for (const server& s : servers_) all.raise(s.replica, s.counter);
        return all;
    }

    /// Adds the values of `other`, and removes each value that the other side has seen and replaced.
    void merge(const dotted_version_vector_set& other);

    friend bool operator==(const dotted_version_vector_set&,
                           const dotted_version_vector_set&) = default;

    /// Defines the order for `compare`, `happened_before`, `concurrent`, `<=` and `>=`.
    friend std::partial_ordering causal_ordering(const dotted_version_vector_set& a,
                                                 const dotted_version_vector_set& b) {
        if (a == b) return std::partial_ordering::equivalent;
        dotted_version_vector_set joined = a;
        joined.merge(b);
        if (joined == b) return std::partial_ordering::less;
        return joined == a ? std::partial_ordering::greater : std::partial_ordering::unordered;
    }

private:
    friend struct codec<dotted_version_vector_set>;
    friend struct detail::clock_as_key<dotted_version_vector_set>;

    // Of a server's writes the last so many are alive: values[i] is that of counter - i.
    struct server {
        Replica replica;
        std::uint64_t counter = 0;
        std::vector<Value> values;

        friend bool operator==(const server& a, const server& b) {
            return a.replica == b.replica && a.counter == b.counter &&
                   std::equal(a.values.begin(), a.values.end(), b.values.begin(), b.values.end(),
                              coterie::detail::is_same_value<Value>);
        }
    };

    [[nodiscard]] auto place_of(const Replica& r) const {
        return std::lower_bound(servers_.begin(), servers_.end(), r,
                                [](const server& s, const Replica& x) { return s.replica < x; });
    }
    server& acquire(const Replica& r) {
        const auto at = servers_.begin() + (place_of(r) - servers_.cbegin());
        if (at != servers_.end() && at->replica == r) return *at;
        return *servers_.insert(at, server{r, 0, {}});
    }

    /// Returns how many of a server's values were written after its write `counter`.
    static std::size_t count_after(const server& s, std::uint64_t counter) noexcept {
        const std::uint64_t later = s.counter > counter ? s.counter - counter : 0;
        return later < s.values.size() ? static_cast<std::size_t>(later) : s.values.size();
    }
    /// Of a server's values those from `counter` + 1 on stay.
    static void drop_up_to(server& s, std::uint64_t counter) {
        const auto alive = static_cast<std::ptrdiff_t>(count_after(s, counter));
        s.values.erase(s.values.begin() + alive, s.values.end());
    }

    /// Adds the servers that are not there yet, all at once: each by itself would move those after it.
    void acquire_all(const context_type& context) {
        std::vector<server> news;
        auto own = servers_.begin();
        for (const Replica& r : context.replicas()) {
            while (own != servers_.end() && own->replica < r) ++own;
            if (own == servers_.end() || !(own->replica == r)) news.push_back(server{r, 0, {}});
        }
        if (news.empty()) return;
        std::vector<server> all;
        all.reserve(servers_.size() + news.size());
        // NOLINTBEGIN(misc-include-cleaner): <vector> has these iterators too, and <iterator> costs 3,000 lines
        std::merge(std::make_move_iterator(servers_.begin()),
                   std::make_move_iterator(servers_.end()), std::make_move_iterator(news.begin()),
                   std::make_move_iterator(news.end()), std::back_inserter(all),
                   [](const server& a, const server& b) { return a.replica < b.replica; });
        // NOLINTEND(misc-include-cleaner)
        servers_ = std::move(all);
    }

    /// Everything in a context was seen, and is replaced.
    void see(const context_type& context) {
        acquire_all(context);
        for (std::size_t i = 0; i < context.size(); ++i) {
            server& s = acquire(context.replicas()[i]);
            drop_up_to(s, context.counters()[i]);
            if (s.counter < context.counters()[i]) s = server{s.replica, context.counters()[i], {}};
        }
    }

    std::vector<server> servers_;  // by replica
};

// --- details ---------------------------------------------------------------------------------------

template <std::regular Value, replica_name Replica>
void dotted_version_vector_set<Value, Replica>::merge(const dotted_version_vector_set& other) {
    if (&other == this) return;
    // The copies that may throw are before all changes.
    std::vector<std::vector<Value>> newer;
    for (const server& theirs : other.servers_) {
        const auto own = place_of(theirs.replica);
        const bool is_there = own != servers_.end() && own->replica == theirs.replica;
        if (!is_there || own->counter < theirs.counter) newer.push_back(theirs.values);
    }
    auto next = newer.begin();
    acquire_all(other.context());
    for (const server& theirs : other.servers_) {
        server& mine = acquire(theirs.replica);
        // Writes up to these are dead: replaced on one side at least.
        const std::uint64_t my_dead = mine.counter - mine.values.size();
        const std::uint64_t their_dead = theirs.counter - theirs.values.size();
        if (mine.counter < theirs.counter) {
            mine.counter = theirs.counter;
            mine.values = std::move(*next++);
        }
        drop_up_to(mine, std::max(my_dead, their_dead));
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

/// A count; for each server its replica, its counter, a count of values, and those, the latest first.
template <coterie::encodable Value, coterie::encodable Replica>
struct coterie::codec<coterie::causality::dotted_version_vector_set<Value, Replica>> {
    using set = causality::dotted_version_vector_set<Value, Replica>;

    static void encode(writer& w, const set& x) {
        w.varint(x.servers_.size());
        for (const auto& s : x.servers_) {
            encode_to(w, s.replica);
            w.varint(s.counter);
            encode_to(w, s.values);
        }
    }
    /// Errors: invalid_value where servers are not in order, have counted nothing, or have more values than
    /// writes; limit_exceeded where a counter is above max_counter.
    [[nodiscard]] static expected<set, decode_error> decode(reader& r) {
        set x;
        const std::size_t size = r.count(2);
        x.servers_.reserve(r.reservable(size, sizeof(typename set::server)));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            auto replica = r.value<Replica>();
            if (r.ok() && i > 0 && !(x.servers_.back().replica < replica))
                r.fail(decode_errc::invalid_value);
            const std::uint64_t counter = r.varint();
            if (r.ok() && counter == 0) r.fail(decode_errc::invalid_value);
            if (r.ok() && counter > causality::max_counter) r.fail(decode_errc::limit_exceeded);
            auto values = r.value<std::vector<Value>>();
            if (r.ok() && values.size() > counter) r.fail(decode_errc::invalid_value);
            x.servers_.push_back({std::move(replica), counter, std::move(values)});
        }
        return r.result(std::move(x));
    }
};

template <class Value, class Replica>
struct coterie::detail::printer<coterie::causality::dotted_version_vector_set<Value, Replica>> {
    template <class Writer>
        requires can_print<Writer, std::vector<Value>> && can_print<Writer, Replica>
    static void write(Writer& out, const causality::dotted_version_vector_set<Value, Replica>& x) {
        out(x.values(), " at ", x.context());
    }
};

template <class Value, class Replica>
struct coterie::causality::detail::clock_as_key<
    coterie::causality::dotted_version_vector_set<Value, Replica>> {
    using set = dotted_version_vector_set<Value, Replica>;

    static bool is_less(const set& a, const set& b) {
        const version_vector<Replica> seen_by_a = a.context();
        const version_vector<Replica> seen_by_b = b.context();
        if (seen_by_a != seen_by_b) return total_less()(seen_by_a, seen_by_b);
        // Both know the same writes. The one that has removed more of them is later.
        for (std::size_t i = 0; i < a.servers_.size(); ++i) {
            const std::size_t in_a = a.servers_[i].values.size();
            const std::size_t in_b = b.servers_[i].values.size();
            if (in_a != in_b) return in_a > in_b;
        }
        // The sets of two keys may have other values under the same dots.
        return std::ranges::lexicographical_compare(a.values(), b.values(),
                                                    coterie::detail::is_less_value<Value>);
    }

    static std::uint64_t hash(const set& versions) {
        std::uint64_t sum = detail::with_hash_of(versions.size(), versions.context());
        if constexpr (hashable<Value>) {
            for (const Value& value : versions.values()) {
                // All NaNs are one value here, but their bits differ.
                if (!coterie::detail::has_nan(value)) sum = detail::with_hash_of(sum, value);
            }
        }
        return sum;
    }
};
