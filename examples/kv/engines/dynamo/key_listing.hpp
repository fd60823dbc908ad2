// SPDX-License-Identifier: BSL-1.0
#pragma once

// Lists the keys of a whole cluster of the engine dynamo, for SCAN. The cursor is a token of the ring.
//
// A step asks every node for a page of its own keys from the cursor on. A page names keys and their fingerprints, but
// has no values. The step ends where the shortest page ends, or before the first range of which too few replicas have
// responded. A key whose replicas differ is read from a quorum, because one of them may have missed its deletion.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/placement/hash_ring.hpp>

#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/dynamo/own_pages.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/peer_notes.hpp"

namespace kv {

/// A key as one replica has it.
struct listed_key {
    std::uint64_t token = 0;
    std::string key;
    std::uint64_t fingerprint = 0;
    entry_type type = entry_type::none;
    COTERIE_FIELDS(token, key, fingerprint, type)
};

/// The request for a page of a node's keys, or the response.
struct listing_note {
    enum class kind : std::uint8_t {
        request,
        page,
        refusal
    };

    kind what = kind::request;
    std::uint64_t step = 0;   ///< the number that the asking node has given to its step
    std::uint64_t token = 0;  ///< the first token of a request, or the last one that a page covers
    std::uint64_t count = 0;  ///< the keys that a request asks for
    std::vector<listed_key> keys;
    COTERIE_FIELDS(what, step, token, count, keys)
};

/// Carries out the steps of SCAN at one node, and responds to those of the others.
class key_listing {
public:
    using notes = peer_notes<listing_note>;

    /// A read of `r` replicas must see every write.
    key_listing(coterie::host& node, coterie::hosted<notes>& peers, coterie::hosted<entry_map>& map,
                own_pages& pages, coterie::placement::hash_ring ring, unsigned r);
    key_listing(const key_listing&) = delete;
    key_listing& operator=(const key_listing&) = delete;
    key_listing(key_listing&&) = delete;
    key_listing& operator=(key_listing&&) = delete;
    ~key_listing() = default;

    /// As `engine::scan`.
    void scan(std::uint64_t cursor, std::size_t count, page_handler done);
    /// A step does not wait for a node that is out of reach.
    void set_reachable(const std::string& node, bool is_reachable);

private:
    struct scan_step {
        std::uint64_t first = 0;
        page_handler done;
        std::set<std::string> asked;                // and have not responded
        std::map<std::string, listing_note> pages;  // by their nodes
        bool is_merged = false;                     // Further pages come too late.
        key_page result;
        std::vector<std::string> disputed;  // keys that are still to be read
        std::size_t reads = 0;              // in flight
    };

    void send(const std::string& to, listing_note note);
    void respond(const std::string& to, const listing_note& request);
    void on_response(const std::string& from, const listing_note& response);
    [[nodiscard]] unsigned pages_of(const scan_step& s, std::uint64_t token) const;
    void try_to_merge(std::uint64_t number);
    void merge(scan_step& s, std::uint64_t last) const;
    void read_disputed(std::uint64_t number);
    void fail(std::uint64_t number, const std::string& why);

    coterie::host* node_;
    coterie::hosted<notes>* peers_;
    coterie::hosted<entry_map>* map_;
    own_pages* pages_;
    coterie::placement::hash_ring ring_;
    unsigned r_;
    std::set<std::string> unreachable_;
    std::map<std::uint64_t, scan_step> steps_;
    std::uint64_t last_step_;  // Responses to an earlier start of this node have other numbers.
};

}  // namespace kv
