# SPDX-License-Identifier: BSL-1.0
"""Reads the JSON of Google Benchmark.

What a benchmark is measured against, it says in its label (benchmarks/support/measure.hpp):

  floor=<name>           another benchmark of the same program; the ratio is how many times that it costs
  at_most=<ratio>        the target for the ratio
  at_least_percent=<p>   the target for the counter "percent", of what is counted and not timed
  size=<n>               its counters compare coterie with plain code at this size (benchmarks/support/sweep.hpp)
  statistic=<name>       the statistic of its repetitions that is printed in place of the median
  counted=yes            only its counters matter, and its time does not
"""

import dataclasses
import json
import math
import pathlib
import platform
import re
from typing import Any

NANOSECONDS = {"ns": 1, "us": 1e3, "ms": 1e6, "s": 1e9}
OURS = "coterie"
MISSED = "MISSED"
# The numbers of an entry that have no row in the table of counters.
NOT_COUNTERS = {"family_index", "per_family_instance_index", "repetitions", "repetition_index", "threads", "iterations",
                "real_time", "cpu_time", "percent"}


@dataclasses.dataclass
class Row:
    """A benchmark beside its floor."""
    name: str
    ns: float
    floor: str = ""
    ratio: float | None = None  # to the floor, where there is one in this run
    at_most: float | None = None
    percent: float | None = None
    at_least_percent: float | None = None

    def of_target(self) -> float | None:
        """How much of its target it takes: 1 is just met, more is missed. None without a target."""
        if self.ratio is not None and self.at_most is not None:
            return self.ratio / self.at_most
        if self.percent is not None and self.at_least_percent is not None:
            return self.at_least_percent / self.percent if self.percent > 0 else math.inf
        return None

    def measured(self) -> str:
        if self.percent is not None:
            return f"{self.percent:.2f} %"
        return "" if self.ratio is None else f"{self.ratio:.2f}" if self.ratio >= 0.1 else f"1/{1 / self.ratio:.0f}"

    def target(self) -> str:
        if self.at_least_percent is not None:
            return f"{self.at_least_percent:g} %"
        if self.at_most is None:
            return ""
        return f"{self.at_most:.3g}" if self.at_most >= 0.1 else f"1/{1 / self.at_most:.0f}"


@dataclasses.dataclass
class Comparison:
    """The cost of some work at one size, for coterie and for its baselines."""
    work: str
    unit: str
    size: int
    costs: dict[str, float]
    at_most: float

    def baseline(self) -> str:
        """The cheapest of the other sides."""
        return min((side for side in self.costs if side != OURS), key=lambda side: self.costs[side])

    def ratio(self) -> float:
        ours, theirs = self.costs[OURS], self.costs[self.baseline()]
        if theirs > 0:
            return ours / theirs
        return math.inf if ours > 0 else 1

    def of_target(self) -> float:
        return self.ratio() / self.at_most


def entries(path: pathlib.Path) -> list[dict[str, Any]]:
    """The entries of a file in the order of the source. Interleaved runs end in any order."""
    return sorted(json.loads(path.read_text())["benchmarks"],
                  key=lambda entry: (entry["family_index"], entry["per_family_instance_index"]))


def label(entry: dict[str, Any]) -> dict[str, str]:
    """The values in a label. The name of a floor may have spaces."""
    return dict(re.findall(r"(\w+)=(.+?)(?= \w+=|$)", entry.get("label", "")))


def module_of(path: pathlib.Path) -> str:
    return path.name.removesuffix(".bench.json")


def is_result(entry: dict[str, Any]) -> bool:
    """Whether an entry stands for its benchmark: the statistic of its repetitions, or the only one of them."""
    if entry.get("error_occurred"):
        return False
    return entry.get("aggregate_name") == label(entry).get("statistic", "median") or entry.get("repetitions") == 1


def read(paths: list[pathlib.Path]) -> list[Row]:
    """The rows of all files. A floor is looked up in its own file, because programs share names."""
    rows = []
    for path in paths:
        of_file = []
        for entry in entries(path):
            words = label(entry)
            if not is_result(entry) or "size" in words or "counted" in words:
                continue
            name, *how = entry["run_name"].split("/")
            clock = "real_time" if {"real_time", "manual_time"} & set(how) else "cpu_time"
            of_file.append(Row(
                name=name,
                ns=entry[clock] * NANOSECONDS[entry["time_unit"]],
                floor=words.get("floor", ""),
                at_most=float(words["at_most"]) if "at_most" in words else None,
                percent=entry.get("percent"),
                at_least_percent=float(words["at_least_percent"]) if "at_least_percent" in words else None))
        ns = {row.name: row.ns for row in of_file}
        for row in of_file:
            if row.floor in ns:
                row.ratio = row.ns / ns[row.floor]
        rows += of_file
    return rows


def read_comparisons(path: pathlib.Path) -> list[list[Comparison]]:
    """The comparisons of a file: a series of ascending sizes for each kind of work."""
    series: dict[tuple[str, str], list[Comparison]] = {}
    for entry in entries(path):
        if "size" not in label(entry):
            continue
        subject = entry["run_name"].split("/")[0]
        found: dict[tuple[str, str], dict[str, float]] = {}
        for counter, value in entry.items():
            if "|" in counter:
                work, unit, side = counter.split("|")
                found.setdefault((f"{subject}: {work}", unit), {})[side] = value
        for (work, unit), costs in found.items():
            at_most = costs.pop("at_most")
            series.setdefault((work, unit), []).append(
                Comparison(work, unit, int(label(entry)["size"]), costs, at_most))
    return [sorted(one, key=lambda c: c.size) for one in series.values()]


def read_counters(path: pathlib.Path) -> list[tuple[str, float]]:
    """What the benchmarks count beside their time, such as bytes."""
    return [(f"{entry['run_name'].split('/')[0]}: {counter}", value)
            for entry in entries(path) if is_result(entry) and "size" not in label(entry)
            for counter, value in entry.items() if counter not in NOT_COUNTERS and isinstance(value, (int, float))]


def failures(path: pathlib.Path) -> list[str]:
    """The benchmarks that reported an error. They have no median, and so no row."""
    return sorted({f"{entry['run_name']} failed: {entry['error_message']}"
                   for entry in entries(path) if entry.get("error_occurred")})


def machine() -> str:
    """The processor, as Linux names it, and the system."""
    name = platform.processor() or platform.machine()
    cpuinfo = pathlib.Path("/proc/cpuinfo")
    if cpuinfo.exists():
        found = re.search(r"^model name\s*:\s*(.+)$", cpuinfo.read_text(), re.MULTILINE)
        if found:
            name = found[1]
    flags = [what for flag, what in (("avx512_vbmi", "AVX-512 VBMI"), ("avx2", "AVX2"))
             if cpuinfo.exists() and f" {flag}" in cpuinfo.read_text()]
    return ", ".join([name, *flags[:1], f"{platform.system()} {platform.machine()}"])
