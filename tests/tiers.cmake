# SPDX-License-Identifier: BSL-1.0
#
# Which tests wait for `./dev test all`. Every other test is in the quick tier, `./dev test`, and is compiled without
# optimisation. A name here is a regular expression for tests/<name>_test.cpp.
#
# A single case needs no line here. Tag it [slow] if it takes more than a second. Tag it [optimised] if it takes more than
# about fifteen: its file is then compiled a second time, with optimisation.

# These files run long, so they are compiled with optimisation.
set(slow_to_run
    causality/hybrid_clocks
    causality/sessions
    causality/shared_clocks
    check/all_orders
    consensus/raft_hostile
    coordination/holders
    coordination/session
    core/crashing_world
    core/sharing
    crdt/anti_entropy_traffic
    crdt/replicated_.*
    id/shared_types
    id/snowflake_world
    id/sortable_ids
    kv/engine_.*
    membership/broken_links
    membership/detection
    membership/dissemination
    membership/lifeguard
    membership/memberlist
    membership/partitions
    membership/unequal_views
    quorum/quorum_mistakes
    quorum/replicated_register
    quorum/split_brain
    replication/leader_follower_mistakes
    replication/traffic
    retry/chaos
    retry/contention
    retry/payments
    retry/shared_types
    sim/scripted_faults
)

# These files take long to compile, or wait for sockets and servers. Optimisation would not shorten them.
set(slow_to_build
    adapt/asio_.*
    adapt/coordinator
    adapt/etcd.*
    adapt/store_link
    adapt/zookeeper
    adapt/zookeeper_questions
    consensus/large_commands
    coordinate/.*
    crdt/all_or_nothing
    crdt/dot_store
    id/snowflake_adoption
    id/snowflake_retry_after
    kv/.*
    replication/copying_holes
    replication/holes
    replication/lost_updates
    replication/replicated_map_mistakes
    replication/replicated_map_world
    replication/traps
    trace/shiviz
)
