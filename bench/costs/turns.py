"""Compares the cost of some work on volumes with and without a feature."""

import os
import statistics
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from contenders import cpu_s
from costs.experiment import seconds_of

# Two equal volumes differ by a few percent, so there are two with the feature and two without it.
SETTINGS = (False, True, True, False)
FILES = 20

Work = Callable[[Path], object]


class Side(NamedTuple):
    """A folder on a mount, and the processes that serve it."""

    is_on: bool
    folder: Path
    pids: list[int]


def side_of(is_on: bool, volume: Any, mount: Any, folder: str = "") -> Side:
    return Side(is_on, mount / folder, [mount.client_pid(), *map(volume.brick_pid, range(len(volume.bricks)))])


def create_rename_and_delete(folder: Path) -> None:
    for number in range(FILES):
        (folder / f"new{number}").write_bytes(b"x" * 4096)
    for number in range(FILES):
        os.rename(folder / f"new{number}", folder / f"old{number}")
    for number in range(FILES):
        os.unlink(folder / f"old{number}")


def _turn(work: Work, side: Side) -> tuple[float, float]:
    before = sum(map(cpu_s, side.pids))
    return seconds_of(work, side.folder), sum(map(cpu_s, side.pids)) - before


def compare_turns(sides: list[Side], rounds: int, turns: int, work: Work = create_rename_and_delete,
                  prepare: Work = lambda _: None) -> tuple[float, float]:
    """Returns the median ratios of the wall time and of the CPU time. `prepare` runs unmeasured before each turn.

    The sides take short turns, because the speed of a machine changes within a second. Each is charged only during
    its turns, so that periodic work counts as it would on a volume that is always busy.
    """
    ratios = []
    for _ in range(rounds):
        times: dict[bool, list[tuple[float, float]]] = {False: [], True: []}
        for side in sides * turns:
            prepare(side.folder)
            times[side.is_on].append(_turn(work, side))
        ratios.append([sum(on) / sum(off) for on, off in zip(zip(*times[True]), zip(*times[False]))])
    return statistics.median(wall for wall, _ in ratios), statistics.median(cpu for _, cpu in ratios)
