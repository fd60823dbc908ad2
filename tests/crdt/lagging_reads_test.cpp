// SPDX-License-Identifier: BSL-1.0

// Every read of every CRDT against a plain model, while deltas are late, lost, repeated and shuffled.
//
// The model is a list of updates, and each replica knows some of them. An update replaces those that its writer had
// seen in its place. A read shows the known updates that no known update replaces, so they explain all that it shows.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>

#include "crdt/any_change.hpp"
#include "crdt/remove_key.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using test::named;

namespace {

/// The keys that lead to a value, and then an element of that value.
using path = std::string;
/// What a reader sees: a number for each counter and register, and 1 for each element.
using view = std::map<path, std::int64_t>;

/// How the updates in one place combine.
enum class rule : std::uint8_t {
    /// The largest number counts. An add of an element has the number 1.
    largest,
    /// The smallest number counts, so that the 0 of a remove wins.
    smallest,
    /// Of each writer the latest total counts.
    totals,
};

struct update {
    std::uint64_t writer = 0;
    path place;
    rule combined = rule::largest;
    view shows;  // A remove shows nothing.
    std::set<std::size_t> replaces;
};

/// What one replica knows, and its next update.
class model {
public:
    model(const std::vector<update>& all, const std::set<std::size_t>& known, std::uint64_t writer)
        : all_(&all), alive_(known) {
        next.writer = writer;
        for (const std::size_t i : known) {
            for (const std::size_t replaced : all[i].replaces) alive_.erase(replaced);
        }
    }

    [[nodiscard]] view read() const {
        view seen;
        std::map<std::pair<path, std::uint64_t>, std::int64_t> latest_totals;
        for (const std::size_t i : alive_) {
            const update& u = (*all_)[i];
            for (const auto& [place, n] : u.shows) {
                if (u.combined == rule::totals) {
                    latest_totals[{place, u.writer}] = n;
                    continue;
                }
                std::int64_t& shown = seen.try_emplace(place, n).first->second;
                shown = u.combined == rule::largest ? std::max(shown, n) : std::min(shown, n);
            }
        }
        for (const auto& [name, total] : latest_totals) seen[name.first] += total;
        return seen;
    }

    /// The next update replaces all that is seen in a place.
    void replace(const path& place) {
        for (const std::size_t i : alive_) {
            if ((*all_)[i].place.starts_with(place)) next.replaces.insert(i);
        }
    }
    void write(const path& place, view shows, rule combined = rule::largest) {
        replace(place);
        next.place = place;
        next.shows = std::move(shows);
        next.combined = combined;
    }
    /// Adds to the writer's own total.
    void count(const path& place, std::int64_t amount) {
        std::int64_t total = 0;
        for (const std::size_t i : alive_) {
            const update& u = (*all_)[i];
            if (u.writer != next.writer || u.place != place || u.shows.empty()) continue;
            total = u.shows.at(place);
            next.replaces.insert(i);
        }
        next.place = place;
        next.shows = {{place, total + amount}};
        next.combined = rule::totals;
    }
    /// Raises a number of a value without dots. In a map, the update carries the whole value.
    void raise(const path& value, const path& part, std::int64_t n) {
        next.shows = {{value + part, n}};
        if (value.empty()) return;
        view whole = read();
        std::erase_if(whole, [&](const auto& shown) { return !shown.first.starts_with(value); });
        whole[value + part] = std::max(whole[value + part], n);
        write(value, std::move(whole));
    }

    update next;

private:
    const std::vector<update>* all_;
    std::set<std::size_t> alive_;
};

/// One random update of the value at a path, which is made both to the CRDT and to the model.
struct step {
    model& plain;
    std::mt19937_64& random;
    path at;

    [[nodiscard]] causality::replica_id me() const { return named(plain.next.writer); }
    [[nodiscard]] bool one_in(std::uint64_t n) const { return random() % n == 0; }
    [[nodiscard]] std::int64_t number() const {
        return static_cast<std::int64_t>(random() % 9) + 1;
    }
    [[nodiscard]] std::string letter() const { return {static_cast<char>('a' + random() % 3)}; }
};

using text = std::string;

crdt::g_counter<> change(crdt::g_counter<>& c, const step& s) {
    const std::int64_t n = s.number();
    s.plain.count(s.at, n);
    return c.increment(s.me(), n).value();
}
void read(const crdt::g_counter<>& c, const path& at, view& seen) {
    seen[at] = static_cast<std::int64_t>(c.value());
}

// Outside a map, increments and decrements are two totals with deltas of their own.
crdt::pn_counter<> change(crdt::pn_counter<>& c, const step& s) {
    const std::int64_t n = s.one_in(3) ? -s.number() : s.number();
    s.plain.count(!s.at.empty() ? s.at : n < 0 ? "down" : "up", n);
    return c.increment(s.me(), n).value();
}
void read(const crdt::pn_counter<>& c, const path& at, view& seen) { seen[at] = c.value(); }

crdt::bounded_counter<> change(crdt::bounded_counter<>& c, const step& s) {
    const std::int64_t n = s.number();
    if (auto taken = c.decrement(s.me(), n); taken.has_value()) {
        s.plain.count("down", -n);
        return *std::move(taken);
    }
    s.plain.count("up", n);
    return c.increment(s.me(), n).value();
}
void read(const crdt::bounded_counter<>& c, const path& at, view& seen) {
    seen[at] = static_cast<std::int64_t>(c.value());
}

crdt::or_set<text> change(crdt::or_set<text>& set, const step& s) {
    const text x = s.letter();
    if (s.one_in(3)) {
        s.plain.replace(s.at + x);
        return set.remove(s.me(), x);
    }
    s.plain.write(s.at + x, {{s.at + x, 1}});
    return set.add(s.me(), x).value();
}

crdt::rw_set<text> change(crdt::rw_set<text>& set, const step& s) {
    const text x = s.letter();
    const bool is_add = !s.one_in(3);
    s.plain.write(s.at + x, {{s.at + x, is_add ? 1 : 0}}, rule::smallest);
    return (is_add ? set.add(s.me(), x) : set.remove(s.me(), x)).value();
}

crdt::g_set<text> change(crdt::g_set<text>& set, const step& s) {
    const text x = s.letter() + s.letter();
    const bool has_delta = !s.at.empty() || !s.plain.read().contains(x);
    if (has_delta) s.plain.raise(s.at, x, 1);
    return set.add(x);
}

// The add is a 1, and the remove is a 0.
crdt::two_phase_set<text> change(crdt::two_phase_set<text>& set, const step& s) {
    const text x = s.letter() + s.letter();
    const view seen = s.plain.read();
    const bool is_there = seen.contains(x) && seen.at(x) == 1;
    if (seen.contains(x) && !is_there) return {};
    s.plain.next.shows = {{x, is_there ? 0 : 1}};
    s.plain.next.combined = rule::smallest;
    return is_there ? set.remove(x) : set.add(x);
}

template <class Set>
    requires requires(const Set& set) { set.contains(*set.begin()); }
void read(const Set& set, const path& at, view& seen) {
    for (const text& x : set) seen[at + x] = 1;
}

crdt::mv_register<text> change(crdt::mv_register<text>& r, const step& s) {
    const text x = s.letter();
    if (s.one_in(5)) {
        s.plain.replace(s.at);
        return r.clear(s.me());
    }
    s.plain.write(s.at, {{s.at + x, 1}});
    return r.assign(s.me(), x).value();
}
void read(const crdt::mv_register<text>& r, const path& at, view& seen) {
    for (const text& x : r.values()) seen[at + x] = 1;
}

crdt::ew_flag<> change(crdt::ew_flag<>& flag, const step& s) {
    const bool enables = s.one_in(2);
    s.plain.write(s.at, enables ? view{{s.at, 1}} : view());
    return enables ? flag.enable(s.me()).value() : flag.disable(s.me());
}
void read(const crdt::ew_flag<>& flag, const path& at, view& seen) {
    seen[at] = flag.is_enabled() ? 1 : 0;
}

crdt::dw_flag<> change(crdt::dw_flag<>& flag, const step& s) {
    const bool disables = s.one_in(2);
    s.plain.write(s.at, disables ? view{{s.at, 1}} : view());
    return disables ? flag.disable(s.me()).value() : flag.enable(s.me());
}
void read(const crdt::dw_flag<>& flag, const path& at, view& seen) {
    seen[at] = flag.is_enabled() ? 0 : 1;
}

crdt::max_register<std::int64_t> change(crdt::max_register<std::int64_t>& r, const step& s) {
    const std::int64_t n = s.number() * s.number();
    s.plain.raise(s.at, "", n);
    return r.assign(n);
}
void read(const crdt::max_register<std::int64_t>& r, const path& at, view& seen) {
    if (r.has_value()) seen[at] = *r.get_if();
}

crdt::min_register<std::int64_t> change(crdt::min_register<std::int64_t>& r, const step& s) {
    const std::int64_t n = s.number() * s.number();
    s.plain.raise(s.at, "", n);
    return r.assign(-n);
}
void read(const crdt::min_register<std::int64_t>& r, const path& at, view& seen) {
    if (r.has_value()) seen[at] = -*r.get_if();
}

// The value is its timestamp, so the latest write is the largest number.
crdt::lww_register<text> change(crdt::lww_register<text>& r, const step& s) {
    const std::int64_t n = s.number() * s.number();
    s.plain.raise(s.at, "", n);
    return r.assign_at(s.me(), test::stamped(static_cast<std::uint64_t>(n)), std::to_string(n));
}
void read(const crdt::lww_register<text>& r, const path& at, view& seen) {
    if (r.has_value()) seen[at] = std::stoi(*r.get_if());
}

crdt::lww_map<text, text> change(crdt::lww_map<text, text>& map, const step& s) {
    const text key = s.letter();
    const std::int64_t n = s.number() * s.number();
    s.plain.raise(s.at, key, n);
    return map.assign_at(s.me(), test::stamped(static_cast<std::uint64_t>(n)), key,
                         std::to_string(n));
}
void read(const crdt::lww_map<text, text>& map, const path& at, view& seen) {
    for (const auto& [key, value] : map) seen[at + key] = std::stoi(value);
}

template <class Value>
crdt::or_map<text, Value> change(crdt::or_map<text, Value>& map, const step& s) {
    const text key = s.one_in(2) ? "k" : "l";
    const step inner{.plain = s.plain, .random = s.random, .at = s.at + key + "/"};
    if (s.one_in(8)) {
        s.plain.replace(inner.at);
        return test::remove_key(map, s.me(), key);
    }
    return map.update(s.me(), key, [&](Value& value) { return change(value, inner); }).value();
}
template <class Value>
void read(const crdt::or_map<text, Value>& map, const path& at, view& seen) {
    for (const text& key : map.keys()) read(map.find(key).value(), at + key + "/", seen);
}

/// Brings a view into the form in which the CRDT and the model must agree.
template <class State>
view normalised(view seen) {
    if (seen.contains("up") || seen.contains("down")) seen = {{"", seen["up"] + seen["down"]}};
    if (std::is_same_v<State, crdt::bounded_counter<>> && seen[""] < 0) seen[""] = 0;
    std::erase_if(seen, [](const auto& shown) { return shown.second == 0; });
    return seen;
}

template <class State>
void check_reads(std::mt19937_64& random) {
    constexpr std::size_t replicas = 3;
    std::vector<update> updates;
    std::vector<State> deltas;
    std::vector<State> states(replicas);
    std::vector<std::set<std::size_t>> known(replicas);
    for (int i = 0; i < 120; ++i) {
        const std::size_t r = random() % replicas;
        const std::uint64_t what = random() % 16;
        if (what < 7 || deltas.empty()) {
            model plain(updates, known[r], r + 1);
            deltas.push_back(change(states[r], step{.plain = plain, .random = random, .at = ""}));
            known[r].insert(updates.size());
            updates.push_back(plain.next);
        } else if (what < 15) {
            const std::size_t arrived = random() % deltas.size();
            states[r].merge(deltas[arrived]);
            known[r].insert(arrived);
        } else {
            const std::size_t other = (r + 1) % replicas;
            states[r].merge(states[other].delta_since(states[r]));
            known[r].insert(known[other].begin(), known[other].end());
        }
        view seen;
        read(states[r], "", seen);
        REQUIRE(normalised<State>(seen) == normalised<State>(model(updates, known[r], 0).read()));
    }
}

template <class Value>
using map_of = crdt::or_map<text, Value>;

}  // namespace

TEMPLATE_TEST_CASE("a replica that lacks deltas shows what the updates that it has explain", "",
                   crdt::g_counter<>, crdt::pn_counter<>, crdt::bounded_counter<>,
                   crdt::or_set<text>, crdt::rw_set<text>, crdt::g_set<text>,
                   crdt::two_phase_set<text>, crdt::mv_register<text>, crdt::ew_flag<>,
                   crdt::dw_flag<>, crdt::max_register<std::int64_t>,
                   crdt::min_register<std::int64_t>, crdt::lww_register<text>,
                   (crdt::lww_map<text, text>), map_of<crdt::g_counter<>>,
                   map_of<crdt::pn_counter<>>, map_of<crdt::or_set<text>>,
                   map_of<crdt::rw_set<text>>, map_of<crdt::dw_flag<>>, map_of<crdt::g_set<text>>,
                   map_of<crdt::lww_register<text>>, map_of<map_of<crdt::mv_register<text>>>,
                   map_of<map_of<crdt::pn_counter<>>>) {
    std::mt19937_64 random(test::seed());
    for (int round = 0; round < 20; ++round) check_reads<TestType>(random);
}
