// SPDX-License-Identifier: BSL-1.0
#pragma once

// Abseil: with_retry() takes absl::Status and absl::StatusOr, and absl::Hash takes ids and clocks. Link coterie::abseil.
//
//   const absl::StatusOr<user> found = adapt::with_retry(policy, [&] { return find_user(id); });
//   absl::flat_hash_map<causality::vector_clock<>, id::uuid> versions;
//
// Ids, dots and hybrid timestamps reach absl::Hash through their std::hash. An AbslHashValue for them would give one key
// two hashes, in the files that include this header and in those that do not.

#include <string>
#include <utility>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <coterie/adapt/with_retry.hpp>  // IWYU pragma: export
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/retry/classify.hpp>

// --- details ---------------------------------------------------------------------------------------

template <>
struct coterie::retry::result_traits<absl::Status> {
    static bool is_ok(const absl::Status& status) { return status.ok(); }
    static failure classify(const absl::Status& status) {
        return classify_grpc_code(static_cast<int>(status.code()));
    }
    static absl::Status refused(gate_kind by) {
        const std::string text = detail::refusal_text(by);
        return by == refused_by_deadline ? absl::DeadlineExceededError(text)
                                         : absl::UnavailableError(text);
    }
};

template <class T>
struct coterie::retry::result_traits<absl::StatusOr<T>> {
    static bool is_ok(const absl::StatusOr<T>& result) { return result.ok(); }
    static const absl::Status& error(const absl::StatusOr<T>& result) { return result.status(); }
    static void release(absl::StatusOr<T>&) noexcept {}
    static absl::StatusOr<T> refused(gate_kind by) {
        return result_traits<absl::Status>::refused(by);
    }
};

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

// NOLINTBEGIN(readability-identifier-naming): Abseil looks for this name.
template <class State, class Replica>
State AbslHashValue(State state, const lamport_timestamp<Replica>& t) {
    return State::combine(std::move(state), t.time, t.replica);
}

template <class State>
State AbslHashValue(State state, const lamport_clock& clock) {
    return State::combine(std::move(state), clock.time());
}

template <class State, class Replica>
State AbslHashValue(State state, const version_vector<Replica>& versions) {
    for (const auto& [replica, counter] : versions)
        state = State::combine(std::move(state), replica, counter);
    return State::combine(std::move(state), versions.size());
}

template <class State, class Replica>
State AbslHashValue(State state, const vector_clock<Replica>& clock) {
    return State::combine(std::move(state), clock.events());
}
// NOLINTEND(readability-identifier-naming)

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality
