// SPDX-License-Identifier: BSL-1.0
#pragma once

// The members of a Raft cluster, and the steps from one set of members to the next.
//
//   const consensus::configuration three{.voters = {"a", "b", "c"}};
//   const std::vector<consensus::member_change> swap{{consensus::change_kind::add_voter, "d"},
//                                                    {consensus::change_kind::remove, "a"}};
//   auto next = consensus::change(three, swap, consensus::change_path::shortest);
//   to_string(*next);                         // "voters=(b c d)&&(a b c) autoleave"
//   next = consensus::leave_joint(*next);     // "voters=(b c d)"
//
// If two sets differ in one voter, their majorities share a member. So such a step is taken at once. Any other step
// goes through a joint state, in which both sets must agree. A leader starts no step before it has applied the last
// one.
//
// Quorums need not be majorities: see `election_rule`. These pairs must share a voter, and no others:
//  - Two quorums that elect. A member votes once in a term, so a term has one leader.
//  - One quorum that elects and one that commits. So a new leader knows every entry that may be committed.
// Two quorums that commit need not share a voter: one leader writes in a term, and the next one knows what was
// committed.
//
// Sources: Ongaro, "Consensus: Bridging Theory and Practice", 2014, chapter 4; Howard, Malkhi, Spiegelman, "Flexible
// Paxos: Quorum Intersection Revisited", OPODIS 2016.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/error.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/quorum/node_set.hpp>

#if COTERIE_DETAIL_DEFINITIONS
#include <coterie/quorum/expression.hpp>
#include <coterie/quorum/parse.hpp>
#include <coterie/quorum/quorum_system.hpp>
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// Why a configuration is invalid, or a change of it is refused.
enum class configuration_errc : std::uint8_t {
    /// A list is not sorted by name, or has a name twice. To do: sort it.
    not_sorted,
    /// A name is empty, or longer than `max_name` bytes. To do: take another name.
    invalid_name,
    /// There are more than `max_members` members. To do: remove some.
    too_many_members,
    /// There are members, but none of them votes. To do: keep or add a voter.
    no_voters,
    /// A node has two roles that exclude each other, such as voter and learner. To do: give it one role.
    conflicting_roles,
    /// A disk is named for a node that does not vote. To do: remove it from `disks`.
    unknown_disk,
    /// The cluster is still in joint consensus. To do: wait for its end, or leave it.
    already_joint,
    /// The cluster is not in joint consensus. To do: nothing.
    not_joint,
    /// More than one voter would change in one step. To do: use joint consensus, or change one at a time.
    several_voters,
    /// The disk of a new voter is not known yet. To do: wait until the leader has heard from it.
    unheard_voters,
    /// A quorum rule names the voters, so they cannot change. To do: start a new cluster with other rules.
    bound_by_rule,
    /// A rule is no expression over the voters, or longer than `max_rule`. To do: correct the rule.
    invalid_rule,
    /// Two quorums that must share a voter do not. To do: make the quorums larger.
    quorums_miss,
    /// It would take too long to check all quorums. To do: simplify the rule.
    rule_too_complex,
};

[[nodiscard]] constexpr const char* describe(configuration_errc code) noexcept {
    switch (code) {
        case configuration_errc::not_sorted: return "members not sorted, or duplicated";
        case configuration_errc::invalid_name: return "invalid member name";
        case configuration_errc::too_many_members: return "more than 64 members";
        case configuration_errc::no_voters: return "no voters";
        case configuration_errc::conflicting_roles: return "a member with conflicting roles";
        case configuration_errc::unknown_disk: return "disk id for a node that is not a voter";
        case configuration_errc::already_joint: return "already in joint consensus";
        case configuration_errc::not_joint: return "not in joint consensus";
        case configuration_errc::several_voters: return "more than one voter changes";
        case configuration_errc::unheard_voters: return "a new voter has not responded yet";
        case configuration_errc::bound_by_rule: return "a quorum rule fixes the voters";
        case configuration_errc::invalid_rule: return "invalid quorum rule";
        case configuration_errc::quorums_miss: return "two quorums do not intersect";
        case configuration_errc::rule_too_complex: return "quorum rule too complex";
    }
    return "unknown configuration error";
}

