// SPDX-License-Identifier: BSL-1.0
#pragma once

// A session without a socket, on keys without a cluster.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/keyspace.hpp"
#include "kv/server/members.hpp"
#include "kv/server/session.hpp"

namespace kv::test {

/// Carries out commands at once, or when finish() is called.
class local_engine final : public engine {
public:
    bool is_slow = false;
    std::string error;  ///< If not empty, each command gets this reply and does nothing.
    std::int64_t time = 1'800'000'000'000;

    std::size_t execute(std::span<operation> commands, reply_handler done) override {
        std::string replies;
        if (error.empty())
            for (const std::string& r :
                 keys_.apply({time, time, {commands.begin(), commands.end()}}))
                replies += r;
        else
            for (std::size_t i = 0; i < commands.size(); ++i) replies += error;
        if (is_slow)
            waiting_.emplace_back(std::move(done), std::move(replies));
        else
            done(std::move(replies));
        return commands.size();
    }
    void scan(std::uint64_t cursor, std::size_t count, page_handler done) override {
        done(keys_.scan(cursor, count));
    }
    void administer(const words& /*command*/, reply_handler done) override { done("+OK\r\n"); }
    [[nodiscard]] status_fields status() const override { return {{"engine", "local"}}; }

    /// Returns: whether there was anything to answer.
    bool finish() {
        auto all = std::exchange(waiting_, {});
        for (auto& [done, replies] : all) done(std::move(replies));
        return !all.empty();
    }

private:
    keyspace keys_;
    std::vector<std::pair<reply_handler, std::string>> waiting_;
};

class nobody final : public member_view {
public:
    void serve(const std::string&, coterie::callback<void(const std::string&, bool)>) override {}
    [[nodiscard]] std::vector<member> all() const override {
        return {{.name = "a", .state = "alive", .clients = "here", .address = "there"}};
    }
    void announce_stop() override {}
};

/// A node with one client after another.
struct local_node {
    local_engine engine{};
    nobody members{};
    std::shared_ptr<service> shared{new service{.node = "a",
                                                .time = [this] { return engine.time; },
                                                .commands = &engine,
                                                .members = &members,
                                                .is_engine_atomic = true}};
};

/// A client whose replies are kept.
class local_session final : public session {
public:
    explicit local_session(const local_node& node) : session(node.shared) {}

    void take(std::string_view bytes) {
        is_reading_ = false;
        receive(bytes);
    }
    using session::end;
    using session::go_on;  // when what was sent slowly has arrived
    using session::refuse_unfinished;

    bool reads_slowly = false;

    /// Whether it waits for bytes. If not, it is over, or something is under way.
    [[nodiscard]] bool is_reading() const noexcept { return is_reading_; }
    [[nodiscard]] std::string& sent() noexcept { return sent_; }
    /// Bytes of replies that it held at once.
    [[nodiscard]] std::size_t most_held() const noexcept { return most_held_; }

private:
    void read() override { is_reading_ = true; }
    bool send() override {
        most_held_ = std::max(most_held_, replies().capacity());
        sent_ += replies();
        replies().clear();
        return !reads_slowly;
    }

    std::string sent_;
    std::size_t most_held_ = 0;
    bool is_reading_ = false;
};

inline std::shared_ptr<local_session> connect(const local_node& node) {
    auto made = std::make_shared<local_session>(node);
    made->go_on();
    return made;
}

}  // namespace kv::test
