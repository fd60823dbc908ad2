// SPDX-License-Identifier: BSL-1.0
#pragma once

// KV VERIFY, by which `kv verify` has the replicas compared.
//
// A comparison of large states takes long. So the first order only returns a number, and the client asks for the result by that
// number until there is one. It then notices a node that has ended.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>

#include <coterie/consensus/verify.hpp>
#include <coterie/core/hosted.hpp>

#include "kv/engines/operation.hpp"
#include "kv/engines/raft/founding_guard.hpp"
#include "kv/engines/reply.hpp"

namespace kv {

class verify_orders {
public:
    explicit verify_orders(coterie::hosted<shared_keys>& keys) : keys_(&keys) {}

    /// Begins a comparison. Returns: a reply with its number.
    std::string begin() {
        if (replies_->size() == most_replies) replies_->erase(replies_->begin());
        replies_->emplace(++last_, nil);
        keys_->verify_replicas([replies = replies_, number = last_](const comparison& found) {
            if (const auto at = replies->find(number); at != replies->end())
                at->second = reply_of(found);
        });
        std::string reply;
        append_integer(reply, last_);
        return reply;
    }
    /// Returns nil while a comparison runs. Then it returns the index, and the name, verdict and digest of each member.
    [[nodiscard]] std::string result(const std::string& number) const {
        const auto at = replies_->find(parse_integer(number).value_or(0));
        return at == replies_->end() ? "-ERR no such comparison\r\n" : at->second;
    }

private:
    using comparison =
        std::expected<coterie::consensus::verification, coterie::consensus::verify_errc>;
    using reply_table = std::map<std::int64_t, std::string>;
    static constexpr std::size_t most_replies = 64;

    static std::string reply_of(const comparison& found) {
        std::string reply;
        if (!found.has_value()) {
            append_error(reply, std::string("ERR ") + describe(found.error()));
            return reply;
        }
        append_array(reply, 1 + 3 * found->replicas.size());
        append_integer(reply, static_cast<std::int64_t>(found->index));
        for (const auto& replica : found->replicas) {
            append_bulk(reply, replica.node);
            append_bulk(reply, describe(replica.verdict));
            append_integer(reply, static_cast<std::int64_t>(replica.digest));
        }
        return reply;
    }

    coterie::hosted<shared_keys>* keys_;
    std::shared_ptr<reply_table> replies_ = std::make_shared<reply_table>();
    std::int64_t last_ = 0;
};

}  // namespace kv
