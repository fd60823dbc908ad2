// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/store_thread.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>

#include "adapt/asio_peers.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

using value = replication::last_writer_wins<std::string>;
using names = replication::replicated_map<std::string, value>;
using outcome = std::expected<void, replication::store_errc>;

/// What the disk does, and has done.
struct disk {
    void hold(bool is_held) {
        {
            const std::lock_guard lock(mutex);
            holds = is_held;
        }
        changed.notify_all();
    }

    std::mutex mutex;
    std::condition_variable changed;
    bool holds = false;
    std::atomic<int> syncs = 0;  // that had something to do
    std::atomic<bool> is_waiting = false;
    std::atomic<bool> is_full = false;
    std::atomic<bool> is_gone = false;
};

/// A store whose syncs take as long as a test likes.
class slow_store : public replication::memory_store<std::string, value> {
public:
    explicit slow_store(disk& d) : disk_(&d, [](disk* gone) { gone->is_gone = true; }) {}

    outcome commit() {
        is_changed_ = true;
        return {};
    }
    outcome sync() {
        if (!is_changed_) return {};
        std::unique_lock lock(disk_->mutex);
        disk_->is_waiting = true;
        disk_->changed.wait(lock, [&] { return !disk_->holds; });
        disk_->is_waiting = false;
        ++disk_->syncs;
        if (disk_->is_full) return std::unexpected(replication::store_errc::no_space);
        is_changed_ = false;
        return {};
    }

private:
    std::unique_ptr<disk, void (*)(disk*)> disk_;
    bool is_changed_ = false;
};

/// A node that holds all keys.
struct node {
    explicit node(disk& d) {
        host = adapt::asio_host::open(io, {.name = "a", .cluster = "test", .listen = "127.0.0.1:0"})
                   .value();
        const auto ring = placement::hash_ring::make({{.name = "a"}}, {.copies = 1}).value();
        map = host->add("names", names(*host, ring)).value();
        map->on_event(adapt::store_thread(
            *map, host->executor(), slow_store(d), [this](const auto& a) { answers.push_back(a); },
            [this](const outcome& o) { told.push_back(o); }));
    }

    void write(const std::string& key, const std::string& text) {
        map->call([&](names& m, steady_time now, auto& out) {
            REQUIRE(m.write(key, text, {.w = 1, .dw = 1}, now, out).has_value());
        });
    }
    void read(const std::string& key) {
        map->call([&](names& m, steady_time now, auto& out) {
            REQUIRE(m.read(key, {.r = 1}, now, out).has_value());
        });
    }
    [[nodiscard]] bool wait_for(std::size_t count) {
        return test::run_until(io, [&] { return answers.size() >= count; });
    }

    asio::io_context io;
    std::unique_ptr<adapt::asio_host> host;
    hosted<names>* map = nullptr;
    std::vector<replication::answered<value>> answers;
    std::vector<outcome> told;
};

}  // namespace

TEST_CASE("writes of many clients share a sync on the thread of a store",
          "[store_thread][concurrent]") {
    disk d;
    node a(d);
    a.write("first", "x");
    REQUIRE(a.wait_for(1));
    const int before = d.syncs;
    d.hold(true);
    a.write("second", "x");
    REQUIRE(test::run_until(a.io, [&] { return d.is_waiting.load(); }));
    for (int i = 0; i < 200; ++i) a.write("key " + std::to_string(i % 50), std::to_string(i));
    test::run_for(a.io, 5ms);  // the host goes on meanwhile
    CHECK(a.answers.size() == 1);
    d.hold(false);
    REQUIRE(a.wait_for(202));
    CHECK(d.syncs - before <= 4);
    for (const auto& answer : a.answers) CHECK(answer.result == replication::outcome::ok);
    // In order: the last write of a key has stayed.
    a.answers.clear();
    a.read("key 7");
    REQUIRE(a.wait_for(1));
    REQUIRE(a.answers[0].value.has_value());
    CHECK(*a.answers[0].value.get_if() == "157");
}

TEST_CASE("the thread of a store tells of a full disk, and goes on when there is room",
          "[store_thread][concurrent]") {
    disk d;
    node a(d);
    d.is_full = true;
    a.write("k", "x");
    REQUIRE(a.wait_for(1));
    CHECK(a.answers[0].result != replication::outcome::ok);
    REQUIRE(test::run_until(a.io, [&] { return !a.told.empty(); }));
    CHECK(a.told == std::vector<outcome>{std::unexpected(replication::store_errc::no_space)});
    d.is_full = false;
    a.write("k", "y");
    REQUIRE(a.wait_for(2));
    CHECK(a.answers[1].result == replication::outcome::ok);
    REQUIRE(test::run_until(a.io, [&] { return a.told.size() == 2; }));
    CHECK(a.told[1].has_value());
}

TEST_CASE("the thread of a store ends with its map, and calls nothing afterwards",
          "[store_thread][concurrent]") {
    for (int i = 0; i < 30; ++i) {
        disk d;
        std::size_t answered = 0;
        {
            node a(d);
            for (int k = 0; k < 20 + i; ++k) a.write(std::to_string(k), "x");
            for (int k = 0; k < i; ++k) a.io.poll_one();
            if (i % 2 == 0) {
                a.map->on_event({});  // the handler alone goes
                CHECK(d.is_gone);
            } else {
                a.host.reset();
                CHECK(d.is_gone);
            }
            answered = a.answers.size();
            test::run_for(a.io, 1ms);
            CHECK(a.answers.size() == answered);
        }
    }
}
