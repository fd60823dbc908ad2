// SPDX-License-Identifier: BSL-1.0
#pragma once

// What operators ask of the engine raft: KV ADD, REMOVE, TRANSFER, FORCE, BACKUP, VERIFY and STATUS.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/backup_orders.hpp"
#include "kv/engines/raft/engine_raft.hpp"
#include "kv/engines/raft/founding_guard.hpp"
#include "kv/engines/raft/verify_orders.hpp"

namespace kv {

/// Carries out the orders of operators, and keeps what they must be told. The arguments of its constructor outlive it.
class raft_orders {
public:
    raft_orders(coterie::host& node, coterie::hosted<shared_keys>& keys,
                const founding_guard& founding, const raft_engine_options& options)
        : node_(&node),
          keys_(&keys),
          founding_(&founding),
          options_(&options),
          backups_(keys),
          comparisons_(keys) {}

    /// As of `engine`.
    void administer(const words& command, reply_handler done);
    void set_reachable(const std::string& node, bool is_reachable);  ///< \copydoc administer
    [[nodiscard]] status_fields status() const;                      ///< \copydoc administer

    /// Returns the nodes of other clusters that have sent messages lately.
    [[nodiscard]] name_list other_clusters() const;

    /// Takes each event of the log.
    void hear(const shared_keys::event& e);
    /// Forgets the warnings that are outdated. Call it ten times a second.
    void look_after();

private:
    struct order {
        reply_handler done;
        std::string new_voter;  // of KV ADD
        coterie::call_id call;
    };

    [[nodiscard]] const shared_keys::raft_type& log() const { return keys_->protocol().log(); }
    [[nodiscard]] std::string force(const words& command);
    [[nodiscard]] std::string explain(coterie::consensus::raft_errc refusal,
                                      const std::string& node) const;
    [[nodiscard]] static std::string reply_of(std::string_view error);
    void finish_order(std::uint64_t number, std::string_view error);
    void finish_additions();

    coterie::host* node_;
    coterie::hosted<shared_keys>* keys_;
    const founding_guard* founding_;
    const raft_engine_options* options_;
    backup_orders<shared_keys> backups_;
    verify_orders comparisons_;
    // The host outlives the clients, so its callbacks must not own them.
    std::shared_ptr<std::map<std::uint64_t, order>> orders_ =
        std::make_shared<std::map<std::uint64_t, order>>();
    std::uint64_t last_order_ = 0;
    std::set<std::string> reachable_;
    std::set<std::string> lost_disks_;
    std::set<std::string> reverted_logs_;
    std::string refused_leader_;
    std::map<std::string, coterie::steady_time> other_clusters_;  // until when each is named
};

}  // namespace kv
