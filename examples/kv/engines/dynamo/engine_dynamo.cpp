// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/engine_dynamo.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/coordinator.hpp>
#include <coterie/replication/replicated_map.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/dynamo/admin_commands.hpp"
#include "kv/engines/dynamo/command_runner.hpp"
#include "kv/engines/dynamo/expiry_sweep.hpp"
#include "kv/engines/dynamo/key_listing.hpp"
#include "kv/engines/dynamo/own_pages.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"

namespace kv {

namespace {

/// Returns the number of replicas that a read must ask to see every acknowledged write.
unsigned sure_quorum(const dynamo_engine_options& o) { return std::max(o.r, o.n - o.w + 1); }

/// A node whose clock is ahead takes keys to have expired that have not. Without a clock guard it trusts its clock.
bool is_clock_right(const coterie::host& node) {
    const auto* const watch = node.find<clock_watch>("clocks");
    return watch == nullptr || watch->protocol().judge(node.now()) == clock_state::right;
}

class dynamo_engine final : public engine {
public:
    dynamo_engine(coterie::host& node, coterie::hosted<entry_map>& map,
                  coterie::hosted<key_listing::notes>& peers,
                  const coterie::placement::hash_ring& ring, const dynamo_engine_options& options,
                  const store_connector& connect)
        : map_(&map),
          options_(options),
          commands_(node, map, options),
          admin_(node, map, options),
          pages_(map),
          listing_(node, peers, map, pages_, ring, sure_quorum(options)),
          sweep_(node, map, pages_, sure_quorum(options),
                 [&node] { return is_clock_right(node); }) {
        map.on_event(connect(map, [this](const entry_answer& a) {
            if (!commands_.on_answer(a) && !pages_.take(a)) admin_.on_answer(a);
        }));
    }

    std::size_t execute(std::span<operation> commands, reply_handler done) override {
        return commands_.execute(commands, std::move(done));
    }

    void scan(std::uint64_t cursor, std::size_t count, page_handler done) override {
        listing_.scan(cursor, count, std::move(done));
    }

    void administer(const words& command, reply_handler done) override {
        admin_.administer(command, std::move(done));
    }

    void set_reachable(const std::string& node, bool is_reachable) override {
        if (is_reachable) commands_.on_joined();
        listing_.set_reachable(node, is_reachable);
    }

    [[nodiscard]] status_fields status() const override {
        const auto s = map_->protocol().status();
        std::string nodes;
        for (const std::string& name : options_.nodes) nodes += (nodes.empty() ? "" : " ") + name;
        status_fields all{{"engine", "dynamo"}, {"nodes", std::move(nodes)}};
        const auto add = [&](const char* name, std::uint64_t n) {
            all.emplace_back(name, std::to_string(n));
        };
        add("keys", s.copies.keys);
        add("ring", s.copies.ring);
        add("n", options_.n);
        add("r", options_.r);
        add("w", options_.w);
        add("ranges", s.copies.ranges);
        add("complete", s.copies.complete);
        add("compared", s.copies.compared);
        add("to_compare", s.copies.to_compare);
        add("copied", s.copies.copied);
        add("hint_bytes", s.copies.hint_bytes);
        add("hint_nodes", s.copies.hint_nodes);
        add("under_way", commands_.in_flight());
        add("waiting", commands_.queued());
        add("reads", s.requests.reads);
        add("writes", s.requests.writes);
        add("repairs", s.requests.repairs);
        add("hints", s.requests.hints);
        add("timeouts", s.requests.timeouts);
        add("partial", s.requests.partial);
        add("refused", s.copies.refused);
        add("forgotten", s.copies.forgotten);
        add("reclaimed", sweep_.reclaimed());
        add("damaged", s.copies.damaged);
        add("blocked", s.copies.blocked);
        add("to_verify", s.copies.to_verify);
        add("store_failures", s.copies.store_failures);
        add("store_refused", s.copies.store_refused);
        all.emplace_back("awaits", join_names(map_->protocol().awaited_peers()));
        return all;
    }

private:
    coterie::hosted<entry_map>* map_;
    dynamo_engine_options options_;
    dynamo::command_runner commands_;
    dynamo::admin_commands admin_;
    own_pages pages_;
    key_listing listing_;
    expiry_sweep sweep_;
};

}  // namespace

std::expected<std::unique_ptr<engine>, coterie::host_error> start_dynamo_engine(
    coterie::host& node, const dynamo_engine_options& options, const store_connector& connect) {
    std::vector<coterie::placement::node> nodes;
    for (const std::string& name : options.nodes) nodes.push_back({.name = name});
    const auto ring = coterie::placement::hash_ring::make(nodes, {.copies = options.n});
    if (!ring.has_value())
        return std::unexpected(coterie::host_error{coterie::host_errc::bad_name, "the ring"});
    coterie::replication::replicated_map_options limits;
    limits.requests.max_requests = std::min<std::size_t>(8 * options.max_under_way, 65'536);
    limits.requests.via = limits.copies.via = coterie::channel::stream;
    limits.copies.grace = options.grace;
    limits.copies.is_new_cluster = options.is_new_cluster;
    // The data directory records the name of the cluster, and --rename-from changes it there.
    limits.copies.cluster = "kv";
    const auto cluster = coterie::replication::clustered_map<std::string, entry>::add(
        node, "entries", *ring, {.map = limits, .secret = options.secret, .is_ring_fixed = true});
    if (!cluster.has_value()) return std::unexpected(cluster.error());
    const auto peers = node.add(cluster->protocol_name("listing"), key_listing::notes());
    if (!peers.has_value()) return std::unexpected(peers.error());
    return std::make_unique<dynamo_engine>(node, cluster->map(), **peers, *ring, options, connect);
}

}  // namespace kv
