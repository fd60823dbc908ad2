// SPDX-License-Identifier: BSL-1.0
#pragma once

// Three simulated nodes, of which one needs a snapshot. `transfer_cluster<Kind>` gives Raft in memory, Raft on disk and
// `leader_follower` one interface, so that the same tests hold for all of them. The state is a map of strings.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/links.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

namespace coterie::test::transfer {

using row = std::pair<std::string, std::string>;
using row_map = std::map<std::string, std::string>;

inline constexpr std::size_t value_bytes = 5'000;
inline constexpr std::size_t key_count = 100;
inline constexpr std::size_t state_bytes = key_count * value_bytes;
inline constexpr std::size_t part_bytes = 4'000;
inline constexpr std::size_t budget_bytes = 2'000'000;  // of entries that a leader retains
inline constexpr std::size_t snapshot_after_bytes = 200'000;

/// What a node keeps beside its protocol.
struct application {
    consensus::simulated_state::disk disk;
    row_map rows;
    std::size_t unsaved_bytes = 0;
};

/// What happens to the parts that reach a node. A simulated stream neither loses nor repeats one by itself.
struct part_faults {
    std::function<int()> copies = [] { return 1; };  ///< how often the next part is received
    std::size_t arrived_bytes = 0;
};

template <class Protocol>
struct with_faults : Protocol {
    with_faults(Protocol protocol, part_faults& to_apply)
        : Protocol(std::move(protocol)), faults(&to_apply) {}

    auto receive(const std::string& from, const typename Protocol::message& m, steady_time now,
                 typename Protocol::output& out) {
        faults->arrived_bytes += m.part.size();
        typename Protocol::template result<void> taken;
        for (int left = m.part.empty() ? 1 : faults->copies(); left > 0; --left)
            taken = Protocol::receive(from, m, now, out);
        return taken;
    }

    part_faults* faults;
};

struct memory_rows {
    using command = row;
    using answer = bool;
    answer apply(const command& c) { return rows.insert_or_assign(c.first, c.second).second; }

    row_map rows;
    COTERIE_FIELDS(rows)
};

struct stored_rows {
    using command = row;
    using answer = bool;
    answer apply(const command& c) {
        rows.put(c.first, c.second);
        return true;
    }
    consensus::state_store* store() { return &rows; }

    consensus::simulated_state rows;
};

template <class Machine>
struct raft_with {
    using protocol = consensus::replicated<Machine>;

    static protocol make_with(const std::string& name, Machine machine) {
        return protocol({.name = name, .first_voters = {"a", "b", "c"}},
                        {.raft = {.max_uncommitted_bytes = budget_bytes,
                                  .snapshot_part_bytes = part_bytes,
                                  .kept_entries = 0,
                                  .max_catch_up_bytes = budget_bytes},
                         .snapshot_after_bytes = snapshot_after_bytes},
                        std::move(machine));
    }
    static void begin(protocol&, steady_time, typename protocol::output&) {}
    static void react(auto&, const typename protocol::event&, application&) {}
    static bool write(protocol& p, const row& r, steady_time now, typename protocol::output& out) {
        return p.submit(r, now, out).has_value();
    }
    static auto status(const protocol& p) { return p.status().raft; }
};

struct raft_in_memory : raft_with<memory_rows> {
    static constexpr bool knows_size = true;
    static protocol make(const std::string& name, application&) { return make_with(name, {}); }
    static row_map rows(const protocol& p, const application&) { return p.machine().rows; }
};

struct raft_on_disk : raft_with<stored_rows> {
    static constexpr bool knows_size = false;
    static protocol make(const std::string& name, application& app) {
        return make_with(name, {{app.disk, 1}});
    }
    static row_map rows(const protocol& p, const application&) {
        row_map all;
        p.machine().rows.scan("", [&](std::string_view key, std::string_view value) {
            return all.emplace(key, value).second;
        });
        return all;
    }
};

struct log_shipping {
    using protocol = replication::leader_follower;
    static constexpr bool knows_size = true;

