// SPDX-License-Identifier: BSL-1.0

// The laws of a lattice, for what the engine without a leader keeps for a key: on states and deltas that a history of three nodes
// leads to. Their clocks differ, and each change goes by what one of them has read.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/replication/value.hpp>

#include "kv/engines/dynamo/entry.hpp"
#include "support/catch.hpp"
#include "support/laws.hpp"
#include "support/properties.hpp"

using namespace coterie;
using kv::entry;
using test::joined;
using test::require;
using kind = kv::entry_update::kind;

namespace {

struct history {
    std::array<entry, 3> states;
    std::vector<entry> deltas;
    std::int64_t now = 1000;
    std::uint64_t events = 0;

    explicit history(const std::vector<std::uint16_t>& steps) {
        for (std::uint32_t n : steps) {
            const auto take = [&n](std::uint32_t of) {
                const std::uint32_t digit = n % of;
                n /= of;
                return digit;
            };
            const std::size_t who = take(3);
            const std::uint32_t what = take(9);
            const std::size_t whom = take(3);
            if (what == 0)
                states[who].merge(states[whom]);
            else if (what == 1 && !deltas.empty())
                states[who].merge(deltas[n % deltas.size()]);
            else if (what == 2)
                now += n;
            else if (what > 2)
                change(who, states[whom], what - 3, n);
        }
    }

    void change(std::size_t who, const entry& read, std::uint32_t what, std::uint32_t n) {
        const auto at = static_cast<std::uint64_t>(now + std::int64_t{3} * static_cast<int>(who));
        const replication::write_stamp stamp{
            .time = causality::hybrid_timestamp::from_word(at << 16 | (++events & 0xFFFF)),
            .writer = {.id = who + 1, .incarnation = 1}};
        const std::string member(1, static_cast<char>('a' + n % 4));
        kv::entry_update u;
        if (what == 5) {
            u.base.text = n % 3 == 0 ? "x" : std::to_string(n);
            if (n % 4 == 0) u.base.text.reset();
            u.number = n % 5 == 0 ? now + 2 : 0;
        } else {
            u = read.change(static_cast<kind>(what % 4 + 1), now);
            u.number = static_cast<std::int64_t>(n % 7) - 3;
            if (u.what == kind::expire) u.number = n % 3 == 0 ? 0 : now + n % 8;
            if (u.what == kind::insert) u.members = {member};
            if (u.what == kind::remove) u.removed = read.members().observed(member);
        }
        // Others make theirs without the state.
        const entry before = entry::needs_state(u) ? states[who] : entry();
        entry after = before;
        const auto delta = after.apply(u, stamp);
        if (!delta.has_value()) return;
        require(before <= after);
        require(*delta <= after);
        require(joined(before, *delta) == after);
        states[who].merge(after);
        deltas.push_back(*delta);
    }

    [[nodiscard]] const entry& any() const {
        const std::size_t n = test::any_below(256) % (3 + deltas.size());
        return n < 3 ? states[n] : deltas[n - 3];
    }
};

}  // namespace

TEST_CASE("an entry keeps the laws of a lattice with deltas", "[entry]") {
    CHECK(test::check_property("entry", [] {
        const history h(test::any<std::vector<std::uint16_t>>());
        const entry &a = h.any(), &b = h.any(), &c = h.any();
        test::check_join(a, b, c);
        test::check_bytes(a, b);
        require(a <= a);
        require((a <= b && b <= a) == (a == b));
        if (a <= b && b <= c) require(a <= c);
        require((a <= b) == (joined(a, b) == b));
        require(a <= joined(a, b));
        const hash_key key{.k0 = 1, .k1 = 2};
        require((a == b) == (a.fingerprint(key) == b.fingerprint(key)));
        entry by_deltas, by_states;
        for (std::size_t d = h.deltas.size(); d-- > 0;) by_deltas.merge(h.deltas[d]);
        for (const entry& s : h.states) by_states.merge(s);
        require(by_deltas == by_states);
    }));
}
