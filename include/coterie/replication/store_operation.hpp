// SPDX-License-Identifier: BSL-1.0
#pragma once

// The operations that a `replica` asks of its store, and how a driver carries them out. Each operation ends before the
// next one begins.
//
//   auto result = replication::carry_out(store, operation);            // on whatever thread the store lives
//   node.call([&](auto& n, steady_time now, auto& out) { n.done(std::move(result), now, out); });

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/detail/leaderless/key_hash.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The value that a store holds for a key, with its bookkeeping.
template <class Value>
struct stored {
    Value value;
    /// A number of the time since which this replica has the key; 0: it has made no update. It is a part of the name
    /// under which the replica makes updates. So a replica that gives a key away and gets it again does not reuse
    /// names. The upper half is new at each start of the node, because others may have seen writes that a crash has
    /// lost here.
    std::uint64_t life = 0;
    /// Whether another node should have the key, and this one stands in. An old copy may have been deleted there.
    bool is_held = false;

    friend bool operator==(const stored&, const stored&) = default;
};

/// A key and its value, as a scan returns them.
template <class Key, class Value>
struct stored_entry {
    std::uint64_t token;
    Key key;
    Value value;
};

/// The cluster of a store, and the times that tell whether it has missed deletions. Zero means unknown.
struct store_label {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns
    std::uint64_t cluster_name = 0;        ///< the hash of the cluster's name
    std::uint64_t first_ring = 0;          ///< the hash of the first ring of a `clustered_map`
    causality::hybrid_timestamp served{};  ///< when a replica last served from the store
    causality::hybrid_timestamp
        repaired{};  ///< the store has all acknowledged writes before this time
    /// The cluster may forget deletions up to this time.
    causality::hybrid_timestamp purgeable{};
    // NOLINTEND(readability-redundant-member-init)

    friend bool operator==(const store_label&, const store_label&) = default;
};

/// Why a store did not carry out an operation.
enum class store_errc : std::uint8_t {
    /// The disk is full, and nothing has changed. To do: free some space, and try again.
    no_space,
    /// A key or a value is above a limit of the store, or of the host's messages. To do: write smaller ones, or raise the limit.
    too_large,
    /// The disk failed. What was written since the last sync may be lost. To do: end the process, and replace the disk
    /// if it fails again.
    failed,
};

[[nodiscard]] constexpr const char* describe(store_errc code) noexcept {
    switch (code) {
        case store_errc::no_space: return "the store is full";
        case store_errc::too_large: return "a key or a value is too large for the store";
        case store_errc::failed: return "the store failed";
    }
    return "unknown store error";
}

/// A store in which a replica keeps its keys, in the order of their tokens. A token is the hash of a key.
/// Keys of one token are ordered too. In a signed SQL column, store `token - 2^63`.
///
/// - `get(token, key, into)`: reads a key. Returns false if there is no such key.
/// - `put(token, key, what)` and `erase(token, key)`: change a key. All changes since the last `commit()` are one
/// batch: after a crash all of them are there, or none.
/// - `scan(first, last, after, visit)`: calls `visit(token, key, value)` for the keys with tokens from `first` to
/// `last`, in order, until it returns false. If `after` is not null, it begins after that key of token `first`.
/// - `mark()`: returns the number that `set_mark(n)` has set last, as a part of the batch; 0 at first. It has 63 bits.
/// - `sync()`: returns when everything committed is durable.
/// - `drop_damaged()` (optional): erases the rows whose damage has made a call fail, as a part of the batch. Returns
/// their tokens. The replica then copies these keys from other replicas.
/// - `label()` and `set_label(label)` (optional): as `mark` and `set_mark`, for a store_label. Without them the replica
/// cannot refuse the store of another cluster, or one that has missed deletions.
template <class S, class Key, class Value>
concept key_value_store =
    requires(S& s, std::uint64_t token, const Key& key, const Key* after, stored<Value>& into,
             bool (&visit)(std::uint64_t, const Key&, const Value&)) {
        { s.get(token, key, into) } -> std::same_as<expected<bool, store_errc>>;
        { s.put(token, key, into) } -> std::same_as<expected<void, store_errc>>;
        { s.erase(token, key) } -> std::same_as<expected<void, store_errc>>;
        { s.set_mark(token) } -> std::same_as<expected<void, store_errc>>;
        { s.mark() } -> std::same_as<std::uint64_t>;
        { s.commit() } -> std::same_as<expected<void, store_errc>>;
        { s.scan(token, token, after, visit) } -> std::same_as<expected<void, store_errc>>;
        { s.sync() } -> std::same_as<expected<void, store_errc>>;
    };

