// SPDX-License-Identifier: BSL-1.0

// Whatever a peer asks or answers, a replica goes on, sends no more than its limits allow, and then still reconciles with an
// honest one. The input is messages: what kind, and the records.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/range_reconciler.hpp>
#include <coterie/replication/reconcile_message.hpp>

#include "decoded.hpp"

namespace {

using namespace coterie;
using fuzz::demand;
using replication::reconcile_message;
using reconciler = replication::range_reconciler<8, int>;

constexpr std::uint64_t top = std::numeric_limits<std::uint64_t>::max();
constexpr replication::reconcile_options options{.max_message = 1000, .max_items = 50};
constexpr int most_messages = 16;

/// 400 items, of which half have one token. Each node lacks two.
reconciler node_of(std::uint64_t number) {
    reconciler r(number, hash_key{1, 2}, options);
    for (std::uint64_t i = 0; i < 400; ++i) {
        reconciler::item x{.token = i % 2 == 0 ? detail::mix64(i) : 7, .id = {}};
        detail::store<std::endian::little>(i, x.id.data());
        if (i / 2 != number) r.insert(x);
    }
    return r;
}

/// Passes messages between the two until the first one has finished. Returns: how many items differ.
std::uint64_t differences(reconciler& a, reconciler& b) {
    reconciler::output out;
    (void)a.reconcile(1, 0, top, {}, out);
    for (int i = 0; i < 200; ++i) {
        auto messages = std::exchange(out.messages, {});
        for (const auto& e : out.events)
            if (e.event.what == replication::reconcile_news::finished)
                return e.event.missing_here + e.event.missing_there;
        out.clear();
        for (const auto& m : messages)
            demand((m.to == 1 ? b : a).receive(1 - m.to, m.message, {}, out).has_value());
        if (messages.empty()) a.tick({}, out);
    }
    return 0;
}

/// What a node may send at once: a message, and the answer to the last record of a question.
void check(const reconciler::output& out) {
    constexpr std::size_t answer_to_a_cell = 128 * (8 + 8) + 64;
    for (const auto& sent : out.messages) {
        demand(sent.message.records.size() <= options.max_message + 64 * answer_to_a_cell);
        demand(decode<reconcile_message>(encode(sent.message)) == sent.message);
    }
    for (const auto& e : out.events) demand(e.event.items.size() <= options.max_items);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static const reconciler first = node_of(0), second = node_of(1);
    const auto bytes = std::as_bytes(std::span(data, size));
    (void)fuzz::decoded<reconcile_message>(bytes);

    reconciler here = first;
    reconciler::output out;
    steady_time now{};
    (void)here.reconcile(1, 0, top, now, out);
    const std::uint64_t cluster = out.messages[0].message.cluster;
    std::uint64_t number = out.messages[0].message.number;
    reader r(bytes);
    for (int i = 0; i < most_messages && r.remaining() > 0; ++i) {
        const auto kind = r.fixed<std::uint8_t>();
        reconcile_message m{.is_answer = kind % 2 == 0, .number = number, .cluster = cluster};
        m.last = (kind & 2) == 0 ? top : top / 3;
        if (m.is_answer) m.done = r.varint();
        const auto records = r.bytes();
        if (!r.ok()) break;
        m.records.assign(records.begin(), records.end());
        out.clear();
        const auto before = here.status();
        if (!here.receive(1, m, now, out).has_value()) {
            demand(out.messages.empty() && out.events.empty());
            demand(here.status().refused_malformed == before.refused_malformed + 1);
        }
        check(out);
        if ((kind & 4) != 0) {
            now += options.timeout;
            here.tick(now, out);
            check(out);
        }
        for (const auto& sent : out.messages)
            if (!sent.message.is_answer) number = sent.message.number;
        demand(here.status().items == first.items().size());
    }
    reconciler honest = second;
    here = first;
    demand(differences(honest, here) == 4);
    return 0;
}
