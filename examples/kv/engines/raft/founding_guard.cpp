// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/founding_guard.hpp"

#include <chrono>
#include <optional>
#include <string>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>

#include "kv/engines/peer_notes.hpp"
#include "kv/engines/raft/engine_raft.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/engines/raft/raft_log.hpp"

namespace kv {

namespace {

constexpr std::chrono::milliseconds claim_interval{250};
// Running nodes ask each node that they have met for its time once a second, also one that was removed.
constexpr std::chrono::milliseconds founding_delay{1'500};

}  // namespace

founding_guard::founding_guard(coterie::host& node, coterie::hosted<shared_keys>& keys,
                               coterie::hosted<claims>& notes, const raft_engine_options& options)
    : node_(&node),
      keys_(&keys),
      notes_(&notes),
      options_(&options),
      state_(options.founding),
      saved_(state_),
      origin_(options.origin),
      founds_at_(node.now() + founding_delay) {
    if (state_ == founding_state::mistaken) options.tell(describe_mistake(node.name()));
}

void founding_guard::look_after() {
    const coterie::steady_time now = node_->now();
    const bool is_alone = is_only_member(log().members(), node_->name());
    if (state_ == founding_state::undecided && !is_alone && now >= founds_at_) {
        // A leader of an earlier release sends no claims, but its term has arrived.
        if (log().term() > 0)
            become(founding_state::joins);
        else if (const auto founded = go_on_alone(*keys_, node_->name()); !founded.has_value())
            options_->tell(std::string("cannot found a cluster: ") + describe(founded.error()));
        else
            become(founding_state::alone);  // A member may be added before the next look.
    } else if (is_founded(state_) || (state_ == founding_state::undecided && is_alone)) {
        become(is_alone && options_->first_voters.size() == 1 ? founding_state::alone
                                                              : founding_state::settled);
    }
    save();
    if (now < claims_at_) return;
    claims_at_ = now + claim_interval;
    for (const std::string& name : log().members().members()) claim(name);
}

void founding_guard::claim(const std::string& to) {
    if (to == node_->name() || !has_entries(log()) || state_ == founding_state::mistaken) return;
    const coterie::consensus::member_disk* const disk = log().members().disk_of(to);
    send_note(*notes_, to,
              {.cluster = log().cluster_id(),
               .disk = disk == nullptr ? 0 : disk->number,
               .has_majority = log().read_by_lease(node_->now()).has_value(),
               .origin = origin_});
}

void founding_guard::hear(const std::string& from, const cluster_claim& c) {
    if (c.disk != 0) counted_until_ = node_->now() + 4 * claim_interval;
    // A member that was added to a restored cluster learns the origin from the others.
    const bool is_own = c.cluster != 0 && c.cluster == log().cluster_id();
    if (is_own && origin_ == 0 && c.origin != 0 && options_->save_origin(c.origin))
        origin_ = c.origin;
    if (state_ == founding_state::undecided && !has_entries(log()))
        become(founding_state::joins);
    else if (proves_mistake(from, c))
        become(founding_state::mistaken);
}

// The claim must say that this node has voted in another cluster, with a disk that it has no more. So a node that was
// forced out of its cluster goes on, since it has kept its disk. One node can stop only a founder that is still alone:
// a cluster of several yields only to a cluster with a majority.
bool founding_guard::proves_mistake(const std::string& from, const cluster_claim& c) const {
    const coterie::consensus::configuration& members = log().members();
    const coterie::consensus::member_disk* const own = members.disk_of(node_->name());
    if (own == nullptr || c.disk == 0 || c.disk == own->number) return false;
    // This cluster is the older one if the other was restored from it.
    if (c.origin != 0 && c.origin == log().cluster_id()) return false;
    // If the sender has the name of a member, it may just as well be the one with the wrong folder. Raft refuses it either way.
    if (c.cluster == log().cluster_id() || members.contains(from)) return false;
    if (state_ == founding_state::joins || options_->first_voters.empty()) return false;
    return c.has_majority ||
           (options_->first_voters.size() == 1 && is_only_member(members, node_->name()));
}

void founding_guard::become(founding_state state) {
    if (state == state_) return;
    state_ = state;
    if (state == founding_state::mistaken) {
        options_->before_stop();
        options_->tell(describe_mistake(node_->name()));
    }
    if (state == founding_state::joins)
        options_->tell("a running cluster has reached this node, so it founds none; see kv status");
    save();
}

// A full disk refuses the state, so `look_after` tries again.
void founding_guard::save() {
    if (saved_ != state_ && options_->save_founding(state_)) saved_ = state_;
}

// A node that was added later does not know its members at first after a restart, but it has entries.
bool founding_guard::is_member() const {
    if (log().is_removed()) return false;
    const coterie::consensus::configuration& members = log().members();
    return state_ == founding_state::undecided || members.contains(node_->name()) ||
           (members.voters.empty() && has_entries(log()));
}

std::optional<std::string> founding_guard::refusal() const {
    const std::string& name = node_->name();
    if (state_ == founding_state::mistaken) return "CLUSTERDOWN " + describe_mistake(name);
    if (is_member()) return std::nullopt;
    if (!has_entries(log()) && node_->now() < counted_until_)
        return "CLUSTERDOWN this node has come back with an empty disk: " + replace_orders(name);
    if (log().is_removed())
        return "CLUSTERDOWN this node is no member: it was removed; stop it, or call kv members "
               "add " +
               name;
    return "CLUSTERDOWN this node is no member; call kv members add " + name;
}

}  // namespace kv