/// The kind of an operation on a store.
enum class store_action : std::uint8_t {
    read,       ///< the value of a key
    merge,      ///< `value` is merged into that of a key
    update,     ///< `update` is applied to that of a key
    forget,     ///< a key is erased if its value has nothing that `value` has not
    scan,       ///< up to `limit` keys with tokens from `token` to `last`
    read_mark,  ///< the mark, and the label
    set_mark,   ///< the mark becomes `token`
    set_label,  ///< the label becomes `label`; asked only of a store that has returned one
};

template <class Key, replicated_value Value>
struct store_result;

/// An operation that a replica asks of its store.
template <class Key, replicated_value Value>
struct store_operation {
    using result = store_result<Key, Value>;

    store_action action = store_action::read;
    std::uint64_t token = 0;
    Key key{};
    Value value{};
    std::optional<typename Value::update> update{};
    write_stamp
        stamp{};  ///< of an update; its writer's `incarnation` is for a key that is new since the node's start
    /// Treats a value that was deleted before this time as if it had never been there.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    causality::hybrid_timestamp forgotten{};
    bool is_held = false;  ///< of a merge or an update: see stored
    std::uint64_t last = 0;
    bool is_after_key = false;  ///< a scan goes on after `key`
    std::size_t limit = 0;
    /// A merge or an update fails with `too_large` if the key and its new value do not decode within these limits.
    decode_limits limits = detail::any_payload;
    /// Whether the result of a merge may be 16 times as large as `limits`. It then travels in parts.
    bool may_outgrow = false;
    /// A scan also ends when its keys and values have reached this size in bytes.
    std::size_t max_bytes = ~std::size_t{0};
    bool keeps_tokens_whole = false;  ///< a scan does not end between two keys of one token
    /// If there are any, a scan reads all keys of these tokens instead of a range.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::vector<std::uint64_t> tokens{};
    bool drops_damaged =
        false;  ///< damaged rows are erased, because other replicas have their keys
    /// A merge is refused if a stored value that was changed at this time or later hides `value`. Zero: never.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    causality::hybrid_timestamp future{};
    /// A deletion that was made after this time stays in effect despite `forgotten`, since a replica may still lack it.
    causality::hybrid_timestamp purgeable =
        causality::hybrid_timestamp::from_word(~std::uint64_t{0});
    store_label label{};  // NOLINT(readability-redundant-member-init): or g++ warns
};

/// The result of a store operation.
template <class Key, replicated_value Value>
struct store_result {
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    expected<void, store_errc> outcome{};
    /// For a read or a merge, the present value. For an update, a value that makes the same change elsewhere.
    Value value{};
    /// The fingerprint of the key with its old value, and with its new one; 0: there was none.
    std::uint64_t before = 0;
    std::uint64_t after = 0;  ///< \copydoc before
    bool is_held = false;     ///< of a read: see stored
    bool is_refused = false;  ///< the update cannot be made, or the merge is hidden by `future`
    std::vector<stored_entry<Key, Value>> entries{};
    std::uint64_t mark = 0;
    std::size_t bytes = 0;        ///< of the keys and values that a scan has read
    bool has_more = false;        ///< a scan that keeps tokens whole has ended before its range
    std::size_t tokens_done = 0;  ///< the number of `tokens` whose keys are in `entries`
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns
    std::vector<std::uint64_t> oversize{};  ///< tokens of values that are above `limits`
    std::vector<std::uint64_t> damaged{};   ///< tokens of rows that were erased as damaged
    std::optional<store_label> label{};     ///< of `read_mark`, if the store keeps one
    // NOLINTEND(readability-redundant-member-init)
};

/// Returns the fingerprint of a key with its value. It is 0 if the key was never written.
template <class Key, replicated_value Value>
[[nodiscard]] std::uint64_t fingerprint_of(const hash_key& secret, const Key& key,
                                           const Value& value) {
    const std::uint64_t print = value.fingerprint(secret);
    return print == 0 ? 0 : detail::hash_with_key(secret, key, print);
}

/// Carries out an operation on a store. `secret` is that of the cluster. Complexity: a scan is linear in `limit` and
/// `max_bytes`; the others take a few calls of the store.
template <class Key, replicated_value Value, key_value_store<Key, Value> Store>
void carry_out(Store& store, const store_operation<Key, Value>& o, const hash_key& secret,
               store_result<Key, Value>& result);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// A store with the optional functions for a label.
template <class Store>
concept labelled_store = requires(Store& store, const store_label& label) {
    { store.label() } -> std::same_as<store_label>;
    store.set_label(label);
};

/// The mark of a store that is complete for no ring.
inline constexpr std::uint64_t incomplete_mark = std::uint64_t{1} << 62;

/// Returns whether an operation treats a value as if it had never been there.
template <class Key, replicated_value Value>
bool is_forgotten(const Value& value, const store_operation<Key, Value>& o) {
    return is_deleted_before(value, o.forgotten) && value.changed() <= o.purgeable;
}

/// Returns whether other nodes can receive the new value of a key. Otherwise it could never be read or copied again.
template <class Key, replicated_value Value>
bool can_travel(const Value& value, const store_operation<Key, Value>& o,
                store_result<Key, Value>& result) {
    std::vector<std::byte> payload;
    encode_payload(o.key, value, payload);
    // Decoding a large value would be most of the cost of a small change. Its delta shows a fault of the codec as well.
    constexpr std::size_t large = std::size_t{16} << 10;
    if (payload.size() < large ? decode<std::pair<Key, Value>>(payload, o.limits).has_value()
                               : fits<Key, Value>(payload, o.limits))
        return payload.size() < large || o.action != store_action::update ||
               read_back(o.key, result.value, o.limits, payload).has_value();
    if (!o.may_outgrow || !decode<std::pair<Key, Value>>(payload, limits_in_parts(o.limits)))
        return false;
    result.oversize.push_back(o.token);
    return true;
}

template <class Key, replicated_value Value, class Store>
[[nodiscard]] expected<void, store_errc> change(Store& store, const store_operation<Key, Value>& o,
                                                const hash_key& secret,
                                                store_result<Key, Value>& result) {
    stored<Value> now;
    const auto found = store.get(o.token, o.key, now);
    if (!found.has_value()) return unexpected(found.error());
    result.before = result.after = fingerprint_of(secret, o.key, now.value);
    const bool is_update = o.action == store_action::update;
    // Some replicas forget a deletion earlier than others. It must not take along what has been made without it.
    if (*found && !is_update && is_deleted_before(o.value, o.forgotten) &&
        now.value.changed() >= o.forgotten)
        return {};
    const bool drops_deletion =
        is_update ? is_forgotten(now.value, o)
                  : o.value.changed() >= o.forgotten && is_deleted_before(now.value, o.forgotten);
    if (*found && drops_deletion) now = {.value = {}, .is_held = now.is_held};
    if (is_update) {
        write_stamp stamp = o.stamp;
        if (now.life == 0 || now.life >> 32 != stamp.writer.incarnation >> 32)
            now.life = stamp.writer.incarnation;
        stamp.writer.incarnation = now.life;
        auto delta = now.value.apply(*o.update, stamp);
        result.is_refused = !delta.has_value();
        if (result.is_refused) return {};
        result.value = *std::move(delta);
    } else {
        const bool is_ahead =
            o.future != causality::hybrid_timestamp() && now.value.changed() >= o.future;
        result.is_refused = is_ahead && o.value <= now.value && !(now.value <= o.value);
        if (result.is_refused) return {};
        now.value.merge(o.value);
    }
    const bool was_held = *found && now.is_held;
    now.is_held = o.is_held && (!*found || now.is_held);
    // A replica that has forgotten a deletion does not learn it again.
    if (!*found && is_forgotten(now.value, o)) return {};
    result.after = fingerprint_of(secret, o.key, now.value);
    if (result.after == result.before && now.is_held == was_held) return {};
    // A value that has just arrived in one message needs no check.
    if ((is_update || o.may_outgrow || !(now.value <= o.value)) &&
        !can_travel(now.value, o, result))
        return unexpected(store_errc::too_large);
    if (const auto done = store.put(o.token, o.key, now); !done.has_value()) return done;
    return store.commit();
}

