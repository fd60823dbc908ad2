// SPDX-License-Identifier: BSL-1.0
#pragma once

// Writes to the store of an idempotency table, and finds out whether each write succeeded. call_store.hpp has the rules.

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/succeeds.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/call_store.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail {

struct no_store_error {};

/// A status as Abseil, gRPC, LevelDB and RocksDB have it.
template <class T>
concept ok_status = requires(const T& status) {
    { status.ok() } -> std::same_as<bool>;
};

template <class T>
concept plain_error =
    std::is_arithmetic_v<T> || std::is_enum_v<T> || coterie::detail::status_like<T> || ok_status<T>;

/// Returns the part of a failed write's result that is worth keeping.
template <class Written>
constexpr auto store_error_in([[maybe_unused]] const Written& written) {
    if constexpr (!plain_error<Written> || !std::is_copy_constructible_v<Written>) {
        return no_store_error();
    } else if constexpr (coterie::detail::is_std_expected<Written>) {
        return written.error();
    } else {
        return written;
    }
}

/// Returns whether a write has moved a time to `wanted`. A database may round it down to its own unit.
constexpr bool is_stored_time(steady_time found, steady_time wanted) noexcept {
    for (const std::int64_t unit : {1'000, 1'000'000, 1'000'000'000}) {
        const std::int64_t stored = found.time_since_epoch().count();
        if (stored % unit == 0 && stored / unit == wanted.time_since_epoch().count() / unit)
            return true;
    }
    return found >= wanted;
}

template <class Key, class Result, class Store>
class store_writer {
    using put_result = decltype(std::declval<Store&>().put(std::declval<const Key&>(),
                                                           std::declval<call_record<Result>>()));

public:
    using error = decltype(detail::store_error_in(
        std::declval<
            std::conditional_t<std::is_void_v<put_result>, no_store_error, put_result>>()));

    /// Sets the ledger, and then the record. Returns: whether both are stored.
    bool put(Store& store, const call_ledger& ledger, const Key& key, call_record<Result> record) {
        const auto is_stored = [&store, &key, token = record.token, until = record.until,
                                is_over = record.is_over()] {
            const call_record<Result>* const found = store.find(key);
            return found != nullptr && found->token == token && found->is_over() == is_over &&
                   is_stored_time(found->until, until);
        };
        return set_ledger(store, ledger) &&
               succeeds([&]() -> decltype(auto) { return store.put(key, std::move(record)); },
                        is_stored);
    }

    /// Sets the ledger, and then erases a record. Returns: whether both are done.
    bool erase(Store& store, const call_ledger& ledger, const Key& key) {
        return set_ledger(store, ledger) &&
               succeeds([&]() -> decltype(auto) { return store.erase(key); },
                        [&] { return store.find(key) == nullptr; });
    }

    [[nodiscard]] const std::optional<error>& last_error() const noexcept { return last_error_; }

private:
    bool set_ledger([[maybe_unused]] Store& store, [[maybe_unused]] const call_ledger& ledger) {
        if constexpr (ledger_store<Store>) {
            const auto is_stored = [&] {
                const call_ledger found = store.ledger();
                return found.last_token == ledger.last_token &&
                       is_stored_time(found.horizon, ledger.horizon);
            };
            return succeeds([&]() -> decltype(auto) { return store.set_ledger(ledger); },
                            is_stored);
        } else {
            return true;
        }
    }

    template <class Write>
    bool succeeds(const Write& write, [[maybe_unused]] const auto& is_visible) {
        using written_type = std::remove_cvref_t<std::invoke_result_t<const Write&>>;
        if constexpr (std::is_void_v<written_type>) {
            write();
            return true;
        } else {
            const auto& written = write();
            if constexpr (coterie::detail::status_like<written_type>) {
                if (coterie::detail::is_success(written)) return true;
            } else if constexpr (ok_status<written_type>) {
                if (written.ok()) return true;
            } else {
                if (is_visible()) return true;
            }
            last_error_.reset();
            if constexpr (std::is_same_v<decltype(detail::store_error_in(written)), error>)
                last_error_.emplace(detail::store_error_in(written));
            return false;
        }
    }

    std::optional<error> last_error_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry::detail
