// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a host encodes and decodes the messages of its protocols, and agrees on their versions. core/host.hpp includes this
// header.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <coterie/core/basic_host.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/detail/host_observer.hpp>
#include <coterie/core/detail/protocol_hooks.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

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
    // A codec that throws has changed nothing, so its message only counts as undecodable.
    std::optional<expected<message, decode_error>> m;
    if (r.ok()) host_->run_guarded([&] { m.emplace(codec_type::decode(r, version)); });
    if (!m.has_value() || !m->has_value() || !r.finish()) {
        ++host_->status_.undecodable;
        return host_->log_drop(this, detail::host_drop::undecodable, from);
    }
    ++host_->status_.received;
    remember_version(from, newest);
    const message& decoded = **m;
    step([&] {
        if constexpr (detail::hook::note_sender_version::is_in<P>)
            protocol_.note_sender_version(newest);
        const auto taken = protocol_.receive(from, decoded, now(), out_);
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
        const detail::counted_scope carrying(carrying_out_);
        (void)begin_packet(no_message);
        host_->transmit(from, via, packet_, host_->wants_labels_ ? name_ + " versions" : "");
    }
    carry_out();
}

template <hostable_protocol P>
std::uint8_t hosted<P>::version_for(const std::string& peer) const {
    if constexpr (codec_type::oldest < codec_type::newest)
        return version_of_peer(peer, codec_type::oldest);
    return codec_type::oldest;
}

template <hostable_protocol P>
void hosted<P>::remember_version(const std::string& peer, std::uint8_t newest) {
    if constexpr (codec_type::oldest < codec_type::newest)
        set_version_of_peer(peer, std::min(newest, std::uint8_t{codec_type::newest}),
                            codec_type::oldest);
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
    if (!detail::hook::continue_stop::is_in<P> && m.via == channel::stream)
        host_->relies_on_streams_ = true;
    host_->transmit(m.to, m.via, packet_, label);
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL bool host::receive(const std::string& from, channel via,
                                       std::span<const std::byte> packet,
                                       const decode_limits& limits) {
    if (is_halted_ || stop_.is_closing) return true;
    decode_limits named = limits;
    named.written_by = wire_release::commit_ec43dc4;  // 0.1.0 had no host.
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
        // Messages can put off every timer of a healthy follower, so the log needs this occasion too.
        if (has_log()) observer_->woke();
    }
    return true;
}

COTERIE_DETAIL_DECL void host::meet(const std::string& peer) {
    if (is_halted_) return;
    if (has_log()) observer_->met(peer);
    for (std::size_t i = 0; i < protocols_.size(); ++i) protocols_[i]->met(peer);
    run_guarded([&] { peer_handler_(peer); });
}

COTERIE_DETAIL_DECL void host::change_stream(const std::string& peer, stream_state state) {
    if (has_log()) observer_->stream_changed(peer, state);
    for (std::size_t i = 0; i < protocols_.size(); ++i) protocols_[i]->stream_changed(peer, state);
}

COTERIE_DETAIL_DECL std::uint8_t detail::any_hosted::version_of_peer(const std::string& peer,
                                                                     std::uint8_t oldest) const {
    const auto known = versions_.find(peer);
    return known == versions_.end() ? oldest : known->second;
}

COTERIE_DETAIL_DECL void detail::any_hosted::set_version_of_peer(const std::string& peer,
                                                                 std::uint8_t version,
                                                                 std::uint8_t oldest) {
    if (version <= oldest) {
        versions_.erase(peer);
    } else {
        if (versions_.size() >= most_versions) versions_.clear();
        versions_[peer] = version;
    }
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI
