// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the replicated values over a dot store have in common: they merge, compare and tell their differences
// in the same way, and can be values of an or_map. For the library's own headers.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/retired_replicas.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/change_function.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/undo_log.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// The base of a replicated value `Derived` over a store.
template <class Derived, class Store, replica_name Replica>
class causal_value {
public:
    using replica_type = Replica;
    using store_type = Store;
    using context_type = causal_context<Replica>;
    static constexpr bool is_lendable = true;

    causal_value() = default;
    causal_value(const causal_value& other) : state_(other.whole()) {}
    /// What is lent stays with whom it is lent to: that is copied.
    causal_value(causal_value&& other) noexcept
        : state_(other.loan_.is_lent() ? other.copy_for_move() : std::move(other.state_)) {}
    causal_value& operator=(const causal_value& other) {
        if (this != &other) assign(state_type(other.whole()));
        return *this;
    }
    causal_value& operator=(causal_value&& other) noexcept {
        if (this == &other) return *this;
        if (other.loan_.is_lent()) {
            assign(other.copy_for_move());
        } else {
            assign(std::move(other.state_));
        }
        return *this;
    }
    ~causal_value() = default;

    /// Brings all changes of another state into this one.
    ///
    /// If a copy of an element throws, a part of the other state was merged, or nothing: merge again.
    void merge(const Derived& other) {
        if (&other.state_ == &state_ || loan_.refuses_change()) return;
        if (const auto* const log = loan_.log()) return (this->*log->merge)(other);
        COTERIE_ASSERT(!other.is_away());
        state_.merge(other.state_);
    }

    /// Merges a state where some replicas have retired, and one or both sides may have forgotten them.
    ///
    /// Complexity: that of merge, and linear in the retired replicas. See causality/retired_replicas.hpp.
    void merge(const Derived& other, const causality::retired_replicas<Replica>& retired) {
        context_type theirs = other.state_.context;
        if (!keep_whole()) return;
        retired.restore_in(state_.context, theirs);
        if (&other.state_ != &state_) state_.merge(other.state_.store(), theirs);
        forget(retired);
    }

    /// Returns whether this member agrees that a replica retires.
    ///
    /// That is so if exactly `last` events of the replica are known here, and none of them is alive. Complexity:
    /// linear.
    [[nodiscard]] bool is_done_with(const Replica& r, std::uint64_t last) const {
        bool is_done = state_.context.has_just(r, last);
        state_.store().for_each_dot(
            [&](const dot<Replica>& d) { is_done = is_done && !(d.replica == r); });
        return is_done;
    }

    /// Forgets retired replicas. Requires: every member is done with them.
    ///
    /// From then on, merge states with `merge(other, retired)`, and compare only states that have both forgotten
    /// them.
    void forget(const causality::retired_replicas<Replica>& retired) {
        if (keep_whole()) retired.forget_in(state_.context);
    }

    /// Returns the smallest state that brings `other` up to date with this one.
    [[nodiscard]] Derived delta_since(const Derived& other) const {
        Derived delta;
        // The difference to the value of another key would be a remove of all of that value. The whole state is a
        // valid delta too, and the merge recognises it as foreign.
        delta.state_ =
            other.is_foreign(state_.store()) ? state_type(whole()) : whole().since(other.state_);
        delta.state_.prepare_to_share_context();
        return delta;
    }

    /// Returns a dot that means different things in the two states, if there is one.
    ///
    /// Then a replica id is used twice, or by a replica that lost its state. A merge would lose one of the two
    /// elements. Only elements that are alive in both states are compared. Complexity: that of a merge; for maps and
    /// rw_set also that of a sort.
    [[nodiscard]] std::optional<dot<Replica>> find_reused_dot(const Derived& other) const {
        return state_.store().find_conflict(other.state_.store());
    }

    /// Returns all events that this state knows.
    [[nodiscard]] const context_type& context() const& noexcept { return state_.context; }
    /// Returns the events of a temporary as a copy, since a reference would dangle.
    template <class = void>
    // NOLINTNEXTLINE(readability-const-return-type): `auto&` must still bind to the result
    [[nodiscard]] const context_type context() const&& {
        context_type same;
        causality::detail::context_access::share(state_.context, same);
        return same;
    }