/// The largest number of members of a configuration, in all its lists together.
inline constexpr std::size_t max_members = quorum::node_set::max_nodes;
/// The longest name of a member, in bytes. Hosts have the same limit.
inline constexpr std::size_t max_name = 127;
/// The longest quorum rule, in bytes.
inline constexpr std::size_t max_rule = 4096;

/// The number of a member's disk. It shows when a member comes back without its data.
struct member_disk {
    std::string node;
    /// 0 while the disk is replaced: the member keeps its place in the quorums, but no quorum counts it as present.
    std::uint64_t number = 0;

    friend bool operator==(const member_disk&, const member_disk&) = default;
};

/// The members of a cluster and their roles.
///
/// A regular type: each list is sorted by name and has no name twice, so equal values mean equal members. Empty: the
/// node has not heard of its cluster.
struct configuration {
    /// Members that elect and commit.
    std::vector<std::string> voters{};
    /// The old voters, while the cluster goes from one set to the other (joint consensus).
    std::vector<std::string> outgoing{};
    /// Members that receive entries and do not vote.
    std::vector<std::string> learners{};
    /// Voters in `outgoing` that become learners at the end of the joint state.
    std::vector<std::string> learners_next{};
    /// Known disks of voters. If there are any, only voters with a known disk count, because others may have lost data.
    /// In a joint state the new voters count once all of their disks are known.
    std::vector<member_disk> disks{};
    /// Whether the leader ends the joint state by itself.
    bool auto_leave = false;
    /// Quorums that elect a leader: an expression over the voters, for `quorum::parse`. Empty: a majority.
    std::string election_rule{};
    /// Quorums that commit an entry. Empty: a majority.
    std::string commit_rule{};
    /// The version of the state machine that each member must support. See `replicated_calls::raise_version`.
    std::uint32_t version = 0;

    /// Returns whether two sets of voters must agree.
    [[nodiscard]] bool is_joint() const noexcept { return !outgoing.empty(); }
    /// Returns whether a member votes, in either set.
    [[nodiscard]] bool is_voter(std::string_view node) const noexcept;
    /// Returns the known disk of a member, or null.
    [[nodiscard]] const member_disk* disk_of(std::string_view node) const noexcept;
    /// Returns whether a member votes and its vote counts: see `disks`.
    [[nodiscard]] bool counts(std::string_view node) const noexcept;
    /// Returns whether a member only receives entries. A learner that still votes is not one yet.
    [[nodiscard]] bool is_learner(std::string_view node) const noexcept;
    /// Returns whether there is a member of that name.
    [[nodiscard]] bool contains(std::string_view node) const noexcept;
    /// Returns the names of all lists, sorted, each once.
    [[nodiscard]] std::vector<std::string> members() const;

    /// Checks the configuration. The functions below return valid ones, and a decoder accepts only valid ones.
    ///
    /// Errors: not_sorted to unknown_disk; not_joint if it has values that only a joint state may have; bound_by_rule
    /// if a joint state has a rule; invalid_rule to rule_too_complex.
    [[nodiscard]] expected<void, configuration_errc> validate() const;

    /// Appends "voters=(b c d)&&(a b c) learners=(e) learners_next=(a) autoleave", and any rules and version.
    template <class Out>
    void append_to(Out& out) const;

    friend bool operator==(const configuration&, const configuration&) = default;
};

/// What a change does to a node.
enum class change_kind : std::uint8_t {
    add_voter,    ///< the node becomes a voter, whatever it was
    add_learner,  ///< the node becomes a learner, which receives entries and does not vote
    remove,       ///< the node is no member any more; nothing happens if it was none
};

/// A node, and what a change does to it.
struct member_change {
    change_kind what;
    std::string node;

    friend bool operator==(const member_change&, const member_change&) = default;
};

/// How a cluster gets from its old members to the new ones.
enum class change_path : std::uint8_t {
    shortest,          ///< one step if at most one voter changes, else as `joint`
    joint,             ///< through a joint state that the leader ends by itself
    joint_until_left,  ///< through a joint state that you end by `leave_joint`
};

/// Returns the configuration after changes in one step, in this order.
///
/// A joint state whose new voters do not count yet ends first: they become learners, and the old voters stay. A voter
/// that is removed and added again has its disk replaced: see `member_disk`.
///
/// Errors: several_voters if a majority of the old voters might miss one of the new; already_joint; no_voters;
/// invalid_name; too_many_members; unheard_voters if a voter that counts would go; bound_by_rule if a voter changes;
/// those of `configuration::validate`.
[[nodiscard]] expected<configuration, configuration_errc> change_one(
    const configuration& from, std::span<const member_change> changes);

/// Returns the joint state in which old and new voters must agree.
///
/// Errors: as for `change_one` without several_voters; bound_by_rule if there is a rule.
[[nodiscard]] expected<configuration, configuration_errc> enter_joint(
    const configuration& from, std::span<const member_change> changes, bool auto_leave);

/// Returns the configuration after a joint state, with the new voters alone.
///
/// Errors: not_joint; unheard_voters; those of `configuration::validate`.
[[nodiscard]] expected<configuration, configuration_errc> leave_joint(const configuration& from);

/// Returns the first step of a change, by `change_one` or `enter_joint`. Errors: those of the two.
[[nodiscard]] expected<configuration, configuration_errc> change(
    const configuration& from, std::span<const member_change> changes, change_path path);

/// Returns the configuration with newly known disks of voters that did not count. The first voters begin to count
/// together, once each disk is known. So do the new voters of a joint state. Other voters begin to count one at a time.
[[nodiscard]] configuration add_disks(const configuration& from,
                                      std::span<const member_disk> heard);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

using name_list = std::vector<std::string>;

COTERIE_DETAIL_DECL bool has_name(const name_list& names, std::string_view name) noexcept;

/// The number of a member's disk; 0 if it is not known, or is being replaced.
COTERIE_DETAIL_DECL std::uint64_t disk_number(const configuration& c,
                                              std::string_view name) noexcept;

/// Those whose disk is known.
COTERIE_DETAIL_DECL name_list heard_among(const configuration& c, name_list names);

COTERIE_DETAIL_DECL bool has_rule(const configuration& c) noexcept;

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL bool has_name(const name_list& names, std::string_view name) noexcept {
    return std::binary_search(names.begin(), names.end(), name);
}

inline void insert_name(name_list& names, const std::string& name) {
    const auto at = std::lower_bound(names.begin(), names.end(), name);
    if (at == names.end() || *at != name) names.insert(at, name);
}

inline void erase_name(name_list& names, const std::string& name) {
    const auto at = std::lower_bound(names.begin(), names.end(), name);
    if (at != names.end() && *at == name) names.erase(at);
}

/// Whether a member's disk is known, or disks are not told apart.
inline bool is_heard(const configuration& c, std::string_view name) noexcept {
    return c.disks.empty() || c.disk_of(name) != nullptr;
}

COTERIE_DETAIL_DECL std::uint64_t disk_number(const configuration& c,
                                              std::string_view name) noexcept {
    const member_disk* const disk = c.disk_of(name);
    return disk == nullptr ? 0 : disk->number;
}

COTERIE_DETAIL_DECL name_list heard_among(const configuration& c, name_list names) {
    std::erase_if(names, [&c](const std::string& name) { return !is_heard(c, name); });
    return names;
}

/// Whether all of them are.
inline bool are_heard(const configuration& c, const name_list& names) noexcept {
    return std::ranges::all_of(names, [&c](const auto& name) { return is_heard(c, name); });
}

/// Whether the new voters of a joint state count: they do together. Without one there are none.
inline bool counts_new(const configuration& c) noexcept {
    return !c.is_joint() || are_heard(c, c.voters);
}

