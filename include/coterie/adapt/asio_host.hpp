// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs the protocols of a node on real sockets, on your io_context. Datagrams go by UDP and streams by TCP, both on one
// port, or everything by TCP. The program of a node needs only core/host.hpp; only the file with main() includes this header.
//
//   int main() {
//       asio::io_context io;
//       auto node = adapt::asio_host::open(io, {.name = "a", .cluster = "orders", .seeds = {"127.0.0.1:7102"}});
//       if (!node.has_value()) return fail(to_string(node.error()));
//       run_node(**node);
//       io.run();
//   }
//
// Any number of threads may run the io_context: the host does one thing at a time, on its strand. Other threads
// call its protocols through a `handle`. The host writes records on threads of its own, so that a slow
// disk delays no timer and no datagram.
//
// `asio_host` has no key, so it listens on loopback only, unless the options allow more. With a key, take
// basic_asio_host<sodium_seal>. For certificates, see adapt/tls.hpp. For Boost.Asio, define COTERIE_BOOST_ASIO in all
// translation units.

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#else
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>
#include <asio/post.hpp>
#include <asio/thread_pool.hpp>
#endif

#include <coterie/adapt/asio_handle.hpp>  // IWYU pragma: export
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/address_lookup.hpp>
#include <coterie/adapt/detail/asio/alarm.hpp>
#include <coterie/adapt/detail/asio/call_mailbox.hpp>
#include <coterie/adapt/detail/asio/datagram_links.hpp>
#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/adapt/detail/asio/log_directory.hpp>
#include <coterie/adapt/detail/asio/network.hpp>
#include <coterie/adapt/detail/asio/seed_search.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/detail/asio/stream_links.hpp>
#include <coterie/adapt/detail/asio/thread_check.hpp>
#include <coterie/adapt/detail/host/host_access.hpp>
#include <coterie/adapt/detail/tls/certificate_watch.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/adapt/message_queue.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/posix_files.hpp>  // IWYU pragma: keep
#include <coterie/adapt/tls_context.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/host_observer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>  // IWYU pragma: keep
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/host_timer.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>  // IWYU pragma: keep
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A node on real sockets, whose packets are protected by a `Seal`. Without a key, use `asio_host`.
///
/// Thread safety: calls belong to its strand. While no thread runs the io_context, any thread may call. A call from
/// another thread breaks a precondition; use a `handle` there. Destroy the host on its strand or at such a time, but not
/// within one of its own handlers. The destructor waits for a write that is under way. It completes the calls that have a
/// timeout, and calls no other callback. After `stop`, io_context::run has nothing left to do for this host.
/// A callback that runs in the destructor must not call the host, except through a handle.
template <packet_seal Seal>
class basic_asio_host final : public host {
public:
    using executor_type = detail::strand;

    /// Opens a node: binds its sockets and begins to listen. Errors: asio_host_errc, with the wrong value.
    [[nodiscard]] static expected<std::unique_ptr<basic_asio_host>, asio_host_error> open(
        asio::io_context& io, asio_host_options options, Seal seal = Seal());
    ~basic_asio_host() override;

    /// Returns the executor that runs posted functions one at a time with the rest of this host.
    [[nodiscard]] executor_type executor() const noexcept { return network_.on(); }
    [[nodiscard]] steady_time now() const override { return boottime_clock::now(); }
    [[nodiscard]] std::string address() const override { return network_.options().advertise; }
    /// Returns the address where it listens, with the port that the system has chosen for 0.
    [[nodiscard]] const std::string& listens_at() const noexcept {
        return network_.options().listen;
    }
    bool learn(const std::string& peer, std::string_view address) override;

    /// Returns a handle through which any thread can call a protocol. Requires: this host runs it.
    template <hostable_protocol P>
    [[nodiscard]] asio_handle<P> handle(hosted<P>& target);

    /// Returns counters of packets and connections.
    [[nodiscard]] network_status network() const;
    /// See `host`.
    [[nodiscard]] std::vector<std::string> nodes_at_seeds() const override {
        std::vector<std::string> nodes = seeds_.nodes();
        std::erase_if(nodes, [this](const std::string& node) { return has_given_up_on(node); });
        return nodes;
    }

private:
    using peer_type = detail::peer<Seal>;
    using drop = coterie::detail::host_drop;

