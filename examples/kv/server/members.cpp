// SPDX-License-Identifier: BSL-1.0
#include "kv/server/members.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>

namespace kv {

namespace {

using coterie::membership::swim;
using coterie::membership::swim_event;
using coterie::membership::swim_event_kind;
using coterie::membership::swim_identity;

constexpr std::size_t most_settings = 400;  // bytes: what members tell each other is limited

class swim_view final : public member_view {
public:
    swim_view(coterie::hosted<swim>& members, std::string settings,
              coterie::callback<void(const std::string&)> on_fault)
        : members_(&members), settings_(std::move(settings)), on_fault_(std::move(on_fault)) {}

    void serve(const std::string& clients,
               coterie::callback<void(const std::string&, bool)> on_change) override {
        on_change_ = std::move(on_change);
        const auto told = members_->call([&](swim& s, coterie::steady_time now, auto& out) {
            return s.set_metadata(clients + ' ' + settings_, now, out);
        });
        if (!told.has_value())
            on_fault_("the address for clients is too long to announce to the other nodes");
        members_->on_event([this](const swim_event& e) {
            if (e.what == swim_event_kind::joined || e.what == swim_event_kind::restarted)
                on_change_(e.member, true);
            if (e.what == swim_event_kind::failed || e.what == swim_event_kind::left)
                on_change_(e.member, false);
            look_for_faults(e);
        });
    }

    [[nodiscard]] std::vector<member> all() const override {
        std::vector<member> found;
        for (const coterie::membership::member& m : members_->protocol().members())
            found.push_back({.name = std::string(m.name()),
                             .state = describe(m.state()),
                             .clients = split(m.metadata()).first,
                             .address = std::string(m.address()),
                             .settings = split(m.metadata()).second});
        std::ranges::sort(found, {}, &member::name);
        return found;
    }

    void announce_stop() override {
        members_->call([](swim& s, coterie::steady_time now, auto& out) { s.leave(now, out); });
    }

private:
    /// Where a member listens for clients, and its settings.
    static std::pair<std::string, std::string> split(std::string_view metadata) {
        const std::size_t blank = std::min(metadata.find(' '), metadata.size());
        return {std::string(metadata.substr(0, blank)),
                std::string(metadata.substr(std::min(blank + 1, metadata.size())))};
    }

    void look_for_faults(const swim_event& e) {
        if (e.what == swim_event_kind::name_conflict)
            on_fault_("another process has the name " + e.member + " too, at " + e.payload +
                      "; give each node its own name");
        if (e.what != swim_event_kind::joined && e.what != swim_event_kind::restarted) return;
        const auto found = members_->protocol().members().find(e.member);
        if (!found.has_value()) return;
        const std::string settings = split(found->metadata()).second;
        if (settings != settings_)
            on_fault_(e.member + " runs with " + settings + ", this node with " + settings_ +
                      "; expected the same on all nodes");
    }

    coterie::hosted<swim>* members_;
    std::string settings_;
    coterie::callback<void(const std::string&)> on_fault_;
    coterie::callback<void(const std::string&, bool)> on_change_;
};

}  // namespace

std::unique_ptr<member_view> member_view::start(
    coterie::host& node, const std::string& settings,
    coterie::callback<void(const std::string&)> on_fault) {
    const swim_identity identity{
        .name = node.name(), .address = node.address(), .boot = node.boot()};
    coterie::hosted<swim>& members = *node.add("members", swim(identity)).value();
    return std::make_unique<swim_view>(members, settings.substr(0, most_settings),
                                       std::move(on_fault));
}

}  // namespace kv
