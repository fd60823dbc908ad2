// SPDX-License-Identifier: BSL-1.0
#pragma once

// A session of coordination/session.hpp and its store, with a way between them that loses, repeats and delays.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/client_options.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/session.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

namespace coterie::test {

/// How bad the way to the store is, in percent.
struct trouble {
    std::uint64_t lost = 0;
    std::uint64_t repeated = 0;
    std::uint64_t late = 0;  // by up to 30 s, longer than a lease lasts
    std::uint64_t odd = 0;   // the server says that it has not done it, or that it does not know
};

/// What a client was told of its transactions, and how often each was carried out.
struct outcome {
    std::vector<coordination::store_errc> told;
    int done = 0;
};

/// A client, three servers that have the same keys, and a way between them that loses, repeats and delays.
class lossy_store {
public:
    lossy_store(std::uint64_t seed, const trouble& t)
        : trouble_(t),
          random_(seed, "lossy store"),
          client_({.servers = {"a", "b", "c"},
                   .lease = {.ttl = std::chrono::seconds(10)},
                   .patience = std::chrono::milliseconds(500),
                   .timeout = std::chrono::hours(1),
                   .max_transactions = 2},
                  rng(seed, "client")) {}

    /// Begins a transaction that is refused where the switch has changed. Nothing but a mark tells its second copy from the first.
    void begin() {
        const std::uint64_t number = outcomes.size() + 1;
        outcomes[number] = {};
        client_.commit(number,
                       {.when = {coordination::absent(name_of(number)),
                                 {.key = "switch", .modified = chance(50) ? switch_ : 0}},
                        .then = {coordination::put("written", std::to_string(number))}},
                       now_);
        settle();
    }

    /// Somebody else changes what transactions depend on.
    void flip() {
        const bool is_on = switch_ != 0;
        const auto a =
            keys_.apply({.what = coordination::request_kind::commit,
                         .changes = {.then = {is_on ? coordination::erase("switch")
                                                    : coordination::put("switch", "")}}});
        switch_ = is_on ? 0 : a.revision;
    }

    /// No message meets trouble any longer; those on their way still come late.
    void calm() { trouble_ = {}; }

    void run_for(std::chrono::nanoseconds d) {
        const steady_time end = now_ + d;
        while (now_ < end) {
            steady_time next = std::min(end, client_.next_deadline().value_or(end));
            if (!way_.empty()) next = std::min(next, way_.begin()->first);
            now_ = std::max(now_, next);
            std::erase_if(leases_, [&](const auto& lease) {
                if (lease.second > now_) return false;
                keys_.apply({.what = coordination::request_kind::revoke, .lease = lease.first});
                return true;
            });
            if (!way_.empty() && way_.begin()->first <= now_) {
                const auto m = way_.extract(way_.begin()).mapped();
                if (m.is_answer)
                    client_.receive(m, now_);
                else
                    serve(m);
            }
            client_.tick(now_);
            settle();
        }
    }

    [[nodiscard]] const coordination::session& client() const noexcept { return client_; }

    std::map<std::uint64_t, outcome> outcomes;

private:
    bool chance(std::uint64_t percent) { return random_() % 100 < percent; }
    static std::string name_of(std::uint64_t number) { return "number/" + std::to_string(number); }

    /// Puts a message on its way, perhaps twice, perhaps never.
    void send(const coordination::store_message& m) {
        if (chance(trouble_.lost)) return;
        // Connections repeat nothing, and clients rely on it where something is changed. So all copies of a transaction are the client's.
        const bool may_repeat = m.is_answer || (m.asked.what != coordination::request_kind::grant &&
                                                m.asked.what != coordination::request_kind::commit);
        const int copies = may_repeat && chance(trouble_.repeated) ? 2 : 1;
        for (int i = 0; i < copies; ++i) {
            const std::uint64_t most = chance(trouble_.late) ? 30'000 : 200;
            way_.emplace(now_ + std::chrono::milliseconds(1 + random_() % most), m);
        }
    }

    void serve(const coordination::store_message& m) {
        coordination::reply a{.error = chance(50) ? coordination::store_errc::unavailable
                                                  : coordination::store_errc::no_answer};
        const bool is_odd = chance(trouble_.odd);
        // Who does not know whether it was done may have done it.
        if (!is_odd || (a.error == coordination::store_errc::no_answer && chance(50))) {
            const coordination::reply real = apply(m.asked);
            if (!is_odd) a = real;
        }
        send({.number = m.number, .is_answer = true, .answer = std::move(a)});
    }

    coordination::reply apply(const coordination::request& q) {
        coordination::reply a = keys_.apply(q);
        if (a.error != coordination::store_errc::none) return a;
        if (q.what == coordination::request_kind::grant ||
            q.what == coordination::request_kind::renew)
            leases_[q.lease] = now_ + a.ttl;
        if (q.what == coordination::request_kind::commit && !q.changes.when.empty())
            for (auto& [number, o] : outcomes)
                if (q.changes.when.front().key == name_of(number)) ++o.done;
        return a;
    }

    void settle() {
        for (const auto& r : std::exchange(client_.results(), {}))
            if (r.what == coordination::request_kind::commit)
                outcomes[r.owner].told.push_back(r.answer.error);
        for (const auto& m : std::exchange(client_.messages(), {})) send(m.message);
    }

    trouble trouble_;
    rng random_;
    coordination::session client_;
    coordination::keyspace keys_;
    std::uint64_t switch_ = 0;
    steady_time now_{};
    std::multimap<steady_time, coordination::store_message> way_;
    std::map<std::uint64_t, steady_time> leases_;
};

/// What went wrong with thirty transactions, while what they depend on changed; empty: nothing. Adds how often each error was told.
inline std::string run_lossy_store(std::uint64_t seed, const trouble& t,
                                   std::map<coordination::store_errc, int>& counts) {
    lossy_store s(seed, t);
    rng random(seed, "schedule");
    for (int i = 0; i < 30; ++i) {
        s.begin();
        if (random() % 3 == 0) s.flip();
        s.run_for(std::chrono::milliseconds(random() % 2'000));
        if (random() % 3 == 0) s.flip();
    }
    // Everything arrives, however late.
    s.calm();
    s.run_for(std::chrono::minutes(3));
    for (const auto& [number, o] : s.outcomes) {
        const std::string about = ": " + std::to_string(number);
        if (o.told.size() != 1) return "told " + std::to_string(o.told.size()) + " times" + about;
        const coordination::store_errc told = o.told.front();
        ++counts[told];
        if (o.done > 1) return "done twice" + about;
        if (told == coordination::store_errc::no_answer) {
            if (s.client().lost_leases() == 0) return "no answer without need" + about;
        } else if (o.done != (told == coordination::store_errc::none ? 1 : 0)) {
            return (o.done == 0 ? "told and not done" : "done and not told") + about;
        }
    }
    return {};
}

}  // namespace coterie::test
