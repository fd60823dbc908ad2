// SPDX-License-Identifier: BSL-1.0
#pragma once

// The rules of one instance of Paxos, which chooses one value. Its users supply the messages, the timers, the storage and
// the quorums: `membership::split_brain_resolver` and `replication::ring_manager`. A log of values is the job of Raft.
//
// Source: Lamport, "Paxos Made Simple", 2001.

#include <algorithm>
#include <compare>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include <coterie/core/fields.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Orders the rounds. Round 0 means none.
struct ballot {
    std::uint64_t round = 0;
    std::uint64_t proposer = 0;  // differs between all starts of all nodes
    COTERIE_FIELDS(round, proposer)

    friend auto operator<=>(const ballot&, const ballot&) = default;
};

/// The state of an acceptor.
template <class Value>
struct paxos_vote {
    ballot promised{};
    ballot accepted{};
    Value value{};  // that was accepted
    COTERIE_FIELDS(promised, accepted, value)

    /// Phase 1. Returns: false if a higher ballot has the promise.
    bool promise(ballot number) noexcept {
        promised = std::max(promised, number);
        return promised == number;
    }
    /// Phase 2. It does nothing if a higher ballot has the promise.
    void accept(ballot number, const Value& proposed) {
        if (!promise(number)) return;
        accepted = number;
        value = proposed;
    }
    /// Keeps the higher promise and the later acceptance of two votes.
    void merge(const paxos_vote& other) {
        promised = std::max(promised, other.promised);
        if (other.accepted <= accepted) return;
        accepted = other.accepted;
        value = other.value;
    }

    friend bool operator==(const paxos_vote&, const paxos_vote&) = default;
};

/// The state of a proposer in one round. When `voters()` are a quorum, call `begin_phase_2`; when they are one again,
/// `value()` is chosen.
template <class Value>
class paxos_round {
public:
    paxos_round(ballot number, Value wanted)
        : merged_{.promised = number, .value = std::move(wanted)} {}

    [[nodiscard]] ballot number() const noexcept { return merged_.promised; }
    [[nodiscard]] bool is_phase_2() const noexcept { return is_phase_2_; }
    [[nodiscard]] const Value& value() const noexcept { return merged_.value; }
    /// Returns the acceptors that have granted the request of this phase.
    [[nodiscard]] const std::set<std::string, std::less<>>& voters() const noexcept {
        return voters_;
    }

    /// Counts a response of phase 1. Returns: false if it is for another round or phase.
    bool take_promise(const std::string& from, const paxos_vote<Value>& vote) {
        if (is_phase_2_ || vote.promised != number()) return false;
        // A value that an acceptor has accepted may be chosen already, so it takes the place of the wanted one.
        merged_.merge(vote);
        voters_.insert(from);
        return true;
    }
    /// Counts a response of phase 2. Returns: as `take_promise`.
    bool take_acceptance(const std::string& from, ballot accepted) {
        if (!is_phase_2_ || accepted != number()) return false;
        voters_.insert(from);
        return true;
    }
    void begin_phase_2() noexcept {
        is_phase_2_ = true;
        voters_.clear();
    }

private:
    paxos_vote<Value> merged_;
    std::set<std::string, std::less<>> voters_;
    bool is_phase_2_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
