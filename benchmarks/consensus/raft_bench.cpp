// SPDX-License-Identifier: BSL-1.0

// What a committed entry costs: three nodes of `raft` in one process, on one core, with logs and disks in memory. Each commit is
// applied on all of them before the next batch is proposed. The floor does what no replicated log can do without: it encodes,
// copies and decodes the same messages, appends the same commands to three vectors, and applies them.
//
// All numbers are for 1,024 entries. `commits` are those of a second.

#include <algorithm>
#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <queue>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "consensus/busy_cluster.hpp"
#include "support/measure.hpp"

namespace {

using namespace coterie;
using namespace std::chrono_literals;
using test::busy_cluster;
using test::transfer;

constexpr std::size_t entry_count = 1'024;
constexpr std::size_t kept = 4'096;  // entries between two snapshots

template <class Command>
std::vector<Command> commands() {
    std::vector<Command> some;
    for (std::uint64_t i = 0; i < entry_count; ++i) {
        if constexpr (std::same_as<Command, transfer>)
            some.push_back({i, i * i});
        else
            some.emplace_back(100, static_cast<char>('a' + i % 26));
    }
    return some;
}

/// Commits them in batches.
template <class Command>
[[gnu::noinline]] void commit_all(busy_cluster<Command>& cluster, const std::vector<Command>& all,
                                  std::size_t batch) {
    for (std::size_t i = 0; i < all.size(); i += batch)
        cluster.commit(std::span(all).subspan(i, batch));
    if (cluster.since_compacted() >= kept) cluster.compact();
}

void count_commits(benchmark::State& state) {
    state.counters["commits"] = benchmark::Counter(
        static_cast<double>(state.iterations()) * entry_count, benchmark::Counter::kIsRate);
}

template <class Command>
void commit(benchmark::State& state, std::size_t batch) {
    busy_cluster<Command> cluster;
    const auto all = commands<Command>();
    for (auto _ : state) commit_all(cluster, all, batch);
    benchmark::DoNotOptimize(cluster.effect(0));
    count_commits(state);
}

/// One call for each command, on one output.
void commit_one_by_one(benchmark::State& state, std::size_t batch) {
    busy_cluster<transfer> cluster;
    const auto all = commands<transfer>();
    for (auto _ : state) {
        for (std::size_t i = 0; i < entry_count; i += batch)
            cluster.commit_one_by_one(std::span(all).subspan(i, batch));
        if (cluster.since_compacted() >= kept) cluster.compact();
    }
    count_commits(state);
}

/// The floor: what no replicated log can do without, for the same messages.
template <class Command>
class plain_copies {
public:
    explicit plain_copies(std::size_t batch) {
        busy_cluster<Command> cluster;
        const auto all = commands<Command>();
        commit_all(cluster, all, batch);
        cluster.copies = &messages_;
        commit_all(cluster, all, batch);
        leader_ = cluster.leader();
    }

    [[gnu::noinline]] void run() {
        for (const auto& [to, message] : messages_) {
            // The leader appends a batch once, and sends it to two others.
            if (to == (leader_ + 1) % 3) append(leader_, message.entries);
            sent_.clear();
            writer w(sent_);
            codec<consensus::raft_message<Command>>::encode(w, message);
            arrived_.assign(sent_.begin(), sent_.end());
            reader r(arrived_);
            codec<consensus::raft_message<Command>>::decode_into(r, message_);
            benchmark::DoNotOptimize(r.finish());
            append(to, message_.entries);
        }
        benchmark::DoNotOptimize(effects_);
        for (auto& log : logs_)
            if (log.size() >= kept) log.clear();
    }

private:
    void append(std::size_t node, const consensus::entry_run<Command>& entries) {
        if (entries.empty()) return;
        const std::span<const Command> commands = entries.commands();
        auto& log = logs_[node];
        const std::size_t before = log.size();
        log.insert(log.end(), commands.begin(), commands.end());
        for (const Command& c : std::span(log).subspan(before))
            effects_[node] += test::effect_of(c);
    }

    std::vector<std::pair<std::size_t, consensus::raft_message<Command>>> messages_;
    std::vector<std::byte> sent_;
    std::vector<std::byte> arrived_;
    consensus::raft_message<Command> message_;
    std::array<std::vector<Command>, 3> logs_;
    std::array<std::uint64_t, 3> effects_{};
    std::size_t leader_ = 0;
};

template <class Command>
void copy_plainly(benchmark::State& state, std::size_t batch) {
    plain_copies<Command> floor(batch);
    for (auto _ : state) floor.run();
}

/// Many groups of three that have nothing to do but to send heartbeats. A host would wake each node when it asks for it.
class idle_groups {
public:
    using raft = consensus::raft<transfer>;

