"""The table and the JSON of a comparison."""

import json
import math
import os
import platform
import statistics
import time
from pathlib import Path

from application_rows import RATES, ROUND_TRIPS
from export_rows import EXPORTS
from groups import COSTS, GROUPS, SCALE, TREE

_NOT_SPEED = ("per op", "RT/op", "share", "x", "%")  # units of rows that the geometric mean leaves out


class Results:
    """Samples by row and contender, in the order in which they were taken."""

    def __init__(self):
        self.samples = {}

    def add(self, row, contender, sample):
        self.samples.setdefault((row, contender), []).append(sample)

    def rows(self):
        return [row for group in GROUPS + COSTS + SCALE for row in group.rows
                if any(key[0] == row for key in self.samples)]

    def further_contenders(self):
        """Those that have no fixed column in the table."""
        names = dict.fromkeys(name for _, name in self.samples)
        return [name for name in names if name not in ("gluster", "ashlar", "fuse")]

    def median(self, row, contender):
        samples = self.samples.get((row, contender))
        return statistics.median(sample.value for sample in samples) if samples else None

    def spread(self, row, contender):
        """Half of the way from lowest to highest, as a part of the median."""
        values = [sample.value for sample in self.samples[row, contender]]
        return (max(values) - min(values)) / 2 / statistics.median(values) if any(values) else 0.0

    def cpu_us(self, row, contender, role):
        samples = self.samples.get((row, contender), [])
        values = [sample.cpu_us[role] for sample in samples if role in sample.cpu_us]
        return statistics.median(values) if values else None

    def work_us(self, row, contender):
        """CPU time of client and brick together, for one operation."""
        parts = [self.cpu_us(row, contender, role) for role in ("client", "brick")]
        return sum(parts) if None not in parts else None

    def ratio(self, row, first, second):
        """How many times better `first` is than `second`; None when one is missing."""
        a, b = self.median(row, first), self.median(row, second)
        if not a or not b:
            return None
        return a / b if row.more_is_better else b / a


def _geometric_mean(ratios):
    return math.exp(statistics.fmean(map(math.log, ratios)))


def _number(value):
    if value is None:
        return "-"
    if 0 < value < 10:
        return f"{value:.2f}"
    return f"{value:.0f}" if value >= 100 else f"{value:.1f}"


def _times(value):
    return "-" if value is None else f"{value:.2f}x"


def table(results):
    """The table as text. The CPU columns are client + brick."""
    names = ["gluster", "ashlar", "fuse", *results.further_contenders()]
    head = ["row", "unit", *names, "ashlar/gluster", "ashlar/fuse", "+-%",
            "cpu us/op gluster", "cpu us/op ashlar"]  # fmt: skip
    lines = [head]
    for row in results.rows():
        ratio = results.ratio(row, "ashlar", "gluster")
        measured = [name for name in ("gluster", "ashlar") if (row, name) in results.samples]
        spread = max((results.spread(row, name) for name in measured), default=0)
        cpu = [
            " + ".join(_number(results.cpu_us(row, name, role)) for role in ("client", "brick"))
            for name in ("gluster", "ashlar")
        ]
        lines.append([
            row.name, row.unit, *(_number(results.median(row, n)) for n in names),
            _times(ratio) + (" <" if ratio and ratio < 1 else ""),
            _times(results.ratio(row, "ashlar", "fuse")), f"{100 * spread:.0f}", *cpu,
        ])  # fmt: skip
    return "\n".join([*_aligned(lines), _summary(results), *_group_summaries(results, names, TREE, "on the tree"),
                      *_group_summaries(results, names, RATES, "in applications"),
                      *_group_summaries(results, names, EXPORTS, "through Samba and Ganesha")])


def target_table(results, options):
    """The round trips of applications that have a target, as text. "!" marks a count above it."""
    lines = [["row", "contender", "measured", "target", ""]]
    for name in options.contenders:
        for row, target in ROUND_TRIPS.targets(name, options).items():
            if (value := results.median(row, name)) is not None:
                lines.append([row.name, name, _number(value), f"{target:g}", "!" if value > target else ""])
    return "\n".join(_aligned(lines)) if lines[1:] else ""


