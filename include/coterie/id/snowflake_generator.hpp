// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes Snowflakes of one worker, for any number of threads and without a lock. It never repeats an id, whatever the
// clock does. A lease says who has the worker id and until when. A high-water mark prevents repeated ids after a
// restart. A child of fork() makes no ids until it has a worker id of its own.
//
//   id::snowflake_generator ids(filtered_clock{}, id::layouts::discord{}, id::static_lease(3), adapt::file_mark("3.mark"));
//   auto order = ids.next();           // expected<id::snowflake<...>, id::id_error>; may wait
//   auto soon  = ids.try_next();       // never waits; the error says how long it would take
//   auto block = ids.reserve(64);      // up to 64 ids for one thread
//
// One 64-bit word holds the next (time, sequence). Each id is one compare-exchange of max(now, next) on it. A thread
// that waits holds nothing that another one needs. On the machine's clock the word belongs to the process: all
// generators of one layout and worker id use the same one, so a second generator repeats no id of the first.
//
// Source: Twitter, "Announcing Snowflake", 2010; the shared word of (time, sequence) is common practice.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/environment_parts.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/core/environment.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fork.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/id/bits128.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/detail/default_mark.hpp>
#include <coterie/id/detail/lock_number.hpp>
#include <coterie/id/detail/offered_leases.hpp>
#include <coterie/id/detail/process_words.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layout.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The first sequence number of a new unit of time.
enum class sequence_start : std::uint8_t {
    zero,  ///< starts at 0; with little traffic all ids are 0 modulo most numbers of shards
    carry_over,  ///< goes on where it stopped: spreads ids over shards; a unit that begins late has fewer ids
    random,  ///< starts anywhere in the lower half, by a keyed hash of the time
};

/// The options of a generator of Snowflakes. A negative duration counts as zero,
/// unless it is an overflowed maximum: see `no_limit`.
struct snowflake_options {
    clock_policy clock{};
    sequence_start start = sequence_start::zero;
    /// The key of sequence_start::random. Take a random number if nobody may predict the sequence.
    std::uint64_t start_key = 0;
    /// Ids end this long before the lease does. A clock that is wrong by less does no harm.
    std::chrono::nanoseconds lease_margin = std::chrono::milliseconds(500);
    /// The time by which the mark is written ahead. A shorter one needs more writes. With a longer one a restart may
    /// wait longer. It must be finite.
    std::chrono::milliseconds mark_ahead = std::chrono::seconds(1);

    /// Returns a message that names an invalid option, or null if all are valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(lease_margin);
        if (const char* const bad = coterie::detail::find_bad_mark_ahead(mark_ahead)) return bad;
        if (start > sequence_start::random) return "start: expected zero, carry_over or random";
        return clock.find_bad();
    }
};

/// Some ids in a row for one thread, made by snowflake_generator::reserve.
///
/// The ids have the time of the reservation, so use them soon. Ids that you do not use are lost. A block moves and is
/// never copied, because a copy would give the same ids again. A block is empty after it was moved from, in a child of
/// fork(), and when its generator has adopted another lease. It must not outlive its generator.
/// Complexity: an increment for each id. Thread safety: none; a block belongs to one thread.
template <snowflake_layout Layout>
class snowflake_block {
public:
    constexpr snowflake_block() = default;
    constexpr snowflake_block(snowflake_block&& other) noexcept
        : next_(other.next_),
          left_(std::exchange(other.left_, 0)),
          home_(other.home_),
          adoption_(other.adoption_) {}
    constexpr snowflake_block& operator=(snowflake_block&& other) noexcept {
        next_ = other.next_;
        left_ = std::exchange(other.left_, 0);
        home_ = other.home_;
        adoption_ = other.adoption_;
        return *this;
    }

    /// Returns true if no ids are left. `size` returns their number.
    [[nodiscard]] bool empty() const noexcept { return left_ == 0 || !is_valid(); }
    [[nodiscard]] std::size_t size() const noexcept { return empty() ? 0 : left_; }

    /// Returns the next id, or nothing if the block is empty.
    [[nodiscard]] std::optional<snowflake<Layout>> next() noexcept {
        if (empty()) [[unlikely]]
            return std::nullopt;
        --left_;
        const std::uint64_t value = next_;
        next_ += step;
        return detail::unchecked::make<Layout>(value);
    }

private:
    template <snowflake_layout L, class Clock, class Lease, class Mark, class Sleeper,
              class Sharing>
        requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
    friend class snowflake_generator;

    static constexpr std::uint64_t step = detail::place_role<Layout>(field_role::sequence, 1);

