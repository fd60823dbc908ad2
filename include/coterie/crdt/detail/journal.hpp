// SPDX-License-Identifier: BSL-1.0
#pragma once

// Records the deltas of a container without dots while a user's function changes it, and can undo them. A comparison
// with a copy would do the same, but would cost the size of the container for each update.

#include <concepts>
#include <optional>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/deferred_exception.hpp>
#include <coterie/crdt/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// What was done to a value.
template <class Value>
struct journal {
    /// What is new. It is recorded before the change, so after an exception the value may lack some of it.
    Value delta;
    /// The rows that `delta` has overwritten.
    Value replaced;
    /// The value before it was first assigned to or moved from, since these calls have no delta.
    std::optional<Value> before;
    /// The deltas since then. They need not be new to `before`, so an undo must not take them out of it.
    Value later;
    deferred_exception failed_move;
};

template <class Derived>
class journaled;

/// A container that can have a journal.
template <class Value>
concept has_journal = std::derived_from<Value, journaled<Value>>;

/// The private functions of such containers.
struct container_access {
    /// Returns an equal value. A large container shares its elements with it, until either changes.
    template <class Value>
    [[nodiscard]] static Value share(const Value& value) {
        if constexpr (has_journal<Value>) {
            return value.share();
        } else {
            return value;
        }
    }

    /// Returns the rows for which `keep(fields...)` is true.
    template <class Value, class Keep>
    [[nodiscard]] static Value select(const Value& value, const Keep& keep) {
        return value.select(keep);
    }

    /// Makes later shares of a value cheaper, if it has a way to. The value stays equal.
    template <class Value>
    static void compact(Value& value) {
        if constexpr (has_journal<Value> && requires { value.compact(); }) value.compact();
    }

    /// Notes the rows that a delta is about to overwrite, if the type overwrites any.
    template <class Value>
    static void keep_replaced(const Value& value, const Value& delta, journal<Value>& done) {
        if constexpr (requires { value.keep_replaced(delta, done); })
            value.keep_replaced(delta, done);
    }

    /// Takes a delta out of a value, and moves back the rows that it had overwritten. It copies no element.
    template <class Value>
    static void undo(Value& value, const Value& delta, Value& replaced) {
        value.undo(delta, replaced);
    }
};

/// The base of a value that can have a journal. Copies do not have it.
///
/// A base is assigned and moved before the members of `Derived`, so it still sees their old contents.
template <class Derived>
class journaled {
public:
    journaled& operator=(const journaled& other) {
        if (this != &other) keep_whole();
        return *this;
    }
    journaled& operator=(journaled&& other) noexcept {
        if (needs_whole()) set_aside();
        if (other.needs_whole()) other.prepare_to_move();
        return *this;
    }
    ~journaled() = default;

    friend bool operator==(const journaled&, const journaled&) noexcept { return true; }

private:
    friend Derived;
    template <class Value>
    friend class journaling;

    journaled() = default;
    journaled(const journaled& /*other*/) noexcept {}
    journaled(journaled&& other) noexcept {
        if (other.needs_whole()) other.prepare_to_move();
    }

    void record(const Derived& delta) {
        if (journal_ == nullptr) return;
        if (journal_->before.has_value()) return journal_->later.merge(delta);
        container_access::keep_replaced(static_cast<const Derived&>(*this), delta, *journal_);
        journal_->delta.merge(delta);
    }
    /// Records what `other` adds to the value. Call it before the merge.
    void record_merge(const Derived& other) {
        if (journal_ != nullptr) record(other.delta_since(static_cast<const Derived&>(*this)));
    }

    [[nodiscard]] bool needs_whole() const noexcept {
        return journal_ != nullptr && !journal_->before.has_value();
    }
    void keep_whole() {
        if (needs_whole()) journal_->before.emplace(static_cast<const Derived&>(*this));
    }
    /// Moves the contents into the journal.
    [[gnu::noinline]] void set_aside() noexcept {
        // The journal must not see this move.
        journal<Derived>* const done = std::exchange(journal_, nullptr);
        done->before.emplace(std::move(static_cast<Derived&>(*this)));
        journal_ = done;
    }
    /// Copies the contents into the journal. If that throws, the journal takes them, and the move gets an empty value.
    [[gnu::noinline]] void prepare_to_move() noexcept {
        journal_->failed_move.catch_from([this] { keep_whole(); });
        if (needs_whole()) set_aside();
    }

    journal<Derived>* journal_ = nullptr;
};

/// Gives a value a journal. Unless `keep` is called, its end undoes what was done to the value.
template <class Value>
class journaling {
public:
    [[nodiscard]] static bool is_open_on(const Value& value) noexcept {
        return value.journal_ != nullptr;
    }

    explicit journaling(Value& value) : value_(&value) { value.journal_ = &journal_; }
    journaling(const journaling&) = delete;
    journaling& operator=(const journaling&) = delete;
    ~journaling() {
        value_->journal_ = nullptr;
        if (journal_.before.has_value()) *value_ = std::move(*journal_.before);
        if (!is_kept_) container_access::undo(*value_, journal_.delta, journal_.replaced);
    }

    /// Returns the delta of all that was done. An assignment counts as a merge, since a replica only grows.
    [[nodiscard]] expected<Value, crdt_errc> finish() {
        journal_.failed_move.rethrow_if_any();
        if (journal_.before.has_value()) {
            journal_.later.merge(value_->delta_since(*journal_.before));
            *value_ = std::move(*journal_.before);
            journal_.before.reset();
            value_->merge(journal_.later);
        }
        return journal_.delta;
    }

    void keep() noexcept { is_kept_ = true; }

private:
    Value* value_;
    journal<Value> journal_;
    bool is_kept_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
