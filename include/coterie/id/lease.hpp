// SPDX-License-Identifier: BSL-1.0
#pragma once

// The right to use a worker id. Two processes with one worker id make the same Snowflakes. So a coordinator leases the
// id to one process, and to nobody else until the lease has expired. The lease has a fencing token. Storage can refuse
// a writer whose token is smaller than one that it has seen.
// If you assign worker ids by hand, take `static_lease`.

#include <array>
#include <atomic>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <type_traits>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layout.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The right to make ids as `worker`, with timestamps between `from` and `expires`.
struct worker_lease {
    std::uint64_t worker = 0;
    wall_time expires = no_limit;
    /// Larger than the token of every earlier lease of this worker id.
    std::uint64_t fencing_token = 0;
    /// Earlier timestamps belong to earlier holders. A generator starts here, as it does at a high-water mark.
    wall_time from = wall_time::min();

    /// Returns a message if `expires` is what a time such as sys_seconds::max() overflows to, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(expires);
        return nullptr;
    }

    friend constexpr bool operator==(const worker_lease&, const worker_lease&) = default;
};

/// A type that holds a lease. `current()` returns the lease as it is now, from any thread.
template <class L>
concept lease_source = requires(std::remove_reference_t<L>& lease) {
    { lease.current() } noexcept -> std::same_as<worker_lease>;
};

/// A worker id that you assign by hand, and that never expires.
class static_lease {
public:
    /// Takes the whole worker id: all node fields side by side. If a layout has several, call `from_fields`.
    explicit constexpr static_lease(std::uint64_t worker) noexcept : worker_(worker) {}

    /// Makes the worker id from a number for each node field of a layout, in the layout's order:
    ///
    ///   auto lease = id::static_lease::from_fields<id::layouts::twitter>(datacenter, worker);
    ///
    /// Errors: node_too_large if a number is negative or does not fit its field.
    template <snowflake_layout Layout, std::integral... Number>
    [[nodiscard]] static constexpr expected<static_lease, id_errc> from_fields(
        Number... numbers) noexcept;

    /// Returns the same lease always.
    [[nodiscard]] constexpr worker_lease current() const noexcept { return {.worker = worker_}; }

private:
    std::uint64_t worker_;
};

template <snowflake_layout Layout, std::integral... Number>
constexpr expected<static_lease, id_errc> static_lease::from_fields(Number... numbers) noexcept {
    static_assert(sizeof...(Number) == detail::role_count<Layout>(field_role::node),
                  "from_fields takes one number for each node field of the layout");
    // A negative number becomes too large for any field.
    const std::array<std::uint64_t, sizeof...(Number)> values{
        static_cast<std::uint64_t>(numbers)...};
    auto value = values.begin();
    std::uint64_t worker = 0;
    for (const layout_field& each : Layout::fields) {
        if (each.role != field_role::node) continue;
        if (*value > detail::ones(each.bits)) return unexpected(id_errc::node_too_large);
        worker = worker << each.bits | *value;
        ++value;
    }
    return static_lease(worker);
}

namespace detail {

/// A lease that one thread renews and replaces while generators read it.
///
/// A generator that shares it stops when the lease is replaced. Its `adopt()` takes the new lease.
/// Thread safety: `current` from any number of threads, while one thread calls `renew` and `replace`. No thread waits
/// for another. A reader never sees a mix of two leases.
template <class Sharing>
class basic_renewable_lease {
public:
    explicit basic_renewable_lease(const worker_lease& lease) noexcept { write(slots_[0], lease); }

    /// Sets a new end of the same lease. An earlier time ends it early.
    void renew(wall_time expires) noexcept {
        COTERIE_DETAIL_REQUIRE_VALID(worker_lease{.expires = expires});
        slot& now = slots_[version_.load(std::memory_order_relaxed) % 2];
        now.expires.store(expires.time_since_epoch().count(), std::memory_order_release);
    }

    /// Replaces the lease by another one: of another worker id, or of the same with a larger fencing token.
    void replace(const worker_lease& lease) noexcept {
        const std::uint64_t next = version_.load(std::memory_order_relaxed) + 1;
        write(slots_[next % 2], lease);
        version_.store(next, std::memory_order_release);
    }

    /// Returns the lease as it was renewed or replaced last.
    [[nodiscard]] worker_lease current() const noexcept {
        for (std::uint64_t version = version_.load(std::memory_order_acquire);;) {
            const slot& now = slots_[version % 2];
            const worker_lease lease{
                now.worker.load(std::memory_order_acquire),
                wall_time(std::chrono::nanoseconds(now.expires.load(std::memory_order_acquire))),
                now.fencing_token.load(std::memory_order_acquire),
                wall_time(std::chrono::nanoseconds(now.from.load(std::memory_order_acquire)))};
            // A slot is written again only after the version has changed. Whoever sees one of its new words,
            // which are released, sees that change here.
            const std::uint64_t after = version_.load(std::memory_order_acquire);
            if (after == version) [[likely]]
                return lease;
            version = after;
        }
    }

private:
    struct slot {
        typename Sharing::template cell<std::uint64_t> worker{0};
        typename Sharing::template cell<std::uint64_t> fencing_token{0};
        typename Sharing::template cell<std::int64_t> expires{0};
        typename Sharing::template cell<std::int64_t> from{0};
    };

    static void write(slot& to, const worker_lease& lease) noexcept {
        COTERIE_DETAIL_REQUIRE_VALID(lease);
        to.worker.store(lease.worker, std::memory_order_release);
        to.fencing_token.store(lease.fencing_token, std::memory_order_release);
        to.from.store(lease.from.time_since_epoch().count(), std::memory_order_release);
        to.expires.store(lease.expires.time_since_epoch().count(), std::memory_order_release);
    }

    std::array<slot, 2> slots_;  // the next lease is written beside the one that is read
    typename Sharing::template cell<std::uint64_t> version_{
        0};  // how often it was replaced; its last bit says which slot
};

}  // namespace detail

/// A lease that your program renews while generators in any thread use it.
using renewable_lease = detail::basic_renewable_lease<coterie::detail::shared_by_threads>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id

// --- details ---------------------------------------------------------------------------------------

template <>
struct coterie::detail::printer<coterie::id::worker_lease> {
    static void write(auto& out, const id::worker_lease& x) {
        out("worker ", x.worker, ", fencing token ", x.fencing_token);
        if (x.from != wall_time::min()) out(", from ", x.from.time_since_epoch().count(), "ns");
        if (x.expires != decltype(x.expires)::max())
            out(", until ", x.expires.time_since_epoch().count(), "ns");
    }
};
