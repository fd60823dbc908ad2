// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs the program of a node (core/host.hpp) in a simulated world: the same function that runs on real sockets and
// disks in adapt/asio_host.hpp.
//
//   void run_node(host& node);                                      // your program
//
//   sim::world world(42);
//   sim::host_network net(world);
//   for (const char* name : {"a", "b", "c"}) net.add(name, run_node);
//   world.run_for(10s);
//   world.program<sim::host>(0)->find<counter>("counter")->protocol();
//
// Messages are real bytes, and records are real files on the simulated disk. Links lose and delay datagrams. A stream
// keeps the order, and sends lost data again; a cut or a crash breaks it. After a failed write the host completes its calls
// and reports to `on_failure`, and then the node crashes. A node that cannot recover, because its disk is full or
// failing, crashes as well, and starts again a second later.

#include <algorithm>
#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/record_frame.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/detail/anchor.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/network.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// The size limits of a network of hosts.
struct host_limits {
    /// The largest datagram, in bytes. Larger messages go by the stream, whatever their protocol asked for.
    std::size_t max_datagram = 1400;
    /// The largest message, in bytes as it is sent.
    std::size_t max_message = std::size_t{16} << 20;
    /// The most bytes that wait on the stream to one node. Further messages are refused.
    std::size_t max_queue = std::size_t{32} << 20;
    /// The most calls with a timeout that are in flight in one protocol. Further ones fail with `overloaded`.
    std::size_t max_calls = host_traits().max_calls;

    /// Returns null: every value of these options is valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept { return nullptr; }
};

namespace detail {

/// What hosts send to each other.
struct host_packet {
    std::vector<std::byte> bytes{};
    std::string label{};
    std::uint64_t boot = 0;      // of the sender
    std::uint64_t stream = 0;    // the number of the stream; 0: a datagram
    std::uint64_t position = 0;  // in the stream, from 0

    [[nodiscard]] std::size_t wire_size() const noexcept { return bytes.size(); }
    void append_to(std::string& out) const { out += label; }
};

}  // namespace detail

class host;

/// A network that connects all hosts of a world.
///
/// Requires: it outlives the nodes' programs, or ends with the world.
class host_network {
public:
    explicit host_network(world& w, const host_limits& limits = {});
    host_network(const host_network&) = delete;
    host_network& operator=(const host_network&) = delete;
    ~host_network();

    /// Adds a machine that calls `run(coterie::host&)`, now and after each restart. Returns: its number.
    /// `world.program<sim::host>(id)` gives its host.
    template <std::invocable<coterie::host&> Run>
    trace::node_id add(std::string_view name, Run run) {
        return world_->add<host>(name, *this, std::move(run));
    }

private:
    friend class host;

    // The node of a name, if it was added.
    [[nodiscard]] std::optional<trace::node_id> find(std::string_view name);

    world* world_;
    host_limits limits_;
    network<detail::host_packet> datagrams_;
    network<detail::host_packet> streams_;
    std::map<std::string, trace::node_id, std::less<>> ids_;
};

/// A host that runs the protocols of one simulated node.
///
/// Thread safety: that of its world.
class host final : public coterie::host {
public:
    /// Makes the host and calls `run(coterie::host&)`, the program of the node.
    template <std::invocable<coterie::host&> Run>
    host(node& self, host_network& net, Run& run)
        // In braces, since else each compiler would draw in an order of its own.
        : host(
              self, net, [&run](coterie::host& started) { run(started); },
              std::array{self.random()(), self.random()()}) {}
    host(const host&) = delete;
    host& operator=(const host&) = delete;
    ~host() override;

    /// Returns the machine of the host.
    [[nodiscard]] node& machine() const noexcept { return self_; }

