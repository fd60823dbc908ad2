// SPDX-License-Identifier: BSL-1.0

// Writes to a replicated map of three nodes over loopback, each with a logged_store on a store_thread. The default
// waits for two syncs. It is measured beside a write that asks for them by `dw`, and beside one that waits for none.
// The default and the last one are measured over datagrams, and over streams.
// The stores are in the temporary folder, so TMPDIR chooses the disk.

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>
#include <asio/io_context.hpp>

#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/store_thread.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/replicated_map.hpp>

#include "support/measure.hpp"
#include "support/temporary_folder.hpp"

namespace {

using namespace coterie;

using text_value = replication::last_writer_wins<std::string>;
using text_map = replication::replicated_map<std::uint64_t, text_value>;
using text_store = replication::logged_store<std::uint64_t, text_value, adapt::posix_files>;

class durable_cluster {
public:
    explicit durable_cluster(channel via) {
        const replication::replicated_map_options how{.requests = {.via = via},
                                                      .copies = {.via = via}};
        const auto ring = placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}});
        for (const char* name : {"a", "b", "c"}) {
            const adapt::asio_host_options options{
                .name = name, .cluster = "benchmark", .listen = "127.0.0.1:0"};
            adapt::asio_host& node =
                *nodes_.emplace_back(adapt::asio_host::open(io_, options).value());
            map_ = node.add("map", text_map(node, ring.value(), how)).value();
            const std::string directory = (folder_.path() / name).string();
            map_->on_event(
                adapt::store_thread(*map_, node.executor(),
                                    text_store::open(files_.emplace_back(), directory).value()));
        }
        for (const auto& node : nodes_)
            for (const auto& peer : nodes_) node->learn(peer->name(), peer->address());
        io_.run_for(std::chrono::milliseconds(500));
    }

    /// Begins a write, and waits until fewer than `most_in_flight` are left.
    void write(const replication::write_options& how, int most_in_flight) {
        ++in_flight_;
        map_->write(++last_key_ % 10'000, text_, how, [this](const auto& written) {
            bench::require(written.has_value(), "a quorum acknowledges the write");
            --in_flight_;
        });
        while (in_flight_ >= most_in_flight) io_.run_one();
    }

private:
    test::temporary_folder folder_;
    std::deque<adapt::posix_files> files_;  // one for each thread
    asio::io_context io_{1};
    std::vector<std::unique_ptr<adapt::asio_host>> nodes_;
    hosted<text_map>* map_ = nullptr;
    std::string text_ = std::string(100, 'x');
    std::uint64_t last_key_ = 0;
    int in_flight_ = 0;
};

void measure_writes(const std::string& name, const bench::beside& floor,
                    const replication::write_options& how, int in_flight,
                    channel via = channel::datagram) {
    bench::measure_waiting(name.c_str(), floor, [how, in_flight, via](benchmark::State& state) {
        durable_cluster cluster(via);
        for ([[maybe_unused]] auto iteration : state) cluster.write(how, in_flight);
        cluster.write(how, 1);
    });
}

[[maybe_unused]] const bool map_writes = [] {
    for (const int in_flight : {1, 64}) {
        const std::string suffix = "_" + std::to_string(in_flight) + "_in_flight";
        const std::string with_dw = "map_write_dw2" + suffix;
        measure_writes(with_dw, {}, {.w = 2, .dw = 2}, in_flight);
        measure_writes("map_write" + suffix, bench::at_most(with_dw.c_str(), 1.18), {}, in_flight);
        measure_writes("map_write_unsynced" + suffix, with_dw.c_str(), {.is_durable = false},
                       in_flight);
        measure_writes("map_write_stream" + suffix, with_dw.c_str(), {}, in_flight,
                       channel::stream);
        measure_writes("map_write_stream_unsynced" + suffix, with_dw.c_str(), {.is_durable = false},
                       in_flight, channel::stream);
    }
    return true;
}();

}  // namespace
