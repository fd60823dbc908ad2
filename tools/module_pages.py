# SPDX-License-Identifier: BSL-1.0
"""The index of the API reference, and its page for each module, which lists first the headers that users include."""

import re

# The other headers of a module are mostly parts of these, and come with them.
ENTRY_HEADERS = {
    "id": "generate ulid uuid snowflake_generator layouts",
    "causality": "replica_id version_vector vector_clock lamport_clock hybrid_logical_clock",
    "crdt": "g_counter pn_counter or_counter or_set lww_register mv_register or_map lww_map fields update envelope",
    "quorum": "nrw tally consistency_level pbs quorum_system",
    "retry": "retry_policy retry_state pipeline circuit_breaker token_bucket idempotency_table",
    "placement": "hash_ring rendezvous jump_hash",
    "consensus": "replicated raft restore",
    "membership": "swim heartbeat_monitor split_brain_resolver",
    "replication": "replicator replicated_map clustered_map leader_follower range_reconciler",
    "coordination": "lock election configuration worker_ids",
    "sim": "test host world network",
    "trace": "trace space_time_diagram",
    "check": "linearizable history register_model key_value_model",
    "core": "expected clock random any_environment test_environment fields text host record_log",
    "adapt": "print with_retry host_thread asio_host coordinator prometheus sqlite_store sqlite_state",
}
INDEX = """API reference
=============

Each public header has a page, which is generated from its declarations and comments. To find a name, search for it.
``unspecified`` stands for a type or a value that is internal to the library. The :doc:`list of errors <errors>` has
each message with its cause and remedy.

Most programs need only the headers below. The page of a module lists its other headers too.

"""


def module_of(header: str) -> str:
    return "core" if header in ("coterie.hpp", "compiled.hpp", "version.hpp") else re.split(r"[/.]", header)[0]


def entry_headers(module: str) -> list[str]:
    return [f"{module}/{name}.hpp" for name in ENTRY_HEADERS[module].split()]


def section(title: str, listed: list[str], summaries: dict[str, str]) -> str:
    entries = "".join(f":doc:`{header}`\n   {summaries[header]}\n\n" for header in listed)
    return f"{title}\n{'-' * len(title)}\n\n{entries}"


def page(module: str, summaries: dict[str, str]) -> str:
    """`summaries` has a sentence for each public header of the library."""
    first = entry_headers(module)
    others = [header for header in summaries if module_of(header) == module and header not in first]
    return (f"{module}\n{'=' * len(module)}\n\n" + section("Headers to include", first, summaries)
            + section("Other headers", others, summaries))


def index() -> str:
    text = INDEX
    for module in ENTRY_HEADERS:
        links = ", ".join(f":doc:`{header.partition('/')[2]} <{header}>`" for header in entry_headers(module))
        text += f":doc:`{module}`\n   {links}\n\n"
    return text + ".. toctree::\n   :hidden:\n\n" + "".join(f"   {page}\n" for page in (*ENTRY_HEADERS, "errors"))