    /// What the sockets tell the host.
    struct network_of_host final : detail::network<Seal> {
        network_of_host(basic_asio_host& h, detail::strand on, asio_host_options options, Seal seal)
            : detail::network<Seal>(std::move(on), std::move(options), std::move(seal), h.boot(),
                                    h.random()),
              self(h) {}
        bool deliver(peer_type& from, channel via, std::span<const std::byte> message) override {
            return self.is_closed_ || self.addresses_.receive(from, message) ||
                   self.receive(from.name, via, message, self.traits().limits);
        }
        void meet(peer_type& who, std::uint64_t boot) override {
            if (std::exchange(who.boot, boot) == boot) return;
            self.has_met_peer_ = true;
            self.addresses_.meet(who);
            self.host::meet(std::string(who.name));
        }
        void miss(const peer_type& who) override { self.addresses_.miss(who); }
        void change_stream(peer_type& of, stream_state state) override {
            self.host::change_stream(std::string(of.name), state);
        }
        void log_bad_packet(const detail::udp::endpoint& from, session_errc why,
                            bool is_foreign) override {
            if (!self.has_log()) return;
            self.log_drop(nullptr, is_foreign ? drop::foreign_handshake : drop::bad_packet,
                          detail::endpoint_text(from), is_foreign ? nullptr : describe(why));
        }
        void log_unreachable(const std::string& who, const char* why) override {
            self.log_drop(nullptr, drop::unreachable, who, why);
        }
        void log_tls_failure(const detail::udp::endpoint& with, const char* why) override {
            self.log_drop(nullptr, drop::foreign_handshake, detail::endpoint_text(with), why);
        }
        void wake_by(steady_time when) override { self.wake_by(when); }

        basic_asio_host& self;
    };
    /// Says to handlers that run later whether the host is still there.
    struct life {
        basic_asio_host* self;
    };

    basic_asio_host(detail::strand on, asio_host_options options, Seal seal, std::uint64_t boot,
                    std::uint64_t seed);

    void transmit(const std::string& to, channel via, std::span<const std::byte> packet,
                  std::string_view label) override;
    void set_alarm(std::optional<steady_time> when) override;
    expected<any_record_log*, host_error> open_log(const std::string& protocol_name) override;
    void write_group(group_commit& group,
                     callback<void(const expected<void, record_log_error>&)> done) override;
    void on_storage_failure(const record_log_error& /*error*/) override { close_transport(); }
    void on_protocol_failure() override { close_transport(); }
    [[nodiscard]] std::string why_transport_not_ready() const override {
        if (has_met_peer_) return {};
        const std::vector<std::string> silent = nodes_at_seeds();
        return silent.empty() ? "" : "the seed " + silent.front() + " has not responded";
    }
    [[nodiscard]] bool is_transport_drained(steady_time since) const override {
        return addresses_.is_idle() && streams_.is_drained(since);
    }
    void close_transport() override {
        close();
        close_mailboxes(failure().empty() ? stopped_text : failure());
    }
    // An exception must not pass through the handlers of the sockets, which would then never read again.
    void rethrow_later(callback<void()> rethrow) override {
        asio::post(network_.on(), std::move(rethrow));
    }
    void assert_own_thread() const override {
        COTERIE_ASSERT(threads_.may_call(network_.on()) &&
                       "call the host on its strand; other threads need a handle");
    }
    [[nodiscard]] host_traits traits() const override {
        const std::size_t most = network_.options().max_message;
        return {.boot = boot(),
                .max_message = most,
                .limits = coterie::detail::limits_for_messages(most),
                .max_calls = network_.options().max_calls,
                .has_real_time = true,
                .cluster = network_.options().cluster};
    }
    void append_status(std::string& out) const override { network().append_to(out); }
    void take_members(const std::string& protocol_name, std::vector<std::string>&& names) override {
        addresses_.set_members(protocol_name, std::move(names));
    }
    void expect_address_gossip() override { addresses_.leave_to_gossip(); }

