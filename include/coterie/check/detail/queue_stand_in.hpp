// SPDX-License-Identifier: BSL-1.0
#pragma once

// The stand-ins of queue_model and unordered_queue_model.
//
// A search learns the order of two concurrent enqueues only when they are dequeued, so a long queue costs exponential
// time. If each value is enqueued once, four rules replace the search: a dequeue gives a value that was enqueued, gives it
// once, respects the order of enqueues, and finds nothing only when the queue can be empty.
// Source: Henzinger, Sezgin and Vafeiadis, "Aspect-Oriented Linearizability Proofs", CONCUR 2013.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>  // IWYU pragma: keep (std::hash)
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/check/detail/shared_array.hpp>
#include <coterie/check/detail/stand_in.hpp>
#include <coterie/check/queue_model.hpp>
#include <coterie/check/unordered_queue_model.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

template <class T>
struct stand_in<queue_model<T>> : queue_model<T> {
    struct state {
        shared_array<T> values;
        std::size_t first = 0, end = 0;

        friend bool operator==(const state&, const state&) = default;
    };

    stand_in(const queue_model<T>& /*unused*/, object_calls<queue_model<T>> calls)
        : calls_(std::move(calls)) {}

    [[nodiscard]] state initial() const { return {}; }
    [[nodiscard]] std::size_t hash(const state& s) const { return s.values.hash(); }
    [[nodiscard]] std::size_t bytes(const state& s) const { return s.values.bytes(); }

    [[nodiscard]] bool step(state& s, const queue_input<T>& in, const std::optional<T>* out) const {
        if (in.kind == queue_call::enqueue) return s.values.assign(s.end++, in.value), true;
        if (s.first == s.end) return out == nullptr || !out->has_value();
        if (out != nullptr && !(*out == *s.values.find(s.first))) return false;
        s.values.assign(s.first++, std::nullopt);
        if (s.first == s.end) s = {};
        return true;
    }

    /// Returns nothing if a value is enqueued twice, or if all is well but a dequeue has an unknown outcome.
    [[nodiscard]] std::optional<decision> decide() const {
        steady_time first_unknown = steady_time::max();
        bool is_complete = true;
        std::vector<std::tuple<std::size_t, queue_call, steady_time, std::size_t>> by_value;
        for (std::size_t i = 0; i < calls_.size(); ++i) {
            const auto& c = calls_[i];
            if (const T* const x = value_of(i)) {
                by_value.emplace_back(std::hash<T>()(*x), c.input->kind, c.ended, i);
            } else if (c.output == nullptr) {
                first_unknown = std::min(first_unknown, c.invoked);
                is_complete = false;
            }
            // The latest possible time means "never" below.
            if (c.output != nullptr && c.ended == steady_time::max()) is_complete = false;
        }
        // The calls of a value are side by side: its dequeues in the order of their returns, then its enqueue.
        std::sort(by_value.begin(), by_value.end());
        std::vector<std::size_t> wrong;
        std::vector<stay> stays;
        std::vector<std::pair<std::size_t, steady_time>>
            dequeues;  // with the call of their enqueue
        for (auto first = by_value.begin(), end = first; first != by_value.end(); first = end) {
            const std::size_t oldest = std::get<3>(*first);
            const object_call<queue_model<T>>* enqueue = nullptr;
            for (; end != by_value.end() && std::get<0>(*end) == std::get<0>(*first); ++end) {
                const std::size_t i = std::get<3>(*end);
                if (enqueue != nullptr || !(*value_of(i) == *value_of(oldest))) return std::nullopt;
                if (calls_[i].input->kind == queue_call::enqueue)
                    enqueue = &calls_[i];
                else if (i != oldest)
                    wrong.push_back(i);
            }
            if (enqueue == &calls_[oldest]) {
                stays.push_back({enqueue->ended, first_unknown});
            } else if (enqueue == nullptr || calls_[oldest].ended < enqueue->invoked) {
                wrong.push_back(oldest);
            } else {
                stays.push_back({enqueue->ended, calls_[oldest].invoked});
                dequeues.emplace_back(oldest, enqueue->invoked);
            }
        }
        find_too_early(std::move(stays), dequeues, wrong);
        if (wrong.empty()) return is_complete ? std::optional(decision{}) : std::nullopt;
        return decision{*std::min_element(wrong.begin(), wrong.end(), [&](auto a, auto b) {
            return calls_[a].ended < calls_[b].ended;
        })};
    }

private:
    /// An element is surely in the queue between the return of its enqueue and the call of its dequeue.
    struct stay {
        steady_time from, until;
    };

    [[nodiscard]] const T* value_of(std::size_t call) const {
        const auto& c = calls_[call];
        if (c.input->kind == queue_call::enqueue) return &c.input->value;
        return c.output != nullptr && c.output->has_value() ? &**c.output : nullptr;
    }

    /// Finds the dequeues that pass an older element, and those that find nothing while some element is there.
    void find_too_early(std::vector<stay> stays,
                        const std::vector<std::pair<std::size_t, steady_time>>& dequeues,
                        std::vector<std::size_t>& wrong) const {
        std::sort(stays.begin(), stays.end(),
                  [](const stay& a, const stay& b) { return a.from < b.from; });
        std::vector<stay> joined;
        for (std::size_t i = 0; i < stays.size(); ++i) {
            if (i != 0) stays[i].until = std::max(stays[i].until, stays[i - 1].until);
            if (i == 0 || stays[i - 1].until <= stays[i].from) joined.push_back(stays[i]);
            joined.back().until = stays[i].until;
        }
        const auto covers = [](const std::vector<stay>& all, steady_time from, steady_time until) {
            const auto after = std::partition_point(all.begin(), all.end(),
                                                    [&](const stay& s) { return s.from < from; });
            return after != all.begin() && until < (after - 1)->until;
        };
        for (const auto& [i, enqueued] : dequeues)
            if (covers(stays, enqueued, calls_[i].ended)) wrong.push_back(i);
        for (std::size_t i = 0; i < calls_.size(); ++i)
            if (value_of(i) == nullptr && covers(joined, calls_[i].invoked, calls_[i].ended))
                wrong.push_back(i);
    }

    object_calls<queue_model<T>> calls_;
};

template <class T>
struct stand_in<unordered_queue_model<T>> : unordered_queue_model<T> {
    struct state {
        shared_array<std::size_t> counts;
        std::size_t size = 0, removed = 0;

        friend bool operator==(const state&, const state&) = default;
    };

    stand_in(const unordered_queue_model<T>& /*unused*/,
             const object_calls<unordered_queue_model<T>>& calls) {
        for (const auto& c : calls)
            if (c.input->kind == queue_call::enqueue) elements_.add(c.input->value);
        elements_.finish();
    }

    [[nodiscard]] state initial() const { return {}; }
    [[nodiscard]] std::size_t hash(const state& s) const { return s.counts.hash() + s.removed; }
    [[nodiscard]] std::size_t bytes(const state& s) const { return s.counts.bytes(); }

    [[nodiscard]] bool step(state& s, const queue_input<T>& in, const std::optional<T>* out) const {
        const bool adds = in.kind == queue_call::enqueue;
        if (!adds && out == nullptr) {
            if (++s.removed >= s.size) s = {};
            return true;
        }
        if (s.removed != 0) return false;
        if (!adds && !out->has_value()) return s.size == 0;
        const std::size_t x = elements_.of(adds ? in.value : **out);
        const std::size_t* const had = s.counts.find(x);
        if (had == nullptr && !adds) return false;
        const std::size_t count = had == nullptr ? 1 : adds ? *had + 1 : *had - 1;
        s.counts.assign(x, count != 0 ? std::optional(count) : std::nullopt);
        s.size = adds ? s.size + 1 : s.size - 1;
        return true;
    }

private:
    value_index<T> elements_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