    snowflake_block(snowflake<Layout> first, std::size_t size,
                    const fork_wiped<std::uint64_t>& home, std::uint64_t adoption) noexcept
        : next_(first.value()), left_(size), home_(&home), adoption_(adoption) {}

    [[nodiscard]] bool is_valid() const noexcept {
        const std::uint64_t* const here = home_->peek();
        return here != nullptr && *here == adoption_;
    }

    std::uint64_t next_ = 0;
    std::size_t left_ = 0;
    const fork_wiped<std::uint64_t>* home_ = nullptr;
    std::uint64_t adoption_ = 0;
};

/// Makes Snowflakes of one worker, for any number of threads.
///
/// `Clock` may be an environment, as in `snowflake_generator<twitter, any_environment>`. On an environment's clock, also
/// through a filtered_clock, the sleeper is by default that of the environment.
/// A clock, lease, mark or sleeper may be a reference type: then the generator shares it, and several threads read the
/// clock. With a manual clock `next`, `next_n` and `reserve` can wait only by a manual_sleeper.
/// The worker id is all node fields of the layout, side by side. All ids differ. The ids of one thread grow while the
/// worker id is the same, if id_type::is_monotonic.
/// The machine's clocks are system_clock, coarse_clock, std::chrono::system_clock, that of an environment which is not
/// simulated, and a filtered_clock over one of them. On these, the generators of one layout and worker id in a process
/// share one sequence, whether they live together or one after another. On any other clock each has its own.
/// Every generator applies its own policy, lease and mark. Ids that another one made ahead of the clock count as a
/// regression, so a new generator does not clear clock_regressed.
/// On the machine's clocks and without a mark, the first generator of a layout in a process blocks for one unit of time
/// when it is constructed or adopts a lease. It does not if that takes longer than options.clock.max_wait.
/// With a file_mark, one process at a time makes the ids of a layout and worker id. Another one gets worker_in_use,
/// and starts at the mark once the first has ended or destroyed its generators. So does a second generator of the
/// same process, unless both are on the machine's clocks.
///
/// Errors: clock_regressed, sequence_exhausted (the policy in the options decides about both); before_epoch,
/// time_exhausted; lease_expired; forked; node_too_large if the worker id does not fit the layout; mark_failed,
/// mark_busy, worker_in_use; no_memory. After an error the next call goes on.
/// Complexity: one clock read and one compare-exchange. Once in each unit of time the lease and the mark are checked,
/// and for each id that is ahead of the clock.
/// Thread safety: next, try_next, next_n and reserve from any number of threads.
template <snowflake_layout Layout, class Clock = system_clock, class Lease = static_lease,
          class Mark = no_mark,
          class Sleeper = coterie::detail::from_clock_or<Clock, blocking_sleeper>,
          class Sharing = coterie::detail::shared_by_threads>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
class snowflake_generator {
public:
    using id_type = snowflake<Layout>;
    using block_type = snowflake_block<Layout>;

    /// Starts after the mark. If the lease or the mark is wrong, every call returns that error.
    snowflake_generator(Lease lease, const snowflake_options& options, Clock clock, Mark mark,
                        Sleeper sleeper = Sleeper());

    /// Starts after a high-water mark, and deduces all template arguments:
    ///
    ///   id::snowflake_generator ids(id::layouts::twitter{}, id::static_lease(3), adapt::file_mark("3.mark"));
    ///
    /// The generator owns temporaries, and copies a static_lease or a mark whose `store` is const, such as a file_mark.
    /// It keeps a reference to any other lease or mark, which must outlive it.
    template <class LayoutTag>
        requires std::is_same_v<LayoutTag, Layout>
    snowflake_generator(LayoutTag, Lease lease, Mark mark, const snowflake_options& options = {})
        : snowflake_generator(std::forward<Lease>(lease), options,
                              coterie::detail::default_clock<Clock>(), std::forward<Mark>(mark)) {}

    /// Does the same on a clock, which it owns if it is a temporary. A mark makes one wrong reading last, so a service
    /// passes a filtered_clock.
    template <std::same_as<Layout> LayoutTag>
        requires(!environment<Clock>)
    snowflake_generator(Clock clock, LayoutTag, Lease lease, Mark mark,
                        const snowflake_options& options = {})
        : snowflake_generator(std::forward<Lease>(lease), options, std::forward<Clock>(clock),
                              std::forward<Mark>(mark)) {}