    /// Returns the time of the machine's steady clock.
    [[nodiscard]] steady_time now() const override { return self_.now(); }
    /// Returns the time of the machine's wall clock.
    [[nodiscard]] wall_time wall_now() const override { return self_.wall_now(); }
    /// Returns true.
    [[nodiscard]] bool is_simulated() const noexcept override { return true; }
    /// Returns the address of the node, which is its name in a simulated world.
    [[nodiscard]] std::string address() const override { return name(); }
    bool learn(const std::string& peer, std::string_view address) override {
        return address == peer;
    }

    using coterie::host::stop;
    /// Halts the node at once, without a handover: each call in flight, and each later one, fails with `stopped`. After
    /// either stop, the node is silent until the world restarts it. A crash, in contrast, calls no callback.
    void stop() { end_stop("the host was halted without a handover"); }

private:
    friend class trial;
    using packet = detail::host_packet;
    using program = callback<void(coterie::host&)>;

    host(node& self, host_network& net, program run, const std::array<std::uint64_t, 2>& drawn);

    struct outgoing_stream {
        std::uint64_t number = 0;    // 0: there is none
        std::uint64_t position = 0;  // of the next message
        bool is_full = false;
    };
    struct incoming_stream {
        std::uint64_t number = 0;
        std::uint64_t position = 0;  // of the next message
        bool is_refused = false;
    };
    struct peer_state {
        outgoing_stream outgoing;
        incoming_stream incoming;
        std::uint64_t boot = 0;  // 0: it was not heard of
    };
    // The position of what tells a sender that its stream is refused.
    static constexpr std::uint64_t refusal = ~std::uint64_t{0};

    void begin();
    void start(program& run);
    void take(trace::node_id from, const packet& p);
    void refuse(trace::node_id from, std::uint64_t stream);
    bool take_in_order(trace::node_id from, const packet& p);
    void take_back(trace::node_id to, const packet& p);
    void break_stream(trace::node_id to, std::uint64_t stream);
    void transmit(const std::string& to, channel via, std::span<const std::byte> bytes,
                  std::string_view label) override;
    void send_in_stream(trace::node_id to, packet p);
    void wait_for_room(trace::node_id to);
    void set_alarm(std::optional<steady_time> when) override;
    expected<any_record_log*, host_error> open_log(const std::string& protocol_name) override;
    void write_group(group_commit& group,
                     callback<void(const expected<void, record_log_error>&)> done) override;
    void on_storage_failure(const record_log_error& error) override;
    void rethrow_later(callback<void()> rethrow) override;
    void on_protocol_failure() override;
    [[nodiscard]] host_traits traits() const override;

    node& self_;
    host_network& net_;
    timer_id alarm_;
    std::map<const group_commit*, timer_id> writes_;
    std::unordered_map<trace::node_id, peer_state> peers_;
    std::uint64_t streams_ = 0;
    bool must_start_again_ = false;
    // A program may end its host before the node does.
    detail::anchor in_datagrams_;
    detail::anchor in_streams_;
    detail::anchor in_returns_;
};

// --- details ---------------------------------------------------------------------------------------

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL std::optional<trace::node_id> host_network::find(std::string_view name) {
    if (const auto known = ids_.find(name); known != ids_.end()) return known->second;
    const std::optional<trace::node_id> id = world_->find(name);
    if (id.has_value()) ids_[world_->at(*id).name()] = *id;
    return id;
}

COTERIE_DETAIL_DECL void host::begin() {
    wants_labels_ = self_.world().recorder() != nullptr;
    net_.datagrams_.on_message(
        self_, [me = detail::anchored(*this, in_datagrams_)](trace::node_id from, const packet& p) {
            if (host* const there = me.get()) there->take(from, p);
        });
    net_.streams_.on_message(
        self_, [me = detail::anchored(*this, in_streams_)](trace::node_id from, const packet& p) {
            if (host* const there = me.get()) there->take(from, p);
        });
    net_.streams_.on_return(
        self_, [me = detail::anchored(*this, in_returns_)](trace::node_id to, const packet& p) {
            if (host* const there = me.get()) there->take_back(to, p);
        });
}

