// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/host.hpp>
#include <coterie/membership/cluster_view.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "tour/chapters.hpp"

namespace tour {

namespace {

using namespace coterie;
using namespace std::chrono_literals;

/// Groups of nodes that reach each other: "ab" and "cde". The first node is the oldest.
using split = std::vector<std::string>;

/// Nodes that ask each other who is there, each of which tells how old it is.
class swim_cluster {
public:
    explicit swim_cluster(const split& groups) {
        for (const std::string& group : groups) size_ += group.size();
        for (std::size_t id = 0; id < size_; ++id) net_.add(name_of(id), run);
        world_.run_for(5s);
        std::vector<std::vector<trace::node_id>> ids;
        for (const std::string& group : groups) {
            ids.emplace_back();
            for (const char name : group) ids.back().push_back(static_cast<unsigned>(name - 'a'));
        }
        world_.partition(ids);
        world_.run_for(1min);
    }

    /// The nodes that may go on, as each of them finds by itself.
    template <class Strategy>
    std::string survivors(const Strategy& strategy) {
        std::string names;
        for (std::size_t id = 0; id < size_; ++id)
            if (may_go_on(strategy, id)) (names += names.empty() ? "" : " ") += name_of(id);
        return names.empty() ? "nobody" : names;
    }

private:
    using swim = membership::swim;

    static std::string name_of(std::size_t id) { return {static_cast<char>('a' + id)}; }

    static void run(host& node) {
        membership::swim_options options;
        if (node.name() != "a") options.contacts = {"a"};
        (void)node.add("members", swim({.name = node.name(),
                                        .address = node.address(),
                                        .boot = node.boot(),
                                        .metadata = node.name()},
                                       options));
    }

    template <class Strategy>
    bool may_go_on(const Strategy& strategy, std::size_t id) {
        const auto* const on = world_.program<sim::host>(static_cast<trace::node_id>(id));
        std::vector<membership::cluster_member> seen;
        for (const membership::member& m : on->find<swim>("members")->protocol().members())
            seen.push_back({.name = m.name(),
                            .is_reachable = membership::is_up(m.state()),
                            .up_number = static_cast<std::uint64_t>(m.metadata().front())});
        return survives(strategy, {.members = seen}, name_of(id));
    }

    sim::world world_{1};
    sim::host_network net_{world_};
    std::size_t size_ = 0;
};

}  // namespace

void a_split_cluster(const telling&) {
    fmt::print(
        "Five machines ask each other once a second who is there. The network splits them, and a "
        "few "
        "seconds\n"
        "later each side takes the other one for dead. If all went on, there would be two clusters "
        "with one\n"
        "name. So each machine asks a strategy whether it may, and nobody but itself. Who goes "
        "on:\n\n"
        "   {:16} {:14} {:14} {}\n",
        "split into", "keep majority", "quorum of 3", "keep oldest, a");
    for (const split& groups :
         {split{"ab", "cde"}, {"a", "bcde"}, {"ab", "cd"}, {"ab", "cd", "e"}}) {
        swim_cluster c(groups);
        std::string drawn;
        for (const std::string& group : groups) (drawn += drawn.empty() ? "" : " | ") += group;
        fmt::print("   {:16} {:14} {:14} {}\n", drawn, c.survivors(membership::keep_majority{}),
                   c.survivors(membership::static_quorum{.size = 3}),
                   c.survivors(membership::keep_oldest{}));
    }
    fmt::print(
        "\nNo strategy survives every split, and with none of them two sides go on, if all see the "
        "same split.\n"
        "`members`, which is built beside the tour, shows who is there in a cluster of yours.\n");
}

}  // namespace tour
