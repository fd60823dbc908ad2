// SPDX-License-Identifier: BSL-1.0
#pragma once

// Protocols for tests of one host: they send texts and keep what has come.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>

#include "support/host_protocols.hpp"

namespace coterie::test {

struct mailbox : quiet_protocol {
    using message = std::string;
    using output = protocol_output<std::string, std::string, std::string>;

    coterie::expected<void, error> receive(const std::string& from, const std::string& text,
                                           steady_time, output& out) {
        if (text == "unwanted") return coterie::unexpected(error());
        ++received;
        texts.push_back(text);
        senders.push_back(from);
        if (answers) out.messages.push_back({.to = from, .message = "re: " + text, .via = via});
        out.events.push_back({text});
        return {};
    }
    void tick(steady_time now, output&) {
        ++ticks;
        if (deadline.has_value() && *deadline <= now) deadline.reset();
    }
    [[nodiscard]] std::optional<steady_time> next_deadline() const { return deadline; }
    void stream_changed(const std::string& peer, stream_state state, steady_time, output&) {
        changes.emplace_back(peer, state);
    }

    std::vector<std::string> texts{};
    std::vector<std::string> senders{};
    std::vector<std::pair<std::string, stream_state>> changes{};
    std::optional<steady_time> deadline{};
    int ticks = 0;
    bool answers = false;
    channel via = channel::datagram;
};

static_assert(stream_protocol<mailbox>);

/// Writes each text down, and says "noted" to who sent it once that is durable.
struct diary : quiet_protocol {
    using message = std::string;
    using record = std::string;
    using snapshot = std::vector<std::string>;
    using output = protocol_output<std::string, std::string, std::string, record, snapshot>;

    coterie::expected<void, error> receive(const std::string& from, const std::string& text,
                                           steady_time, output& out) {
        if (text == "noted") {
            ++noted;
        } else {
            note(text, out);
            out.messages.push_back({.to = from, .message = "noted", .after = last});
        }
        return {};
    }
    void note(const std::string& text, output& out) {
        texts.push_back(text);
        out.records.push_back({++last, text});
    }
    void summarize(output& out) { out.snapshot = {.covers = last, .snapshot = texts}; }

    void restore(persist_token token, const snapshot& s) {
        last = token;
        texts = s;
    }
    void replay(persist_token token, const record& text) {
        last = token;
        texts.push_back(text);
    }
    void persisted(persist_token token, steady_time, output&) { durable = token; }

    std::vector<std::string> texts{};
    persist_token last = 0;
    persist_token durable = 0;
    int noted = 0;
};

static_assert(persistent_protocol<diary>);

/// Sends a number to and fro, as long as there are rounds left.
struct ping : quiet_protocol {
    using message = std::uint64_t;
    using output = protocol_output<std::string, std::uint64_t, int>;

    coterie::expected<void, error> receive(const std::string& from, std::uint64_t number,
                                           steady_time, output& out) {
        if (number % 2 == 0 && --rounds == 0) return {};
        out.messages.push_back({.to = from, .message = number + 1, .via = via});
        return {};
    }

    std::uint64_t rounds = 0;
    channel via = channel::datagram;
};

}  // namespace coterie::test