/// The same before a joint state in which the new voters do not count.
inline configuration before_unheard(configuration c) {
    if (counts_new(c)) return c;
    for (const std::string& name : c.voters)
        if (!has_name(c.outgoing, name)) insert_name(c.learners, name);
    c.voters = std::exchange(c.outgoing, {});
    c.learners_next.clear();
    c.auto_leave = false;
    return c;
}

inline bool is_name(std::string_view name) noexcept {
    return !name.empty() && name.size() <= max_name;
}

/// Which members elect and which commit, where a configuration has a rule. Both are over its voters, in their order.
struct flexible_quorums {
    quorum::expression elections;
    quorum::expression commits;
};

/// More than half. Requires: there are names.
inline quorum::expression majority_of(const name_list& names) {
    const std::vector<quorum::expression> nodes(names.begin(), names.end());
    return *quorum::majority(nodes);
}

/// The quorums of a rule over these voters. Errors: invalid_rule.
[[nodiscard]] inline expected<quorum::expression, configuration_errc> read_rule(
    std::string_view rule, const name_list& voters) {
    if (rule.empty()) return majority_of(voters);
    if (rule.size() > max_rule) return unexpected(configuration_errc::invalid_rule);
    auto parsed = quorum::parse(rule, voters);
    if (!parsed.has_value()) return unexpected(configuration_errc::invalid_rule);
    return *std::move(parsed);
}

/// Whether every quorum of the one meets every quorum of the other. Errors: quorums_miss, rule_too_complex.
///
/// Complexity: looks at no more than a few million elements of the expressions.
[[nodiscard]] inline expected<void, configuration_errc> check_meeting(const quorum::expression& a,
                                                                      const quorum::expression& b) {
    const std::size_t effort = (std::size_t{1} << 20) / (a.elements().size() + b.elements().size());
    const auto system = quorum::quorum_system::make(a, b, effort);
    if (system.has_value()) return {};
    return unexpected(system.error().code == quorum::system_errc::no_intersection
                          ? configuration_errc::quorums_miss
                          : configuration_errc::rule_too_complex);
}

/// The quorums by the rules of a configuration, which must meet as the top of this header says.
///
/// Requires: there are voters. Errors: invalid_rule, quorums_miss, rule_too_complex.
[[nodiscard]] inline expected<flexible_quorums, configuration_errc> read_rules(
    const configuration& c) {
    const auto elections = read_rule(c.election_rule, c.voters);
    if (!elections.has_value()) return unexpected(elections.error());
    const auto commits = read_rule(c.commit_rule, c.voters);
    if (!commits.has_value()) return unexpected(commits.error());
    for (const quorum::expression* other : {&*elections, &*commits}) {
        const auto meet = check_meeting(*elections, *other);
        if (!meet.has_value()) return unexpected(meet.error());
    }
    return flexible_quorums{*elections, *commits};
}

COTERIE_DETAIL_DECL bool has_rule(const configuration& c) noexcept {
    return !c.election_rule.empty() || !c.commit_rule.empty();
}

/// `configuration::validate` without a look at what the rules say.
[[nodiscard]] inline expected<void, configuration_errc> check_members(const configuration& c) {
    using enum configuration_errc;
    for (const name_list* names : {&c.voters, &c.outgoing, &c.learners, &c.learners_next}) {
        if (!std::ranges::all_of(*names, is_name)) return unexpected(invalid_name);
        if (std::ranges::adjacent_find(*names, std::ranges::greater_equal()) != names->end())
            return unexpected(not_sorted);
    }
    if (std::ranges::adjacent_find(c.disks, std::ranges::greater_equal(), &member_disk::node) !=
        c.disks.end())
        return unexpected(not_sorted);
    const name_list members = c.members();
    if (members.size() > max_members) return unexpected(too_many_members);
    if (c.voters.empty() && (!members.empty() || has_rule(c))) return unexpected(no_voters);
    if (!c.is_joint() && (!c.learners_next.empty() || c.auto_leave)) return unexpected(not_joint);
    if (c.is_joint() && has_rule(c)) return unexpected(bound_by_rule);
    if (std::ranges::any_of(c.learners, [&c](const auto& name) { return c.is_voter(name); }) ||
        std::ranges::any_of(c.learners_next, [&c](const auto& name) {
            return has_name(c.voters, name) || !has_name(c.outgoing, name);
        }))
        return unexpected(conflicting_roles);
    if (!std::ranges::all_of(c.disks,
                             [&c](const member_disk& disk) { return c.is_voter(disk.node); }))
        return unexpected(unknown_disk);
    // A rule names all voters, so they count together.
    const bool has_quorum = !heard_among(c, c.is_joint() ? c.outgoing : c.voters).empty();
    if (!members.empty() && (!has_quorum || (has_rule(c) && !are_heard(c, c.voters))))
        return unexpected(unheard_voters);
    return {};
}

