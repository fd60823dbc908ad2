// SPDX-License-Identifier: BSL-1.0
#include "kv/server/clock_guard.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"

namespace kv {

namespace {

using real_seconds = std::chrono::duration<double>;

class clock_guard final : public engine {
public:
    clock_guard(coterie::host& node, coterie::hosted<clock_watch>& watch,
                std::unique_ptr<engine> commands, bool refuses_writes,
                coterie::callback<void(const std::string&)> tell)
        : node_(&node),
          watch_(&watch),
          commands_(std::move(commands)),
          refuses_writes_(refuses_writes),
          tell_(std::move(tell)) {
        watch.on_event([this](clock_state s) { on_change(s); });
    }

    std::size_t execute(std::span<operation> commands, reply_handler done) override {
        const auto writes = [](const operation& o) { return is_write(o.what); };
        const clock_state state = state_for_writes();
        if (state != clock_state::starting && state != clock_state::wrong)
            return commands_->execute(commands, std::move(done));
        // What comes before the first write is carried out.
        const auto write = std::ranges::find_if(commands, writes);
        if (write != commands.begin())
            return commands_->execute({commands.begin(), write}, std::move(done));
        if (state == clock_state::starting) {
            waiting_.emplace_back([this, o = std::move(*write), done = std::move(done)]() mutable {
                execute({&o, 1}, std::move(done));
            });
            return 1;
        }
        const auto end = std::ranges::find_if_not(commands, writes);
        const auto count = static_cast<std::size_t>(end - commands.begin());
        std::string replies;
        for (std::size_t i = 0; i < count; ++i) append_error(replies, refusal());
        done(std::move(replies));
        return count;
    }

    void administer(const words& command, reply_handler done) override {
        const bool writes = command.size() > 1 && is_word(command[1], "SET");
        const clock_state state = writes ? state_for_writes() : clock_state::right;
        if (state == clock_state::starting) {
            waiting_.emplace_back([this, command, done = std::move(done)]() mutable {
                administer(command, std::move(done));
            });
        } else if (state == clock_state::wrong) {
            std::string reply;
            append_error(reply, refusal());
            done(std::move(reply));
        } else {
            commands_->administer(command, std::move(done));
        }
    }

    void scan(std::uint64_t cursor, std::size_t count, page_handler done) override {
        commands_->scan(cursor, count, std::move(done));
    }
    void set_reachable(const std::string& node, bool is_reachable) override {
        commands_->set_reachable(node, is_reachable);
    }
    void stop() override { commands_->stop(); }

    [[nodiscard]] status_fields status() const override {
        status_fields all = commands_->status();
        const auto offset =
            std::chrono::round<std::chrono::milliseconds>(watch_->protocol().offset(node_->now()));
        all.emplace_back("clock_offset_ms", std::to_string(offset.count()));
        return all;
    }

private:
    [[nodiscard]] clock_state state_for_writes() const {
        return refuses_writes_ ? watch_->protocol().judge(node_->now()) : clock_state::right;
    }
    /// As "1.2 s ahead of".
    [[nodiscard]] std::string difference() const {
        const auto offset = watch_->protocol().offset(node_->now());
        return fmt::format("{:.1f} s {}", real_seconds(std::chrono::abs(offset)).count(),
                           offset.count() < 0 ? "behind" : "ahead of");
    }
    [[nodiscard]] std::string refusal() const {
        const bool is_alone = watch_->protocol().offset(node_->now()).count() == 0;
        return is_alone ? "CLUSTERDOWN the clock of this node was wrong when it last heard others; "
                          "nothing was done"
                        : "CLUSTERDOWN the clock of this node is " + difference() +
                              " most others; nothing was done";
    }

    void on_change(clock_state state) {
        const bool differs = state == clock_state::wrong || state == clock_state::doubtful;
        if (state == clock_state::wrong)
            tell_("the clock of this node is " + difference() + " most others" +
                  (refuses_writes_ ? ", so it takes no writes" : "") + "; synchronize it with NTP");
        else if (state == clock_state::doubtful)
            tell_("the clock of this node is " + difference() +
                  " others, and no majority shows which is wrong; synchronize them with NTP");
        else if (differed_)
            tell_("the clock of this node agrees with most others again");
        differed_ = differs;
        if (state == clock_state::starting) return;
        for (auto& go_on : std::exchange(waiting_, {})) go_on();
    }

    coterie::host* node_;
    coterie::hosted<clock_watch>* watch_;
    std::unique_ptr<engine> commands_;
    bool refuses_writes_;
    coterie::callback<void(const std::string&)> tell_;
    bool differed_ = false;
    std::vector<coterie::callback<void()>> waiting_;  // until the others have told their time
};

}  // namespace

std::expected<std::unique_ptr<engine>, coterie::host_error> guard_clock(
    coterie::host& node, std::unique_ptr<engine> commands, const clock_guard_options& options,
    coterie::callback<void(const std::string&)> tell) {
    const auto watch = node.add(
        "clocks", clock_watch([&node] { return node.wall_now(); }, options.others, node.name()));
    if (!watch.has_value()) return std::unexpected(watch.error());
    return std::make_unique<clock_guard>(node, **watch, std::move(commands), options.refuses_writes,
                                         std::move(tell));
}

}  // namespace kv
