// SPDX-License-Identifier: BSL-1.0
#pragma once

// Three nodes of `raft` in one process, with a transport and disks that cost next to nothing. For the benchmark and for the
// tests that count what a commit takes.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/raft.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::test {

/// A command of 16 bytes.
struct transfer {
    std::uint64_t account = 0;
    std::uint64_t amount = 0;

    friend bool operator==(const transfer&, const transfer&) = default;
};

/// What a node makes of the commands that it applies.
inline std::uint64_t effect_of(const transfer& c) noexcept { return c.account ^ c.amount; }
inline std::uint64_t effect_of(const std::string& c) noexcept { return c.size(); }

}  // namespace coterie::test

template <>
struct coterie::codec<coterie::test::transfer> {
    using transfer = coterie::test::transfer;

    static void encode(writer& w, const transfer& c) {
        w.fixed(c.account);
        w.fixed(c.amount);
    }
    static coterie::expected<transfer, decode_error> decode(reader& r) {
        const auto account = r.fixed<std::uint64_t>();
        return r.result(transfer{account, r.fixed<std::uint64_t>()});
    }
};

namespace coterie::test {

/// Encodes messages into a buffer that is used again, copies the bytes, and decodes them into a message that is used again.
template <class Command>
class memory_transport {
public:
    using message = consensus::raft_message<Command>;

    void send(std::size_t from, std::size_t to, const message& m) {
        packet_.clear();
        writer w(packet_);
        codec<message>::encode(w, m);
        bytes_.insert(bytes_.end(), packet_.begin(), packet_.end());
        packets_.push_back({from, to, packet_.size()});
    }
    /// Calls `take(from, to, message)` for each message in order, also for those that are sent meanwhile.
    template <class Take>
    void deliver(Take&& take) {
        std::size_t at = 0;
        for (std::size_t i = 0; i < packets_.size(); ++i) {
            const packet p = packets_[i];
            reader r(std::span<const std::byte>(bytes_).subspan(at, p.size));
            codec<message>::decode_into(r, message_);
            at += p.size;
            if (r.finish()) take(p.from, p.to, std::as_const(message_));
        }
        packets_.clear();
        bytes_.clear();
    }

private:
    struct packet {
        std::size_t from, to, size;
    };

    std::vector<std::byte> packet_;
    std::vector<std::byte> bytes_;  // of all packets
    std::vector<packet> packets_;
    message message_;
};

/// The cluster. Everything is switched on that is by default, and disks are told apart.
template <class Command>
class busy_cluster {
public:
    using raft = consensus::raft<Command>;
    using message = typename raft::message;
    static constexpr std::size_t size = 3;

    /// The names are this and a letter.
    explicit busy_cluster(const std::string& prefix = "") {
        for (const char* name : {"a", "b", "c"}) names_.push_back(prefix + name);
        for (std::size_t i = 0; i < size; ++i)
            nodes_.push_back(
                {.protocol = raft(
                     {.name = names_[i], .cluster = 7, .boot = 100 + i, .first_voters = names_}),
                 .out = {},
                 .effect = 0,
                 .compacted = 0});
        for (node& n : nodes_) {
            n.protocol.start(now, n.out);
            carry_out(n);
        }
        while (leader_ == size) {
            now += std::chrono::milliseconds(10);
            tick();
            settle();
            for (std::size_t i = 0; i < size; ++i)
                if (nodes_[i].protocol.role() == consensus::raft_role::leader) leader_ = i;
        }
    }

    /// Proposes these commands, and returns when all nodes have applied them.
    void commit(std::span<const Command> commands) {
        node& n = nodes_[leader_];
        (void)n.protocol.propose(commands, now, n.out);
        finish();
    }
    /// The same with a call for each command.
    void commit_one_by_one(std::span<const Command> commands) {
        node& n = nodes_[leader_];
        for (const Command& c : commands) (void)n.protocol.propose(c, now, n.out);
        finish();
    }
    /// Drops the log, but for what is kept for followers.
    void compact() {
        for (node& n : nodes_) {
            n.compacted = n.protocol.applied();
            n.protocol.save_snapshot({}, now, n.out);
            carry_out(n);
        }
    }
    /// How many entries were applied since the last call of compact.
    [[nodiscard]] std::uint64_t since_compacted() const noexcept {
        return nodes_[leader_].protocol.applied() - nodes_[leader_].compacted;
    }

    [[nodiscard]] std::size_t leader() const noexcept { return leader_; }
    [[nodiscard]] const raft& protocol(std::size_t i) const noexcept { return nodes_[i].protocol; }
    /// What the commands have done to a node. It is the same on all.
    [[nodiscard]] std::uint64_t effect(std::size_t i) const noexcept { return nodes_[i].effect; }

    /// Each message that is sent from now on is copied here as well, with who gets it.
    std::vector<std::pair<std::size_t, message>>* copies = nullptr;
    steady_time now{std::chrono::hours(1)};

private:
    struct node {
        raft protocol;
        typename raft::output out;
        std::uint64_t effect;
        std::uint64_t compacted;
    };

    void finish() {
        carry_out(nodes_[leader_]);
        settle();
        now += std::chrono::microseconds(1);
        tick();
    }
    void settle() {
        transport_.deliver([this](std::size_t from, std::size_t to, const message& m) {
            node& n = nodes_[to];
            (void)n.protocol.receive(names_[from], m, now, n.out);
            carry_out(n);
        });
    }
    void tick() {
        for (node& n : nodes_) {
            if (now < n.protocol.next_deadline()) continue;
            n.protocol.tick(now, n.out);
            carry_out(n);
        }
    }
    // What a host does after each call. The disk is done at once.
    void carry_out(node& n) {
        const auto from = static_cast<std::size_t>(&n - nodes_.data());
        while (!n.out.empty()) {
            const auto written = n.out.records.empty() ? 0 : n.out.records.back().token;
            bool is_committed = false;
            for (const auto& e : n.out.events)
                if (e.event.what == consensus::raft_event::kind::committed) is_committed = true;
            for (const auto& m : n.out.messages) {
                const auto to = static_cast<std::size_t>(m.to.back() - 'a');
                transport_.send(from, to, m.message);
                if (copies != nullptr) copies->emplace_back(to, m.message);
            }
            n.out.clear();
            if (written != 0) n.protocol.persisted(written, now, n.out);
            if (is_committed)
                n.protocol.apply(now, n.out, [&n](std::uint64_t, const Command& c) {
                    n.effect += effect_of(c);
                });
        }
    }

    std::vector<std::string> names_;
    std::vector<node> nodes_;
    std::size_t leader_ = size;
    memory_transport<Command> transport_;
};

}  // namespace coterie::test
