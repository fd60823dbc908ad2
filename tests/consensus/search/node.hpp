// SPDX-License-Identifier: BSL-1.0
#pragma once

// One node of the systematic search (search.hpp): a real `replicated` object, its disk, and its clients. A node is a
// value. The search copies it before each call, so that many states can share it.

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>  // IWYU pragma: keep
#include <coterie/consensus/restore.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::test::search {

/// The state machine. The commands are 0 to 15, each is submitted once, and each is its own response.
struct ledger {
    using command = std::uint8_t;
    using answer = std::uint8_t;

    std::uint64_t order = 0;    ///< a hexadecimal digit for each applied command
    std::uint64_t applied = 0;  ///< a bit for each applied command
    std::uint64_t count = 0;

    answer apply(const command& c) {
        order = order << 4 | c;
        applied |= std::uint64_t{1} << c;
        ++count;
        return c;
    }
};

}  // namespace coterie::test::search

template <>
struct coterie::codec<coterie::test::search::ledger> {
    using ledger = test::search::ledger;

    static void encode(writer& w, const ledger& x) {
        for (const std::uint64_t number : {x.order, x.applied, x.count}) w.varint(number);
    }
    static std::expected<ledger, decode_error> decode(reader& r) {
        return r.result(ledger{r.varint(), r.varint(), r.varint()});
    }
};

namespace coterie::test::search {

using replica = consensus::basic_replicated<ledger>;

/// Returns a hash of integers, enums and bools.
template <class... Numbers>
[[nodiscard]] std::uint64_t hash_of(Numbers... numbers) {
    std::uint64_t hash = 0;
    ((hash =
          coterie::detail::mix64(hash + 0x9E3779B97F4A7C15) ^ static_cast<std::uint64_t>(numbers)),
     ...);
    return coterie::detail::mix64(hash);
}

/// Returns a hash of the encoding of a value.
template <class T>
[[nodiscard]] std::uint64_t hash_of_bytes(const T& value) {
    static std::vector<std::byte> bytes;
    bytes.clear();
    writer w(bytes);
    codec<T>::encode(w, value);
    std::uint64_t hash = 0xCBF29CE484222325;
    for (const std::byte b : bytes) hash = (hash ^ std::to_integer<unsigned>(b)) * 0x100000001B3;
    return hash_of(hash);
}

[[nodiscard]] inline std::string name_of(std::size_t node) {
    return {static_cast<char>('a' + node)};
}

/// A message in flight.
struct packet {
    std::size_t from = 0;
    std::size_t to = 0;
    channel via{};
    replica::message what;
    std::uint64_t identity = 0;     ///< a hash of all of the above
    std::uint64_t fingerprint = 0;  ///< the same without clock readings
};
using shared_packet = std::shared_ptr<const packet>;

/// An entry of a log.
struct entry {
    std::uint64_t term = 0;
    std::uint64_t hash = 0;  ///< of the term and the content
};

class node {
public:
    explicit node(std::size_t number) : inputs(hash_of(number)), number_(number) {}

    /// A hash of all calls since the search began. Nodes with equal inputs are equal in every member.
    std::uint64_t inputs;
    /// The messages that the last call has released.
    std::vector<shared_packet> sent;
    /// The first violated property that shows on this node alone, or null.
    const char* violation = nullptr;

    [[nodiscard]] const replica& get() const { return replica_.front(); }
    [[nodiscard]] const replica::raft_type& raft() const { return get().log(); }
    [[nodiscard]] bool leads() const { return raft().role() == consensus::raft_role::leader; }
    [[nodiscard]] bool is_writing() const { return synced_ < disk_.size(); }
    [[nodiscard]] bool is_due(steady_time now) const {
        return get().next_deadline().value_or(steady_time::max()) <= now;
    }
    /// Returns an entry of the log, or null if the log does not have that index.
    [[nodiscard]] const entry* find(std::uint64_t index) const {
        const std::uint64_t at = index - raft().log().first();
        return at < entries_.size() ? &entries_[at] : nullptr;
    }

