// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the items that only one of two replicas has, without sending those that both have. The replicas compare
// fingerprints of ranges, and look closer where these differ.
//
//   replication::range_reconciler<> items(host.boot(), cluster_secret);
//   items.insert({.token = hash64(key), .id = digest_of(key, version)});     // with each put; erase(old version)
//   items.reconcile(peer, first_token, last_token, now, out);
//   ...                                     // events: missing_here, missing_there, and at the end: finished
//
// A driver must also call `tick` at `next_deadline`, even over a reliable transport. One call names about `max_items`
// items, so a run pauses without a message where the peer lacks a long stretch.
//
// The node that asks hears of both sides. It fetches the items that are missing here, and sends those that are missing
// there. The peer answers from its present set and remembers nothing. Both sets may change meanwhile. Then an item that
// came or went may be left out, or named although it is not missing any more. The next reconciliation finds it.
//
// A fingerprint is the sum of the keyed hashes of a range's items. The nodes take turns splitting each range that
// differs. Once a range holds about 50 items, the peer sends a short hash of each item.
//
// For a million items that differ in 100, the messages take 50 kB in 3 round trips. Equal sets take one small message
// each way.
//
// Clients who choose keys and values cannot make two different sets look equal, because the hashes use a secret of the
// cluster. Peers are trusted. A peer that lies can hide items and name any, but cannot crash a node.
//
// Source: Meyer, "Range-Based Set Reconciliation", arXiv:2212.13567.

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/start_number.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/detail/reconciliation/difference_search.hpp>
#include <coterie/replication/detail/reconciliation/range_view.hpp>
#include <coterie/replication/fingerprint_tree.hpp>
#include <coterie/replication/item_position.hpp>
#include <coterie/replication/reconcile_message.hpp>
#include <coterie/replication/reconcile_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Finds the items that one of two replicas has and the other lacks. Satisfies `protocol`.
///
/// Complexity: for n items, d of which differ, d * log n; an answer takes as much for what was asked. Memory: the set,
/// and for each running reconciliation one message and the open questions. Thread safety: none.
template <std::size_t IdSize = 32, std::regular Address = std::string>
class range_reconciler {
public:
    using address = Address;
    using message = reconcile_message;
    using item = reconciled_item<IdSize>;
    using error = reconcile_errc;

    /// An event of a reconciliation.
    struct event {
        reconcile_news what = reconcile_news::finished;
        std::uint64_t reconciliation = 0;  ///< the number that `reconcile` has returned
        Address peer{};
        std::vector<item> items{};        ///< up to reconcile_options::max_items
        std::uint64_t missing_here = 0;   ///< with `finished`: the number of items that were named
        std::uint64_t missing_there = 0;  ///< as `missing_here`

        friend bool operator==(const event&, const event&) = default;
    };
    using output = protocol_output<address, message, event>;

    /// Makes an empty set. `boot` tells the starts of a process apart; 0: the number of the host, or a random one. The
    /// secret must be the same on all nodes, and unknown to clients.
    range_reconciler(std::uint64_t boot, const hash_key& secret,
                     const reconcile_options& options = {})
        : items_(secret),
          options_(options),
          cluster_(hash_of_cluster(secret)),
          boot_(boot),
          next_(coterie::detail::start_number({}, boot, {})) {
        COTERIE_DETAIL_REQUIRE_VALID(options);
    }

    /// Returns the set of items.
    [[nodiscard]] const fingerprint_tree<IdSize>& items() const noexcept { return items_; }
    /// Adds an item. Returns: whether it is new.
    bool insert(const item& x) { return items_.insert(x); }
    /// Removes an item. Returns: whether it was there.
    bool erase(const item& x) { return items_.erase(x); }

    /// Begins to compare the items with tokens from `first` to `last` with those of a peer.
    /// Requires: first <= last; a range that goes over the end of the ring is two.
    /// Returns: the number of the reconciliation, which its events have. Errors: too_many.
    [[nodiscard]] expected<std::uint64_t, error> reconcile(const Address& peer, std::uint64_t first,
                                                           std::uint64_t last, steady_time now,
                                                           output& out);
    /// Ends a reconciliation without further events.
    void cancel(std::uint64_t reconciliation) {
        std::erase_if(running_, [=](const session& s) { return s.id == reconciliation; });
    }

    /// Returns counters and the number of items.
    [[nodiscard]] reconcile_status status() const noexcept {
        reconcile_status now = counts_;
        now.items = items_.size();
        now.running = running_.size();
        return now;
    }

    /// Adds the host's boot number to its own, and keeps its messages below the host's limit.
    void run_on(const host_traits& host) noexcept {
        boot_ += coterie::detail::mix64(host.boot);
        // A message may exceed `max_message` by one record and its answer.
        const std::size_t limit = std::min(host.max_message, host.limits.max_bytes);
        options_.max_message = std::clamp<std::size_t>(limit / 4, 1, options_.max_message);
    }
    /// Numbers its questions so that no answer to an earlier start fits them. It sends nothing.
    void start(steady_time now, output& /*out*/) {
        if (running_.empty()) next_ = coterie::detail::start_number({}, boot_, now);
    }
    /// Answers a question, or takes in an answer. Errors: malformed, other_cluster.
    [[nodiscard]] expected<void, error> receive(const Address& from, const message& m,
                                                steady_time now, output& out);
    /// Repeats questions that are not answered, and goes on with what was too much at once.
    void tick(steady_time now, output& out);
    /// When that is to be done.
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept;

private:
    using search = detail::difference_search<IdSize>;
    struct session {
        std::uint64_t id;
        Address peer;
        search differences;
        steady_time due;
        message question{};     // the last one; its number is 0 if it was answered
        unsigned attempts = 0;  // to send it
        std::uint64_t missing_here = 0;
        std::uint64_t missing_there = 0;
        bool is_over = false;
    };

    static std::uint64_t hash_of_cluster(const hash_key& secret) noexcept;
    [[nodiscard]] unexpected<error> refuse(error cause) noexcept;
    expected<void, error> answer(const Address& from, const message& m, output& out);
    void go_on(session& s, steady_time now, output& out);
    void send(session& s, steady_time now, output& out);
    void tell(session& s, reconcile_news what, std::vector<item>& items, output& out);
    void end(session& s, reconcile_news how, output& out);
    void forget_ended() {
        std::erase_if(running_, [](const session& s) { return s.is_over; });
    }

    fingerprint_tree<IdSize> items_;
    reconcile_options options_;
    std::uint64_t cluster_;
    std::uint64_t boot_;
    std::uint64_t next_;  // the number of the last question; never 0
    std::vector<session> running_;
    typename search::differences found_;  // during a call
    reconcile_status counts_;
};

// --- details ---------------------------------------------------------------------------------------

template <std::size_t IdSize, std::regular Address>
std::uint64_t range_reconciler<IdSize, Address>::hash_of_cluster(const hash_key& secret) noexcept {
    std::array<std::byte, 8> size;
    coterie::detail::store<std::endian::little>(std::uint64_t{IdSize}, size.data());
    return coterie::detail::siphash<2, 4>(secret, size);
}

template <std::size_t IdSize, std::regular Address>
unexpected<reconcile_errc> range_reconciler<IdSize, Address>::refuse(error cause) noexcept {
    ++(cause == error::malformed ? counts_.refused_malformed : counts_.refused_other_cluster);
    return unexpected(cause);
}

template <std::size_t IdSize, std::regular Address>
expected<std::uint64_t, reconcile_errc> range_reconciler<IdSize, Address>::reconcile(
    const Address& peer, std::uint64_t first, std::uint64_t last, steady_time now, output& out) {
    COTERIE_ASSERT(first <= last);
    if (running_.size() >= options_.max_running) return unexpected(error::too_many);
    const std::uint64_t id = next_;
    running_.push_back({.id = id, .peer = peer, .differences = search(first, last), .due = now});
    go_on(running_.back(), now, out);
    return id;
}

/// Asks what is to be asked next, or ends.
template <std::size_t IdSize, std::regular Address>
void range_reconciler<IdSize, Address>::go_on(session& s, steady_time now, output& out) {
    s.question.number = 0;
    s.attempts = 0;
    const auto next = s.differences.ask(items_, options_.max_message, options_.max_items,
                                        s.question.records, found_);
    tell(s, reconcile_news::missing_here, found_.here, out);
    tell(s, reconcile_news::missing_there, found_.there, out);
    if (next == search::next::nothing) return end(s, reconcile_news::finished, out);
    s.due = now;
    if (next == search::next::more) return;
    if (++next_ == 0) ++next_;
    s.question.number = next_;
    s.question.cluster = cluster_;
    s.question.first = s.differences.first();
    s.question.last = s.differences.last();
    send(s, now, out);
}

template <std::size_t IdSize, std::regular Address>
void range_reconciler<IdSize, Address>::send(session& s, steady_time now, output& out) {
    ++s.attempts;
    ++counts_.asked;
    s.due = saturating_add(now, options_.timeout);
    out.messages.push_back({.to = s.peer, .message = s.question});
}

template <std::size_t IdSize, std::regular Address>
void range_reconciler<IdSize, Address>::tell(session& s, reconcile_news what,
                                             std::vector<item>& items, output& out) {
    (what == reconcile_news::missing_here ? s.missing_here : s.missing_there) += items.size();
    for (std::span<const item> rest = items; !rest.empty();) {
        const auto some = rest.first(std::min(rest.size(), options_.max_items));
        out.events.push_back({{.what = what,
                               .reconciliation = s.id,
                               .peer = s.peer,
                               .items = {some.begin(), some.end()}}});
        rest = rest.subspan(some.size());
    }
    items.clear();
}

template <std::size_t IdSize, std::regular Address>
void range_reconciler<IdSize, Address>::end(session& s, reconcile_news how, output& out) {
    s.is_over = true;
    ++(how == reconcile_news::finished ? counts_.finished : counts_.failed);
    out.events.push_back({{.what = how,
                           .reconciliation = s.id,
                           .peer = s.peer,
                           .missing_here = s.missing_here,
                           .missing_there = s.missing_there}});
}

template <std::size_t IdSize, std::regular Address>
expected<void, reconcile_errc> range_reconciler<IdSize, Address>::receive(const Address& from,
                                                                          const message& m,
                                                                          steady_time now,
                                                                          output& out) {
    if (!m.is_answer) return answer(from, m, out);
    const auto s = std::ranges::find_if(running_, [&](const session& x) {
        return x.question.number == m.number && m.number != 0 && x.peer == from;
    });
    if (s == running_.end()) {
        ++counts_.late;
        return {};
    }
    if (!s->differences.take(items_, m, found_)) return refuse(error::malformed);
    // A peer that keeps to the rules never says that so many ranges differ.
    if (const std::size_t waiting = s->differences.waiting();
        waiting > 65'536 && waiting - 65'536 > options_.max_message)
        end(*s, reconcile_news::failed, out);
    else
        go_on(*s, now, out);
    forget_ended();
    return {};
}

/// Describes what is here, as far as it fits.
template <std::size_t IdSize, std::regular Address>
expected<void, reconcile_errc> range_reconciler<IdSize, Address>::answer(const Address& from,
                                                                         const message& m,
                                                                         output& out) {
    using detail::reconcile_record;
    using detail::record_kind;
    if (m.cluster != cluster_) return refuse(error::other_cluster);
    constexpr std::size_t item_size = sizeof(std::uint64_t) + IdSize;
    const bool is_question =
        m.first <= m.last &&
        detail::for_each_record(m.records, item_size, [](const reconcile_record& x) {
            return x.kind != record_kind::items && x.kind != record_kind::hashes;
        });
    if (!is_question) return refuse(error::malformed);
    const detail::range_view<IdSize> here(items_, m.first, m.last);
    message reply{.is_answer = true, .number = m.number};
    writer w(reply.records);
    (void)detail::for_each_record(m.records, item_size, [&](const reconcile_record& x) {
        if (w.size() >= options_.max_message) return false;
        here.answer(w, x, options_.hash_bytes);
        ++reply.done;
        return true;
    });
    ++counts_.answered;
    out.messages.push_back({.to = from, .message = std::move(reply)});
    return {};
}

template <std::size_t IdSize, std::regular Address>
void range_reconciler<IdSize, Address>::tick(steady_time now, output& out) {
    for (session& s : running_) {
        if (s.due > now) continue;
        if (s.question.number == 0) {
            go_on(s, now, out);
        } else if (s.attempts < options_.attempts) {
            ++counts_.repeated;
            send(s, now, out);
        } else {
            end(s, reconcile_news::failed, out);
        }
    }
    forget_ended();
}

template <std::size_t IdSize, std::regular Address>
std::optional<steady_time> range_reconciler<IdSize, Address>::next_deadline() const noexcept {
    std::optional<steady_time> next;
    for (const session& s : running_)
        if (!next.has_value() || s.due < *next) next = s.due;
    return next;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