    /// Returns whether `b` has all changes of `a`.
    friend bool operator<=(const Derived& a, const Derived& b) { return a.state_ <= b.state_; }
    friend bool operator==(const Derived& a, const Derived& b) { return a.state_ == b.state_; }

protected:
    friend struct causal_access;

    using state_type = causal_state<Store, Replica>;

    /// The undo log of a lent value, with the merge that writes to it. Only this constructor names that merge, so a
    /// program that lends no value does not compile it.
    struct log_type : undo_log<Store, Replica> {
        explicit log_type(const Replica* updater) noexcept
            : undo_log<Store, Replica>(updater), merge(&causal_value::merge_lent) {}

        void (causal_value::*merge)(const Derived&);
    };

    /// Returns the state, to be copied or encoded. If a part of it is lent, the update that has lent it fails.
    [[nodiscard]] const state_type& whole() const noexcept {
        loan_.note_read_of_whole();
        return state_;
    }

    /// Where to note what is done, or null: whoever lent this value may have to undo it.
    [[nodiscard]] log_type* log() const noexcept { return loan_.log(); }

    /// Whether a part of the state is lent: then nothing else is done with it.
    [[nodiscard]] bool is_away() const noexcept { return loan_.is_away(); }
    [[nodiscard]] loan_state<log_type>& loan() noexcept { return loan_; }

    /// Removes events, also those that have not arrived yet.
    void remove_events(const context_type& events) {
        auto* const log = loan_.log();
        if (log == nullptr) return state_.merge(Store(), events);
        // In a map, an event that has not arrived may belong to any key. The additions of an element are single
        // events, so a longer range is the context of a whole map.
        if (log->writer() != nullptr && !state_.context.includes(events)) {
            events.for_each_range([log](const dot_range<Replica>& r) {
                if (r.first != r.last) log->refuse(crdt_errc::foreign_value);
            });
        }
        merge_logged(Store(), events);
    }

    /// Takes a new event into the context.
    void know(const dot<Replica>& event) {
        if (auto* const log = loan_.log()) log->note(event);
        state_.context.insert(event);
        state_.prepare_to_share_context();
    }
    /// Takes new events into the context.
    void know(const dot_range<Replica>& events) {
        if (auto* const log = loan_.log()) {
            context_type news;
            news.insert_range(events);
            log->note(news);
        }
        state_.context.insert_range(events);
    }

    /// Empties the store.
    void take_all() {
        if (auto* const log = loan_.log()) log->keep_all(std::move(state_.store()));
        state_.store().clear();
    }

    /// The name of the next event of `r`.
    [[nodiscard]] expected<dot<Replica>, crdt_errc> next_event(const Replica& r) const {
        const auto event = state_.context.next(r);
        if (!event.has_value()) return unexpected(crdt_errc::dots_exhausted);
        return *event;
    }

    /// The context of all dots of a store, or of a part of one.
    template <class Part>
    [[nodiscard]] static context_type dots_of(const Part& store) {
        context_type context;
        if (store.rows_up_to(5) < 5) {
            store.for_each_dot([&context](const dot<Replica>& d) { context.insert(d); });
        } else {
            std::vector<dot<Replica>> dots;
            store.for_each_dot([&dots](const dot<Replica>& d) { dots.push_back(d); });
            context.insert_all(std::move(dots));
        }
        return context;
    }

    state_type state_;

private:
    /// Returns a copy of a lent state. If the copy throws, the result is empty, and the update fails.
    [[nodiscard, gnu::noinline]] state_type copy_for_move() noexcept {
        state_type copy;
        const auto make_copy = [&] { copy = state_type(whole()); };
        if (loan_.is_away()) {
            // The function has moved the map that called it, so the error is update_in_progress.
            coterie::detail::try_catch(make_copy, [this] { (void)loan_.refuses_change(); });
        } else {
            loan_.log()->failed_move().catch_from(make_copy);
        }
        return copy;
    }

    void assign(state_type&& state) {
        if (loan_.refuses_change()) return;
        if (auto* const log = loan_.log()) log->keep_whole(std::move(state_));
        state_ = std::move(state);
    }

    /// Prepares for a change of any kind. Returns: whether it may be made.
    [[nodiscard]] bool keep_whole() {
        if (loan_.refuses_change()) return false;
        if (auto* const log = loan_.log()) log->keep_whole(state_type(state_));
        return true;
    }

