// SPDX-License-Identifier: BSL-1.0
// What a call costs through a handle from eight threads, beside the same call on the host's strand with as many in flight.
// The call is Raft's `submit` with a timeout, on the leader. Each node has its own thread, and its log in TMPDIR.
//
// One voter has no network to wait for, so the handle's own cost shows most there. The time is that of one call.
#include <coterie/adapt/asio_handle.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>
#include <asio/post.hpp>
#include <asio/use_future.hpp>

#include <coterie/adapt/host_thread.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hosted.hpp>

#include "support/measure.hpp"
#include "support/temporary_folder.hpp"

namespace {

struct call_counter {
    using command = std::int64_t;
    using answer = std::int64_t;

    answer apply(const command& amount) { return count += amount; }

    std::int64_t count = 0;
    COTERIE_FIELDS(count)
};

using counted_calls = coterie::consensus::replicated<call_counter>;
using counter_handle = coterie::adapt::asio_handle<counted_calls>;
using count_result = coterie::call_result<std::int64_t, coterie::consensus::raft_errc>;

constexpr std::size_t calling_threads = 8;
constexpr std::chrono::seconds call_timeout(60);

struct counter_node {
    std::unique_ptr<coterie::adapt::host_thread> thread;
    coterie::hosted<counted_calls>* on_strand;
    counter_handle handle;

    [[nodiscard]] std::int64_t count() const {
        const auto query = [](const call_counter& state) { return state.count; };
        return handle.read(query, call_timeout, asio::use_future).get().value();
    }

    [[nodiscard]] bool leads() const {
        const auto role = [](counted_calls& state, auto, auto&) { return state.log().role(); };
        return handle.call(role, call_timeout, asio::use_future).get().value() ==
               coterie::consensus::raft_role::leader;
    }
};

/// All runs share a cluster, because its first election takes longer than a run.
class counter_cluster {
public:
    explicit counter_cluster(std::size_t voters) {
        std::vector<std::string> names{"a", "b", "c"};
        names.resize(voters);
        for (const std::string& name : names) add_node(name, names);
        for (const counter_node& node : nodes_) {
            for (const counter_node& peer : nodes_)
                node.thread->host().learn(peer.thread->host().name(),
                                          peer.thread->host().address());
        }
        for (const counter_node& node : nodes_) node.thread->start();
    }

    /// Returns the leader, once it has committed a command.
    [[nodiscard]] const counter_node& leader() const {
        for (std::size_t i = 0;; ++i) {
            const counter_node& node = nodes_[i % nodes_.size()];
            const count_result count = node.handle.submit(0, call_timeout, asio::use_future).get();
            bench::require(count.has_value(), "the cluster commits a command");
            if (node.leads()) return node;
        }
    }

private:
    void add_node(const std::string& name, const std::vector<std::string>& voters) {
        auto thread = coterie::adapt::host_thread::open({.name = name,
                                                         .cluster = "bench",
                                                         .listen = "127.0.0.1:0",
                                                         .directory = folder_.path() / name})
                          .value();
        const counted_calls state({.name = name, .first_voters = voters});
        auto* const on_strand = thread->host().add("counter", state).value();
        const counter_handle handle = thread->host().handle(*on_strand);
        nodes_.push_back({std::move(thread), on_strand, handle});
    }

    coterie::test::temporary_folder folder_;
    std::vector<counter_node> nodes_;
};

template <std::size_t Voters>
const counter_node& leader_of_cluster() {
    static const counter_cluster cluster(Voters);
    return cluster.leader();
}

/// Makes calls on the strand. Each callback begins the next call, so no other thread wakes until the last one.
template <class Target>
class callback_chain {
public:
    callback_chain(Target& target, std::int64_t calls)
        : target_(&target), to_begin_(calls), to_complete_(calls) {}

    void run(const counter_node& node, std::size_t in_flight) {
        std::future<void> finished = finished_.get_future();
        asio::post(node.thread->host().executor(), [this, in_flight] {
            for (std::size_t i = 0; i < in_flight; ++i) begin_next();
        });
        finished.get();
    }

private:
    void begin_next() {
        if (to_begin_-- <= 0) return;
        target_->submit(1, call_timeout, [this](const count_result& count) {
            bench::require(count.has_value(), "each call succeeds");
            if (--to_complete_ > 0) return begin_next();
            // The waiting thread destroys this object, perhaps before set_value returns.
            std::promise<void>(std::move(finished_)).set_value();
        });
    }

    Target* target_;
    std::int64_t to_begin_;
    std::int64_t to_complete_;
    std::promise<void> finished_;
};

void call_on_strand(const counter_node& node, std::int64_t calls, std::size_t in_flight) {
    callback_chain(*node.on_strand, calls).run(node, in_flight);
}

/// A handle begins the calls that arrive together on one output. This shows that gain without the cost of threads.
void call_handle_on_strand(const counter_node& node, std::int64_t calls, std::size_t in_flight) {
    callback_chain(node.handle, calls).run(node, in_flight);
}

/// Each thread keeps its share of the calls in flight, and blocks on the oldest one.
void call_from_threads(const counter_node& node, std::int64_t calls, std::size_t in_flight) {
    std::atomic<std::int64_t> to_begin = calls;
    const auto keep_calling = [&] {
        std::deque<std::future<count_result>> window;
        const auto await_oldest = [&window] {
            bench::require(window.front().get().has_value(), "each call succeeds");
            window.pop_front();
        };
        while (to_begin.fetch_sub(1, std::memory_order_relaxed) > 0) {
            window.push_back(node.handle.submit(1, call_timeout, asio::use_future));
            if (window.size() == in_flight / calling_threads) await_oldest();
        }
        while (!window.empty()) await_oldest();
    };
    std::vector<std::jthread> threads;
    threads.reserve(calling_threads);
    for (std::size_t i = 0; i < calling_threads; ++i) threads.emplace_back(keep_calling);
}

template <std::size_t Voters>
void measure_handle_calls(std::size_t in_flight) {
    const auto timed = [in_flight](auto make_calls) {
        return [in_flight, make_calls](benchmark::State& state) {
            const counter_node& node = leader_of_cluster<Voters>();
            const std::int64_t before = node.count();
            const std::int64_t calls = state.max_iterations;
            while (state.KeepRunningBatch(calls)) make_calls(node, calls, in_flight);
            bench::require(node.count() == before + calls, "each call is applied once");
        };
    };
    const std::string shape =
        "_voters_" + std::to_string(Voters) + "_in_flight_" + std::to_string(in_flight);
    const std::string strand = "submit_on_strand" + shape;
    bench::measure_waiting(strand.c_str(), "", timed(call_on_strand));
    bench::measure_waiting(("submit_by_handle_on_strand" + shape).c_str(), strand.c_str(),
                           timed(call_handle_on_strand));
    // The target is 0.8 of the throughput.
    bench::measure_waiting(("submit_from_threads" + shape).c_str(),
                           bench::at_most(strand.c_str(), 1.25), timed(call_from_threads));
}

[[maybe_unused]] const bool handle_calls_registered = [] {
    for (const std::size_t in_flight : {calling_threads, std::size_t{512}}) {
        measure_handle_calls<3>(in_flight);
        measure_handle_calls<1>(in_flight);
    }
    return true;
}();

}  // namespace
