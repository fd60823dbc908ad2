// SPDX-License-Identifier: BSL-1.0
#pragma once

// The ranges of tokens that a replica should have, the other replicas that have them, and the last comparisons with
// these. From this follows which reads the replica may answer. A replica with a new disk, or with a new range, knows
// too little until it has asked enough of the others.
//
// A write that W of N replicas have taken is on at least W - 1 others. So a replica that has compared with N - W + 1
// others has the write. If some of these others are not complete themselves, the replica compares with all others,
// because keys may have moved between them meanwhile. It then compares once more with those that were not complete.
// Then it has everything that there is.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/ring_view.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

namespace detail {

/// The state of a comparison that was requested out of turn. It is overdue if an attempt has failed.
enum class compare_request : std::uint8_t {
    none,
    waiting,
    in_flight,
    overdue
};

}  // namespace detail

/// Another replica that has the keys of a range.
struct range_peer {
    std::string name;
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::optional<steady_time> compared{};  ///< when the last comparison began that has ended well
    bool was_complete = false;              ///< it had all that it should have, then
    bool is_busy = false;                   ///< a comparison is under way
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    steady_time again{};                                              ///< not before this time
    detail::compare_request request = detail::compare_request::none;  ///< see `request_all`

    friend bool operator==(const range_peer&, const range_peer&) = default;
};

/// A range of tokens, from `first` to `last`, that a replica should have.
struct held_range {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    bool is_new = false;       ///< this node gets it by the change that is under way
    bool is_complete = false;  ///< this node has all acknowledged writes of it
    /// It will have so few replicas that a quorum of them may miss what those have that leave. So this node asks them before.
    bool is_shrinking = false;
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::vector<range_peer> peers{};
    /// Since then all of them have been compared.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::optional<steady_time> asked_all{};

    /// Whether it is complete here, and on enough compared peers to make a majority.
    [[nodiscard]] bool is_complete_on_majority() const noexcept {
        const auto others = std::ranges::count_if(peers, &range_peer::was_complete);
        return is_complete && 2 * static_cast<std::size_t>(others) >= peers.size();
    }

    friend bool operator==(const held_range&, const held_range&) = default;
};

/// The ranges that one node should have, and the state of their copies.
///
/// Complexity: `set_view` is linear in the points of the ring, the others in the ranges of the node. Thread safety:
/// none.
class held_ranges {
public:
    /// `least_w`: as many replicas take each write that must not be lost; 0: more than half.
    held_ranges(std::string self, unsigned least_w) : self_(std::move(self)), least_w_(least_w) {}

    /// The ring has changed. Ranges that were complete stay so.
    void set_view(const ring_view& view);
    /// The store has all that it had when the ring was settled.
    void trust_store() {
        for (held_range& r : ranges_) r.is_complete = r.is_complete || !r.is_new;
    }

    /// The store may lack acknowledged writes in the range of a token. It is compared as on a new disk.
    void distrust(std::uint64_t token) {
        auto* const r = const_cast<held_range*>(at(token));
        if (r == nullptr || r->peers.empty()) return;
        r->is_complete = false;
        r->asked_all.reset();
        for (range_peer& p : r->peers) p.compared.reset();
    }
    /// Stops waiting for a node until it answers again. A range is then complete with what the other peers have.
    void accept_loss(const std::string& node);

    /// A range and the peer to compare it with.
    struct comparison {
        std::uint64_t first = 0;
        std::uint64_t last = 0;
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
        std::string peer{};
        bool is_urgent = false;  ///< the range is not complete
    };
    /// What to compare next: ranges that are not complete come first, then those of `request_all`. `only_urgent` allows
    /// no others.
    std::optional<comparison> take(steady_time now, bool only_urgent);
    /// A comparison has ended. All that the peer had at `began` is here now. If it was not complete itself, it is asked once more from
    /// `again` on, as long as that may help.
    void succeeded(const comparison& c, steady_time began, bool was_complete, steady_time again);
    /// It has failed. It will be tried again.
    void failed(const comparison& c, steady_time again);
    /// A node does not answer. It is left alone until then, in all ranges.
    void avoid(const std::string& node, steady_time until) {
        for (held_range& r : ranges_)
            for (range_peer& p : r.peers)
                if (p.name == node) p.again = std::max(p.again, until);
    }

