// SPDX-License-Identifier: BSL-1.0
#pragma once

// The requests to a store of keys, and its answers. Every store of this room answers the same seven kinds: the one in
// memory, the one on Raft, etcd and ZooKeeper.
//
//   request ask{.what = ask.list, .keys = all_below("services/mail/")};
//   reply got = ...;                                                     // got.keys, as of got.revision
//
// A client may repeat any request but a transaction: see session.hpp.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/transaction.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// The kind of a request to a store.
enum class request_kind : std::uint8_t {
    grant,   ///< asks for a lease for `ttl`, with the number `lease` or another one
    renew,   ///< renews a lease for its whole time
    revoke,  ///< ends a lease and deletes its keys
    commit,  ///< carries out `changes` if their conditions hold
    list,    ///< lists all keys in `keys`
    /// Asks for the last key that was created before `revision` in the folder of `keys.key`. If that key is a place in
    /// a queue (lock.hpp), only places count.
    preceding,
    /// Asks for the changes of `keys` after `revision`; the answer may be empty after a while.
    poll,
    expire,  ///< ends a lease, unless it was renewed more than `revision` times; for servers only
};

[[nodiscard]] constexpr const char* describe(request_kind what) noexcept {
    switch (what) {
        case request_kind::grant: return "grant";
        case request_kind::renew: return "renew";
        case request_kind::revoke: return "revoke";
        case request_kind::commit: return "commit";
        case request_kind::list: return "list";
        case request_kind::preceding: return "preceding";
        case request_kind::poll: return "poll";
        case request_kind::expire: return "expire";
    }
    return "unknown request";
}

/// A request to a store. Its kind decides which fields are sent; the others are 0 or empty.
struct request {
    using kind = request_kind;
    /// The kinds by their short names. With `using enum`, g++ 12 crashes where a generic lambda names one.
    static constexpr kind grant = kind::grant;
    static constexpr kind renew = kind::renew;
    static constexpr kind revoke = kind::revoke;
    static constexpr kind commit = kind::commit;
    static constexpr kind list = kind::list;
    static constexpr kind preceding = kind::preceding;
    static constexpr kind poll = kind::poll;
    static constexpr kind expire = kind::expire;

    kind what{};
    std::uint64_t lease = 0;
    std::chrono::nanoseconds ttl{};
    std::uint64_t revision = 0;
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    /// For grant and renew it has client_options::marks, where a link may read and write. The codec leaves that out.
    key_range keys{};
    transaction changes{};
    // NOLINTEND(readability-redundant-member-init)

    friend bool operator==(const request&, const request&) = default;

    /// Appends the kind, such as "commit".
    void append_to(std::string& out) const { out += describe(what); }
    /// Returns the bytes that the request owns besides its own size.
    [[nodiscard]] std::size_t held_bytes() const noexcept {
        return keys.key.size() + changes.held_bytes();
    }
};

/// Why a store has not done what it was asked.
enum class store_errc : std::uint8_t {
    /// It was done, and there is no error. To do: nothing.
    none,
    /// A condition does not hold, or the lock is no longer held. To do: read again, and decide again.
    refused,
    /// The lease has ended, and nothing was done. To do: start again.
    no_lease,
    /// No server responds, or there is no quorum; nothing was done. To do: try again later.
    unavailable,
    /// The response is lost, and the request may be applied. To do: read whether it was done.
    no_answer,
    /// The store cannot have such a key, or the transaction changes a key twice. To do: correct the program.
    invalid,
    /// The store is full, or a request or response exceeds its limit. To do: use smaller values or ranges, or delete keys.
    too_large,
    /// The user has no right to do this. To do: change the rights in the store.
    denied,
    // Of a client, never of a store:
    /// Others had the lock for all of `wait`. To do: try again later.
    timed_out,
    /// The caller has given up, or its client has ended. To do: nothing.
    cancelled,
    /// A handler has called a function that waits. To do: call it on another thread.
    in_handler,
    /// The address, the TLS files or an option do not fit the store; nothing was done. To do: see the reason.
    misconfigured,
};

[[nodiscard]] constexpr const char* describe(store_errc code) noexcept {
    switch (code) {
        case store_errc::none: return "no error";
        case store_errc::refused: return "a condition does not hold";
        case store_errc::no_lease: return "the lease has ended";
        case store_errc::unavailable: return "the store is unreachable, or has no quorum";
        case store_errc::no_answer: return "no response: the request may or may not be applied";
        case store_errc::invalid: return "invalid key, or a key changed twice";
        case store_errc::too_large: return "request or response too large for the store";
        case store_errc::denied: return "permission denied by the store";
        case store_errc::timed_out: return "not acquired before the timeout";
        case store_errc::cancelled: return "cancelled by the caller";
        case store_errc::in_handler: return "a handler must not wait for the store";
        case store_errc::misconfigured: return "the options do not fit the store";
    }
    return "unknown error of a store";
}

/// The answer of a store.
struct reply {
    store_errc error{};
    /// The revision of the store; of a transaction, the one that it made.
    std::uint64_t revision = 0;
    /// Of grant: the number of the lease, which may differ from the requested one.
    std::uint64_t lease = 0;
    std::chrono::nanoseconds ttl{};  ///< of grant and renew: how long the lease lasts
    /// Of poll: `keys` has all keys, because the store does not have the single changes.
    bool is_whole = false;
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::vector<key_value> keys{};
    /// The text of the server or the link for `error`, if there is one. The codec leaves it out.
    std::string reason{};
    // NOLINTEND(readability-redundant-member-init)
    /// Whether the store may be beyond `revision`, which is then only that of the keys. The codec leaves it out.
    bool is_lower_bound = false;
    /// Of a poll without keys: whether earlier changes may still be on their way. The codec leaves it out.
    bool may_lag = false;

