// SPDX-License-Identifier: BSL-1.0
#pragma once

// Clocks and observed-remove sets as a programmer would write them without a library: in a sorted vector, or in a hash
// table. They have the member names of coterie's types, so that one template measures all of them.
//
// They do less than coterie in three ways. Deltas must arrive in order, counters are not checked for overflow, and the
// hash has no secret key.

#include <algorithm>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>

#include "support/measure.hpp"

namespace bench::plain {

using coterie::causality::replica_id;

template <class Replica = replica_id>
struct dot {
    Replica replica;
    std::uint64_t counter;
    friend auto operator<=>(const dot&, const dot&) = default;
};

constexpr std::partial_ordering order(bool is_behind, bool is_ahead) {
    if (is_behind) return is_ahead ? std::partial_ordering::unordered : std::partial_ordering::less;
    return is_ahead ? std::partial_ordering::greater : std::partial_ordering::equivalent;
}

/// A vector clock, which is also a grow-only counter.
template <class Replica = replica_id>
struct sorted_clock {
    std::vector<dot<Replica>> entries;

    std::optional<dot<Replica>> increment(const Replica& r) { return {{r, ++counter_of(r)}}; }

    void merge(const dot<Replica>& d) {
        std::uint64_t& counter = counter_of(d.replica);
        counter = std::max(counter, d.counter);
    }

    [[nodiscard]] bool contains(const dot<Replica>& d) const {
        const std::size_t i = position(d.replica);
        return i < entries.size() && entries[i].replica == d.replica &&
               entries[i].counter >= d.counter;
    }

    /// Works in place until it meets a replica that this clock lacks.
    void merge(const sorted_clock& other) {
        auto mine = entries.begin();
        for (const auto& theirs : other.entries) {
            for (; mine == entries.end() || mine->replica != theirs.replica; ++mine)
                if (mine == entries.end() || theirs.replica < mine->replica) return rebuild(other);
            mine->counter = std::max(mine->counter, theirs.counter);
            ++mine;
        }
    }

    friend std::partial_ordering compare(const sorted_clock& a, const sorted_clock& b) {
        bool is_behind = false, is_ahead = false;
        auto x = a.entries.begin(), y = b.entries.begin();
        while (x != a.entries.end() && y != b.entries.end()) {
            if (x->replica == y->replica) {
                is_behind |= x->counter < y->counter;
                is_ahead |= x++->counter > y++->counter;
            } else if (x->replica < y->replica) {
                is_ahead = true;
                ++x;
            } else {
                is_behind = true;
                ++y;
            }
        }
        return order(is_behind || y != b.entries.end(), is_ahead || x != a.entries.end());
    }
    friend bool operator<=(const sorted_clock& a, const sorted_clock& b) {
        return std::is_lteq(compare(a, b));
    }

private:
    [[nodiscard]] std::size_t position(const Replica& r) const {
        const auto is_before = [&](const dot<Replica>& e) { return e.replica < r; };
        const auto found = entries.size() <= 32 ? std::ranges::find_if_not(entries, is_before)
                                                : std::ranges::partition_point(entries, is_before);
        return static_cast<std::size_t>(found - entries.begin());
    }

    std::uint64_t& counter_of(const Replica& r) {
        auto at = entries.begin() + static_cast<std::ptrdiff_t>(position(r));
        if (at == entries.end() || at->replica != r) at = entries.insert(at, {r, 0});
        return at->counter;
    }

    void rebuild(const sorted_clock& other) {
        std::vector<dot<Replica>> both;
        both.reserve(entries.size() + other.entries.size());
        auto mine = entries.begin();
        for (const auto& theirs : other.entries) {
            while (mine != entries.end() && mine->replica < theirs.replica)
                both.push_back(std::move(*mine++));
            if (mine != entries.end() && mine->replica == theirs.replica) {
                mine->counter = std::max(mine->counter, theirs.counter);
                both.push_back(std::move(*mine++));
            } else {
                both.push_back(theirs);
            }
        }
        while (mine != entries.end()) both.push_back(std::move(*mine++));
        entries = std::move(both);
    }
};

template <class Replica = replica_id>
struct hashed_clock {
    std::unordered_map<Replica, std::uint64_t> entries;

    std::optional<dot<Replica>> increment(const Replica& r) { return {{r, ++entries[r]}}; }

    void merge(const dot<Replica>& d) { raise(d.replica, d.counter); }
    void merge(const hashed_clock& other) {
        for (const auto& [replica, counter] : other.entries) raise(replica, counter);
    }

    friend std::partial_ordering compare(const hashed_clock& a, const hashed_clock& b) {
        bool is_behind = false, is_ahead = false;
        std::size_t common = 0;
        for (const auto& [replica, counter] : a.entries) {
            const auto theirs = b.entries.find(replica);
            if (theirs == b.entries.end()) continue;
            ++common;
            is_behind |= counter < theirs->second;
            is_ahead |= counter > theirs->second;
        }
        return order(is_behind || common < b.entries.size(), is_ahead || common < a.entries.size());
    }
    friend bool operator<=(const hashed_clock& a, const hashed_clock& b) {
        return std::is_lteq(compare(a, b));
    }

private:
    void raise(const Replica& r, std::uint64_t counter) {
        std::uint64_t& mine = entries[r];
        mine = std::max(mine, counter);
    }
};

/// Appends a string with its length, or the bytes of any other value.
template <class T>
void write(std::vector<std::byte>& out, const T& value) {
    std::span<const std::byte> bytes = std::as_bytes(std::span(&value, 1));
    if constexpr (std::same_as<T, std::string>) {
        write(out, value.size());
        bytes = std::as_bytes(std::span(value));
    }
    out.insert(out.end(), bytes.begin(), bytes.end());
}

template <class T>
T read(std::span<const std::byte>& in) {
    std::size_t size = sizeof(T);
    if constexpr (std::same_as<T, std::string>) size = read<std::size_t>(in);
    require(size <= in.size(), "the input is long enough");
    const std::byte* const from = in.data();
    in = in.subspan(size);
    if constexpr (std::same_as<T, std::string>) {
        return {reinterpret_cast<const char*>(from), size};
    } else {
        T value{};
        std::memcpy(&value, from, sizeof(T));
        return value;
    }
}

/// An observed-remove set: a row for each element and dot, and a clock of the dots that it has seen.
template <class T, bool IsHashed>
class or_set {
public:
    struct delta {
        T element;
        dot<> added;
        std::vector<dot<>> replaced;
    };

