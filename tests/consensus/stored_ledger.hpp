// SPDX-License-Identifier: BSL-1.0
#pragma once

// A state machine on any `state_store`, whose rows prove that each command was applied once and in one order.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/stored_machine.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

namespace coterie::test {

using ledger_rows = std::map<std::string, std::string>;

/// The same state in memory. A command sets a key, or deletes it by an empty value. Rows named "#n" record command n.
struct memory_ledger {
    using command = std::pair<std::string, std::string>;
    using answer = std::uint64_t;
    answer apply(const command& c) {
        if (c.second.empty())
            rows.erase(c.first);
        else
            rows[c.first] = c.second;
        rows['#' + std::to_string(++count)] = c.first + '=' + c.second;
        rows["count"] = std::to_string(count);
        return count;
    }

    ledger_rows rows;
    std::uint64_t count = 0;
    COTERIE_FIELDS(rows, count)
};

/// The functions of a `stored_ledger` that return an error.
struct ledger_faults {
    bool reload = false;
    bool import_state = false;
};

template <class Store>
struct stored_ledger {
    using command = memory_ledger::command;
    using answer = memory_ledger::answer;
    using in_memory = memory_ledger;

    answer apply(const command& c) {
        if (c.second.empty())
            rows.erase(c.first);
        else
            rows.put(c.first, c.second);
        rows.put('#' + std::to_string(++count), c.first + '=' + c.second);
        rows.put("count", std::to_string(count));
        return count;
    }
    void prefetch(const command& c) { rows.prefetch(c.first); }
    consensus::state_store* store() { return &rows; }
    std::errc reload() {
        if (faults.reload) return std::errc::bad_message;
        count = std::stoull(rows.get("count").value_or("0"));
        return {};
    }
    std::expected<void, std::string> import_state(const in_memory& old) {
        for (const auto& [key, value] : old.rows) {
            rows.put(key, value);
            if (faults.import_state) return std::unexpected("an old row is invalid");
        }
        return {};
    }

    Store rows;
    std::uint64_t count = 0;
    ledger_faults faults{};
};

/// Three nodes "a", "b" and "c". Each keeps its state in the store that `open` returns, or in memory without one. After
/// an error of `open` the node does not start.
template <class Store>
class ledger_cluster {
public:
    using on_disk = consensus::replicated<stored_ledger<Store>>;
    using in_memory = consensus::replicated<memory_ledger>;
    using opener = std::function<std::expected<std::optional<Store>, std::string>(host&)>;

    ledger_cluster(std::uint64_t seed, const consensus::replicated_options& options, opener open)
        : world(seed), options_(options), open_(std::move(open)) {
        for (const char* name : {"a", "b", "c"}) net_.add(name, [this](host& node) { run(node); });
    }

