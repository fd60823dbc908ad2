// SPDX-License-Identifier: BSL-1.0
#pragma once

// Five more services for sim::test, beside three_services.hpp. Each has a bug unless `is_corrected`.
// They measure the default faults, so do not change a timeout or a workload to make a bug easier to find.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <tuple>

#include <coterie/core/clock.hpp>
#include <coterie/sim/test.hpp>

namespace coterie::test::planted_bugs {

using std::chrono::milliseconds;

/// The bug: the server starts the fsync of an order, and acknowledges the order without waiting for it.
struct order_service {
    bool is_corrected;

    void store(sim::node& self, sim::network<int>& net, trace::node_id client, int order) const {
        // A record of one byte cannot tear, so the log needs no recovery.
        const std::array record{static_cast<std::byte>(order)};
        if (!self.disk().append("orders", record)) return;
        self.sync("orders", [this, &self, &net, client, order](auto synced) {
            // After a failed fsync, a later one can succeed without the data. PostgreSQL stops here too.
            if (!synced)
                self.world().crash(self.id());
            else if (is_corrected)
                net.send(self, client, order);
        });
        if (!is_corrected) net.send(self, client, order);
    }

    void operator()(sim::trial& run) const {
        sim::network<int> net(run.world);
        std::set<int> acknowledged;
        run.add_nodes([&](sim::node& self) {
            net.on_message(self, [&](auto client, int order) { store(self, net, client, order); });
        });
        run.add_clients([&](sim::node& self, int order) -> sim::task<> {
            while (!acknowledged.contains(order)) {
                net.send(self, 0, order);
                const auto reply = co_await net.receive(self, milliseconds(200));
                if (reply) acknowledged.insert(reply->message);
            }
        });
        run.play();
        const auto log = run.world.at(0).disk().read("orders");
        for (const int order : acknowledged)
            run.expect(std::ranges::count(log, static_cast<std::byte>(order)) > 0,
                       "lost order: " + std::to_string(order));
    }
};

/// The bug: a worker checks its lease before it writes an invoice, but the database checks no fencing token.
struct invoice_service {
    static constexpr milliseconds lease_time{2'000};

    struct lease {
        /// The worker counts its lease from the request, so a slow grant does not extend it.
        steady_time requested;
        int token = 0;
        int invoice = 0;
    };
    /// The data that outlives a crash of the server.
    struct database {
        int last_token = 0;
        int last_invoice = 0;
        std::map<int, int> token_of_invoice;
    };
    struct server {
        server(sim::node& self, sim::trial& run, sim::network<lease>& locks,
               sim::network<lease>& writes, database& data, bool fences)
            // A lease from before the restart may still be valid.
            : free_at(self.now() + lease_time) {
            locks.on_message(self, [&, this](auto worker, const lease& request) {
                if (self.now() < free_at) return;
                free_at = self.now() + lease_time;
                ++data.last_token;
                locks.send(self, worker,
                           {request.requested, data.last_token, data.last_invoice + 1});
            });
            writes.on_message(self, [&, this, fences](auto, const lease& held) {
                const bool is_current = held.token == data.last_token;
                if (fences && !is_current) return;
                // A duplicate of a write has the same token, and does no harm.
                const auto entry =
                    data.token_of_invoice.try_emplace(held.invoice, held.token).first;
                run.expect(entry->second == held.token, "invoice number used twice");
                data.last_invoice = std::max(data.last_invoice, held.invoice);
                if (is_current) free_at = self.now();
            });
        }
        steady_time free_at;
    };

    bool is_corrected;

    void operator()(sim::trial& run) const {
        sim::network<lease> locks(run.world, "locks");
        sim::network<lease> writes(run.world, "writes");
        database data;
        const auto worker = [&](sim::node& self) -> sim::task<> {
            while (true) {
                const auto grant = co_await locks.receive(self);
                co_await self.sleep(milliseconds(50));  // It renders the invoice.
                if (self.now() < grant.message.requested + lease_time)
                    writes.send(self, 0, grant.message);
            }
        };
        // The workers are nodes, because clients are never paused.
        run.world.add<server>("n1", run, locks, writes, data, is_corrected);
        run.world.add("n2", worker);
        run.world.add("n3", worker);
        run.play([&](trace::node_id id, int) {
            sim::node& self = run.world.at(id);
            if (id != 0) locks.send(self, 0, {.requested = self.now()});
        });
    }
};

/// The bug: the wall clock orders the writes of a setting, so a write can lose to one that it has seen.
struct setting_service {
    struct version {
        wall_time written;
        trace::node_id writer = 0;
        /// It orders writes with equal times, so that only a wrong clock can lose a write.
        int sequence = 0;
        std::int64_t value = 0;
    };
    struct replica {
        replica(sim::node& machine, sim::network<version>& network, bool hybrid)
            : self(machine), net(network), is_hybrid(hybrid) {
            net.on_message(self, [this](auto, const version& theirs) { merge(theirs); });
        }
        void write(int value) {
            version next{self.wall_now(), self.id(), latest.sequence + 1, value};
            if (is_hybrid) next.written = std::max(next.written, latest.written + milliseconds(1));
            merge(next);
            net.broadcast(self, next);
        }
        void merge(const version& other) {
            if (std::tie(other.written, other.sequence, other.writer) >
                std::tie(latest.written, latest.sequence, latest.writer))
                latest = other;
        }

