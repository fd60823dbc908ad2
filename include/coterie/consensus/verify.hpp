// SPDX-License-Identifier: BSL-1.0
#pragma once

// Compares the replicas of a `replicated` state while it takes writes. It finds an `apply` that is not deterministic, and a
// replica that was damaged.
//
//   shared.verify_replicas([](expected<consensus::verification, consensus::verify_errc> found) {
//       if (found && !found->is_equal()) std::puts(to_string(*found).c_str());     // "entry 17: a agrees, b differs, c agrees"
//   });
//
// Each member hashes its state at one index of the log. The default is the hash of a state's encoding, or of its rows. If equal
// states can differ in those, give a machine in memory `std::uint64_t state_digest() const`. A machine on disk gets
// `void begin_state_digest()` and `std::optional<std::uint64_t> continue_state_digest()`.
// The first begins a digest of the present state, and forgets an unfinished one, as `reload` should. The second does one short
// step, may `prefetch` for the next, and returns the digest at the end. `apply` runs between the steps, and must not change the
// result. All nodes must define the digest alike. examples/kv/engines/raft/keys_digest.hpp has all three functions.
//
// Rows are scanned in steps of 64 KiB, in constant memory. A write to a row that the scan has not reached costs one more read.
// The call waits for silent members until no replica has reported progress for ten election timeouts.
//
// Only the node that asks needs this header.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/detail/client_calls.hpp>
#include <coterie/consensus/detail/replica_digest.hpp>
#include <coterie/consensus/detail/replica_task.hpp>
#include <coterie/consensus/replicated.hpp>  // IWYU pragma: export
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// Why the replicas were not compared.
enum class verify_errc : std::uint8_t {
    /// The request was not committed within ten election timeouts. To do: start or reconnect a majority of the voters.
    no_leader,
    /// Too many backups and comparisons are in flight on this node. To do: try again later.
    busy,
    /// This node has stopped. To do: see `storage_problem()`, and ask another node.
    node_stopped,
    /// The cluster has no id yet, so a member may run 0.1.1. To do: start and upgrade all members.
    no_cluster_id,
    /// No finished comparison has this number. To do: take the result once, within a minute of its event.
    unknown_request,
    /// This node was removed from its cluster. To do: ask a member.
    removed,
};

[[nodiscard]] constexpr const char* describe(verify_errc code) noexcept {
    switch (code) {
        case verify_errc::no_leader: return "no majority has committed the request";
        case verify_errc::busy: return "too many backups and comparisons in flight";
        case verify_errc::node_stopped: return "this node has stopped";
        case verify_errc::no_cluster_id:
            return "the cluster has no id yet; start and upgrade all members";
        case verify_errc::unknown_request: return "no such comparison";
        case verify_errc::removed: return "this node was removed from its cluster";
    }
    return "unknown verify error";
}

/// How one replica compares with the others.
enum class replica_verdict : std::uint8_t {
    agrees,   ///< more than half of the comparable replicas have its digest
    differs,  ///< at most half of them have it
    silent,   ///< it sent no digest: it is down, far behind, or of an earlier release
    incomparable,  ///< it keeps its state in another form than most, and the machine has no digest for both
};

[[nodiscard]] constexpr const char* describe(replica_verdict verdict) noexcept {
    switch (verdict) {
        case replica_verdict::agrees: return "agrees";
        case replica_verdict::differs: return "differs";
        case replica_verdict::silent: return "did not respond";
        case replica_verdict::incomparable: return "is not comparable";
    }
    return "unknown verdict";
}

/// The result of a comparison.
struct verification {
    /// One member of the cluster, voter or learner.
    struct replica {
        std::string node;
        replica_verdict verdict = replica_verdict::silent;
        std::uint64_t digest = 0;  ///< 60 bits; 0 for a silent one
    };

    std::uint64_t index = 0;        ///< the entry after which the states were hashed
    std::vector<replica> replicas;  ///< in the order of their names