template <class Key, replicated_value Value, class Store>
[[nodiscard]] expected<void, store_errc> forget(Store& store, const store_operation<Key, Value>& o,
                                                const hash_key& secret,
                                                store_result<Key, Value>& result) {
    stored<Value> now;
    const auto found = store.get(o.token, o.key, now);
    if (!found.has_value()) return unexpected(found.error());
    if (!*found) return {};
    result.before = result.after = fingerprint_of(secret, o.key, now.value);
    if (!(now.value <= o.value)) return {};
    if (const auto done = store.erase(o.token, o.key); !done.has_value()) return done;
    result.after = 0;
    return store.commit();
}

/// Adds a key that a scan has read to its result.
template <class Key, replicated_value Value>
void collect(stored_entry<Key, Value> e, const decode_limits& limits,
             std::vector<std::byte>& payload, store_result<Key, Value>& result) {
    encode_payload(e.key, e.value, payload);
    result.bytes += payload.size();
    if (!fits<Key, Value>(payload, limits)) result.oversize.push_back(e.token);
    result.entries.push_back(std::move(e));
}

template <class Key, replicated_value Value, class Store>
[[nodiscard]] expected<void, store_errc> scan_range(Store& store,
                                                    const store_operation<Key, Value>& o,
                                                    store_result<Key, Value>& result) {
    std::vector<std::byte> payload;
    bool is_full = false;
    return store.scan(o.token, o.last, o.is_after_key ? &o.key : nullptr,
                      [&](std::uint64_t token, const Key& key, const Value& value) {
                          result.has_more = is_full && token != result.entries.back().token;
                          if (result.has_more) {
                              encode_payload(key, value, payload);
                              result.bytes += payload.size();
                              return false;
                          }
                          collect<Key, Value>({token, key, value}, o.limits, payload, result);
                          is_full = result.entries.size() >= o.limit || result.bytes >= o.max_bytes;
                          return !is_full || o.keeps_tokens_whole;
                      });
}

/// A token that fails, or that would make the result too large for a message, is left for an operation of its own.
template <class Key, replicated_value Value, class Store>
[[nodiscard]] expected<void, store_errc> scan_tokens(Store& store,
                                                     const store_operation<Key, Value>& o,
                                                     store_result<Key, Value>& result) {
    std::vector<std::byte> payload;
    for (const std::uint64_t wanted : o.tokens) {
        const std::size_t entries = result.entries.size(), bytes = result.bytes;
        const auto read =
            store.scan(wanted, wanted, static_cast<const Key*>(nullptr),
                       [&](std::uint64_t token, const Key& key, const Value& value) {
                           collect<Key, Value>({token, key, value}, o.limits, payload, result);
                           return true;
                       });
        const bool is_oversize = !result.oversize.empty() || result.bytes > o.limits.max_bytes;
        if (result.tokens_done > 0 && (!read.has_value() || is_oversize)) {
            while (result.entries.size() > entries) result.entries.pop_back();
            result.bytes = bytes;
            result.oversize.clear();
            break;
        }
        if (!read.has_value()) return read;
        ++result.tokens_done;
        if (is_oversize) result.oversize.push_back(wanted);
        if (is_oversize || result.bytes >= o.max_bytes) break;
    }
    return {};
}

