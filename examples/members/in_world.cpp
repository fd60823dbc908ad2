// SPDX-License-Identifier: BSL-1.0
#include "members/in_world.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "members/node.hpp"
#include "members/text.hpp"

namespace examples {

void run_in_world(std::uint64_t seed) {
    using namespace std::chrono_literals;
    enum : coterie::trace::node_id {
        a,
        b,
        c,
        d,
        e
    };

    coterie::sim::world world(seed);
    coterie::sim::host_network net(world);
    std::map<std::string, std::shared_ptr<member_node>> nodes;
    const auto run = [&](coterie::host& node) {
        member_options options{.metadata = "rack " + std::to_string(node.name()[0] % 2 + 1)};
        const bool is_first = node.name() == "a";
        if (!is_first) options.contacts = {"a"};
        nodes[node.name()] = member_node::start(node, options, [&, is_first](const happening& h) {
            const std::chrono::duration<double> time = world.now().time_since_epoch();
            if (is_first) fmt::print("{:6.1f}s  {}\n", time.count(), event_text(h));
        });
    };
    const auto tell = [&](std::string_view what, std::chrono::nanoseconds wait) {
        fmt::print("         --- {}\n", what);
        world.run_for(wait);
    };
    const auto show = [&] { fmt::print("\n{}\n", table_text(nodes["a"]->rows(), colours::none)); };

    for (const char* name : {"a", "b", "c", "d", "e"}) net.add(name, run);
    tell("a joins the other nodes", 10s);
    show();
    world.crash(c);
    tell("c crashes", 20s);
    show();
    world.restart(c);
    tell("c restarts", 10s);
    world.cut(b, d);
    tell("the link from b to d drops all messages", 20s);
    show();
    world.heal();
    tell("the link works again", 10s);
    world.pause(e);
    tell("e is paused", 20s);
    world.resume(e);
    tell("e resumes", 10s);
    world.on<coterie::sim::host>(c, [](coterie::host& node) { node.leave(2s); });
    tell("c leaves", 2s);
    show();
}

}  // namespace examples