    /// Gives an empty disk the snapshot that `restore_backup` writes.
    void restore(const consensus::raft_identity& identity) {
        using consensus::detail::restorer;
        restorer::content backup{.summary = {.index = 1},
                                 .state = encode(consensus::session_table<ledger::answer>())};
        writer state(backup.state);
        codec<ledger>::encode(state, {});
        const replica::snapshot restored =
            restorer::snapshot_of(backup, restorer::members_of(identity).value(), identity);
        disk_ = {std::make_shared<write>(write{1, restored, 0})};
        synced_ = 1;
    }
    /// Starts the node. If it was running, it crashes first, and loses the writes that are not synced.
    void start(const consensus::raft_identity& identity,
               const consensus::replicated_options& options, bool is_wiped, steady_time now) {
        disk_.resize(is_wiped ? 0 : synced_);
        synced_ = disk_.size();
        held_.clear();
        reads_.clear();
        commands_.clear();
        replica_.assign(1, replica(identity, options));
        const write* snapshot = nullptr;
        durable_ = 0;
        for (const auto& w : disk_) {
            durable_ = std::max(durable_, w->token);
            if (w->is_snapshot() && (snapshot == nullptr || w->token >= snapshot->token))
                snapshot = w.get();
        }
        if (snapshot != nullptr) mine().restore(snapshot->token, std::get<1>(snapshot->what));
        for (const auto& w : disk_)
            if (!w->is_snapshot() && (snapshot == nullptr || w->token > snapshot->token))
                mine().replay(w->token, std::get<0>(w->what));
        hash_entries();
        heard_at_ = now;
        call([&](replica& r, replica::output& out) { r.start(now, out); });
    }
    /// Makes the oldest pending write durable.
    void sync(steady_time now) {
        durable_ = std::max(durable_, disk_[synced_++]->token);
        call([&](replica& r, replica::output& out) { r.persisted(durable_, now, out); });
    }
    void tick(steady_time now) {
        call([&](replica& r, replica::output& out) { r.tick(now, out); });
        if (is_due(now)) violation = "deadlines: tick leaves a deadline in the past";
    }
    void receive(const packet& p, steady_time now) {
        call([&](replica& r, replica::output& out) {
            if (!r.receive(name_of(p.from), p.what, now, out).has_value()) return;
            using enum consensus::raft_kind;
            const consensus::raft_kind kind = p.what.kind;
            if (kind == append || kind == heartbeat || kind == heartbeat_answer) heard_at_ = now;
            if (kind == pre_vote_answer || kind == vote_answer || kind == heartbeat_answer)
                responses_ |= std::uint64_t{p.what.yes ? 1U : 2U} << (2 * p.from);
        });
    }
    void submit(ledger::command c, steady_time now) {
        call([&](replica& r, replica::output& out) {
            if (const auto number = r.submit(c, now, out); number.has_value())
                commands_[*number] = c;
        });
    }
    /// Begins a read, which must see the entries up to `committed`.
    void read(std::uint64_t committed, steady_time now) {
        call([&](replica& r, replica::output& out) {
            if (const auto number = r.read(now, out); number.has_value())
                reads_[*number] = committed;
        });
    }
    void transfer_to(std::size_t successor, steady_time now) {
        operate(now, [&](replica::raft_type& raft, replica::output& out) {
            if (raft.transfer_to(name_of(successor), now, out).has_value())
                transfer_ = hash_of(raft.term(), successor);
            return true;
        });
    }
    void change(const std::vector<consensus::member_change>& changes, steady_time now) {
        operate(now, [&](replica::raft_type& raft, replica::output& out) {
            return raft.change_members(changes, consensus::change_path::shortest, now, out)
                .has_value();
        });
    }

    /// Returns a hash of what the public functions and the outputs have shown.
    ///
    /// Of times it keeps whether a deadline has passed, whether a lease holds, and the whole seconds since the last
    /// contact, up to `longest_promise`. Rounds and votes matter only if their messages can still be in flight.
    [[nodiscard]] std::uint64_t fingerprint(steady_time now,
                                            std::chrono::nanoseconds longest_promise,
                                            bool is_fine) const {
        if (hashed_for_ != inputs) timeless_ = hash_without_time();
        hashed_for_ = inputs;
        return hash_of(timeless_, is_fine ? round_ : 0, is_fine || leads() ? responses_ : 0,
                       is_due(now), get().read_by_lease(now).has_value(),
                       std::min(now - heard_at_, longest_promise) / std::chrono::seconds(1));
    }

private:
    struct write {
        persist_token token;
        std::variant<replica::record, replica::snapshot> what;
        std::uint64_t fingerprint;  // of what a restart finds if this is the last write

        [[nodiscard]] bool is_snapshot() const { return what.index() == 1; }
    };

    replica& mine() { return replica_.front(); }

    template <class F>
    void call(F f) {
        static replica::output out;
        out.clear();
        f(mine(), out);
        carry_out(out);
    }

    template <class F>
    void operate(steady_time now, F f) {
        call([&](replica& r, replica::output& out) {
            (void)r.with_log(now, out, [&](replica::raft_type& raft) { return f(raft, out); });
        });
    }

    void carry_out(const replica::output& out) {
        if (!out.records.empty() || out.snapshot.has_value()) hash_entries();
        const auto add_write = [&](persist_token token, const auto& what) {
            disk_.push_back(std::make_shared<write>(write{token, what, hash_log()}));
        };
        for (const auto& r : out.records) add_write(r.token, r.record);
        if (out.snapshot.has_value()) add_write(out.snapshot->covers, out.snapshot->snapshot);
        for (const auto& m : out.messages) hold(m);
        std::erase_if(held_, [&](const auto& held) {
            if (held.first <= durable_) sent.push_back(held.second);
            return held.first <= durable_;
        });
        for (const auto& e : out.events) take(e.event);
        if (raft().role() == consensus::raft_role::follower) responses_ = transfer_ = 0;
        const ledger& state = get().machine();
        if (std::cmp_not_equal(std::popcount(state.applied), state.count))
            violation = "exactly once: a command is applied twice";
    }

