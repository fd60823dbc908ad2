// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/clock_watch.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>

namespace kv {

namespace {

using namespace std::chrono_literals;
using coterie::steady_time;
using std::chrono::nanoseconds;

constexpr auto first_interval = 200ms;  // at the start, when commands wait for the answers
constexpr auto longest_silence = 5s;    // of a node whose clock counts
constexpr auto longest_use = 10s;       // of a reading, while later ones are less sure
// Of the wall time: the year 2116. Two of these can be subtracted.
constexpr std::int64_t latest = std::numeric_limits<std::int64_t>::max() / 2;

// A measured offset may be wrong by `unsure`. These are the ways to allow for that.

nanoseconds as_measured(nanoseconds offset, nanoseconds /*unsure*/) { return offset; }

nanoseconds least_possible(nanoseconds offset, nanoseconds unsure) {
    return std::clamp(nanoseconds(), offset - unsure, offset + unsure);
}

nanoseconds zero_if_possible(nanoseconds offset, nanoseconds unsure) {
    return std::chrono::abs(offset) <= unsure ? nanoseconds() : offset;
}

}  // namespace

clock_watch::clock_watch(std::function<coterie::wall_time()> clock,
                         const std::vector<std::string>& others, std::string own_name)
    : clock_(std::move(clock)), own_name_(std::move(own_name)) {
    for (const std::string& name : others) others_.emplace(name, std::nullopt);
}

void clock_watch::start(steady_time now, output& out) {
    started_ = next_ = now;
    tick(now, out);
}

void clock_watch::tick(steady_time now, output& out) {
    last_ = now;
    if (now < next_) return;
    for (const auto& [name, known] : others_) ask(name, now, out);
    look(now, out);
    next_ = now + (state_ == clock_state::starting ? first_interval : interval);
}

void clock_watch::met(const address& peer, steady_time now, output& out) {
    // A node that sends to itself meets itself. Its clock would count twice, and confirm itself.
    if (peer == own_name_) return;
    others_.try_emplace(peer);
    ask(peer, now, out);
}

void clock_watch::ask(const address& peer, steady_time now, output& out) const {
    out.messages.push_back({.to = peer, .message = {.asked = now.time_since_epoch().count()}});
}

std::expected<void, clock_watch::error> clock_watch::receive(const address& from, const message& m,
                                                             steady_time now, output& out) {
    last_ = now;
    if (m.time == 0) {
        const std::int64_t time = clock_().time_since_epoch().count();
        out.messages.push_back({.to = from, .message = {.asked = m.asked, .time = time}});
        return {};
    }
    const steady_time asked{nanoseconds(m.asked)};
    const auto other = others_.find(from);
    if (other == others_.end() || m.time < 0 || m.time > latest || !started_.has_value() ||
        asked < *started_ || asked > now)
        return std::unexpected(error());
    const nanoseconds unsure = (now - asked) / 2;
    const nanoseconds lead = nanoseconds(m.time) + unsure - now.time_since_epoch();
    std::optional<reading>& known = other->second;
    // A surer reading stays for a while, unless the other clock has been set since.
    if (known.has_value() && known->unsure < unsure && now - known->taken < longest_use &&
        std::chrono::abs(known->lead - lead) <= known->unsure + unsure)
        known->heard = now;
    else
        known = {.lead = lead, .unsure = unsure, .taken = now, .heard = now};
    look(now, out);
    return {};
}

clock_watch::median clock_watch::find_median(steady_time now, offset_estimate estimate) const {
    const nanoseconds own = clock_().time_since_epoch() - now.time_since_epoch();
    std::vector<nanoseconds> offsets;
    offsets.reserve(others_.size() + 1);
    offsets.emplace_back(0);  // This node's clock has a vote too.
    for (const auto& [name, known] : others_)
        if (known.has_value() && now - known->heard <= longest_silence)
            offsets.push_back(estimate(own - known->lead, known->unsure));
    std::ranges::sort(offsets);
    const std::size_t others = offsets.size() - 1;
    nanoseconds nearer = offsets[others / 2];
    nanoseconds farther = offsets[offsets.size() / 2];
    if (nearer.count() < 0) std::swap(nearer, farther);
    return {.others = others, .nearer = nearer, .farther = farther, .own_lead = own};
}

clock_state clock_watch::judge(steady_time now) const {
    const bool was_wrong = state_ == clock_state::wrong;
    // A wrong clock becomes right only well below the limit, so that its state does not flap.
    const nanoseconds most = was_wrong ? limit / 2 : limit;
    const median found = find_median(now, least_possible);
    if (std::chrono::abs(found.nearer) > most) return clock_state::wrong;
    const bool is_tie = std::chrono::abs(found.farther) > most;
    // A wrong clock stays wrong until other clocks confirm it.
    if (was_wrong && (found.others == 0 || is_tie)) return clock_state::wrong;
    if (state_ == clock_state::starting && found.others < others_.size() &&
        (!started_.has_value() || now - *started_ < interval))
        return clock_state::starting;
    return is_tie ? clock_state::doubtful : clock_state::right;
}

nanoseconds clock_watch::offset(steady_time now) const {
    return find_median(now, as_measured).farther;
}

/// Returns the lead of the cluster time over the steady time here, if the clocks that are heard decide it.
std::optional<nanoseconds> clock_watch::find_agreed_lead(steady_time now) const {
    // A difference that the round trip explains is none, so a slow network does not disturb a right clock.
    const median found = find_median(now, zero_if_possible);
    if (found.others > 1) return found.own_lead - found.farther;
    // Of two clocks that differ, either may be the wrong one.
    if (found.others == 0 || std::chrono::abs(found.farther) > tolerance) return std::nullopt;
    return found.own_lead;
}

std::optional<coterie::wall_time> clock_watch::cluster_time(steady_time now,
                                                            bool works_alone) const {
    std::optional<nanoseconds> lead = find_agreed_lead(now);
    if (!lead.has_value()) lead = agreed_lead_;
    if (lead.has_value()) return coterie::wall_time(now.time_since_epoch() + *lead);
    const bool hears_nobody =
        state_ != clock_state::starting && find_median(now, as_measured).others == 0;
    if (others_.empty() || (works_alone && hears_nobody)) return clock_();
    return std::nullopt;
}

void clock_watch::look(steady_time now, output& out) {
    if (const auto lead = find_agreed_lead(now)) agreed_lead_ = lead;
    const clock_state found = judge(now);
    if (std::exchange(state_, found) != found) out.events.push_back({.event = found});
}

clock_watch::status_type clock_watch::status() const {
    return {
        .others = find_median(last_, as_measured).others,
        .offset_ms = std::chrono::duration_cast<std::chrono::milliseconds>(offset(last_)).count()};
}

std::optional<std::int64_t> cluster_milliseconds(const coterie::host& node, bool works_alone) {
    const auto* const watch = node.find<clock_watch>("clocks");
    const std::optional<coterie::wall_time> time =
        watch == nullptr ? node.wall_now()
                         : watch->protocol().cluster_time(node.now(), works_alone);
    if (!time.has_value()) return std::nullopt;
    return std::chrono::duration_cast<std::chrono::milliseconds>(time->time_since_epoch()).count();
}

}  // namespace kv
