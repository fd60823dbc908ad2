// SPDX-License-Identifier: BSL-1.0
#include "kv/server/address_book.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/host.hpp>

#include "common/file.hpp"
#include "kv/server/members.hpp"
#include "kv/server/node.hpp"
#include "kv/server/store_folder.hpp"

namespace kv {

namespace {

constexpr const char* setup_line = "@setup";  // No node has this name.

/// Returns the addresses that the command line gives to nodes. A free port is none, since it changes with each start.
std::map<std::string, std::string> named_addresses(const node_options& options) {
    std::map<std::string, std::string> all = options.join;
    const std::string& own = options.advertise.empty() ? options.listen : options.advertise;
    if (!own.ends_with(":0")) all[options.name] = own;
    return all;
}

/// Returns the cluster and the addresses of a command line as one word. A node that keeps its own address may change
/// its seeds: the nodes of its book dial that address anyway.
std::string describe_setup(const node_options& options,
                           const std::map<std::string, std::string>& named) {
    std::string setup = options.cluster;
    for (const auto& [name, address] : named) setup += ',' + name + '=' + address;
    if (named.contains(options.name)) return setup;
    for (const std::string& seed : std::set(options.seeds.begin(), options.seeds.end()))
        setup += ',' + seed;
    return setup;
}

/// Returns whether a book of the release ec43dc4, which has no line for the command line, agrees with it.
bool agrees(const std::map<std::string, std::string>& book, const node_options& options) {
    const auto is_there = [&](const auto& named) {
        const auto found = book.find(named.first);
        return found == book.end() || found->second == named.second;
    };
    const auto is_known = [&](const std::string& seed) {
        return std::ranges::any_of(book, [&](const auto& line) { return line.second == seed; });
    };
    const auto named = named_addresses(options);
    return std::ranges::all_of(named, is_there) &&
           (named.contains(options.name) || std::ranges::all_of(options.seeds, is_known));
}

}  // namespace

address_book::address_book(const node_options& options)
    : path_(options.store + "/nodes"), setup_(describe_setup(options, named_addresses(options))) {
    std::istringstream file(examples::read_file(path_).value_or(""));
    for (std::string name, address; file >> name >> address;) addresses_[name] = address;
    const auto setup = addresses_.extract(setup_line);
    is_saved_ = setup && setup.mapped() == setup_;
    // A node that took a free port may name that port later.
    const bool had_free_port = setup && setup.mapped() == describe_setup(options, options.join) &&
                               addresses_.contains(options.name) &&
                               addresses_[options.name] == named_addresses(options)[options.name];
    const bool is_valid = setup ? is_saved_ || had_free_port : agrees(addresses_, options);
    for (const auto& [name, address] : addresses_) {
        if (name == options.name || options.join.contains(name)) continue;
        if (is_valid)
            unnamed_.emplace(name, address);
        else
            ignored_.push_back(name);
    }
    if (!is_valid) addresses_.clear();
}

void address_book::teach(coterie::host& node) const {
    for (const auto& [name, address] : unnamed_) (void)node.learn(name, address);
}

void address_book::update(const std::vector<member>& members) {
    // A start with a mistyped address meets nobody, and must leave the book for the next start.
    if (members.size() < 2) return;
    for (const member& m : members)
        if (!m.address.empty() && std::exchange(addresses_[m.name], m.address) != m.address)
            is_saved_ = false;
    if (is_saved_) return;
    std::string text = setup_line + (' ' + setup_) + '\n';
    for (const auto& [name, address] : addresses_) text += name + ' ' + address + '\n';
    is_saved_ = replace_file(path_, text).has_value();  // A full disk has room later.
}

}  // namespace kv