    /// Does the same with the clock and the sleeper of an environment.
    template <coterie::detail::gives_environment_for<Clock> Environment,
              std::same_as<Layout> LayoutTag>
    snowflake_generator(Environment&& env, LayoutTag, Lease lease, Mark mark,
                        const snowflake_options& options = {})
        : snowflake_generator(std::forward<Lease>(lease), options,
                              coterie::detail::environment_in(env), std::forward<Mark>(mark)) {}

    /// These three omit the mark. If `Mark` is no_mark, they compile only in a test_environment.
    // With a default argument instead, g++ would not name the caller's line in that error.
    explicit snowflake_generator(Lease lease, const snowflake_options& options = {},
                                 Clock clock = coterie::detail::default_clock<Clock>())
        : snowflake_generator(std::forward<Lease>(lease), options, std::forward<Clock>(clock),
                              detail::default_mark<Mark, Clock>()) {}
    template <std::same_as<Layout> LayoutTag>
    snowflake_generator(LayoutTag, Lease lease) : snowflake_generator(std::forward<Lease>(lease)) {}
    template <class ClockOrEnvironment, std::same_as<Layout> LayoutTag>
    snowflake_generator(ClockOrEnvironment&& first, LayoutTag layout, Lease lease)
        : snowflake_generator(std::forward<ClockOrEnvironment>(first), layout,
                              std::forward<Lease>(lease), detail::default_mark<Mark, Clock>()) {}

    snowflake_generator(const snowflake_generator&) = delete;
    snowflake_generator& operator=(const snowflake_generator&) = delete;

    /// Returns the next id. It may wait, at most options.clock.max_wait, if the policy says so.
    [[nodiscard]] expected<id_type, id_error> next() {
        if (std::uint64_t number = 0; claim_soon(number)) [[likely]]
            return assemble(number);
        const auto claimed = claim_waiting(1);
        if (!claimed.has_value()) [[unlikely]]
            return unexpected(claimed.error());
        return assemble(claimed->first);
    }

    /// Returns the next id, and never waits for the clock. The error says how long a wait would take. With a mark,
    /// some calls write it, and take as long as that does.
    [[nodiscard]] expected<id_type, id_error> try_next() {
        if (std::uint64_t number = 0; claim_soon(number)) [[likely]]
            return assemble(number);
        const auto claimed = claim(1);
        if (!claimed.has_value()) [[unlikely]]
            return unexpected(claimed.error());
        return assemble(claimed->first);
    }

    /// Fills all of `out`. It may wait as next does, for each unit of time that it needs.
    /// After an error do not use the contents of `out`.
    [[nodiscard]] expected<void, id_error> next_n(std::span<id_type> out);

    /// Returns up to `n` ids in a row, of one unit of time. The block has at least one id, and fewer than `n` if the
    /// unit has no more. It may wait as next does. Requires: n > 0.
    [[nodiscard]] expected<block_type, id_error> reserve(std::size_t n) {
        COTERIE_ASSERT(n > 0);
        const auto claimed = claim_waiting(n);
        if (!claimed.has_value()) [[unlikely]]
            return unexpected(claimed.error());
        return block_type(assemble(claimed->first), claimed->size, home_, adoption_);
    }

    /// Takes another lease: in a child process after fork(), or when the old one was lost. If the worker id changes,
    /// its mark must change too: call `adopt(lease, mark)`. The generator checks the lease and writes the mark before
    /// the next id.
    ///
    /// Errors: forked, if this is a child process and the generator had that lease, or a later one of the same worker
    /// id, before the fork; node_too_large, mark_failed, time_exhausted, no_memory. After an error there are no ids
    /// until another adopt succeeds.
    /// A generator remembers the leases of 8 worker ids. If it had more, a child cannot adopt any other worker id:
    /// make a new generator.
    /// Thread safety: none; call it while no other thread uses the generator.
    [[nodiscard]] expected<void, id_error> adopt(Lease lease)
        requires(!std::is_reference_v<Lease>)
    {
        lease_ = std::move(lease);
        return adopt();
    }
    /// \copydoc adopt(Lease)
    [[nodiscard]] expected<void, id_error> adopt(Lease lease, Mark mark)
        requires(!std::is_reference_v<Lease> && !std::is_reference_v<Mark>)
    {
        mark_ = std::move(mark);
        return adopt(std::move(lease));
    }

    /// Takes the new lease of a shared lease, after a call such as renewable_lease::replace. It does not notice a
    /// lease that was put there before a fork and not adopted.
    [[nodiscard]] expected<void, id_error> adopt();
    /// \copydoc adopt()
    [[nodiscard]] expected<void, id_error> adopt(Mark mark)
        requires(std::is_reference_v<Lease> && !std::is_reference_v<Mark>)
    {
        mark_ = std::move(mark);
        return adopt();
    }

