// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs a scenario with many seeds, on all cores, and makes the first failure small. For most tests, sim/test.hpp
// writes the scenario.
//
//   struct my_scenario {
//       sim::scenario_setup setup(std::uint64_t seed) const;          // draws nodes, operations, faults
//       sim::scenario_result run(const sim::scenario_setup&, trace::trace*) const;       // and does it
//   };
//   const auto found = sim::explore(my_scenario{}, {.first = 1, .count = 10'000},
//                                   {.replay_command = "my_test"});
//   if (found.failure) return 1;            // what failed, and how to see it again, stands on stderr
//
// Source: the shape of such a sweep: Zhou et al., "FoundationDB: A Distributed Unbundled Transactional Key Value
// Store", SIGMOD 2021, section 4.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/sim/detail/failure_diagram.hpp>
#include <coterie/sim/detail/guarded_run.hpp>
#include <coterie/sim/duration_text.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/script_error.hpp>
#include <coterie/sim/shrink.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/space_time_diagram.hpp>  // IWYU pragma: export
#include <coterie/trace/trace.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

/// The seeds of a sweep: first, first + 1, ..., first + count - 1.
struct seed_range {
    std::uint64_t first = 1;
    std::uint64_t count = 100;
};

/// The options of explore().
struct explore_options {
    /// The number of threads; 0: one for each core.
    unsigned threads = 0;
    /// The file for progress, once a second, and failures. nullptr: none.
    std::FILE* report = stderr;
    /// The command that replays a seed when " --seed 17" is added to it. Empty: none is printed.
    std::string replay_command{};  // NOLINT(readability-redundant-member-init): or g++ warns
    shrink_options shrink{};
    /// A trace that records the run of the shrunk failure. nullptr: none.
    trace::trace* recorder = nullptr;
    /// The file in which to draw the run of the shrunk failure, as SVG. Empty: none.
    std::string diagram{};  // NOLINT(readability-redundant-member-init): or g++ warns

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept { return shrink.find_bad(); }
};

/// A failure that explore() found, as found and as made small.
struct found_failure {
    /// The setup of the smallest failing seed.
    scenario_setup setup;
    scenario_result result;
    shrunk_failure shrunk;
};

/// The result of a sweep. It is the same for any number of threads.
struct exploration {
    /// The number of seeds that were tried: all, or those up to the failing one.
    std::uint64_t runs = 0;
    /// The number of events in these runs, and a hash of all of them.
    std::uint64_t events = 0;
    std::uint64_t hash = 0;
    std::optional<found_failure> failure = std::nullopt;
};

/// Runs a scenario with many seeds, and makes the first failure small.
///
/// It stops at the smallest seed that fails. An exception of `run` is a failure, and one of `setup` reaches the caller.
/// Complexity: a run for each seed, and those of `shrink`.
/// Thread safety: it calls the scenario's functions from several threads.
template <scenario S>
[[nodiscard]] exploration explore(const S& s, seed_range seeds,
                                  const explore_options& options = {});

/// Runs a scenario again from a setup that explore() printed.
///
/// Errors: those of parse_scenario_setup().
template <scenario S>
[[nodiscard]] expected<scenario_result, script_error> replay(const S& s, std::string_view setup,
                                                             trace::trace* recorder = nullptr) {
    const auto parsed = parse_scenario_setup(setup);
    if (!parsed.has_value()) return unexpected(parsed.error());
    return s.run(*parsed, recorder);
}

/// The difference between two runs from one setup.
///
/// It means that the scenario asks something outside its world, such as the real clock.
struct nondeterminism {
    scenario_result first;
    scenario_result second;
    /// The index of the first event that differs in the traces, if one does, and both texts.
    std::optional<std::size_t> event = std::nullopt;
    std::string first_text{};   // NOLINT(readability-redundant-member-init)
    std::string second_text{};  // NOLINT(readability-redundant-member-init)
    /// The kind, the node and the time of that event: "send of n1 at 2s".
    std::string place{};  // NOLINT(readability-redundant-member-init)

    /// Appends "the runs differ from event 17 on: ping 3 / ping 4".
    template <class Out>
    void append_to(Out& out) const {
        if (!event) return void(out.append("the runs differ, but not in what was traced"));
        out.append("the runs differ from event ");
        coterie::detail::append_decimal(out, *event);
        out.append(" on: ");
        out.append(first_text);
        out.append(" / ");
        out.append(second_text);
    }
};

