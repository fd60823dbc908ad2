// SPDX-License-Identifier: BSL-1.0
#pragma once

// The stand-in of whole_set_model. A set without removals needs no search, because its reads fix the order.
// With removals, it leaves out the elements and the calls that set_gaps.hpp can do without.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/check/detail/set_gaps.hpp>
#include <coterie/check/detail/shared_array.hpp>
#include <coterie/check/detail/stand_in.hpp>
#include <coterie/check/whole_set_model.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

template <class T>
struct stand_in<whole_set_model<T>> : whole_set_model<T> {
    using input = whole_set_input<T>;
    using output = std::vector<T>;

    struct state {
        shared_array<bool> has;
        std::size_t size = 0;
        std::optional<std::size_t>
            newest;  // It is a hint for can_grow_to(), and no part of the value.

        friend bool operator==(const state& a, const state& b) { return a.has == b.has; }
    };

    stand_in(const whole_set_model<T>& /*unused*/, object_calls<whole_set_model<T>> calls)
        : calls_(std::move(calls)), element_of_(calls_.size()) {
        for (const auto& c : calls_)
            if (c.input->kind != whole_set_call::read) elements_.add(c.input->value);
        elements_.finish();
        for (std::size_t i = 0; i < calls_.size(); ++i) {
            const bool is_read = calls_[i].input->kind == whole_set_call::read;
            element_of_[i] = is_read ? ignored : elements_.of(calls_[i].input->value);
            if (!is_read || calls_[i].output == nullptr) continue;
            std::vector<std::size_t> found;
            for (const T& x : *calls_[i].output) found.push_back(elements_.of(x));
            std::sort(found.begin(), found.end());
            const bool is_possible =
                std::adjacent_find(found.begin(), found.end()) == found.end() &&
                (found.empty() || found.back() != elements_.size());
            reads_.push_back({calls_[i].output, i, std::move(found), is_possible});
        }
        const auto removes = [](const auto& c) { return c.input->kind == whole_set_call::remove; };
        has_removals_ = std::any_of(calls_.begin(), calls_.end(), removes);
        if (has_removals_) simplify();
    }

    [[nodiscard]] state initial() const { return {}; }
    [[nodiscard]] std::size_t hash(const state& s) const { return s.has.hash(); }
    [[nodiscard]] std::size_t bytes(const state& s) const { return s.has.bytes(); }

    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        if (in.kind == whole_set_call::read) {
            if (out == nullptr) return true;
            const read& r = read_with(reads_, *out);
            return r.is_possible && s.size == r.elements.size() && r.includes(s);
        }
        const std::size_t x = element_of(in);
        const bool adds = in.kind == whole_set_call::add;
        if (x == ignored || adds == (s.has.find(x) != nullptr)) return true;
        s.has.assign(x, adds ? std::optional(true) : std::nullopt);
        s.size = adds ? s.size + 1 : s.size - 1;
        s.newest = adds ? std::optional(x) : std::nullopt;
        return true;
    }

    /// For a large read it looks at the newest element only. The search asks again after each step.
    [[nodiscard]] bool can_grow_to(const state& s, const input& /*unused*/,
                                   const output& out) const {
        constexpr std::size_t few = 64;
        const read& r = read_with(reads_, out);
        if (r.elements.size() <= few) return r.includes(s);
        return s.size <= r.elements.size() && (!s.newest.has_value() || r.has(*s.newest));
    }

    [[nodiscard]] bool can_enable(const input& in, const input& other, const output* out) const {
        if (other.kind != whole_set_call::read || out == nullptr) return false;
        const std::size_t x = element_of(in);
        return x != ignored && (in.kind == whole_set_call::add) == read_with(reads_, *out).has(x);
    }

    /// Returns whether an add or a remove settles a difference between a state and what a read gives.
    [[nodiscard]] bool is_missing(const state& s, const input& in, const output& out) const {
        const std::size_t x = element_of(in);
        const bool adds = in.kind == whole_set_call::add;
        return x != ignored && adds != (s.has.find(x) != nullptr) &&
               adds == read_with(reads_, out).has(x);
    }

    /// Returns whether a call is a write that the reads may contradict. Returns nothing if only a step can tell.
    [[nodiscard]] std::optional<bool> is_suspect(const input& in) const {
        if (!has_removals_ && in.kind != whole_set_call::read) return std::nullopt;
        return element_of(in) != ignored;
    }

    /// Without removals, the reads happen in the order of their sizes. The adds of an element come after every read that
    /// lacks it, and one comes before the first read that has it. Each call takes the earliest instant in that order.
    /// Elements that are removed are left out. If there are any, only a fault is certain.
    [[nodiscard]] std::optional<decision> decide() const {
        struct element {
            steady_time first_call = steady_time::max(), first_return = steady_time::max();
            bool is_removed = false, is_seen = false;
        };
        std::vector<element> all(elements_.size());
        bool has_removals = false;
        for (std::size_t i = 0; i < calls_.size(); ++i) {
            if (element_of_[i] == ignored) continue;
            const auto& c = calls_[i];
            element& e = all[element_of_[i]];
            if (c.input->kind == whole_set_call::remove) e.is_removed = has_removals = true;
            e.first_call = std::min(e.first_call, c.invoked);
            e.first_return = std::min(e.first_return, c.ended);
        }
        std::vector<std::pair<std::size_t, std::size_t>> by_size;
        for (const read& r : reads_) {
            if (!r.is_possible) return decision{r.call};
            const auto stays = [&](std::size_t x) { return !all[x].is_removed; };
            by_size.emplace_back(std::count_if(r.elements.begin(), r.elements.end(), stays),
                                 by_size.size());
        }
        std::sort(by_size.begin(), by_size.end());

        steady_time added = steady_time::min(), latest = added;  // the last add, and the last read
        std::size_t seen = 0, latest_read = 0;
        for (const auto& [size, which] : by_size) {
            const read& r = reads_[which];
            for (const std::size_t x : r.elements) {
                if (all[x].is_removed || std::exchange(all[x].is_seen, true)) continue;
                if (all[x].first_return < latest) return decision{latest_read};
                added = std::max({added, latest, all[x].first_call});
                ++seen;
            }
            const auto& c = calls_[r.call];
            if (seen != size) return decision{r.call};
            if (c.ended < added) return decision{added == latest ? latest_read : r.call};
            if (std::max(added, c.invoked) < latest) continue;
            latest = std::max(added, c.invoked);
            latest_read = r.call;
        }
        for (const element& e : all)
            if (!e.is_removed && !e.is_seen && e.first_return < latest)
                return decision{latest_read};
        return has_removals ? std::nullopt : std::optional(decision{});
    }

