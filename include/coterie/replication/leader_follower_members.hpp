// SPDX-License-Identifier: BSL-1.0
#pragma once

// The member list of `leader_follower` (replication/leader_follower.hpp), as a leader sends it and all nodes store it.
//
// The list is no entry of the log, because nodes of earlier releases would apply such an entry as a command. It has a
// version of its own: the leader's epoch, and the number of calls of `admit` in that epoch.

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The members of a cluster according to the leader of one epoch.
struct shipping_members {
    std::uint64_t epoch = 0;       ///< the epoch of that leader; 0 if there is no list
    std::uint64_t admissions = 0;  ///< its calls of `admit` so far
    /// All members, including the leader. It is empty while the nodes use the lists that they were constructed with.
    std::vector<std::string> names{};

    friend bool operator==(const shipping_members&, const shipping_members&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

/// The epoch, which is not 0, the admissions, and the list of names.
template <>
struct coterie::codec<coterie::replication::shipping_members> {
    using members = coterie::replication::shipping_members;

    static void encode(writer& w, const members& x) {
        w.varint(x.epoch);
        w.varint(x.admissions);
        codec<std::vector<std::string>>::encode(w, x.names);
    }
    [[nodiscard]] static expected<members, decode_error> decode(reader& r) {
        members x;
        x.epoch = r.varint();
        if (x.epoch == 0) return r.fail(decode_errc::invalid_value);
        x.admissions = r.varint();
        x.names = r.value<std::vector<std::string>>();
        return r.result(std::move(x));
    }
};