    friend bool operator==(const reply&, const reply&) = default;
};

/// A message between clients and servers of this library.
struct store_message {
    std::uint64_t number = 0;  ///< the number of the request; the answer has the same
    bool is_answer = false;
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    request asked{};
    reply answer{};
    // NOLINTEND(readability-redundant-member-init)

    friend bool operator==(const store_message&, const store_message&) = default;

    /// Appends the kind of the request, such as "commit", or "answer".
    void append_to(std::string& out) const {
        if (is_answer)
            out += answer.error == store_errc::none ? "answer" : "refusal";
        else
            asked.append_to(out);
    }
};

namespace detail {

/// Returns whether the store, or a proxy before it, has refused a request that it may take after an operator has acted.
[[nodiscard]] constexpr bool is_refusal(store_errc error) noexcept {
    return error == store_errc::denied || error == store_errc::misconfigured ||
           error == store_errc::too_large;
}

/// A reply about a lease may have one entry in `keys` with this value, whose `created` is the id of the Raft cluster. The
/// number is the version of that entry. Clients of 0.3.0 ignore it, whereas they would refuse a new field.
inline constexpr const char* cluster_entry = "cluster 1";

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination

/// Encodes the kind, and then the fields that this kind has.
template <>
struct coterie::codec<coterie::coordination::request> {
    using request = coterie::coordination::request;
    using key_range = coterie::coordination::key_range;

    static void encode(writer& w, const request& q) {
        w.fixed(static_cast<std::uint8_t>(q.what));
        if (has_lease(q)) w.varint(q.lease);
        if (q.what == request::kind::grant) w.svarint(q.ttl.count());
        if (has_revision(q)) w.varint(q.revision);
        if (has_keys(q)) {
            w.string(q.keys.key);
            w.boolean(q.keys.is_prefix);
        }
        if (q.what == request::kind::commit) {
            encode_to(w, q.changes.when);
            encode_to(w, q.changes.then);
        }
    }
    [[nodiscard]] static expected<request, decode_error> decode(reader& r) {
        using coterie::coordination::change;
        using coterie::coordination::condition;
        request q;
        const auto what = r.fixed<std::uint8_t>();
        if (what > static_cast<std::uint8_t>(request::kind::expire))
            return r.fail(decode_errc::invalid_value);
        q.what = static_cast<request::kind>(what);
        if (has_lease(q)) q.lease = r.varint();
        if (q.what == request::kind::grant) q.ttl = std::chrono::nanoseconds(r.svarint());
        if (has_revision(q)) q.revision = r.varint();
        if (has_keys(q)) {
            q.keys.key = r.value<std::string>();
            q.keys.is_prefix = r.boolean();
        }
        if (q.what == request::kind::commit) {
            q.changes.when = r.value<std::vector<condition>>();
            q.changes.then = r.value<std::vector<change>>();
        }
        return r.result(std::move(q));
    }

private:
    static bool has_lease(const request& q) noexcept {
        return q.what <= request::kind::revoke || q.what == request::kind::expire;
    }
    static bool has_revision(const request& q) noexcept {
        return q.what >= request::kind::preceding;
    }
    static bool has_keys(const request& q) noexcept {
        return q.what >= request::kind::list && q.what <= request::kind::poll;
    }
};

/// Encodes the fields in order.
template <>
struct coterie::codec<coterie::coordination::reply> {
    using reply = coterie::coordination::reply;

    static void encode(writer& w, const reply& a) {
        w.fixed(static_cast<std::uint8_t>(a.error));
        w.varint(a.revision);
        w.varint(a.lease);
        w.svarint(a.ttl.count());
        w.boolean(a.is_whole);
        encode_to(w, a.keys);
    }
    [[nodiscard]] static expected<reply, decode_error> decode(reader& r) {
        reply a;
        const auto error = r.fixed<std::uint8_t>();
        if (error > static_cast<std::uint8_t>(coterie::coordination::store_errc::denied))
            return r.fail(decode_errc::invalid_value);
        a.error = static_cast<coterie::coordination::store_errc>(error);
        a.revision = r.varint();
        a.lease = r.varint();
        a.ttl = std::chrono::nanoseconds(r.svarint());
        a.is_whole = r.boolean();
        a.keys = r.value<std::vector<coterie::coordination::key_value>>();
        return r.result(std::move(a));
    }
};

/// Encodes the number, and then the request or the answer.
template <>
struct coterie::codec<coterie::coordination::store_message> {
    using message = coterie::coordination::store_message;

    static void encode(writer& w, const message& m) {
        w.varint(m.number);
        w.boolean(m.is_answer);
        if (m.is_answer)
            encode_to(w, m.answer);
        else
            encode_to(w, m.asked);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r) {
        message m;
        m.number = r.varint();
        m.is_answer = r.boolean();
        if (m.is_answer)
            m.answer = r.value<coterie::coordination::reply>();
        else
            m.asked = r.value<coterie::coordination::request>();
        return r.result(std::move(m));
    }
};
