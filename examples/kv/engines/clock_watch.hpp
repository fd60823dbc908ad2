// SPDX-License-Identifier: BSL-1.0
#pragma once

// Nodes compare their wall clocks. Once a second each asks the others what time it is. The answer was right at some moment of the
// round trip, so half of that is what it may be wrong by (Cristian's algorithm).
//
// The median of the clocks decides, because one wrong clock cannot move it. The median is the cluster time, by which keys
// expire, and a clock is wrong if it is too far from the median.
//
// The clock probes of a replicated map cannot replace these. The engine raft has no map, and a map does not report its
// agreed time, which expiry needs.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/wire.hpp>

namespace kv {

/// What nodes tell each other. Both are in nanoseconds.
struct clock_message {
    std::int64_t asked = 0;  ///< when the question was sent, by the steady time of its sender
    std::int64_t time = 0;   ///< the wall time of who answers; 0: this is the question

    friend bool operator==(const clock_message&, const clock_message&) = default;
};

/// How a node's clock stands to those that it hears.
enum class clock_state : std::uint8_t {
    starting,  ///< others may answer yet
    right,
    doubtful,  ///< half of the clocks differ from it, its own among them: nobody knows which half is wrong
    wrong,  ///< most differ from it
};

/// Compares the clock of a node with the others.
class clock_watch : public coterie::protocol_defaults {
public:
    /// More than that is too much. Replicas refuse a write that is 500 ms ahead of them.
    static constexpr std::chrono::milliseconds limit{250};
    /// Two clocks that have no third one to ask agree on the cluster time if they are so close.
    static constexpr std::chrono::milliseconds tolerance{1'000};
    /// Between two questions.
    static constexpr std::chrono::milliseconds interval{1'000};

    using address = std::string;
    using message = clock_message;
    using event = clock_state;  ///< the new one
    using error = coterie::nothing;
    using output = coterie::protocol_output<address, message, event>;

    /// What it tells of itself.
    struct status_type {
        std::uint64_t others;  ///< that answer
        std::int64_t offset_ms;
        void append_to(std::string& out) const {
            coterie::append_field(out, "others", others);
            coterie::append_field(out, "offset_ms", offset_ms);
        }
    };

    /// `clock` tells the wall time of this node. It asks `others`, and whom it meets, except for `own_name`.
    clock_watch(std::function<coterie::wall_time()> clock, const std::vector<std::string>& others,
                std::string own_name = {});

    void start(coterie::steady_time now, output& out);
    void tick(coterie::steady_time now, output& out);
    [[nodiscard]] std::optional<coterie::steady_time> next_deadline() const { return next_; }
    void met(const address& peer, coterie::steady_time now, output& out);
    std::expected<void, error> receive(const address& from, const message& m,
                                       coterie::steady_time now, output& out);

    /// How the clock stands now. A step of it shows at once.
    [[nodiscard]] clock_state judge(coterie::steady_time now) const;
    /// How far it is ahead of the middle one of the others; below 0: behind.
    [[nodiscard]] std::chrono::nanoseconds offset(coterie::steady_time now) const;
    /// Returns the cluster time. While too few clocks agree, the last one goes on by the steady clock.
    ///
    /// If none have agreed since the start, there is no cluster time. But a node that hears nobody takes its own clock
    /// if it knows of no other node, or if it `works_alone`.
    [[nodiscard]] std::optional<coterie::wall_time> cluster_time(coterie::steady_time now,
                                                                 bool works_alone) const;
    [[nodiscard]] status_type status() const;

private:
    struct reading {
        std::chrono::nanoseconds lead;  // of the other's wall time over the steady time here
        std::chrono::nanoseconds unsure;
        coterie::steady_time taken;
        coterie::steady_time heard;  // the last answer
    };
    /// How far this node's clock is ahead of the median of all clocks that it hears, including its own. An even number
    /// of clocks has two medians. Most clocks are at least as far away as the nearer one, and half as the farther one.
    struct median {
        std::size_t others;
        std::chrono::nanoseconds nearer;
        std::chrono::nanoseconds farther;
        std::chrono::nanoseconds own_lead;  // of this node's wall time over its steady time
    };
    using offset_estimate = std::chrono::nanoseconds (*)(std::chrono::nanoseconds offset,
                                                         std::chrono::nanoseconds unsure);

    void ask(const address& peer, coterie::steady_time now, output& out) const;
    void look(coterie::steady_time now, output& out);
    [[nodiscard]] std::optional<std::chrono::nanoseconds> find_agreed_lead(
        coterie::steady_time now) const;
    [[nodiscard]] median find_median(coterie::steady_time now, offset_estimate estimate) const;

    std::function<coterie::wall_time()> clock_;
    std::string own_name_;
    std::map<std::string, std::optional<reading>> others_;
    std::optional<coterie::steady_time> started_;
    coterie::steady_time next_{};
    coterie::steady_time last_{};
    clock_state state_ = clock_state::starting;
    std::optional<std::chrono::nanoseconds> agreed_lead_;  // the last one that was found
};

/// The error of a command that needs the cluster time while there is none.
inline constexpr std::string_view no_cluster_time =
    "CLUSTERDOWN no other node has confirmed the clock of this node, and expiry needs that; "
    "nothing was done";

/// Returns `clock_watch::cluster_time` in milliseconds since 1970. A node without a clock guard takes its own clock.
[[nodiscard]] std::optional<std::int64_t> cluster_milliseconds(const coterie::host& node,
                                                               bool works_alone);

}  // namespace kv

template <>
struct coterie::codec<kv::clock_message> {
    static void encode(writer& w, const kv::clock_message& m) {
        w.svarint(m.asked);
        w.svarint(m.time);
    }
    static std::expected<kv::clock_message, decode_error> decode(reader& r) {
        const kv::clock_message m{.asked = r.svarint(), .time = r.svarint()};
        return r.result(m);
    }
};