    std::optional<delta> add(const replica_id& r, const T& x) {
        delta d{x, seen_.increment(r).value_or(dot<>{}), {}};
        auto at = first(rows_, x);
        for (; holds(at, x); at = rows_.erase(at)) d.replaced.push_back(at->second);
        rows_.emplace(at, x, d.added);
        return d;
    }

    void remove(const replica_id& /*r*/, const T& x) {
        for (auto at = first(rows_, x); holds(at, x);) at = rows_.erase(at);
    }

    [[nodiscard]] bool contains(const T& x) const { return holds(first(rows_, x), x); }
    [[nodiscard]] std::size_t size() const { return rows_.size(); }

    /// Adds new elements with one sort, where single insertions into a vector would take quadratic time.
    void add_all(const replica_id& r, std::span<const T> elements) {
        for (const T& x : elements)
            rows_.emplace(rows_.end(), x, seen_.increment(r).value_or(dot<>{}));
        if constexpr (!IsHashed) std::ranges::sort(rows_);
    }

    void merge(const delta& d) {
        if (seen_.contains(d.added)) return;
        seen_.merge(d.added);
        auto at = first(rows_, d.element);
        while (!d.replaced.empty() && holds(at, d.element)) {
            if (std::ranges::count(d.replaced, at->second) > 0) {
                at = rows_.erase(at);
            } else {
                ++at;
            }
        }
        if (!d.replaced.empty()) at = first(rows_, d.element);
        while (holds(at, d.element) && at->second < d.added) ++at;
        rows_.emplace(at, d.element, d.added);
    }

    /// A row stays if both have it, or if the side that lacks it has not seen its dot.
    void merge(const or_set& other) {
        if constexpr (IsHashed) {
            std::erase_if(rows_, [&](const auto& r) {
                if (!other.seen_.contains(r.second)) return false;
                auto at = first(other.rows_, r.first);
                while (other.holds(at, r.first) && at->second != r.second) ++at;
                return !other.holds(at, r.first);
            });
            for (const auto& r : other.rows_)
                if (!seen_.contains(r.second)) rows_.insert(r);
        } else {
            std::vector<row> kept;
            kept.reserve(size() + other.size());
            auto mine = rows_.begin();
            const auto pass_mine = [&] {
                if (!other.seen_.contains(mine->second)) kept.push_back(std::move(*mine));
                ++mine;
            };
            for (const row& theirs : other.rows_) {
                while (mine != rows_.end() && mine->second != theirs.second && *mine < theirs)
                    pass_mine();
                if (mine != rows_.end() && mine->second == theirs.second) {
                    kept.push_back(std::move(*mine++));
                } else if (!seen_.contains(theirs.second)) {
                    kept.push_back(theirs);
                }
            }
            while (mine != rows_.end()) pass_mine();
            rows_ = std::move(kept);
        }
        seen_.merge(other.seen_);
    }

    [[nodiscard]] std::vector<std::byte> encode() const {
        std::vector<std::byte> out;
        write(out, seen_.entries.size());
        for (const dot<>& d : seen_.entries) write(out, d);
        write(out, size());
        for (const auto& [x, d] : rows_) {
            write(out, x);
            write(out, d);
        }
        return out;
    }

    /// Checks what a decoder must check: lengths, that each dot was seen, and the order of a vector.
    static or_set decode(std::span<const std::byte> in) {
        or_set s;
        for (auto left = read<std::size_t>(in); left > 0; --left) s.seen_.merge(read<dot<>>(in));
        const auto count = read<std::size_t>(in);
        require(count <= in.size(), "the count is possible");
        s.rows_.reserve(count);
        while (s.size() < count) {
            T x = read<T>(in);
            row r(std::move(x), read<dot<>>(in));
            require(s.seen_.contains(r.second), "the dot was seen");
            if constexpr (!IsHashed) require(s.rows_.empty() || s.rows_.back() < r, "rows ascend");
            s.rows_.insert(s.rows_.end(), std::move(r));
        }
        return s;
    }

private:
    using row = std::pair<T, dot<>>;

    /// Gives the table the positional `emplace` of a vector.
    struct table : std::unordered_multimap<T, dot<>> {
        void emplace(typename table::const_iterator hint, const T& x, const dot<>& d) {
            this->emplace_hint(hint, x, d);
        }
    };

    static auto first(auto& rows, const T& x) {
        if constexpr (IsHashed) {
            return rows.find(x);
        } else {
            return std::ranges::partition_point(rows, [&](const row& r) { return r.first < x; });
        }
    }

    [[nodiscard]] bool holds(auto at, const T& x) const {
        return at != rows_.end() && at->first == x;
    }

    std::conditional_t<IsHashed, table, std::vector<row>> rows_;
    sorted_clock<> seen_;
};

template <class T>
using sorted_set = or_set<T, false>;
template <class T>
using hashed_set = or_set<T, true>;

}  // namespace bench::plain
