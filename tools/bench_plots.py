# SPDX-License-Identifier: BSL-1.0
"""Draws the results of benchmarks as SVG."""

import html
import math
import pathlib

from bench_results import OURS, Comparison, Row, machine, module_of, read, read_comparisons

COLOURS = {OURS: "#0969da", "sorted vector": "#bf8700", "hash table": "#8250df"}


def svg_text(x: float, y: float, what: str, size: int = 10, colour: str = "#57606a", anchor: str = "start") -> str:
    return (f'<text x="{x:.1f}" y="{y:.1f}" font-size="{size}" fill="{colour}" text-anchor="{anchor}">'
            f"{html.escape(what)}</text>")


def draw(rows: list[Row], title: str, context: str) -> str:
    """What has a target, as bars: a bar that ends before the line takes less than it may."""
    rows = [row for row in rows if row.of_target() is not None]
    line, left, scale, height, top = 560, 230, 330, 22, 78
    parts: list[str] = []

    def text(x: float, y: float, what: str, size: int, colour: str = "#24292f", anchor: str = "start") -> None:
        parts.append(svg_text(x, y, what, size, colour, anchor))

    text(16, 26, title, 16)
    text(16, 46, context, 11, "#57606a")
    text(line, 68, "target", 11, "#57606a", "middle")
    for i, row in enumerate(rows):
        y = top + i * height
        share = min(row.of_target() or 0, 1.15)
        colour = "#2da44e" if share <= 1 else "#cf222e"
        text(left - 10, y + 14, row.name.replace("_", " "), 12, "#24292f", "end")
        parts.append(f'<rect x="{left}" y="{y + 4}" width="{share * scale:.1f}" height="13" rx="2" '
                     f'fill="{colour}"/>')
        what = f"{row.measured()} (at least {row.target()})"
        if row.percent is None:
            what = (f"{row.ns:.3g} ns: {row.measured()} of {row.floor.replace('_', ' ')} "
                    f"(at most {row.target()})")
        text(line + 60, y + 14, what, 11, "#57606a")
    bottom = top + len(rows) * height
    parts.append(f'<line x1="{line}" y1="{top - 4}" x2="{line}" y2="{bottom + 2}" stroke="#57606a" '
                 'stroke-dasharray="3 3"/>')
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="1000" height="{bottom + 14}" '
            f'viewBox="0 0 1000 {bottom + 14}" font-family="sans-serif">\n'
            f'<rect width="100%" height="100%" fill="#ffffff"/>\n' + "\n".join(parts) + "\n</svg>\n")


def plot_series(series: list[Comparison], left: int, top: int) -> list[str]:
    """One panel of cost against size, both logarithmic. A red point misses its target."""
    width, height = 250, 130
    logarithms = [math.log10(cost) for c in series for cost in c.costs.values() if cost > 0]
    low = math.floor(min(logarithms))
    high = max(math.ceil(max(logarithms)), low + 1)
    decades = max(6, math.ceil(math.log10(series[-1].size)))

    def x(size: float) -> float:
        return left + width * math.log10(size) / decades

    def y(cost: float) -> float:
        return top + height * (high - math.log10(cost)) / (high - low)

    parts = [svg_text(left - 34, top - 10, f"{series[0].work} ({series[0].unit})", 10, "#24292f")]
    for power in range(low, high + 1):
        parts.append(f'<path d="M{left} {y(10 ** power):.1f}h{width}" stroke="#d0d7de"/>')
        parts.append(svg_text(left - 4, y(10 ** power) + 3, f"1e{power}", anchor="end"))
    parts += [svg_text(x(10 ** power), top + height + 14, f"1e{power}", anchor="middle")
              for power in range(decades + 1)]
    for side in dict.fromkeys(side for c in series for side in c.costs):
        colour = COLOURS.get(side, "#57606a")
        measured = [c for c in series if c.costs.get(side, 0) > 0]
        points = " ".join(f"{x(c.size):.1f},{y(c.costs[side]):.1f}" for c in measured)
        parts.append(f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="1.5"/>')
        if side == OURS:
            parts += [f'<circle cx="{x(c.size):.1f}" cy="{y(c.costs[side]):.1f}" r="3" '
                      f'fill="{colour if c.of_target() <= 1 else "#cf222e"}"/>' for c in measured]
    return parts


def plot(all_series: list[list[Comparison]], title: str, context: str) -> str:
    """A panel for each kind of work. Allocations are left to the table: a logarithmic axis has no zero."""
    shown = [series for series in all_series if series[0].unit != "allocations"]
    columns, width, height = 3, 350, 190
    parts = [svg_text(16, 26, title, 16, "#24292f"), svg_text(16, 46, context, 11)]
    legend = {side: COLOURS.get(side, "#57606a") for series in shown for c in series for side in c.costs}
    for i, (name, colour) in enumerate([*legend.items(), ("missed target", "#cf222e")]):
        parts.append(svg_text(16 + 120 * i, 66, name, 12, colour))
    for i, series in enumerate(shown):
        parts += plot_series(series, 50 + i % columns * width, 110 + i // columns * height)
    right, bottom = columns * width + 20, 90 + math.ceil(len(shown) / columns) * height
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{right}" height="{bottom}" '
            f'viewBox="0 0 {right} {bottom}" font-family="sans-serif">\n'
            '<rect width="100%" height="100%" fill="#ffffff"/>\n' + "\n".join(parts) + "\n</svg>\n")


def draw_results(path: pathlib.Path, compiler: str) -> None:
    context = ", ".join(filter(None, [machine(), compiler]))
    module = module_of(path)
    rows = read([path])
    if any(row.of_target() is not None for row in rows):
        drawing = path.with_name(f"{module}.bench.svg")
        drawing.write_text(draw(rows, f"{module}: cost beside its baseline, in the same run", context))
        print(f"drawn: {drawing}")
    if series := read_comparisons(path):
        drawing = path.with_name(f"{module}.sizes.svg")
        drawing.write_text(plot(series, f"{module}: cost against size, in the same run", context))
        print(f"drawn: {drawing}")
