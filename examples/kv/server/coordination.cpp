// SPDX-License-Identifier: BSL-1.0
#include "kv/server/coordination.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/asio_store_server.hpp>
#include <coterie/adapt/chosen_seal.hpp>
#include <coterie/adapt/sodium.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>

#include "common/sockets/socket_node.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/backup_orders.hpp"
#include "kv/engines/raft/raft_log.hpp"

namespace kv {

namespace {

using namespace std::chrono_literals;
using coterie::steady_time;
using coterie::adapt::store_server;
using coterie::consensus::change_kind;
using coterie::coordination::replicated_keys;

/// Who belongs to a replicated state, as its leader knows.
struct membership {
    std::string leader;
    name_list voters, learners;
    bool is_stopped = false;  // it has founded a second cluster

    [[nodiscard]] bool contains(const std::string& node) const {
        return has_name(voters, node) || has_name(learners, node);
    }
};

class coordinated_engine final : public engine {
public:
    coordinated_engine(coterie::host& node, std::unique_ptr<engine> commands,
                       coterie::coordination::replicated_server store,
                       std::unique_ptr<store_server> front)
        : node_(&node),
          store_(store),
          backups_(*store.keys),
          commands_(std::move(commands)),
          front_(std::move(front)) {
        follow();
    }
    ~coordinated_engine() override { *life_ = nullptr; }
    coordinated_engine(const coordinated_engine&) = delete;
    coordinated_engine& operator=(const coordinated_engine&) = delete;

    std::size_t execute(std::span<operation> commands, reply_handler done) override {
        return commands_->execute(commands, std::move(done));
    }

    /// Members and leader are what an order says once the store has followed, or does not in time.
    void administer(const words& command, reply_handler done) override {
        if (is_backup_order(command, "COORDINATION"))
            return backups_.administer(command, std::move(done));
        follow_now();  // A store that was never founded cannot take a member.
        const bool forces = command.size() > 1 && is_word(command[1], "FORCE");
        commands_->administer(
            command, [this, forces, done = std::move(done)](std::string reply) mutable {
                if (!reply.starts_with('+')) return done(std::move(reply));
                if (forces && !lead_alone())
                    return done("-TRYAGAIN the coordination store has not followed\r\n");
                orders_.push_back({std::move(reply), std::move(done), node_->now() + patience});
                follow_now();
            });
    }

    void scan(std::uint64_t cursor, std::size_t count, page_handler done) override {
        commands_->scan(cursor, count, std::move(done));
    }
    void set_reachable(const std::string& node, bool is_reachable) override {
        if (is_reachable)
            absent_.erase(node);
        else
            absent_.insert(node);
        commands_->set_reachable(node, is_reachable);
    }
    void stop() override {
        if (!std::exchange(is_stopping_, true) && front_ != nullptr) front_->close();
    }

    [[nodiscard]] status_fields status() const override {
        status_fields all = commands_->status();
        const auto& own = log();
        const coterie::coordination::server_status s = store_.clients->protocol().status();
        all.emplace_back("coordination", front_ == nullptr ? "" : front_->listens_at());
        all.emplace_back("coordination_leader", own.leader());
        all.emplace_back("coordination_voters", join_names(own.members().voters));
        all.emplace_back("coordination_counted", join_names(counted_voters(own.members())));
        all.emplace_back("coordination_keys", std::to_string(s.keys));
        all.emplace_back("coordination_leases", std::to_string(s.leases));
        all.emplace_back("coordination_clients",
                         std::to_string(front_ == nullptr ? 0 : front_->status().clients));
        if (const auto left =
                front_ == nullptr ? std::nullopt : front_->status().certificate_time_left)
            all.emplace_back("coordination_certificate_seconds_left",
                             std::to_string(left->count()));
        return all;
    }

private:
    static constexpr auto interval = 100ms;
    static constexpr auto patience = 3s;             // of an order
    static constexpr std::uint64_t most_lag = 1000;  // entries that a new leader may lack

    struct order {
        std::string reply;
        reply_handler done;
        steady_time deadline;
    };

    [[nodiscard]] const replicated_keys::raft_type& log() const {
        return store_.keys->protocol().log();
    }
    /// Of the keys.
    [[nodiscard]] membership followed() const {
        membership m;
        for (const auto& [name, value] : commands_->status()) {
            if (name == "leader") m.leader = value;
            if (name == "voters") m.voters = split_names(value);
            if (name == "learners") m.learners = split_names(value);
            if (name == "role") m.is_stopped = value == "stopped";
        }
        return m;
    }

    void follow() {
        node_->after(interval, [this, life = life_] {
            if (*life == nullptr) return;
            follow_now();
            follow();
        });
    }

    /// Makes this node the only member of the store. Returns: whether it is that.
    bool lead_alone() {
        return is_only_member(log().members(), node_->name()) ||
               go_on_alone(*store_.keys, node_->name()).has_value();
    }