    /// Returns the lease that ids are made under, as it was renewed last. Store its fencing token with what you write
    /// under these ids. If the generator has adopted none, it returns the lease that it was given.
    [[nodiscard]] worker_lease lease() const noexcept {
        const worker_lease now = lease_.current();
        return !is_usable() || is_same(now, *adopted_) ? now : *adopted_;
    }

private:
    static constexpr unsigned sequence_bits = id_type::sequence_bits;
    static constexpr std::uint64_t sequence_mask = detail::ones(sequence_bits);
    static constexpr std::uint64_t max_unit = detail::ones(id_type::timestamp_bits);
    static constexpr auto unit_ms = static_cast<std::uint64_t>(detail::unit_ms<Layout>);

    /// (time, sequence) as one number: the time above, the sequence below. This one is never used, so that
    /// the number after every used one exists.
    static constexpr std::uint64_t last_number =
        detail::ones(id_type::timestamp_bits + sequence_bits);

    /// No unit has this number: a time field has fewer than 64 bits.
    static constexpr std::uint64_t no_unit = std::numeric_limits<std::uint64_t>::max();

    /// The time between two attempts at a lock of another process.
    static constexpr std::chrono::milliseconds other_process_pause{10};

    using cell = typename Sharing::template cell<std::uint64_t>;

    static constexpr std::int64_t epoch_ms() noexcept { return detail::epoch_ms<Layout>(); }

    static constexpr bool may_share_word =
        coterie::detail::may_show_machine_time<coterie::detail::wall_clock_of<Clock>>;

    /// The word that holds one more than the last number. It only grows. Requires: `adopt` has succeeded once.
    [[nodiscard]] auto& word() noexcept {
        if constexpr (may_share_word)
            return *next_;
        else
            return next_;
    }

    /// Chooses the word of the process on the machine's clock. Any other clock may be a test's, whose generators must be
    /// independent.
    void choose_word(std::uint64_t worker) noexcept {
        if (!coterie::detail::shows_machine_time(clock_.get())) {
            next_ = &own_word_;
            return;
        }
        next_ = &detail::process_word<Layout>(worker);
        if constexpr (std::is_same_v<std::remove_cvref_t<Mark>, no_mark>) outwait_earlier_process();
    }

    /// Waits, once in each process, until the unit of time has ended in which an earlier process may have made ids.
    ///
    /// The wait is not left to the first id, because `try_next` would then fail on a new generator.
    void outwait_earlier_process() noexcept {
        // On a coarse clock the earlier process may have been a tick ahead, and this one may be a tick behind.
        const auto ticks = 2 * static_cast<std::uint64_t>(clock_.lag_ms());
        const std::chrono::nanoseconds wait = detail::saturated(unit_ms + ticks, 1'000'000);
        std::atomic<long>& waited = detail::process_that_waited<Layout>;
        if (wait > options_.clock.max_wait || waited.load() == process_) return;
        blocking_sleeper().sleep_for(wait);
        waited.store(process_);
    }

    /// Some such numbers in a row.
    struct claimed_run {
        std::uint64_t first;
        std::size_t size;
    };

    [[nodiscard]] id_type assemble(std::uint64_t number) const noexcept {
        // At -O2, g++ would walk the layout's fields for each id, unless their places are constants.
        constexpr std::uint64_t one_unit = detail::place_role<Layout>(field_role::timestamp, 1);
        return detail::unchecked::make<Layout>((number >> sequence_bits) * one_unit |
                                               (number & sequence_mask) * block_type::step | node_);
    }

    /// Whether it is one lease, however long it was extended.
    static constexpr bool is_same(const worker_lease& a, const worker_lease& b) noexcept {
        return a.worker == b.worker && a.fencing_token == b.fencing_token;
    }

    /// How far ahead the mark is written, in units: one at least.
    [[nodiscard]] constexpr std::uint64_t mark_ahead_units() const noexcept {
        const std::int64_t ms = options_.mark_ahead.count();
        return ms < 0 ? 1 : static_cast<std::uint64_t>(ms) / unit_ms + 1;
    }

    [[nodiscard]] bool is_usable() const noexcept {
        const std::uint64_t* const here = home_.peek();
        return here != nullptr && *here == adoption_;
    }

    template <class Time>
    static constexpr std::int64_t ms_of(Time now) noexcept {
        return std::chrono::floor<std::chrono::milliseconds>(now).time_since_epoch().count();
    }