    /// Whether this is the lent value of a key, and `rows` cannot have come from a copy of it.
    ///
    /// A row of a copy is one that the key had during the update, or a new event of the writer. Any other row may
    /// stand under another key, here or at a peer, and an event under two keys is lost from both.
    [[nodiscard]] bool is_foreign(const Store& rows) const {
        const auto* const log = loan_.log();
        if (log == nullptr || log->writer() == nullptr || log->has_whole()) return false;
        context_type events = dots_of(rows);
        const context_type fresh = events.without(state_.context);
        bool is_of_others = false;
        fresh.for_each_range([&](const dot_range<Replica>& r) {
            is_of_others = is_of_others || !(r.replica == *log->writer());
        });
        events = events.without(fresh).without(alive_of(events));
        return is_of_others || (!events.empty() && !log->effects().includes(events));
    }

    [[nodiscard]] context_type alive_of(const context_type& events) const {
        std::vector<dot<Replica>> dots;
        state_.store().collect_alive(events, dots);
        context_type alive;
        alive.insert_all(std::move(dots));
        return alive;
    }

    void merge_lent(const Derived& other) {
        auto* const log = loan_.log();
        if (other.is_away()) return log->refuse(crdt_errc::update_in_progress);
        const Store& rows = other.state_.store();
        const context_type& theirs = other.state_.context;
        if (log->has_whole()) return state_.merge(rows, theirs);
        if constexpr (requires { state_.store().prepare_to_find_events(); })
            state_.store().prepare_to_find_events();
        if (is_foreign(rows)) return log->refuse(crdt_errc::foreign_value);
        context_type events = dots_of(rows);
        const context_type shared = alive_of(events);
        if (!(state_.store().select(shared) == rows.since(theirs.without(shared))))
            return log->refuse(crdt_errc::reused_dot);
        if (log->writer() == nullptr) return merge_logged(rows, theirs);
        // The context of a value in a map is that of a whole map. Only the events of this key are taken from it:
        // those that are alive in either, and those that the writer has made on a copy.
        events.merge(alive_of(theirs));
        theirs.without(state_.context).for_each_range([&](const dot_range<Replica>& r) {
            if (r.replica == *log->writer()) events.insert_range(r);
        });
        merge_logged(rows, events);
    }

    void merge_logged(const Store& rows, const context_type& events) {
        loan_.log()->keep(state_.lost_to(rows, events));
        loan_.log()->note(events.without(state_.context));
        state_.merge(rows, events);
    }

    loan_state<log_type> loan_;
};

/// For or_map and the codec: the parts of a replicated value.
struct causal_access {
    template <class Value>
    static auto& state(Value& value) noexcept {
        return value.state_;
    }
    template <class Value>
    static const auto& whole(const Value& value) noexcept {
        return value.whole();
    }
    template <class Value>
    static bool is_lent(const Value& value) noexcept {
        return value.loan_.is_lent();
    }
    // clang 16 checks the access of an alias template where it is used, so a class names the type.
    template <class Value>
    struct log_name {
        using type = Value::log_type;
    };
    template <class Value>
    using log_of = log_name<Value>::type;
    template <class Value>
    static void set_log(Value& value, log_of<Value>* log) noexcept {
        value.loan_.set_log(log);
    }
};

/// A replicated value that is lent to a function, to be changed all or not at all. Unless `keep` is called, the end
/// of the lending undoes what was done to it, also where the function throws.
template <class Value>
class lending {
public:
    [[nodiscard]] static bool is_open_on(const Value& value) noexcept {
        return causal_access::is_lent(value);
    }

    /// `writer` is the replica that updates a key, if the value is one of a map.
    explicit lending(Value& value, const Value::replica_type* writer = nullptr)
        : value_(&value), log_(writer) {
        (void)causal_access::state(value).store();  // An undo must not have to copy a shared store.
        causal_access::set_log(value, &log_);
    }
    lending(const lending&) = delete;
    lending& operator=(const lending&) = delete;
    ~lending() {
        causal_access::set_log(*value_, nullptr);
        if (!is_kept_) log_.undo(causal_access::state(*value_));
    }

