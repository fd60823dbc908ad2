// SPDX-License-Identifier: BSL-1.0
#pragma once

// One search for an order that explains the operations of an object: what linearizable() does again and again. For the
// library's own headers.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/check/detail/configurations.hpp>
#include <coterie/check/detail/stand_in.hpp>
#include <coterie/check/detail/state_table.hpp>
#include <coterie/check/detail/timeline.hpp>
#include <coterie/check/history.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/verdict.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// Whether an operation never changes a state, as far as the model says that.
template <model M>
bool only_reads(const M& m, const typename M::input& input, const typename M::output* output) {
    if constexpr (reading_model<M>)
        return m.only_reads(input, output);
    else
        return false;
}

/// One search: depth first, without recursion.
template <model M>
class search {
public:
    /// A frugal search counts a whole step for a look at a slot, if there are many.
    search(const history_of<M>& h, const M& m, const std::vector<operation_id>& ids,
           const timeline& line, bool is_frugal = false)
        : history_(&h),
          model_(&m),
          states_(m),
          ids_(&ids),
          line_(&line),
          place_(line),
          known_(line),
          twins_(twins()),
          resets_before_return_(resets_before_return()),
          next_reads_(next_reads()),
          state_(states_.number_of(m.initial())),
          farthest_(place_.position()),
          slots_a_look_(is_frugal ? 1 : 16) {}

    answer run(std::uint64_t steps, std::size_t bytes) {
        while (!place_.is_at_end()) {
            lacks_bytes_ = tried_ == 0 && known_.bytes() + states_.bytes() > bytes;
            if (lacks_bytes_ || steps_ + steps_of_a_try() > steps) return answer::unknown;
            if (tried_ != tries()) {
                try_next();
            } else {
                if (path_.empty()) return answer::no;
                take_back();
            }
        }
        return answer::yes;
    }

    /// Whether it gave up for want of memory, not of steps.
    [[nodiscard]] bool lacks_bytes() const noexcept { return lacks_bytes_; }
    [[nodiscard]] std::uint64_t steps() const noexcept { return steps_; }
    /// The operation that no order comes past. Requires: the answer was no.
    [[nodiscard]] index stuck() const noexcept {
        return stuck_ != none ? stuck_ : line_->events()[farthest_].op;
    }

private:
    /// What was taken, and what was so before.
    struct move {
        index op, position, state, tried;
    };

    /// Of each operation of unknown outcome the one before it that asks for the same, if any is near. They are
    /// interchangeable, so it is enough to take them in this order.
    std::vector<index> twins() const {
        std::vector<index> result(line_->open_for_ever().size(), none);
        if constexpr (std::equality_comparable<typename M::input>) {
            constexpr index nearby = 256;
            for (index i = 1; i < result.size(); ++i) {
                const index first = i < nearby ? 0 : i - nearby;
                for (index k = i; k > first && result[i] == none; --k)
                    if (operation(line_->open_for_ever()[i]).input ==
                        operation(line_->open_for_ever()[k - 1]).input)
                        result[i] = k - 1 + line_->returning();
            }
        }
        return result;
    }

    /// How often it tries at each place. First each open operation that only reads: to take it as soon as it is right is
    /// never wrong. Then those after which such a read is right, for that is hardly by chance. Then the one that has to be
    /// taken first; then those that make that one possible; then all.
    [[nodiscard]] index tries() const noexcept {
        return 2 * line_->returning() + 1 + 2 * line_->slot_count();
    }
    [[nodiscard]] std::uint64_t steps_of_a_try() const noexcept {
        return line_->returning() + 3 + line_->slot_count() / slots_a_step * 2;
    }

    /// With thousands of slots, looking through them costs more than the model does. That work counts as steps too, so
    /// that the limit of steps bounds the time.
    static constexpr index slots_a_step = 256;