    /// When a unit begins, in milliseconds since 1970, or the last that the type can say.
    static constexpr std::int64_t begin_of(std::uint64_t unit) noexcept {
        constexpr auto most = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
        const std::uint64_t ms = static_cast<std::uint64_t>(epoch_ms()) + unit * unit_ms;
        return static_cast<std::int64_t>(ms < most ? ms : most);
    }

    /// Where the sequence begins in a unit of time; `next` is where it would go on in the last one.
    [[nodiscard]] std::uint64_t start_of(std::uint64_t unit, std::uint64_t next) const noexcept {
        switch (options_.start) {
            case sequence_start::zero: break;
            case sequence_start::carry_over: return next & sequence_mask;
            case sequence_start::random:
                return detail::mix64(options_.start_key + detail::mix64(unit)) & sequence_mask >> 1;
        }
        return 0;
    }

    /// Whether a reading of the clock lies in a unit, or as much before it as a coarse clock may lag. One
    /// comparison, and no division.
    template <class Time>
    [[nodiscard]] bool is_now(std::uint64_t unit, Time now) const noexcept {
        using duration = typename Time::duration;
        constexpr auto per_ms =
            static_cast<std::uint64_t>(duration(std::chrono::milliseconds(1)).count());
        constexpr std::uint64_t per_unit = unit_ms * per_ms;
        const std::uint64_t epoch = static_cast<std::uint64_t>(epoch_ms()) * per_ms;
        const std::uint64_t lag = static_cast<std::uint64_t>(clock_.lag_ms()) * per_ms;
        // Modulo 2^64, where the times of a clock and what the tolerance adds to them are all different.
        const std::uint64_t begin = epoch + unit * per_unit - lag;
        return static_cast<std::uint64_t>(now.time_since_epoch().count()) - begin < per_unit + lag;
    }

    /// The way of almost all calls: claims the next number if it is of a unit that the clock is in and
    /// that this generator has made ids in already.
    [[nodiscard]] bool claim_soon(std::uint64_t& number) noexcept {
        if (!is_usable()) [[unlikely]]
            return false;
        const auto now = clock_.now();
        const std::uint64_t unit = opened_.load(std::memory_order_acquire);
        if (!is_now(unit, now)) [[unlikely]]
            return false;
        number = word().load(std::memory_order_acquire);
        while (number >> sequence_bits == unit && number != last_number) [[likely]] {
            if (word().compare_exchange_weak(number, number + 1, std::memory_order_acq_rel,
                                             std::memory_order_acquire)) [[likely]] {
                return true;
            }
        }
        return false;
    }

    /// Claims up to `n` numbers of one unit, without waiting.
    expected<claimed_run, id_error> claim(std::size_t n);

    expected<claimed_run, id_error> claim_waiting(std::size_t n) {
        auto claimed = claim(n);
        if (claimed.has_value()) [[likely]]
            return claimed;
        if (!detail::waits_for(options_.clock, claimed.error().code)) return claimed;
        return detail::with_waiting(options_.clock, sleeper_, [this, n] { return claim(n); });
    }

    /// Whether ids may be made in a unit of time, by the lease and by the mark. The lease has to last until the
    /// unit's end, which is after the clock wherever that is: in the unit, or behind it.
    expected<void, id_error> open(std::uint64_t unit);
    expected<void, id_error> cover(std::uint64_t unit);
    /// Writes the mark ahead of a unit. Requires: this thread holds `marking_`.
    expected<void, id_error> move_mark(std::uint64_t unit);
    /// Generators of one process may hold the lock together only if they also share their sequence.
    coterie::detail::lock_outcome lock_mark(const worker_lease& lease) {
        return mark_lock_.take(mark_, detail::lock_number<Layout>(lease),
                               coterie::detail::shows_machine_time(clock_.get()));
    }
    /// Locks the mark for this process, and starts after the ids of the process that had it before.
    expected<void, id_error> take_over_mark();
    /// Reads the mark, and rules out all ids before it and before the lease.
    expected<void, id_errc> start_at_mark(const worker_lease& lease);