    void start();
    void warn(const std::string& warning);
    void send_to_self(channel via, std::span<const std::byte> packet);
    void receive_from_self();
    void wake_by(steady_time when);
    void upkeep();
    void close_mailboxes(const std::string& reason);
    void close();

    network_of_host network_;
    detail::datagram_links<Seal> datagrams_;
    detail::stream_links<Seal> streams_;
    detail::seed_search<Seal> seeds_{network_, datagrams_};
    detail::address_lookup<Seal> addresses_{network_, datagrams_, streams_};
    detail::certificate_watch certificates_;
    std::shared_ptr<detail::boottime_alarm> alarm_;
    std::shared_ptr<life> life_ = std::make_shared<life>(this);
    host_timer upkeep_{.when = steady_time::max()};

    message_queue to_self_;
    message_queue from_self_;  // being delivered
    bool is_full_ = false;

    detail::log_directory directory_;
    std::optional<asio::thread_pool> disk_;
    std::optional<asio::executor_work_guard<detail::strand>> writing_;  // keeps `run` waiting
    unsigned writes_ = 0;                                               // under way

    bool has_met_peer_ = false;
    bool is_closed_ = false;

    std::map<std::string, std::shared_ptr<detail::call_mailbox>> mailboxes_;  // by protocol
    mutable detail::thread_check threads_;
};

/// A node on real sockets without a key, for loopback.
using asio_host = basic_asio_host<unsealed>;

// --- details ---------------------------------------------------------------------------------------

template <packet_seal Seal>
auto basic_asio_host<Seal>::open(asio::io_context& io, asio_host_options options, Seal seal)
    -> expected<std::unique_ptr<basic_asio_host>, asio_host_error> {
    const auto fail = [](asio_host_errc code, std::string detail) {
        return unexpected(asio_host_error{code, std::move(detail)});
    };
    if (const auto bad = detail::find_bad_option(options); bad.text != nullptr)
        return fail(asio_host_errc::bad_option, std::string(bad.within) + bad.text + bad.value);
    const detail::udp::endpoint at = *detail::parse_endpoint(options.listen);
    if (options.tls != nullptr) {
        const auto fits = detail::tls_provider::of(*options.tls).use_for_node(options.name);
        if (!fits.has_value())
            return fail(asio_host_errc::bad_option, "tls: " + fits.error().detail);
        options.tcp_only = true;
    }
    const bool is_protected = !std::same_as<Seal, unsealed> || options.tls != nullptr;
    if (!is_protected && !at.address().is_loopback() && !options.allow_open_network)
        return fail(asio_host_errc::open_network, "listen is " + options.listen);
    std::array<std::uint64_t, 2> random{};
    if (!system_entropy::fill(std::as_writable_bytes(std::span(random))).has_value())
        return fail(asio_host_errc::no_entropy, "the system is not ready");

    const detail::strand on(io.get_executor());
    auto bound = detail::bind(on, at, options.tcp_only);
    if (!bound.has_value())
        return fail(asio_host_errc::cannot_bind, options.listen + ": " + bound.error().message());
    options.listen = detail::endpoint_text(bound->at);
    const bool has_free_port = at.port() == 0 && options.advertise.empty();
    if (options.advertise.empty()) options.advertise = options.listen;
    std::unique_ptr<basic_asio_host> opened(new basic_asio_host(
        on, std::move(options), std::move(seal), random[0] == 0 ? 1 : random[0], random[1]));
    if (!opened->alarm_->open())
        return fail(asio_host_errc::cannot_bind, "no descriptor is left for a timer");
    if (has_free_port) opened->addresses_.note_free_port();
    if (bound->datagrams.is_open()) opened->datagrams_.open(std::move(bound->datagrams), bound->at);
    opened->streams_.open(std::move(bound->acceptor));
    // The io_context may be running already.
    asio::post(on, [life = opened->life_] {
        if (life->self != nullptr) life->self->start();
    });
    return opened;
}

template <packet_seal Seal>
void basic_asio_host<Seal>::start() {
    if (is_closed_) return;
    assert_own_thread();  // From now on, the check knows that a thread has run the host.
    for (const auto& [peer_name, p] : network_.peers()) network_.resolver().prefetch(p.address(0));
    alarm_->start();
    datagrams_.start();
    streams_.start();
    wake_by(steady_time::min());
}