    /// Returns the names of the replicas with a verdict.
    [[nodiscard]] std::vector<std::string> nodes_with(replica_verdict verdict) const {
        std::vector<std::string> names;
        for (const replica& r : replicas)
            if (r.verdict == verdict) names.push_back(r.node);
        return names;
    }
    /// Returns whether all members have responded, with one digest.
    [[nodiscard]] bool is_equal() const noexcept {
        return std::all_of(replicas.begin(), replicas.end(),
                           [](const replica& r) { return r.verdict == replica_verdict::agrees; });
    }
    /// Appends "entry 17: a agrees, b differs, c agrees".
    void append_to(std::string& out) const {
        out += "entry " + std::to_string(index);
        for (const replica& r : replicas)
            out += (&r == replicas.data() ? ": " : ", ") + r.node + ' ' + describe(r.verdict);
    }
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Puts a request into the log, and collects the responses.
template <class R>
class verify_task final : public replica_task<R> {
public:
    verify_task(R& r, steady_time now) : patience_(10 * r.options_.raft.election_timeout) {
        this->number = check_word::make(check_word::request, r.random_());
        begin(now);
    }

    static void cancel(R& r, std::uint64_t number, steady_time now, typename R::output& out) {
        if (replica_task<R>* const task = r.tasks_.find(number)) task->is_cancelled = true;
        r.settle(now, out);
    }

    /// It is there from the event on, until the application takes it.
    std::optional<expected<verification, verify_errc>> result;

private:
    struct response {
        std::string node;
        digest_form form = digest_form::pending;
        std::uint64_t digest = 0;
    };

    void begin(steady_time now) {
        index_ = 0;
        ask_at_ = now;
        give_up_at_ = saturating_add(now, patience_);
    }

    // Nodes respond to the last request only. That of another caller serves as well, if it follows this task's own.
    void take(std::uint64_t index, std::uint64_t word) override {
        if (is_told_) return;
        if (word == this->number || (index_ != 0 && check_word::is(check_word::request, word))) {
            index_ = index;
            responses_.clear();
            words_.clear();
        } else if (index_ != 0) {
            words_.emplace_back(index, word);
        }
    }

    bool settle(R& r, steady_time now, typename R::output& out) override {
        if (this->is_cancelled) {
            if (!is_told_) tell(unexpected(verify_errc::unknown_request), now, out);
            return false;
        }
        if (is_told_) return result.has_value() && now < this->wake_at;
        if (r.stopped_by_) return tell(unexpected(verify_errc::node_stopped), now, out);
        if (r.raft_.is_removed()) return tell(unexpected(verify_errc::removed), now, out);
        // This node has skipped entries, and responses may be among them.
        if (std::exchange(this->is_state_replaced, false)) begin(now);
        if (index_ == 0) return ask(r, now, out);
        if (responses_.empty()) {
            std::vector<std::string> members = r.raft_.members().members();
            std::sort(members.begin(), members.end());
            for (std::string& node : members) responses_.push_back({std::move(node)});
            give_up_at_ = saturating_add(now, patience_);
        }
        for (const auto& [index, word] : std::exchange(words_, {}))
            if (take_response(index, word)) give_up_at_ = saturating_add(now, patience_);
        this->wake_at = give_up_at_;
        if (now < give_up_at_ && count(digest_form::pending) > 0) return true;
        return tell(judge(), now, out);
    }

    bool ask(R& r, steady_time now, typename R::output& out) {
        const bool has_id = r.raft_.cluster_id() != 0;
        if (now >= give_up_at_) {
            const bool lacks_id = !has_id && !r.raft_.leader().empty();
            return tell(unexpected(lacks_id ? verify_errc::no_cluster_id : verify_errc::no_leader),
                        now, out);
        }
        // 0.1.1 would take the entry for a new session. A cluster with an id has no such member.
        if (now >= ask_at_ && has_id && !r.raft_.leader().empty()) {
            const typename R::entry request{.sequence = this->number};
            replica_digest<R>::propose(r, std::span(&request, 1), now, out);
            ask_at_ = saturating_add(now, 2 * r.options_.raft.election_timeout);
        }
        this->wake_at = ask_at_ > now ? std::min(ask_at_, give_up_at_) : give_up_at_;
        return true;
    }

    // Returns: whether the entry comes from a replica that was awaited.
    bool take_response(std::uint64_t index, std::uint64_t word) {
        const auto [last_index, last_word] = std::exchange(last_, {index, word});
        const bool is_digest = check_word::is(check_word::digest, word) && last_index + 1 == index;
        for (response& from : responses_) {
            if (from.form != digest_form::pending) continue;
            if (word == check_word::response_of(from.node, index_, digest_form::pending))
                return true;
            for (const digest_form form :
                 {digest_form::encoding, digest_form::rows, digest_form::custom}) {
                if (!is_digest || last_word != check_word::response_of(from.node, index_, form))
                    continue;
                from.form = form;
                from.digest = word << 3 >> 4;
                return true;
            }
        }
        return false;
    }

    [[nodiscard]] std::ptrdiff_t count(digest_form form) const {
        return std::count_if(responses_.begin(), responses_.end(),
                             [&](const response& r) { return r.form == form; });
    }

    [[nodiscard]] verification judge() const {
        const digest_form usual =
            std::max({digest_form::custom, digest_form::rows, digest_form::encoding},
                     [this](digest_form a, digest_form b) { return count(a) < count(b); });
        verification found{.index = index_, .replicas = {}};
        for (const response& from : responses_) {
            const auto equal =
                std::count_if(responses_.begin(), responses_.end(), [&](const response& other) {
                    return other.form == from.form && other.digest == from.digest;
                });
            replica_verdict verdict = replica_verdict::agrees;
            if (from.form == digest_form::pending)
                verdict = replica_verdict::silent;
            else if (2 * equal <= count(from.form))
                verdict = replica_verdict::differs;
            else if (from.form != usual)
                verdict = replica_verdict::incomparable;
            found.replicas.push_back({from.node, verdict, from.digest});
        }
        return found;
    }

    bool tell(expected<verification, verify_errc> found, steady_time now, typename R::output& out) {
        result = std::move(found);
        is_told_ = true;
        this->wake_at = saturating_add(now, this->idle_limit);
        out.events.push_back({typename R::event(replicated_event_kind::verified, this->number)});
        return true;
    }

    std::chrono::nanoseconds patience_;
    std::uint64_t index_ = 0;  // of the request; 0: it is not applied yet
    steady_time ask_at_;
    steady_time give_up_at_;
    std::vector<std::pair<std::uint64_t, std::uint64_t>> words_;  // since the last `settle`
    std::pair<std::uint64_t, std::uint64_t> last_;
    std::vector<response> responses_;
    bool is_told_ = false;
};

template <class Machine>
class verify_call : public task_call<verification, verify_errc> {
public:
    [[nodiscard]] static expected<std::uint64_t, error> begin(auto& state, steady_time now,
                                                              auto& out) {
        return with_call_error(state.verify_replicas(now, out));
    }
    static std::optional<result> take(auto& hosted, const auto& e) {
        return with_call_error(hosted.call(
            [&](auto& state, steady_time, auto&) { return state.take_verification(e.number); }));
    }
    template <class R>
    static auto abandon(R& state, std::uint64_t number, steady_time now, auto& out) {
        verify_task<R>::cancel(state, number, now, out);
        return coterie::detail::abandoned::in_flight;
    }
};

}  // namespace detail

template <replicable_machine S>
auto basic_replicated<S>::verify_replicas(steady_time now, output& out)
    -> expected<std::uint64_t, verify_errc> {
    if (stopped_by_) return unexpected(verify_errc::node_stopped);
    if (tasks_.all.size() >= most_tasks) return unexpected(verify_errc::busy);
    tasks_.all.push_back(std::make_unique<detail::verify_task<basic_replicated>>(*this, now));
    const std::uint64_t number = tasks_.all.back()->number;
    settle(now, out);
    return number;
}

template <replicable_machine S>
auto basic_replicated<S>::take_verification(std::uint64_t number)
    -> expected<verification, verify_errc> {
    const bool is_comparison = detail::check_word::is(detail::check_word::request, number);
    auto* const task = static_cast<detail::verify_task<basic_replicated>*>(
        is_comparison ? tasks_.find(number) : nullptr);
    if (task == nullptr || !task->result.has_value())
        return unexpected(verify_errc::unknown_request);
    return *std::exchange(task->result, std::nullopt);
}

template <class Hosted, class Machine, class Event>
void replicated_requests<Hosted, Machine, Event>::verify_replicas(
    callback<void(verify_result)> done) {
    request(detail::verify_call<Machine>(), std::move(done), verify_errc::node_stopped,
            verify_errc::node_stopped);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