    /// Calls `f(value)`, and merges a value that it returns. Returns: the delta of all of that, or an error.
    template <class F>
    [[nodiscard]] expected<Value, crdt_errc> call(F& f) {
        std::optional<Value> returned;
        const auto error =
            call_change(f, *value_, [&](Value&& x) { returned.emplace(std::move(x)); });
        if (error.has_value()) return unexpected(*error);
        return finish(returned);
    }

    /// Merges a value that the function has returned. Returns: the delta of all that was done, or an error.
    [[nodiscard]] expected<Value, crdt_errc> finish(const std::optional<Value>& returned = {}) {
        log_.failed_move().rethrow_if_any();
        auto& state = causal_access::state(*value_);
        if (log_.has_whole()) {
            // A replica only grows, so an assignment counts as a merge.
            Value assigned;
            causal_access::state(assigned) = std::move(state);
            log_.undo(state);
            value_->merge(assigned);
        }
        Value delta;
        causal_access::state(delta) = log_.delta_of(state);
        if (returned.has_value() && !(*returned == delta)) {
            value_->merge(*returned);
            causal_access::state(delta) = log_.delta_of(state);
        }
        if (const auto cause = log_.refusal()) return unexpected(*cause);
        return delta;
    }

    /// What was done stays.
    void keep() noexcept { is_kept_ = true; }

    /// What was done.
    [[nodiscard]] auto& log() noexcept { return log_; }

private:
    Value* value_;
    causal_access::log_of<Value> log_;
    bool is_kept_ = false;
};

/// Whether a store has a codec, because its parts have.
template <class Store>
inline constexpr bool is_store_encodable = requires(const Store& s, writer& w) { s.encode(w); };
template <class V, replica_name Replica, template <class, class> class Rows>
inline constexpr bool is_store_encodable<dot_values<V, Replica, Rows>> =
    encodable_with_default<V> && encodable<Replica>;
template <class Store>
    requires requires { typename Store::inner_type; }
inline constexpr bool is_store_encodable<Store> =
    encodable_with_default<typename Store::key_type> &&
    is_store_encodable<typename Store::inner_type>;

/// A replicated value over a dot store.
template <class V>
concept causal = requires(V& v) {
    typename V::store_type;
    causal_access::state(v);
};

/// Returns the number of dots in the store of a value. Complexity: linear in the keys of a map.
template <causal Value>
[[nodiscard]] std::size_t live_dot_count(const Value& value) noexcept {
    return causal_access::state(value).store().rows_up_to(static_cast<std::size_t>(-1));
}

/// Writes the context, then the store.
template <causal Value>
void encode_causal(writer& w, const Value& value) {
    const auto& state = causal_access::whole(value);
    encode_to(w, state.context);
    state.store().encode(w);
}

/// Reads the context, then the store, whose dots must all be in it, each once. `how` goes to the store's decoder.
template <causal Value, class... How>
[[nodiscard]] expected<Value, decode_error> decode_causal(reader& r, const How&... how) {
    expected<Value, decode_error> value;
    auto& state = causal_access::state(*value);
    codec<typename Value::context_type>::decode_into(r, state.context);
    if constexpr (requires { state.store().decode_here(r, state.context); }) {
        if (r.ok()) state.store().decode_here(r, state.context);
    } else if (r.ok()) {
        state.store() = Value::store_type::decode(r, state.context, how...);
    }
    if constexpr (requires { state.store().has_dot_twice(); }) {
        if (r.ok() &&
            r.count_memory(state.store().rows(),
                           sizeof(causality::dot<typename Value::replica_type>)) &&
            state.store().has_dot_twice())
            r.fail(decode_errc::invalid_value);
    }
    state.prepare_to_share_context();
    if (!r.ok()) value = unexpected(r.error());
    return value;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The context, then the store, whose dots must all be in it, each once.
template <crdt::detail::causal Value>
    requires(encodable<typename Value::context_type> &&
             crdt::detail::is_store_encodable<typename Value::store_type>)
struct codec<Value> {
    static void encode(writer& w, const Value& value) { crdt::detail::encode_causal(w, value); }
    [[nodiscard]] static expected<Value, decode_error> decode(reader& r) {
        return crdt::detail::decode_causal<Value>(r);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI
