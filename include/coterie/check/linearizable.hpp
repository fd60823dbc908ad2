// SPDX-License-Identifier: BSL-1.0
#pragma once

// Checks whether a concurrent history is linearizable. Each operation must be able to take effect at one instant
// between its call and its return, so that all operations, in the order of these instants, do what the model says.
//
//   const check::verdict v = check::linearizable(h, check::register_model<int>());
//   if (!v) report(v.reason, v.offending);
//
// The search goes along the returns, tries the open operations in turn, and remembers where it has been. The problem is
// NP-complete: the cost grows with the operations that are open at one time, and with those of unknown outcome. If the
// model has keys, each object is checked by itself. `search_limits` say when to give up.
// Source: Wing and Gong, "Testing and Verifying Concurrent Objects", JPDC 17, 1993; Lowe, "Testing for
// Linearizability", Concurrency and Computation 29(4), 2017; Horn and Kroening, "Faster Linearizability Checking
// via P-compositionality", FORTE 2015.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/check/detail/key_value_stand_in.hpp>  // IWYU pragma: keep
#include <coterie/check/detail/linearization_search.hpp>
#include <coterie/check/detail/queue_stand_in.hpp>  // IWYU pragma: keep
#include <coterie/check/detail/set_stand_in.hpp>    // IWYU pragma: keep
#include <coterie/check/detail/stand_in.hpp>
#include <coterie/check/detail/store_stand_in.hpp>  // IWYU pragma: keep
#include <coterie/check/detail/timeline.hpp>
#include <coterie/check/history.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/printable.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The limits of one call.
///
/// They cover all keys together, and the search for the operations to blame.
struct search_limits {
    /// The number of steps of the model.
    std::uint64_t steps = 100'000'000;
    /// The bytes held at one time, beside a copy of the history's times. Heap memory of your own state type counts if
    /// the model has `bytes(s)`.
    std::size_t bytes = std::size_t{1} << 30;

    /// Returns null, because all limits are valid. A limit that is too low, such as 0, gives the answer `unknown`.
    [[nodiscard]] constexpr const char* find_bad() const noexcept { return nullptr; }
};

/// Checks whether a history is linearizable, and finds the operations to blame.
///
/// Returns: `yes`; `no` with a part of the history that shows it; `unknown` if the search reached its limits.
///
/// The part is small: even if the outcome of all other operations were unknown, no order would explain it. If the
/// outcome of any operation of the part were unknown too, some order would. If the limits are too narrow to find that
/// part, a larger one is given, and `reason` says so.
///
/// Complexity: exponential in the worst case. Thread safety: any number of threads may judge one history.
template <model M>
[[nodiscard]] verdict linearizable(const history_of<M>& h, const M& m,
                                   const search_limits& limits = {});

/// Checks whether a history is linearizable, without the operations to blame. This is much faster if the answer is no.
template <model M>
[[nodiscard]] answer is_linearizable(const history_of<M>& h, const M& m,
                                     const search_limits& limits = {});

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The operations of one key, or of a history whose model has none.
template <model M>
class object_check {
public:
    object_check(const history_of<M>& h, const M& m, std::vector<operation_id> ids)
        : history_(&h), model_(&m), ids_(std::move(ids)) {
        for (const operation_id id : ids_) is_held_.push_back(h[id].result == outcome::completed);
    }

    /// One search. What it takes is taken from the steps that are left.
    answer run(std::uint64_t steps, search_limits& left) {
        return with_stand_in([&](const auto& m) {
            if constexpr (has_stand_in<M> && requires { m.decide(); }) {
                const auto held = std::count(is_held_.begin(), is_held_.end(), true);
                steps_ = static_cast<std::uint64_t>(held);
                lacks_bytes_ = false;
                if (const auto found = m.decide(); found && steps_ <= std::min(steps, left.steps)) {
                    left.steps -= steps_;
                    if (found->stuck.has_value()) stuck_ = ids_[*found->stuck];
                    return found->stuck.has_value() ? answer::no : answer::yes;
                }
            }
            return search_with(m, std::min(steps, left.steps), left);
        });
    }

    [[nodiscard]] std::size_t size() const noexcept { return ids_.size(); }
    /// Whether the last search gave up for want of memory.
    [[nodiscard]] bool lacks_bytes() const noexcept { return lacks_bytes_; }

    /// What is to blame. Requires: the last search said no.
    verdict blame(search_limits& left) {
        const operation_id stuck = stuck_;
        // A search that takes much longer than the one that said no is not worth it, nor are many of them.
        std::uint64_t each = 4 * steps_ + 100'000;
        // In a long history, a part that takes many long searches is too large to read anyway.
        const std::uint64_t long_ones = std::clamp<std::size_t>(20'000 / ids_.size(), 4, 20);
        left.steps = std::min(left.steps, long_ones * 4 * steps_ + 2'000'000);
        // Each search passes through all operations before its first step.
        searches_left_ = 64 + 200'000 / ids_.size();
        left.steps -= std::min<std::uint64_t>(left.steps, 2 * ids_.size());  // of suspects_of()
        // Without its other reads, the stand-in of a set ignores the elements that are right in this one.
        if constexpr (knows_missing<stand_in<M>>)
            for (std::size_t i = 0; i < ids_.size(); ++i)
                if (ids_[i] != stuck && only_reads(*model_, (*history_)[ids_[i]].input, nullptr))
                    is_held_[i] = false;
        std::vector<std::size_t> suspects =
            with_stand_in([&](const auto& m) { return suspects_of(stuck, m); });
        is_held_.assign(ids_.size(), false);
        while (!suspects.empty() && !is_spent_) {
            // The last one of those that it takes is needed; the others may be.
            suspects.resize(enough_of(suspects, each, left));
            if (suspects.empty() || is_spent_) break;
            is_held_[suspects.back()] = true;
            suspects.pop_back();
        }
        for (const std::size_t i : suspects) is_held_[i] = true;
        const std::vector<operation_id> blamed = held();
        return no("no order of the operations explains " + text_of_operation(stuck) +
                      text_at_first(blamed) +
                      (is_minimal_ ? "" : "; the part may be larger than need be") +
                      list_of(blamed),
                  blamed);
    }

private:
    /// Calls `f` with the stand-in of the model for the outcomes that are held, or with the model if it has none.
    template <class F>
    auto with_stand_in(F f) const {
        if constexpr (has_stand_in<M>) {
            object_calls<M> calls;
            for (std::size_t i = 0; i < ids_.size(); ++i) {
                const auto& op = (*history_)[ids_[i]];
                calls.push_back({&op.input, is_held_[i] ? &*op.output : nullptr, op.invoked,
                                 is_held_[i] ? op.ended : steady_time::max()});
            }
            return f(stand_in<M>(*model_, std::move(calls)));
        } else {
            return f(*model_);
        }
    }

    template <model S>
    answer search_with(const S& m, std::uint64_t steps, search_limits& left) {
        // What begins after all known returns, and need not happen, has no say.
        steady_time last_return = steady_time::min();
        for (std::size_t i = 0; i < ids_.size(); ++i)
            if (is_held_[i]) last_return = std::max(last_return, (*history_)[ids_[i]].ended);
        std::vector<operation_id> ids;
        std::vector<interval> intervals;
        const std::vector<bool> counts = those_that_count(m, last_return, steps);
        for (std::size_t i = 0; i < ids_.size(); ++i) {
            if (!counts[i]) continue;
            const auto& op = (*history_)[ids_[i]];
            ids.push_back(ids_[i]);
            intervals.push_back({op.invoked, op.ended, is_held_[i]});
        }
        const timeline line(intervals);
        search<S> s(*history_, m, ids, line, searches_left_ != 0);
        const answer found = s.run(steps, left.bytes);
        steps_ = s.steps();
        lacks_bytes_ = s.lacks_bytes();
        left.steps -= steps_;
        if (found == answer::no) stuck_ = ids[s.stuck()];
        return found;
    }

    /// Which operations can have a say: those whose outcome is held, and of the others those that can enable one that has.
    /// All of them count if finding out would cost more than the steps of the search.
    template <model S>
    std::vector<bool> those_that_count(const S& m, steady_time last_return,
                                       std::uint64_t steps) const {
        const history_of<M>& h = *history_;
        std::vector<bool> counts = is_held_;
        std::vector<std::size_t> others, counted;
        for (std::size_t i = 0; i < ids_.size(); ++i) {
            if (is_held_[i])
                counted.push_back(i);
            else if (h[ids_[i]].invoked <= last_return && !only_reads(m, h[ids_[i]].input, nullptr))
                others.push_back(i);
        }
        if constexpr (enabling_model<S>) {
            std::uint64_t questions = 0;
            for (std::size_t k = 0; k < counted.size() && !others.empty(); ++k) {
                questions += others.size();
                const bool is_too_dear = questions / 32 > steps;
                const auto& op = h[ids_[counted[k]]];
                const auto* const output = is_held_[counted[k]] ? &*op.output : nullptr;
                const auto enabling =
                    std::partition(others.begin(), others.end(), [&](std::size_t i) {
                        return !is_too_dear && !m.can_enable(h[ids_[i]].input, op.input, output);
                    });
                counted.insert(counted.end(), enabling, others.end());
                others.erase(enabling, others.end());
            }
            others = std::move(counted);
        }
        for (const std::size_t i : others) counts[i] = true;
        return counts;
    }

    /// The operations that may be to blame, those first that are so most often: the one that no order comes past, those
    /// that alone would explain it or rule it out, and then the latest.
    template <model S>
    std::vector<std::size_t> suspects_of(operation_id stuck, const S& m) const {
        const history_of<M>& h = *history_;
        const auto decides = [&](const auto& op) {
            if constexpr (knows_missing<S>)
                if (const auto is_suspect = m.is_suspect(op.input)) return *is_suspect;
            typename S::state s = m.initial();
            if (!m.step(s, op.input, &*op.output)) return false;
            if constexpr (growing_model<S>)
                if (m.only_reads(h[stuck].input, &*h[stuck].output) &&
                    !m.can_grow_to(s, h[stuck].input, *h[stuck].output))
                    return true;
            return m.step(s, h[stuck].input, &*h[stuck].output);
        };
        std::vector<std::tuple<int, steady_time, std::size_t>> ranked;
        for (std::size_t i = 0; i < ids_.size(); ++i) {
            const auto& op = h[ids_[i]];
            if (op.result != outcome::completed) continue;
            const bool is_later = op.invoked > h[stuck].ended;
            const int rank = ids_[i] == stuck ? 3 : is_later ? 0 : decides(op) ? 2 : 1;
            ranked.emplace_back(rank, op.invoked, i);
        }
        std::sort(ranked.begin(), ranked.end());
        std::vector<std::size_t> result;
        for (auto at = ranked.rbegin(); at != ranked.rend(); ++at)
            result.push_back(std::get<2>(*at));
        return result;
    }

    /// How many suspects it takes, beside what is held already, so that no order explains them. All of them are enough.
    std::size_t enough_of(const std::vector<std::size_t>& suspects, std::uint64_t& each,
                          search_limits& left) {
        std::size_t least = 0, enough = suspects.size(), next = 1;
        bool is_least = true;  // whether it is known that fewer than `least` are too few
        while (least < enough && !is_spent_) {
            const std::size_t n = std::min(next, enough - 1);
            const answer found = run_with(suspects, n, each, left);
            if (found == answer::no) {
                enough = n;
            } else {
                least = n + 1;
                is_least = found == answer::yes;
            }
            next = enough == suspects.size() ? 2 * n : least + (enough - least) / 2;
        }
        is_minimal_ = is_minimal_ && is_least && !is_spent_;
        return enough;
    }

    /// A search with the outcomes of the first n suspects, too.
    answer run_with(const std::vector<std::size_t>& suspects, std::size_t n, std::uint64_t& each,
                    search_limits& left) {
        const bool is_last = left.steps <= each;
        for (std::size_t k = 0; k < n; ++k) is_held_[suspects[k]] = true;
        const answer found = run(each, left);
        for (std::size_t k = 0; k < n; ++k) is_held_[suspects[k]] = false;
        is_spent_ = --searches_left_ == 0 || (is_last && found == answer::unknown);
        // Where one search is too hard, the next ones mostly are.
        if (found == answer::unknown) each = std::max<std::uint64_t>(each / 2, 10'000);
        return found;
    }

    [[nodiscard]] std::vector<operation_id> held() const {
        std::vector<operation_id> result;
        for (std::size_t i = 0; i < ids_.size(); ++i)
            if (is_held_[i]) result.push_back(ids_[i]);
        return result;
    }

    [[nodiscard]] std::string text_of_operation(operation_id id) const {
        const auto& op = (*history_)[id];
        std::string text =
            "operation " + std::to_string(id) + " of client " + std::to_string(op.client);
        if constexpr (described_model<M>)
            append_printable(text += ", ", model_->text(op.input, &*op.output));
        return text;
    }

    /// What the object held at first, if a blamed operation gave something that no other operation can have caused.
    [[nodiscard]] std::string text_at_first(const std::vector<operation_id>& blamed) const {
        if constexpr (has_text_at_first<M> && enabling_model<M>) {
            for (const operation_id id : blamed) {
                const auto& op = (*history_)[id];
                std::string text;
                append_printable(text, model_->text_at_first(op.input));
                const bool has_cause = std::any_of(ids_.begin(), ids_.end(), [&](operation_id i) {
                    return i != id &&
                           model_->can_enable((*history_)[i].input, op.input, &*op.output);
                });
                if (!text.empty() && !has_cause) return "; " + text;
            }
        }
        return {};
    }

    /// A line for each operation to blame, as long as a person will read them.
    [[nodiscard]] std::string list_of(const std::vector<operation_id>& blamed) const {
        constexpr std::size_t most = 20;
        std::string text;
        for (std::size_t i = 0; i < std::min(most, blamed.size()); ++i) {
            const auto& op = (*history_)[blamed[i]];
            text += "\n  client " + std::to_string(op.client) + ": ";
            if constexpr (described_model<M>)
                append_printable(text, model_->text(op.input, &*op.output));
            else
                text += "operation " + std::to_string(blamed[i]);
        }
        if (blamed.size() > most)
            text += "\n  and " + std::to_string(blamed.size() - most) + " more";
        return text;
    }

    const history_of<M>* history_;
    const M* model_;
    std::vector<operation_id> ids_;
    std::vector<bool> is_held_;  // of each: whether its outcome is held against the model
    std::uint64_t steps_ = 0;
    std::size_t searches_left_ = 0;  // to find what is to blame
    operation_id stuck_ = 0;         // of the last search, what no order comes past
    bool is_minimal_ = true;
    bool is_spent_ = false;  // whether there are no more steps to find what is to blame
    bool lacks_bytes_ = false;
};

/// The operations that count, those of one key side by side.
template <model M>
std::vector<std::vector<operation_id>> objects_of(const history_of<M>& h, const M& m) {
    std::vector<operation_id> ids;
    for (operation_id id = 0; id < h.size(); ++id)
        if (h[id].result != outcome::failed) ids.push_back(id);
    if constexpr (!keyed_model<M>) {
        return {std::move(ids)};
    } else {
        const auto less = [&](operation_id a, operation_id b) {
            return m.key(h[a].input) < m.key(h[b].input);
        };
        std::sort(ids.begin(), ids.end(), [&](operation_id a, operation_id b) {
            return less(a, b) || (!less(b, a) && a < b);
        });
        std::vector<std::vector<operation_id>> objects;
        for (const operation_id id : ids) {
            if (objects.empty() || less(objects.back().back(), id)) objects.emplace_back();
            objects.back().push_back(id);
        }
        return objects;
    }
}

/// Searches the objects of a history side by side: each gets a few steps for each of its operations, and those for which
/// that is not enough begin anew with more. So a bad one is found soon, beside others that are too hard as well.
template <model M>
verdict judge(const history_of<M>& h, const M& m, search_limits left, bool wants_blame) {
    COTERIE_DETAIL_REQUIRE_VALID(left);
    std::vector<object_check<M>> open;
    for (auto& ids : objects_of(h, m)) open.emplace_back(h, m, std::move(ids));
    const std::uint64_t all_steps = left.steps;
    const auto give_up = [&](const char* why) -> verdict {
        return {answer::unknown,
                "gave up after " + std::to_string(all_steps - left.steps) + " steps" + why,
                {}};
    };
    bool lacks_bytes = false;
    for (std::uint64_t for_each = 8; !open.empty(); for_each *= 8) {
        std::vector<object_check<M>> harder;
        for (object_check<M>& object : open) {
            const std::uint64_t steps = open.size() == 1 ? left.steps : for_each * object.size();
            const bool is_last_try = steps >= left.steps;
            const answer found = object.run(steps, left);
            if (found == answer::no) return wants_blame ? object.blame(left) : no({}, {});
            if (found == answer::yes) continue;
            if (object.lacks_bytes())
                lacks_bytes = true;
            else if (is_last_try)
                return give_up("");
            else
                harder.push_back(std::move(object));
        }
        open = std::move(harder);
    }
    return lacks_bytes ? give_up(", at the memory limit") : verdict{};
}

}  // namespace detail

template <model M>
verdict linearizable(const history_of<M>& h, const M& m, const search_limits& limits) {
    return detail::judge(h, m, limits, true);
}

template <model M>
answer is_linearizable(const history_of<M>& h, const M& m, const search_limits& limits) {
    return detail::judge(h, m, limits, false).answer;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
