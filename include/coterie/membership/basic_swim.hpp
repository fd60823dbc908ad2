// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class behind `swim`. Include membership/swim.hpp, which says what it is for. Its functions are defined in
// impl/.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/detail/broadcast_queue.hpp>
#include <coterie/membership/detail/news_filter.hpp>
#include <coterie/membership/detail/rumor_queue.hpp>
#include <coterie/membership/detail/suspicion_table.hpp>
#include <coterie/membership/local_health.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_message.hpp>
#include <coterie/membership/swim_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// A link between two members that carries no messages.
struct broken_link {
    std::string from;
    std::string to;

    friend bool operator==(const broken_link&, const broken_link&) = default;
};

/// The SWIM protocol with the extensions of Lifeguard. Use it by its name `swim`.
///
/// Complexity: a tick takes the same time for any number of members, except for the exchange of the whole state every
/// 30 seconds. Memory: some 120 bytes a member, and its metadata. Thread safety: none.
///
/// It is a template only for the sake of compile time: a file compiles just the functions that it uses.
template <class Lazy = void>
class basic_swim {
public:
    using address = std::string;
    using message = swim_message;
    using event = swim_event;
    using error = swim_errc;

    using output = protocol_output<address, message, event>;

    /// Makes the protocol of one node. Requires: names and limits as swim_identity and swim_options say.
    explicit basic_swim(swim_identity identity, swim_options options = {});

    /// Returns all members that this node knows, with itself.
    [[nodiscard]] const member_list& members() const noexcept { return rows_; }
    /// Returns the contacts from the options and from `join`.
    [[nodiscard]] const auto& contacts() const noexcept { return options_.contacts; }
    /// Returns the broken links that members report: at most `max_reports` for each member that cannot be reached.
    /// Complexity: linear in the members that report one.
    [[nodiscard]] std::vector<broken_link> broken_links() const;
    /// Returns counters and the state of this node.
    [[nodiscard]] swim_status status() const noexcept;

    /// Joins the cluster of another node. Asks that node again while nobody answers.
    void join(const std::string& peer, steady_time now, output& out);
    /// Tells the others that this node leaves. End the process when `has_left()`, or after some seconds. To come back,
    /// make a new object.
    void leave(steady_time now, output& out);
    /// Returns whether the others have been told that this node leaves.
    [[nodiscard]] bool has_left() const noexcept {
        return rows_[self].state == member_state::left &&
               (!rumors_.has(self) || rows_.up().empty());
    }
    /// Removes the present process of a member on all nodes, for good. Each node gets the event `removed`, and so does
    /// that process if it still runs. A new process of that name joins like any other. Errors: unknown_member.
    /// A contact is tried even after its removal. A removed process joins again if it returns after `forget_after`, or
    /// after `max_removed` has displaced its removal.
    [[nodiscard]] expected<void, error> remove(std::string_view name, steady_time now, output& out);
    /// Changes the metadata of this node, which all members see. Errors: too_large.
    [[nodiscard]] expected<void, error> set_metadata(std::string metadata, steady_time now,
                                                     output& out);
    /// Sends a payload to all members. Nearly all get it, and each at most once. Members that join later do not get it.
    /// Errors: too_large; busy, if 64 others wait to be sent for the first time.
    [[nodiscard]] expected<void, error> broadcast(std::string_view payload, steady_time now,
                                                  output& out);

    /// Adds the host's `boot` to that of the identity, and keeps messages within the host's limits.
    void run_on(const host_traits& host);
    /// See `protocol`.
    void start(steady_time now, output& out);
    [[nodiscard]] expected<void, error> receive(const std::string& from, const message& m,
                                                steady_time now, output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;
    /// The host gets the addresses of all members in `out.addresses`, and need not look them up.
    static constexpr bool gossips_addresses = true;
    /// See `peer_protocol`.
    void met(const std::string& peer, steady_time now, output& out);
    /// See `stop_progress`. A node that leaves tells the others in the last stage. That never delays or fails a stop.
    std::string continue_stop(const stop_progress& stop, steady_time now, output& out);
    /// See `host::wait_until_ready`. A node is ready once it has joined, or if it knows of nobody to join.
    [[nodiscard]] std::string why_not_ready(steady_time since, steady_time now, output& out) const;
    /// See `host::waits`. Until a node has joined, it waits for any of its contacts.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const;
    /// See `host::give_up_on`.
    void give_up_on(const std::string& peer) {
        if (std::ranges::count(given_up_, peer) == 0) given_up_.push_back(peer);
    }
    /// False: a node with a quorum of another protocol need not meet a seed for the sake of SWIM.
    static constexpr bool holds_data = false;

private:
    using row_id = detail::member_rows::row_id;
    using nanoseconds = std::chrono::nanoseconds;

    static constexpr row_id self = 0;
    static constexpr row_id nobody = ~row_id{0};
    static constexpr std::size_t most_helpers = 8;
    static constexpr std::size_t most_requests = 64;  // of others, at a time
    static constexpr std::size_t most_doubts = 8;
    static constexpr std::size_t most_contacts = 64;
    // What stands before the news of a message.
    static constexpr std::size_t head_size = 1 + 4 + 5 + 2;
    // The shortest news of a member.
    static constexpr std::size_t shortest_news = 5;

    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    /// A member that is asked whether it is there.
    struct probe {
        row_id target = nobody;  // nobody: it is over
        std::uint32_t sequence = 0;
        steady_time sent{};
        steady_time ask_others_at{};
        steady_time ends_at{};
        bool has_asked_others = false;
        std::array<row_id, most_helpers> helpers{};
        std::uint8_t asked = 0;   // of them
        std::uint8_t nacked = 0;  // that have said that they get no answer either
    };
    /// A member that is asked for somebody else.
    struct request {
        std::string by;
        std::uint32_t their_sequence = 0;
        std::uint32_t sequence = 0;
        row_id target = nobody;
        std::uint32_t process = 0;  // of the target that is meant
        steady_time nack_at{};
        steady_time ends_at{};
        bool is_nacked = false;
    };
    /// A member that others reach, and this node does not.
    struct doubt {
        row_id target = nobody;
        std::uint32_t sequence = 0;
        std::uint32_t unanswered = 0;
        bool was_heard = false;
        std::optional<link_report> report{};
    };
    // NOLINTEND(readability-redundant-member-init)

    // Time, without that in which this process stood still.
    [[nodiscard]] steady_time awake(steady_time now) const noexcept { return now - stood_still_; }
    steady_time notice_pause(steady_time now);
    [[nodiscard]] steady_time next_due() const;

    // What this node says of itself.
    void announce(steady_time t);
    void store_own_profile();
    [[nodiscard]] std::vector<std::byte> encode_own_profile() const;
    // Whether a profile or a broadcast of this node fits a datagram, if its strings have so many bytes.
    [[nodiscard]] bool can_send(std::size_t bytes) const noexcept {
        constexpr std::size_t fields = 16;  // of a profile
        constexpr std::size_t around = 21;  // of the news that carries it
        return bytes + fields <= max_profile &&
               head_size + around + identity_.name.size() + fields + bytes <= options_.max_packet;
    }

    // What it learns.
    void learn_news(const message& m, steady_time t, output& out);
    bool learn(const swim_news& n, const message& in, steady_time t, output& out);
    void learn_of_self(const swim_news& n, const message& in, steady_time t, output& out);
    bool learn_of_stranger(const swim_news& n, steady_time t, output& out);
    void learn_broadcast(const swim_news& n, steady_time t, output& out);
    std::optional<swim_event_kind> take_profile(row_id id, const swim_news& n, output& out);
    void believe(row_id id, member_state state, std::uint64_t incarnation, std::uint32_t accuser,
                 steady_time t, output& out);
    void accuse(row_id id, std::uint32_t accuser, steady_time t, output& out);
    void end_suspicion(row_id id);
    [[nodiscard]] detail::suspicion_terms terms() const;
    void spread(row_id id, steady_time t);
    void spread_broadcast(detail::queued_broadcast b, steady_time t);
    void wake_gossip(steady_time t);
    void pass_gossip_times(steady_time t);
    [[nodiscard]] bool is_everybody_alive() const noexcept {
        return rows_.count(member_state::alive) == rows_.size();
    }
    void tell(swim_event_kind what, row_id id, output& out) {
        out.events.push_back({{.what = what, .member = std::string(rows_[id].name())}});
    }

    // What it asks, and answers.
    void begin_round(steady_time t, output& out);
    void begin_probe(steady_time t, output& out);
    void ask_others(steady_time t, output& out);
    // What is left of a probe for the others, at the least, however late this node is called.
    [[nodiscard]] nanoseconds time_for_others() const noexcept {
        return (options_.probe_interval - options_.probe_timeout) / 2;
    }
    void end_probe(steady_time t, output& out);
    void take_answer(const message& m, std::optional<row_id> sender, steady_time t, output& out);
    [[nodiscard]] static std::uint32_t process_of(std::span<const std::byte> profile) {
        return reader(profile).fixed<std::uint32_t>();
    }
    // A process that has taken over the name of a member does not answer for it, unless it is accepted in its place.
    [[nodiscard]] bool is_accepted(std::uint32_t process, std::uint32_t meant) const noexcept {
        return options_.moves == address_change::accepted || process == meant;
    }
    void answer_for(const std::string& from, const message& m, row_id target, std::uint32_t process,
                    steady_time t, output& out);
    void answer_requests(steady_time t, output& out);
    void judge_suspects(steady_time t, output& out);
    template <class Property>
    [[nodiscard]] std::span<const row_id> choose(std::size_t count, Property&& is_good);

    // Links that carry nothing, one way or both.
    void begin_doubt(row_id id);
    void check_link(output& out, steady_time t);
    [[nodiscard]] bool is_doubted(std::string_view name) const;
    [[nodiscard]] std::optional<link_report> judge_link(const doubt& d) const;
    [[nodiscard]] std::optional<link_report> report_of(row_id id, std::string_view name) const;
    void note_reporter(row_id id);
    [[nodiscard]] std::size_t count_reports(std::string_view about) const;

    // Those that are not there.
    void care_for_the_dead(steady_time t, output& out);
    void forget(row_id id);
    bool forget_somebody();

    // Those that were removed.
    void believe_removed(row_id id, steady_time t, output& out);
    bool is_outdated_by_removal(row_id id, const swim_news& n, steady_time t);
    void end_removal(row_id id);
    void forget_surplus_removal(steady_time t);

    // Messages.
    void send(std::string_view to, swim_kind kind, std::uint32_t sequence, output& out,
              row_id asked_for = nobody);
    void send_state(std::string_view to, swim_kind kind, output& out, std::uint32_t sequence = 0);
    void encode_belief(writer& w, row_id id, bool with_profile) const;
    void gossip(steady_time t, output& out);
    void exchange_state(steady_time t, output& out);
    void greet(const std::string& peer, steady_time t, output& out);
    void ask_stranger(output& out);
    [[nodiscard]] std::uint32_t next_sequence() noexcept { return ++sequence_; }

    swim_identity identity_;
    swim_options options_;
    std::uint32_t process_ = 0;  // drawn by `start`, as are `random_` and `sequence_`
    std::uint32_t rival_ = 0;
    rng random_{0};
    detail::member_rows rows_;
    detail::suspicion_table suspicions_;
    detail::rumor_queue rumors_;
    detail::broadcast_queue broadcasts_;
    detail::news_filter old_news_;
    local_health health_;
    swim_status counts_;

    nanoseconds stood_still_{};
    steady_time called_at_;
    steady_time judge_from_ = steady_time::min();  // after a pause the inbox is read first
    steady_time probe_at_;
    steady_time gossip_at_;
    steady_time push_pull_at_;
    steady_time greet_at_ = steady_time::min();   // who comes back from the dead
    steady_time refute_at_ = steady_time::min();  // another process of this name
    probe probe_;
    std::vector<std::string> strangers_;  // nodes that the host has met, at most `most_contacts`
    std::vector<request> requests_;
    std::vector<doubt> doubts_;
    std::vector<row_id> reporters_;  // members that cannot reach somebody
    std::vector<row_id> removed_;    // the oldest removal first
    std::size_t next_doubt_ = 0;
    std::size_t next_dead_ = 0;     // to be told
    std::size_t next_old_ = 0;      // to be forgotten
    std::uint64_t announcing_ = 0;  // parts of an announcement to the dead that are due, in 1/1024
    std::size_t next_contact_ = 0;
    std::size_t configured_contacts_ = 0;  // those of `join` follow them
    std::uint64_t broadcast_number_ = 0;
    bool has_joined_ = false;
    std::vector<std::string> given_up_;  // These contacts are still asked, but not awaited.
    bool has_just_joined_ = false;
    bool is_replaced_ = false;  // this node has left, and its name stands for another process
    std::uint32_t sequence_ = 0;
    std::uint32_t announced_ = 0;  // the sequence when this node has last said something of itself
    bool gives_way_ = false;       // the next message has no room kept for a broadcast
    bool must_object_ =
        false;  // in the next message, since its receiver believes something old of this node
    std::uint32_t reported_conflict_ = 0;  // the process of it
    std::vector<std::byte> news_;          // of the message that is being written
    std::array<row_id, most_helpers> chosen_{};
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
