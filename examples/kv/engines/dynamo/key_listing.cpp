// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/key_listing.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/dynamo/own_pages.hpp"
#include "kv/engines/engine.hpp"

namespace kv {

namespace {

constexpr std::uint64_t most_listed_keys = 4096;  // of one page
constexpr std::size_t most_listing_steps = 32;    // in flight at one node
constexpr std::size_t most_listing_reads = 4;     // in flight for one step: values may be large
constexpr std::chrono::seconds listing_timeout{3};

}  // namespace

key_listing::key_listing(coterie::host& node, coterie::hosted<notes>& peers,
                         coterie::hosted<entry_map>& map, own_pages& pages,
                         coterie::placement::hash_ring ring, unsigned r)
    : node_(&node),
      peers_(&peers),
      map_(&map),
      pages_(&pages),
      ring_(std::move(ring)),
      r_(r),
      last_step_(coterie::hash_of(coterie::hash_key(), node.boot())) {
    peers.on_event([this](const notes::event& e) {
        if (e.second.what == listing_note::kind::request)
            respond(e.first, e.second);
        else
            on_response(e.first, e.second);
    });
}

void key_listing::set_reachable(const std::string& node, bool is_reachable) {
    if (is_reachable)
        unreachable_.erase(node);
    else
        unreachable_.insert(node);
}

void key_listing::send(const std::string& to, listing_note note) {
    peers_->call([&](auto&, coterie::steady_time, auto& out) {
        auto& sent = out.messages.emplace_back();
        sent.to = to;
        sent.message = std::move(note);
        sent.via = coterie::channel::stream;
    });
}

void key_listing::respond(const std::string& to, const listing_note& request) {
    const auto count = std::clamp<std::uint64_t>(request.count, 1, most_listed_keys);
    pages_->read(request.token, static_cast<std::size_t>(count),
                 [this, to, number = request.step](std::optional<own_pages::page> page) {
                     listing_note response;
                     response.what = listing_note::kind::refusal;
                     response.step = number;
                     if (!page.has_value()) return send(to, std::move(response));
                     response.what = listing_note::kind::page;
                     response.token = page->last;
                     // If that is wrong, the type differs from that of another replica, and the key is read.
                     const std::int64_t now =
                         cluster_milliseconds(*node_, true).value_or(milliseconds_of(*node_));
                     for (auto& e : page->entries)
                         response.keys.push_back(
                             {.token = e.token,
                              .key = std::move(e.key),
                              .fingerprint = e.value.fingerprint(map_->protocol().secret()),
                              .type = e.value.type(now)});
                     send(to, std::move(response));
                 });
}

void key_listing::scan(std::uint64_t cursor, std::size_t count, page_handler done) {
    if (steps_.size() >= most_listing_steps)
        return done(std::unexpected<std::string>("BUSY too many scans run. Try again later"));
    const std::uint64_t number = ++last_step_;
    scan_step& s = steps_[number];
    s.first = cursor;
    s.done = std::move(done);
    for (const coterie::placement::node& n : ring_.nodes())
        if (!unreachable_.contains(n.name)) s.asked.insert(n.name);
    node_->after(listing_timeout, [this, number] {
        if (const auto late = steps_.find(number); late != steps_.end()) late->second.asked.clear();
        try_to_merge(number);
    });
    // A response may end the step before the loop does.
    for (const std::string& name : std::set(s.asked))
        send(name, {.what = listing_note::kind::request,
                    .step = number,
                    .token = cursor,
                    .count = count,
                    .keys = {}});
}

void key_listing::on_response(const std::string& from, const listing_note& response) {
    const auto at = steps_.find(response.step);
    if (at == steps_.end() || at->second.is_merged || at->second.asked.erase(from) == 0) return;
    if (response.what == listing_note::kind::page && response.token >= at->second.first)
        at->second.pages.emplace(from, response);
    try_to_merge(response.step);
}

/// Returns the number of a token's replicas that have sent a page.
unsigned key_listing::pages_of(const scan_step& s, std::uint64_t token) const {
    return static_cast<unsigned>(std::ranges::count_if(
        ring_.replicas(coterie::placement::hash_token(token)),
        [&](coterie::placement::node_index n) { return s.pages.contains(ring_.nodes()[n].name); }));
}

void key_listing::try_to_merge(std::uint64_t number) {
    const auto at = steps_.find(number);
    if (at == steps_.end() || at->second.is_merged) return;
    scan_step& s = at->second;
    std::uint64_t shortest = std::numeric_limits<std::uint64_t>::max();
    for (const auto& [name, page] : s.pages) shortest = std::min(shortest, page.token);
    std::optional<std::uint64_t> covered;
    for (std::uint64_t token = s.first; covered != shortest && pages_of(s, token) >= r_;
         token = *covered + 1)
        covered = std::min(shortest, ring_.same_until(coterie::placement::hash_token(token)));
    if (covered != shortest && !s.asked.empty()) return;
    if (!covered.has_value())
        return fail(number, "too few replicas of the next keys respond or are complete");
    merge(s, *covered);
    read_disputed(number);
}

void key_listing::merge(scan_step& s, std::uint64_t last) const {
    struct votes {
        const listed_key* first = nullptr;
        unsigned same = 0;
    };
    std::map<std::pair<std::uint64_t, std::string_view>, votes> keys;
    for (const auto& [name, page] : s.pages)
        for (const listed_key& k : page.keys) {
            if (k.token > last) break;
            votes& v = keys.try_emplace({k.token, k.key}, votes{.first = &k}).first->second;
            v.same += k.fingerprint == v.first->fingerprint && k.type == v.first->type ? 1 : 0;
        }
    for (const auto& [place, v] : keys) {
        if (v.same != pages_of(s, place.first))
            s.disputed.push_back(v.first->key);
        else if (v.first->type != entry_type::none)
            s.result.keys.push_back(
                {.key = v.first->key, .is_set = v.first->type == entry_type::set});
    }
    s.result.cursor = last + 1;  // It is 0 after the last token.
    s.is_merged = true;
    s.pages.clear();
}

void key_listing::read_disputed(std::uint64_t number) {
    scan_step& s = steps_.at(number);
    if (s.disputed.empty() && s.reads == 0) {
        auto ended = steps_.extract(number);
        return ended.mapped().done(std::move(ended.mapped().result));
    }
    for (; !s.disputed.empty() && s.reads < most_listing_reads; s.disputed.pop_back()) {
        ++s.reads;
        const std::string& key = s.disputed.back();
        map_->read(key, {.r = r_}, [this, number, key](const auto& found) {
            const auto at = steps_.find(number);
            if (at == steps_.end()) return;
            if (!found.has_value()) return fail(number, describe(found.error()));
            const std::optional<std::int64_t> now = cluster_milliseconds(*node_, r_ == 1);
            if (!now.has_value() && found->deadline() != 0)
                return fail(number, "no other node has confirmed the clock of this node");
            if (const entry_type type = found->type(now.value_or(0)); type != entry_type::none)
                at->second.result.keys.push_back({.key = key, .is_set = type == entry_type::set});
            --at->second.reads;
            read_disputed(number);
        });
    }
}

void key_listing::fail(std::uint64_t number, const std::string& why) {
    steps_.extract(number).mapped().done(
        std::unexpected("CLUSTERDOWN " + why + "; try again with the same cursor"));
}

}  // namespace kv