// A host has no log by default, so the warning then goes to stderr.
template <packet_seal Seal>
void basic_asio_host<Seal>::warn(const std::string& warning) {
    if (has_log())
        coterie::detail::host_access::observer(*this)->warned(warning);
    else
        std::fprintf(stderr, "coterie: warning: %s\n", warning.c_str());
}

template <packet_seal Seal>
basic_asio_host<Seal>::basic_asio_host(detail::strand on, asio_host_options options, Seal seal,
                                       std::uint64_t boot, std::uint64_t seed)
    : host(options.name, boot, rng(seed)),
      network_(*this, on, std::move(options), std::move(seal)),
      datagrams_(network_),
      streams_(network_, datagrams_),
      alarm_(std::make_shared<detail::boottime_alarm>(on, [this] { on_alarm(); })) {}

template <packet_seal Seal>
basic_asio_host<Seal>::~basic_asio_host() {
    life_->self = nullptr;
    close();
    halt_in_destructor();
    close_mailboxes("the host was destroyed");
    for (const auto& [protocol_name, mailbox] : mailboxes_) mailbox->detach();
    if (disk_.has_value()) {
        disk_->stop();
        disk_->join();
    }
    end_protocols();
}

template <packet_seal Seal>
template <hostable_protocol P>
asio_handle<P> basic_asio_host<Seal>::handle(hosted<P>& target) {
    assert_own_thread();
    COTERIE_ASSERT(find<P>(target.name()) == &target);
    std::shared_ptr<detail::call_mailbox>& mailbox = mailboxes_[target.name()];
    if (mailbox == nullptr) {
        mailbox = std::make_shared<detail::call_mailbox>(network_.on(), target,
                                                         network_.options().max_calls);
        if (is_stopped()) mailbox->close(failure().empty() ? stopped_text : failure());
    }
    return asio_handle<P>(mailbox, target);
}

// Once it is closed, the alarm only serves calls that come too late.
template <packet_seal Seal>
void basic_asio_host<Seal>::set_alarm(std::optional<steady_time> when) {
    if (!is_closed_) return alarm_->set(when);
    if (!when.has_value()) return;
    asio::post(network_.on(), [life = life_] {
        if (life->self != nullptr) life->self->on_alarm();
    });
}

template <packet_seal Seal>
bool basic_asio_host<Seal>::learn(const std::string& peer, std::string_view address) {
    assert_own_thread();
    if (!detail::split_address(address).has_value()) return false;
    if (peer == name()) return true;
    peer_type* const known = network_.find_or_add(peer);
    if (known == nullptr) return false;
    known->learned = address;
    network_.resolver().prefetch(known->address(0));
    addresses_.learn(*known);
    return true;
}

// --- details: messages -----------------------------------------------------------------------------

template <packet_seal Seal>
void basic_asio_host<Seal>::transmit(const std::string& to, channel via,
                                     std::span<const std::byte> packet, std::string_view) {
    if (is_closed_) return;
    const bool is_own = to == name();
    peer_type* const peer = is_own ? nullptr : network_.find(to);
    if (peer == nullptr && !is_own) {
        ++network_.status().unknown_peer;
        addresses_.miss_unknown(to);
        return log_drop(nullptr, drop::unknown_peer, to);
    }
    if (packet.size() > network_.options().max_message) {
        ++network_.status().too_large;
        return change_stream(to, stream_state::too_large);
    }
    if (is_own) return send_to_self(via, packet);
    if (via == channel::datagram && packet.size() <= network_.options().max_datagram) {
        datagrams_.send(*peer, packet);
    } else {
        streams_.send(*peer, packet);
    }
}

template <packet_seal Seal>
void basic_asio_host<Seal>::send_to_self(channel via, std::span<const std::byte> packet) {
    const bool is_refused = is_full_ && via == channel::stream;
    if (is_refused || to_self_.bytes() + packet.size() > network_.options().max_queue) {
        ++network_.status().queue_full;
        if (via == channel::datagram) return;
        is_full_ = true;
        return change_stream(name(), stream_state::full);
    }
    if (to_self_.empty()) {
        asio::post(network_.on(), [life = life_] {
            if (life->self != nullptr) life->self->receive_from_self();
        });
    }
    to_self_.push(packet);
}