    /// Requests a comparison of a token's range with each peer.
    void request_range(std::uint64_t token) {
        if (auto* const r = const_cast<held_range*>(at(token)))
            for (range_peer& p : r->peers) p.request = request::waiting;
    }
    /// Requests a comparison of each range with each peer. A request stays until its comparison has succeeded.
    void request_all() {
        for (held_range& r : ranges_)
            for (range_peer& p : r.peers) p.request = request::waiting;
    }
    /// Requests comparisons with the peers for which `responds(name)` is true, until each range is complete here and on
    /// a majority of its replicas. Returns: a peer that is awaited, if possible a silent one, or an empty text.
    std::string request_quorum(const auto& responds) {
        std::string name;
        for (held_range& r : ranges_) {
            if (r.is_complete_on_majority()) continue;
            for (range_peer& p : r.peers) {
                if (p.was_complete && p.compared.has_value()) continue;
                if (name.empty() || !responds(p.name)) name = p.name;
                if (responds(p.name) && p.request == request::none) p.request = request::waiting;
            }
        }
        return name;
    }
    /// Keeps the requests for a node that does not answer, also those in flight. Call it before `failed`.
    void postpone(const std::string& node) {
        for (held_range& r : ranges_)
            for (range_peer& p : r.peers)
                if (p.name == node && p.request != request::none) p.request = request::overdue;
    }
    /// Whether a requested comparison has not ended.
    [[nodiscard]] bool has_requests() const noexcept { return count_of(request::none) < pairs(); }
    /// How many requested comparisons have not begun, without those whose peer does not answer.
    [[nodiscard]] std::size_t waiting() const noexcept { return count_of(request::waiting); }
    /// Returns the peers with which a requested comparison has not ended, in order.
    [[nodiscard]] std::vector<std::string> awaited() const;
    /// How many comparisons there are: of each range with each other replica.
    [[nodiscard]] std::size_t pairs() const noexcept {
        std::size_t sum = 0;
        for (const held_range& r : ranges_) sum += r.peers.size();
        return sum;
    }

    /// Whether this node has all acknowledged writes of a token, or of a range.
    [[nodiscard]] bool is_complete(std::uint64_t token) const noexcept {
        return is_complete(token, token);
    }
    /// \copydoc is_complete
    [[nodiscard]] bool is_complete(std::uint64_t first, std::uint64_t last) const noexcept;
    /// Whether the token comes to this node by the change that is under way.
    [[nodiscard]] bool is_new(std::uint64_t token) const noexcept {
        const held_range* const r = at(token);
        return r != nullptr && r->is_new;
    }
    /// Whether a key that cannot be copied may hide acknowledged writes that this ring or the next one expects here.
    [[nodiscard]] bool may_lack_writes(std::uint64_t token) const noexcept {
        const held_range* const r = at(token);
        return r == nullptr || !r->is_complete || r->is_new || r->is_shrinking;
    }
    /// Whether other nodes have the range of a token too.
    [[nodiscard]] bool has_peers(std::uint64_t token) const noexcept {
        const held_range* const r = at(token);
        return r != nullptr && !r->peers.empty();
    }
    /// Whether a token's range has been compared after a time with all peers that are not lost.
    [[nodiscard]] bool has_compared_all(std::uint64_t token, steady_time after) const noexcept {
        const held_range* const r = at(token);
        return r == nullptr || std::ranges::all_of(r->peers, [&](const range_peer& p) {
                   return p.compared > after || is_lost(p);
               });
    }
    /// Whether a token's range has been compared after a time with enough peers to have all acknowledged writes.
    [[nodiscard]] bool has_compared_enough(std::uint64_t token, steady_time after) const noexcept {
        const held_range* const r = at(token);
        const auto counts = [&](const range_peer& p) {
            return p.compared > after && p.was_complete;
        };
        return r == nullptr ||
               static_cast<std::size_t>(std::ranges::count_if(r->peers, counts)) >= needed(*r);
    }
    /// Every write that was acknowledged before this time is here, as far as the token goes. Empty: nobody knows.
    [[nodiscard]] std::optional<steady_time> current_as_of(std::uint64_t token,
                                                           steady_time now) const;
    /// Returns a time since which each range has been compared with enough complete peers to make a majority, or with
    /// all that are not lost. Empty: there is no such time, or no range.
    [[nodiscard]] std::optional<steady_time> repaired_as_of(steady_time now) const {
        return compared_as_of(now, /*excuses_lost=*/true);
    }
    /// The same, but only a majority will do.
    [[nodiscard]] std::optional<steady_time> majority_compared_as_of(steady_time now) const {
        return compared_as_of(now, /*excuses_lost=*/false);
    }
    /// Returns whether `accept_loss` has given a node up.
    [[nodiscard]] bool is_lost(const std::string& node) const noexcept {
        return std::ranges::find(lost_, node) != lost_.end();
    }
    /// How many ranges there are, and how many of them are complete.
    [[nodiscard]] std::size_t size() const noexcept { return ranges_.size(); }
    /// \copydoc size
    [[nodiscard]] std::size_t complete() const noexcept {
        return static_cast<std::size_t>(
            std::ranges::count_if(ranges_, [](const held_range& r) { return r.is_complete; }));
    }
    [[nodiscard]] const std::vector<held_range>& all() const noexcept { return ranges_; }
    /// Whether nothing has to be copied before the ring can go on to its next step.
    [[nodiscard]] bool is_ready() const noexcept {
        return std::ranges::none_of(ranges_, [this](const held_range& r) { return is_open(r); });
    }

private:
    using request = detail::compare_request;

    [[nodiscard]] std::size_t count_of(request state) const noexcept {
        std::size_t sum = 0;
        for (const held_range& r : ranges_)
            for (const range_peer& p : r.peers) sum += p.request == state ? 1 : 0;
        return sum;
    }
    [[nodiscard]] const held_range* at(std::uint64_t token) const noexcept {
        const auto next =
            std::upper_bound(ranges_.begin(), ranges_.end(), token,
                             [](std::uint64_t t, const held_range& r) { return t < r.first; });
        if (next == ranges_.begin() || (next - 1)->last < token) return nullptr;
        return &*(next - 1);
    }
    /// How many replicas an acknowledged write may have missed.
    [[nodiscard]] std::size_t without_write(const held_range& r) const noexcept {
        const std::size_t copies = r.peers.size() + (r.is_new ? 0 : 1);
        const std::size_t w = least_w_ == 0 ? copies / 2 + 1 : least_w_;
        return copies - std::min(w, copies);
    }
    /// How many others hold a copy of each acknowledged write that this node may lack.
    [[nodiscard]] std::size_t needed(const held_range& r) const noexcept {
        return std::min(without_write(r) + 1, r.peers.size());
    }
    /// Whether it has to be compared soon.
    [[nodiscard]] bool is_open(const held_range& r) const noexcept {
        const auto is_done = [](const range_peer& p) {
            return p.compared.has_value() && p.was_complete;
        };
        return !r.is_complete || (r.is_shrinking && static_cast<std::size_t>(std::ranges::count_if(
                                                        r.peers, is_done)) < without_write(r));
    }
    [[nodiscard]] bool is_lost(const range_peer& p) const noexcept { return is_lost(p.name); }
    [[nodiscard]] bool will_lack_writes(const ring_view& view, std::uint64_t token) const;
    [[nodiscard]] std::optional<steady_time> compared_as_of(steady_time now,
                                                            bool excuses_lost) const;
    range_peer* find(const comparison& c) noexcept;
    void add(held_range r);

    std::string self_;
    unsigned least_w_;
    std::vector<held_range> ranges_;  // in order
    std::size_t next_ = 0;            // range and peer of the next comparison of complete ones
    std::size_t next_peer_ = 0;
    std::vector<std::string> lost_;  // see accept_loss
};

// --- details ---------------------------------------------------------------------------------------

/// Ranges of the same peers and state are one.
inline void held_ranges::add(held_range r) {
    if (!ranges_.empty()) {
        held_range& last = ranges_.back();
        if (last.last + 1 == r.first && last.is_new == r.is_new &&
            last.is_complete == r.is_complete && last.is_shrinking == r.is_shrinking &&
            last.peers == r.peers) {
            last.last = r.last;
            return;
        }
    }
    ranges_.push_back(std::move(r));
}