    static protocol make(const std::string& name, application& app) {
        app = {};
        return protocol({.name = name, .members = {"a", "b", "c"}},
                        {.max_waiting_bytes = budget_bytes,
                         .max_log_bytes = 4 * budget_bytes,
                         .kept_bytes = 0,
                         .snapshot_part_bytes = part_bytes});
    }
    static void begin(protocol& p, steady_time now, protocol::output& out) {
        REQUIRE(p.lead(1, now, out).has_value());
    }
    static void react(auto& node, const protocol::event& e, application& app) {
        node.call([&](protocol& p, steady_time now, protocol::output& out) {
            if (e.what == e.committed) apply(p, app, out);
            if (e.what == e.snapshot_wanted)
                REQUIRE(p.send_snapshot(encode(app.rows), now, out).has_value());
            if (e.what != e.snapshot_ready) return;
            p.install_snapshot(out, [&](std::span<const std::byte> state) {
                app.rows = decode<row_map>(state).value();
                return true;
            });
        });
    }
    static void apply(protocol& p, application& app, protocol::output& out) {
        p.apply([&](std::uint64_t, std::span<const std::byte> command) {
            const row r = decode<row>(command).value();
            app.rows[r.first] = r.second;
            app.unsaved_bytes += command.size();
        });
        if (app.unsaved_bytes < snapshot_after_bytes) return;
        app.unsaved_bytes = 0;
        p.save_snapshot(encode(app.rows), out);
    }
    static bool write(protocol& p, const row& r, steady_time now, protocol::output& out) {
        return p.append(encode(r), now, out).has_value();
    }
    static auto status(const protocol& p) { return p.status(); }
    static row_map rows(const protocol&, const application& app) { return app.rows; }
};

/// After its construction `late` is down, and the leader has compacted the entries that it lacks.
template <class Kind>
class transfer_cluster {
public:
    transfer_cluster() {
        for (trace::node_id id = 0; id < 3; ++id)
            net_.add(std::string(1, static_cast<char>('a' + id)),
                     [this, id](host& h) { start(id, h); });
        world.run_for(std::chrono::seconds(1));
        nodes_[0]->call(Kind::begin);
        world.run_for(std::chrono::seconds(5));
        leader = world.find(status(0).leader).value();
        late = (leader + 1) % 3;
        world.crash(late);
        run_with_writes(std::chrono::seconds(6), std::chrono::milliseconds(10));
        world.run_for(std::chrono::seconds(5));
    }

    /// Starts `late` behind such a link.
    void bring_back(const sim::link_profile& link) {
        world.links().set_profile(leader, late, link);
        world.links().set_profile(late, leader, link);
        world.restart(late);
    }
    /// Overwrites the keys in turn, one in each interval.
    void run_with_writes(std::chrono::milliseconds time, std::chrono::milliseconds interval) {
        for (; time.count() > 0; time -= interval) {
            row r(std::to_string(writes_ % key_count), std::to_string(writes_));
            r.second.resize(value_bytes, '.');
            REQUIRE(nodes_[leader]->call(
                [&](auto& p, steady_time now, auto& out) { return Kind::write(p, r, now, out); }));
            ++writes_;
            model_[r.first] = r.second;
            world.run_for(interval);
        }
    }
    [[nodiscard]] bool run_until_received(std::size_t bytes) {
        return world.run_until([&] { return faults.arrived_bytes >= bytes; },
                               std::chrono::seconds(60));
    }
    /// Returns whether `late` has all writes within this time.
    [[nodiscard]] bool catches_up(std::chrono::milliseconds within) {
        world.run_for(within);
        return Kind::rows(nodes_[late]->protocol(), applications_[late]) == model_;
    }

    [[nodiscard]] auto status(trace::node_id id) const {
        return Kind::status(nodes_[id]->protocol());
    }
    /// Returns what the leader knows of `late`.
    [[nodiscard]] auto late_at_leader() const {
        auto followers = status(leader).followers;
        std::erase_if(followers, [this](const auto& f) { return world.find(f.node) != late; });
        return followers.at(0);
    }
    [[nodiscard]] std::uint64_t retained_bytes() const {
        const auto s = status(leader);
        return (s.applied + 1 - s.first) * value_bytes;
    }

    part_faults faults;
    int failures = 0;  ///< events `snapshot_failed`
    trace::node_id leader = 0;
    trace::node_id late = 0;

private:
    using protocol = with_faults<typename Kind::protocol>;

    void start(trace::node_id id, host& h) {
        nodes_[id] =
            &*h.add("rows", protocol(Kind::make(h.name(), applications_[id]), faults)).value();
        nodes_[id]->on_event([this, id](const typename protocol::event& e) {
            if (e.what == e.snapshot_failed && world.find(e.node) == late) ++failures;
            Kind::react(*nodes_[id], e, applications_[id]);
        });
    }

    std::array<application, 3> applications_;
    std::array<hosted<protocol>*, 3> nodes_{};
    row_map model_;
    std::size_t writes_ = 0;

public:
    // The nodes refer to the members above, so they are destroyed first.
    sim::world world{1};

private:
    sim::host_network net_{world};
};

}  // namespace coterie::test::transfer
