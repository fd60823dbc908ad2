// SPDX-License-Identifier: BSL-1.0
#pragma once

// Any CRDT as a value of a replicated store, with the updates that clients may ask for.
//
//   struct add {                                                        // and a codec
//       std::string what;
//       auto operator()(crdt::or_set<std::string>& s, const causality::replica_id& me) const { return s.add(me, what); }
//   };
//   using cart = replication::lattice_value<crdt::or_set<std::string>, add>;

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// An update of a CRDT, which a replica applies. It returns the delta, or a expected of the delta.
template <class U, class State>
concept lattice_update = std::regular<U> && requires(const U& u, State& s,
                                                     const causality::replica_id& me) { u(s, me); };

/// A value of a key that is any CRDT. It satisfies `replicated_value`.
///
/// It is never taken for deleted, because an empty set still knows what was removed.
template <crdt::lattice State, lattice_update<State> Update>
class lattice_value {
public:
    using update = Update;
    static constexpr bool needs_state = true;
    /// Whether an update may be applied twice, as its own member of this name says. Adding to a set may, counting may
    /// not.
    static constexpr bool is_repeatable = [] {
        if constexpr (requires { Update::is_repeatable; }) return Update::is_repeatable;
        return false;
    }();

    /// Whether an update must see all acknowledged updates, as its own constant or member function of this name says.
    /// Removing from a set must, counting need not. The default is true, which costs a read before the update.
    /// A sloppy update reads `pw` replicas. An applying replica that is behind costs one more round trip and sync.
    [[nodiscard]] static constexpr bool needs_quorum([[maybe_unused]] const update& u) {
        if constexpr (requires { u.needs_quorum(); })
            return u.needs_quorum();
        else if constexpr (requires { u.needs_quorum; })
            return u.needs_quorum;
        else
            return true;
    }

    /// Returns the CRDT with all updates.
    [[nodiscard]] const State& state() const noexcept { return state_; }

    /// As `replicated_value` asks.
    std::optional<lattice_value> apply(const update& u, const write_stamp& s) {
        lattice_value delta;
        auto made = u(state_, s.writer);
        if constexpr (requires { made.has_value(), *made; }) {
            if (!made.has_value()) return std::nullopt;
            delta.state_ = *std::move(made);
        } else {
            delta.state_ = std::move(made);
        }
        delta.changed_ = changed_ = std::max(changed_, s.time);
        return delta;
    }
    void merge(const lattice_value& other) {
        state_.merge(other.state_);
        changed_ = std::max(changed_, other.changed_);
    }
    [[nodiscard]] static bool is_deleted() noexcept { return false; }
    [[nodiscard]] causality::hybrid_timestamp changed() const noexcept { return changed_; }
    [[nodiscard]] std::uint64_t fingerprint(const hash_key& key) const {
        if (changed_ == causality::hybrid_timestamp()) return 0;
        return hash_of(key, coterie::detail::encoding<lattice_value>::for_digest(*this));
    }

    friend bool operator<=(const lattice_value& a, const lattice_value& b) {
        return a.changed_ <= b.changed_ && a.state_ <= b.state_;
    }
    friend bool operator==(const lattice_value&, const lattice_value&) = default;

private:
    friend struct codec<lattice_value>;

    State state_;
    causality::hybrid_timestamp changed_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

/// The time of the latest change, and the state.
template <coterie::encodable_with_default State, class Update>
struct coterie::codec<coterie::replication::lattice_value<State, Update>> {
    using value_type = replication::lattice_value<State, Update>;

    static void encode(writer& w, const value_type& x) {
        encode_to(w, x.changed_);
        encode_to(w, x.state_);
    }
    [[nodiscard]] static expected<value_type, decode_error> decode(reader& r) {
        value_type x;
        x.changed_ = r.value<causality::hybrid_timestamp>();
        x.state_ = r.value<State>();
        return r.result(std::move(x));
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class State, class Update>
struct coterie::detail::printer<coterie::replication::lattice_value<State, Update>> {
    static void write(can_print<State> auto& out,
                      const replication::lattice_value<State, Update>& x) {
        out(x.state());
    }
};
