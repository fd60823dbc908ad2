// SPDX-License-Identifier: BSL-1.0
#include "kv/disk_guard.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/record_log_error.hpp>

#include "kv/client.hpp"
#include "kv/engine.hpp"
#include "kv/name_list.hpp"
#include "kv/operation.hpp"
#include "kv/peer_notes.hpp"

namespace kv {

namespace {

/// A note says that the disk of its sender is full.
using disk_notes = peer_notes<bool>;

class disk_guard final : public engine {
public:
    disk_guard(coterie::host& node, coterie::hosted<disk_notes>& notes,
               std::unique_ptr<engine> commands, std::function<std::string()> problem,
               coterie::callback<void(const std::string&)> tell)
        : node_(&node),
          notes_(&notes),
          problem_(std::move(problem)),
          tell_(std::move(tell)),
          commands_(std::move(commands)) {
        notes.on_event([this](const disk_notes::event& e) { note_full(e.first); });
        look_after();
    }

    std::size_t execute(std::span<operation> commands, reply_handler done) override {
        return commands_->execute(
            commands, [this, done = std::move(done)](std::string replies) mutable {
                if (is_full()) note_full(node_->name());
                // A replica of the engine dynamo refuses at once, before the note about its disk has left.
                if (full_.empty() && replies.starts_with("-TIMEOUT too many replicas refused"))
                    return held_.push_back(
                        {std::move(replies), std::move(done), node_->now() + 2 * interval});
                done(full_.empty() ? std::move(replies) : explain(replies));
            });
    }
    void administer(const words& command, reply_handler done) override {
        commands_->administer(command, std::move(done));
    }
    void set_reachable(const std::string& node, bool is_reachable) override {
        if (is_reachable)
            peers_.insert(node);
        else
            peers_.erase(node);
        commands_->set_reachable(node, is_reachable);
    }
    void stop() override { commands_->stop(); }

    [[nodiscard]] status_fields status() const override {
        status_fields all = commands_->status();
        name_list names;
        for (const auto& [name, until] : full_) names.push_back(name);
        if (!names.empty()) all.emplace_back("full_disks", join_names(names));
        return all;
    }

private:
    static constexpr std::chrono::milliseconds interval{100};

    struct held_replies {
        std::string replies;
        reply_handler done;
        coterie::steady_time until;
    };

    // A lack of descriptors holds up records too.
    [[nodiscard]] bool is_full() const {
        return problem_().ends_with(describe(coterie::record_log_errc::no_space));
    }
    void note_full(const std::string& name) { full_[name] = node_->now() + 6 * interval; }

    void look_after() {
        node_->after(interval, [this] { look_after(); });
        if (is_full()) {
            note_full(node_->name());
            for (const std::string& peer : peers_) send_note(*notes_, peer, true);
        }
        std::erase_if(full_, [&](const auto& entry) { return entry.second <= node_->now(); });
        while (!held_.empty() && held_.front().until <= node_->now()) {
            held_replies first = std::move(held_.front());
            held_.pop_front();
            first.done(explain(first.replies));
        }
        const std::string problem = problem_();
        if (std::exchange(had_problem_, !problem.empty()) == problem.empty())
            tell_(problem.empty() ? "this node stores writes again"
                                  : problem + "; this node stores no writes meanwhile");
    }

    // The replies are parsed, because a value may look like an error.
    [[nodiscard]] std::string explain(std::string_view replies) const {
        std::string all;
        while (!replies.empty()) {
            const std::string_view rest = replies;
            const auto read = read_answer(replies);
            if (!read.has_value() || !read->has_value()) return all += rest;
            all += rest.substr(0, rest.size() - replies.size());
            if (!rest.starts_with("-TIMEOUT ") && !rest.starts_with("-CLUSTERDOWN ") &&
                !rest.starts_with("-BUSY "))
                continue;
            for (const auto& [name, until] : full_)
                all.insert(all.size() - 2, "; the disk of " + name + " is full");
        }
        return all;
    }

    coterie::host* node_;
    coterie::hosted<disk_notes>* notes_;
    std::function<std::string()> problem_;
    coterie::callback<void(const std::string&)> tell_;
    std::set<std::string> peers_;
    std::map<std::string, coterie::steady_time> full_;  // until when each disk counts as full
    std::deque<held_replies> held_;
    bool had_problem_ = false;
    std::unique_ptr<engine> commands_;
};

}  // namespace

std::expected<std::unique_ptr<engine>, coterie::host_error> guard_disk(
    coterie::host& node, std::unique_ptr<engine> commands, std::function<std::string()> problem,
    coterie::callback<void(const std::string&)> tell) {
    const auto notes = node.add("disks", disk_notes());
    if (!notes.has_value()) return std::unexpected(notes.error());
    return std::make_unique<disk_guard>(node, **notes, std::move(commands), std::move(problem),
                                        std::move(tell));
}

}  // namespace kv