private:
    struct read {
        const std::vector<T>* output;
        std::size_t call;
        std::vector<std::size_t> elements;  // ascending
        bool is_possible;  // It is not if an element is there twice, or is unknown.

        [[nodiscard]] bool has(std::size_t x) const {
            return std::binary_search(elements.begin(), elements.end(), x);
        }
        [[nodiscard]] bool includes(const state& s) const {
            const auto is_in = [&](std::size_t x) { return s.has.find(x) != nullptr; };
            return std::cmp_greater_equal(std::count_if(elements.begin(), elements.end(), is_in),
                                          s.size);
        }
    };

    static constexpr std::size_t ignored = ~std::size_t{0};

    /// Requires: it is the very input of one of the calls.
    [[nodiscard]] std::size_t element_of(const input& in) const {
        const auto at = std::partition_point(calls_.begin(), calls_.end(),
                                             [&](const auto& c) { return c.input < &in; });
        return element_of_[static_cast<std::size_t>(at - calls_.begin())];
    }

    /// Ignores the writes that are overwritten, and the elements that are right whenever the reads happen.
    void simplify() {
        std::vector<std::size_t> by_time(calls_.size());
        for (std::size_t i = 0; i < by_time.size(); ++i) by_time[i] = i;
        const auto is_earlier = [&](std::size_t a, std::size_t b) {
            return calls_[a].invoked < calls_[b].invoked;
        };
        if (!std::is_sorted(by_time.begin(), by_time.end(), is_earlier))
            std::sort(by_time.begin(), by_time.end(), is_earlier);
        set_gaps gaps(elements_.size());
        std::vector<std::vector<std::size_t>> calls_on(elements_.size());
        for (const std::size_t i : by_time) {
            const auto& c = calls_[i];
            if (element_of_[i] != ignored) {
                calls_on[element_of_[i]].push_back(i);
            } else if (c.output != nullptr) {
                const read& r = read_with(reads_, *c.output);
                if (!r.is_possible) return;
                gaps.add_read(c.invoked, c.ended, r.elements);
            }
        }
        std::vector<bool> is_settled;
        std::vector<set_write> writes;
        for (const std::vector<std::size_t>& on : calls_on) {
            writes.clear();
            for (const std::size_t i : on) {
                const auto& c = calls_[i];
                writes.push_back({c.invoked, c.ended, c.input->kind == whole_set_call::add,
                                  c.output != nullptr});
            }
            is_settled.push_back(gaps.settle(is_settled.size(), writes));
            for (std::size_t k = 0; k < on.size(); ++k)
                if (is_settled.back() || writes[k].is_overwritten) element_of_[on[k]] = ignored;
        }
        for (read& r : reads_)
            std::erase_if(r.elements, [&](std::size_t x) { return is_settled[x]; });
    }

    object_calls<whole_set_model<T>> calls_;
    std::vector<std::size_t> element_of_;  // of each call; `ignored` if it has no effect
    value_index<T> elements_;
    std::vector<read> reads_;
    bool has_removals_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
