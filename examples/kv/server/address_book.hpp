// SPDX-License-Identifier: BSL-1.0
#pragma once

// Where the other nodes are. A node writes it into its folder, so that after a restart it also finds those that its command line does
// not name, because they came later.
//
// The command line wins. A folder that starts with other addresses may be a backup, and its book then leads to the live
// cluster. So a book counts only for the addresses with which it was written.
//
// The host saves addresses too, but it discards those of a founder on a free port, and folders before 0.3.0 lack them.
// The host also does not report whether it has any. A founder that has lost its log needs that fact, so that it does
// not found a second cluster.

#include <map>
#include <string>
#include <vector>

#include <coterie/core/host.hpp>

#include "kv/server/members.hpp"
#include "kv/server/node.hpp"

namespace kv {

/// The addresses of nodes, by name, in a file with a line for each.
class address_book {
public:
    /// Reads the file of the folder, if it is there.
    explicit address_book(const node_options& options);

    /// Tells a host where the nodes are that the command line does not name.
    void teach(coterie::host& node) const;
    /// Returns the nodes that the command line does not name, and whose addresses belong to another command line.
    [[nodiscard]] const std::vector<std::string>& ignored() const { return ignored_; }
    /// Returns whether an earlier start with these addresses has met other nodes.
    [[nodiscard]] bool knows_others() const { return !unnamed_.empty(); }
    /// Writes the file again if a member is somewhere else, or new. Who is gone stays: it may come back.
    void update(const std::vector<member>& members);

private:
    std::string path_;
    std::string setup_;  // the addresses of the command line, as one word
    bool is_saved_ = false;
    std::map<std::string, std::string> addresses_;
    std::map<std::string, std::string> unnamed_;
    std::vector<std::string> ignored_;
};

}  // namespace kv
