// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys that a replica holds for other nodes, and the times when it tries to hand them over.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The keys that a replica holds for other nodes. Each turn of a node gives one key.
///
/// Complexity: logarithmic in the keys, and linear in the nodes that are waited for. Thread safety: none.
template <class Key>
class hint_queue {
public:
    using place = std::pair<std::uint64_t, Key>;  // a token and a key

    /// A key that a node should have.
    struct hint {
        std::size_t bytes = 0;         ///< that it takes here
        bool is_likely_there = false;  ///< the node may well have the same already

        friend bool operator==(const hint&, const hint&) = default;
    };

    /// Notes that a node should have a key. Returns: false if there would be more than `most` bytes.
    bool add(const std::string& node, const place& key, const hint& h, std::size_t most,
             steady_time now) {
        const std::size_t bytes = h.bytes;
        if (const auto known = queues_.find(node); known != queues_.end()) {
            if (const auto at = known->second.keys.find(key); at != known->second.keys.end()) {
                at->second.is_likely_there = at->second.is_likely_there && h.is_likely_there;
                return true;
            }
        }
        if (bytes > most || bytes_ > most - bytes) return false;
        queue& q = queues_[node];
        if (q.keys.empty()) q.due = now;
        q.keys.emplace(key, h);
        bytes_ += bytes;
        return true;
    }
    /// Removes a key that the node has, or does not need any more. Returns: whether no other node should have it.
    bool remove(const std::string& node, const place& key) {
        const auto q = queues_.find(node);
        if (q == queues_.end()) return false;
        const auto at = q->second.keys.find(key);
        if (at == q->second.keys.end()) return false;
        bytes_ -= at->second.bytes;
        q->second.keys.erase(at);
        if (q->second.keys.empty()) queues_.erase(q);
        return !is_wanted(key);
    }
    /// Removes the keys for which `f(node, key)` returns true.
    template <class F>
    void remove_if(F&& f) {
        for (auto q = queues_.begin(); q != queues_.end();) {
            std::erase_if(q->second.keys, [&](const auto& entry) {
                const bool is_out = f(q->first, entry.first);
                if (is_out) bytes_ -= entry.second.bytes;
                return is_out;
            });
            q = q->second.keys.empty() ? queues_.erase(q) : std::next(q);
        }
    }
    /// Returns whether some node should have the key.
    [[nodiscard]] bool is_wanted(const place& key) const {
        return std::ranges::any_of(queues_,
                                   [&](const auto& q) { return q.second.keys.contains(key); });
    }

    /// A key to hand over now, and the node that gets it.
    struct turn {
        std::string node;
        place key;
        bool is_likely_there;
    };
    /// Returns a key to hand over now, if there is one. The turn of its node comes again at `next`, or when
    /// `call_again` is called.
    std::optional<turn> take(steady_time now, steady_time next) {
        for (auto& [node, q] : queues_) {
            if (q.due > now) continue;
            q.due = next;
            // One that is never taken there must not hold back the others.
            auto key = q.last.has_value() ? q.keys.upper_bound(*q.last) : q.keys.begin();
            if (key == q.keys.end()) key = q.keys.begin();
            q.last = key->first;
            return turn{node, key->first, key->second.is_likely_there};
        }
        return std::nullopt;
    }
    /// Sets the time of a node's next turn.
    void call_again(const std::string& node, steady_time at) {
        if (const auto q = queues_.find(node); q != queues_.end()) q->second.due = at;
    }
    /// Returns the time of the next turn of any node.
    [[nodiscard]] std::optional<steady_time> next_due() const {
        std::optional<steady_time> first;
        for (const auto& [node, q] : queues_)
            if (!first.has_value() || q.due < *first) first = q.due;
        return first;
    }

    /// Returns the bytes that the keys take, and the number of nodes that should get them.
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
    /// \copydoc bytes
    [[nodiscard]] std::size_t nodes() const noexcept { return queues_.size(); }

private:
    struct queue {
        std::map<place, hint> keys;
        std::optional<place> last{};  // that was taken
        steady_time due;
    };

    std::map<std::string, queue> queues_;
    std::size_t bytes_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