template <packet_seal Seal>
void basic_asio_host<Seal>::receive_from_self() {
    std::swap(to_self_, from_self_);
    while (!from_self_.empty()) {
        if (is_closed_ || receive(name(), channel::stream, from_self_.front(), traits().limits)) {
            from_self_.pop();
            continue;
        }
        // What comes after a gap is no stream.
        from_self_.clear();
        to_self_.clear();
        is_full_ = false;
        change_stream(name(), stream_state::broken);
    }
    if (std::exchange(is_full_, false)) change_stream(name(), stream_state::ready);
}

template <packet_seal Seal>
void basic_asio_host<Seal>::wake_by(steady_time when) {
    if (when >= upkeep_.when || is_closed_) return;
    cancel_timer(upkeep_);
    upkeep_ = set_timer(when, [this] { upkeep(); });
}

template <packet_seal Seal>
void basic_asio_host<Seal>::upkeep() {
    if (is_closed_) return;
    upkeep_ = {.when = steady_time::max()};
    const steady_time time = now();
    datagrams_.upkeep(time);
    seeds_.upkeep(time);
    streams_.upkeep(time);
    addresses_.upkeep(time);
    if (tls_context* const tls = network_.options().tls.get()) {
        const std::string warning = certificates_.look(*tls, time);
        wake_by(certificates_.next_look());
        if (!warning.empty()) warn(warning);
    }
}

template <packet_seal Seal>
network_status basic_asio_host<Seal>::network() const {
    network_status s = network_.status();
    s.peers = network_.count_peers();
    s.sessions = datagrams_.size();
    s.connections = streams_.size() + datagrams_.count_tunnels();
    s.peers_without_udp = network_.count_peers_without_udp();
    if (const auto& tls = network_.options().tls) s.certificate_time_left = tls->time_left();
    return s;
}

// --- details: records ------------------------------------------------------------------------------

template <packet_seal Seal>
expected<any_record_log*, host_error> basic_asio_host<Seal>::open_log(
    const std::string& protocol_name) {
    asio_host_options& options = network_.options();
    if (!disk_.has_value()) disk_.emplace(options.disk_threads);
    if (options.open_log) return options.open_log(protocol_name);
    auto ready = directory_.lock_for(options, protocol_name);
    if (ready.has_value()) ready = addresses_.use_directory(*disk_);
    if (!ready.has_value()) return unexpected(ready.error());
    return detail::log_directory::open_log(options, protocol_name);
}

template <packet_seal Seal>
void basic_asio_host<Seal>::write_group(
    group_commit& group, callback<void(const expected<void, record_log_error>&)> done) {
    if (is_closed_) return;
    if (writes_++ == 0) writing_.emplace(network_.on());
    asio::post(*disk_,
               [&group, life = life_, on = network_.on(), done = std::move(done)]() mutable {
                   expected<void, record_log_error> result = detail::write_and_sync(group);
                   asio::post(on, [life = std::move(life), done = std::move(done),
                                   result = std::move(result)]() mutable {
                       basic_asio_host* const self = life->self;
                       if (self == nullptr || self->is_closed_) return;
                       if (--self->writes_ == 0) self->writing_.reset();
                       done(result);
                   });
               });
}

// --- details: the end ------------------------------------------------------------------------------

template <packet_seal Seal>
void basic_asio_host<Seal>::close_mailboxes(const std::string& reason) {
    for (const auto& [protocol_name, mailbox] : mailboxes_) mailbox->close(reason);
}

template <packet_seal Seal>
void basic_asio_host<Seal>::close() {
    if (std::exchange(is_closed_, true)) return;
    network_.resolver().close();
    datagrams_.close();
    streams_.close();
    addresses_.close();
    alarm_->close();
    writing_.reset();
    // The alarm may have been set for a callback that is due.
    if (life_->self != nullptr) set_alarm(now());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