    void follow_now() {
        const membership m = followed();
        if (m.is_stopped) return;
        // A lone founder founds this store after the keys: see founding_guard.hpp.
        if (m.voters == name_list{m.leader} && m.leader == node_->name() && !has_entries(log()))
            lead_alone();
        const bool leads = log().leader() == node_->name();
        if (leads && m.leader == node_->name())
            follow_members(m);
        else if (leads)
            follow_leader(m);
        finish_orders(m);
    }

    /// One node leads both, so that one node alone changes the members of this store, and knows those of the keys for certain.
    void follow_leader(const membership& m) {
        if (node_->now() < next_attempt_) return;  // clients wait while a leader hands over
        std::string next = m.leader;
        // Who was removed is not told who leads.
        if (next.empty() && !m.contains(node_->name()) && !m.voters.empty())
            next = m.voters[++attempts_ % m.voters.size()];
        // A node that stops hands over both logs by itself, and may still lead the keys when it has handed over this one.
        if (is_stopping_ || absent_.contains(next)) return;
        const auto status = log().status();
        const auto follower =
            std::ranges::find(status.followers, next, [](const auto& f) { return f.node; });
        if (follower == status.followers.end() || follower->lag > most_lag) return;
        next_attempt_ = node_->now() + 3s;
        store_.keys->call([&](replicated_keys& k, steady_time now, replicated_keys::output& out) {
            (void)k.with_log(now, out,
                             [&](auto& raft) { return raft.transfer_to(next, now, out); });
        });
    }

    /// Begins one change, if one is needed. The others are for later.
    void follow_members(const membership& m) {
        const auto& own = log().members();
        const auto change = [&](change_kind what, const std::string& name) {
            return store_.keys->call(
                [&](replicated_keys& k, steady_time now, replicated_keys::output& out) {
                    return k.change_member(what, name, now, out).has_value();
                });
        };
        for (const name_list& all : {own.voters, own.learners})
            for (const std::string& name : all)
                if (name != node_->name() && !m.contains(name) && change(change_kind::remove, name))
                    return;
        for (const std::string& name : m.voters)
            if (!has_name(own.voters, name) && change(change_kind::add_voter, name)) return;
    }

    [[nodiscard]] bool has_followed(const membership& m) const {
        const auto& own = log().members();
        if (!m.contains(node_->name())) return log().leader() != node_->name();
        return log().leader() == m.leader && !own.is_joint() && own.learners.empty() &&
               std::ranges::is_permutation(own.voters, m.voters);
    }

    void finish_orders(const membership& m) {
        const bool is_done = has_followed(m);
        std::vector<order> done;
        for (order& o : orders_)
            if (is_done || o.deadline <= node_->now()) done.push_back(std::move(o));
        std::erase_if(orders_, [](const order& o) { return !o.done; });
        for (order& o : done) o.done(std::move(o.reply));
    }

    coterie::host* node_;
    coterie::coordination::replicated_server store_;
    backup_orders<replicated_keys> backups_;
    std::unique_ptr<engine> commands_;
    std::unique_ptr<store_server> front_;  // null: it serves nobody
    bool is_stopping_ = false;
    std::set<std::string> absent_;  // These nodes have failed, or stop.
    std::vector<order> orders_;
    std::size_t attempts_ = 0;  // to hand over
    steady_time next_attempt_ = steady_time::min();
    // Null once this is gone: timers may come later.
    std::shared_ptr<coordinated_engine*> life_ = std::make_shared<coordinated_engine*>(this);
};

std::expected<std::unique_ptr<store_server>, std::string> open_front(
    examples::socket_node& process, const coordination_options& options) {
    coterie::adapt::chosen_seal seal;
    // The seal refers to the keys, so it follows their reload.
    if (options.keys != nullptr && options.tls == nullptr)
        seal = coterie::adapt::chosen_seal::with<coterie::adapt::sodium_seal>(
            std::cref(*options.keys));
    auto front = store_server::open(
        process.executor(),
        {.listen = options.listen, .max_clients = options.max_clients, .tls = options.tls},
        std::move(seal));
    if (!front.has_value())
        return std::unexpected("--coordination: " + coterie::to_string(front.error()));
    (*front)->on_refusal(options.on_refusal);
    return *std::move(front);
}

}  // namespace

std::expected<std::unique_ptr<engine>, std::string> add_coordination(
    examples::socket_node& process, std::unique_ptr<engine> commands,
    const coordination_options& options) {
    std::unique_ptr<store_server> front;
    if (!options.listen.empty()) {
        auto opened = open_front(process, options);
        if (!opened.has_value()) return std::unexpected(opened.error());
        front = *std::move(opened);
    }
    coterie::host& node = process.host();
    coterie::consensus::replicated_options log;
    log.raft.election_timeout = 1s;
    log.raft.heartbeat_interval = 100ms;
    const auto store = coterie::coordination::add_replicated_server(
        node, "coordination",
        {.name = node.name(), .boot = node.boot(), .first_voters = options.first_voters}, {}, log,
        front == nullptr ? decltype(front->answers())() : front->answers());
    if (!store.has_value()) return std::unexpected(coterie::to_string(store.error()));
    if (front != nullptr) front->serve(*store->clients);
    return std::make_unique<coordinated_engine>(node, std::move(commands), *store,
                                                std::move(front));
}

}  // namespace kv
