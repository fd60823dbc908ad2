# SPDX-License-Identifier: BSL-1.0
"""Merges JSON states by the section "CRDT states as JSON" of docs/formats.md, without the library.

The golden file has the library's results: json_state_suite.hpp checks that it still gives them.
"""

import json
import os
import pathlib
import unittest

DATA = pathlib.Path(os.environ.get("COTERIE_TEST_DATA", pathlib.Path(__file__).parents[1] / "data"))
ROWS = [json.loads(line) for line in (DATA / "crdt_json_golden.jsonl").read_text().splitlines()]

COUNTERS = ("g_counter", "pn_counter")
WITH_CONTEXT = ("or_set", "or_counter", "mv_register", "ew_flag", "dw_flag", "rw_set", "or_map")


def replica(row):
    return tuple(map(int, row["replica"].split(".")))


def dot(row):
    return replica(row), int(row["counter"])


def merge_counts(first, second):
    largest = {replica(row): row for row in sorted(first + second, key=lambda row: int(row["count"]))}
    return sorted(largest.values(), key=replica)


def merge_counters(first, second):
    return {side: merge_counts(first[side], second[side]) for side in first}


def merge_contexts(first, second):
    ranges = []
    for row in sorted(first + second, key=lambda row: (replica(row), int(row["first"]))):
        if ranges and ranges[-1]["replica"] == row["replica"] and int(row["first"]) <= int(ranges[-1]["last"]) + 1:
            ranges[-1]["last"] = max(ranges[-1]["last"], row["last"], key=int)
        else:
            ranges.append(dict(row))
    return ranges


def has_seen(context, row):
    return any(int(seen["first"]) <= int(row["counter"]) <= int(seen["last"])
               for seen in context if seen["replica"] == row["replica"])


def merge_entries(first, first_context, second, second_context):
    if any("key" in row for row in first + second):
        ours, theirs = ({row["key"]: row["entries"] for row in rows} for rows in (first, second))
        merged = {key: merge_entries(ours.get(key, []), first_context, theirs.get(key, []), second_context)
                  for key in sorted(ours | theirs)}
        return [{"key": key, "entries": entries} for key, entries in merged.items() if entries]
    their_dots = set(map(dot, second))
    kept = [row for row in first if dot(row) in their_dots or not has_seen(second_context, row)]
    return sorted(kept + [row for row in second if not has_seen(first_context, row)], key=dot)


def merge_with_context(first, second):
    return {"context": merge_contexts(first["context"], second["context"]),
            "entries": merge_entries(first["entries"], first["context"], second["entries"], second["context"])}


def counter_value(state):
    totals = {side: sum(int(row["count"]) for row in rows) for side, rows in state.items()}
    return totals["increments"] - totals.get("decrements", 0)


def value_of_shares(entries):
    carried = {"increments": [], "decrements": []}
    for row in entries:
        carried = merge_counters(carried, carried | row["value"].get("carried", {}))
    latest = {replica(row): row["value"] for row in sorted(entries, key=dot)}.values()
    return counter_value(carried) + sum(int(share["increments"]) - int(share.get("decrements", 0)) for share in latest)


class MergeTest(unittest.TestCase):
    def merged(self, names, merge):
        """Yields the type, the merged state and the library's value of each row of some types."""
        rows = [row for row in ROWS if isinstance(row["first"]["type"], list) and row["first"]["type"][0] in names]
        self.assertEqual({row["first"]["type"][0] for row in rows}, set(names))
        for row in rows:
            first, second = row["first"], row["second"]
            for state in (merge(first["state"], second["state"]), merge(second["state"], first["state"])):
                document = {"format": "coterie.crdt", "version": 1, "type": first["type"], "state": state}
                self.assertEqual(document, row["merged"])
            yield first["type"], state, row["value"]

    def test_counters(self):
        for _, state, value in self.merged(COUNTERS, merge_counters):
            self.assertEqual(counter_value(state), value)

    def test_sets(self):
        for _, state, value in self.merged(["or_set"], merge_with_context):
            self.assertEqual({row["value"] for row in state["entries"]}, set(map(str, value)))

    def test_one_rule_merges_all_types_with_a_context(self):
        for (name, *arguments), state, value in self.merged(WITH_CONTEXT, merge_with_context):
            if name == "or_counter":
                self.assertEqual(sum(int(row["value"]) for row in state["entries"]), value)
            if name == "or_map" and arguments[1][0] in COUNTERS:
                self.assertEqual({row["key"]: value_of_shares(row["entries"]) for row in state["entries"]}, value)


if __name__ == "__main__":
    unittest.main()
