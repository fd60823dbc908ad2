// SPDX-License-Identifier: BSL-1.0
#pragma once

// Three small services for sim::test. Each has a bug unless `is_corrected`.

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>

#include <coterie/adapt/sim_retry.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/check/counter_model.hpp>
#include <coterie/check/model.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/retry_policy.hpp>
#include <coterie/sim/test.hpp>

namespace coterie::test {

/// The bug: the idempotency keys are in memory, and not in the database with the charges.
struct payment_service {
    bool is_corrected;

    void operator()(sim::trial& run) const {
        sim::network<int> net(run.world);
        std::multiset<int> charges;
        std::optional<retry::idempotency_table<int, int>> keys;
        run.add_nodes([&](sim::node& self) {
            if (!is_corrected || !keys)
                keys.emplace(retry::idempotency_options{.lease = no_limit,
                                                        .when_full = retry::when_full::refuse});
            net.on_message(self, [&](auto client, int key) {
                const auto claim = keys->begin(key, 0, self.now());
                if (claim.verdict == retry::claim_verdict::run) {
                    charges.insert(key);
                    keys->complete(key, claim.token, 201, self.now()).value();
                }
                net.send(self, client, key);
            });
        });
        run.add_clients([&](sim::node& self, int key) -> sim::task<> {
            const auto pay = [&]() -> sim::task<bool> {
                net.send(self, 0, key);
                while (const auto reply =
                           co_await net.receive(self, std::chrono::milliseconds(200)))
                    if (reply->message == key) co_return true;
                co_return false;
            };
            const retry::retry_policy<> policy{.is_idempotent = true};
            co_await adapt::with_retry(self, policy, pay);
        });
        run.always("double charge",
                   [&] { return std::ranges::adjacent_find(charges) == charges.end(); });
        run.play();
    }
};

/// The bug: a read takes the local state of a Raft replica.
struct counter_service {
    struct counter {
        using command = int;
        using answer = int;
        answer apply(command amount) { return count += amount; }
        int count = 0;
        COTERIE_FIELDS(count)
    };
    using shared_counter = consensus::replicated<counter>;

    bool is_corrected;

    void operator()(sim::trial& run) const {
        constexpr std::chrono::seconds timeout(2);
        check::history_of<check::counter_model> history;
        run.add_hosts([&](host& node) {
            node.add("counter", shared_counter({.name = node.name(), .first_voters = run.names}))
                .value();
        });
        run.play([&](trace::node_id id, int number) {
            auto& shared = run.protocol<shared_counter>(id, "counter");
            if (number % 2 == 0) {
                shared.submit(1, timeout, run.record(history, id, {check::counter_call::add, 1}));
                return;
            }
            const auto respond = run.record(history, id, {check::counter_call::read});
            if (is_corrected)
                shared.read([](const counter& state) { return state.count; }, timeout, respond);
            else
                respond(shared.protocol().machine().count);
        });
        run.expect_linearizable(history, check::counter_model());
    }
};

/// The bug: nothing sends the state of a CRDT again after a loss.
struct tag_service {
    using tags = crdt::or_set<int>;
    struct replica {
        replica(sim::node& machine, sim::network<tags>& network, bool repeats)
            : self(machine), net(network) {
            net.on_message(self, [this](auto, const tags& theirs) { state.merge(theirs); });
            if (repeats) gossip();
        }
        void add(int tag) {
            state.add(me, tag).value();
            net.broadcast(self, state);
        }
        void gossip() {
            net.broadcast(self, state);
            self.after(std::chrono::seconds(5), [this] { gossip(); });
        }

        sim::node& self;
        sim::network<tags>& net;
        causality::replica_id me{self.random()()};
        tags state;
    };

    bool is_corrected;

    void operator()(sim::trial& run) const {
        sim::network<tags> net(run.world);
        run.add_nodes<replica>(net, is_corrected);
        run.play([&](trace::node_id id, int tag) { run.program<replica>(id).add(tag); });
        for (const trace::node_id id : {1U, 2U})
            run.expect(run.program<replica>(id).state == run.program<replica>(0).state, "diverged");
    }
};

}  // namespace coterie::test
