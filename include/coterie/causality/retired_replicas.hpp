// SPDX-License-Identifier: BSL-1.0
#pragma once

// Replicas that are gone for good, with the number of their last event. Contexts keep an entry for each replica that
// ever took part. These markers let them drop an entry safely. Without a marker an old state would bring removed
// elements back, or bring the entry back.
//
//   1. The replica has stopped, and all members have seen its last event (stability_frontier says so).
//   2. No element of it is left: is_done_with(r, last) is true for the state of each member.
//   3. All members agree on that, by consensus or by an operator. Then each member notes it:
//
//   retired.retire(r, last);                  // expected<void, causality_errc>
//   state.forget(retired);                    // r is gone from the context
//   state.merge(theirs, retired);             // and stays gone, even if `theirs` still has it
//
// A node needs one set of markers, not one for each value. Never retire a replica because of its age or because there
// are too many: removed elements would come back.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// The replicas that are gone for good, with their last events.
///
/// A regular type. Merging two gives their union.
/// Complexity: logarithmic; linear in the markers for functions that take contexts. Thread safety: only concurrent reads are safe.
template <replica_name Replica = replica_id>
class retired_replicas {
public:
    /// Notes that a replica is gone after `last` events. Requires: last > 0.
    /// Errors: retired_otherwise, if another number was noted; counter_exhausted, if `last` is above max_counter.
    [[nodiscard]] expected<void, causality_errc> retire(const Replica& r, std::uint64_t last) {
        if (last > max_counter) return unexpected(causality_errc::counter_exhausted);
        const auto noted = last_of(r);
        if (noted.has_value() && *noted != last) {
            return unexpected(causality_errc::retired_otherwise);
        }
        last_.raise(r, last);
        return {};
    }

    /// Returns the number of a retired replica's last event, or nothing if it has not retired.
    [[nodiscard]] std::optional<std::uint64_t> last_of(const Replica& r) const {
        const std::uint64_t last = last_.at(r);
        return last == 0 ? std::nullopt : std::optional(last);
    }

    /// Returns the number of retired replicas.
    [[nodiscard]] std::size_t size() const noexcept { return last_.size(); }
    [[nodiscard]] bool empty() const noexcept { return last_.empty(); }

    /// Adds the markers of `other`. If both have a marker for a replica, the larger number stays.
    void merge(const retired_replicas& other) { last_.merge(other.last_); }

    /// Removes the retired replicas from a context that has exactly their events. If the context has more events of a
    /// replica, the marker was wrong, and the replica stays.
    void forget_in(causal_context<Replica>& context) const {
        causal_context<Replica> gone;
        for_each([&](const Replica& r, std::uint64_t last) {
            if (context.has_just(r, last)) gone.insert_range({r, 1, last});
        });
        if (!gone.empty()) context = context.without(gone);
    }

    /// Adds all events of a retired replica to both contexts if one of them has any. Then the contexts can be compared
    /// again.
    void restore_in(causal_context<Replica>& a, causal_context<Replica>& b) const {
        causal_context<Replica> back;
        for_each([&](const Replica& r, std::uint64_t last) {
            if (!a.has_just(r, 0) || !b.has_just(r, 0)) back.insert_range({r, 1, last});
        });
        a.merge(back);
        b.merge(back);
    }

    friend bool operator==(const retired_replicas&, const retired_replicas&) = default;

private:
    friend struct codec<retired_replicas>;

    template <class F>
    void for_each(F&& f) const {
        for (std::size_t i = 0; i < last_.size(); ++i) f(last_.replicas()[i], last_.counters()[i]);
    }

    version_vector<Replica> last_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

/// A version vector of the last events.
template <coterie::encodable Replica>
struct coterie::codec<coterie::causality::retired_replicas<Replica>> {
    using retired = causality::retired_replicas<Replica>;

    static void encode(writer& w, const retired& x) { encode_to(w, x.last_); }
    [[nodiscard]] static expected<retired, decode_error> decode(reader& r) {
        auto last = r.value<causality::version_vector<Replica>>();
        retired x;
        x.last_ = std::move(last);
        return r.result(std::move(x));
    }
};
