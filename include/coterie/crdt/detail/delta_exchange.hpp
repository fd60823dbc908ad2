// SPDX-License-Identifier: BSL-1.0
#pragma once

// The engine under `anti_entropy` and the replicator: it numbers deltas, sends them to each peer in order, and repeats
// what is lost. crdt/anti_entropy.hpp describes the protocol, and includes the definitions from impl/.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/crdt/anti_entropy_options.hpp>
#include <coterie/crdt/anti_entropy_status.hpp>
#include <coterie/crdt/detail/delta_buffer.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Returns whether a message has a delta, or a part of one.
template <class State>
[[nodiscard]] bool carries_delta(const anti_entropy_message<State>& m) noexcept {
    return m.delta.has_value() || (m.part.has_value() && !m.part->is_acknowledgement);
}

/// `Peer` is a `sync_peer`, or derives from one. The messages and events of `Output` begin with a `message` and a delta.
template <class Peer, class Output>
class delta_exchange {
public:
    using state_type = typename Peer::state_type;
    using address = decltype(Peer::at);
    using message = anti_entropy_message<state_type>;
    using error = anti_entropy_errc;
    using route = delta_route<address>;

    delta_exchange(std::uint64_t session, state_type state, const anti_entropy_options& options)
        : session_(session), options_(options), state_(std::move(state)) {}

    /// Requires: nothing was sent yet.
    void run_on(std::uint64_t session, std::size_t max_message) noexcept {
        session_ = session;
        options_.max_part_bytes = std::min(options_.max_part_bytes, max_message / 2 + 1);
    }

    /// Makes `tick` probe a peer until that has responded, before it sends the state.
    void greet_peers() noexcept { greets_ = true; }

    [[nodiscard]] std::uint64_t session() const noexcept { return session_; }
    /// Returns the state. Whoever changes it must `buffer` the delta.
    [[nodiscard]] state_type& state() noexcept { return state_; }
    [[nodiscard]] const state_type& state() const noexcept { return state_; }
    /// Returns the number of the next delta. A peer confirms it when it has all earlier ones.
    [[nodiscard]] std::uint64_t next() const noexcept { return next_; }
    [[nodiscard]] std::span<Peer> peers() noexcept { return peers_; }
    [[nodiscard]] std::span<const Peer> peers() const noexcept { return peers_; }
    [[nodiscard]] anti_entropy_status status() const noexcept;
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept { return due_; }

    [[nodiscard]] Peer* find(const address& at) {
        const auto found = std::ranges::find(peers_, at, &Peer::at);
        return found == peers_.end() ? nullptr : &*found;
    }
    Peer& add_peer(address at) {
        wake(steady_time::min());
        if (Peer* const known = find(at)) return *known;
        Peer added;
        added.at = std::move(at);
        // An answer from the time before it was removed says nothing of the state that it gets now.
        added.state_from = next_ + 1;
        return peers_.emplace_back(std::move(added));
    }
    void remove_peer(const address& at) {
        std::erase_if(peers_, [&at](const Peer& p) { return p.at == at; });
        forget_acknowledged();
    }

    [[nodiscard]] bool has_reused_dot(const state_type& delta) const {
        return reused_dots<state_type>::exist(state_, delta);
    }

    /// Keeps a delta for the peers. Requires: `make_room` was called for it.
    void buffer(state_type delta, route to = {}) {
        deltas_.append(next_++, std::move(delta), std::move(to));
        forget_acknowledged();
    }

    /// Makes room for one delta. It may throw, so it comes before the change that the delta describes.
    void make_room() {
        if (deltas_.size() < options_.max_deltas) return;
        std::uint64_t first_unsent = 0;
        for (Peer& p : peers_) {
            if (p.is_silent() && p.is_state_sent()) p.state_from = p.sent + 1;
            first_unsent = std::max(first_unsent, p.offered);
        }
        forget_acknowledged();
        if (deltas_.size() >= options_.max_deltas)
            deltas_.shorten(options_.max_deltas, first_unsent);
    }

    void wake(steady_time when) noexcept {
        if (!due_.has_value() || when < *due_) due_ = when;
    }

    /// A peer whose session is another one has begun anew, and may have lost what it had acknowledged.
    void hear_of(Peer& p, std::uint64_t session, steady_time now) {
        const bool is_another = p.session.has_value() && p.session != session;
        p.session = session;
        if (!is_another) return;
        p.received = 0;
        p.early.clear();
        p.outgoing.reset();
        p.incoming = {};
        p.reads_parts = false;
        p.unanswered = 0;
        p.lose_state();
        p.end_backoff(after_interval(now));
        if constexpr (Peer::is_managed) p.forget_start();
        wake(now);
    }

    [[nodiscard]] bool is_anybody_behind() const noexcept {
        return std::ranges::any_of(peers_, [this](const Peer& p) { return p.is_behind(next_); });
    }

    [[nodiscard]] steady_time after_interval(steady_time now) const noexcept {
        return saturating_add(now, options_.interval);
    }

    [[nodiscard]] unexpected<error> refuse(error cause) noexcept;
    [[nodiscard]] expected<void, error> receive(Peer* sender, const message& m, steady_time now,
                                                Output& out);
    void tick(steady_time now, Output& out);
    /// Sends a peer the state, or all that it lacks of that.
    template <class Delta>
    void send_state(Peer& p, Delta&& state, steady_time now, Output& out);

private:
    void forget_acknowledged() {
        std::uint64_t all_have = next_;
        for (const Peer& p : peers_) {
            if (p.is_state_sent() && p.acknowledged < all_have) all_have = p.acknowledged;
        }
        deltas_.forget_before(all_have);
    }

    [[nodiscard]] std::optional<error> fault_of(const Peer* sender, const message& m) const;
    void on_answer(Peer& p, const message& m, steady_time now, Output& out);
    template <class Message>
    void on_delta(Peer& from, Message&& m, steady_time now, Output& out);
    template <class Delta>
    void take_in(Peer& from, std::uint64_t up_to, Delta&& delta, steady_time now, Output& out);

    expected<void, error> on_part(Peer& from, const message& m, steady_time now, Output& out);
    void on_acknowledged_part(Peer& p, const message& m, steady_time now, Output& out);

    template <class Delta>
    void send(Peer& p, Delta&& delta, std::uint64_t since, steady_time now, Output& out);
    [[nodiscard]] static bool is_readable_only_in_parts(std::span<const std::byte> delta);
    [[nodiscard]] bool must_go_in_parts(Peer& p, const state_type& delta, std::uint64_t since,
                                        Output& out);
    void send_part(Peer& p, anti_entropy_part part, std::uint64_t since, Output& out);
    void ask(Peer& p, Output& out);
    void send_news(Peer& p, steady_time now, Output& out);
    void repeat(Peer& p, steady_time now, Output& out);
    void begin_repetition(Peer& p, steady_time now);
    void back_off(Peer& p, std::size_t most_intervals) const;

    /// With the default interval, a peer that refuses everything is tried every 26 seconds.
    static constexpr std::size_t longest_backoff = 256;

    std::uint64_t session_;
    rng random_{session_};  // for the number of questions
    anti_entropy_options options_;
    state_type state_;
    std::vector<Peer> peers_;
    delta_buffer<state_type, address> deltas_;
    std::uint64_t next_ = 1;
    std::optional<steady_time> due_;
    anti_entropy_status counts_;  // of messages
    bool greets_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
