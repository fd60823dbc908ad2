// SPDX-License-Identifier: BSL-1.0
#pragma once

// The name under which the starts of one node continue their totals in maps of counters.
//
// Each start has a new replica id, and would add a share to each counter that it updates. So its shares carry a running
// total under the name of its lineage instead (take_over.hpp), and replace those of the earlier starts. Totals of one
// name are joined by their maximum. Nothing is ever counted twice, but a start that continued an outdated total would
// hide some increments. A start therefore owns its lineage only once it knows that its directory is current.
//
// Each write under a lineage raises the lineage's version, and is durable before it is sent. So if a peer ever brings a
// later version, the directory is a backup or a copy, and the node begins a new lineage. The witnesses are all nodes that
// were peers during the lineage, since any write has left through one of them. A start owns the lineage when it has merged
// the state of each witness. Until then it counts under its own id.
//
// No witness can tell a crash from a copy whose original runs on in a partition. So a lineage has two totals, and
// successive owners take turns on them. The original then goes on in one total and the copy in the other, and both count.
//
// A start that has counted under its own id seals that id when it catches up. The final shares of sealed ids go into a
// third total. Each owner adds the same shares to that one, so an original and its copy count them once.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/crdt/detail/count_shares.hpp>
#include <coterie/crdt/g_counter.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// What the log keeps of a lineage.
struct stored_lineage {
    causality::replica_id name;
    std::vector<std::string> witnesses;         // sorted
    std::vector<causality::replica_id> sealed;  // sorted
};

class lineage {
public:
    [[nodiscard]] const stored_lineage& stored() const noexcept { return stored_; }
    [[nodiscard]] const causality::replica_id& name() const noexcept { return stored_.name; }
    /// Returns the name of the second total. Its version counts the starts that have taken the lineage over.
    [[nodiscard]] causality::replica_id second_name() const noexcept {
        return {name().id, name().incarnation + 1};
    }
    /// Returns the name of the total of the sealed ids.
    [[nodiscard]] causality::replica_id third_name() const noexcept {
        return {name().id, name().incarnation + 2};
    }
    /// Returns the name of the total that the latest owner counts in.
    [[nodiscard]] causality::replica_id active_name(const g_counter<>& versions) const {
        return versions.value_of(second_name()) % 2 == 0 ? name() : second_name();
    }
    /// Returns whether a counter has anything under one of the names.
    template <class Counter>
    [[nodiscard]] bool appears_in(const Counter& counter) const {
        return std::ranges::any_of(counter_access::tables(counter), [this](const auto* table) {
            return table->at(name()) > 0 || table->at(second_name()) > 0 ||
                   table->at(third_name()) > 0;
        });
    }

    [[nodiscard]] bool is_owned() const noexcept { return is_owned_; }

    /// Returns whether this start has yet to store it.
    [[nodiscard]] bool is_changed() const noexcept { return is_changed_; }
    void mark_stored() noexcept { is_changed_ = false; }

    /// Begins a start whose replica id is `me`.
    void begin(stored_lineage stored, const causality::replica_id& me) {
        last_name_ = me;
        // A directory that was copied from a node of another name gives no claim to that node's lineage.
        if (stored.name.id != me.id) return renew();
        stored_ = std::move(stored);
    }

    /// Requires: the state of each witness was merged.
    void own() noexcept { is_owned_ = true; }

    /// Begins a new lineage. Nobody else knows its name, so this start owns it at once.
    void renew() noexcept {
        last_name_.incarnation = coterie::detail::mix64(last_name_.incarnation + 1);
        stored_.name = last_name_;
        // Another owner of the old lineage may still prune these.
        stored_.sealed.clear();
        is_owned_ = true;
        is_changed_ = true;
    }

    void add_witness(const std::string& peer) { insert(stored_.witnesses, peer); }
    /// Requires: this start had the id, and makes no more updates under it.
    void add_sealed(const causality::replica_id& id) { insert(stored_.sealed, id); }
    [[nodiscard]] bool is_sealed(const causality::replica_id& id) const {
        return std::binary_search(stored_.sealed.begin(), stored_.sealed.end(), id);
    }

    /// Gives up on the witnesses that are no peers any more, and with them on the lineage that they have seen.
    /// Requires: the peers are sorted.
    void forget_witnesses_but(std::vector<std::string> peers) {
        if (peers == stored_.witnesses) return;
        stored_.witnesses = std::move(peers);
        renew();
    }

private:
    template <class T>
    void insert(std::vector<T>& sorted, const T& x) {
        const auto place = std::lower_bound(sorted.begin(), sorted.end(), x);
        if (place != sorted.end() && *place == x) return;
        sorted.insert(place, x);
        is_changed_ = true;
    }

    stored_lineage stored_;
    causality::replica_id last_name_;
    bool is_owned_ = false;
    bool is_changed_ = true;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