COTERIE_DETAIL_DECL void host::take(trace::node_id from, const packet& p) {
    const std::string& peer = self_.world().at(from).name();
    if (p.position == refusal) return break_stream(from, p.stream);
    if (p.stream != 0 && !take_in_order(from, p)) return;
    if (p.stream != 0 && is_stopped()) return refuse(from, p.stream);
    if (std::exchange(peers_[from].boot, p.boot) != p.boot) meet(peer);
    const channel via = p.stream == 0 ? channel::datagram : channel::stream;
    if (!receive(peer, via, p.bytes, traits().limits) && p.stream != 0) refuse(from, p.stream);
}

// What comes after a gap belongs to a broken stream: this program was started anew, or something was lost.
COTERIE_DETAIL_DECL bool host::take_in_order(trace::node_id from, const packet& p) {
    incoming_stream& in = peers_[from].incoming;
    if (in.number != p.stream) in = {.number = p.stream};
    if (in.position != p.position) refuse(from, p.stream);
    if (in.is_refused) return false;
    ++in.position;
    return true;
}

COTERIE_DETAIL_DECL void host::refuse(trace::node_id from, std::uint64_t stream) {
    if (std::exchange(peers_[from].incoming.is_refused, true)) return;
    net_.streams_.send(self_, from, {.stream = stream, .position = refusal});
}

COTERIE_DETAIL_DECL void host::take_back(trace::node_id to, const packet& p) {
    if (p.position != refusal) return break_stream(to, p.stream);
    // The other node would go on to use its stream, so it has to learn this, unless it is down.
    if (peers_[to].incoming.number == p.stream && self_.world().at(to).state() != node_state::down)
        net_.streams_.send(self_, to, {.stream = p.stream, .position = refusal});
}

COTERIE_DETAIL_DECL void host::break_stream(trace::node_id to, std::uint64_t stream) {
    outgoing_stream& out = peers_[to].outgoing;
    if (out.number != stream) return;
    out = {};
    change_stream(self_.world().at(to).name(), stream_state::broken);
}

COTERIE_DETAIL_DECL void host::transmit(const std::string& to, channel via,
                                        std::span<const std::byte> bytes, std::string_view label) {
    const std::optional<trace::node_id> peer = net_.find(to);
    if (!peer.has_value() || is_stopped()) return;
    packet p{.bytes = {bytes.begin(), bytes.end()}, .label = std::string(label), .boot = boot()};
    if (via == channel::datagram && bytes.size() <= net_.limits_.max_datagram) {
        net_.datagrams_.send(self_, *peer, std::move(p));
    } else {
        send_in_stream(*peer, std::move(p));
    }
}

COTERIE_DETAIL_DECL void host::send_in_stream(trace::node_id to, packet p) {
    if (p.bytes.size() > traits().max_message)
        return change_stream(self_.world().at(to).name(), stream_state::too_large);
    outgoing_stream& out = peers_[to].outgoing;
    const std::uint64_t waiting = net_.streams_.waiting(self_.id(), to);
    if (out.is_full || waiting + p.bytes.size() > net_.limits_.max_queue) {
        if (!std::exchange(out.is_full, true)) wait_for_room(to);
        return change_stream(self_.world().at(to).name(), stream_state::full);
    }
    if (out.number == 0) out.number = ++streams_ ^ boot();
    p.stream = out.number;
    p.position = out.position++;
    net_.streams_.send(self_, to, std::move(p));
}

COTERIE_DETAIL_DECL void host::wait_for_room(trace::node_id to) {
    after(std::chrono::milliseconds(10), [this, to] {
        outgoing_stream& out = peers_[to].outgoing;
        if (!out.is_full) return;
        if (net_.streams_.waiting(self_.id(), to) > net_.limits_.max_queue / 2)
            return wait_for_room(to);
        out.is_full = false;
        change_stream(self_.world().at(to).name(), stream_state::ready);
    });
}

