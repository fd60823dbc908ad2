// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the members of a Raft cluster tell each other beside the algorithm. impl/raft/notices.hpp handles it.
//
// A notice is the `part` of a message of its own kind. Releases up to 0.3.0 drop that message, and lose nothing that
// Raft needs. A notice never changes a term or a vote.

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

enum class notice_kind : std::uint8_t {
    inquiry,          // It asks for a report. `number` is the sender's clock.
    report,           // `number` is that of the inquiry.
    offer,            // The sender has a priority, and is fit to lead.
    removal,          // The receiver is not among `members`.
    change_request,   // It asks the leader for `changes`, or for `raised_version`.
    change_response,  // It has the `outcome` of a ticket.
};

/// What a leader has done with a forwarded change. Each ticket serves one request, so a duplicate changes nothing.
struct change_outcome {
    std::uint64_t ticket = 0;
    std::uint64_t request = 0;  // the `number` of the request that has used the ticket
    std::uint64_t index = 0;    // of the entry; 0: the change was refused
    raft_errc refusal{};
};

struct raft_notice {
    notice_kind kind{};
    std::uint64_t number = 0;

    // Each notice describes its sender.
    std::uint64_t start = 0;  // It tells the sender's processes apart.
    std::uint64_t applied = 0;
    std::uint64_t applied_term = 0;
    configuration members;  // as of `applied`
    std::uint32_t machine_version = 0;
    std::uint32_t priority = 0;

    std::uint64_t ticket = 0;  // the leader's next one
    std::vector<member_change> changes;
    std::uint32_t raised_version = 0;
    change_outcome outcome;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail

/// Notices are rare, so all kinds have all fields.
template <>
struct coterie::codec<coterie::consensus::detail::raft_notice> {
    using notice = consensus::detail::raft_notice;

    static void encode(writer& w, const notice& n) {
        w.fixed(static_cast<std::uint8_t>(n.kind));
        for (const std::uint64_t number : {n.number, n.start, n.applied, n.applied_term, n.ticket,
                                           n.outcome.ticket, n.outcome.request, n.outcome.index})
            w.varint(number);
        for (const std::uint32_t number : {n.machine_version, n.priority, n.raised_version})
            w.fixed(number);
        w.fixed(static_cast<std::uint8_t>(n.outcome.refusal));
        codec<consensus::configuration>::encode(w, n.members);
        w.varint(n.changes.size());
        for (const consensus::member_change& change : n.changes) {
            w.fixed(static_cast<std::uint8_t>(change.what));
            w.string(change.node);
        }
    }

    [[nodiscard]] static expected<notice, decode_error> decode(reader& r) {
        notice n;
        n.kind = read_up_to(r, consensus::detail::notice_kind::change_response);
        for (std::uint64_t* number : {&n.number, &n.start, &n.applied, &n.applied_term, &n.ticket,
                                      &n.outcome.ticket, &n.outcome.request, &n.outcome.index})
            *number = r.varint();
        for (std::uint32_t* number : {&n.machine_version, &n.priority, &n.raised_version})
            *number = r.fixed<std::uint32_t>();
        n.outcome.refusal = read_up_to(r, consensus::raft_errc::old_program);
        n.members = r.value<consensus::configuration>();
        for (std::size_t left = r.count(2); left != 0; --left) {
            if (!r.ok() || !r.count_memory(1, sizeof(consensus::member_change))) break;
            const consensus::change_kind what = read_up_to(r, consensus::change_kind::remove);
            n.changes.push_back({what, r.value<std::string>()});
        }
        return r.result(std::move(n));
    }

private:
    template <class Enum>
    static Enum read_up_to(reader& r, Enum last) {
        const auto value = static_cast<Enum>(r.fixed<std::uint8_t>());
        if (value > last) (void)r.fail(decode_errc::invalid_value);
        return value;
    }
};
