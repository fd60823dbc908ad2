// SPDX-License-Identifier: BSL-1.0
#pragma once

// A breadth-first search of all states that a small cluster of real `replicated` objects reaches within bounds.
//
//   const outcome found = explore({.limits = {{action::timeout, 2}, {action::restart, 1}}});
//   CHECK(found.violation.empty());     // otherwise `found.trace` has the fewest steps that lead to it
//
// Each state comes from real calls, so a trace is never an artefact of the hash. But states with equal fingerprints
// count as one, and a fingerprint omits what Raft does not show (node.hpp). So the search can miss a fault that depends
// on nothing else.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/assert.hpp>

#include "consensus/search/bounds.hpp"
#include "consensus/search/model.hpp"
#include "consensus/search/node.hpp"

namespace coterie::test::search {

struct outcome {
    std::size_t states = 1;
    std::size_t transitions = 0;
    std::size_t depth = 0;  ///< the steps to the farthest state
    std::string violation;  ///< empty if all properties hold
    std::string trace;
};

class explorer {
public:
    explicit explorer(const bounds& b) : most_steps_(b.depth), model_(b) {}

    [[nodiscard]] outcome run() {
        path_.emplace_back(0, model_.first());
        const state& first = path_[0].second;
        if (first.violation != nullptr) return {.violation = first.violation, .trace = {}};
        seen_.emplace(model_.fingerprint(first), first.used);
        outcome found;
        for (std::size_t id = 0; id < tree_.size(); ++id) {
            const state& from = visit(id);
            for (const step& e : model_.steps(from)) {
                tried_ = e;
                const state to = model_.after(from, e);
                ++found.transitions;
                if (to.violation != nullptr) {
                    found.depth = path_.size();
                    found.violation = to.violation;
                    found.trace = trace() + nodes_of(to);
                    return found;
                }
                if (model_.is_idle(from, e, to) || !is_new(to)) continue;
                ++found.states;
                found.depth = path_.size();
                if (path_.size() < most_steps_)
                    tree_.push_back({static_cast<std::uint32_t>(id), e});
            }
        }
        return found;
    }

    /// Returns the steps up to the one that was tried last.
    [[nodiscard]] std::string trace() const {
        std::string lines;
        for (std::size_t i = 1; i <= path_.size(); ++i) {
            const step& e = i < path_.size() ? tree_[path_[i].first].by : tried_;
            lines += "  " + std::to_string(i) + ". " + model_.text(path_[i - 1].second, e) + '\n';
        }
        return lines;
    }

private:
    struct link {
        std::uint32_t parent = 0;
        step by;
    };

    // A state is stored as one step from its parent, and is made again when its turn comes. Neighbours in the queue
    // share most of their path, so that takes few steps.
    const state& visit(std::size_t id) {
        std::vector<std::size_t> missing;
        while (path_.back().first != id) {
            if (path_.back().first > id) {
                path_.pop_back();
            } else {
                missing.push_back(id);
                id = tree_[id].parent;
            }
        }
        for (; !missing.empty(); missing.pop_back()) {
            tried_ = tree_[missing.back()].by;
            path_.emplace_back(missing.back(), model_.after(path_.back().second, tried_));
        }
        return path_.back().second;
    }

    // A state has nothing new to offer if it was reached before with no more of any action.
    bool is_new(const state& s) {
        const std::uint64_t hash = model_.fingerprint(s);
        const auto [begin, end] = seen_.equal_range(hash);
        const bool is_covered = std::any_of(begin, end, [&](const auto& known) {
            return std::ranges::equal(known.second, s.used, std::less_equal());
        });
        if (!is_covered) seen_.emplace(hash, s.used);
        return !is_covered;
    }

    static std::string nodes_of(const state& s) {
        std::string lines;
        for (std::size_t n = 0; n < s.nodes.size(); ++n) {
            const replica::raft_type& raft = s.nodes[n]->raft();
            lines += "  " + name_of(n) + " is " + describe(raft.role()) + " in term " +
                     std::to_string(raft.term()) + ", has committed " +
                     std::to_string(raft.committed()) + ", terms of its log:";
            for (std::uint64_t i = raft.log().first(); i < raft.log().next(); ++i)
                lines += ' ' + std::to_string(raft.term_of(i));
            lines += '\n';
        }
        return lines;
    }

    std::size_t most_steps_;
    model model_;
    std::vector<link> tree_ = std::vector<link>(1);    // the states in the order of their discovery
    std::vector<std::pair<std::size_t, state>> path_;  // from the first state to the current one
    step tried_;
    std::unordered_multimap<std::uint64_t, counts> seen_;
};

/// Searches until the first violation, or until no state is left. A failed assertion prints its trace before it aborts.
[[nodiscard]] inline outcome explore(const bounds& b) {
    static const explorer* running = nullptr;
    explorer search(b);
    running = &search;
    const assert_handler before =
        set_assert_handler([](const char* condition, const char* file, unsigned line) {
            std::fprintf(stderr, "%s:%u: %s fails after:\n%s", file, line, condition,
                         running->trace().c_str());
        });
    outcome found = search.run();
    set_assert_handler(before);
    running = nullptr;
    return found;
}

}  // namespace coterie::test::search
