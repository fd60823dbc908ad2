// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs protocols (core/protocol.hpp) on a node. You write the program of a node once, with this class. It runs on real
// sockets and disks in adapt/asio_host.hpp, and in the simulated world in sim/host.hpp.
//
//   void run_node(host& node) {
//       hosted<counter>& ours = *node.add("counter", counter()).value();
//       ours.on_event([](const counter::event& e) { std::printf("%d\n", e.count); });
//       ours.call([](counter& c, steady_time now, auto& out) { c.ask("b", now, out); });
//   }
//
// Nodes have names, and the addresses of a protocol are these names. A message is bytes: the name of its protocol, its
// version, and the encoding by `versioned_codec`. The host refuses and counts messages that it cannot decode.

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <iterator>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/callback_slot.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/failure_of.hpp>
#include <coterie/core/detail/host_observer.hpp>
#include <coterie/core/detail/type_tag.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host_status.hpp>  // IWYU pragma: export
#include <coterie/core/host_traits.hpp>  // IWYU pragma: export
#include <coterie/core/hosted.hpp>       // IWYU pragma: export
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline v0 {

/// Runs the protocols of one node.
///
/// The hosts for sockets and for the simulated world derive from it. To write a host for your own event loop, see its
/// private functions.
/// Thread safety: none; a derived host says to which thread its calls belong.
class host {
public:
    /// The largest number of characters in the name of a protocol.
    static constexpr std::size_t max_protocol_name = 64;
    /// If more bytes of records wait for the disk, their protocol gets no messages.
    static constexpr std::size_t max_waiting_records = std::size_t{64} << 20;
    /// If more messages and events wait for records, their protocol gets no messages.
    static constexpr std::size_t max_waiting_answers = std::size_t{1} << 18;

    host(const host&) = delete;
    host& operator=(const host&) = delete;
    virtual ~host() {
        end_protocols();
        delete observer_;
    }

    /// Returns the name that peers use for this node.
    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    /// Returns a number that no other start of this node has.
    [[nodiscard]] std::uint64_t boot() const noexcept { return boot_; }
    /// Returns the steady time. It also counts the time that the machine was suspended.
    [[nodiscard]] virtual steady_time now() const = 0;
    /// Returns the wall time of this machine.
    [[nodiscard]] virtual wall_time wall_now() const { return system_clock().now(); }
    /// Returns the wall time as a clock object, which refers to the host.
    [[nodiscard]] auto wall_clock() const noexcept {
        struct clock {
            const host* on;
            [[nodiscard]] wall_time now() const { return on->wall_now(); }
        };
        return clock{this};
    }
    /// Returns the random numbers for the program of the node.
    [[nodiscard]] rng& random() noexcept { return random_; }

    /// Returns the address where peers reach this node, as a text that you can pass on to them.
    [[nodiscard]] virtual std::string address() const = 0;
    /// Tells the host the address of a node. An address in the host's options wins over it.
    /// Returns: false if the text is no address.
    virtual bool learn(const std::string& peer, std::string_view address) = 0;
    /// Sets the handler for peers. `handler(name)` is called when a node answers for the first time, and when it has
    /// started again.
    void on_peer(callback<void(const std::string&)> handler) {
        peer_handler_.set(std::move(handler));
    }

    /// Adds a protocol, and restores it from its snapshot and records. Peers must use the same name for it. The host
    /// starts it at its first call, or soon after the program has returned. The pointer is valid as long as the host.
    /// Errors: host_errc.
    template <hostable_protocol P>
    std::expected<hosted<P>*, host_error> add(std::string_view protocol_name, P p);

    /// Returns the protocol with a name, or null. Requires: it is a P.
    template <hostable_protocol P>
    [[nodiscard]] hosted<P>* find(std::string_view protocol_name) const;

    /// Calls `f()` at a time, or soon after.
    void at(steady_time when, callback<void()> f);
    /// Calls `f()` after a duration.
    void after(std::chrono::nanoseconds d, callback<void()> f) {
        at(saturating_add(now(), d), std::move(f));
    }

    /// Returns the counters of the host.
    [[nodiscard]] host_status status() const noexcept;
    /// Returns why records are not written now, as "data/raft/segment.new: the disk is full". It is empty if they are.
    [[nodiscard]] std::string storage_problem() const;
    /// Returns the status of the host and of each protocol, one line for each.
    [[nodiscard]] std::string status_text() const;

protected:
    host(std::string name, std::uint64_t boot, rng random)
        : name_(std::move(name)), boot_(boot), random_(random) {}

    // What a derived host calls:

    /// Takes a message from the network. Errors are counted.
    /// Returns: false if too much waits for the disk. A stream must then break.
    bool receive(const std::string& from, channel via, std::span<const std::byte> packet,
                 const decode_limits& limits = {});
    /// Call it at the time that `set_alarm` named. Calling it earlier is allowed.
    void on_alarm();
    /// Reports a change of the stream to a peer.
    void change_stream(const std::string& peer, stream_state state);
    /// Reports that a node has answered for the first time since one of both was started.
    void meet(const std::string& peer);
    /// Returns true if all records of the protocols are durable.
    [[nodiscard]] bool is_durable() const noexcept;
    /// Destroys the protocols. A derived host calls it before it is destroyed itself. Requires: no write is under way.
    void end_protocols() noexcept;

    /// Tells the log, if there is one, that something from or for a peer was dropped.
    void log_drop(const detail::any_hosted* p, detail::host_drop why, const std::string& peer,
                  const char* reason = nullptr) {
        if (observer_ != nullptr) observer_->dropped(p, why, peer, reason);
    }
    /// Returns true if the host has a log.
    [[nodiscard]] bool has_log() const noexcept { return observer_ != nullptr; }

    /// True if `transmit` gets a description of each message.
    bool wants_labels_ = false;

private:
    template <hostable_protocol P>
    friend class hosted;
    friend detail::host_access;

    // What a derived host does:

    /// Sends bytes to a node, which may be this one. It may call `change_stream`, but not `receive`.
    virtual void transmit(const std::string& to, channel via, std::span<const std::byte> packet,
                          std::string_view label) = 0;
    /// Sets the only time at which `on_alarm` is called next, or none.
    virtual void set_alarm(std::optional<steady_time> when) = 0;
    /// Opens the log of a protocol, made by `new`.
    virtual std::expected<any_record_log*, host_error> open_log(
        const std::string& protocol_name) = 0;
    /// Calls `group.write()`, and then `group.sync()` if that succeeds, in another thread. Then it calls `done` on the
    /// host's thread with the first error or none. It never calls `done` before it returns.
    virtual void write_group(group_commit& group,
                             callback<void(const std::expected<void, record_log_error>&)> done) = 0;
    /// Reports that the disk has failed. Records that are not durable yet may be lost: the process must end.
    virtual void on_storage_failure(const record_log_error& error) = 0;
    /// Returns the boot number and the limits of this host. Its `max_message` counts a whole packet. `add` subtracts the
    /// packet's header, and takes `max_record` from the log.
    [[nodiscard]] virtual host_traits traits() const { return {.boot = boot_}; }
    /// Appends name=value for each counter of the derived host.
    virtual void append_status(std::string& /*out*/) const {}

    struct timer {
        steady_time when;
        callback<void()> f;
    };

    [[nodiscard]] host_traits traits_for(std::string_view protocol_name, group_commit* log) const;
    void store(detail::any_hosted& p);
    void finish_store(detail::any_hosted& p, const std::expected<void, record_log_error>& result);
    void schedule(detail::any_hosted& p);
    void arm();
    [[nodiscard]] detail::any_hosted* find_any(std::string_view protocol_name) const noexcept;

    static constexpr std::chrono::milliseconds disk_full_retry{100};

    std::string name_;
    std::uint64_t boot_;
    rng random_;
    host_status status_;
    std::vector<detail::any_hosted*> protocols_;
    // With these two, a message or an alarm costs nearly the same however many protocols there are.
    std::map<std::string_view, detail::any_hosted*> names_;
    std::map<detail::any_hosted::turn, detail::any_hosted*> deadlines_;
    std::vector<detail::any_hosted*> due_;
    std::vector<timer> timers_;  // the next one last
    callback_slot<const std::string&> peer_handler_;
    std::optional<steady_time> alarm_;
    detail::host_observer* observer_ = nullptr;  // set by adapt::on_log
};

// --- details: hosted -------------------------------------------------------------------------------

namespace detail {

/// A flag that is set for the time of a scope, also where an exception ends that.
class flag_scope {
public:
    explicit flag_scope(bool& flag) noexcept : flag_(&flag) { flag = true; }
    flag_scope(const flag_scope&) = delete;
    flag_scope& operator=(const flag_scope&) = delete;
    ~flag_scope() { *flag_ = false; }

private:
    bool* flag_;
};

/// Calls `use` for all that waits for no more than `durable`, and moves the rest to `held`.
template <class List, class T, class Use>
void pass_or_hold(List& all, persist_token durable, std::vector<T>& held, Use use) {
    for (T& x : all) {
        if (x.after <= durable) {
            use(x);
        } else {
            held.push_back(std::move(x));
        }
    }
}

/// Calls `use` for all that waits for no more than `durable`, in order, and keeps the rest.
template <class T, class Use>
void release(std::vector<T>& held, persist_token durable, Use use) {
    std::size_t kept = 0;
    for (std::size_t i = 0; i < held.size(); ++i) {
        if (held[i].after <= durable) {
            use(held[i]);
        } else if (kept++ != i) {
            held[kept - 1] = std::move(held[i]);
        }
    }
    held.resize(kept);
}

}  // namespace detail

template <hostable_protocol P>
template <std::invocable<P&, steady_time, typename hosted<P>::output&> F>
decltype(auto) hosted<P>::call(F&& f) {
    start();
    const steady_time now = host_->now();
    if constexpr (std::is_void_v<std::invoke_result_t<F, P&, steady_time, output&>>) {
        std::forward<F>(f)(protocol_, now, out_);
        carry_out();
    } else {
        auto result = std::forward<F>(f)(protocol_, now, out_);
        carry_out();
        return result;
    }
}

template <hostable_protocol P>
void hosted<P>::start() {
    if (is_started_) return;
    is_started_ = true;
    protocol_.start(host_->now(), out_);
    persist();
}

template <hostable_protocol P>
void hosted<P>::wake() {
    const steady_time now = host_->now();
    const std::optional<steady_time> due = next_deadline();
    if (!due.has_value() || *due > now) return host_->schedule(*this);
    if (is_started_)
        protocol_.tick(now, out_);
    else
        start();
    carry_out();
}

template <hostable_protocol P>
std::expected<void, host_error> hosted<P>::recover(any_record_log& log) {
    const auto refuse = [](std::string what, const auto& error) {
        error.append_to(what += ": ");
        return std::unexpected(host_error{host_errc::bad_record, std::move(what)});
    };
    if (log.covered() > 0) {
        const auto bytes = log.read_snapshot();
        if (!bytes.has_value()) return std::unexpected(storage_error(bytes.error()));
        reader r(*bytes, detail::own_limits);
        const auto found = decode_version<typename P::snapshot>(r);
        if (!found.has_value()) return refuse("snapshot", found.error());
        if (!r.finish()) return refuse("snapshot", r.error());
        if constexpr (requires { protocol_.try_restore(log.covered(), *found); }) {
            const auto restored = protocol_.try_restore(log.covered(), *found);
            if (!restored.has_value()) return refuse("state in the snapshot", restored.error());
        } else {
            auto why = detail::failure_of("restore", [&]() -> decltype(auto) {
                return protocol_.restore(log.covered(), *found);
            });
            if (why) return std::unexpected(host_error{host_errc::bad_record, *std::move(why)});
        }
    }
    std::optional<host_error> bad;
    const auto read = log.replay([&](std::uint64_t number, std::span<const std::byte> record) {
        reader r(record, detail::own_limits);
        const auto found = decode_version<typename P::record>(r);
        if (!found.has_value() || !r.finish()) {
            const decode_error why = found.has_value() ? r.error() : found.error();
            bad = refuse("record " + std::to_string(number), why).error();
            return false;
        }
        const auto why = detail::failure_of(
            "replay", [&]() -> decltype(auto) { return protocol_.replay(number, *found); });
        if (why) bad = {host_errc::bad_record, "record " + std::to_string(number) + ": " + *why};
        return !why;
    });
    if (bad.has_value()) return std::unexpected(*std::move(bad));
    if (!read.has_value()) return std::unexpected(storage_error(read.error()));
    if constexpr (requires { protocol_.storage_problem(); }) {
        if (std::string why = protocol_.storage_problem(); !why.empty())
            return std::unexpected(host_error{host_errc::storage, std::move(why)});
    }
    // The repair comes last, so that the files of a later program stay as they are.
    if (const auto repaired = log.repair(); !repaired.has_value())
        return std::unexpected(storage_error(repaired.error()));
    durable_ = log.next() - 1;
    return {};
}

template <hostable_protocol P>
void hosted<P>::receive(const std::string& from, channel via, reader& r) {
    const std::uint8_t newest = r.version(0xFF);
    const std::uint8_t version = r.version(0xFF);
    if (r.ok() && (version < codec_type::oldest || version > codec_type::newest)) {
        const std::uint8_t before = version_for(from);
        remember_version(from, newest);
        if (version != no_message) return refuse_version(from, via);
        // What was sent before was not understood.
        if (via == channel::stream && version_for(from) != before)
            stream_changed(from, stream_state::broken);
        return;
    }
    std::expected<message, decode_error> m =
        r.ok() ? codec_type::decode(r, version) : std::unexpected(r.error());
    if (!m.has_value() || !r.finish()) {
        ++host_->status_.undecodable;
        return host_->log_drop(this, detail::host_drop::undecodable, from);
    }
    ++host_->status_.received;
    remember_version(from, newest);
    call([&](P& p, steady_time now, output& out) {
        const auto taken = p.receive(from, *m, now, out);
        if (taken.has_value()) return;
        ++host_->status_.refused;
        const char* reason = nullptr;
        if constexpr (described_enum<typename P::error>) reason = describe(taken.error());
        host_->log_drop(this, detail::host_drop::refused, from, reason);
    });
}

// A node that was not heard of is sent the oldest version, which it may not speak any more; or one that went back to an older
// program is sent one that is too new. The answer says which ones it speaks.
template <hostable_protocol P>
void hosted<P>::refuse_version(const std::string& from, channel via) {
    ++host_->status_.undecodable;
    host_->log_drop(this, detail::host_drop::other_version, from);
    {
        const detail::flag_scope carrying(is_carrying_out_);
        (void)begin_packet(no_message);
        host_->transmit(from, via, packet_, host_->wants_labels_ ? name_ + " versions" : "");
    }
    carry_out();
}

template <hostable_protocol P>
std::uint8_t hosted<P>::version_for(const std::string& peer) const {
    if constexpr (codec_type::oldest < codec_type::newest) {
        if (const auto known = versions_.find(peer); known != versions_.end()) return known->second;
    }
    return codec_type::oldest;
}

template <hostable_protocol P>
void hosted<P>::remember_version(const std::string& peer, std::uint8_t newest) {
    if constexpr (codec_type::oldest < codec_type::newest) {
        if (newest <= codec_type::oldest) {
            versions_.erase(peer);
        } else {
            if (versions_.size() >= most_versions) versions_.clear();
            versions_[peer] = newest < codec_type::newest ? newest : codec_type::newest;
        }
    }
}

template <hostable_protocol P>
void hosted<P>::persisted(persist_token token) {
    durable_ = token;
    {
        const detail::flag_scope carrying(is_carrying_out_);
        detail::release(held_messages_, token, [this](const auto& m) { send(m); });
        detail::release(held_events_, token, [this](const auto& e) { tell(e); });
    }
    if constexpr (is_persistent) {
        call([token](P& p, steady_time now, output& out) { p.persisted(token, now, out); });
    }
}

template <hostable_protocol P>
void hosted<P>::stream_changed(const std::string& peer, stream_state state) {
    if constexpr (stream_protocol<P>) {
        call([&](P& p, steady_time now, output& out) { p.stream_changed(peer, state, now, out); });
    }
}

template <hostable_protocol P>
void hosted<P>::met(const std::string& peer) {
    if constexpr (peer_protocol<P>) {
        call([&](P& p, steady_time now, output& out) { p.met(peer, now, out); });
    }
}

// What handlers and streams ask for meanwhile is carried out by the same loop, after what was asked before.
template <hostable_protocol P>
void hosted<P>::carry_out() {
    persist();
    host_->schedule(*this);
    if (is_carrying_out_) return;
    {
        const detail::flag_scope carrying(is_carrying_out_);
        while (!out_.messages.empty() || !out_.events.empty()) {
            done_.clear();
            std::swap(out_, done_);
            if constexpr (requires { done_.addresses; }) {
                for (const peer_address& a : done_.addresses) host_->learn(a.peer, a.address);
            }
            if (host_->has_log())
                for (const auto& e : done_.events)
                    detail::observe(*host_->observer_, *this, e.event);
            detail::pass_or_hold(done_.messages, durable_, held_messages_,
                                 [this](const auto& m) { send(m); });
            detail::pass_or_hold(done_.events, durable_, held_events_,
                                 [this](const auto& e) { tell(e); });
        }
    }
    host_->arm();
}

// After each call, since a snapshot comes after the records of its own call, and before those of the next one.
template <hostable_protocol P>
void hosted<P>::persist() {
    if constexpr (is_persistent) {
        if (out_.records.empty() && !out_.snapshot.has_value()) return;
        for (const auto& request : out_.records) {
            record_.clear();
            writer w(record_);
            encode_newest(w, request.record);
            log_->add(request.token, record_);
        }
        out_.records.clear();
        if (out_.snapshot.has_value()) {
            std::vector<std::byte> bytes;
            writer w(bytes);
            encode_newest(w, out_.snapshot->snapshot);
            if (host_->has_log()) host_->observer_->took_snapshot(*this, bytes.size());
            log_->add_snapshot(out_.snapshot->covers, std::move(bytes));
            out_.snapshot.reset();
        }
        host_->store(*this);
    }
}

template <hostable_protocol P>
writer hosted<P>::begin_packet(std::uint8_t version) {
    packet_.clear();
    writer w(packet_);
    w.string(name_);
    w.version(codec_type::newest);
    w.version(version);
    return w;
}

template <hostable_protocol P>
void hosted<P>::send(const outgoing<std::string, message>& m) {
    std::uint8_t version = version_for(m.to);
    if constexpr (requires { codec_type::version_of(m.message); })
        version = codec_type::version_of(m.message);
    writer w = begin_packet(version);
    codec_type::encode(w, m.message, version);
    std::string label;
    if (host_->wants_labels_) {
        label = name_;
        if constexpr (text_form<message>) (label += ' ') += to_string(m.message);
    }
    ++host_->status_.sent;
    host_->transmit(m.to, m.via, packet_, label);
}

// --- details: host ---------------------------------------------------------------------------------

inline host_status host::status() const noexcept {
    host_status all = status_;
    for (const detail::any_hosted* p : protocols_)
        if (const auto& why = p->problem_;
            why.has_value() && (detail::found_no_room(*why) || can_repeat(why->code)))
            all.is_disk_full = true;
    return all;
}

inline std::string host::storage_problem() const {
    for (const detail::any_hosted* p : protocols_)
        if (const auto& why = p->problem_; why.has_value()) return to_string(*why);
    return {};
}

inline std::string host::status_text() const {
    std::string text = "host ";
    status().append_to(text);
    append_status(text);
    for (const detail::any_hosted* p : protocols_) {
        ((text += '\n') += p->name_) += ' ';
        p->append_status(text);
    }
    return text;
}

inline host_traits host::traits_for(std::string_view protocol_name, group_commit* log) const {
    const auto less = [](std::size_t limit, std::size_t header) {
        return limit < header ? 0 : limit - header;
    };
    host_traits told = traits();
    told.limits.written_by = wire_release::commit_ec43dc4;  // `receive` decodes so.
    // A packet begins with the name, its length and two versions. A record begins with one version.
    told.max_message = less(told.max_message, protocol_name.size() + 3);
    if (log != nullptr) told.max_record = less(log->log().max_record_bytes(), 1);
    return told;
}

template <hostable_protocol P>
std::expected<hosted<P>*, host_error> host::add(std::string_view protocol_name, P p) {
    if (protocol_name.empty() || protocol_name.size() > max_protocol_name)
        return std::unexpected(host_error{host_errc::bad_name, std::string(protocol_name)});
    if (find_any(protocol_name) != nullptr)
        return std::unexpected(host_error{host_errc::name_taken, std::string(protocol_name)});
    group_commit* log = nullptr;
    if constexpr (persistent_protocol<P>) {
        const auto opened = open_log(std::string(protocol_name));
        if (!opened.has_value()) return std::unexpected(opened.error());
        log = new group_commit(*opened);
    }
    if constexpr (requires { p.run_on(host_traits()); }) {
        host_traits told = traits_for(protocol_name, log);
        for (const auto* other : protocols_) told.instance += detail::is_tag_of<P>(*other->type_);
        p.run_on(told);
    }
    auto* const added = new hosted<P>(*this, std::string(protocol_name), std::move(p));
    added->log_ = log;
    if constexpr (persistent_protocol<P>) {
        if (auto recovered = added->recover(log->log()); !recovered.has_value()) {
            delete added;
            return std::unexpected(std::move(recovered.error()));
        }
    }
    added->turn_ = {steady_time::min(), protocols_.size()};
    protocols_.push_back(added);
    names_.emplace(added->name_, added);
    deadlines_.emplace(added->turn_, added);
    arm();
    return added;
}

template <hostable_protocol P>
hosted<P>* host::find(std::string_view protocol_name) const {
    detail::any_hosted* const found = find_any(protocol_name);
    if (found == nullptr) return nullptr;
    COTERIE_ASSERT(detail::is_tag_of<P>(*found->type_));
    return static_cast<hosted<P>*>(found);
}

inline detail::any_hosted* host::find_any(std::string_view protocol_name) const noexcept {
    const auto found = names_.find(protocol_name);
    return found == names_.end() ? nullptr : found->second;
}

inline void host::end_protocols() noexcept {
    names_.clear();
    deadlines_.clear();
    for (detail::any_hosted* p : std::exchange(protocols_, {})) delete p;
    timers_.clear();
}

inline bool host::is_durable() const noexcept {
    for (const detail::any_hosted* p : protocols_)
        if (p->log_ != nullptr && !p->log_->is_idle()) return false;
    return true;
}

inline bool host::receive(const std::string& from, channel via, std::span<const std::byte> packet,
                          const decode_limits& limits) {
    decode_limits named = limits;
    named.written_by = wire_release::commit_ec43dc4;  // 6e15778 had no host.
    reader r(packet, named);
    const std::string_view protocol_name = r.string();
    detail::any_hosted* const p = r.ok() ? find_any(protocol_name) : nullptr;
    if (p == nullptr) {
        ++(r.ok() ? status_.unknown_protocol : status_.undecodable);
        log_drop(p, r.ok() ? detail::host_drop::unknown_protocol : detail::host_drop::undecodable,
                 from);
    } else if (p->log_ != nullptr && (p->log_->waiting_bytes() > max_waiting_records ||
                                      p->held() > max_waiting_answers)) {
        ++status_.overloaded;
        log_drop(p, detail::host_drop::overloaded, from);
        return false;
    } else {
        p->receive(from, via, r);
    }
    return true;
}

inline void host::meet(const std::string& peer) {
    if (has_log()) observer_->met(peer);
    for (std::size_t i = 0; i < protocols_.size(); ++i) protocols_[i]->met(peer);
    peer_handler_(peer);
}

inline void host::change_stream(const std::string& peer, stream_state state) {
    if (has_log()) observer_->stream_changed(peer, state);
    for (std::size_t i = 0; i < protocols_.size(); ++i) protocols_[i]->stream_changed(peer, state);
}

inline void host::at(steady_time when, callback<void()> f) {
    auto place = timers_.end();
    while (place != timers_.begin() && std::prev(place)->when <= when) --place;
    timers_.insert(place, {when, std::move(f)});
    arm();
}

// What these timers set for now comes with the next alarm, so that nothing else waits for ever.
inline void host::on_alarm() {
    const steady_time time = now();
    alarm_.reset();
    std::size_t due = 0;
    while (due < timers_.size() && timers_[timers_.size() - 1 - due].when <= time) ++due;
    for (; due > 0 && !timers_.empty(); --due) {
        callback<void()> f = std::move(timers_.back().f);
        timers_.pop_back();
        f();
    }
    due_.clear();
    for (auto at = deadlines_.begin(); at != deadlines_.end() && at->first.first <= time; ++at)
        due_.push_back(at->second);
    for (detail::any_hosted* p : due_) p->wake();
    if (has_log()) observer_->woke();
    arm();
}

inline void host::schedule(detail::any_hosted& p) {
    const steady_time due = p.next_deadline().value_or(steady_time::max());
    if (due == p.turn_.first || deadlines_.empty()) return;
    auto entry = deadlines_.extract(p.turn_);
    entry.key().first = p.turn_.first = due;
    deadlines_.insert(std::move(entry));
}

inline void host::arm() {
    std::optional<steady_time> next;
    if (!timers_.empty()) next = timers_.back().when;
    if (!deadlines_.empty() && deadlines_.begin()->first.first < next.value_or(steady_time::max()))
        next = deadlines_.begin()->first.first;
    if (next == alarm_) return;
    alarm_ = next;
    set_alarm(next);
}

inline void host::store(detail::any_hosted& p) {
    if (!p.log_->can_begin()) return;
    p.log_->begin();
    write_group(*p.log_, [this, &p](const auto& result) { finish_store(p, result); });
}

inline void host::finish_store(detail::any_hosted& p,
                               const std::expected<void, record_log_error>& result) {
    if (has_log() && (p.problem_.has_value() || !result.has_value()))
        observer_->wrote(p, result.has_value() ? nullptr : &result.error());
    p.problem_ = result.has_value() ? std::nullopt : std::optional(result.error());
    if (!result.has_value() && can_repeat(result.error().code)) {
        return after(disk_full_retry, [this, &p] {
            write_group(*p.log_, [this, &p](const auto& again) { finish_store(p, again); });
        });
    }
    if (!result.has_value()) return on_storage_failure(result.error());
    ++status_.groups;
    const persist_token durable = p.log_->finish();
    store(p);
    p.persisted(durable);
}

}  // namespace coterie::inline v0
