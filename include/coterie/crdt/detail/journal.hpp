// SPDX-License-Identifier: BSL-1.0
#pragma once

// Records the deltas of a container without dots while a user's function changes it. A comparison with a copy would
// give the same delta, but would cost the size of the container for each update.

#include <concepts>
#include <optional>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline v0::crdt::detail {

/// What was done to a value.
template <class Value>
struct journal {
    Value delta;
    /// The value before it was first assigned to or moved from, since these calls have no delta.
    std::optional<Value> before;
    /// What `delta` was at that time.
    Value delta_before;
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
        keep_whole();
        other.keep_whole();
        return *this;
    }
    ~journaled() = default;

    friend bool operator==(const journaled&, const journaled&) noexcept { return true; }

private:
    friend Derived;
    template <class Value>
    friend class journaling;
    template <class Value>
    friend class undoing;

    journaled() = default;
    journaled(const journaled& /*other*/) noexcept {}
    journaled(journaled&& other) noexcept { other.keep_whole(); }

    void record(const Derived& delta) {
        if (journal_ != nullptr) journal_->delta.merge(delta);
    }
    /// Records what `other` adds to the value. Call it before the merge.
    void record_merge(const Derived& other) {
        if (journal_ != nullptr) record(other.delta_since(static_cast<const Derived&>(*this)));
    }
    void keep_whole() {
        if (journal_ == nullptr || journal_->before.has_value()) return;
        journal_->delta_before = journal_->delta;
        journal_->before.emplace(static_cast<const Derived&>(*this));
    }

    journal<Derived>* journal_ = nullptr;
};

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

    template <class Value>
    static auto take_back(Value& value, const Value& delta) -> decltype(value.take_back(delta)) {
        value.take_back(delta);
    }
};

/// A container whose changes can be undone from their delta, since they overwrite nothing.
template <class Value>
concept undoable = has_journal<Value> && requires(Value& x) { container_access::take_back(x, x); };

/// Undoes what is done to a value until this ends, unless `keep` is called.
template <class Value>
class undoing {
public:
    explicit undoing(Value& value) : value_(&value) { value.journal_ = &journal_; }
    undoing(const undoing&) = delete;
    undoing& operator=(const undoing&) = delete;
    ~undoing() {
        if (value_ == nullptr) return;
        value_->journal_ = nullptr;
        const bool was_replaced = journal_.before.has_value();
        if (was_replaced) *value_ = std::move(*journal_.before);
        container_access::take_back(*value_, was_replaced ? journal_.delta_before : journal_.delta);
    }

    /// Returns the changed value. An assignment counts as a merge, since a replica only grows.
    [[nodiscard]] Value result() const {
        Value changed = container_access::share(*value_);
        if (journal_.before.has_value()) changed.merge(*journal_.before);
        return changed;
    }

    void keep() noexcept { std::exchange(value_, nullptr)->journal_ = nullptr; }

private:
    Value* value_;
    journal<Value> journal_;
};

/// Gives a value a journal, until this ends.
template <class Value>
class journaling {
public:
    explicit journaling(Value& value) : value_(&value) { value.journal_ = &journal_; }
    journaling(const journaling&) = delete;
    journaling& operator=(const journaling&) = delete;
    ~journaling() {
        value_->journal_ = nullptr;
        if (journal_.before.has_value()) *value_ = std::move(*journal_.before);
    }

    /// Returns the delta of all that was done. An assignment counts as a merge, since a replica only grows.
    [[nodiscard]] Value finish() {
        value_->journal_ = nullptr;
        if (journal_.before.has_value()) {
            journal_.delta.merge(value_->delta_since(*journal_.before));
            journal_.before->merge(journal_.delta);
        }
        return std::move(journal_.delta);
    }

private:
    Value* value_;
    journal<Value> journal_;
};

}  // namespace coterie::inline v0::crdt::detail