/// Whether a write that is on just as many of the present replicas as it must may be on too few of the next ones.
inline bool held_ranges::will_lack_writes(const ring_view& view, std::uint64_t token) const {
    if (view.next() == nullptr) return false;
    const placement::hash_token place(token);
    const auto now = view.now().replicas(place), next = view.next()->replicas(place);
    std::size_t staying = 0;
    bool is_staying = false;
    for (const placement::node_index n : next)
        for (const placement::node_index m : now)
            if (n == m) {
                ++staying;
                is_staying = is_staying || view.now().nodes()[m].name == self_;
            }
    const std::size_t w =
        least_w_ == 0 ? now.size() / 2 + 1 : std::min<std::size_t>(least_w_, now.size());
    const std::size_t needed =
        least_w_ == 0 ? (next.size() + 1) / 2 : std::min<std::size_t>(least_w_, next.size());
    const std::size_t leaving = now.size() - staying, coming = next.size() - staying;
    return is_staying && w - std::min(w, leaving) + coming < needed;
}

inline void held_ranges::set_view(const ring_view& view) {
    const held_ranges old(std::move(*this));
    self_ = old.self_;
    least_w_ = old.least_w_;
    lost_ = old.lost_;
    std::erase_if(lost_, [&view](const std::string& name) { return !view.has_node(name); });
    ranges_.clear();
    next_ = next_peer_ = 0;
    constexpr std::uint64_t end = std::numeric_limits<std::uint64_t>::max();
    for (std::uint64_t first = 0;;) {
        const placement::hash_token token(first);
        held_range r{.first = first, .last = view.now().same_until(token)};
        if (view.next() != nullptr) r.last = std::min(r.last, view.next()->same_until(token));
        bool is_ours = false;
        for (const placement::node_index n : view.now().replicas(token)) {
            const std::string& name = view.now().nodes()[n].name;
            if (name == self_)
                is_ours = true;
            else
                r.peers.push_back({.name = name});
        }
        if (!is_ours && view.next() != nullptr) {
            for (const placement::node_index n : view.next()->replicas(token))
                r.is_new = r.is_new || view.next()->nodes()[n].name == self_;
        }
        std::ranges::sort(r.peers, {}, &range_peer::name);
        // What it had by an earlier ring may lack what was written since.
        r.is_complete =
            std::ranges::all_of(r.peers, [this](const auto& p) { return is_lost(p); }) ||
            (!r.is_new && old.is_complete(r.first, r.last));
        r.is_shrinking = is_ours && will_lack_writes(view, first);
        const std::uint64_t last = r.last;
        if (is_ours || r.is_new) add(std::move(r));
        if (last == end) break;
        first = last + 1;
    }
    if (old.has_requests()) request_all();
}

inline void held_ranges::accept_loss(const std::string& node) {
    if (std::ranges::find(lost_, node) == lost_.end()) lost_.push_back(node);
    for (held_range& r : ranges_)
        if (std::ranges::all_of(r.peers, [this](const range_peer& p) { return is_lost(p); }))
            r.is_complete = true;
    // The other ranges are judged at the end of their next comparison.
    request_all();
}

inline std::vector<std::string> held_ranges::awaited() const {
    std::vector<std::string> names;
    for (const held_range& r : ranges_)
        for (const range_peer& p : r.peers)
            if (p.request != request::none && std::ranges::find(names, p.name) == names.end())
                names.push_back(p.name);
    std::ranges::sort(names);
    return names;
}

inline bool held_ranges::is_complete(std::uint64_t first, std::uint64_t last) const noexcept {
    for (;;) {
        const held_range* const r = at(first);
        if (r == nullptr || !r->is_complete) return false;
        if (r->last >= last) return true;
        first = r->last + 1;
    }
}

inline std::optional<held_ranges::comparison> held_ranges::take(steady_time now, bool only_urgent) {
    const auto begin = [&](held_range& r, range_peer& p) {
        p.is_busy = true;
        if (p.request != request::none) p.request = request::in_flight;
        return comparison{r.first, r.last, p.name, !r.is_complete};
    };
    for (held_range& r : ranges_) {
        // One peer after the other: the second one differs little from what the first one had.
        if (!is_open(r) || std::ranges::any_of(r.peers, &range_peer::is_busy)) continue;
        for (range_peer& p : r.peers)
            if (!p.is_busy && !(p.compared.has_value() && p.was_complete) && p.again <= now)
                return begin(r, p);
    }
    for (held_range& r : ranges_)
        for (range_peer& p : r.peers)
            if (p.request != request::none && !p.is_busy && p.again <= now) return begin(r, p);
    if (only_urgent) return std::nullopt;
    for (std::size_t tried = 0; tried <= ranges_.size(); ++tried) {
        if (next_ >= ranges_.size()) next_ = next_peer_ = 0;
        if (ranges_.empty()) break;
        held_range& r = ranges_[next_];
        if (next_peer_ >= r.peers.size()) {
            ++next_;
            next_peer_ = 0;
            continue;
        }
        range_peer& p = r.peers[next_peer_++];
        if (!p.is_busy && p.again <= now) return begin(r, p);
    }
    return std::nullopt;
}

inline range_peer* held_ranges::find(const comparison& c) noexcept {
    held_range* const r = const_cast<held_range*>(at(c.first));
    if (r == nullptr || r->first != c.first || r->last != c.last) return nullptr;
    const auto p = std::ranges::find(r->peers, c.peer, &range_peer::name);
    return p == r->peers.end() ? nullptr : &*p;
}

inline void held_ranges::failed(const comparison& c, steady_time again) {
    range_peer* const p = find(c);
    if (p == nullptr) return;
    p->is_busy = false;
    if (p->request == request::in_flight) p->request = request::overdue;
    p->again = again;
}

inline void held_ranges::succeeded(const comparison& c, steady_time began, bool was_complete,
                                   steady_time again) {
    range_peer* const p = find(c);
    if (p == nullptr) return;
    p->is_busy = false;
    if (p->request == request::in_flight) p->request = request::none;
    std::erase(lost_, c.peer);
    p->compared = began;
    p->was_complete = was_complete;
    p->again = again;
    held_range& r = *const_cast<held_range*>(at(c.first));
    if (r.is_complete) return;
    const auto count = [&](auto&& f) {
        return static_cast<std::size_t>(std::ranges::count_if(r.peers, f));
    };
    const auto is_last = [&](const range_peer& x) {
        return is_lost(x) ||
               (x.compared.has_value() &&
                (x.was_complete || (r.asked_all.has_value() && x.compared >= r.asked_all)));
    };
    r.is_complete = count(is_last) == r.peers.size();
    if (!r.asked_all.has_value() && count([&](const range_peer& x) {
                                        return x.compared.has_value() || is_lost(x);
                                    }) == r.peers.size())
        r.asked_all = began;
    r.is_complete = r.is_complete || count([](const range_peer& x) {
                                         return x.compared.has_value() && x.was_complete;
                                     }) >= needed(r);
}

inline std::optional<steady_time> held_ranges::current_as_of(std::uint64_t token,
                                                             steady_time now) const {
    const held_range* const r = at(token);
    if (r == nullptr || !r->is_complete) return std::nullopt;
    const std::size_t others = without_write(*r);
    if (others == 0) return now;
    std::vector<steady_time> times;
    for (const range_peer& p : r->peers)
        if (p.compared.has_value() && p.was_complete) times.push_back(*p.compared);
    if (times.size() < others) return std::nullopt;
    std::ranges::sort(times);
    return times[times.size() - others];
}

inline std::optional<steady_time> held_ranges::compared_as_of(steady_time now,
                                                              bool excuses_lost) const {
    if (ranges_.empty()) return std::nullopt;
    std::optional<steady_time> earliest = now;
    std::vector<std::optional<steady_time>> times;
    for (const held_range& r : ranges_) {
        times.clear();
        for (const range_peer& p : r.peers)
            if (!excuses_lost || !is_lost(p))
                times.push_back(p.was_complete ? p.compared : std::nullopt);
        std::ranges::sort(times);
        const std::size_t others = std::min(times.size(), (r.peers.size() + 1) / 2);
        if (others > 0) earliest = std::min(earliest, times[times.size() - others]);
    }
    return earliest;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
