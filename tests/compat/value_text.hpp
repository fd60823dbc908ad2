// SPDX-License-Identifier: BSL-1.0
#pragma once

// The types of id, causality, crdt and retry that have a codec, and what a user can read from a value, as one line.
// writers/values.cpp compiles this against a release, and the tests against today's headers. Both must get the same
// lines, so a line keeps its form for ever.

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/retired_replicas.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/anti_entropy.hpp>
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
#include <coterie/id/layouts.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/dedup_snapshot.hpp>
#include <coterie/retry/dedup_wire.hpp>        // IWYU pragma: keep
#include <coterie/retry/idempotency_wire.hpp>  // IWYU pragma: keep
#include <coterie/retry/sequence_window.hpp>

#include "compat/crdt_calls.hpp"

namespace coterie::test::stored {

/// The samples use the replicas 1 to 3, and the keys that `sample_key` makes of 0 to 3.
inline constexpr std::uint64_t sample_replicas = 3;
inline constexpr std::uint64_t sample_keys = 4;

template <class Replica = causality::replica_id>
Replica sample_replica(std::uint64_t r) {
    if constexpr (std::integral<Replica>) {
        return static_cast<Replica>(r);
    } else {
        return {.id = r, .incarnation = 1};
    }
}

template <class Key>
Key sample_key(std::uint64_t k) {
    if constexpr (std::integral<Key>) {
        return static_cast<Key>(k);
    } else {
        return std::string(k % 4, static_cast<char>('a' + k % 26));
    }
}

/// The overloads are members, so that each finds all others.
struct value_text {
    template <std::integral T>
    static std::string of(T x) {
        return std::to_string(x);
    }
    static std::string of(const std::string& x) { return '"' + x + '"'; }
    static std::string of(steady_time t) { return of(t.time_since_epoch().count()); }
    template <class T>
    static std::string of(const T* x) {
        return x == nullptr ? "none" : of(*x);
    }
    template <class T>
    static std::string of(const std::optional<T>& x) {
        return of(x ? &*x : nullptr);
    }
    template <class A, class B>
    static std::string of(const std::pair<A, B>& x) {
        return fields(x.first, x.second);
    }
    template <class T>
    static std::string of(const std::vector<T>& x) {
        return list(x);
    }
    template <class T, std::size_t N>
    static std::string of(const std::array<T, N>& x) {
        return list(x);
    }

    static std::string of(const id::ulid& x) { return x.to_string(); }
    static std::string of(const id::uuid& x) { return x.to_string(); }
    template <class Layout>
    static std::string of(const id::snowflake<Layout>& x) {
        return fields(x.value(), x.timestamp().time_since_epoch().count());
    }

    static std::string of(const causality::replica_id& x) {
        return of(x.id) + '.' + of(x.incarnation);
    }
    static std::string of(const causality::hybrid_timestamp& x) {
        return fields(x.physical().time_since_epoch().count(), x.logical());
    }
    static std::string of(const causality::lamport_timestamp<causality::replica_id>& x) {
        return fields(x.time, x.replica);
    }
    template <class R>
    static std::string of(const causality::version_vector<R>& x) {
        return fields(x.replicas(), x.counters());
    }
    static std::string of(const causality::vector_clock<>& x) { return of(x.events()); }
    template <class R>
    static std::string of(const causality::causal_context<R>& x) {
        std::string text = of(x.contiguous());
        for (const auto& range : x.cloud()) text += fields(range.replica, range.first, range.last);
        return text;
    }
    static std::string of(const causality::retired_replicas<>& x) {
        return each_replica([&](const auto& r) { return x.last_of(r); });
    }
    static std::string of(const causality::dotted_version_vector_set<std::string>& x) {
        return fields(x.values(), x.context());
    }

