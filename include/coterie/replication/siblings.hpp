// SPDX-License-Identifier: BSL-1.0
#pragma once

// A value of a replicated store that loses no write. A client reads all values and a context, and writes with that
// context. The write replaces what the client has seen, and nothing else.
//
//   map.write(key, {.seen = read.context(), .value = "new"}, ...);

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// A write to a key with `siblings`: a value, and what the client has read.
template <class T>
struct sibling_update {
    /// The context of what the client has read; empty if it has read nothing.
    causality::version_vector<> seen{};
    std::optional<T> value{};  ///< the new value, or nothing to delete what the client has read

    friend bool operator==(const sibling_update&, const sibling_update&) = default;
};

/// A value of a key that keeps all writes that no client has merged. It satisfies `replicated_value`.
template <std::regular T>
class siblings {
public:
    using update = sibling_update<T>;
    static constexpr bool needs_state = true;
    static constexpr bool is_repeatable = true;
    static constexpr bool needs_quorum = false;  ///< an update names the values that it replaces

    /// Returns all values: one, unless clients have written without knowing of each other. Each is returned once, also
    /// if a write was made by two replicas because the first one was slow.
    [[nodiscard]] std::vector<T> values() const {
        std::vector<T> once;
        for (T& x : set_.values()) {
            const auto is_same = [&x](const T& y) { return coterie::detail::is_same_value(x, y); };
            if (std::ranges::none_of(once, is_same)) once.push_back(std::move(x));
        }
        return once;
    }
    /// Returns the context that a client hands back with its next write.
    [[nodiscard]] causality::version_vector<> context() const { return set_.context(); }

    /// As `replicated_value` asks.
    std::optional<siblings> apply(const update& u, const write_stamp& s) {
        if (u.value.has_value()) {
            if (!set_.put(u.seen, *u.value, s.writer).has_value()) return std::nullopt;
        } else {
            set_.remove(u.seen);
        }
        changed_ = std::max(changed_, s.time);
        return *this;
    }
    void merge(const siblings& other) {
        set_.merge(other.set_);
        changed_ = std::max(changed_, other.changed_);
    }
    [[nodiscard]] bool is_deleted() const noexcept {
        return set_.empty() && changed_ != causality::hybrid_timestamp();
    }
    [[nodiscard]] causality::hybrid_timestamp changed() const noexcept { return changed_; }
    [[nodiscard]] std::uint64_t fingerprint(const hash_key& key) const {
        if (changed_ == causality::hybrid_timestamp()) return 0;
        return hash_of(key, coterie::detail::encoding<siblings>::for_digest(*this));
    }

    friend bool operator<=(const siblings& a, const siblings& b) {
        return a.changed_ <= b.changed_ && a.set_ <= b.set_;
    }
    friend bool operator==(const siblings&, const siblings&) = default;

private:
    friend struct codec<siblings>;

    causality::dotted_version_vector_set<T> set_;
    causality::hybrid_timestamp changed_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

/// The context and the value.
template <coterie::encodable_with_default T>
struct coterie::codec<coterie::replication::sibling_update<T>> {
    using value_type = replication::sibling_update<T>;

    static void encode(writer& w, const value_type& x) {
        encode_to(w, x.seen);
        encode_to(w, x.value);
    }
    [[nodiscard]] static expected<value_type, decode_error> decode(reader& r) {
        value_type x;
        x.seen = r.value<causality::version_vector<>>();
        x.value = r.value<std::optional<T>>();
        return r.result(std::move(x));
    }
};

/// The time of the latest change, and the set.
template <coterie::encodable_with_default T>
struct coterie::codec<coterie::replication::siblings<T>> {
    using value_type = replication::siblings<T>;

    static void encode(writer& w, const value_type& x) {
        encode_to(w, x.changed_);
        encode_to(w, x.set_);
    }
    [[nodiscard]] static expected<value_type, decode_error> decode(reader& r) {
        value_type x;
        x.changed_ = r.value<causality::hybrid_timestamp>();
        x.set_ = r.value<causality::dotted_version_vector_set<T>>();
        return r.result(std::move(x));
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::replication::siblings<T...>>
    : printed_as<printed_shape::crdt_values> {};