COTERIE_DETAIL_DECL void host::set_alarm(std::optional<steady_time> when) {
    self_.cancel(alarm_);
    if (when.has_value()) alarm_ = self_.at(*when, [this] { on_alarm(); });
}

COTERIE_DETAIL_DECL expected<any_record_log*, host_error> host::open_log(
    const std::string& protocol_name) {
    // As on sockets, the log has room for the largest message and 64 KiB more.
    constexpr std::uint64_t around = 64 << 10;
    const std::uint64_t largest =
        std::clamp<std::uint64_t>(traits().max_message,
                                  record_log_options().max_record_bytes - around,
                                  coterie::detail::record_frame::max_size - around) +
        around;
    auto log =
        record_log<disk>::open(self_.disk(), "records/" + protocol_name,
                               {.max_record_bytes = largest, .max_collected_bytes = 4 * largest});
    if (log.has_value()) return new record_log_on<disk>(*std::move(log));
    if (log.error().code == record_log_errc::no_space) must_start_again_ = true;
    return unexpected(storage_error(log.error()));
}

COTERIE_DETAIL_DECL void host::write_group(
    group_commit& group, callback<void(const expected<void, record_log_error>&)> done) {
    expected<void, record_log_error> written = group.write();
    writes_[&group] =
        self_.after(self_.disk().draw_sync_time(),
                    [&group, written = std::move(written), done = std::move(done)]() mutable {
                        if (written.has_value()) written = group.sync();
                        done(written);
                    });
}

// As a process does that its supervisor starts again: a program may take the protocol by .value().
COTERIE_DETAIL_DECL void host::start(program& run) {
#ifdef __cpp_exceptions
    try {
        run(*this);
    } catch (const bad_expected_access<host_error>& thrown) {
        const host_errc code = thrown.error().code;
        const bool is_failing = code == host_errc::storage && self_.disk().profile().failure > 0;
        if (is_failing || code == host_errc::disk_full) must_start_again_ = true;
        if (!must_start_again_) throw;
    }
#else
    run(*this);
#endif
    if (!must_start_again_) return;
    world& w = self_.world();
    w.crash(self_.id());
    w.after(std::chrono::seconds(1), [&w, id = self_.id()] {
        if (w.at(id).state() == node_state::down) w.restart(id);
    });
}

COTERIE_DETAIL_DECL host_network::host_network(world& w, const host_limits& limits)
    : world_(&w),
      limits_(limits),
      datagrams_(w, "datagrams"),
      streams_(w, "streams", channel::stream) {}

COTERIE_DETAIL_DECL host_network::~host_network() = default;

COTERIE_DETAIL_DECL host::host(node& self, host_network& net, program run,
                               const std::array<std::uint64_t, 2>& drawn)
    : coterie::host(self.name(), drawn[1], rng(drawn[0])), self_(self), net_(net) {
    begin();
    start(run);
}

COTERIE_DETAIL_DECL host::~host() {
    self_.cancel(alarm_);
    for (const auto& [group, wait] : writes_) self_.cancel(wait);
    end_protocols();
}

COTERIE_DETAIL_DECL void host::on_storage_failure(const record_log_error& error) {
    // The disk is sound then, so nothing else in the trace explains the crash.
    if (error.code == record_log_errc::record_too_large) self_.note(to_string(error));
    // The node crashes at the end of this event, and so after the host has reported the failure.
    self_.world().crash(self_.id());
}

COTERIE_DETAIL_DECL void host::rethrow_later(callback<void()> rethrow) {
    self_.rethrow_later(std::move(rethrow));
}

COTERIE_DETAIL_DECL void host::on_protocol_failure() { self_.note(failure()); }

COTERIE_DETAIL_DECL host_traits host::traits() const {
    const std::size_t most = std::min(net_.limits_.max_message, net_.limits_.max_queue);
    return {.boot = boot(),
            .max_message = most,
            .limits = coterie::detail::limits_for_messages(most),
            .max_calls = net_.limits_.max_calls};
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