    template <class R>
    static std::string of(const crdt::g_counter<R>& x) {
        return of(x.value()) + each_replica<R>([&](const R& r) { return x.value_of(r); });
    }
    template <class R>
    static std::string of(const crdt::pn_counter<R>& x) {
        return of(x.value());
    }
    static std::string of(const crdt::bounded_counter<>& x) {
        return of(x.value()) + each_replica([&](const auto& r) { return x.quota(r); });
    }
    static std::string of(const crdt::g_set<std::string>& x) { return list(x); }
    static std::string of(const crdt::two_phase_set<std::string>& x) { return of(x.elements()); }
    template <class T>
    static std::string of(const crdt::or_set<T>& x) {
        std::vector<T> sorted(x.begin(), x.end());
        std::sort(sorted.begin(), sorted.end());
        return of(sorted);
    }
    static std::string of(const crdt::rw_set<std::string>& x) { return of(x.elements()); }
    static std::string of(const crdt::lww_register<std::string>& x) { return of_lww(x); }
    static std::string of(const crdt::mv_register<std::string>& x) { return of(x.values()); }
    static std::string of(const crdt::max_register<std::int64_t>& x) { return of(get_if(x)); }
    static std::string of(const crdt::min_register<std::int64_t>& x) { return of(get_if(x)); }
    static std::string of(const crdt::ew_flag<>& x) { return of(x.is_enabled()); }
    static std::string of(const crdt::dw_flag<>& x) { return of(x.is_enabled()); }
    static std::string of(const crdt::lww_map<std::string, std::string>& x) {
        std::string text = of(x.rows()) + " rows";
        for (std::uint64_t k = 0; k < sample_keys; ++k)
            text += ' ' + of(get_if(x, sample_key<std::string>(k)));
        return text;
    }
    template <class K, class V, class R>
    static std::string of(const crdt::or_map<K, V, R>& x) {
        std::string text = "{";
        for (const K& key : x.keys()) text += of(key) + ':' + of(x.find(key)) + ' ';
        return text + '}';
    }
    template <class Message>
        requires requires(Message m) { m.up_to; }
    static std::string of(const Message& x) {
        return fields(x.session, x.receiver, x.since, x.up_to, x.delta);
    }

    /// Records of 6e15778 have no `since` and no `was_abandoned`.
    template <class Result>
    static std::string of(const retry::call_record<Result>& x) {
        std::string text = fields(x.fingerprint, x.token, x.until, x.result);
        if constexpr (requires { x.since; }) {
            if (x.since != steady_time::min()) text += " since " + of(x.since);
            if (x.was_abandoned) text += " abandoned";
        }
        return text;
    }
    template <class Ledger>
        requires requires(Ledger l) { l.horizon; }
    static std::string of(const Ledger& x) {
        return fields(x.horizon, x.latest, x.last_token);
    }
    static std::string of(const retry::dedup_snapshot<std::string>& x) {
        std::string text = x.forgotten_for ? of(x.forgotten_for->count()) : "none";
        for (const auto& [age, key] : x.seen) text += fields(age.count(), key);
        return text;
    }
    /// The verdicts on the first numbers of the first epochs.
    static std::string of(const retry::sequence_window<>& x) {
        std::string text;
        for (std::uint64_t n = 0; n < 48; ++n)
            text += of(static_cast<int>(x.judge({n / 12, n % 12})));
        return text;
    }
    static std::string of(retry::producer_sequencer<std::string> x) {
        std::string text = of(x.epoch());
        for (std::uint64_t k = 0; k < sample_keys; ++k) {
            text += ' ' + of(x.next(sample_key<std::string>(k)).value().sequence);
        }
        return text;
    }

