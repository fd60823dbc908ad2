// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events that every member has seen. Such an event is *stable*: no member will act again without knowing of it. So
// you may drop what you kept for members that did not know of it, such as remembered removes.
//
//   causality::stability_frontier<> frontier({a, b, c});
//   frontier.observe(b, theirs.context());      // each time a state of b's has been merged here
//   permissions.forget_removes(frontier.stable());
//
// The frontier stands still while a member is silent. A time-out cannot tell whether a member is gone for good: agree
// on it, then call remove_member.
//
// Source: Wuu and Bernstein, "Efficient Solutions to the Replicated Log and Dictionary Problems", PODC 1984; Baquero,
// Almeida and Shoker, "Making Operation-Based CRDTs Operation-Based", DAIS 2014, for the name.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// The events that each member has seen, and so those that all have seen.
///
/// A regular type. A member is named by its replica. If it writes under several names, give it a type of its own.
/// Complexity: linear in members times replicas; of observe, linear in replicas. Thread safety: only concurrent reads are safe.
template <replica_name Replica = replica_id, std::equality_comparable Member = Replica>
class stability_frontier {
public:
    stability_frontier() = default;
    /// Starts with members that have seen nothing yet. A member that is named twice counts once.
    explicit stability_frontier(const std::vector<Member>& members) {
        for (const Member& m : members) add_member(m);
    }

    /// Notes the events that a member has seen without a gap. Call it for this member too. Older news changes nothing.
    /// Requires: the state with this context has been merged here.
    /// Errors: unknown_member.
    [[nodiscard]] expected<void, causality_errc> observe(const Member& m,
                                                         const version_vector<Replica>& seen) {
        for (auto& [member, known] : members_) {
            if (!(member == m)) continue;
            known.merge(seen);
            return {};
        }
        return unexpected(causality_errc::unknown_member);
    }
    /// \copydoc observe
    [[nodiscard]] expected<void, causality_errc> observe(const Member& m,
                                                         const causal_context<Replica>& seen) {
        return observe(m, detail::context_access::read(seen).seen);
    }

    /// Adds a member. From now on an event is stable only if this member has seen it too. It must start with the
    /// present state of another member, not with an older one. Does nothing if the member is there.
    void add_member(const Member& m) {
        for (const auto& [member, known] : members_) {
            if (member == m) return;
        }
        members_.emplace_back(m, version_vector<Replica>());
    }

    /// Removes a member. From now on nobody waits for it. It must never come back with its old state.
    void remove_member(const Member& m) {
        std::erase_if(members_, [&m](const auto& x) { return x.first == m; });
    }

    /// Returns the number of members.
    [[nodiscard]] std::size_t members() const noexcept { return members_.size(); }

    /// Returns the events that all members have seen. Without members it returns none.
    [[nodiscard]] version_vector<Replica> stable() const {
        version_vector<Replica> all;
        if (members_.empty()) return all;
        const auto& first = members_.front().second;
        for (std::size_t i = 0; i < first.size(); ++i) {
            all.raise(first.replicas()[i], stable_of(first.replicas()[i]));
        }
        return all;
    }

    /// Returns true if all members have seen an event.
    [[nodiscard]] bool is_stable(const dot<Replica>& d) const {
        return d.counter != 0 && d.counter <= stable_of(d.replica);
    }

    friend bool operator==(const stability_frontier&, const stability_frontier&) = default;

private:
    [[nodiscard]] std::uint64_t stable_of(const Replica& r) const {
        std::uint64_t least = members_.empty() ? 0 : max_counter;
        for (const auto& [member, known] : members_) {
            const std::uint64_t count = known.at(r);
            if (count < least) least = count;
        }
        return least;
    }

    std::vector<std::pair<Member, version_vector<Replica>>> members_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality
