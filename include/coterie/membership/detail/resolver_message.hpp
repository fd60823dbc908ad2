// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages between nodes of `split_brain_resolver`. Version 1 is a message of SWIM, so a node with plain `swim`
// reads it. Version 2 is a message about the roster.

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include <coterie/core/detail/paxos.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/roster.hpp>
#include <coterie/membership/swim_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail {

using coterie::detail::ballot;

enum class roster_kind : std::uint8_t {
    roll_call,  // `round`; in `value`, a sender that no longer wants to be admitted
    present,  // `round`; the sender as the only member of `value`; its promise, and what it has `accepted`
    prepare,   // `number`
    promise,   // `number`; the ballot and the `value` that the sender has `accepted`
    accept,    // `number`, `value`
    accepted,  // `number`
    chosen,    // `value`; in `round`, the age of the cluster in seconds, or 0 if it is unknown
};

[[nodiscard]] constexpr const char* describe(roster_kind kind) noexcept {
    switch (kind) {
        case roster_kind::roll_call: return "roll call";
        case roster_kind::present: return "present";
        case roster_kind::prepare: return "prepare";
        case roster_kind::promise: return "promise";
        case roster_kind::accept: return "accept";
        case roster_kind::accepted: return "accepted";
        case roster_kind::chosen: return "chosen";
    }
    return "unknown message";
}

struct roster_message {
    roster_kind kind = roster_kind::roll_call;
    std::uint64_t cluster = 0;  // of the sender's roster
    std::uint64_t epoch = 0;
    std::uint64_t round = 0;
    ballot number{};
    ballot accepted{};
    roster value{};
    bool holds_lease = false;  // in `present`
    COTERIE_FIELDS(kind, cluster, epoch, round, number, accepted, value, holds_lease)

    friend bool operator==(const roster_message&, const roster_message&) = default;
};

using rank = std::pair<std::uint64_t, std::uint64_t>;

/// Orders the clusters of rosters and messages. The rank of a cluster only grows.
[[nodiscard]] constexpr rank rank_of(const auto& x) noexcept { return {x.epoch, x.cluster}; }

struct resolver_message {
    std::variant<swim_message, roster_message> body;

    void append_to(std::string& out) const {
        if (const auto* const m = std::get_if<swim_message>(&body)) m->append_to(out);
        if (const auto* const m = std::get_if<roster_message>(&body)) out += describe(m->kind);
    }

    friend bool operator==(const resolver_message&, const resolver_message&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership::detail

template <>
struct coterie::versioned_codec<coterie::membership::detail::resolver_message> {
    using message = membership::detail::resolver_message;
    using roster_message = membership::detail::roster_message;
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 2;

    static std::uint8_t version_of(const message& m) noexcept {
        return std::holds_alternative<roster_message>(m.body) ? 2 : 1;
    }
    static void encode(writer& w, const message& m, std::uint8_t /*version*/) {
        if (const auto* const body = std::get_if<membership::swim_message>(&m.body))
            codec<membership::swim_message>::encode(w, *body);
        if (const auto* const body = std::get_if<roster_message>(&m.body))
            codec<roster_message>::encode(w, *body);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r, std::uint8_t version) {
        if (version == 1) return r.result(message{r.value<membership::swim_message>()});
        auto body = r.value<roster_message>();
        if (body.kind > membership::detail::roster_kind::chosen)
            return r.fail(decode_errc::invalid_value);
        for (const membership::roster_member& m : body.value.members) {
            const bool has_name = !m.name.empty() && m.name.size() <= membership::max_member_name;
            const bool has_time =
                m.stop_after.count() > 0 && m.stop_after <= std::chrono::hours(24);
            if (!has_name || !has_time) return r.fail(decode_errc::invalid_value);
        }
        return r.result(message{std::move(body)});
    }
};
