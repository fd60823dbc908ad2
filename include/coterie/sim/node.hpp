// SPDX-License-Identifier: BSL-1.0
#pragma once

// A machine of a simulated world (sim/world.hpp), as its program sees it.
//
//   world.add("client", [&](sim::node& self) -> sim::task<> {
//       co_await self.sleep(1s);                                    // by its own clock
//       self.after(100ms, [&self] { self.note("still there"); });    // unless it crashes before
//   });

#include <algorithm>
#include <chrono>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/detail/type_tag.hpp>
#include <coterie/core/event_loop_environment.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/detail/anchor.hpp>
#include <coterie/sim/detail/slot_table.hpp>
#include <coterie/sim/detail/world_events.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/event_queue.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/trace.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

class node;
class world;

/// The environment of a simulated node.
using node_environment = event_loop_environment<node>;

/// The id of a timer, to cancel it.
struct timer_id {
    std::uint32_t slot = ~std::uint32_t{0};
    std::uint32_t generation = 0;
};

/// The state of a node.
enum class node_state : std::uint8_t {
    up,
    paused,     ///< the program stands still, as in a long garbage collection: messages wait
    suspended,  ///< the machine sleeps: datagrams are lost, streams wait
    down        ///< the program has crashed: messages are lost
};

namespace detail {

class program;

}  // namespace detail

/// A simulated machine: the clocks, timers, disk and random numbers of a program.
///
/// It outlives crashes of its program; timers do not.
class node final : detail::event_target {
public:
    node(const node&) = delete;
    node& operator=(const node&) = delete;
    ~node();

    /// Returns the number of the node.
    [[nodiscard]] trace::node_id id() const noexcept { return id_; }
    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    /// Returns the state: up, paused, suspended or down.
    [[nodiscard]] node_state state() const noexcept { return state_; }
    /// Returns how often the node was started: 1 after the first start.
    [[nodiscard]] std::uint64_t incarnation() const noexcept { return incarnation_; }

    /// Returns the time of the machine's steady clock.
    ///
    /// The clock drifts, and starts at any time, so that a test notices when a program compares times of two machines.
    [[nodiscard]] steady_time now() const noexcept;
    /// Returns the time of the machine's wall clock.
    [[nodiscard]] wall_time wall_now() const noexcept;

    /// Returns the machine's steady clock as an object, for code that holds a clock. It refers to the node.
    [[nodiscard]] auto steady_clock() const noexcept;
    [[nodiscard]] auto wall_clock() const noexcept;

    /// Returns the clocks and the randomness of the node, for generators and logical clocks.
    [[nodiscard]] node_environment environment() noexcept { return node_environment(*this); }
    /// Returns true.
    [[nodiscard]] static constexpr bool is_simulated() noexcept { return true; }

    /// Returns the random numbers of the node. The stream goes on after a restart.
    [[nodiscard]] rng& random() noexcept { return random_; }
    [[nodiscard]] sim::disk& disk() noexcept { return disk_; }
    [[nodiscard]] sim::world& world() const noexcept { return *world_; }

    /// Calls `f()` at a time of the steady clock, unless the node crashes before. Returns: the timer, for cancel().
    /// No timer fires while the node is paused or suspended; those that are due fire at the resume.
    timer_id at(steady_time when, callback<void()> f);
    /// Calls `f()` after a time by the steady clock, unless the node crashes before.
    timer_id after(std::chrono::nanoseconds d, callback<void()> f) {
        return at(saturating_add(now(), d), std::move(f));
    }
    /// Cancels a timer. Does nothing if it has fired, or belongs to an earlier start of the node.
    void cancel(timer_id id);

    /// Waits in a coroutine of this node: `co_await self.sleep(100ms)`.
    [[nodiscard]] auto sleep_until(steady_time when) {
        struct awaiter {
            node& self;
            steady_time when;
            timer_id timer{};
            detail::anchor in_timer{};

            ~awaiter() {
                if (in_timer) self.cancel(timer);
            }
            [[nodiscard]] bool await_ready() const noexcept { return when <= self.now(); }
            void await_suspend(std::coroutine_handle<> waiting) {
                timer = self.at(when, [waiting, me = detail::anchored(*this, in_timer)]() mutable {
                    if (me.release() != nullptr) waiting.resume();
                });
            }
            void await_resume() const noexcept {}
        };
        return awaiter{*this, when};
    }
    [[nodiscard]] auto sleep(std::chrono::nanoseconds d) {
        return sleep_until(saturating_add(now(), d));
    }

    /// Makes a file durable as it is now, and calls `done` when the disk has answered, unless the node crashes before.
    void sync(std::string_view file, callback<void(expected<void, file_errc>)> done);

    /// Writes a text into the trace, and adds it to the hash of the run.
    void note(std::string_view text);

    /// Calls `rethrow()` outside the program, when the present event is over. So an exception that the program has survived
    /// comes out of `world::run_for`, and does not crash the node.
    void rethrow_later(callback<void()> rethrow) { events_->pass_on(name_, std::move(rethrow)); }

private:
    friend class sim::world;
    friend class cluster_operator;
    friend class nemesis;
    friend class trial;
    template <class>
    friend class network;

    struct timer {
        callback<void()> f;
        /// Of one that is set; 0: it has ended.
        std::uint32_t generation = 0;
    };

    node(sim::world& w, detail::world_events& events, trace::node_id id, std::string_view name,
         const node_clock& clock, std::uint64_t seed);

    // Runs something of the program. If the node is made to crash meanwhile, it does so at the end.
    template <class F>
    void run(F&& f);

    void start();
    void crash();
    void kill();
    void end_program();
    void halt(node_state how);
    void resume();
    [[nodiscard]] bool is_up() const noexcept { return state_ == node_state::up && !doomed_; }
    [[nodiscard]] bool is_alive() const noexcept { return state_ != node_state::down && !doomed_; }

    void on_event(std::uint64_t token) override;
    [[nodiscard]] bool is_set(timer_id id) const noexcept {
        return id.slot < timers_.bound() && timers_[id.slot].generation == id.generation;
    }
    // Ends a timer that is set. Returns: what it was to do.
    callback<void()> end(timer_id id) {
        timers_[id.slot].generation = 0;
        return timers_.take(id.slot).f;
    }
    // Sees to it that the world wakes the node when its next timer is due.
    void arm();
    // Puts an event off until the node runs again. Returns: false where it runs, or is down.
    bool defer(detail::event_target& target, std::uint64_t token);

    sim::world* world_;
    detail::world_events* events_;
    trace::node_id id_;
    std::string name_;
    node_clock clock_;
    rng random_;
    sim::disk disk_;
    callback<std::unique_ptr<detail::program>(node&)> make_program_;
    std::unique_ptr<detail::program> program_;
    node_state state_ = node_state::down;
    std::uint64_t incarnation_ = 0;
    bool running_ = false;
    bool doomed_ = false;
    bool is_retired_ = false;  // Nothing starts it.
    bool is_killed_ = false;   // It is down, but its page cache lives.
    std::uint64_t sends_ = 0;
    /// Faults that wait for an act of this program. Each is asked after each event, and returns whether it has fired.
    coterie::detail::heap_vector<callback<bool()>> triggers_;
    event_queue<timer_id> deadlines_;
    detail::slot_table<timer> timers_;
    /// The last one given; never 0.
    std::uint32_t generation_ = 0;
    std::size_t cancelled_ = 0;
    /// The true times at which the world will wake the node, the earliest last.
    coterie::detail::heap_vector<steady_time> wakes_;
    coterie::detail::heap_vector<detail::event> deferred_;
    /// The messages that the program was made to send while it stood still.
    coterie::detail::heap_vector<detail::event> unsent_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The object of a program, whatever it is.
class program {
public:
    virtual ~program() = default;
    [[nodiscard]] virtual void* object() noexcept = 0;
    [[nodiscard]] virtual const coterie::detail::type_tag& type() const noexcept = 0;
};

}  // namespace detail

inline steady_time node::now() const noexcept { return clock_.steady(events_->now()); }

template <class F>
void node::run(F&& f) {
    // A program that calls itself through the world is inside already.
    if (running_) return void(std::forward<F>(f)());
    running_ = true;
    events_->run(name_, std::forward<F>(f), [this] {
        running_ = doomed_ = false;
        note("exception");
        crash();
    });
    running_ = false;
    if (std::exchange(doomed_, false)) crash();
    if (!triggers_.empty()) triggers_.erase_if([](auto& fires) { return fires(); });
}

inline auto node::steady_clock() const noexcept {
    struct clock {
        const node* machine;
        [[nodiscard]] steady_time now() const noexcept { return machine->now(); }
    };
    return clock{this};
}

