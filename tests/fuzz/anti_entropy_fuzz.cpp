// SPDX-License-Identifier: BSL-1.0

// Whatever a peer sends, a replica takes it in or refuses it, and goes on. The first byte chooses the type of value. Then
// come messages: who sends it and how long after the last one, and the message without its checksum.

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>

#include "decoded.hpp"

namespace {

using namespace coterie;
using fuzz::demand;

constexpr int most_messages = 16;

/// With a checksum, most of what a fuzzer makes would be refused for that alone.
template <class Message>
Message without_checksum(reader& r) {
    Message m;
    for (std::uint64_t* number : {&m.session, &m.receiver, &m.since, &m.up_to})
        *number = r.varint();
    const auto kind = r.fixed<std::uint8_t>();
    if (kind == 1) m.delta = r.value<typename decltype(m.delta)::value_type>();
    if (kind > 1) {
        m.part = crdt::anti_entropy_part{kind == 3, r.varint(), r.varint(), r.varint()};
        const auto bytes = r.bytes();
        m.part->bytes.assign(bytes.begin(), bytes.end());
    }
    return m;
}

std::uint64_t refused(const crdt::anti_entropy_status& s) {
    return s.refused_unknown_peer + s.refused_never_sent + s.refused_ends_too_early +
           s.refused_reused_dot + s.refused_parts + s.refused_other_type;
}

template <class State>
void check(std::span<const std::byte> input) {
    using replica = crdt::anti_entropy<State, int>;
    using message = replica::message;
    constexpr std::size_t max_deltas = 2;
    const crdt::anti_entropy_options options{.max_deltas = max_deltas, .max_part_bytes = 8};
    replica here(1, {0, 1}, State(), options);
    typename replica::output out;
    steady_time now{};
    here.start(now, out);

    reader r(input);
    for (int i = 0; i < most_messages && r.remaining() > 0; ++i) {
        const auto when_and_who = r.fixed<std::uint8_t>();
        const auto m = without_checksum<message>(r);
        if (!r.ok()) return;
        demand(decode<message>(encode(m)) == m);
        now += when_and_who / 3 * (options.interval / 8);
        out.clear();

        const State before = here.state();
        const std::uint64_t refused_before = refused(here.status());
        if (here.receive(when_and_who % 3, m, now, out).has_value()) {
            const bool is_taken = !out.events.empty();
            demand(is_taken || here.state() == before);
            demand(before <= here.state());
        } else {
            demand(refused(here.status()) == refused_before + 1);
            demand(here.state() == before && out.messages.empty() && out.events.empty());
        }
        here.tick(now, out);
        for (const auto& sent : out.messages)
            demand(decode<message>(encode(sent.message)) == sent.message);
        const auto status = here.status();
        demand(status.buffered <= max_deltas && status.early <= 2 * max_deltas);
    }
}

using name = std::uint8_t;

using check_function = void (*)(std::span<const std::byte>);
// The types differ in what a delta may hold; crdt_fuzz decodes all of them.
constexpr check_function checks[] = {
    check<crdt::or_set<name, name>>,
    check<crdt::mv_register<std::string, name>>,
    check<crdt::or_map<name, crdt::or_map<name, crdt::mv_register<name, name>, name>, name>>,
    check<crdt::lww_map<name, name, name, name>>,
    check<crdt::g_counter<name>>,
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const auto bytes = std::as_bytes(std::span(data, size));
    checks[data[0] % std::size(checks)](bytes.subspan(1));
    // The same bytes with the checksum that they have.
    (void)fuzz::decoded<crdt::anti_entropy_message<crdt::or_set<name, name>>>(bytes);
    return 0;
}