/// Checks that a scenario depends on its seed alone: runs it twice, and compares the results and the traces with the
/// content of their messages. Returns: the result, if both runs are equal.
template <scenario S>
[[nodiscard]] expected<scenario_result, nondeterminism> check_determinism(const S& s,
                                                                          std::uint64_t seed);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// One sweep, done by several threads. Seeds are handed out in order, so that all below one that fails are
/// tried as well.
template <class S>
class sweep {
public:
    sweep(const S& s, seed_range seeds, std::FILE* report)
        : scenario_(s), seeds_(seeds), report_(report), failed_(seeds.count) {}

    exploration run(unsigned threads) {
        if (threads == 0) threads = std::thread::hardware_concurrency();
        std::vector<std::thread> others;
        for (unsigned i = 1; i < threads && i < seeds_.count; ++i)
            others.emplace_back([this] { work(false); });
        work(report_ != nullptr);
        for (std::thread& t : others) t.join();
        if (told_ != began_ && !failure_)
            std::fprintf(report_, "all %llu seeds passed\n",
                         static_cast<unsigned long long>(seeds_.count));
        return sum_up();
    }

private:
    using clock = std::chrono::steady_clock;

    struct outcome {
        std::uint64_t nth;
        std::uint64_t hash;
        std::uint64_t events;
    };

    void work(bool tells) {
        std::vector<outcome> done;
        for (;;) {
            const std::uint64_t nth = next_.fetch_add(1, std::memory_order_relaxed);
            if (nth >= failed_.load(std::memory_order_relaxed)) break;
            std::optional<scenario_setup> setup;
            scenario_result result = guarded_run([&] {
                return scenario_.run(setup.emplace(scenario_.setup(seeds_.first + nth)), nullptr);
            });
            done.push_back({nth, result.hash, result.events});
            if (!result.passed) fail(nth, std::move(setup), std::move(result));
            if (tells) tell_progress(nth + 1);
        }
        const std::scoped_lock lock(mutex_);
        outcomes_.insert(outcomes_.end(), done.begin(), done.end());
    }

    void fail(std::uint64_t nth, std::optional<scenario_setup> setup, scenario_result result) {
        const std::scoped_lock lock(mutex_);
        if (nth >= failed_.load(std::memory_order_relaxed)) return;
        failed_.store(nth, std::memory_order_relaxed);
        failure_.emplace(std::move(setup), std::move(result));
    }

    void tell_progress(std::uint64_t done) {
        const clock::time_point now = clock::now();
        if (now - told_ < std::chrono::seconds(1)) return;
        told_ = now;
        const double seconds = std::chrono::duration<double>(now - began_).count();
        std::fprintf(
            report_, "%llu of %llu seeds, %.0f a second\n", static_cast<unsigned long long>(done),
            static_cast<unsigned long long>(seeds_.count), static_cast<double>(done) / seconds);
        std::fflush(report_);
    }

    exploration sum_up() {
        exploration sum;
        const std::uint64_t failed = failed_.load(std::memory_order_relaxed);
        sum.runs = std::min(failed + 1, seeds_.count);
        for (const outcome& o : outcomes_) {
            if (o.nth > failed) continue;
            sum.events += o.events;
            // In any order the same.
            sum.hash += coterie::detail::mix64(o.hash ^ coterie::detail::mix64(o.nth));
        }
        if (!failure_) return sum;
        auto& [setup, result] = *failure_;
        // A `setup` that has thrown does so again here, on the caller's thread.
        if (!setup) setup = scenario_.setup(seeds_.first + failed);
        sum.failure = found_failure{*setup, result, {.setup = *setup, .result = result}};
        return sum;
    }

    const S& scenario_;
    seed_range seeds_;
    std::FILE* report_;
    std::atomic<std::uint64_t> next_{0};
    /// The smallest index that failed, or how many there are.
    std::atomic<std::uint64_t> failed_;
    std::mutex mutex_;
    std::vector<outcome> outcomes_;
    std::optional<std::pair<std::optional<scenario_setup>, scenario_result>> failure_;
    clock::time_point began_ = clock::now();
    clock::time_point told_ = began_;
};

inline void append_count(std::string& out, std::uint64_t count, std::string_view what) {
    coterie::detail::append_decimal(out, count);
    out.append(what);
}

/// Appends "1 node" or "2 nodes".
inline void append_things(std::string& out, std::uint64_t count, std::string_view thing) {
    append_count(out, count, thing);
    if (count != 1) out.push_back('s');
}

inline std::string describe_size(const scenario_setup& setup) {
    std::string text;
    append_things(text, setup.nodes, " node");
    append_things(text.append(", "), setup.operations, " operation");
    append_things(text.append(", "), count_faults(setup.faults), " fault");
    return text;
}

/// What explore says of a failure before it is shrunk, and after.
inline std::string describe_found(const found_failure& f, std::string_view replay_command) {
    std::string text = "seed ";
    append_count(text, f.setup.seed, " fails: ");
    text.append(f.result.failure).append("\n");
    if (replay_command.empty()) return text;
    text.append("to see it again: ").append(replay_command).append(" --seed ");
    append_count(text, f.setup.seed, "\n");
    return text;
}

inline std::string describe_shrunk(const found_failure& f) {
    std::string text =
        "shrunk from " + describe_size(f.setup) + " to " + describe_size(f.shrunk.setup) + ", in ";
    append_count(text, f.shrunk.runs,
                 f.shrunk.is_minimal ? " runs" : " runs, all that were allowed");
    text.append(": ").append(f.shrunk.result.failure).append("\n");
    f.shrunk.setup.append_to(text);
    return text;
}

inline void report(std::FILE* to, const std::string& text) {
    if (to == nullptr) return;
    std::fwrite(text.data(), 1, text.size(), to);
    std::fflush(to);
}

/// The first event in which two traces differ.
inline void find_difference(const trace::trace& a, const trace::trace& b, nondeterminism& n) {
    const auto text = [](const trace::trace& t, std::size_t i) {
        return i < t.size() ? std::string(t[i].text) : std::string("the end");
    };
    const auto same = [](const trace::trace_event& x, const trace::trace_event& y) {
        return x.at == y.at && x.kind == y.kind && x.node == y.node && x.peer == y.peer &&
               x.message == y.message && x.text == y.text;
    };
    std::size_t i = 0;
    const std::size_t both = std::min(a.size(), b.size());
    while (i < both && same(a[i], b[i])) ++i;
    if (i == both && a.size() == b.size()) return;
    n.event = i;
    n.first_text = text(a, i);
    n.second_text = text(b, i);
    const trace::trace_event e = i < a.size() ? a[i] : b[i];
    n.place = describe(e.kind);
    if (e.node != trace::no_node) n.place += " of " + a.name(e.node);
    append_duration(n.place.append(" at "), e.at.time_since_epoch());
}

}  // namespace detail

template <scenario S>
exploration explore(const S& s, seed_range seeds, const explore_options& options) {
    exploration sum = detail::sweep(s, seeds, options.report).run(options.threads);
    if (!sum.failure) return sum;
    found_failure& f = *sum.failure;
    detail::report(options.report, detail::describe_found(f, options.replay_command));
    f.shrunk = shrink(s, f.setup, f.result, options.shrink);
    detail::report(options.report, detail::describe_shrunk(f));
    if (options.recorder == nullptr && options.diagram.empty()) return sum;
    trace::trace own;
    trace::trace& recorder = options.recorder != nullptr ? *options.recorder : own;
    (void)detail::guarded_run([&] { return s.run(f.shrunk.setup, &recorder); });
    if (!options.diagram.empty())
        detail::report(options.report,
                       detail::draw_failure(recorder, f.shrunk.result, options.diagram));
    return sum;
}

template <scenario S>
expected<scenario_result, nondeterminism> check_determinism(const S& s, std::uint64_t seed) {
    constexpr trace::trace_options exact{.max_text = ~std::size_t{0}, .hashes_messages = true};
    trace::trace traces[] = {trace::trace(exact), trace::trace(exact)};
    nondeterminism n{.first = s.run(s.setup(seed), &traces[0]),
                     .second = s.run(s.setup(seed), &traces[1])};
    if (n.first == n.second && traces[0].hash() == traces[1].hash()) return n.first;
    detail::find_difference(traces[0], traces[1], n);
    return unexpected(std::move(n));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
