// SPDX-License-Identifier: BSL-1.0
#pragma once

// What is needed to undo all that a caller's function did to a replicated value: the rows that it took out, and the
// events that are new. Both are gathered while the function works, so nothing is copied beforehand, and what
// succeeds costs next to nothing. For the library's own headers.

#include <optional>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/crdt/detail/deferred_exception.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

using causality::dot_range;

/// What was done to a state since the log began.
template <class Store, replica_name Replica>
class undo_log {
public:
    using state_type = causal_state<Store, Replica>;
    using context_type = causal_context<Replica>;
    using taken_type = Store::taken_type;

    /// `writer` is the replica that updates a key, if the state is a value in a map. Otherwise it is null.
    explicit undo_log(const Replica* writer) noexcept : writer_(writer) {}

    [[nodiscard]] const Replica* writer() const noexcept { return writer_; }

    /// A call that cannot return an error makes the whole update fail.
    void refuse(crdt_errc cause) noexcept { refusal_ = cause; }
    [[nodiscard]] std::optional<crdt_errc> refusal() const noexcept { return refusal_; }
    [[nodiscard]] deferred_exception& failed_move() noexcept { return failed_move_; }

    /// An event is new in the context.
    void note(const dot<Replica>& event) {
        if (whole_.has_value()) return;
        if (!run_.has_value()) {
            run_ = dot_range<Replica>{event.replica, event.counter, event.counter};
        } else if (run_->replica == event.replica && run_->last + 1 == event.counter) {
            run_->last = event.counter;
        } else {
            events_.insert(event);
        }
    }
    /// Events are new in the context.
    void note(const context_type& events) {
        if (!whole_.has_value()) events_.merge(events);
    }

    /// What a part of the state has noted is new as well.
    template <class Part>
    void note_all_of(undo_log<Part, Replica>& part) {
        if (whole_.has_value()) return;
        if (part.events_.empty() && part.run_.has_value() && !run_.has_value()) {
            run_ = part.run_;
        } else {
            note(part.events());
        }
    }

    /// Rows were taken out of the store.
    void keep(taken_type&& rows) {
        if (!whole_.has_value()) taken_.absorb(std::move(rows));
    }
    /// All was taken out of the store.
    void keep_all(Store&& store) {
        if (!whole_.has_value()) taken_.absorb(Store::all_of(std::move(store)));
    }

    /// From here on anything may happen to the state: this is what it was.
    void keep_whole(state_type&& before) {
        if (!whole_.has_value()) whole_.emplace(std::move(before));
    }

    [[nodiscard]] bool has_whole() const noexcept { return whole_.has_value(); }

    /// Makes the state what it was when the log began, and empties the log. Moves, and copies nothing.
    void undo(state_type& state) {
        if (whole_.has_value()) state = std::move(*whole_);
        whole_.reset();
        join_run();
        state.store().put_back(std::exchange(taken_, {}), events_);
        state.context = state.context.without(std::exchange(events_, {}));
    }

    /// The delta of all that was done. Requires: no whole state is kept. Complexity: that of what was done.
    [[nodiscard]] state_type delta_of(state_type& state) {
        return {state.store().select(events()), effects()};
    }

    /// The rows that were taken out.
    [[nodiscard]] taken_type& taken() noexcept { return taken_; }
    /// The new events.
    [[nodiscard]] const context_type& events() {
        join_run();
        return events_;
    }

    /// The new events, and those whose rows were taken out.
    [[nodiscard]] context_type effects() const {
        context_type all = events_;
        if (run_.has_value()) all.insert_range(*run_);
        std::vector<dot<Replica>> taken;
        taken_.for_each_dot([&](const dot<Replica>& d) { taken.push_back(d); });
        all.insert_all(std::move(taken));
        return all;
    }

private:
    template <class Other, replica_name R>
    friend class undo_log;

    void join_run() {
        if (run_.has_value()) events_.insert_range(*run_);
        run_.reset();
    }

    taken_type taken_;
    context_type events_;
    std::optional<dot_range<Replica>>
        run_;  // the first new events in a row; most logs have no others
    std::optional<state_type> whole_;
    const Replica* writer_;
    std::optional<crdt_errc> refusal_;
    deferred_exception failed_move_;
};

/// Where a value's log is while the value is lent to somebody; and whether its own state is away, since a part of it
/// is lent. Neither goes with a copy.
template <class Log>
class loan_state {
public:
    loan_state() = default;
    loan_state(const loan_state&) noexcept {}
    loan_state(loan_state&&) noexcept {}
    // NOLINTNEXTLINE(bugprone-unhandled-self-assignment): nothing is assigned
    loan_state& operator=(const loan_state&) noexcept { return *this; }
    loan_state& operator=(loan_state&&) noexcept { return *this; }
    ~loan_state() = default;

    void set_log(Log* log) noexcept { log_ = log; }
    [[nodiscard]] Log* log() const noexcept { return log_; }

    /// `is_incomplete` says that a part has left the state, and not only a copy of that part.
    void set_away(bool is_away, bool is_incomplete = false) noexcept {
        is_away_ = is_away;
        is_incomplete_ = is_incomplete;
        has_refused_ = false;
    }
    [[nodiscard]] bool is_away() const noexcept { return is_away_; }
    [[nodiscard]] bool is_lent() const noexcept { return log_ != nullptr || is_away_; }

    /// Returns whether a change must be refused because the state is away, and remembers that it was.
    [[nodiscard]] bool refuses_change() noexcept { return has_refused_ = is_away_; }
    /// A copy or an encoding of an incomplete state is corrupt. Neither can return an error, so the update must.
    void note_read_of_whole() const noexcept {
        if (is_incomplete_) has_refused_ = true;
    }
    [[nodiscard]] bool has_refused() const noexcept { return has_refused_; }

private:
    Log* log_ = nullptr;
    bool is_away_ = false;
    bool is_incomplete_ = false;
    mutable bool has_refused_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
