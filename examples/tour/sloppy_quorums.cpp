// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie;
using std::chrono::nanoseconds;
using std::chrono::seconds;

/// Five nodes that store one key on three of them. Node b writes it, and node e reads it.
class store_cluster {
public:
    explicit store_cluster(bool is_sloppy) : is_sloppy_(is_sloppy) {
        for (const char* name : names) net_.add(name, start_store);
        world_.run_for(seconds(1));
    }

    /// Returns what the writer is told.
    std::string_view write() {
        store_of(writer).write(key, true, {.w = 2, .is_sloppy = is_sloppy_}, keep_response());
        world_.run_for(seconds(2));
        if (!response_) return "pending";
        if (response_->has_value()) return "ok";
        return response_->error().refusal.has_value() ? "rejected" : "timeout";
    }

    /// Returns what the reader finds.
    std::string_view read() {
        store_of(reader).read(
            key, {.r = 2, .repair = replication::read_repair::none, .is_sloppy = is_sloppy_},
            keep_response());
        world_.run_for(std::chrono::milliseconds(10));
        if (!response_ || !response_->has_value()) return "failed";
        return response_->value().has_value() ? "found" : "missing";
    }

    void partition() {
        world_.partition({{0, 1}, {2, 3, 4}});
        set_reachable(writer, "ab");
        set_reachable(reader, "cde");
    }

    void heal() {
        world_.heal();
        set_reachable(writer, "abcde");
        set_reachable(reader, "abcde");
    }

    /// The fallback node holds its hints in memory, so a restart loses them.
    void restart_fallback() { world_.restart(fallback); }

    void run_for(nanoseconds duration) { world_.run_for(duration); }

private:
    using value = replication::last_writer_wins<bool>;
    using map = replication::replicated_map<int, value>;
    using response = hosted<map>::request_result;

    static constexpr const char* names[] = {"a", "b", "c", "d", "e"};
    static constexpr trace::node_id fallback = 0;
    static constexpr trace::node_id writer = 1;
    static constexpr trace::node_id reader = 4;
    static constexpr int key = 0;

    /// This position of the ring belongs to b, c and d.
    static std::uint64_t ring_position(const int& /*key*/) { return std::uint64_t{24} << 58; }

    static void start_store(host& node) {
        const auto ring =
            placement::hash_ring::make(
                {{.name = "a"}, {.name = "b"}, {.name = "c"}, {.name = "d"}, {.name = "e"}},
                {.copies = 3})
                .value();
        replication::replicated_map_options options;
        // Anti-entropy is off, because it would hide the loss of a hint.
        options.copies.compare_interval = nanoseconds(0);
        auto& store =
            *node.add("writes",
                      map({.name = node.name(), .boot = node.boot(), .token_of = ring_position},
                          ring, options, node.wall_clock()))
                 .value();
        store.on_event(replication::store_driver(store, replication::memory_store<int, value>()));
    }

    /// Tells a node which nodes it can reach, as a failure detector would.
    void set_reachable(trace::node_id node, std::string_view reachable) {
        store_of(node).call([reachable](map& store, steady_time now, auto& /*output*/) {
            for (const char* name : names) store.set_reachable(name, reachable.contains(name), now);
        });
    }

    callback<void(response)> keep_response() {
        response_.reset();
        return [this](const response& received) { response_ = received; };
    }

    hosted<map>& store_of(trace::node_id node) {
        return *world_.program<sim::host>(node)->find<map>("writes");
    }

    bool is_sloppy_;
    std::optional<response> response_;
    sim::world world_{1};
    sim::host_network net_{world_};
};

struct handoff_options {
    bool is_sloppy = false;
    bool loses_hint = false;
};

/// The response to one write during a partition, and three reads of it.
struct handoff_run {
    std::string_view write;
    std::string_view read_partitioned;
    std::string_view read_healed;
    std::string_view read_later;
};

handoff_run run_handoff(const handoff_options& options) {
    store_cluster cluster(options.is_sloppy);
    handoff_run run;
    cluster.partition();
    run.write = cluster.write();
    run.read_partitioned = cluster.read();
    if (options.loses_hint) cluster.restart_fallback();
    cluster.heal();
    run.read_healed = cluster.read();
    cluster.run_for(seconds(10));
    run.read_later = cluster.read();
    return run;
}

constexpr std::string_view handoff_columns = "{:<26}{:<14}{:<14}{:<14}{}\n";

std::string handoff_row(std::string_view name, const handoff_run& run) {
    return fmt::format(handoff_columns, name, run.write, run.read_partitioned, run.read_healed,
                       run.read_later);
}

std::string_view describe_handoff(const handoff_run& run) {
    if (run.write != "ok") return "the write failed";
    if (run.read_later != "found") return "the write succeeded, but e still misses it";
    if (run.read_partitioned != "found") return "the write succeeded, and e saw it eventually";
    return "the write succeeded, and e saw it at once";
}

}  // namespace

report sloppy_quorums(const run_options& /*options*/) {
    const handoff_run strict = run_handoff({.is_sloppy = false});
    const handoff_run sloppy = run_handoff({.is_sloppy = true});
    const handoff_run lost = run_handoff({.is_sloppy = true, .loses_hint = true});

    std::string table =
        fmt::format(handoff_columns, "", "b writes,", "e reads,", "e reads,", "e reads,");
    table +=
        fmt::format(handoff_columns, "", "partitioned", "partitioned", "just healed", "10 s later");
    table += handoff_row("strict quorum", strict);
    table += handoff_row("sloppy quorum", sloppy);
    table += handoff_row("sloppy quorum, hint lost", lost);

    return {
        .setup =
            "A key is stored on nodes b, c and d, with R = W = 2. The network splits into ab | "
            "cde, so b reaches no other replica. In a sloppy quorum, a fallback (node a) accepts "
            "b's write as a hint, and hands it off after the partition. In the last row, the "
            "fallback restarts and loses the hint. Read repair and anti-entropy are off.",
        .table = table,
        .result = fmt::format(
            "With a strict quorum, {}. With a sloppy quorum, {}. With the hint lost, {}.",
            describe_handoff(strict), describe_handoff(sloppy), describe_handoff(lost))};
}

}  // namespace tour
