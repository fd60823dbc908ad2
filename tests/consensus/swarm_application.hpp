// SPDX-License-Identifier: BSL-1.0
#pragma once

// The two applications of the swarm test. Both keep the list of the commands that they have applied.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/session_command.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::test::swarm {

/// A command with a unique id. Its decoder rejects the padding "!".
struct order {
    std::uint64_t id = 0;
    std::string padding;

    [[nodiscard]] std::size_t held_bytes() const noexcept { return padding.size(); }
    // NOLINTNEXTLINE(google-explicit-constructor): raft_proof hashes a command as a number.
    operator std::uint64_t() const noexcept { return id; }
};

/// The ids of the applied commands. The response to a command is its position, from 1.
struct ledger {
    using command = order;
    using answer = std::uint64_t;

    std::vector<std::uint64_t> ids;

    answer apply(const order& o) {
        ids.push_back(o.id);
        return ids.size();
    }
};

}  // namespace coterie::test::swarm

template <>
struct coterie::codec<coterie::test::swarm::order> {
    using order = coterie::test::swarm::order;

    static void encode(writer& w, const order& o) {
        w.varint(o.id);
        w.string(o.padding);
    }
    static std::expected<order, decode_error> decode(reader& r) {
        order o{.id = r.varint(), .padding = std::string(r.string())};
        if (o.padding == "!") return r.fail(decode_errc::invalid_value);
        return r.result(std::move(o));
    }
};

template <>
struct coterie::codec<coterie::test::swarm::ledger> {
    using ledger = coterie::test::swarm::ledger;

    static void encode(writer& w, const ledger& l) {
        codec<std::vector<std::uint64_t>>::encode(w, l.ids);
    }
    static std::expected<ledger, decode_error> decode(reader& r) {
        return r.result(ledger{r.value<std::vector<std::uint64_t>>()});
    }
};

namespace coterie::test::swarm {

using replicated_ledger = consensus::replicated<ledger>;
/// Plain raft has the entries of `replicated` here, because raft_proof reads those.
using plain_log = consensus::raft<consensus::session_command<order>>;

/// Plain raft with a worker that does what each event asks for, a little later. It has the calls of `replicated`.
///
/// The worker acts on events alone, so a missing event stalls it.
class async_ledger : public plain_log {
public:
    async_ledger(const consensus::raft_identity& identity, const consensus::replicated_options& o)
        : plain_log(identity, o.raft), snapshot_after_(o.snapshot_after_bytes / 64) {}

    [[nodiscard]] const ledger& machine() const { return ledger_; }
    template <class F>
    auto with_log(steady_time /*now*/, output& /*out*/, F f) {
        return f(*this);
    }

    /// Proposes commands or forwards them. They may get lost. Returns: the id of the first one.
    result<std::uint64_t> submit(std::span<const order> orders, steady_time now, output& out) {
        std::vector<consensus::session_command<order>> entries;
        for (const order& o : orders) entries.push_back({.client = 1, .command = o});
        if (role() == consensus::raft_role::leader) {
            const auto index = propose(entries, now, out);
            if (!index.has_value()) return index;
        } else if (const auto sent = forward(entries, now, out); !sent.has_value()) {
            return std::unexpected(sent.error());
        }
        return orders.front().id;
    }

    /// Gives the worker an event, which it handles at the time `at` or after the earlier events.
    void hear(const event& e, steady_time at) {
        if (e.what == event::committed || e.what == event::snapshot_wanted ||
            e.what == event::snapshot_ready)
            jobs_.push_back({at, e.what, committed()});
    }

    void restore(persist_token token, const snapshot& s) {
        ledger_ = decode<ledger>(s.state).value();
        plain_log::restore(token, s);
    }
    void tick(steady_time now, output& out) {
        plain_log::tick(now, out);
        for (; !jobs_.empty() && jobs_.front().at <= now; jobs_.pop_front())
            work(jobs_.front(), now, out);
    }
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept {
        const std::optional<steady_time> own = plain_log::next_deadline();
        if (jobs_.empty()) return own;
        return std::min(jobs_.front().at, own.value_or(steady_time::max()));
    }

private:
    struct job {
        steady_time at;
        event::kind what;
        std::uint64_t committed;
    };

    void work(const job& j, steady_time now, output& out) {
        if (j.what == event::snapshot_wanted) {
            // Raft asks again after a refusal, if it still needs a state.
            [[maybe_unused]] const auto sent = send_snapshot(encode(ledger_), now, out);
        } else if (j.what == event::snapshot_ready) {
            if (has_arrived_state()) ledger_ = decode<ledger>(arrived_state()).value();
            install_snapshot(now, out);
        } else if (j.committed > applied()) {
            apply_until(j.committed, now, out);
        }
    }
    void apply_until(std::uint64_t index, steady_time now, output& out) {
        for (std::uint64_t i = applied() + 1; i <= index; ++i) {
            if (log().kind_at(i) != consensus::entry_kind::command) continue;
            // The network may duplicate a forwarded command.
            const order& o = log().command_at(i).command;
            if (std::ranges::count(ledger_.ids, o.id) == 0) ledger_.apply(o);
        }
        set_applied(index, now, out);
        if (index <= saved_ + snapshot_after_) return;
        saved_ = index;
        save_snapshot(encode(ledger_), now, out);
    }

    ledger ledger_;
    std::deque<job> jobs_;
    std::uint64_t snapshot_after_;  // entries
    std::uint64_t saved_ = 0;
};

[[nodiscard]] inline const auto& raft_of(const replicated_ledger& p) { return p.log(); }
[[nodiscard]] inline const plain_log& raft_of(const async_ledger& p) { return p; }

}  // namespace coterie::test::swarm
