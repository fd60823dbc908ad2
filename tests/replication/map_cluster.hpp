// SPDX-License-Identifier: BSL-1.0
#pragma once

// A test_cluster (support/test_cluster.hpp) of `replicated_map`. Its stores sync at once, or when they are told to.
//
//   map_cluster<last_writer_wins<std::string>> s({"a", "b", "c"});
//   s.write("a", "colour", "red");                       // ends all that follows from it
//   CHECK(*s.read("b", "colour").value.get_if() == "red");
//   s.isolate("c");

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/siblings.hpp>

#include "support/catch.hpp"
#include "support/test_cluster.hpp"

namespace coterie::test {

/// The ring of some nodes, each in a zone of its own unless a name says "zone/node".
[[nodiscard]] inline placement::hash_ring ring_of(const std::vector<std::string>& names,
                                                  std::uint32_t copies = 3) {
    std::vector<placement::node> nodes;
    for (const std::string& name : names) {
        const std::size_t slash = name.find('/');
        nodes.push_back({.name = name, .zone = slash == name.npos ? "" : name.substr(0, slash)});
    }
    return placement::hash_ring::make(nodes, {.copies = copies, .points = 16}).value();
}

/// The store of one node and its disk, in memory. replication/sqlite_map_disk.hpp has the same on SQLite.
template <class Value>
class memory_map_disk {
public:
    using store = replication::memory_store<std::string, Value>;
    using backup = store;
    using result = coterie::expected<void, replication::store_errc>;

    /// Opens the store, unless damage keeps it from that. Returns: whether it is open.
    bool open() {
        seen_ = durable_;
        return true;
    }
    /// The node has stopped, and what it has not synced may be lost.
    void crash() {}
    [[nodiscard]] store& keys() const { return seen_; }
    void begin_sync() { syncing_ = seen_; }
    /// Ends the sync, which fails if `wanted` is an error.
    result finish_sync(result wanted) {
        if (wanted.has_value()) durable_ = std::move(syncing_);
        return wanted;
    }
    /// Returns what is synced.
    [[nodiscard]] backup& content() { return durable_; }
    void restore(const backup& other) { durable_ = other; }

private:
    mutable store seen_;  // Reading a store is no const function.
    store durable_, syncing_;
};

template <class Value, class Disk>
struct map_application {
    using failure = std::function<std::optional<replication::store_errc>(
        const replication::store_operation<std::string, Value>&)>;

