// SPDX-License-Identifier: BSL-1.0
#pragma once

// A protocol on a host, as the program of a node uses it. Programs include core/host.hpp.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/call_error.hpp>  // IWYU pragma: export
#include <coterie/core/callback.hpp>
#include <coterie/core/callback_slot.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/call_table.hpp>
#include <coterie/core/detail/host_observer.hpp>
#include <coterie/core/detail/protocol_hooks.hpp>
#include <coterie/core/detail/type_tag.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

class host;

/// A protocol that a host can run. Its addresses are strings, and its messages and records have codecs.
template <class P>
concept hostable_protocol =
    monitored_protocol<P> && std::same_as<typename P::address, std::string> &&
    versioned<typename P::message> &&
    (!persistent_protocol<P> ||
     (recoverable_protocol<P> && versioned<typename P::record> && versioned<typename P::snapshot>));

namespace detail {

struct call_access;

/// What the readiness of a protocol says about the seeds of its host.
enum class seed_need : std::uint8_t {
    none,        // It has no data that a seed could add to.
    needs_seed,  // It may not know all nodes that have its data.
    has_quorum,  // It has heard all nodes that it needs.
};

/// A protocol on a host, whatever it is.
class any_hosted {
public:
    any_hosted(const any_hosted&) = delete;
    any_hosted& operator=(const any_hosted&) = delete;
    virtual ~any_hosted();

    [[nodiscard]] const std::string& name() const noexcept { return name_; }

protected:
    any_hosted(host& on, std::string name, const type_tag* type) noexcept;

    [[nodiscard]] steady_time now() const;
    bool cancel(call_id id);
    /// Stops the host, because the current exception has left the state of this protocol unknown.
    void tear();

    /// Returns the newest version that a peer reads. Who was not heard of is sent `oldest`.
    [[nodiscard]] std::uint8_t version_of_peer(const std::string& peer, std::uint8_t oldest) const;
    void set_version_of_peer(const std::string& peer, std::uint8_t version, std::uint8_t oldest);

    /// Passes stored bytes to the protocol. Returns: why they are refused, if they are.
    using loader = callback<std::optional<std::string>(persist_token, reader&)>;
    [[nodiscard]] std::optional<host_error> read_log(loader restore, loader replay);
    [[nodiscard]] std::optional<host_error> repair_log();

    host* host_;
    std::string name_;
    call_table calls_;
    std::unique_ptr<group_commit> log_;
    persist_token durable_ = 0;
    bool is_torn_ = false;

private:
    friend host;
    friend call_access;
    friend call_table;
    friend host_access;

    /// Runs `work`, which calls the protocol on behalf of the host, and carries out the output.
    virtual void step(callback<void()> work) = 0;
    /// Makes the protocol and its output ready for one more call.
    virtual void prepare_call() = 0;
    virtual void tear_unless_intact() = 0;
    virtual void carry_out() = 0;
    virtual void wake() = 0;
    virtual void receive(const std::string& from, channel via, reader& r) = 0;
    virtual void persisted(persist_token token) = 0;
    virtual void stream_changed(const std::string& peer, stream_state state) = 0;
    virtual void met(const std::string& peer) = 0;
    [[nodiscard]] virtual std::optional<steady_time> next_deadline() const = 0;
    virtual void append_status(std::string& out) const = 0;
    /// Messages and events that wait for records.
    [[nodiscard]] virtual std::size_t held() const noexcept = 0;
    [[nodiscard]] virtual bool is_flushed() const = 0;
    /// These two return what the protocol waits for, or an empty text. Requires: they are called within `step`.
    [[nodiscard]] virtual std::string continue_stop(const stop_progress& stop) = 0;
    [[nodiscard]] virtual std::string why_not_ready(steady_time since) = 0;
    [[nodiscard]] virtual std::vector<peer_wait> waits() const = 0;
    virtual void give_up_on(const std::string& peer) = 0;
    [[nodiscard]] virtual seed_need need_of_seeds() const = 0;
    [[nodiscard]] virtual bool is_still_member() const = 0;
    [[nodiscard]] virtual std::optional<replica_state_hash> hash_replica() = 0;
    [[nodiscard]] virtual std::string outdated_option() const = 0;

    /// The next deadline, and the place among the protocols of the host.
    using turn = std::pair<steady_time, std::size_t>;

    static constexpr std::size_t most_versions = 4096;  // nodes may come and go for years

    std::map<std::string, std::uint8_t, std::less<>> versions_;
    turn turn_;
    const type_tag* type_;
    std::optional<record_log_error> problem_;  // why the last write has failed
};

/// What this node wrote itself is not held to limits. 0.1.0 had no host, so an old layout is that of 0.1.1.
inline constexpr decode_limits own_limits = [] {
    decode_limits limits = stored_limits();
    limits.written_by = wire_release::commit_ec43dc4;
    return limits;
}();

/// The base class by which a protocol adds functions to `hosted`: its calls (detail/call_front.hpp), and perhaps more.
template <class P, class Hosted>
struct requests_of : calls_of<P, Hosted> {};
template <class P, class Hosted>
    requires requires { typename P::template hosted_requests<Hosted>; }
struct requests_of<P, Hosted> {
    using type = typename P::template hosted_requests<Hosted>;
};

template <class Hosted, class Call, class Done>
class typed_call;

}  // namespace detail

/// A protocol that runs on a host. The host owns it.
///
/// Protocols add calls that take a timeout and a callback, and return a `call_id`: see consensus::replicated_calls,
/// replication::map_calls, replication::leader_follower_calls and coordination::client_calls. The host calls the callback
/// exactly once, with a `call_result`, and never within the call.
/// Thread safety: none. All calls belong to the host's thread, or strand.
template <hostable_protocol P>
class hosted final : public detail::any_hosted, public detail::requests_of<P, hosted<P>>::type {
public:
    using message = typename P::message;
    using output = typename P::output;
    using event = std::remove_cvref_t<decltype(std::declval<output&>().events[0].event)>;

    /// Returns the protocol, to read its state.
    [[nodiscard]] const P& protocol() const noexcept { return protocol_; }

    /// Calls `f(protocol, now, out)` and does what the protocol asks for. Returns: the result of f.
    ///
    /// An exception of `f` passes to the caller. The node goes on, unless the protocol has a member `is_intact()` that
    /// returns false then.
    template <std::invocable<P&, steady_time, typename P::output&> F>
    [[nodiscard]] decltype(auto) call(F&& f);

    /// Sets the handler for events. Without a handler events are dropped.
    void on_event(callback<void(const event&)> handler) { handler_.set(std::move(handler)); }
    /// Adds a listener that sees each event before the handler and the calls do, for as long as the host lives. It is for
    /// code that joins protocols and must leave the handler to the program.
    void subscribe(callback<void(const event&)> listener) {
        listeners_.emplace(listeners_.size(), std::move(listener));
    }

    /// Ends a call with the error `cancelled`, soon after this function has returned. Returns: false if the call has its
    /// result already.
    bool cancel(call_id id) { return any_hosted::cancel(id); }

private:
    friend host;
    friend detail::call_front<hosted>;
    friend typename detail::requests_of<P, hosted>::type;
    template <class Hosted, class Call, class Done>
    friend class detail::typed_call;
    static constexpr bool is_persistent = persistent_protocol<P>;
    using codec_type = versioned_codec<message>;

    hosted(host& on, std::string name, P p)
        : any_hosted(on, std::move(name), &detail::tag_of<P>), protocol_(std::move(p)) {}