    /// Calls `f(hosted&)` for a node that runs.
    template <class F>
    auto with(trace::node_id id, F f) {
        auto& node = *world.program<sim::host>(id);
        return is_on_disk_[node.name()] ? f(*node.template find<on_disk>("ledger"))
                                        : f(*node.template find<in_memory>("ledger"));
    }
    consensus::raft_status status(trace::node_id id) {
        return with(id, [](auto& h) { return h.protocol().status().raft; });
    }
    bool runs(trace::node_id id) {
        return world.at(id).state() != sim::node_state::down && world.program<sim::host>(id) &&
               errors[world.at(id).name()].empty();
    }
    /// Waits for a leader.
    trace::node_id leader(std::chrono::seconds limit = std::chrono::seconds(60)) {
        trace::node_id found = 0;
        REQUIRE(world.run_until(
            [&] {
                found = (found + 1) % 3;
                return runs(found) && status(found).role == consensus::raft_role::leader;
            },
            limit));
        return found;
    }
    /// Submits a command, and remembers it if it is acknowledged. Then it calls `done`.
    void submit(trace::node_id id, const memory_ledger::command& c,
                const std::function<void()>& done = {}) {
        with(id, [&](auto& h) {
            h.submit(c, [this, c, done](auto number) {
                if (!number.has_value()) return;
                CHECK(acknowledged.emplace(*number, c).second);
                if (done) done();
            });
        });
    }
    /// Writes distinct values, one after another, over `keys` keys.
    void write(trace::node_id id, std::size_t count, std::size_t keys, std::size_t value_bytes) {
        for (std::size_t i = 0; i < count; ++i) {
            const std::size_t before = acknowledged.size();
            submit(id, next_command(keys, value_bytes));
            REQUIRE(world.run_until([&] { return acknowledged.size() > before; },
                                    std::chrono::hours(1)));
        }
    }
    memory_ledger::command next_command(std::size_t keys, std::size_t value_bytes) {
        ++commands_;
        const std::string key = "key" + std::to_string(commands_ * 7'919 % keys);
        if (commands_ % 5 == 0) return {key + (commands_ % 10 == 0 ? "" : "x"), ""};
        return {key, std::to_string(commands_) + std::string(value_bytes, 'v')};
    }
    ledger_rows rows(trace::node_id id) {
        return with(id, [](auto& h) {
            const auto& all = h.protocol().machine().rows;
            if constexpr (requires { all.failure(); }) {
                ledger_rows found;
                all.scan("", [&](std::string_view key, std::string_view value) {
                    return found.emplace(key, value).second;
                });
                return found;
            } else {
                return all;
            }
        });
    }

    /// Replays the commands that some rows record. Returns: the rows that they lead to.
    ledger_rows replay(const ledger_rows& found, std::uint64_t count) const {
        memory_ledger model;
        std::map<std::string, int> times;
        while (model.count < count) {
            const std::string& text = found.at('#' + std::to_string(model.count + 1));
            const memory_ledger::command c(text.substr(0, text.find('=')),
                                           text.substr(text.find('=') + 1));
            const auto known = acknowledged.find(model.apply(c));
            if (known != acknowledged.end() && known->second != c) FAIL("lost: " << known->first);
            if (!c.second.empty() && ++times[c.second] > 1) FAIL("applied twice: " << text);
        }
        return model.rows;
    }

    /// Waits until all members have applied a new command. Then each must have the rows that the commands lead to.
    void check_converges(std::chrono::seconds limit = std::chrono::seconds(120)) {
        for (const auto& [name, error] : errors)
            if (!error.empty()) FAIL(name << ": " << error);
        write(leader(std::max(limit, std::chrono::seconds(60))), 1, 1, 1);
        const std::uint64_t last = acknowledged.rbegin()->first;
        const auto count = [](auto& h) { return h.protocol().machine().count; };
        const trace::node_id first = *members.begin();
        const auto is_level = [&](trace::node_id id) {
            return with(id, count) == with(first, count);
        };
        REQUIRE(world.run_until(
            [&] { return with(first, count) >= last && std::ranges::all_of(members, is_level); },
            limit));
        const ledger_rows expected = replay(rows(first), with(first, count));
        for (const trace::node_id id : members) REQUIRE((rows(id) == expected));
    }

    std::map<std::uint64_t, memory_ledger::command> acknowledged;
    std::map<std::string, std::string> errors;  ///< of `host::add`, at the last start of each node
    std::map<consensus::replicated_event_kind, int> events;
    std::set<trace::node_id> members{0, 1, 2};  ///< the nodes that must converge
    ledger_faults faults;                       ///< of the nodes that start from now on
    sim::world world;

private:
    void run(host& node) {
        const consensus::raft_identity identity{.name = node.name(),
                                                .first_voters = {"a", "b", "c"}};
        const auto watch = [&](auto added) {
            errors[node.name()] = added.has_value() ? "" : to_string(added.error());
            if (added.has_value()) (*added)->on_event([this](const auto& e) { ++events[e.what]; });
        };
        auto opened = open_(node);
        if (!opened.has_value()) {
            errors[node.name()] = opened.error();
            return;
        }
        std::optional<Store>& store = *opened;
        is_on_disk_[node.name()] = store.has_value();
        if (store.has_value())
            watch(node.add("ledger", on_disk(identity, options_, {*std::move(store), 0, faults})));
        else
            watch(node.add("ledger", in_memory(identity, options_)));
    }

    consensus::replicated_options options_;
    opener open_;
    std::map<std::string, bool> is_on_disk_;
    std::size_t commands_ = 0;
    sim::host_network net_{world};
};

}  // namespace coterie::test
