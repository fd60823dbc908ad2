// SPDX-License-Identifier: BSL-1.0
#pragma once

// Records what happens in a run, event by event. A simulated world writes it, or a real service. Read it as text
// (trace_text.hpp), as a space-time diagram (space_time_diagram.hpp) or in ShiViz (shiviz.hpp). trace_clocks.hpp tells
// what happened before what.
//
//   trace::trace trace({.keep = 100'000});
//   trace.name_node(0, "n1");
//   trace.record(now, trace::trace_kind::send, 0, 1, 17, "prepare(3)");
//   trace.record(later, trace::trace_kind::receive, 1, 0, 17, "prepare(3)");
//   for (const trace::trace_event& e : trace) ...
//
// It keeps no vector clocks, because they follow from sends and receives. An event takes 32 bytes and its text.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/error.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/trace_hash.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::trace {

/// The number of a message. It is unique in a run, and the same for each copy of the message.
using message_number = std::uint64_t;

/// The kind of an event.
enum class trace_kind : std::uint8_t {
    start,    ///< a node starts for the first time
    crash,    ///< a node ends, and loses what it had not synced
    restart,  ///< a node starts again
    pause,    ///< a node stops, and keeps its state
    resume,   ///< a paused node goes on
    send,     ///< a node sends a message to its peer
    receive,  ///< a node gets a message from its peer
    lose,     ///< the network loses a message, or a copy of it; `node` is the sender
    note,     ///< a node writes a text of its own
    fault,    ///< a fault of a node, or of the whole world
};

[[nodiscard]] constexpr const char* describe(trace_kind kind) noexcept {
    switch (kind) {
        case trace_kind::start: return "start";
        case trace_kind::crash: return "crash";
        case trace_kind::restart: return "restart";
        case trace_kind::pause: return "pause";
        case trace_kind::resume: return "resume";
        case trace_kind::send: return "send";
        case trace_kind::receive: return "receive";
        case trace_kind::lose: return "lose";
        case trace_kind::note: return "note";
        case trace_kind::fault: return "fault";
    }
    return "unknown kind of event";
}

/// Returns whether events of this kind are about a message, and so have a peer.
[[nodiscard]] constexpr bool is_of_message(trace_kind kind) noexcept {
    return kind == trace_kind::send || kind == trace_kind::receive || kind == trace_kind::lose;
}

/// An event of a trace. Its text is valid until the trace changes.
struct trace_event {
    steady_time at;
    trace_kind kind;
    node_id node;  ///< no_node: a fault of the whole world
    node_id peer;
    message_number message;
    std::string_view text;
};

/// A link that is cut in one direction.
struct blocked_link {
    node_id from;
    node_id to;

    friend constexpr bool operator==(const blocked_link&, const blocked_link&) = default;
};

/// The division of the network from a time on.
struct network_state {
    steady_time at;
    /// The group of each node. Nodes of one group reach each other. Nodes beyond the end are in group 0.
    std::vector<std::uint32_t> group_of_node;
    /// More links that are cut, each in one direction.
    std::vector<blocked_link> blocked;

    /// Returns the group of a node.
    [[nodiscard]] std::uint32_t group(node_id n) const noexcept {
        return n < group_of_node.size() ? group_of_node[n] : 0;
    }

    /// Returns whether every node reaches every other one.
    [[nodiscard]] bool is_whole() const noexcept {
        return blocked.empty() && std::all_of(group_of_node.begin(), group_of_node.end(),
                                              [this](auto g) { return g == group_of_node[0]; });
    }
};

/// The limits of a trace.
struct trace_options {
    /// The number of events to keep; older ones are dropped. 0 keeps none. The hash covers all events in any case.
    std::size_t keep = 10'000'000;
    /// The most bytes to keep of a text.
    std::size_t max_text = 1024;
    /// Whether a simulated network adds a hash of each message to its label, so that two runs can be compared.
    bool hashes_messages = false;

    /// Returns null: every value of these options is valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept { return nullptr; }
};

/// A record of the events of a run.
///
/// Complexity: record is constant, and linear in the text. Memory: 32 bytes for each event, and its text; it is given
/// back in blocks of 1024 events. Thread safety: only concurrent reads are safe. Copies are independent; there is no ==.
class trace {
public:
    /// The most nodes of a trace. Numbers of nodes are below it.
    static constexpr node_id max_nodes = 1 << 16;

    class const_iterator;
    using value_type = trace_event;

    trace() = default;
    explicit trace(trace_options options);

    /// Returns the options.
    [[nodiscard]] const trace_options& options() const noexcept { return options_; }

    /// Sets the name of a node. Requires: node < max_nodes.
    void name_node(node_id node, std::string_view name);

    /// Adds an event. Requires: `at` is not before the last event; a node, except for a fault; a peer for send, receive
    /// and lose.
    void record(steady_time at, trace_kind kind, node_id node, node_id peer, message_number message,
                std::string_view text) {
        if (node != no_node || kind != trace_kind::fault) count_node(node);
        if (is_of_message(kind)) count_node(peer);
        const auto nodes = std::uint64_t{node} << 32 | peer;
        hash_.add({static_cast<std::uint64_t>(kind), word(at), nodes, message}, text);
        ++recorded_;
        if (options_.keep == 0) return;
        if (blocks_.empty() || blocks_.back().events.size() == block_size) open_block();
        blocks_.back().push_back(at, kind, node, peer, message, cut(text));
        if (size_ == options_.keep)
            drop_first();
        else
            ++size_;
    }

    /// Records how the network is divided from now on. It is whole if all groups are equal and no link is blocked.
    void separate(steady_time at, std::span<const std::uint32_t> group_of_node,
                  std::span<const blocked_link> blocked = {});

    /// Returns the number of events that are kept.
    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    [[nodiscard]] bool empty() const noexcept { return size_ == 0; }

    /// Returns the number of events that were recorded but not kept.
    [[nodiscard]] std::uint64_t dropped() const noexcept { return recorded_ - size_; }

    /// Returns an event. Index 0 is the oldest one that was kept. Requires: i < size().
    [[nodiscard]] trace_event operator[](std::size_t i) const noexcept {
        COTERIE_ASSERT(i < size_);
        return blocks_[(first_ + i) / block_size][(first_ + i) % block_size];
    }

    /// Returns the first event. Events are in the order in which they happened.
    [[nodiscard]] const_iterator begin() const noexcept;
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const noexcept;

    /// Returns the number of nodes, named or seen in events.
    [[nodiscard]] node_id nodes() const noexcept { return nodes_; }

    /// Returns the name of a node: "n" and its number, if it has no name.
    [[nodiscard]] std::string name(node_id node) const {
        if (node < names_.size() && !names_[node].empty()) return names_[node];
        std::string name = "n";
        coterie::detail::append_decimal(name, node);
        return name;
    }

    /// Returns each division of the network, in order of time.
    [[nodiscard]] const std::deque<network_state>& network() const noexcept { return network_; }

    /// Returns a hash of everything that was recorded, kept or not.
    [[nodiscard]] std::uint64_t hash() const noexcept { return hash_.value(); }

    /// Returns the heap memory of events and texts, in bytes.
    [[nodiscard]] std::size_t heap_bytes() const noexcept {
        std::size_t bytes = spare_.heap_bytes();
        for (const block& b : blocks_) bytes += sizeof(block) + b.heap_bytes();
        return bytes;
    }

private:
    static constexpr std::size_t block_size = 1024;

    // What the hash takes for the kind of what is no event.
    static constexpr std::uint64_t tag_name = 100;
    static constexpr std::uint64_t tag_network = 101;

    struct entry {
        steady_time at;
        message_number message;
        node_id node;
        node_id peer;
        std::uint32_t text_end;
        trace_kind kind;
    };

    /// Some events, and their texts in a row.
    struct block {
        coterie::detail::heap_vector<entry> events;
        std::string texts;

        void push_back(steady_time at, trace_kind kind, node_id node, node_id peer,
                       message_number message, std::string_view text) {
            texts.append(text);
            events.push_back(
                {at, message, node, peer, static_cast<std::uint32_t>(texts.size()), kind});
        }

        trace_event operator[](std::size_t i) const noexcept {
            const entry& e = events[i];
            const std::size_t start = i == 0 ? 0 : events[i - 1].text_end;
            return {e.at,   e.kind,    e.node,
                    e.peer, e.message, std::string_view(texts).substr(start, e.text_end - start)};
        }

        [[nodiscard]] std::size_t heap_bytes() const noexcept {
            return events.capacity() * sizeof(entry) + texts.capacity();
        }
    };

    static std::uint64_t word(steady_time t) noexcept {
        return static_cast<std::uint64_t>(t.time_since_epoch().count());
    }

    void count_node(node_id node) noexcept {
        COTERIE_ASSERT(node < max_nodes);
        nodes_ = std::max(nodes_, node + 1);
    }

    /// As much of a text as is kept, and no half character at its end.
    [[nodiscard]] std::string_view cut(std::string_view text) const noexcept {
        const std::size_t limit = std::min<std::size_t>(options_.max_text, max_text_ever);
        if (text.size() <= limit) return text;
        std::size_t end = limit;
        while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80) --end;
        return text.substr(0, end);
    }

    void open_block();

    void drop_first();

    // So that the texts of a block have less than 2^32 bytes.
    static constexpr std::size_t max_text_ever = std::size_t{1} << 21;

    trace_options options_;
    std::deque<block> blocks_;
    block spare_;
    std::size_t first_ = 0;  // of the first block, how many are dropped
    std::size_t size_ = 0;
    std::uint64_t recorded_ = 0;
    std::vector<std::string> names_;
    node_id nodes_ = 0;
    std::deque<network_state> network_;
    trace_hash hash_;
};

// --- details ---------------------------------------------------------------------------------------

/// An iterator over the events of a trace. It gives events as values.
class trace::const_iterator {
public:
    using value_type = trace_event;
    using difference_type = std::ptrdiff_t;
    using reference = trace_event;
    using pointer = void;
    using iterator_category = std::input_iterator_tag;

    const_iterator() = default;
    const_iterator(const trace& of, std::size_t i) noexcept : trace_(&of), i_(i) {}

    trace_event operator*() const noexcept { return (*trace_)[i_]; }
    const_iterator& operator++() noexcept {
        ++i_;
        return *this;
    }
    const_iterator operator++(int) noexcept { return {*trace_, i_++}; }

    friend bool operator==(const const_iterator&, const const_iterator&) = default;

private:
    const trace* trace_ = nullptr;
    std::size_t i_ = 0;
};

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL trace::const_iterator trace::begin() const noexcept { return {*this, 0}; }

COTERIE_DETAIL_DECL trace::const_iterator trace::end() const noexcept { return {*this, size_}; }

COTERIE_DETAIL_DECL void trace::separate(steady_time at,
                                         std::span<const std::uint32_t> group_of_node,
                                         std::span<const blocked_link> blocked) {
    hash_.add({tag_network, word(at), group_of_node.size(), blocked.size()});
    for (const std::uint32_t group : group_of_node) hash_.add({group});
    for (const blocked_link& l : blocked) hash_.add({l.from, l.to});
    network_.push_back(
        {at, {group_of_node.begin(), group_of_node.end()}, {blocked.begin(), blocked.end()}});
    if (network_.size() > std::max<std::size_t>(options_.keep, 1)) network_.pop_front();
}

COTERIE_DETAIL_DECL trace::trace(trace_options options) : options_(options) {}

COTERIE_DETAIL_DECL void trace::name_node(node_id node, std::string_view name) {
    count_node(node);
    if (names_.size() <= node) names_.resize(node + std::size_t{1});
    names_[node] = cut(name);
    hash_.add({tag_name, node}, name);
}

COTERIE_DETAIL_DECL void trace::open_block() {
    if (!blocks_.empty()) blocks_.back().texts.shrink_to_fit();
    blocks_.push_back(std::exchange(spare_, block{}));
    blocks_.back().events.reserve(block_size);
}

COTERIE_DETAIL_DECL void trace::drop_first() {
    if (++first_ < block_size) return;
    first_ = 0;
    spare_ = std::move(blocks_.front());
    spare_.events.clear();
    spare_.texts.clear();
    blocks_.pop_front();
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::trace
