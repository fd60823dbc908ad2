#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Prints tables from the JSON of Google Benchmark, marks each missed target, and draws the results as SVG.

The exit status is 1 if a benchmark failed or lacks its floor. A missed target does not change it.
"""

import argparse
import pathlib
import sys

from bench_plots import draw_results
from bench_results import MISSED, OURS, Comparison, Row, failures, machine, read, read_comparisons, read_counters


def mark(of_target: float | None) -> str:
    return "" if of_target is None else "met" if of_target <= 1 else MISSED


def print_table(rows):
    width = max(len(row.name) for row in rows)
    print(f"{'benchmark':<{width}}  {'median ns':>12}  {'ratio':>9}  {'target':>8}         baseline")
    for row in rows:
        ns = "" if row.percent is not None else f"{row.ns:.2f}"
        print(f"{row.name:<{width}}  {ns:>12}  {row.measured():>9}  {row.target():>8}  "
              f"{mark(row.of_target()):<6} {row.floor}".rstrip())


def print_comparisons(comparisons: list[Comparison]) -> None:
    width = max(len(c.work) for c in comparisons)
    print(f"{'work':<{width}}  {'size':>9}  {OURS:>13}  {'baseline':>13}  {'unit':<11}  {'ratio':>9}  {'target':>6}")
    for c in comparisons:
        print(f"{c.work:<{width}}  {c.size:>9,}  {c.costs[OURS]:>13,.1f}  {c.costs[c.baseline()]:>13,.1f}  "
              f"{c.unit:<11}  {c.ratio():>9.2f}  {c.at_most:>6g}  {mark(c.of_target()):<6} {c.baseline()}")


def print_counters(counters: list[tuple[str, float]]) -> None:
    width = max(len(name) for name, _ in counters)
    print(f"{'counter':<{width}}  {'value':>16}")
    for name, value in counters:
        print(f"{name:<{width}}  {value:>16,.2f}")


def print_head(compiler: str) -> None:
    print(f"processor: {machine()}")
    if compiler:
        print(f"compiler:  {compiler}")
    print()


def print_overview(rows: list[Row], compiler: str) -> None:
    """One line for each operation, with the time and the name of its baseline."""
    def ns(time: float) -> str:
        return f"{time:>7,.0f}" if time >= 100 else f"{time:>7.1f}"

    print_head(compiler)
    times = {row.name: row.ns for row in rows}
    print(f"{'operation':<32} {'ns':>7} {'ratio':>5}  {'baseline':<24} {'ns':>7}")
    for row in rows:
        if row.ratio is not None:
            baseline = row.floor.removeprefix(f"{row.name}, baseline: ")
            print(f"{row.name:<32} {ns(row.ns)} {row.ratio:>5.2f}  {baseline:<24} {ns(times[row.floor])}")
    print("\nA ratio below 1 is faster than the baseline. For more, try ./dev bench crdt.")


def print_report(results: list[pathlib.Path], compiler: str, draws: bool) -> None:
    rows = read(results)
    comparisons = [c for path in results for series in read_comparisons(path) for c in series]
    counters = [counter for path in results for counter in read_counters(path)]
    print_head(compiler)
    if rows:
        print_table(rows)
        print()
    if comparisons:
        print_comparisons(comparisons)
        print()
    if counters:
        print_counters(counters)
        print()
    marks = [mark(row.of_target()) for row in [*rows, *comparisons] if row.of_target() is not None]
    if marks:
        print(f"{marks.count(MISSED)} of {len(marks)} targets are missed. A target is the project's goal for a ratio.\n"
              "Other work on the machine moves the ratios, so one run can miss a target that the next meets.")
    if not (rows or comparisons or counters):
        print("no benchmarks")
    if draws:
        for path in results:
            draw_results(path, compiler)


def report_errors(results: list[pathlib.Path]) -> int:
    """Returns the exit status."""
    errors = [error for path in results for error in failures(path)]
    errors += [f"{row.name} names the floor {row.floor}, which is not in this run"
               for row in read(results) if row.floor and row.ratio is None]
    for error in errors:
        print(f"error: {error}", file=sys.stderr)
    return 1 if errors else 0


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--svg", action="store_true",
                        help="draw each <room>.bench.json as <room>.bench.svg, and its sizes as <room>.sizes.svg")
    parser.add_argument("--compiler", default="", help="what compiled them, for the drawing")
    parser.add_argument("results", nargs="*", type=pathlib.Path)
    arguments = parser.parse_args()

    print_report(arguments.results, arguments.compiler, arguments.svg)
    return report_errors(arguments.results)


if __name__ == "__main__":
    sys.exit(main())
