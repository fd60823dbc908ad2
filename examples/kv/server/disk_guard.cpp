// SPDX-License-Identifier: BSL-1.0
#include "kv/server/disk_guard.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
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

#include "kv/admin/client.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/peer_notes.hpp"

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
        report_damage();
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
    void scan(std::uint64_t cursor, std::size_t count, page_handler done) override {
        commands_->scan(cursor, count, std::move(done));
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

    /// A failing store fails again and again, so it is reported once. So are blocked keys, until none is left.
    void report_damage() {
        node_->after(10 * interval, [this] { report_damage(); });
        const status_fields status = commands_->status();
        const auto number = [&](std::string_view name) {
            const auto field = std::ranges::find(status, name, &status_fields::value_type::first);
            return field == status.end() ? 0 : parse_integer(field->second).value_or(0);
        };
        const std::int64_t damaged = number("damaged");
        if (const std::int64_t more = damaged - std::exchange(damaged_, damaged); more > 0)
            tell_("damaged rows in the store: " + std::to_string(more) +
                  "; they are dropped and copied from other nodes; check the disk");
        if (number("store_failures") > 0 && !std::exchange(has_failed_, true))
            tell_(
                "parts of the store cannot be read or written; it may be damaged; check the disk, "
                "and start this node with an empty folder if other nodes have its keys");
        const bool is_blocked = number("blocked") > 0;
        if (std::exchange(was_blocked_, is_blocked) != is_blocked)
            tell_(is_blocked
                      ? "some keys wait to be copied: a row is damaged, a value is too large, "
                        "or a clock is wrong; this node tries again, with growing pauses"
                      : "no key waits to be copied any more");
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
    std::int64_t damaged_ = 0;  // rows that have been reported
    bool has_failed_ = false;
    bool was_blocked_ = false;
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
