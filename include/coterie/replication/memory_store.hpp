// SPDX-License-Identifier: BSL-1.0
#pragma once

// A store of a replica that keeps nothing when its process ends: for caches, tests and the simulated world.

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// A store of a replica in memory, which a restart empties.
///
/// It is a key_value_store. Complexity: logarithmic in the keys. Thread safety: that of a std::map.
template <class Key, class Value>
class memory_store {
public:
    /// As `key_value_store` asks.
    [[nodiscard]] expected<bool, store_errc> get(std::uint64_t token, const Key& key,
                                                 stored<Value>& into) const {
        const auto at = all_.find(place_ref{token, &key});
        if (at == all_.end()) return false;
        into = at->second;
        return true;
    }
    [[nodiscard]] expected<void, store_errc> put(std::uint64_t token, const Key& key,
                                                 const stored<Value>& what) {
        const auto at = all_.lower_bound(place_ref{token, &key});
        if (at != all_.end() && !order()(place_ref{token, &key}, at->first))
            at->second = stored<Value>(what);  // A copy that throws leaves the old value whole.
        else
            all_.emplace_hint(at, place(token, key), what);
        return {};
    }
    [[nodiscard]] expected<void, store_errc> erase(std::uint64_t token, const Key& key) {
        if (const auto at = all_.find(place_ref{token, &key}); at != all_.end()) all_.erase(at);
        return {};
    }
    [[nodiscard]] expected<void, store_errc> set_mark(std::uint64_t n) {
        mark_ = n;
        return {};
    }
    [[nodiscard]] std::uint64_t mark() const noexcept { return mark_; }
    [[nodiscard]] expected<void, store_errc> set_label(const store_label& label) {
        label_ = label;
        return {};
    }
    [[nodiscard]] store_label label() const noexcept { return label_; }
    [[nodiscard]] expected<void, store_errc> commit() { return {}; }
    [[nodiscard]] expected<void, store_errc> sync() { return {}; }
    template <class Visit>
    [[nodiscard]] expected<void, store_errc> scan(std::uint64_t first, std::uint64_t last,
                                                  const Key* after, Visit&& visit) const {
        auto at = after != nullptr ? all_.upper_bound(place_ref{first, after})
                                   : all_.lower_bound(place_ref{first, nullptr});
        for (; at != all_.end() && at->first.first <= last; ++at)
            if (!visit(at->first.first, at->first.second, at->second.value)) break;
        return {};
    }

    /// Returns the number of keys.
    [[nodiscard]] std::size_t size() const noexcept { return all_.size(); }
    /// Returns all keys and values, by token and key.
    [[nodiscard]] const auto& all() const noexcept { return all_; }

private:
    using place = std::pair<std::uint64_t, Key>;
    /// A place that does not own its key; without one it is before all keys of the token.
    struct place_ref {
        std::uint64_t token;
        const Key* key;
    };
    static bool is_less(const Key& a, const Key& b) { return coterie::detail::is_less_value(a, b); }
    struct order {
        using is_transparent = void;
        bool operator()(const place& a, const place& b) const {
            return a.first != b.first ? a.first < b.first : is_less(a.second, b.second);
        }
        bool operator()(const place& a, const place_ref& b) const {
            return a.first != b.token ? a.first < b.token
                                      : b.key != nullptr && is_less(a.second, *b.key);
        }
        bool operator()(const place_ref& a, const place& b) const {
            return a.token != b.first ? a.token < b.first
                                      : a.key == nullptr || is_less(*a.key, b.second);
        }
    };

    std::map<place, stored<Value>, order> all_;
    std::uint64_t mark_ = 0;
    store_label label_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