    void try_next() {
        const index n = tried_++, returning = line_->returning(), required = place_.required();
        if (n < returning) {
            if (n == 0) {
                has_waiting_read_ = false;
                const index next = next_reads_[place_.position()];
                if (next != none && is_out_of_reach(next)) return give_up_because_of(next);
            }
            if (const index op = place_.waiting_in(n); op != none && is_read(op)) try_read(op);
        } else if (n < 2 * returning) {
            const index op = place_.waiting_in(n - returning);
            if (!has_waiting_read_ || op == none || is_read(op)) return;
            if (steps_to(scratch_, state_, op) && makes_a_read_right()) take(op);
        } else if (n == 2 * returning) {
            if (steps_to(scratch_, state_, required)) take(required);
        } else {
            const index pass = n - 2 * returning - 1, slot = pass % line_->slot_count();
            if (slot >= slots_a_step && slot % slots_a_look_ == 0) ++steps_;
            const index op = place_.waiting_in(slot);
            if (op == none || op == required || has_twin_waiting(slot) || can_wait(op)) return;
            if (!steps_to(scratch_, state_, op)) return;
            if (pass < line_->slot_count() && !is_right_next(required)) return;
            take(op);
        }
    }

    void try_read(index op) {
        if (steps_to(scratch_, state_, op)) {
            tried_ = tries();
            take(op);
        } else if (is_out_of_reach(op)) {
            give_up_because_of(op);
        } else {
            has_waiting_read_ = true;
        }
    }

    /// Tries nothing else at this place, since no order from here explains a read.
    void give_up_because_of(index read) {
        tried_ = tries();
        if (place_.position() == farthest_) stuck_ = read;
    }

    /// Whether an operation can come after what leads to scratch_.
    bool is_right_next(index op) {
        without_ = scratch_;
        return step(without_, op);
    }

    bool makes_a_read_right() {
        for (index slot = 0; slot < line_->returning(); ++slot) {
            const index op = place_.waiting_in(slot);
            if (op != none && is_read(op) && is_right_next(op)) return true;
        }
        return false;
    }

    /// Whether an operation that returns never changes a state.
    [[nodiscard]] bool is_read(index op) const {
        const auto& o = operation(op);
        return only_reads(*model_, o.input, &*o.output);
    }

    const typename history_of<M>::value_type& operation(index op) const {
        return (*history_)[(*ids_)[op]];
    }

    bool step(M::state& s, index op) {
        ++steps_;
        const auto& o = operation(op);
        return model_->step(s, o.input, line_->returns(op) ? &*o.output : nullptr);
    }

    /// Whether an operation can be taken in a state; makes `to` the one after it.
    bool steps_to(M::state& to, index from, index op) {
        to = states_[from];
        return step(to, op);
    }

    /// Whether the state has in it what a read has not, and nothing can take that away before the read returns.
    bool is_out_of_reach(index read) const {
        if constexpr (growing_model<M>) {
            const auto& o = operation(read);
            return resets_before_return_[read] == resets_taken_ &&
                   !model_->can_grow_to(states_[state_], o.input, *o.output);
        } else {
            return false;
        }
    }

    /// Whether an operation may take something away from a state.
    bool resets(index op) const {
        if constexpr (growing_model<M>) {
            const auto& o = operation(op);
            return !model_->only_adds(o.input) &&
                   !only_reads(*model_, o.input, line_->returns(op) ? &*o.output : nullptr);
        } else {
            return false;
        }
    }

    /// For each operation that returns, how many resets are called before that.
    std::vector<index> resets_before_return() const {
        std::vector<index> result(growing_model<M> ? ids_->size() : 0);
        index resets_so_far = 0;
        for (const auto& [op, is_return] : line_->events()) {
            if (!is_return && resets(op)) ++resets_so_far;
            if (is_return && growing_model<M>) result[op] = resets_so_far;
        }
        return result;
    }

    /// For each place on the line the first read that is called after it.
    std::vector<index> next_reads() const {
        std::vector<index> result(line_->events().size() + 1, none);
        for (std::size_t i = line_->events().size(); growing_model<M> && i-- > 0;) {
            const auto& [op, is_return] = line_->events()[i];
            const bool is_call_of_read = !is_return && line_->returns(op) && is_read(op);
            result[i] = is_call_of_read ? op : result[i + 1];
        }
        return result;
    }

