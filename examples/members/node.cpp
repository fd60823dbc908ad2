// SPDX-License-Identifier: BSL-1.0
#include "members/node.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>

namespace examples {

namespace {

namespace membership = coterie::membership;
using coterie::steady_time;
using membership::broken_link;
using membership::swim_event_kind;

/// The defaults are for an interval of one second. Everything is faster or slower together.
membership::swim_options swim_options_of(const member_options& options) {
    membership::swim_options o;
    for (auto* time :
         {&o.probe_interval, &o.probe_timeout, &o.gossip_interval, &o.push_pull_interval})
        *time = options.interval * (*time / std::chrono::milliseconds(100)) / 10;
    o.contacts = options.contacts;
    return o;
}

}  // namespace

std::shared_ptr<member_node> member_node::start(coterie::host& node, const member_options& options,
                                                listener told) {
    const std::shared_ptr<member_node> made(new member_node(node, options, std::move(told)));
    made->members_.on_event([made](const membership::swim_event& e) { made->hear(e); });
    made->beats_.on_event([made](const heartbeats::event& e) {
        made->told_({.what = e.is_suspected ? "silent" : "heard again",
                     .member = e.node,
                     .phi = made->beats_.protocol().phi(e.node, made->node_.now())});
    });
    made->compare_links_regularly();
    return made;
}

member_node::member_node(coterie::host& node, const member_options& options, listener told)
    : node_(node),
      members_(*node.add("members", swim({.name = node.name(),
                                          .address = node.address(),
                                          .boot = node.boot(),
                                          .metadata = options.metadata},
                                         swim_options_of(options)))
                    .value()),
      beats_(*node.add("heartbeats", heartbeats(options.interval)).value()),
      interval_(options.interval),
      told_(std::move(told)) {}

void member_node::hear(const membership::swim_event& e) {
    if (e.what == swim_event_kind::broadcast) return;  // this program sends none
    const auto phi = beats_.protocol().phi(e.member, node_.now());
    if (e.what == swim_event_kind::joined) {
        beats_.call([&](heartbeats& b, steady_time now, auto&) { b.watch(e.member, now); });
    } else if (e.what == swim_event_kind::failed || e.what == swim_event_kind::left ||
               e.what == swim_event_kind::removed) {
        beats_.call([&](heartbeats& b, steady_time, auto&) { b.forget(e.member); });
    }
    const bool has_told = compare_links();
    if (e.what == swim_event_kind::changed && has_told) return;  // that was it
    told_({.what = describe(e.what), .member = e.member, .detail = e.payload, .phi = phi});
}

/// Tells of links that carry nothing since the last time, and of those that carry something again. Returns: whether there are any.
bool member_node::compare_links() {
    std::vector<broken_link> now = members_.protocol().broken_links();
    const auto tell_new = [&](const char* what, const std::vector<broken_link>& in,
                              const std::vector<broken_link>& before) {
        for (const broken_link& l : in)
            if (std::ranges::find(before, l) == before.end())
                told_({.what = what, .member = l.from, .detail = l.to});
    };
    tell_new("does not reach", now, broken_);
    tell_new("reaches", broken_, now);
    const bool is_changed = now != broken_;
    broken_ = std::move(now);
    return is_changed;
}

/// What this node says of its own links is no event.
void member_node::compare_links_regularly() {
    node_.after(interval_, [self = shared_from_this()] {
        self->compare_links();
        self->compare_links_regularly();
    });
}

std::vector<member_row> member_node::rows() const {
    std::vector<member_row> rows;
    const std::vector<broken_link> broken = members_.protocol().broken_links();
    for (const membership::member& m : members_.protocol().members()) {
        member_row row{.name = std::string(m.name()),
                       .state = m.state(),
                       .incarnation = m.incarnation(),
                       .phi = beats_.protocol().phi(std::string(m.name()), node_.now()),
                       .round_trip = m.round_trip(),
                       .unreached_by = {},
                       .metadata = std::string(m.metadata())};
        for (const broken_link& l : broken)
            if (l.to == row.name) row.unreached_by.push_back(l.from);
        rows.push_back(std::move(row));
    }
    std::ranges::sort(rows, {}, &member_row::name);
    return rows;
}

}  // namespace examples