/// The rows and the mark change in one batch, so that no restart finds a complete store without these rows.
template <class Store>
std::vector<std::uint64_t> drop_damaged([[maybe_unused]] Store& store) {
    if constexpr (requires { store.drop_damaged(); }) {
        // The mark comes first, because an erasure cannot be taken out of the batch if the store refuses the mark.
        const std::uint64_t mark = store.mark();
        if (!store.set_mark(incomplete_mark).has_value()) return {};
        std::vector<std::uint64_t> tokens = store.drop_damaged();
        if (tokens.empty()) {
            // If this fails, a restart only compares more than it must.
            (void)store.set_mark(mark);
        } else if (store.commit().has_value()) {
            return tokens;
        }
    }
    return {};
}

}  // namespace detail

template <class Key, replicated_value Value, key_value_store<Key, Value> Store>
void carry_out(Store& store, const store_operation<Key, Value>& o, const hash_key& secret,
               store_result<Key, Value>& result) {
    result.before = result.after = 0;
    result.is_refused = false;
    result.entries.clear();
    result.bytes = result.tokens_done = 0;
    result.has_more = false;
    result.oversize.clear();
    result.damaged.clear();
    switch (o.action) {
        case store_action::read: {
            stored<Value> now;
            const auto found = store.get(o.token, o.key, now);
            result.value = detail::is_forgotten(now.value, o) ? Value() : std::move(now.value);
            result.is_held = now.is_held;
            result.outcome =
                found.has_value() ? expected<void, store_errc>() : unexpected(found.error());
            break;
        }
        case store_action::merge:
        case store_action::update: result.outcome = detail::change(store, o, secret, result); break;
        case store_action::forget: result.outcome = detail::forget(store, o, secret, result); break;
        case store_action::scan:
            result.outcome = o.tokens.empty() ? detail::scan_range(store, o, result)
                                              : detail::scan_tokens(store, o, result);
            break;
        case store_action::read_mark:
            result.outcome = {};
            result.mark = store.mark();
            if constexpr (detail::labelled_store<Store>) result.label = store.label();
            break;
        case store_action::set_mark:
            result.outcome = store.set_mark(o.token);
            if (result.outcome.has_value()) result.outcome = store.commit();
            break;
        case store_action::set_label:
            if constexpr (detail::labelled_store<Store>) result.outcome = store.set_label(o.label);
            if (result.outcome.has_value()) result.outcome = store.commit();
            break;
    }
    const bool has_failed = !result.outcome.has_value() || result.tokens_done < o.tokens.size();
    if (o.drops_damaged && has_failed) result.damaged = detail::drop_damaged(store);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

/// A version, and the five members.
template <>
struct coterie::codec<coterie::replication::store_label> {
    static void encode(writer& w, const replication::store_label& label) {
        w.fixed(version);
        w.fixed(label.cluster_name);
        w.fixed(label.first_ring);
        encode_to(w, label.served);
        encode_to(w, label.repaired);
        encode_to(w, label.purgeable);
    }
    [[nodiscard]] static expected<replication::store_label, decode_error> decode(reader& r) {
        if (r.fixed<std::uint8_t>() != version) r.fail(decode_errc::unsupported_version);
        const replication::store_label label{.cluster_name = r.fixed<std::uint64_t>(),
                                             .first_ring = r.fixed<std::uint64_t>(),
                                             .served = r.value<causality::hybrid_timestamp>(),
                                             .repaired = r.value<causality::hybrid_timestamp>(),
                                             .purgeable = r.value<causality::hybrid_timestamp>()};
        return r.result(label);
    }

private:
    static constexpr std::uint8_t version = 1;
};
