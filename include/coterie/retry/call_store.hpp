// SPDX-License-Identifier: BSL-1.0
#pragma once

// Where an idempotency table (idempotency_table.hpp) keeps its records: the concepts for a store of your own, and the
// store in memory. For a table in an SQLite file, see adapt/sqlite_idempotency_table.hpp.

#include <concepts>
#include <cstddef>
#include <unordered_map>
#include <utility>

#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/detail/same_key.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/detail/recency_list.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// A record in a call_store, and its key.
///
/// Both are null if there is no record. They are valid until the store changes.
template <class Key, class Result>
struct stored_call {
    const Key* key = nullptr;
    const call_record<Result>* record = nullptr;
};

/// A type that keeps the records of an idempotency table.
///
/// It finds records by key, and has two queues: calls in flight, and calls that are over. A store that outlives its
/// table must be a ledger_store too.
///
/// A write that can fail returns a expected, a std::error_code, a std::errc or a status with `ok()`, and changes nothing if it
/// fails. If a write returns anything else, such as a bool or a number, the table reads back what it wrote.
template <class S, class Key, class Result>
concept call_store = requires(S& s, const Key& key, call_record<Result> record, bool is_over) {
    { s.find(key) } -> std::same_as<const call_record<Result>*>;  // null where there is none
    s.put(key, std::move(record));  // new or not, at the end of the queue that is_over() names
    s.erase(key);
    { s.size() } -> std::convertible_to<std::size_t>;
    { s.front(is_over) } -> std::same_as<stored_call<Key, Result>>;  // the oldest of a queue
};

/// A call_store that also keeps the ledger of its table.
///
/// Before each change of a record the table sets the ledger. A store on disk must write both at once, or in this order.
template <class S>
concept ledger_store = requires(S& s) {
    { s.ledger() } -> std::convertible_to<call_ledger>;  // what was set last
    s.set_ledger(call_ledger{});
};

/// Keeps the records of an idempotency table in memory.
///
/// Complexity: that of a hash table, whoever chooses the keys, since they are hashed under a secret key. Thread
/// safety: none.
template <keyed_hashable Key, class Result>
class memory_call_store {
public:
    memory_call_store() : memory_call_store(default_hash_key()) {}
    explicit memory_call_store(const hash_key& k) : nodes_(0, {k}) {}
    // The queues point to the nodes, which a move leaves where they are.
    memory_call_store(memory_call_store&& other) noexcept
        : nodes_(std::move(other.nodes_)),
          queues_{std::exchange(other.queues_[0], {}), std::exchange(other.queues_[1], {})},
          ledger_(other.ledger_) {}
    memory_call_store& operator=(memory_call_store&&) = delete;

    /// See `call_store`.
    const call_record<Result>* find(const Key& key) const {
        const auto at = nodes_.find(key);
        return at == nodes_.end() ? nullptr : &at->second.record();
    }
    void put(const Key& key, call_record<Result> record) {
        held_record own = std::move(record);  // The copy that may throw is before all changes.
        const auto [at, is_new] = nodes_.try_emplace(key, std::move(own));
        if (!is_new) {
            queue_of(at->second).remove(at->second);
            // NOLINTNEXTLINE(bugprone-use-after-move): try_emplace moves only into a new node
            at->second.held = std::move(own);
        }
        at->second.key = &at->first;
        queue_of(at->second).push_newest(at->second);
    }
    void erase(const Key& key) {
        const auto at = nodes_.find(key);
        if (at == nodes_.end()) return;
        queue_of(at->second).remove(at->second);
        nodes_.erase(at);
    }
    [[nodiscard]] std::size_t size() const noexcept { return nodes_.size(); }
    stored_call<Key, Result> front(bool is_over) const noexcept {
        const node* const first = queues_[is_over ? 1 : 0].oldest();
        if (first == nullptr) return {};
        return {first->key, &first->record()};
    }
    [[nodiscard]] const call_ledger& ledger() const noexcept { return ledger_; }
    void set_ledger(const call_ledger& l) noexcept { ledger_ = l; }

private:
    using held_record = coterie::detail::held<call_record<Result>>;

    struct node {
        explicit node(held_record&& x) noexcept : held(std::move(x)) {}
        const call_record<Result>& record() const noexcept {
            return coterie::detail::value_in(held);
        }

        held_record held;
        const Key* key = nullptr;
        node* older = nullptr;
        node* newer = nullptr;
    };
    using queue = detail::recency_list<node>;

    queue& queue_of(const node& n) noexcept { return queues_[n.record().is_over() ? 1 : 0]; }

    std::unordered_map<Key, node, coterie::detail::key_hasher<Key>,
                       coterie::detail::key_equality<Key>>
        nodes_;
    queue queues_[2];
    call_ledger ledger_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