    explicit idle_groups(std::size_t count, std::chrono::nanoseconds hibernate_after = 0s) {
        consensus::raft_options options;
        options.hibernate_after = hibernate_after;
        for (std::size_t i = 0; i < 3 * count; ++i) {
            const consensus::raft_identity identity{
                .name = names_[i % 3], .cluster = i / 3, .boot = i + 1, .first_voters = names_};
            nodes_.emplace_back(identity, options);
            nodes_.back().start(now_, out_);
            carry_out(i);
            deadlines_.emplace(deadline_of(i), i);
        }
        run_for(10s + 2 * hibernate_after);  // all have elected, and written down their disks
    }
    void run_for(std::chrono::nanoseconds time) {
        const steady_time end = now_ + time;
        while (deadlines_.top().first < end) {
            const auto [at, node] = deadlines_.top();
            deadlines_.pop();
            now_ = std::max(now_, at);
            if (deadline_of(node) <= now_) {
                nodes_[node].tick(now_, out_);
                carry_out(node);
                transport_.deliver([this](std::size_t from, std::size_t to, const auto& m) {
                    (void)nodes_[to].receive(names_[from % 3], m, now_, out_);
                    carry_out(to);
                });
            }
            deadlines_.emplace(deadline_of(node), node);
        }
        now_ = end;
    }
    [[nodiscard]] std::size_t leaders() const {
        return static_cast<std::size_t>(std::ranges::count_if(nodes_, [](const raft& node) {
            return node.role() == consensus::raft_role::leader && node.committed() > 0;
        }));
    }

private:
    [[nodiscard]] steady_time deadline_of(std::size_t node) const {
        return nodes_[node].next_deadline().value_or(steady_time::max());
    }
    void carry_out(std::size_t node) {
        while (true) {
            const auto written = out_.records.empty() ? 0 : out_.records.back().token;
            for (const auto& m : out_.messages)
                transport_.send(
                    node, node / 3 * 3 + static_cast<std::size_t>(m.to.front() - names_[0].front()),
                    m.message);
            out_.clear();
            if (written != 0) nodes_[node].persisted(written, now_, out_);
            if (nodes_[node].applied() < nodes_[node].committed())
                nodes_[node].apply(now_, out_, [](std::uint64_t, const transfer&) {});
            if (written == 0 && out_.messages.empty() && out_.records.empty()) return;
        }
    }

    const std::vector<std::string> names_{"a", "b", "c"};
    std::vector<raft> nodes_;
    raft::output out_;
    test::memory_transport<transfer> transport_;
    using deadline = std::pair<steady_time, std::size_t>;
    std::priority_queue<deadline, std::vector<deadline>, std::greater<>> deadlines_;
    steady_time now_{1h};
};

void be_idle(benchmark::State& state) {
    static idle_groups groups(10'000);
    for (auto _ : state) groups.run_for(1s);
    state.counters["leaders"] = static_cast<double>(groups.leaders());
}

void hibernate(benchmark::State& state) {
    static idle_groups groups(10'000, 5s);
    for (auto _ : state) groups.run_for(1s);
    state.counters["leaders"] = static_cast<double>(groups.leaders());
}

const bool registered = [] {
    const auto add = [](const char* floor, const char* name, std::size_t batch, double at_most) {
        bench::measure(floor, "", [=](auto& state) { copy_plainly<transfer>(state, batch); });
        bench::measure(name, bench::at_most(floor, at_most),
                       [=](auto& state) { commit<transfer>(state, batch); });
    };
    add("copies, 1 at a time", "commits, 1 at a time", 1, 4);
    add("copies, 64 at a time", "commits, 64 at a time", 64, 3);
    add("copies, 1,024 at a time", "commits, 1,024 at a time", 1'024, 3);
    bench::measure("commits, 64 calls at a time", "copies, 64 at a time",
                   [](auto& state) { commit_one_by_one(state, 64); });
    bench::measure("copies of a std::string, 64 at a time", "",
                   [](auto& state) { copy_plainly<std::string>(state, 64); });
    bench::measure("commits of a std::string, 64 at a time",
                   "copies of a std::string, 64 at a time",
                   [](auto& state) { commit<std::string>(state, 64); });
    // 10 ms of a second are 1 % of a core.
    bench::measure("1 s of 10,000 idle groups", "", be_idle)->Unit(benchmark::kMillisecond);
    bench::measure("1 s of 10,000 groups that hibernate", "", hibernate)
        ->Unit(benchmark::kMillisecond);
    return true;
}();

}  // namespace
