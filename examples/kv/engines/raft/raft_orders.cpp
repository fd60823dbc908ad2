// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/raft_orders.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/backup_orders.hpp"
#include "kv/engines/raft/engine_raft.hpp"
#include "kv/engines/raft/founding_guard.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/engines/raft/raft_log.hpp"
#include "kv/engines/reply.hpp"

namespace kv {

using coterie::consensus::raft_errc;

void raft_orders::administer(const words& command, reply_handler done) {
    using coterie::consensus::change_kind;
    const auto answer = [&](std::string_view error) {
        std::string reply(error.empty() ? ok : "");
        if (!error.empty()) append_error(reply, error);
        done(std::move(reply));
    };
    if (founding_->state() == founding_state::mistaken)
        return answer("ERR " + describe_mistake(node_->name()));
    if (command.size() >= 2 && is_word(command[1], "FORCE")) return answer(force(command));
    if (is_backup_order(command, "KEYS")) return backups_.administer(command, std::move(done));
    if ((command.size() == 2 || command.size() == 3) && is_word(command[1], "VERIFY"))
        return done(command.size() == 2 ? comparisons_.begin() : comparisons_.result(command[2]));
    const bool adds = command.size() == 3 && is_word(command[1], "ADD");
    const bool removes = command.size() == 3 && is_word(command[1], "REMOVE");
    const bool transfers = command.size() == 3 && is_word(command[1], "TRANSFER");
    if (!adds && !removes && !transfers)
        return answer(
            "ERR expected KV STATUS, NODES, ADD node, REMOVE node, TRANSFER node, FORCE, BACKUP or "
            "VERIFY");
    const std::string& node = command[2];
    // A name that nobody has would count as a voter that never answers.
    if (adds && log().leader() == node_->name() && !reachable_.contains(node))
        return answer("ERR " + node + ": expected a node that runs; see KV NODES");
    order o;
    o.deadline = node_->now() + options_->timeout;
    const std::optional<raft_errc> refused = keys_->call(
        [&](shared_keys& k, coterie::steady_time now, auto& out) -> std::optional<raft_errc> {
            if (transfers) {
                const auto begun = k.with_log(
                    now, out, [&](auto& log) { return log.transfer_to(node, now, out); });
                if (!begun.has_value()) return begun.error();
                o.successor = node;
            } else {
                const auto begun = k.change_member(
                    adds ? change_kind::add_voter : change_kind::remove, node, now, out);
                if (!begun.has_value()) return begun.error();
                o.change = *begun;
            }
            if (node == log().leader() && transfers) return std::nullopt;
            // Before the call ends: then the event may come.
            o.done = std::move(done);
            orders_.push_back(std::move(o));
            return std::nullopt;
        });
    if (done) answer(refused.has_value() ? explain(*refused, node) : "");
}

// Returns the error, or an empty string.
std::string raft_orders::force(const words& command) {
    const std::string& name = node_->name();
    if (command.size() != 4 || command[2] != name || !is_word(command[3], "ACCEPT-DATA-LOSS"))
        return "ERR expected KV FORCE " + name + " ACCEPT-DATA-LOSS";
    if (!has_entries(log())) return "ERR " + name + " has an empty disk; expected a node with data";
    if (is_only_member(log().members(), name)) return {};
    if (log().read_stale(2 * options_->election_timeout, node_->now()).has_value())
        return "TRYAGAIN a majority has responded a moment ago";
    const auto forced = go_on_alone(*keys_, name);
    if (!forced.has_value()) return explain(forced.error(), name);
    return {};
}

// `kv members remove` of every release recognises this error by its first words, and then tries again.
static_assert(std::string_view(describe(raft_errc::bad_change)).starts_with("this change"));

std::string raft_orders::explain(raft_errc refusal, const std::string& node) const {
    if (refusal == raft_errc::not_leader)
        return log().leader().empty() ? std::string(no_leader)
                                      : "NOTLEADER " + log().leader() + " leads: ask that node";
    if (refusal == raft_errc::change_pending || refusal == raft_errc::handing_over)
        return std::string("TRYAGAIN ") + describe(refusal);
    if (refusal != raft_errc::no_quorum) return std::string("ERR ") + describe(refusal);
    std::string text = "ERR " + node + ": refused, since no majority would respond afterwards";
    for (const auto& f : log().status().followers)
        if (f.node != node && !f.is_learner && f.silent_for > options_->election_timeout / 2)
            text += "; " + f.node + " does not respond: start it or remove it first";
    return text;
}

void raft_orders::set_reachable(const std::string& node, bool is_reachable) {
    if (is_reachable)
        reachable_.insert(node);
    else
        reachable_.erase(node);
}

void raft_orders::hear(const shared_keys::event& e) {
    switch (e.what) {
        case coterie::consensus::replicated_event_kind::members_changed:
            std::erase_if(lost_disks_, [&](const auto& n) { return !log().members().counts(n); });
            std::erase_if(reverted_logs_,
                          [&](const auto& n) { return !log().members().contains(n); });
            return finish_orders(e);
        case coterie::consensus::replicated_event_kind::leader_changed:
            // The next leader finds out for itself which disks are lost.
            if (!e.node.empty()) {
                lost_disks_.clear();
                refused_leader_.clear();
            }
            return finish_orders(e);
        case coterie::consensus::replicated_event_kind::disk_lost:
            if (lost_disks_.insert(e.node).second)
                options_->tell(e.node +
                               " has come back with an empty disk: " + replace_orders(e.node));
            return;
        case coterie::consensus::replicated_event_kind::log_reverted:
            if (log().role() != coterie::consensus::raft_role::leader) {
                refused_leader_ = e.node;
                return options_->tell("the leader " + e.node +
                                      " lacks committed entries, and is refused; see kv status");
            }
            reverted_logs_.insert(e.node);
            return options_->tell(e.node +
                                  " has lost entries that it had acknowledged, and gets "
                                  "them again; check its disk");
        case coterie::consensus::replicated_event_kind::snapshot_failed:
            return options_->tell(
                "no snapshot brings " + e.node + " up to date, so it is retried with backoff; " +
                (options_->rows == nullptr ? "" : "check that it runs with --state-on-disk, and ") +
                "check its log, its disk and its link");
        case coterie::consensus::replicated_event_kind::state_too_large:
            return options_->tell("the keys take " + std::to_string(e.number >> 20) +
                                  " MiB, so writes are refused; delete some, or restart the nodes "
                                  "with --state-on-disk");
        case coterie::consensus::replicated_event_kind::storage_failed:
            return options_->on_failure(options_->rows->failure());
        case coterie::consensus::replicated_event_kind::storage_stalled:
            return options_->tell(
                "the disk of the keys hangs, so this node applies no commands and lets another one "
                "lead; check the disk");
        case coterie::consensus::replicated_event_kind::other_cluster: {
            const auto until = node_->now() + 3 * options_->election_timeout;
            other_clusters_.insert_or_assign(e.node, until);
            return;
        }
        default: return;
    }
}

void raft_orders::finish_orders(const shared_keys::event& e) {
    std::vector<std::pair<reply_handler, bool>> done;
    std::erase_if(orders_, [&](order& o) {
        const bool is_over = e.what == e.leader_changed ? !e.node.empty() && !o.successor.empty()
                                                        : o.change != 0 && o.change <= e.number;
        if (is_over)
            done.emplace_back(std::move(o.done), o.successor.empty() || o.successor == e.node);
        return is_over;
    });
    for (auto& [reply, is_right] : done)
        reply(is_right ? std::string(ok) : "-ERR " + e.node + " leads now\r\n");
}

void raft_orders::look_after() {
    const coterie::steady_time now = node_->now();
    std::erase_if(other_clusters_, [&](const auto& entry) { return entry.second <= now; });
    // A member may come back once more, with its old disk.
    if (!lost_disks_.empty())
        for (const auto& f : log().status().followers)
            if (f.matched > 0) lost_disks_.erase(f.node);
    std::vector<order> late;
    for (order& o : orders_)
        if (o.deadline <= now) late.push_back(std::move(o));
    std::erase_if(orders_, [&](const order& o) { return o.deadline <= now; });
    for (order& o : late) o.done("-TIMEOUT it may still be done: see KV STATUS\r\n");
}

name_list raft_orders::other_clusters() const {
    name_list others;
    for (const auto& [name, until] : other_clusters_) others.push_back(name);
    return others;
}

status_fields raft_orders::status() const {
    const coterie::consensus::raft_status s = log().status();
    const coterie::consensus::configuration& members = log().members();
    const bool is_stopped = founding_->state() == founding_state::mistaken;
    const char* const role = founding_->is_member() ? describe(s.role) : "no member";
    status_fields fields{{"engine", "raft"},
                         {"keys", std::to_string(keys_->protocol().machine().size())},
                         {"role", is_stopped ? "stopped" : role},
                         {"leader", is_stopped ? "" : s.leader},
                         {"term", std::to_string(s.term)},
                         {"committed", std::to_string(s.committed)},
                         {"applied", std::to_string(s.applied)},
                         {"last", std::to_string(s.last)},
                         {"last_term", std::to_string(log().term_of(s.last))},
                         {"cluster_id", std::to_string(s.cluster_id)},
                         {"voters", join_names(members.voters)},
                         {"counted", join_names(counted_voters(members))},
                         {"learners", join_names(members.learners)},
                         {"elections", std::to_string(s.elections)}};
    for (const auto& f : s.followers) fields.emplace_back("lag." + f.node, std::to_string(f.lag));
    const auto add = [&](const char* field, const std::string& names) {
        if (!names.empty()) fields.emplace_back(field, names);
    };
    const auto add_bytes = [&](const std::string& field, std::uint64_t bytes) {
        if (bytes != 0) fields.emplace_back(field, std::to_string(bytes));
    };
    add_bytes("snapshot_received", s.snapshot_received);
    add_bytes("snapshot_size", s.snapshot_size);
    for (const auto& f : s.followers) add_bytes("snapshot_sent." + f.node, f.snapshot_received);
    add("bytes_received", std::to_string(options_->bytes_received()));
    add("state", options_->rows == nullptr ? "" : "disk");
    add("awaits", join_names(s.awaited));
    add("lost_disks", join_names(lost_disks_));
    add("reverted_logs", join_names(reverted_logs_));
    add("refused_leader", refused_leader_);
    add("other_clusters", join_names(other_clusters()));
    return fields;
}

}  // namespace kv
