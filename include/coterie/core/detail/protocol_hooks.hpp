// SPDX-License-Identifier: BSL-1.0
#pragma once

// The optional members of a protocol, and how a host detects each one. docs/hosts.md says when the host calls them.
//
// A function with the right name and another signature is a near miss. The host cannot call it, so a protocol that says
// "not ready" would count as ready. So `host::add` refuses a near miss at compile time.

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail::hook {

template <class Address>
concept function_address = std::is_member_function_pointer_v<Address> ||
                           std::is_function_v<std::remove_pointer_t<Address>>;

/// A function with an `auto& out` has no address. A call with arguments of this type finds it.
struct any {
    template <class T>
    operator T() const;  // NOLINT(google-explicit-constructor)
};

// Defines the type `name`, whose `is_in<P>` tells whether the host's call compiles for the protocol P.
// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are a name and a requirement
#define COTERIE_DETAIL_HOOK(name, signature, ...)                                              \
    struct name {                                                                              \
        template <class P>                                                                     \
        static constexpr bool is_in =                                                          \
            requires(P& p, const P& const_p, typename P::output& out, const std::string& peer, \
                     steady_time now) { __VA_ARGS__; };                                        \
        template <class P, class... Leading>                                                   \
        static constexpr bool takes = requires(                                                \
            P& p, Leading... leading, typename P::output& out) { p.name(leading..., out); };   \
        template <class P>                                                                     \
        static constexpr bool is_near_miss = requires {                                        \
            requires !is_in<P>;                                                                \
            requires function_address<decltype(&P::name)> || takes<P> || takes<P, any> ||      \
                         takes<P, any, any> || takes<P, any, any, any>;                        \
        };                                                                                     \
                                                                                               \
        template <class P>                                                                     \
        static constexpr void refuse_near_miss() {                                             \
            static_assert(!is_near_miss<P>, "The host cannot call the protocol's " #name       \
                                            ". Rename it, or declare it as: " signature);      \
        }                                                                                      \
    }
// NOLINTEND(bugprone-macro-parentheses)

// clang-format off

// Recovery
COTERIE_DETAIL_HOOK(run_on, "void run_on(const host_traits& host)",
    p.run_on(host_traits()));
COTERIE_DETAIL_HOOK(try_restore, "expected<void, decode_error> try_restore(persist_token covers, const snapshot& saved)",
    requires requires(persist_token covers, const typename P::snapshot& saved) { p.try_restore(covers, saved); });
COTERIE_DETAIL_HOOK(explain_undecodable, "std::string explain_undecodable(reader& record)",
    requires requires(reader& record) { p.explain_undecodable(record); });
COTERIE_DETAIL_HOOK(storage_problem, "std::string storage_problem()",
    p.storage_problem());

// Peers
COTERIE_DETAIL_HOOK(met, "void met(const std::string& peer, steady_time now, output& out)",
    requires peer_protocol<P>);
COTERIE_DETAIL_HOOK(stream_changed, "void stream_changed(const std::string& peer, stream_state state, steady_time now, output& out)",
    requires stream_protocol<P>);
COTERIE_DETAIL_HOOK(note_sender_version, "void note_sender_version(std::uint8_t newest)",
    requires requires(const std::uint8_t newest) { p.note_sender_version(newest); });
COTERIE_DETAIL_HOOK(take_changed_members, "std::optional<std::vector<std::string>> take_changed_members()",
    requires member_protocol<P>);

// Readiness
COTERIE_DETAIL_HOOK(why_not_ready, "std::string why_not_ready(steady_time since, steady_time now, output& out)",
    p.why_not_ready(now, steady_time(), out));
COTERIE_DETAIL_HOOK(has_proved_quorum, "bool has_proved_quorum() const",
    const_p.has_proved_quorum());
COTERIE_DETAIL_HOOK(waits, "std::vector<peer_wait> waits(steady_time now) const",
    { const_p.waits(steady_time()) } -> std::same_as<std::vector<peer_wait>>);
COTERIE_DETAIL_HOOK(give_up_on, "void give_up_on(const std::string& peer)",
    p.give_up_on(peer));

// Stopping
COTERIE_DETAIL_HOOK(continue_stop, "std::string continue_stop(const stop_progress& stop, steady_time now, output& out)",
    requires requires(const stop_progress& stop) { p.continue_stop(stop, steady_time(), out); });
COTERIE_DETAIL_HOOK(may_stop_host, "bool may_stop_host() const",
    const_p.may_stop_host());
COTERIE_DETAIL_HOOK(is_still_member, "bool is_still_member() const",
    bool{const_p.is_still_member()});

// Checks
COTERIE_DETAIL_HOOK(is_intact, "bool is_intact() const",
    p.is_intact());
COTERIE_DETAIL_HOOK(hash_replica, "std::optional<replica_state_hash> hash_replica()",
    std::optional<replica_state_hash>(p.hash_replica()));
COTERIE_DETAIL_HOOK(outdated_option, "std::string outdated_option() const",
    { const_p.outdated_option() } -> std::convertible_to<std::string>);

// clang-format on
#undef COTERIE_DETAIL_HOOK

// A protocol sets these three by a `static constexpr bool`.
template <class P>
inline constexpr bool needs_storage = !requires { requires !P::needs_storage; };
template <class P>
inline constexpr bool holds_data =
    why_not_ready::is_in<P> && !requires { requires !P::holds_data; };
template <class P>
inline constexpr bool gossips_addresses = requires { requires P::gossips_addresses; };

template <class P, class... Hooks>
constexpr void refuse_near_misses_of() {
    (Hooks::template refuse_near_miss<P>(), ...);
}

/// Fails to compile if P has a hook with a wrong signature.
template <class P>
constexpr void refuse_near_misses() {
    refuse_near_misses_of<P, run_on, try_restore, explain_undecodable, storage_problem, met,
                          stream_changed, note_sender_version, take_changed_members, why_not_ready,
                          has_proved_quorum, waits, give_up_on, continue_stop, may_stop_host,
                          is_still_member, is_intact, hash_replica, outdated_option>();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail::hook
