// SPDX-License-Identifier: BSL-1.0
#pragma once

// What operators ask of the engine dynamo: KV REPAIR, ACCEPT-LOSS, COPY, STAMP and SET.

#include <cstdint>
#include <expected>
#include <string>
#include <unordered_map>
#include <utility>

#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/coordinator.hpp>

#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"

namespace kv::dynamo {

class admin_commands {
public:
    admin_commands(coterie::host& node, coterie::hosted<entry_map>& map,
                   dynamo_engine_options options)
        : node_(&node), map_(&map), options_(std::move(options)) {}

    /// As `engine::administer`.
    void administer(const words& command, reply_handler done);
    /// Takes the end of a request, if it is an operator's.
    void on_answer(const entry_answer& a);

private:
    using admin_answer = std::string (*)(const entry& found);
    struct admin_request {
        reply_handler done;
        admin_answer reply;
    };

    void ask(reply_handler done, const coterie::replication::read_options& how,
             const std::string& key, admin_answer reply);
    void wait(reply_handler done,
              const std::expected<std::uint64_t, coterie::replication::not_sent>& id,
              admin_answer reply);

    coterie::host* node_;
    coterie::hosted<entry_map>* map_;
    dynamo_engine_options options_;
    std::unordered_map<std::uint64_t, admin_request> asked_;
};

}  // namespace kv::dynamo