    void hold(const outgoing<std::string, replica::message>& m) {
        packet p{number_, static_cast<std::size_t>(m.to[0] - 'a'), m.via, m.message};
        p.what.clock = 0;
        p.fingerprint = hash_of(p.from, p.to, hash_of_bytes(p.what));
        p.what.clock = m.message.clock;
        p.identity = hash_of(p.fingerprint, p.what.clock);
        using enum consensus::raft_kind;
        const bool is_round = p.what.kind == heartbeat && p.what.number != 0;
        if (is_round) round_ = p.what.number;
        if (is_round || p.what.kind == pre_vote || p.what.kind == vote) responses_ = 0;
        held_.emplace_back(m.after, std::make_shared<packet>(std::move(p)));
    }

    void take(const replica::event& e) {
        using kind = replica::event::kind;
        if (e.what == kind::readable || e.what == kind::read_failed) {
            const auto read = reads_.extract(e.number);
            if (e.what == kind::readable && (read.empty() || raft().applied() < read.mapped()))
                violation = "linearizable reads: a read misses a committed entry";
        } else if (e.what == kind::answered || e.what == kind::lost) {
            const auto command = commands_.extract(e.number);
            if (e.what == kind::answered && (command.empty() || e.answer != command.mapped()))
                violation = "exactly once: a command gets the response of another";
        }
    }

    void hash_entries() {
        const auto& log = raft().log();
        entries_.clear();
        for (std::uint64_t i = log.first(); i < log.next(); ++i) {
            const std::uint64_t content =
                log.kind_at(i) == consensus::entry_kind::members
                    ? hash_of_bytes(log.marks()[log.marks_until(i) - 1].members)
                    : hash_of_bytes(log.commands()[i - log.first()]);
            entries_.push_back({log.term_at(i), hash_of(log.term_at(i), log.kind_at(i), content)});
        }
    }

    [[nodiscard]] std::uint64_t hash_log() const {
        const replica::raft_type& r = raft();
        std::uint64_t hash =
            hash_of(r.term(), hash_of_bytes(r.vote()), r.committed(), r.log().first());
        for (const entry& e : entries_) hash = hash_of(hash, e.hash);
        return hash;
    }

    [[nodiscard]] std::uint64_t hash_without_time() const {
        const consensus::raft_status s = raft().status();
        std::uint64_t hash = hash_of(hash_log(), s.role, hash_of_bytes(s.leader),
                                     hash_of_bytes(s.members), s.applied, raft().is_hibernating(),
                                     raft().cluster_id() != 0, get().machine().order, transfer_);
        for (const consensus::follower_status& f : s.followers)
            hash = hash_of(hash, f.state, f.matched, f.silent_for >= std::chrono::seconds(1));
        // A wiped disk differs from the old one by the number in its first write.
        const auto disk_of = [](const auto& written) { return written.disk; };
        if (!disk_.empty())
            hash = hash_of(hash, std::visit(disk_of, disk_.front()->what), is_writing());
        for (std::size_t i = std::max<std::size_t>(synced_, 1) - 1; i < disk_.size(); ++i)
            hash = hash_of(hash, disk_[i]->fingerprint);
        for (const auto& [after, p] : held_) hash = hash_of(hash, after - durable_, p->fingerprint);
        for (const auto& [number, committed] : reads_) hash = hash_of(hash, 'r', committed);
        for (const auto& [number, command] : commands_) hash = hash_of(hash, 'c', command);
        return hash;
    }

    std::size_t number_;
    std::vector<replica> replica_;  // none before the first start, then one
    std::vector<entry> entries_;

    std::vector<std::shared_ptr<const write>> disk_;  // the synced writes, then the pending ones
    std::size_t synced_ = 0;
    persist_token durable_ = 0;
    std::vector<std::pair<persist_token, shared_packet>> held_;

    // The requests in flight, by number: the index that a read must see, and a command.
    std::map<std::uint64_t, std::uint64_t> reads_;
    std::map<std::uint64_t, ledger::command> commands_;

    // Raft does not show its promise, its tallies and its successor, so these stand for them in the fingerprint.
    steady_time heard_at_;
    std::uint64_t round_ = 0;
    std::uint64_t transfer_ = 0;
    std::uint64_t responses_ = 0;  // two bits for each peer, since the last request to all

    mutable std::uint64_t hashed_for_ = 0;
    mutable std::uint64_t timeless_ = 0;
};

}  // namespace coterie::test::search