    /// The text of a whole value: that of `of`, and the causal context if it is a CRDT that has one.
    template <class T>
    static std::string whole(const T& x) {
        if constexpr (requires { x.context().cloud(); }) {
            return of(x) + " seen " + of(x.context());
        } else {
            return of(x);
        }
    }

private:
    static std::string of_lww(const auto& x) {
        if constexpr (requires { x.assigned_at(); }) {
            return fields(x.get_if(), x.assigned_at(), x.assigned_by());
        } else {
            return fields(x.value(), x.timestamp(), x.writer());
        }
    }
    template <class First, class... Rest>
    static std::string fields(const First& first, const Rest&... rest) {
        return (('(' + of(first)) + ... + (' ' + of(rest))) + ')';
    }
    template <class Range>
    static std::string list(const Range& all) {
        std::string text;
        for (const auto& x : all) text += (text.empty() ? "" : " ") + of(x);
        return '[' + text + ']';
    }
    template <class R = causality::replica_id, class F>
    static std::string each_replica(const F& f) {
        std::vector<decltype(f(R()))> all;
        for (std::uint64_t r = 1; r <= sample_replicas; ++r) all.push_back(f(sample_replica<R>(r)));
        return of(all);
    }
};

using g_counter_map = crdt::or_map<std::string, crdt::g_counter<>>;
using pn_counter_map = crdt::or_map<std::string, crdt::pn_counter<>>;
using nested_counter_map = crdt::or_map<std::string, pn_counter_map>;
/// With names of one byte, the two old layouts are the hardest to tell apart.
using tiny_counter_map = crdt::or_map<std::uint8_t, crdt::g_counter<std::uint8_t>, std::uint8_t>;
using status_and_body = std::pair<int, std::string>;

/// Calls `f.template operator()<T>(name)` for each type of the releases. A name is never changed or taken away.
template <class F>
void for_each_stored_type(F&& f) {
    using text = std::string;
    using integers =
        std::pair<std::pair<std::uint8_t, std::int8_t>, std::pair<std::uint64_t, std::int64_t>>;
    f.template operator()<integers>("integers");
    f.template operator()<std::vector<std::optional<text>>>("vector<optional<string>>");
    f.template operator()<std::pair<bool, std::array<std::int32_t, 3>>>(
        "pair<bool, array<int32, 3>>");

    f.template operator()<id::ulid>("ulid");
    f.template operator()<id::uuid>("uuid");
    f.template operator()<id::snowflake<id::layouts::twitter>>("snowflake<twitter>");
    f.template operator()<id::snowflake<id::layouts::discord>>("snowflake<discord>");
    f.template operator()<id::snowflake<id::layouts::instagram>>("snowflake<instagram>");
    f.template operator()<id::snowflake<id::layouts::sonyflake_v1>>("snowflake<sonyflake_v1>");
    f.template operator()<id::snowflake<id::layouts::sonyflake_v2>>("snowflake<sonyflake_v2>");
    f.template operator()<id::snowflake<id::layouts::mastodon>>("snowflake<mastodon>");
    f.template operator()<id::snowflake<id::layouts::js_safe53>>("snowflake<js_safe53>");

    f.template operator()<causality::replica_id>("replica_id");
    f.template operator()<causality::hybrid_timestamp>("hybrid_timestamp");
    f.template operator()<causality::lamport_timestamp<causality::replica_id>>("lamport_timestamp");
    f.template operator()<causality::version_vector<>>("version_vector");
    f.template operator()<causality::vector_clock<>>("vector_clock");
    f.template operator()<causality::causal_context<>>("causal_context");
    f.template operator()<causality::retired_replicas<>>("retired_replicas");
    f.template operator()<causality::dotted_version_vector_set<text>>(
        "dotted_version_vector_set<string>");

    f.template operator()<crdt::g_counter<>>("g_counter");
    f.template operator()<crdt::pn_counter<>>("pn_counter");
    f.template operator()<crdt::bounded_counter<>>("bounded_counter");
    f.template operator()<crdt::g_set<text>>("g_set<string>");
    f.template operator()<crdt::two_phase_set<text>>("two_phase_set<string>");
    f.template operator()<crdt::or_set<text>>("or_set<string>");
    f.template operator()<crdt::or_set<std::uint64_t>>("or_set<uint64>");
    f.template operator()<crdt::rw_set<text>>("rw_set<string>");
    f.template operator()<crdt::lww_register<text>>("lww_register<string>");
    f.template operator()<crdt::mv_register<text>>("mv_register<string>");
    f.template operator()<crdt::max_register<std::int64_t>>("max_register<int64>");
    f.template operator()<crdt::min_register<std::int64_t>>("min_register<int64>");
    f.template operator()<crdt::ew_flag<>>("ew_flag");
    f.template operator()<crdt::dw_flag<>>("dw_flag");
    f.template operator()<crdt::lww_map<text, text>>("lww_map<string, string>");
    f.template operator()<crdt::or_map<text, crdt::or_set<text>>>("or_map<string, or_set<string>>");
    f.template operator()<crdt::or_map<text, crdt::lww_register<text>>>(
        "or_map<string, lww_register<string>>");
    f.template operator()<crdt::or_map<text, crdt::bounded_counter<>>>(
        "or_map<string, bounded_counter>");
    f.template operator()<g_counter_map>("or_map<string, g_counter>");
    f.template operator()<pn_counter_map>("or_map<string, pn_counter>");
    f.template operator()<nested_counter_map>("or_map<string, or_map<string, pn_counter>>");
    f.template operator()<tiny_counter_map>("or_map<uint8, g_counter<uint8>>");
    f.template operator()<std::pair<g_counter_map, text>>(
        "pair<or_map<string, g_counter>, string>");

    f.template operator()<retry::call_record<int>>("call_record<int>");
    f.template operator()<retry::call_record<status_and_body>>("call_record<pair<int, string>>");
    f.template operator()<std::vector<std::pair<int, retry::call_record<status_and_body>>>>(
        "vector<pair<int, call_record<pair<int, string>>>>");
    f.template operator()<std::vector<retry::call_record<int>>>("vector<call_record<int>>");
    f.template operator()<retry::dedup_snapshot<text>>("dedup_snapshot<string>");
    f.template operator()<retry::sequence_window<>>("sequence_window");
    f.template operator()<retry::producer_sequencer<text>>("producer_sequencer<string>");

#if __has_include(<coterie/core/versioned_codec.hpp>)  // 6e15778 has no codec for these.
    f.template operator()<retry::call_ledger>("call_ledger");
    f.template operator()<crdt::anti_entropy_message<crdt::or_set<text>>>(
        "anti_entropy_message<or_set<string>>");
    f.template operator()<crdt::anti_entropy_message<pn_counter_map>>(
        "anti_entropy_message<or_map<string, pn_counter>>");
#endif
}

}  // namespace coterie::test::stored
