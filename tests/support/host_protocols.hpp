// SPDX-License-Identifier: BSL-1.0
#pragma once

// Small protocols for tests of hosts, in one process (support/host_suite.hpp) and in several (processes/node.cpp).

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::test {

/// Any number of bytes, with a number.
struct parcel {
    std::uint64_t number = 0;
    std::string content{};

    friend bool operator==(const parcel&, const parcel&) = default;
};

}  // namespace coterie::test

template <>
struct coterie::codec<coterie::test::parcel> {
    static void encode(writer& w, const test::parcel& p) {
        w.varint(p.number);
        w.string(p.content);
    }
    static coterie::expected<test::parcel, decode_error> decode(reader& r) {
        test::parcel p{.number = r.varint()};
        p.content = r.string();
        return r.result(std::move(p));
    }
};

namespace coterie::test {

/// What these protocols have in common.
struct quiet_protocol : protocol_defaults {
    using address = std::string;
    using error = nothing;

    struct status_type {
        std::uint64_t received = 0;
        void append_to(std::string& out) const { append_field(out, "received", received); }
    };

    std::uint64_t received = 0;

    [[nodiscard]] status_type status() const { return {received}; }
};

/// Hands to the application what comes.
struct postbox : quiet_protocol {
    using message = parcel;
    struct event {
        std::string from;
        parcel content;
    };
    using output = protocol_output<address, message, event>;

    std::vector<stream_state> streams{};

    coterie::expected<void, error> receive(const address& from, const message& m, steady_time,
                                           output& out) {
        if (m.content == "refuse me") return coterie::unexpected(error());
        ++received;
        out.events.push_back({{from, m}});
        return {};
    }
    void stream_changed(const address&, stream_state s, steady_time, output&) {
        streams.push_back(s);
    }
};
static_assert(hostable_protocol<postbox> && stream_protocol<postbox>);

/// Promises never to go back: who is told a number can rely on it, since it is on the disk before the answer leaves.
struct promiser : quiet_protocol {
    using message = parcel;  // 0: a question
    struct event {
        std::string from;
        std::uint64_t number;
    };
    using record = std::uint64_t;
    using snapshot = std::uint64_t;
    using output = protocol_output<address, message, event, record>;

    persist_token last = 0;
    persist_token durable = 0;
    std::uint64_t promised = 0;
    std::uint64_t snapshots = 0;

    void restore(persist_token token, const snapshot& s) {
        last = token, promised = s, ++snapshots;
    }
    void replay(persist_token token, const record& r) { last = token, promised = r; }
    void persisted(persist_token token, steady_time, output&) { durable = token; }
    coterie::expected<void, error> receive(const address& from, const message& m, steady_time,
                                           output& out) {
        ++received;
        if (m.number != 0) {
            out.events.push_back({{from, m.number}});
            return {};
        }
        out.records.push_back({++last, ++promised});
        out.messages.push_back({.to = from, .message = {promised, m.content}, .after = last});
        if (promised % 8 == 0) out.snapshot = {last, promised};
        return {};
    }
};
static_assert(hostable_protocol<promiser> && persistent_protocol<promiser>);

}  // namespace coterie::test