        sim::node& self;
        sim::network<version>& net;
        bool is_hybrid;
        version latest;
    };

    bool is_corrected;

    void operator()(sim::trial& run) const {
        sim::network<version> net(run.world);
        run.add_nodes<replica>(net, is_corrected);
        run.play([&](trace::node_id id, int value) {
            auto& setting = run.program<replica>(id);
            setting.write(value);
            run.expect(setting.latest.value == value, "lost write");
        });
    }
};

/// The bug: the client never retries, so the server assumes that each deposit arrives at most once.
struct deposit_service {
    bool is_corrected;

    void operator()(sim::trial& run) const {
        sim::network<int> net(run.world);
        std::multiset<int> ledger;
        run.add_nodes([&](sim::node& self) {
            net.on_message(self, [&](auto, int deposit) {
                if (is_corrected && ledger.contains(deposit)) return;
                ledger.insert(deposit);
            });
        });
        run.add_clients([&](sim::node& self, int deposit) -> sim::task<> {
            net.send(self, 0, deposit);
            co_return;
        });
        run.play();
        run.expect(std::ranges::adjacent_find(ledger) == ledger.end(), "double deposit");
    }
};

/// The bug: in an election like that of Raft, a voter stores its term but not its vote.
struct election_service {
    static constexpr trace::node_id nobody = ~trace::node_id{0};

    enum class call : std::uint8_t {
        request,
        vote,
        heartbeat
    };
    struct message {
        call kind = call::request;
        int term = 0;
        friend std::string to_string(const message& m) {
            constexpr std::array names{"request ", "vote ", "heartbeat "};
            return names.at(static_cast<std::size_t>(m.kind)) + std::to_string(m.term);
        }
    };
    struct ballot {
        int term = 0;
        trace::node_id voted_for = nobody;
    };
    struct voter {
        voter(sim::node& machine, sim::network<message>& network, bool durable)
            : self(machine), net(network), stores_vote(durable) {
            const auto stored = self.disk().read("ballot");
            std::ranges::copy(stored, std::as_writable_bytes(std::span(&state, 1)).begin());
            net.on_message(self, [this](auto from, const message& m) { receive(from, m); });
            follow();
        }
        void follow() {
            is_leader = false;
            self.cancel(timer);
            timer = self.after(milliseconds(150 + (self.random()() % 150)), [this] {
                follow();
                if (store({state.term + 1, self.id()}))
                    net.broadcast(self, {call::request, state.term});
            });
        }
        void lead() {
            is_leader = true;
            net.broadcast(self, {call::heartbeat, state.term});
            self.cancel(timer);
            timer = self.after(milliseconds(50), [this] { lead(); });
        }
        void receive(trace::node_id from, const message& m) {
            if (m.term < state.term) return;
            if (m.term > state.term) {
                follow();
                if (!store({m.term, nobody})) return;
            }
            if (m.kind == call::heartbeat) follow();
            // One vote and the candidate's own are a majority of three.
            if (m.kind == call::vote && state.voted_for == self.id()) lead();
            if (m.kind == call::request && state.voted_for == nobody && store({m.term, from}))
                net.send(self, from, {call::vote, m.term});
        }
        bool store(ballot next) {
            const std::array record{ballot{next.term, stores_vote ? next.voted_for : nobody}};
            if (!self.disk().replace("ballot", std::as_bytes(std::span(record)))) return false;
            if (!self.disk().sync_now("ballot")) return false;
            state = next;
            return true;
        }

        sim::node& self;
        sim::network<message>& net;
        bool stores_vote;
        ballot state;
        bool is_leader = false;
        sim::timer_id timer;
    };

    bool is_corrected;

    void operator()(sim::trial& run) const {
        sim::network<message> net(run.world);
        std::map<int, trace::node_id> leaders;
        run.add_nodes<voter>(net, is_corrected);
        run.always("two leaders in a term", [&] {
            for (const trace::node_id id : {0U, 1U, 2U}) {
                const voter* const node = run.world.program<voter>(id);
                if (node == nullptr || !node->is_leader) continue;
                if (leaders.try_emplace(node->state.term, id).first->second != id) return false;
            }
            return true;
        });
        run.play();
    }
};

}  // namespace coterie::test::planted_bugs
