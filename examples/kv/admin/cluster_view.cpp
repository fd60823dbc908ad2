// SPDX-License-Identifier: BSL-1.0
#include "kv/admin/cluster_view.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "kv/admin/client.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"

namespace kv {

namespace {

using namespace std::chrono_literals;

constexpr auto node_timeout = 1s;

/// Returns the name of the node at an address, or an empty text.
std::string ask_for_name(const std::string& address, const std::string& password) {
    constexpr std::string_view field = "\r\nnode:";
    const auto info = ask_node(address, password, {"INFO", "server"}, node_timeout);
    if (!info.has_value() || !info->text.contains(field)) return {};
    const std::string rest = info->text.substr(info->text.find(field) + field.size());
    return rest.substr(0, rest.find('\r'));
}

}  // namespace

void ask_for_status(node_view& node, const std::string& password,
                    std::chrono::milliseconds timeout) {
    const auto fields = ask_node(node.clients, password, {"KV", "STATUS"}, timeout);
    if (!fields.has_value()) {
        node.silence = fields.error();
        return;
    }
    for (std::size_t i = 0; i + 1 < fields->list.size(); i += 2)
        node.fields[fields->list[i].text] = fields->list[i + 1].text;
}

std::string node_view::text(std::string_view field) const {
    const auto found = fields.find(std::string(field));
    return found == fields.end() ? std::string() : found->second;
}

std::uint64_t node_view::number(std::string_view field) const {
    const std::string digits = text(field);
    std::uint64_t n = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), n);
    return n;
}

bool node_view::has_full_disk() const { return has_name(split_names(text("full_disks")), name); }

std::string node_view::describe_missing_udp() const {
    if (number("peers_without_udp") == 0) return {};
    return "gets no UDP from " + text("peers_without_udp") +
           " of its peers; open UDP, or give all nodes --tcp-only";
}

std::expected<answer, std::string> ask_node(const std::string& node, const std::string& password,
                                            const words& command,
                                            std::chrono::milliseconds timeout) {
    auto connection = client::connect(node, timeout, password);
    if (!connection.has_value()) return std::unexpected(std::move(connection.error()));
    auto said = connection->call(command);
    if (!said.has_value()) return std::unexpected(node + ": " + said.error());
    if (said->what == answer::kind::error) {
        if (said->text.starts_with("NOAUTH"))
            return std::unexpected(node + ": expected --password FILE with its password");
        return std::unexpected(said->text);
    }
    return said;
}

std::expected<std::vector<node_view>, std::string> look_at(const cluster_address& cluster) {
    if (cluster.at.empty()) return std::unexpected("expected the address of a node");
    // Each address is asked, since a node that has founded a cluster of its own knows no other node.
    std::vector<std::expected<answer, std::string>> lists(cluster.at.size());
    name_list given(cluster.at.size());
    std::vector<std::jthread> questions;
    for (std::size_t i = 0; i < lists.size(); ++i)
        questions.emplace_back([&, i] {
            lists[i] = ask_node(cluster.at[i], cluster.password, {"KV", "NODES"}, node_timeout);
            if (lists[i].has_value()) given[i] = ask_for_name(cluster.at[i], cluster.password);
        });
    questions.clear();  // waits for them
    std::vector<node_view> nodes;
    std::string why;
    for (std::size_t asked = 0; asked < lists.size(); ++asked) {
        const auto& members = lists[asked];
        if (!members.has_value()) why += (why.empty() ? "" : "; ") + members.error();
        for (std::size_t i = 0; members.has_value() && i + 2 < members->list.size(); i += 3) {
            const std::string& name = members->list[i].text;
            const std::string& clients = members->list[i + 2].text;
            const auto known = std::ranges::find(nodes, name, &node_view::name);
            if (known == nodes.end()) {
                nodes.push_back({.name = name,
                                 .state = members->list[i + 1].text,
                                 .clients = clients,
                                 .fields = {},
                                 .silence = {},
                                 .is_given = has_name(given, name)});
            } else if (name == given[asked]) {
                // The others may still list the address of an earlier process, and the node would seem to be down.
                known->clients = clients;
            }
        }
    }
    if (nodes.empty() && !why.empty()) return std::unexpected(why);
    std::ranges::sort(nodes, {}, &node_view::name);
    for (node_view& node : nodes)
        questions.emplace_back([&] { ask_for_status(node, cluster.password, node_timeout); });
    questions.clear();  // waits for them
    return nodes;
}

}  // namespace kv
