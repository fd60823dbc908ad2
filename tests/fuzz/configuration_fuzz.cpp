// SPDX-License-Identifier: BSL-1.0

// Any bytes as a configuration of a Raft cluster. What is one has quorums, and changes to others.

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/quorum/node_set.hpp>

#include "decoded.hpp"

namespace {

using namespace coterie::consensus;
using fuzz::demand;

void ask_quorums(const configuration& c) {
    const std::vector<std::string> names = c.members();
    const auto quorums = quorum_config::of(c, names);
    demand(quorums.has_value());
    // A voter whose disk is being replaced is in no quorum. Without one, all voters are a quorum.
    coterie::quorum::node_set present;
    for (const unsigned node : quorums->voters())
        if (c.counts(names[node])) present.insert(node);
    const bool are_all = present == quorums->voters();
    const bool elects = are_all || quorums->elections().is_quorum(present);
    const bool commits = are_all || quorums->commits().is_quorum(present);
    demand((quorums->votes(quorums->voters(), {}) == vote_result::won) == elects);
    const std::vector<std::uint64_t> acknowledged(names.size(), 7);
    const std::uint64_t committed = quorums->committed(acknowledged);
    demand(committed == (names.empty() ? std::numeric_limits<std::uint64_t>::max()
                         : commits     ? 7
                                       : 0));
    if (names.empty()) return;
    demand(quorums->votes({}, quorums->voters()) == vote_result::lost);
    demand(quorums->commits().is_quorum(quorums->voters()));
}

void make_changes(const configuration& c) {
    std::vector<std::string> names = c.members();
    names.resize(names.size() < 2 ? names.size() : 2);
    names.emplace_back("new");
    for (const std::string& name : names) {
        for (const auto what :
             {change_kind::add_voter, change_kind::add_learner, change_kind::remove}) {
            const std::array changes{member_change{what, name}};
            for (const auto path : {change_path::shortest, change_path::joint_until_left}) {
                const auto next = change(c, changes, path);
                demand(!next.has_value() || next->validate().has_value());
            }
        }
    }
    const auto left = leave_joint(c);
    demand(!left.has_value() || (c.is_joint() && left->validate().has_value()));
    demand(left.has_value() || !c.is_joint() || !c.disks.empty());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto c = fuzz::decoded<configuration>(std::as_bytes(std::span(data, size)));
    if (!c.has_value()) return 0;
    ask_quorums(*c);
    make_changes(*c);
    return 0;
}