    std::optional<host_error> recover();
    void step(callback<void()> work) override;
    void wake() override;
    void receive(const std::string& from, channel via, reader& r) override;
    void persisted(persist_token token) override;
    void stream_changed(const std::string& peer, stream_state state) override;
    void met(const std::string& peer) override;
    [[nodiscard]] std::optional<steady_time> next_deadline() const override {
        return is_started_ ? protocol_.next_deadline() : steady_time::min();
    }
    void append_status(std::string& out) const override { protocol_.status().append_to(out); }
    [[nodiscard]] std::size_t held() const noexcept override {
        return held_messages_.size() + held_events_.size();
    }
    [[nodiscard]] bool is_flushed() const override {
        if constexpr (detail::hook::may_stop_host::is_in<P>) return protocol_.may_stop_host();
        return true;
    }
    [[nodiscard]] std::string continue_stop([[maybe_unused]] const stop_progress& stop) override {
        if constexpr (detail::hook::continue_stop::is_in<P>)
            return protocol_.continue_stop(stop, now(), out_);
        return is_flushed() || stop.stage == stop_stage::finishing ? "" : "may_stop_host is false";
    }
    [[nodiscard]] std::string why_not_ready([[maybe_unused]] steady_time since) override {
        if constexpr (detail::hook::why_not_ready::is_in<P>)
            return protocol_.why_not_ready(since, now(), out_);
        return {};
    }
    [[nodiscard]] std::vector<peer_wait> waits() const override {
        if constexpr (detail::hook::waits::is_in<P>) {
            if (is_started_) return protocol_.waits(now());
        }
        return {};
    }
    void give_up_on([[maybe_unused]] const std::string& peer) override {
        if constexpr (detail::hook::give_up_on::is_in<P>)
            guard([&] { protocol_.give_up_on(peer); });
    }
    [[nodiscard]] detail::seed_need need_of_seeds() const override {
        if constexpr (detail::hook::has_proved_quorum::is_in<P>) {
            if (protocol_.has_proved_quorum()) return detail::seed_need::has_quorum;
        }
        return detail::hook::holds_data<P> ? detail::seed_need::needs_seed
                                           : detail::seed_need::none;
    }
    [[nodiscard]] bool is_still_member() const override {
        if constexpr (detail::hook::is_still_member::is_in<P>) return protocol_.is_still_member();
        return false;
    }
    [[nodiscard]] std::optional<replica_state_hash> hash_replica() override {
        if constexpr (detail::hook::hash_replica::is_in<P>) return protocol_.hash_replica();
        return std::nullopt;
    }
    [[nodiscard]] std::string outdated_option() const override {
        if constexpr (detail::hook::outdated_option::is_in<P>) return protocol_.outdated_option();
        return {};
    }

    // The protocol is started by the first call of any kind, so that the node's program can set a handler before.
    void start();
    /// Runs the protocol's own code. If that throws, the host stops.
    template <class Work>
    void guard(Work&& work);
    void tear_unless_intact() override;
    void prepare_call() override;

    struct call_starter {
        const hosted& front;

        template <class Call>
        call_id start(Call what, saturated_nanoseconds timeout,
                      callback<void(typename Call::result)> done) const {
            // The functions of the calls are const for the sake of handles. No hosted object is.
            auto& self = const_cast<hosted&>(front);
            return self.call_once(std::move(what), saturating_add(self.now(), timeout),
                                  [done = std::move(done)](typename Call::result result) mutable {
                                      if (done) done(std::move(result));
                                  });
        }
    };

    /// Begins a call, and carries out the output.
    template <class Call, class Done>
    call_id call_once(Call what, std::optional<steady_time> deadline, Done done);

    void carry_out() override;
    void send_and_tell();
    void persist();
    void send(const outgoing<std::string, message>& m);
    writer begin_packet(std::uint8_t version);
    void tell(const event& e);
    void refuse_version(const std::string& from, channel via);
    [[nodiscard]] std::uint8_t version_for(const std::string& peer) const;
    void remember_version(const std::string& peer, std::uint8_t newest);

    P protocol_;
    output out_;
    output done_;  // being carried out
    std::vector<outgoing<std::string, message>> held_messages_;
    std::vector<outgoing_event<event>> held_events_;
    callback_slot<const event&> handler_;
    // They keep their place in a map, so one that is running may subscribe another.
    std::map<std::size_t, callback<void(const event&)>> listeners_;
    std::vector<std::byte> packet_;
    std::vector<std::byte> record_;
    // The version of a packet that only tells which ones a node speaks.
    static constexpr std::uint8_t no_message = 0;
    bool is_started_ = false;
    int carrying_out_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
