// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys that wait for room in the engine dynamo.
//
// The oldest batch and the shortest one take turns. So a command of many keys neither holds up other clients, nor starves. Turns
// among all batches would make each of them hold a part of its reply, and all of them late.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "kv/engines/dynamo/command_step.hpp"

namespace kv::dynamo {

/// The steps of one batch keep their order.
class step_queue {
public:
    [[nodiscard]] bool empty() const { return size_ == 0; }
    [[nodiscard]] std::size_t size() const { return size_; }

    void push_back(step s) {
        std::deque<step>& lane = lanes_[s.of->number];
        if (lane.empty()) by_length_.emplace(s.of->keys, s.of->number);
        lane.push_back(std::move(s));
        ++size_;
    }
    /// Adds a step that has had its turn already.
    void push_front(step s) {
        urgent_.push_front(std::move(s));
        ++size_;
    }

    /// Requires: not empty.
    [[nodiscard]] const step& front() { return next_lane().front(); }
    /// Removes and returns `front()`.
    step take() {
        std::deque<step>& lane = next_lane();
        step s = std::move(lane.front());
        lane.pop_front();
        --size_;
        if (lane.empty() && &lane != &urgent_) {
            by_length_.erase({s.of->keys, s.of->number});
            lanes_.erase(s.of->number);
        }
        return s;
    }
    /// Gives the turn to the other of the two batches.
    void pass_turn() { is_turn_of_oldest_ = !is_turn_of_oldest_; }

private:
    [[nodiscard]] std::deque<step>& next_lane() {
        if (!urgent_.empty()) return urgent_;
        return is_turn_of_oldest_ ? lanes_.begin()->second : lanes_.at(by_length_.begin()->second);
    }

    std::deque<step> urgent_;
    std::map<std::uint64_t, std::deque<step>> lanes_;            // by the numbers of their batches
    std::set<std::pair<std::size_t, std::uint64_t>> by_length_;  // their keys and numbers
    std::size_t size_ = 0;
    bool is_turn_of_oldest_ = false;
};

}  // namespace kv::dynamo