inline auto node::wall_clock() const noexcept {
    struct clock {
        const node* machine;
        [[nodiscard]] wall_time now() const noexcept { return machine->wall_now(); }
    };
    return clock{this};
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL node::~node() = default;

COTERIE_DETAIL_DECL void node::end_program() {
    program_.reset();
    triggers_.clear();
    deadlines_.clear();
    cancelled_ = 0;
    // What dies with a timer may still ask after timers.
    std::exchange(timers_, {});
}

COTERIE_DETAIL_DECL wall_time node::wall_now() const noexcept {
    return clock_.wall(events_->now());
}

COTERIE_DETAIL_DECL void node::start() {
    if (is_retired_) return;
    ++incarnation_;
    is_killed_ = false;
    state_ = node_state::up;
    events_->tell(incarnation_ == 1 ? trace::trace_kind::start : trace::trace_kind::restart, id_,
                  {});
    run([&] { program_ = make_program_(*this); });
}

COTERIE_DETAIL_DECL void node::crash() {
    if (running_) return void(doomed_ = true);
    if (state_ == node_state::down) {
        if (std::exchange(is_killed_, false)) disk_.crash();
        return;
    }
    state_ = node_state::down;
    events_->tell(trace::trace_kind::crash, id_, is_killed_ ? "killed" : "");
    // What is destroyed here may ask for a restart, which comes afterwards.
    running_ = true;
    end_program();
    running_ = doomed_ = false;
    is_killed_ ? disk_.drop_clean_pages() : disk_.crash();
    for (const detail::event& e : std::exchange(unsent_, {})) e.target->on_event(e.token);
    for (const detail::event& e : std::exchange(deferred_, {})) e.target->on_event(e.token);
}

COTERIE_DETAIL_DECL void node::kill() {
    if (state_ == node_state::down) return;
    is_killed_ = true;
    crash();
}

COTERIE_DETAIL_DECL void node::halt(node_state how) {
    if (state_ != node_state::up) return;
    state_ = how;
    events_->tell(trace::trace_kind::pause, id_, how == node_state::suspended ? "suspended" : "");
}

COTERIE_DETAIL_DECL void node::resume() {
    triggers_.clear();
    if (state_ == node_state::up || state_ == node_state::down) return;
    state_ = node_state::up;
    events_->tell(trace::trace_kind::resume, id_, {});
    // These leave at once, or a message that is sent right after the resume would overtake them in a stream.
    for (const detail::event& e : std::exchange(unsent_, {})) e.target->on_event(e.token);
    for (const detail::event& e : std::exchange(deferred_, {})) events_->push(events_->now(), e);
    arm();
}

COTERIE_DETAIL_DECL timer_id node::at(steady_time when, callback<void()> f) {
    if (!is_alive()) return {};
    if (++generation_ == 0) ++generation_;
    const timer_id id{timers_.put({std::move(f), generation_}), generation_};
    deadlines_.push(when, id);
    if (deadlines_.next_time() == when) arm();
    return id;
}

COTERIE_DETAIL_DECL void node::cancel(timer_id id) {
    if (id.generation == 0 || !is_set(id)) return;
    end(id);
    ++cancelled_;
    if (cancelled_ < 64 || cancelled_ * 2 < deadlines_.size()) return;
    deadlines_.erase_if([&](timer_id d) { return !is_set(d); });
    cancelled_ = 0;
}

COTERIE_DETAIL_DECL void node::arm() {
    if (deadlines_.empty() || state_ != node_state::up) return;
    const steady_time due = std::max(clock_.true_time(deadlines_.next_time()), events_->now());
    if (due == steady_time::max() || (!wakes_.empty() && wakes_.back() <= due)) return;
    wakes_.push_back(due);
    events_->push(due, {this, 0});
}

COTERIE_DETAIL_DECL void node::on_event(std::uint64_t) {
    wakes_.pop_back();
    if (state_ != node_state::up) return;
    const steady_time local = now();
    const std::uint32_t last = generation_;
    while (state_ == node_state::up && !deadlines_.empty() && deadlines_.next_time() <= local) {
        // What these timers set for now comes after all else that happens now, and never keeps the world from that.
        if (static_cast<std::int32_t>(deadlines_.next().generation - last) > 0) break;
        const timer_id id = deadlines_.pop().what;
        if (!is_set(id)) {
            --cancelled_;
            continue;
        }
        callback<void()> f = end(id);
        run(f);
    }
    arm();
}

COTERIE_DETAIL_DECL bool node::defer(detail::event_target& target, std::uint64_t token) {
    if (state_ == node_state::up || state_ == node_state::down) return false;
    deferred_.push_back({&target, token});
    return true;
}

COTERIE_DETAIL_DECL void node::sync(std::string_view file,
                                    callback<void(expected<void, file_errc>)> done) {
    after(disk_.draw_sync_time(),
          [this, file = std::string(file), up_to = disk_.position(file),
           done = std::move(done)]() mutable { done(disk_.sync_now(file, up_to)); });
}

COTERIE_DETAIL_DECL void node::note(std::string_view text) {
    events_->tell(trace::trace_kind::note, id_, text);
}

COTERIE_DETAIL_DECL node::node(sim::world& w, detail::world_events& events, trace::node_id id,
                               std::string_view name, const node_clock& clock, std::uint64_t seed)
    : world_(&w),
      events_(&events),
      id_(id),
      name_(name),
      clock_(clock),
      random_(seed, "node", id),
      disk_(rng(seed, "disk", id)) {}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
