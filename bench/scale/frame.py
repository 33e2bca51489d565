"""What the experiments of `tools/bench --scale` have in common."""

import contextlib
import re
import signal
import subprocess
import tempfile
from argparse import Namespace
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from costs.experiment import Experiment, Values, experiment
from lib.shell import wait_for
from rows import Row
from scale.memory import Needs

MeasureAt = Callable[[Any, int], Values]


@dataclass(frozen=True)
class Cost:
    """A quantity that is measured at both sizes.

    at_least, at_most  the limits of the value at the larger size
    growth_at_most     the limit of the ratio between the values at the two sizes
    """

    name: str
    unit: str
    at_least: float | None = None
    at_most: float | None = None
    growth_at_most: float | None = None

    def rows(self) -> list[Row]:
        return [Row(f"{self.name}, small", self.unit),
                Row(f"{self.name}, large", self.unit, self.at_least, self.at_most),
                Row(f"{self.name}, growth", "x", at_most=self.growth_at_most)]


@dataclass(frozen=True)
class SizedExperiment(Experiment):
    needs: Needs
    size: Callable[[Namespace], int]


def topic_of(row: Row) -> str:
    """Returns the name of the row without the words that tell the sizes apart, which all experiments share."""
    return re.sub(r"(, (small|large|growth)|: larger size)$", "", row.name)


def at_one_size(name: str, *rows: Row, usual: int, smoke: int, needs: Needs) -> Callable[[MeasureAt], Experiment]:
    """Decorator: makes an Experiment of a function that gets a sandbox and a size, and yields a value for each row."""

    def size(options: Namespace) -> int:
        return int(options.scale_size or (smoke if options.size == "smoke" else usual))

    def define(measure_at: MeasureAt) -> Experiment:
        plain = experiment(name, *rows)(lambda box, options: measure_at(box, size(options)))
        return SizedExperiment(plain.name, plain.rows, plain.measure, needs, size)

    return define


def at_two_sizes(name: str, *costs: Cost, usual: int, smoke: int, needs: Needs) -> Callable[[MeasureAt], Experiment]:
    """Decorator: makes an Experiment of a function that gets a sandbox and a size, and yields one value for each cost.

    `usual` and `smoke` are the larger size. Both calls share the sandbox, so each must start nodes of its own.
    """

    def define(measure_at: MeasureAt) -> Experiment:
        @at_one_size(name, Row("larger size", "items"), *(row for cost in costs for row in cost.rows()),
                     usual=usual, smoke=smoke, needs=needs)
        def measure(box: Any, size: int) -> Values:
            small, large = list(measure_at(box, size // 10)), list(measure_at(box, size))
            yield size
            for first, second in zip(small, large, strict=True):
                yield from (first, second, second / first if first else 1 + second)

        return measure

    return define


def _status(pid: int, field: str) -> int:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{field}:"))


def is_traced(pid: int) -> bool:
    return _status(pid, "TracerPid") != 0


def peak_mib(pid: int) -> float:
    """Returns the most memory that the process has had in RAM."""
    return _status(pid, "VmHWM") / 1024


@dataclass
class SystemCalls:
    count: int = 0


@contextlib.contextmanager
def file_system_calls(pids: Sequence[int]) -> Iterator[SystemCalls]:
    """Counts the calls with which the processes name a file or list a directory. The count is set at the end."""
    calls = SystemCalls()
    with tempfile.NamedTemporaryFile("r") as summary:
        words = ["strace", "-f", "-qq", "-c", "-U", "calls,name", "-e", "trace=%file,getdents64", "-o", summary.name]
        with subprocess.Popen([*words, *(f"--attach={pid}" for pid in pids)]) as tracer:
            try:
                wait_for("strace", lambda: all(map(is_traced, pids)))
                yield calls
            finally:
                tracer.send_signal(signal.SIGINT)
        calls.count = sum(int(line.split()[0]) for line in summary if line.endswith(" total\n"))
