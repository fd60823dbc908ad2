// SPDX-License-Identifier: BSL-1.0
#pragma once

// A `state_store` in memory, for simulations of a `stored_machine`. It loses in a crash what a real one may lose.
//
//   std::map<std::string, consensus::simulated_state::disk> disks;   // outlives the programs of the nodes
//   net.add("a", [&](host& node) {
//       node.add("names", replicated<names>(identity, {}, names{{disks[node.name()], node.random()()}}));
//   });
//
// Background work takes a random number of polls. A commit may reach the disk before a checkpoint asks for that.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/state_store.hpp>     // IWYU pragma: export
#include <coterie/consensus/stored_machine.hpp>  // IWYU pragma: export
#include <coterie/core/assert.hpp>
#include <coterie/core/random.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// A store for simulations. Destroying it is a crash.
///
/// Complexity: it holds all rows twice. Thread safety: none.
class simulated_state final : public state_store {
public:
    /// What survives a crash. Copy it for a backup, and assign `{}` for a lost disk.
    struct disk {
        std::map<std::string, std::string, std::less<>> rows;
        std::vector<std::byte> header;
        std::uint64_t index = 0;  ///< of the last entry that the rows contain
        bool is_failing = false;  ///< whether the next write fails
        bool is_hanging = false;  ///< whether background work stands still, and writes wait for it
    };

    /// Opens a disk, which must outlive the store.
    simulated_state(disk& on, std::uint64_t seed) : disk_(&on), current_(on), random_(seed) {}

    /// The functions of `state_store`.
    [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
        const auto found = current_.rows.find(key);
        if (found == current_.rows.end() || !failure().empty()) return std::nullopt;
        return found->second;
    }
    void scan(std::string_view from, visitor visit) const override {
        auto at = current_.rows.lower_bound(from);
        while (at != current_.rows.end() && failure().empty() && visit(at->first, at->second)) ++at;
    }

private:
    struct transaction {
        bool erases_all = false;
        std::vector<row_change> changes;
        std::vector<std::byte> header;
        std::uint64_t index = 0;
    };
    enum class copy_step : std::uint8_t {
        filling,
        syncing,
        durable
    };

    static void change(disk& d, const row_change& c) {
        if (c.value.has_value())
            d.rows.insert_or_assign(c.key, *c.value);
        else
            d.rows.erase(c.key);
    }

    void write(std::string_view key, std::optional<std::string_view> value) override {
        COTERIE_ASSERT(step_ == copy_step::filling);
        if (disk_->is_failing) return fail("the simulated disk has failed");
        open_.changes.push_back({std::string(key), std::optional<std::string>(value)});
        change(current_, open_.changes.back());
    }
    void read_ahead(std::string_view /*key*/, std::size_t /*bytes*/) override { ++requested_; }
    void erase_all() override {
        current_.rows.clear();
        open_ = {};
        open_.erases_all = true;
    }
    void commit(std::uint64_t index, std::span<const std::byte> header) override {
        if (!failure().empty()) return;
        current_.header.assign(header.begin(), header.end());
        open_.header = current_.header;
        open_.index = index;
        unsynced_.push_back(std::exchange(open_, {}));
    }
    [[nodiscard]] std::vector<std::byte> header() const override { return current_.header; }
    void begin_checkpoint() override { is_checkpointing_ = true; }
    void add_to_copy(std::vector<row_change> changes) override {
        for (const row_change& c : changes) change(copy_, c);
    }
    void finish_copy(std::uint64_t index, std::vector<std::byte> header) override {
        copy_.index = index;
        copy_.header = std::move(header);
        step_ = copy_step::syncing;
    }
    void drop_copy() override {
        if (step_ == copy_step::filling) copy_ = {};
    }

    store_progress poll() override {
        if (disk_->is_hanging)
            return {.durable = disk_->index,
                    .is_busy = true,
                    .is_writable = false,
                    .copy_has_room = false,
                    .prefetched = prefetched_};
        const bool is_replaced =
            chance(is_checkpointing_ || step_ != copy_step::filling ? 3 : 50) && step();
        if (chance(2)) prefetched_ = requested_;
        return {.durable = disk_->index,
                .is_busy = is_checkpointing_ || step_ != copy_step::filling,
                .is_writable = !is_checkpointing_ || chance(2),
                .copy_has_room = !chance(4),
                .is_replaced = is_replaced,
                .prefetched = prefetched_};
    }
    bool chance(std::uint64_t one_in) { return uniform_below(random_, one_in) == 0; }

    // Does one step of the background work. Returns: whether the copy has become the state.
    bool step() {
        if (step_ == copy_step::durable) {
            current_ = std::exchange(copy_, {});
            step_ = copy_step::filling;
            return true;
        }
        if (step_ == copy_step::syncing) {
            *disk_ = copy_;
            unsynced_.clear();
            step_ = copy_step::durable;
        } else if (unsynced_.empty()) {
            is_checkpointing_ = false;
        } else {
            transaction& oldest = unsynced_.front();
            if (oldest.erases_all) disk_->rows.clear();
            for (const row_change& c : oldest.changes) change(*disk_, c);
            disk_->header = std::move(oldest.header);
            disk_->index = oldest.index;
            unsynced_.erase(unsynced_.begin());
        }
        return false;
    }

    disk* disk_;
    disk current_;
    disk copy_;
    transaction open_;
    std::vector<transaction> unsynced_;
    rng random_;
    std::uint64_t requested_ = 0;
    std::uint64_t prefetched_ = 0;
    copy_step step_ = copy_step::filling;
    bool is_checkpointing_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
