// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/fencing_token.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "tour/chapters.hpp"

namespace tour {

namespace {

using namespace coterie;
using namespace std::chrono_literals;
using coordination::client;
using coordination::client_event;
using coordination::fencing_token;

/// Two machines that count in two files under a lock, which three others keep.
class counting_house {
public:
    counting_house() {
        for (const std::string& name : keepers_)
            net_.add(name, [this](host& node) {
                (void)coordination::add_replicated_server(
                    node, "coordination",
                    {.name = node.name(), .boot = node.boot(), .first_voters = keepers_});
            });
        for (const char* name : {"ann", "bob"})
            net_.add(name, [this](host& node) { run_clerk(node); });
    }

    [[nodiscard]] std::uint64_t added() const noexcept { return added_; }
    [[nodiscard]] std::uint64_t plain() const noexcept { return plain_; }
    [[nodiscard]] std::uint64_t fenced() const noexcept { return fenced_; }

    void run_for(std::chrono::nanoseconds d) { world_.run_for(d); }
    void pause(const char* name, std::chrono::nanoseconds d) {
        fmt::print("{:27}--- {} stands still\n", "", name);
        world_.pause(*world_.find(name));
        world_.run_for(d);
        fmt::print("{:27}--- {} goes on, as if nothing had happened\n", "", name);
        world_.resume(*world_.find(name));
    }

private:
    using clerk = hosted<client>;

    void run_clerk(host& node) {
        clerk& c = *node.add("coordination", client({.servers = keepers_, .lease = {.ttl = 3s}},
                                                    rng(node.random()())))
                        .value();
        c.on_event([this, &node, &c](const client_event& e) {
            if (e.what == e.acquired) {
                say(fmt::format("{} has the lock, with token {}", node.name(), e.token.value));
                count(node, c, e.number, e.token);
            }
            if (e.what == e.lost) say(node.name() + " is told that the lock is lost");
        });
        // Bob comes when Ann has the lock.
        node.after(node.name() == "ann" ? 0s : 2s, [&c] {
            c.call([](client& p, steady_time now, client::output& out) {
                p.lock("files", {}, now, out);
            });
        });
    }

    /// Reads both files, and writes them half a second later.
    void count(host& node, clerk& c, std::uint64_t lock, fencing_token token) {
        if (!c.protocol().holds(lock, node.now())) return;
        node.after(500ms, [this, &node, &c, lock, token, plain = plain_ + 1, fenced = fenced_ + 1] {
            write(node.name(), token, plain, fenced);
            node.after(500ms, [this, &node, &c, lock, token] { count(node, c, lock, token); });
        });
    }
    void write(const std::string& name, fencing_token token, std::uint64_t plain,
               std::uint64_t fenced) {
        plain_ = plain;
        const bool is_admitted = fence_.admit(token);
        if (is_admitted) {
            fenced_ = fenced;
            ++added_;
        }
        say(is_admitted
                ? fmt::format("{} adds 1", name)
                : fmt::format("{} adds 1 to what it had read; token {} is refused, {} was here",
                              name, token.value, fence_.newest().value));
    }
    void say(const std::string& what) const {
        fmt::print("   {:5.1f}s {:6} {:7}   {}\n",
                   std::chrono::duration<double>(world_.now().time_since_epoch()).count(), plain_,
                   fenced_, what);
    }

    const std::vector<std::string> keepers_{"k1", "k2", "k3"};
    sim::world world_{1};
    sim::host_network net_{world_};
    std::uint64_t plain_ = 0;
    std::uint64_t fenced_ = 0;
    std::uint64_t added_ = 0;
    coordination::fence fence_;  // of the second file
};

}  // namespace

void a_late_holder(const telling&) {
    fmt::print(
        "Ann and Bob count in two files. Who has the lock reads a number, thinks for half a "
        "second, "
        "and writes\n"
        "the next one. The lock ends when its holder is not heard of for three seconds. No lock "
        "can "
        "stop a\n"
        "machine that stands still after it has looked. So the second file asks for the lock's "
        "token:\n\n"
        "     time  plain  fenced\n");
    counting_house house;
    house.run_for(3200ms);
    house.pause("ann", 6s);
    house.run_for(1s);
    fmt::print(
        "\n{} was added in all: the plain file says {}, the fenced one {}. Each token is larger "
        "than "
        "the ones\n"
        "before it, so a file needs to remember one number.\n"
        "`coordinate`, which is built beside the tour, runs your programs under such locks.\n",
        house.added(), house.plain(), house.fenced());
}

}  // namespace tour
