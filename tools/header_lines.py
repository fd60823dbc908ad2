#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Holds the headers that a new user includes first to a budget of preprocessed lines.

The lines of `g++ -E -P` stand for compile time. They do not depend on the machine, so they can be a limit.
"""

import argparse
import re
import subprocess
import sys

import headers

# The headers that the README names, and the umbrella. What an adapter costs depends on its library.
HEADERS = {
    45_000: ["id/generate.hpp", "retry/retry_call.hpp", "retry/idempotency_table.hpp", "causality/version_vector.hpp",
             "quorum/nrw.hpp", "placement/hash_ring.hpp", "core/fields.hpp"],
    48_000: ["crdt/or_set.hpp"],
    60_000: ["id/snowflake_generator.hpp", "retry/circuit_breaker.hpp"],
    63_000: ["membership/swim.hpp", "consensus/replicated.hpp", "check/linearizable.hpp"],
    82_000: ["replication/replicated_map.hpp", "sim.hpp", "coterie.hpp"],
}
BUDGETS = {header: budget for budget, names in HEADERS.items() for header in names}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--compiler", default="g++")
    command = [parser.parse_args().compiler, "-std=c++23", f"-I{headers.INCLUDE}", "-E", "-P", "-x", "c++", "-"]

    in_readme = re.findall(r"[`</]coterie/(?!adapt/)([\w/]+\.hpp)", (headers.ROOT / "README.md").read_text())
    failures = [f"README.md names {header}, which has no budget" for header in in_readme if header not in BUDGETS]
    for header, budget in BUDGETS.items():
        lines = subprocess.check_output(command, input=f"#include <coterie/{header}>\n", text=True).count("\n")
        print(f"{header:<32} {lines:>6} of {budget} lines")
        if lines > budget:
            failures.append(f"{header} is over its budget")
    for failure in failures:
        print(f"error: {failure}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