    Disk disk;
    std::deque<replication::store_event<std::string, Value>> events;  // that are not handled yet
    bool is_syncing = false;
    bool holds = false;
    std::chrono::nanoseconds ahead{0};
    failure fails;
    std::optional<std::string> unreadable;
    std::size_t scanned_rows = 0;
};

template <class Value, class Disk = memory_map_disk<Value>>
class map_cluster : public test_cluster<replication::replicated_map<std::string, Value>,
                                        map_application<Value, Disk>> {
    using application = map_application<Value, Disk>;
    using base = test_cluster<replication::replicated_map<std::string, Value>, application>;
    using base::machines_;
    using typename base::machine;

public:
    using base::call;
    using typename base::letter;
    using typename base::message;
    using typename base::output;
    using map = replication::replicated_map<std::string, Value>;
    using answer = replication::answered<Value>;
    using store = Disk::store;
    using names = std::vector<std::string>;

    explicit map_cluster(const names& all, std::uint32_t copies = 3,
                         replication::replicated_map_options options = plain())
        : base(std::chrono::hours(1), loses::on_delivery),
          view_(ring_of(all, copies)),
          options_(options) {
        for (const std::string& name : all) start(name);
        // The probes of the clocks, and then their responses.
        for (int trip = 0; trip < 2; ++trip)
            for (letter& l : this->take([](const letter& x) { return x.what.is_about_clocks(); }))
                this->deliver(std::move(l));
    }

    map_cluster(map_cluster&&) = delete;  // The clocks of its nodes point to it.

    /// No pages, so that nothing goes on by itself.
    [[nodiscard]] static replication::replicated_map_options plain() {
        replication::replicated_map_options options;
        options.copies.page_interval = std::chrono::nanoseconds(0);
        options.copies.sync_interval = std::chrono::nanoseconds(0);
        options.copies.compare_interval = std::chrono::nanoseconds(0);
        options.requests.speculate_at = 0;
        return options;
    }

    // --- nodes -------------------------------------------------------------------------------------

    void start(const std::string& name) override { start(name, ++boots_, view_, options_); }
    /// Starts a node with its own settings. Its host has a new boot number each time. The node stays down if its store
    /// does not open.
    void start(const std::string& name, std::uint64_t boot, const replication::ring_view& view,
               const replication::replicated_map_options& options) {
        machine& m = machines_[name];
        if (!m.disk.open()) return;
        m.is_syncing = false;
        m.node.emplace(
            replication::store_identity<std::string>{
                .name = name, .boot = boot, .token_of = token_of, .secret = secret},
            view, options, wall{this, &m});
        if (has_hosts_) m.node->run_on({.boot = ++boots_, .max_message = max_message_});
        this->launch(name);
    }
    void crash(const std::string& name) override {
        base::crash(name);
        machines_.at(name).disk.crash();
    }
    /// Nodes that start from now on learn nothing from a host.
    void drop_hosts() { has_hosts_ = false; }
    /// Stops a node and empties its store.
    void wipe(const std::string& name) {
        crash(name);
        machines_.at(name).disk.restore({});
    }
    /// Returns what a node has synced. Assign to it to restore a backup.
    [[nodiscard]] decltype(auto) disk(const std::string& name) { return device(name).content(); }
    /// Returns the disk itself, also of a node that has never run.
    [[nodiscard]] Disk& device(const std::string& name) { return machines_[name].disk; }
    /// Syncs of this node end only when `finish_sync` is called.
    void hold_syncs(const std::string& name, bool held = true) { machines_.at(name).holds = held; }
    void finish_sync(const std::string& name,
                     coterie::expected<void, replication::store_errc> result = {}) {
        machine& m = machines_.at(name);
        if (!m.is_syncing || !m.node.has_value()) return;
        m.is_syncing = false;
        result = m.disk.finish_sync(result);
        call(name, [&](map& n, steady_time now, output& out) { n.synced(result, now, out); });
    }
    [[nodiscard]] const store& keys(const std::string& name) const {
        return machines_.at(name).disk.keys();
    }
    /// What a node has of a key.
    [[nodiscard]] Value at(const std::string& name, const std::string& key) const {
        replication::stored<Value> found;
        (void)machines_.at(name).disk.keys().get(token_of(key), key, found);
        return found.value;
    }
    /// An operation of a node's store fails if `f` returns an error for it.
    void fail_if(const std::string& name, application::failure f) {
        machines_.at(name).fails = std::move(f);
    }
    /// The scans of a node's store fail when they reach this key.
    void fail_scans_at(const std::string& name, std::optional<std::string> key) {
        machines_.at(name).unreadable = std::move(key);
    }
    /// A key vanishes from the store of a node, and nobody tells the node.
    void lose_row(const std::string& name, const std::string& key) {
        (void)machines_.at(name).disk.keys().erase(token_of(key), key);
    }
    /// Returns the number of rows that the scans of a node have read.
    [[nodiscard]] std::size_t scanned_rows(const std::string& name) const {
        return machines_.at(name).scanned_rows;
    }
    /// The nodes that should have a key, in order.
    [[nodiscard]] names replicas(const std::string& key) const {
        names all;
        for (const auto n : view_.now().replicas(placement::hash_token(token_of(key))))
            all.push_back(view_.now().nodes()[n].name);
        return all;
    }

    // --- the ring ----------------------------------------------------------------------------------

    [[nodiscard]] replication::ring_view& view() { return view_; }
    /// Tells nodes the view that `view()` has now; all, if none is named.
    void tell_view(const names& some = {}) {
        for (auto& [name, m] : machines_)
            if (m.node.has_value() && (some.empty() || std::ranges::count(some, name) > 0))
                m.node->set_ring(view_);
    }

    /// Whether a node has said that it has all keys of the next ring.
    [[nodiscard]] bool is_ready(const std::string& name) const {
        const auto r = ready_.find(name);
        return r != ready_.end() && r->second == view_.number();
    }

    // --- the network and the clocks ---------------------------------------------------------------

    /// All nodes on the same side know which others are out of reach.
    void notice() {
        for (auto& [name, m] : machines_)
            for (auto& [other, o] : machines_)
                call(name, [&](map& n, steady_time now, output&) {
                    n.set_reachable(other, o.node.has_value() && this->is_connected(name, other),
                                    now);
                });
    }
    /// Larger letters are lost. Nodes that start from now on know the limit.
    void limit_messages(std::size_t bytes) { max_message_ = bytes; }
    /// Returns what a right wall clock shows.
    [[nodiscard]] wall_time wall_now() const {
        return wall_time(std::chrono::hours(500'000) + this->now().time_since_epoch());
    }
    /// A node's wall clock is so much ahead.
    void shift_clock(const std::string& name, std::chrono::nanoseconds by) {
        machines_.at(name).ahead = by;
    }

    // --- requests ----------------------------------------------------------------------------------

    [[nodiscard]] auto begin_write(const std::string& node_name, const std::string& key,
                                   const typename Value::update& u,
                                   const replication::write_options& options = {}) {
        return call(node_name, [&](map& n, steady_time now, output& out) {
            return n.write(key, u, options, now, out);
        });
    }
    [[nodiscard]] auto begin_read(const std::string& node_name, const std::string& key,
                                  const replication::read_options& options = {}) {
        return call(node_name, [&](map& n, steady_time now, output& out) {
            return n.read(key, options, now, out);
        });
    }
    /// The answer to a request, if it has ended.
    [[nodiscard]] std::optional<answer> answer_to(
        const coterie::expected<std::uint64_t, replication::not_sent>& id) const {
        if (!id.has_value()) return std::nullopt;
        const auto at = answers_.find(*id);
        return at == answers_.end() ? std::nullopt : std::optional(at->second);
    }
    /// Writes or reads, and waits for the end. Requires: it is sent.
    answer write(const std::string& node_name, const std::string& key,
                 const typename Value::update& u, const replication::write_options& options = {}) {
        return wait_for(begin_write(node_name, key, u, options));
    }
    answer read(const std::string& node_name, const std::string& key,
                const replication::read_options& options = {}) {
        return wait_for(begin_read(node_name, key, options));
    }
    answer wait_for(const coterie::expected<std::uint64_t, replication::not_sent>& id) {
        if (!id.has_value()) FAIL("not sent: " << describe(id.error()));
        this->settle();
        if (!answers_.contains(*id)) this->run(std::chrono::seconds(1));
        return answer_to(id).value();
    }

    /// Reads, and delivers no letter after the answer: what the node still sends is under way.
    answer read_and_stop(const std::string& node_name, const std::string& key,
                         const replication::read_options& options = {}) {
        const auto id = begin_read(node_name, key, options);
        while (!answer_to(id).has_value() && !this->mail().empty()) this->deliver_next();
        return answer_to(id).value();
    }

    [[nodiscard]] static std::uint64_t token_of(const std::string& key) {
        return hash_of(hash_key{.k0 = 1, .k1 = 2}, key);
    }
    static constexpr hash_key secret{.k0 = 3, .k1 = 4};

protected:
    // A replica matches results by their order. The result of one operation may cause another one, which must wait for
    // the rest of the earlier output. So each reaction takes the oldest event of the node, and not the one given.
    void inspect(const std::string& name, const output& out) override {
        for (const auto& emitted : out.events) machines_.at(name).events.push_back(emitted.event);
    }

private:
    /// The store of a machine, whose scans are counted and may fail.
    struct watched_store {
        machine* m;

        auto get(std::uint64_t token, const std::string& key,
                 replication::stored<Value>& into) const {
            return m->disk.keys().get(token, key, into);
        }
        auto put(std::uint64_t token, const std::string& key,
                 const replication::stored<Value>& what) const {
            return m->disk.keys().put(token, key, what);
        }
        auto erase(std::uint64_t token, const std::string& key) const {
            return m->disk.keys().erase(token, key);
        }
        auto set_mark(std::uint64_t n) const { return m->disk.keys().set_mark(n); }
        auto mark() const { return m->disk.keys().mark(); }
        auto set_label(const replication::store_label& label) const {
            return m->disk.keys().set_label(label);
        }
        auto label() const { return m->disk.keys().label(); }
        auto commit() const { return m->disk.keys().commit(); }
        auto sync() const { return m->disk.keys().sync(); }
        std::vector<std::uint64_t> drop_damaged() const
            requires requires(store& s) { s.drop_damaged(); }
        {
            return m->disk.keys().drop_damaged();
        }
        template <class Visit>
        coterie::expected<void, replication::store_errc> scan(std::uint64_t first,
                                                              std::uint64_t last,
                                                              const std::string* after,
                                                              Visit&& visit) const {
            bool has_failed = false;
            const auto scanned = m->disk.keys().scan(
                first, last, after, [&](auto token, const auto& key, const auto& value) {
                    ++m->scanned_rows;
                    has_failed = key == m->unreadable;
                    return !has_failed && visit(token, key, value);
                });
            if (has_failed) return coterie::unexpected(replication::store_errc::failed);
            return scanned;
        }
    };
    struct wall {
        map_cluster* all;
        machine* m;
        [[nodiscard]] wall_time now() const { return all->wall_now() + m->ahead; }
    };

    bool admit(letter& l) override {
        const auto bytes = encode(l.what);
        if (bytes.size() > max_message_) return false;
        if (!(base::template decoded<message>(bytes) == l.what))
            FAIL("the codec changes a message");
        return true;
    }

    void react(const std::string& name, map::event& /*latest*/) override {
        machine& m = machines_.at(name);
        typename map::event e = std::move(m.events.front());
        m.events.pop_front();
        if (auto* a = std::get_if<answer>(&e)) {
            if (!answers_.emplace(a->request, *a).second) FAIL("two answers have one number");
        } else if (auto* o = std::get_if<replication::store_operation<std::string, Value>>(&e)) {
            replication::store_result<std::string, Value> result;
            watched_store watched{&m};
            if (const auto failure = m.fails ? m.fails(*o) : std::nullopt)
                result.outcome = coterie::unexpected(*failure);
            else
                replication::carry_out(watched, *o, secret, result);
            call(name, [&](map& n, steady_time now, output& more) { n.done(result, now, more); });
        } else if (auto* r = std::get_if<replication::ready_for_change>(&e)) {
            ready_[name] = r->ring;
        } else {
            m.disk.begin_sync();
            m.is_syncing = true;
            if (!m.holds) finish_sync(name);
        }
    }

    replication::ring_view view_;
    replication::replicated_map_options options_;
    std::map<std::uint64_t, answer> answers_;
    std::map<std::string, std::uint64_t> ready_;
    bool has_hosts_ = true;
    std::size_t max_message_ = host_traits().max_message;
    std::uint64_t boots_ = 0;
};

/// The values that most tests use. What they instantiate is compiled once, in map_cluster.cpp.
using text = replication::last_writer_wins<std::string>;
using texts = replication::siblings<std::string>;
using small_texts = map_cluster<text>;

}  // namespace coterie::test

// NOLINTBEGIN(bugprone-macro-parentheses): a template's arguments
#define COTERIE_TEST_STORES(extern_or_not, value)                                             \
    extern_or_not template class coterie::replication::basic_coordinator<std::string, value>; \
    extern_or_not template class coterie::replication::basic_replica<std::string, value>;     \
    extern_or_not template class coterie::replication::replicated_map<std::string, value>;    \
    extern_or_not template class coterie::test::test_cluster<                                 \
        coterie::replication::replicated_map<std::string, value>,                             \
        coterie::test::map_application<value, coterie::test::memory_map_disk<value>>>;        \
    extern_or_not template class coterie::test::map_cluster<value>;
// NOLINTEND(bugprone-macro-parentheses)

COTERIE_TEST_STORES(extern, coterie::test::text)
COTERIE_TEST_STORES(extern, coterie::test::texts)
