// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/expiry_sweep.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/basic_coordinator.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/dynamo/own_pages.hpp"
#include "kv/engines/engine.hpp"

namespace kv {

namespace {

constexpr std::size_t sweep_keys = 256;                   // of a page
constexpr std::size_t sweep_rate = std::size_t{1} << 20;  // bytes a second
constexpr std::chrono::milliseconds sweep_interval{200};  // between two pages, at least
constexpr std::chrono::milliseconds sweep_rest{1000};     // after a pass, or a failure
constexpr std::size_t tombstone_bytes = 64;               // A smaller value is not worth a write.
// A write that another node has begun before the deadline by its own clock has ended after this time.
constexpr std::int64_t expiry_margin_ms = 3000;

}  // namespace

expiry_sweep::expiry_sweep(coterie::host& node, coterie::hosted<entry_map>& map, own_pages& pages,
                           unsigned r, std::function<bool()> is_clock_right)
    : node_(&node), map_(&map), pages_(&pages), r_(r), is_clock_right_(std::move(is_clock_right)) {
    read_page_after(sweep_rest);
}

void expiry_sweep::read_page_after(std::chrono::nanoseconds pause) {
    node_->after(pause, [this] {
        pages_->read(next_, sweep_keys,
                     [this](std::optional<own_pages::page> page) { on_page(std::move(page)); });
    });
}

bool expiry_sweep::is_due(const entry& e) const {
    if (e.deadline() == 0 || e.content_bytes() < tombstone_bytes) return false;
    const std::optional<std::int64_t> now = cluster_milliseconds(*node_, false);
    // The tombstone is stamped by the node's own clock, which must therefore agree with the cluster time.
    return now.has_value() && e.has_ended(*now - expiry_margin_ms) &&
           std::abs(milliseconds_of(*node_) - *now) <= clock_watch::limit.count() &&
           is_clock_right_();
}

void expiry_sweep::on_page(std::optional<own_pages::page> page) {
    if (!page.has_value()) {
        failures_ = std::min(failures_ + 1, 6U);
        return read_page_after(sweep_rest * (1U << failures_) / 2);
    }
    failures_ = 0;
    next_ = page->last + 1;  // After the last token, the next pass begins at 0.
    page_bytes_ = page->bytes;
    freed_bytes_ = 0;
    in_flight_ = 1;
    for (const auto& e : page->entries)
        if (is_due(e.value)) reclaim(e.key, e.value.content_bytes());
    end_key(0);
}

void expiry_sweep::reclaim(const std::string& key, std::size_t bytes) {
    ++in_flight_;
    // Read repair would copy the value that is about to go.
    const coterie::replication::read_options how{
        .r = r_, .repair = coterie::replication::read_repair::none, .by_fingerprint = true};
    map_->read(key, how, [this, key, bytes](const auto& found) {
        if (!found.has_value() || !is_due(*found)) return end_key(0);
        // The removal of no member carries only the next generation, which every release can merge.
        map_->write(key, found->change(entry_update::kind::remove, found->deadline()),
                    [this, bytes](const auto& written) {
                        if (written.has_value()) ++reclaimed_;
                        end_key(written.has_value() ? bytes : 0);
                    });
    });
}

// A byte is freed only once, so a page that was mostly freed may be followed at once without becoming a busy loop.
void expiry_sweep::end_key(std::size_t freed) {
    freed_bytes_ += freed;
    if (--in_flight_ > 0) return;
    if (freed_bytes_ > page_bytes_ / 4) return read_page_after(sweep_interval / 20);
    const std::chrono::milliseconds by_rate(
        static_cast<std::int64_t>(std::uint64_t{1000} * page_bytes_ / sweep_rate));
    read_page_after(std::max(by_rate, next_ == 0 ? sweep_rest : sweep_interval));
}

}  // namespace kv
