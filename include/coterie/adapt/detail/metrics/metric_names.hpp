// SPDX-License-Identifier: BSL-1.0
#pragma once

// The Prometheus metrics (adapt/prometheus.hpp) for the fields of a status. Dashboards depend on these names.

#include <string_view>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A name that ends in _total is a counter, and any other is a gauge. A field with an empty name is left out.
struct metric_name {
    std::string_view field;
    std::string_view name;
    std::string_view help;
};

inline constexpr metric_name host_metrics[] = {
    {"sent", "sent_messages_total", "Messages given to the network."},
    {"received", "received_messages_total", "Messages given to protocols."},
    {"unknown_protocol", "unknown_protocol_total", "Messages for protocols that do not run here."},
    {"undecodable", "undecodable_total", "Messages that could not be decoded."},
    {"refused", "refused_total", "Messages that their protocol refused."},
    {"overloaded", "overloaded_total", "Messages dropped because the disk write queue was full."},
    {"groups", "group_commits_total", "Groups of records written to the disk."},
    {"is_disk_full", "is_disk_full", "1 while records cannot be written for lack of space."},
    {"exceptions", "exceptions_total", "Exceptions of handlers, timers, callbacks and protocols."},
    {"peers", "peers", "Known peers."},
    {"sessions", "sessions", "Datagram sessions."},
    {"connections", "connections", "TCP connections."},
    {"peers_without_udp", "peers_without_udp", "Peers that respond by TCP but not by UDP."},
    {"failed_tls_handshakes", "failed_tls_handshakes_total", "Refused TLS connections."},
    {"certificate_seconds_left", "certificate_expiry_seconds",
     "Seconds until the own certificate or a CA of its chain expires."},
    {"bytes_sent", "sent_bytes_total", "Bytes sent."},
    {"bytes_received", "received_bytes_total", "Bytes received."},
    {"unknown_peer", "unknown_peer_total",
     "Messages dropped because the peer's address was not known."},
    {"unreachable", "unreachable_total", "Datagrams dropped because the peer did not respond."},
    {"queue_full", "queue_full_total", "Messages dropped because the peer's queue was full."},
    {"too_large", "too_large_total", "Messages refused because they exceeded max_message."},
    {"broken", "broken_streams_total", "Streams that broke."},
    {"bad_packets", "bad_packets_total", "Packets that a session refused."},
    {"refused_connections", "refused_connections_total",
     "Connections closed before their handshake ended."},
    {"foreign_handshakes", "foreign_handshakes_total",
     "Handshakes with another key or cluster name."},
    {"failed_address_writes", "failed_address_writes_total",
     "Failed attempts to save the addresses of members."},
};

inline constexpr metric_name raft_metrics[] = {
    {"term", "term", "The current term."},
    {"committed", "commit_index", "The last committed entry."},
    {"applied", "applied_index", "The last applied entry."},
    {"first", "first_index", "The first entry of the log."},
    {"last", "last_index", "The last entry of the log."},
    {"durable", "durable_index", "The last entry on this node's disk."},
    {"has_quorum", "has_quorum", "1 if a majority has responded lately. Only on a leader."},
    {"has_lease", "has_lease", "1 if the leader has a lease. Only on a leader."},
    {"uncommitted_bytes", "uncommitted_bytes", "Bytes that wait for a majority. Only on a leader."},
    {"elections", "elections_total", "Elections and pre-votes that this node has started."},
    {"refused_messages", "refused_messages_total", "Messages refused."},
    {"refused_proposals", "refused_proposals_total", "Proposals refused."},
    {"too_large_snapshots", "too_large_snapshots_total", "Snapshots that were too large to send."},
    {"snapshots_installed", "snapshots_installed_total", "Snapshots installed from a leader."},
    {"snapshot_received", "snapshot_received_bytes", "Bytes of a snapshot that is arriving."},
    {"is_hibernating", "is_hibernating", "1 while the node hibernates."},
    {"under_way", "commands_in_flight", "Commands of this node without a response."},
    {"sessions", "sessions", "Client sessions."},
    {"state_bytes", "state_bytes", "Last measured size of a state in memory."},
    {"is_storage_stalled", "is_storage_stalled", "1 while the state store takes no entries."},
    {"unreadable_snapshots", "unreadable_snapshots_total", "Snapshots that could not be decoded."},
    // These identify something, even if they look like numbers.
    {"leader", "", ""},
    {"cluster_id", "", ""},
};

inline constexpr metric_name raft_is_leader{"role", "is_leader", "1 if this node is the leader."};
inline constexpr metric_name raft_has_leader{"leader", "has_leader", "1 if a leader is known."};
inline constexpr metric_name raft_follower_lag{
    "lag", "follower_lag_entries", "Entries that a follower may lack. Only on a leader."};

inline constexpr metric_name swim_metrics[] = {
    {"alive", "alive_members", "Members that are alive, including this node."},
    {"suspect", "suspect_members", "Members that are suspected."},
    {"dead", "dead_members", "Members that have failed."},
    {"left", "left_members", "Members that have left."},
    {"incarnation", "incarnation", "The incarnation of this node."},
    {"health", "local_health", "0 if this node is healthy, and higher if it is slow."},
    {"news", "queued_updates", "Membership updates that wait to be sent."},
    {"broadcasts", "queued_broadcasts", "Broadcasts that wait to be sent."},
    {"probes", "probes_total", "Probes sent."},
    {"unanswered", "failed_probes_total", "Probes without a response."},
    {"refuted", "refutations_total", "Suspicions of this node that it has refuted."},
    {"late_answers", "late_responses_total", "Responses that came after the timeout."},
    {"pauses", "pauses_total", "Pauses of this process."},
    {"refused_unknown_member", "refused_unknown_member_total",
     "Messages refused because of an unknown member."},
    {"refused_busy", "refused_busy_total",
     "Messages refused because too many requests were in flight."},
    {"refused_members", "refused_members_total", "Members not added because of max_members."},
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