def _aligned(lines):
    widths = [max(len(line[column]) for line in lines) for column in range(len(lines[0]))]
    return ["  ".join(cell.ljust(width) if not i else cell.rjust(width)
                      for i, (cell, width) in enumerate(zip(line, widths))).rstrip()
            for line in lines]  # fmt: skip


def beyond_limits(results):
    """The rows whose median is outside their limits."""
    return [row for row in results.rows() if not row.permits(results.median(row, "ashlar"))]


def cost_table(results):
    """The table of `tools/bench --costs` as text. "!" marks a median outside the limits."""
    lines = [["row", "unit", "median", "lowest", "highest", "at least", "at most", ""]]
    for row in results.rows():
        values = [sample.value for sample in results.samples[row, "ashlar"]]
        numbers = (results.median(row, "ashlar"), min(values), max(values), row.at_least, row.at_most)
        cells = [f"{number:.3f}" if number is not None and row.unit == "x" else _number(number) for number in numbers]
        lines.append([row.name, row.unit, *cells, "!" if row in beyond_limits(results) else ""])
    return "\n".join(_aligned(lines)) + _doubt()


def _summary(results):
    ratios = {row: results.ratio(row, "ashlar", "gluster") for row in results.rows()}
    ratios = {row: ratio for row, ratio in ratios.items() if ratio and row.unit not in _NOT_SPEED}
    if not ratios:
        return ""
    mean = _geometric_mean(ratios.values())
    lost = [row.name for row, ratio in ratios.items() if ratio < 1]
    text = f"\nashlar is {mean:.2f} times as good as gluster (geometric mean of {len(ratios)} rows)"
    text += f"; it loses in {len(lost)}: " + "; ".join(lost) if lost else "; it loses in none"
    work = [(results.work_us(row, "gluster"), results.work_us(row, "ashlar")) for row in ratios]
    if savings := [theirs / ours for theirs, ours in work if theirs and ours]:
        text += f"\nper operation, gluster takes {_geometric_mean(savings):.2f} times as much CPU time as ashlar"
    return text + _doubt()


def _group_summaries(results, names, group, title):
    """For each of Ashlar's contenders, a line about the rows of the group."""
    rivals = [name for name in names if not name.startswith(("ashlar", "baseline", "fuse"))]
    for ours in (name for name in names if name.startswith(("ashlar", "baseline"))):
        ratios = [ratio for row in group.rows if (ratio := results.ratio(row, ours, "gluster"))]
        if not ratios:
            continue
        lost = [f"{row.name} ({rival})" for row in group.rows for rival in rivals
                if (results.ratio(row, ours, rival) or 1) < 1]  # fmt: skip
        yield (f"{title}, {ours} is {_geometric_mean(ratios):.2f} times as fast as gluster (geometric mean of "
               f"{len(ratios)} rows); it loses in {'; '.join(lost) or 'none'}")  # fmt: skip


def _doubt():
    """Says when others were using the machine: one contender keeps it busy with some processes."""
    load, cpus = os.getloadavg()[0], os.cpu_count()
    if load < cpus + 2:
        return ""
    return (f"\nThe machine was busy with other things (load {load:.0f} on {cpus} CPUs): rates and ratios are "
            "mostly noise; the CPU times mean more.")  # fmt: skip


def write_json(path, results, options):
    """All samples, with what the machine was and what was asked for."""
    rows = [
        {
            "row": row.name,
            "unit": row.unit,
            "contender": contender,
            "median": results.median(row, contender),
            "samples": [vars(sample) for sample in samples],
        }
        for (row, contender), samples in results.samples.items()
    ]
    about = {
        "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "kernel": platform.release(),
        "cpus": [line.split(":", 1)[1].strip() for line in Path("/proc/cpuinfo").read_text().splitlines()
                 if line.startswith("model name")],
        "scratch": options.scratch,
        "volume": options.volume,
        "brick_down": options.brick_down,
        "round_trip_us": options.round_trip_us,
        "sizes": vars(options.sizes),
    }  # fmt: skip
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(json.dumps({"about": about, "rows": rows}, indent=1) + "\n")
