"""The samples of `tools/bench --disks` and `--cpu`, and their tables in Markdown."""

import statistics
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple


class DiskSample(NamedTuple):
    """The figures are for one operation, and the counts are the sums of all disks."""

    volume: str
    row: str
    contender: str
    time_ms: float
    reads: float
    flushes: float


class CpuSample(NamedTuple):
    """The figures are for one operation, and are the sums of all clients, bricks or disks."""

    volume: str
    row: str
    contender: str
    clients_us: float
    bricks_us: float
    flushes: float
    rpcs: float

    @property
    def cpu_us(self) -> float:
        return self.clients_us + self.bricks_us


def _line(cells: Iterable[str]) -> str:
    return f"| {' | '.join(cells)} |"


def _head(columns: list[str]) -> str:
    return f"\n{_line(['Workload', *columns])}\n|---|{'--:|' * len(columns)}"


def _ratio(value: float) -> str:
    return f"**{value:.2f}**" if value < 1 else f"{value:.1f}"


def tables(samples: Sequence[DiskSample | CpuSample], figures: Sequence[str]) -> Iterator[str]:
    """Yields the lines of a table of medians for each volume, and of one with the ratios to GlusterFS."""
    volumes = list(dict.fromkeys(sample.volume for sample in samples))
    rows = list(dict.fromkeys(sample.row for sample in samples))
    names = list(dict.fromkeys(sample.contender for sample in samples))

    def median(figure: str, *key: str) -> float:
        return float(statistics.median(getattr(sample, figure) for sample in samples if sample[:3] == key))

    columns = [(figure, name) for figure in figures for name in names]
    for volume in volumes:
        yield f"\n{volume}, for one operation:"
        yield _head([f"{figure.removeprefix('time_')}, {name}" for figure, name in columns])
        for row in rows:
            yield _line([row, *(f"{median(figure, volume, row, name):.2f}" for figure, name in columns)])
    for name in (name for name in names if name != "gluster" and "gluster" in names):
        ratios = [[median(figures[0], volume, row, "gluster") / median(figures[0], volume, row, name)
                   for volume in volumes] for row in rows]
        means = [statistics.geometric_mean(column) for column in zip(*ratios)]
        yield f"\nThe speed of {name} as a multiple of gluster's:"
        yield _head(volumes)
        for row, values in zip([*rows, "Geometric mean"], [*ratios, means]):
            yield _line([row, *map(_ratio, values)])
        yield f"\nThe geometric mean of all rows is {statistics.geometric_mean(means):.2f}."