    std::conditional_t<may_share_word, std::atomic<std::uint64_t>*, cell> next_{};
    // The unit that this generator has checked its lease and mark for. Another one may have begun a later unit.
    cell opened_{no_unit};
    std::uint64_t node_ = 0;              // in its place in the id
    std::uint64_t adoption_ = 1;          // one more than how often adopt was called
    fork_wiped<std::uint64_t> home_;      // that number, if it succeeded, else 1; zero in a child
    id_errc unusable_ = id_errc::forked;  // why there are no ids where the two differ
    snowflake_options options_;
    detail::allowed_ahead allowed_;
    detail::paced_clock<Clock> clock_;
    Lease lease_;
    [[no_unique_address]] Mark mark_;
    [[no_unique_address]] coterie::detail::resolved_part<Sleeper, Clock> sleeper_;
    std::optional<worker_lease> adopted_;
    detail::offered_leases offered_;
    long process_ = coterie::detail::process_id();  // that called adopt last
    // These two are atomic because `take_over_mark` raises them while other threads make ids.
    std::atomic<std::uint64_t> floor_{0};    // no number below it is made
    std::atomic<std::uint64_t> resumed_{0};  // the first unit that the mark and lease allow
    cell marked_{0};                         // units below this one are covered by the mark
    Sharing::lock marking_;
    // Where next_ points if the clock turns out not to be the machine's.
    std::atomic<std::uint64_t> own_word_{0};
    [[no_unique_address]] coterie::detail::mark_lock<std::remove_cvref_t<Mark>> mark_lock_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// A copy of a lease would miss its renewals, but a static_lease has none.
template <class Lease, class Value = std::remove_cvref_t<Lease>>
using deduced_lease = std::conditional_t<std::is_same_v<Value, static_lease>, Value, Lease>;

/// A mark whose `store` is const only refers to its storage, so a copy writes to the same place.
template <class Mark, class Value = std::remove_cvref_t<Mark>>
using deduced_mark =
    std::conditional_t<high_water_mark<const Value> && std::is_copy_constructible_v<Value>, Value,
                       Mark>;

}  // namespace detail

template <snowflake_layout Layout, lease_source Lease, high_water_mark Mark = no_mark>
snowflake_generator(Layout, Lease&&, Mark&& = Mark(), const snowflake_options& = {})
    -> snowflake_generator<Layout, system_clock, detail::deduced_lease<Lease>,
                           detail::deduced_mark<Mark>>;

template <wall_clock Clock, snowflake_layout Layout, lease_source Lease,
          high_water_mark Mark = no_mark>
    requires(!coterie::detail::gives_environment<Clock>)
snowflake_generator(Clock&&, Layout, Lease&&, Mark&& = Mark(), const snowflake_options& = {})
    -> snowflake_generator<Layout, Clock, detail::deduced_lease<Lease>, detail::deduced_mark<Mark>>;

template <coterie::detail::gives_environment Environment, snowflake_layout Layout,
          lease_source Lease, high_water_mark Mark = no_mark>
snowflake_generator(Environment&&, Layout, Lease&&, Mark&& = Mark(), const snowflake_options& = {})
    -> snowflake_generator<Layout, coterie::detail::environment_type<Environment>,
                           detail::deduced_lease<Lease>, detail::deduced_mark<Mark>>;

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::snowflake_generator(
    Lease lease, const snowflake_options& options, Clock clock, Mark mark, Sleeper sleeper)
    : options_(options),
      allowed_(options.clock),
      clock_(std::forward<Clock>(clock)),
      lease_(std::forward<Lease>(lease)),
      mark_(std::forward<Mark>(mark)),
      sleeper_(coterie::detail::resolve_part(std::forward<Sleeper>(sleeper), clock_.get())) {
    COTERIE_DETAIL_REQUIRE_VALID(options);
    static_cast<void>(adopt());
}

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
expected<void, id_error>
snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::adopt() {
    const auto refuse = [this](id_errc code) {
        mark_lock_.release();
        unusable_ = code;
        return unexpected(id_error{code});
    };
    ++adoption_;
    // A child is known by a page that is wiped, and by its number where its parent had no page.
    const std::uint64_t* const before = home_.get();
    const long process = coterie::detail::process_id();
    if ((before != nullptr && *before == 0) || process != process_) offered_.inherit();
    process_ = process;
    std::uint64_t* const home = home_.acquire();
    if (home != nullptr) *home = 1;
    const worker_lease lease = lease_.current();
    COTERIE_DETAIL_REQUIRE_VALID(lease);
    if (lease.worker > detail::ones(id_type::node_bits)) return refuse(id_errc::node_too_large);
    if (!offered_.offer(lease)) return refuse(id_errc::forked);
    if (home == nullptr) return refuse(id_errc::no_memory);

    // The time in the ids does not go back with another worker id.
    if (adopted_.has_value())
        floor_ = std::max(floor_.load(), word().load(std::memory_order_relaxed));
    // The lock comes before the read of the mark. If it is not free yet, `move_mark` does both again.
    static_cast<void>(lock_mark(lease));
    if (const auto started = start_at_mark(lease); !started.has_value())
        return refuse(started.error());
    if constexpr (may_share_word) choose_word(lease.worker);
    opened_.store(no_unit, std::memory_order_relaxed);
    marking_.release();
    node_ = detail::place_role<Layout>(field_role::node, lease.worker);
    adopted_ = lease;
    unusable_ = id_errc::forked;
    *home = adoption_;
    return {};
}

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
expected<typename snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::claimed_run,
         id_error>
snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::claim(std::size_t n) {
    const auto fail = [](id_errc code, std::chrono::nanoseconds retry_after = {}) {
        return unexpected(id_error{code, retry_after});
    };
    if (!is_usable()) [[unlikely]]
        return fail(unusable_);

    // The word is loaded before the clock is read: what other threads put into it meanwhile must not
    // look like a clock that stepped back.
    std::uint64_t next = word().load(std::memory_order_acquire);
    auto now = clock_.now();
    bool settled = clock_.lag_ms() == 0;  // whether `now` is precise, and later than `next`
    for (;;) {
        const std::int64_t ms = ms_of(now);
        const bool is_before_epoch = ms < epoch_ms();
        const std::uint64_t unit_now =
            is_before_epoch ? 0 : static_cast<std::uint64_t>(ms - epoch_ms()) / unit_ms;

        // max(now, last + 1), and never a question whether the two are equal. After `adopt` the word may be
        // below the floor.
        const std::uint64_t from = std::max(next, floor_.load());
        const std::uint64_t next_unit = from >> sequence_bits;
        const std::uint64_t unit = unit_now > next_unit ? unit_now : next_unit;
        const bool is_begun = unit == next_unit && (from & sequence_mask) != 0;
        const std::uint64_t first = is_begun ? from : unit << sequence_bits | start_of(unit, from);
        if (unit > max_unit || first >= last_number) return fail(id_errc::time_exhausted);

        const bool is_ahead = unit > unit_now || is_before_epoch;
        if (is_ahead) [[unlikely]] {
            // The last id's unit; at the beginning, the one that the mark allows.
            const std::uint64_t last = is_begun || unit == resumed_.load() ? unit : unit - 1;
            const auto behind = unit_now < last || is_before_epoch
                                    ? detail::time_until(begin_of(last), {}, now)
                                    : std::chrono::nanoseconds(0);
            const auto early = detail::time_until(begin_of(unit), {}, now);
            if (!settled && early > std::chrono::milliseconds(clock_.lag_ms())) {
                now = clock_.precise_now();
                settled = true;
                continue;
            }
            if (settled) {
                if (from == 0 && is_before_epoch) return fail(id_errc::before_epoch, early);
                if (unit != last && early > allowed_.new_unit) {
                    return unexpected(detail::used_up(options_.clock, allowed_, behind, early));
                }
                if (behind > allowed_.same_unit) {
                    return fail(id_errc::clock_regressed, behind - allowed_.same_unit);
                }
            }
        }
        // Once in each unit. A unit that the clock is not in may go on for long, so it is judged each time.
        const bool is_new = unit != opened_.load(std::memory_order_acquire);
        if (is_new || is_ahead) {
            const auto opened = open(unit);
            if (!opened.has_value()) [[unlikely]]
                return unexpected(opened.error());
            // The mark was taken over meanwhile, and another process may have used this number.
            if (first < floor_.load()) [[unlikely]]
                continue;
        }

        const std::uint64_t rest_of_unit = sequence_mask - (first & sequence_mask) + 1;
        const std::uint64_t most = std::min(rest_of_unit, last_number - first);
        const std::uint64_t size = n < most ? n : most;
        if (word().compare_exchange_weak(next, first + size, std::memory_order_acq_rel,
                                         std::memory_order_acquire)) [[likely]] {
            if (is_new) opened_.store(unit, std::memory_order_release);
            return claimed_run{first, static_cast<std::size_t>(size)};
        }
        settled = false;
    }
}

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
expected<void, id_error> snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::open(
    std::uint64_t unit) {
    const worker_lease lease = lease_.current();
    if (!is_same(lease, *adopted_)) return unexpected(id_error{id_errc::lease_expired});
    if (lease.expires != wall_time::max()) {
        const wall_time end(
            detail::saturated(static_cast<std::uint64_t>(begin_of(unit + 1)), 1'000'000));
        if (end > lease.expires || lease.expires - end < options_.lease_margin) {
            return unexpected(id_error{id_errc::lease_expired});
        }
    }
    if constexpr (!std::is_same_v<std::remove_cvref_t<Mark>, no_mark>) return cover(unit);
    return {};
}

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
expected<void, id_error> snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::cover(
    std::uint64_t unit) {
    // Far from the end of what is covered: nothing to do. In its second half somebody moves the mark,
    // and the others go on meanwhile, as long as they are covered.
    const std::uint64_t ahead = mark_ahead_units();
    const auto lasts = [&] {
        const std::uint64_t marked = marked_.load(std::memory_order_acquire);
        return unit < marked && marked - unit > ahead / 2;
    };
    if (lasts()) return {};
    if (!marking_.try_acquire()) {
        if (unit < marked_.load(std::memory_order_acquire)) return {};
        return unexpected(id_error{id_errc::mark_busy, std::chrono::milliseconds(1)});
    }
    const auto moved = lasts() ? expected<void, id_error>() : move_mark(unit);
    const bool is_covered = unit < marked_.load(std::memory_order_relaxed);
    marking_.release();
    if (is_covered) return {};
    return moved;
}

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
expected<void, id_error>
snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::move_mark(std::uint64_t unit) {
    if (!mark_lock_.is_held()) {
        if (const auto taken = take_over_mark(); !taken.has_value()) return taken;
        // The caller goes on from the mark, and then comes back.
        if (unit < marked_.load(std::memory_order_relaxed)) return {};
    }
    const std::uint64_t target = unit + 1 + mark_ahead_units();
    const sys_milliseconds mark(std::chrono::milliseconds(begin_of(target)));
    // Another writer may be paused for any time, so only the caller's policy waits for it.
    const auto raised = coterie::detail::raise_mark(mark_, mark, std::chrono::nanoseconds(0));
    if (!raised.has_value()) {
        return unexpected(raised.error() == mark_errc::busy
                              ? id_error{id_errc::mark_busy, other_process_pause}
                              : id_error{id_errc::mark_failed});
    }
    // If the lock file was removed during the write, another process may have started at the old mark.
    if (!mark_lock_.is_held())
        return unexpected(id_error{id_errc::mark_busy, std::chrono::milliseconds(1)});
    marked_.store(target, std::memory_order_release);
    return {};
}

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
expected<void, id_error>
snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::take_over_mark() {
    using coterie::detail::lock_outcome;
    const lock_outcome outcome = lock_mark(*adopted_);
    if (outcome == lock_outcome::in_use)
        return unexpected(id_error{id_errc::worker_in_use, other_process_pause});
    if (outcome == lock_outcome::failed) return unexpected(id_error{id_errc::mark_failed});
    if (const auto started = start_at_mark(*adopted_); !started.has_value()) {
        mark_lock_.release();
        return unexpected(id_error{started.error()});
    }
    return {};
}

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
expected<void, id_errc> snowflake_generator<Layout, Clock, Lease, Mark, Sleeper,
                                            Sharing>::start_at_mark(const worker_lease& lease) {
    const auto mark = mark_.load();
    if (!mark.has_value()) return unexpected(id_errc::mark_failed);
    const auto first_unit_from = [](sys_milliseconds time) -> std::uint64_t {
        const std::int64_t ms = time.time_since_epoch().count();
        if (ms <= epoch_ms()) return 0;
        return (static_cast<std::uint64_t>(ms - epoch_ms()) + unit_ms - 1) / unit_ms;
    };
    const std::uint64_t marked = first_unit_from(*mark);
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> has ceil
    const auto from = std::chrono::ceil<std::chrono::milliseconds>(lease.from);
    const std::uint64_t unit = std::max(marked, first_unit_from(from));
    if (unit > max_unit) return unexpected(id_errc::time_exhausted);

    // The mark moves only this generator's floor, and not the word: a mark that is too far ahead for any id must not
    // stop the other generators.
    if (unit << sequence_bits > floor_.load()) {
        resumed_ = unit;
        floor_ = unit << sequence_bits;
    }
    // A thread that sees the new coverage must also see the new floor.
    marked_.store(marked, std::memory_order_release);
    return {};
}

template <snowflake_layout Layout, class Clock, class Lease, class Mark, class Sleeper,
          class Sharing>
    requires clock_or_environment<Clock> && lease_source<Lease> && high_water_mark<Mark>
expected<void, id_error> snowflake_generator<Layout, Clock, Lease, Mark, Sleeper, Sharing>::next_n(
    std::span<id_type> out) {
    while (!out.empty()) {
        auto block = reserve(out.size());
        if (!block.has_value()) return unexpected(block.error());
        const std::size_t size = block->size();
        for (std::size_t i = 0; i < size; ++i) out[i] = *block->next();
        out = out.subspan(size);
    }
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