/// Makes one change. Who still votes in `outgoing` stays a member until that ends.
inline void apply(configuration& c, const member_change& change) {
    if (change.what == change_kind::add_learner && c.is_learner(change.node)) return;
    erase_name(c.voters, change.node);
    erase_name(c.learners, change.node);
    erase_name(c.learners_next, change.node);
    if (change.what == change_kind::remove) return;
    if (change.what == change_kind::add_voter) {
        insert_name(c.voters, change.node);
    } else {
        insert_name(has_name(c.outgoing, change.node) ? c.learners_next : c.learners, change.node);
    }
}

/// The configuration without the disks of those who vote no longer, if all is well with it.
[[nodiscard]] inline expected<configuration, configuration_errc> finish_change(configuration c) {
    std::erase_if(c.disks, [&c](const member_disk& disk) { return !c.is_voter(disk.node); });
    const auto valid = check_members(c);
    if (!valid.has_value()) return unexpected(valid.error());
    return c;
}

/// Makes all changes. `finish_change` comes next. Errors: no_voters, invalid_name.
[[nodiscard]] inline expected<configuration, configuration_errc> apply_all(
    configuration c, std::span<const member_change> changes) {
    name_list removed;
    for (const member_change& change : changes) {
        if (!is_name(change.node)) return unexpected(configuration_errc::invalid_name);
        apply(c, change);
        if (change.what == change_kind::remove) insert_name(removed, change.node);
    }
    for (member_disk& disk : c.disks)
        if (has_name(removed, disk.node) && has_name(c.voters, disk.node)) disk.number = 0;
    if (c.voters.empty()) return unexpected(configuration_errc::no_voters);
    return c;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace detail

template <class Out>
void configuration::append_to(Out& out) const {
    const auto append_names = [&out](const char* before, const std::vector<std::string>& names) {
        out.append(before);
        const char* between = "";
        for (const std::string& name : names) {
            out.append(std::exchange(between, " "));
            out.append(name);
        }
        out.push_back(')');
    };
    append_names("voters=(", voters);
    if (is_joint()) append_names("&&(", outgoing);
    if (!learners.empty()) append_names(" learners=(", learners);
    if (!learners_next.empty()) append_names(" learners_next=(", learners_next);
    if (auto_leave) out.append(" autoleave");
    if (!election_rule.empty()) append_names(" elections=(", {election_rule});
    if (!commit_rule.empty()) append_names(" commits=(", {commit_rule});
    if (version != 0) out.append(" version=" + std::to_string(version));
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL bool configuration::is_voter(std::string_view node) const noexcept {
    return detail::has_name(voters, node) || detail::has_name(outgoing, node);
}

COTERIE_DETAIL_DECL const member_disk* configuration::disk_of(
    std::string_view node) const noexcept {
    const auto at =
        std::lower_bound(disks.begin(), disks.end(), node,
                         [](const member_disk& d, std::string_view name) { return d.node < name; });
    return at != disks.end() && at->node == node ? &*at : nullptr;
}

COTERIE_DETAIL_DECL bool configuration::counts(std::string_view node) const noexcept {
    const bool counts_if_heard =
        detail::counts_new(*this) ? is_voter(node) : detail::has_name(outgoing, node);
    return counts_if_heard && (disks.empty() || detail::disk_number(*this, node) != 0);
}

COTERIE_DETAIL_DECL bool configuration::is_learner(std::string_view node) const noexcept {
    return detail::has_name(learners, node);
}

COTERIE_DETAIL_DECL bool configuration::contains(std::string_view node) const noexcept {
    return is_voter(node) || is_learner(node);
}

COTERIE_DETAIL_DECL std::vector<std::string> configuration::members() const {
    std::vector<std::string> all;
    all.reserve(voters.size() + outgoing.size() + learners.size() + learners_next.size());
    for (const auto* names : {&voters, &outgoing, &learners, &learners_next})
        for (const std::string& name : *names) all.push_back(name);
    std::sort(all.begin(), all.end());
    all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
}

COTERIE_DETAIL_DECL expected<void, configuration_errc> configuration::validate() const {
    auto valid = detail::check_members(*this);
    if (!valid.has_value() || !detail::has_rule(*this)) return valid;
    const auto rules = detail::read_rules(*this);
    if (!rules.has_value()) return unexpected(rules.error());
    return {};
}

COTERIE_DETAIL_DECL expected<configuration, configuration_errc> change_one(
    const configuration& from, std::span<const member_change> changes) {
    const configuration now = detail::before_unheard(from);
    if (now.is_joint()) return unexpected(configuration_errc::already_joint);
    auto to = detail::apply_all(now, changes);
    if (!to.has_value()) return to;
    std::vector<std::string> changed(now.voters.size() + to->voters.size());
    const auto end =
        std::set_symmetric_difference(now.voters.cbegin(), now.voters.cend(), to->voters.cbegin(),
                                      to->voters.cend(), changed.begin());
    changed.erase(end, changed.end());
    if (!changed.empty() && detail::has_rule(now))
        return unexpected(configuration_errc::bound_by_rule);
    if (changed.size() > 1) return unexpected(configuration_errc::several_voters);
    // Nobody who counts goes while somebody does not: the others would be fewer than they seem.
    const std::size_t heard = detail::heard_among(now, to->voters).size();
    if (heard < detail::heard_among(now, now.voters).size() && heard < to->voters.size())
        return unexpected(configuration_errc::unheard_voters);
    return detail::finish_change(*std::move(to));
}

COTERIE_DETAIL_DECL expected<configuration, configuration_errc> enter_joint(
    const configuration& from, std::span<const member_change> changes, bool auto_leave) {
    configuration to = detail::before_unheard(from);
    if (to.is_joint()) return unexpected(configuration_errc::already_joint);
    if (to.voters.empty()) return unexpected(configuration_errc::no_voters);
    to.outgoing = to.voters;
    to.auto_leave = auto_leave;
    auto changed = detail::apply_all(std::move(to), changes);
    return changed.has_value() ? detail::finish_change(*std::move(changed)) : changed;
}

COTERIE_DETAIL_DECL expected<configuration, configuration_errc> leave_joint(
    const configuration& from) {
    if (!from.is_joint()) return unexpected(configuration_errc::not_joint);
    if (!detail::counts_new(from)) return unexpected(configuration_errc::unheard_voters);
    configuration to = from;
    for (const std::string& name : from.learners_next) detail::insert_name(to.learners, name);
    to.learners_next.clear();
    to.outgoing.clear();
    to.auto_leave = false;
    return detail::finish_change(std::move(to));
}

COTERIE_DETAIL_DECL expected<configuration, configuration_errc> change(
    const configuration& from, std::span<const member_change> changes, change_path path) {
    if (path == change_path::shortest) {
        auto to = change_one(from, changes);
        if (to.has_value() || to.error() != configuration_errc::several_voters) return to;
    }
    return enter_joint(from, changes, path != change_path::joint_until_left);
}

COTERIE_DETAIL_DECL configuration add_disks(const configuration& from,
                                            std::span<const member_disk> heard) {
    const bool is_first = from.disks.empty();
    configuration to = from;
    bool has_added = false;
    for (const member_disk& disk : heard) {
        for (member_disk& known : to.disks)
            if (known.node == disk.node && known.number == 0) known = disk;
        if (!from.is_voter(disk.node) || from.disk_of(disk.node) != nullptr) continue;
        const bool is_new = from.is_joint() && !detail::has_name(from.outgoing, disk.node);
        if (!is_new && !is_first && std::exchange(has_added, true)) continue;
        const auto is_before = [&](const member_disk& other) { return other.node < disk.node; };
        to.disks.insert(std::partition_point(to.disks.begin(), to.disks.end(), is_before),
                        member_disk(disk));
    }
    if (is_first && !(detail::are_heard(to, to.voters) && detail::are_heard(to, to.outgoing)))
        return from;
    if (!detail::counts_new(to))
        std::erase_if(to.disks, [&to](const member_disk& disk) {
            return !detail::has_name(to.outgoing, disk.node);
        });
    return to;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus

/// Encodes the members in the order of their declaration. The decoder refuses what `configuration::validate` refuses.
template <>
struct coterie::codec<coterie::consensus::configuration> {
    using configuration = consensus::configuration;

    static void encode(writer& w, const configuration& c);
    [[nodiscard]] static expected<configuration, decode_error> decode(reader& r);

private:
    // Releases up to 0.3.0 read the flags as a bool, so they refuse a configuration with a version.
    static constexpr unsigned auto_leave_flag = 1;
    static constexpr unsigned version_flag = 2;

    static std::size_t count(reader& r) {
        const std::size_t size = r.count();
        if (size > consensus::max_members) (void)r.fail(decode_errc::invalid_value);
        return r.ok() && r.count_memory(size, sizeof(consensus::member_disk)) ? size : 0;
    }
    static std::string text(reader& r, std::size_t most) {
        const std::string_view read = r.string();
        if (read.size() > most) (void)r.fail(decode_errc::invalid_value);
        return r.ok() && r.count_memory(read.size() + 1, 1) ? std::string(read) : std::string();
    }
};

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL void coterie::codec<coterie::consensus::configuration>::encode(
    writer& w, const configuration& c) {
    for (const auto* names : {&c.voters, &c.outgoing, &c.learners, &c.learners_next}) {
        w.varint(names->size());
        for (const std::string& name : *names) w.string(name);
    }
    w.varint(c.disks.size());
    for (const consensus::member_disk& disk : c.disks) {
        w.string(disk.node);
        w.fixed(disk.number);
    }
    w.fixed(static_cast<std::uint8_t>((c.auto_leave ? auto_leave_flag : 0) |
                                      (c.version != 0 ? version_flag : 0)));
    if (c.version != 0) w.fixed(c.version);
    w.string(c.election_rule);
    w.string(c.commit_rule);
}

COTERIE_DETAIL_DECL auto coterie::codec<coterie::consensus::configuration>::decode(reader& r)
    -> expected<configuration, decode_error> {
    configuration c;
    for (auto* names : {&c.voters, &c.outgoing, &c.learners, &c.learners_next})
        for (std::size_t left = count(r); left != 0; --left)
            names->push_back(text(r, consensus::max_name));
    for (std::size_t left = count(r); left != 0; --left) {
        std::string node = text(r, consensus::max_name);
        c.disks.push_back({std::move(node), r.fixed<std::uint64_t>()});
    }
    const unsigned flags = r.fixed<std::uint8_t>();
    c.auto_leave = (flags & auto_leave_flag) != 0;
    if ((flags & version_flag) != 0) c.version = r.fixed<std::uint32_t>();
    if ((flags & ~auto_leave_flag) != (c.version != 0 ? version_flag : 0))
        return r.fail(decode_errc::invalid_value);
    c.election_rule = text(r, consensus::max_rule);
    c.commit_rule = text(r, consensus::max_rule);
    if (r.ok() && !c.validate().has_value()) return r.fail(decode_errc::invalid_value);
    return r.result(std::move(c));
}

#endif  // COTERIE_DETAIL_DEFINITIONS
