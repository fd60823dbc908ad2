// SPDX-License-Identifier: BSL-1.0
#pragma once

// The hooks through which a host reports what it does. All formatting is in adapt/host_log.hpp, so a program without a
// log compiles none of it.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

#include <coterie/core/detail/type_tag.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/record_log_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

class any_hosted;
struct host_access;

/// Why a host has dropped a message or a packet.
enum class host_drop : std::uint8_t {
    undecodable,
    other_version,
    unknown_protocol,
    overloaded,
    refused,
    bad_packet,
    foreign_handshake,
    unknown_peer,
    unreachable,
};

class host_observer {
public:
    host_observer() = default;
    host_observer(const host_observer&) = delete;
    host_observer& operator=(const host_observer&) = delete;
    virtual ~host_observer() = default;

    /// `p` is null if no protocol is concerned. `reason` describes an error code, or is null.
    virtual void dropped(const any_hosted* p, host_drop why, const std::string& peer,
                         const char* reason) = 0;
    /// `kind` is a value of the enum that `type` names.
    virtual void emitted(const any_hosted& p, const type_tag& type, int kind,
                         std::string_view node) = 0;
    virtual void took_snapshot(const any_hosted& p, std::size_t bytes) = 0;
    /// `error` is null for a write that has succeeded after a failure.
    virtual void wrote(const any_hosted& p, const record_log_error* error) = 0;
    /// `stopped` is the protocol whose state the exception has left unknown, or null if the node goes on.
    virtual void threw(const any_hosted* stopped, const std::string& what) = 0;
    virtual void left_behind(const std::string& what) = 0;
    /// An option or a certificate of the host needs an operator.
    virtual void warned(const std::string& what) = 0;
    virtual void met(const std::string& peer) = 0;
    virtual void stream_changed(const std::string& peer, stream_state state) = 0;
    /// The timers of the protocols have run, or a protocol has received a message.
    virtual void woke() = 0;
};

/// Reports an event that has a kind and names a node, as those of Raft and SWIM do.
template <class Event>
void observe(host_observer& observer, const any_hosted& p, const Event& e) {
    if constexpr (requires { requires std::is_enum_v<decltype(e.what)>; }) {
        [[maybe_unused]] const type_tag& type = tag_of<decltype(e.what)>;
        if constexpr (requires { requires std::is_same_v<decltype(e.node), std::string>; })
            observer.emitted(p, type, static_cast<int>(e.what), e.node);
        else if constexpr (requires { requires std::is_same_v<decltype(e.member), std::string>; })
            observer.emitted(p, type, static_cast<int>(e.what), e.member);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