    /// Whether it is of no use yet to take an operation of unknown outcome.
    [[nodiscard]] bool can_wait(index op) const {
        if constexpr (waiting_model<M>) {
            const auto& input = operation(op).input;
            if (line_->returns(op) || !model_->can_wait(input)) return false;
            for (index slot = 0; slot < line_->returning(); ++slot) {
                const index other = place_.waiting_in(slot);
                if (other == none) continue;
                if (is_next_for(other, op)) return false;
            }
            return true;
        } else {
            return false;
        }
    }

    /// Whether an operation of unknown outcome is worth taking for an open one. If a read misses several, one order of
    /// them is enough: that of their slots.
    [[nodiscard]] bool is_next_for(index open, index op) const {
        const auto& o = operation(open);
        if constexpr (knows_missing<M>) {
            const auto is_missing = [&](index x) {
                return x != none &&
                       model_->is_missing(states_[state_], operation(x).input, *o.output);
            };
            if (!is_read(open) || !is_missing(op)) return false;
            for (index slot = line_->slot(op); slot-- > line_->returning();)
                if (is_missing(place_.waiting_in(slot))) return false;
            return true;
        } else {
            return model_->can_enable(operation(op).input, o.input, &*o.output);
        }
    }

    [[nodiscard]] bool has_twin_waiting(index slot) const {
        if (slot < line_->returning()) return false;
        const index twin = twins_[slot - line_->returning()];
        return twin != none && !place_.taken().contains(twin);
    }

    /// Takes an operation that leads to scratch_, unless that is of no use.
    void take(index op) {
        const bool is_same = scratch_ == states_[state_];
        if (is_same && !line_->returns(op)) return;
        if (does_not_need_last(op)) return;
        const move m{op, place_.position(), state_, tried_};
        const bool is_only_way = path_.empty() && is_only_way_on();
        steps_ += line_->slot_count() / slots_a_step;
        place_.take(op);
        if (!is_same) state_ = states_.number_of(scratch_);
        if (place_.position() > farthest_) {
            farthest_ = place_.position();
            stuck_ = none;
        }
        if (known_.insert(place_.position(), state_, place_.taken().words())) {
            if (resets(op)) ++resets_taken_;
            tried_ = 0;
            if (is_only_way)
                forget();
            else
                path_.push_back(m);
        } else {
            place_.take_back(op, m.position);
            state_ = m.state;
        }
    }

    /// Whether nothing else can be taken at this place than what is taken now. Reads that wait cannot: they were tried.
    [[nodiscard]] bool is_only_way_on() const {
        if (tried_ == tries()) return true;
        index others = place_.waiting() - 1;
        for (index slot = 0; slot < line_->returning() && others != 0; ++slot) {
            const index op = place_.waiting_in(slot);
            if (op != none && is_read(op)) --others;
        }
        return others == 0;
    }

    /// Forgets where it has been, as it never goes back behind this place. Complexity: constant in the mean.
    void forget() {
        constexpr std::size_t few = 64;
        if (known_.size() < few) return;
        known_.clear();
        state_ = states_.keep_only(state_);
    }

    /// Whether the state would be what it is now had the operation before not been taken, one of unknown outcome.
    /// Then the path without that one leads to all that this one leads to.
    bool does_not_need_last(index op) {
        if (path_.empty() || line_->returns(path_.back().op)) return false;
        return steps_to(without_, path_.back().state, op) && without_ == scratch_;
    }

    void take_back() {
        const move& m = path_.back();
        place_.take_back(m.op, m.position);
        if (resets(m.op)) --resets_taken_;
        state_ = m.state;
        tried_ = m.tried;
        path_.pop_back();
    }

    const history_of<M>* history_;
    const M* model_;
    state_table<M> states_;
    const std::vector<operation_id>* ids_;
    const timeline* line_;
    place place_;
    configurations known_;
    std::vector<index> twins_;
    std::vector<index> resets_before_return_, next_reads_;
    typename M::state scratch_{}, without_{};
    std::vector<move> path_;
    std::uint64_t steps_ = 0;
    index state_;
    index farthest_;      // the position that some order comes to
    index slots_a_look_;  // how many looks at slots count as a step
    index stuck_ = none;  // a read that ended the search there, if one did
    index resets_taken_ = 0;
    index tried_ = 0;
    bool has_waiting_read_ = false;  // as of the place where that was last looked at
    bool lacks_bytes_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
