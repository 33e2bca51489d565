"""Compares the cost of some work on volumes with and without a feature."""

import os
import statistics
import time

from lib.shell import cpu_ns

FILES = 20


def create_rename_and_delete(folder):
    for number in range(FILES):
        (folder / f"new{number}").write_bytes(b"x" * 4096)
    for number in range(FILES):
        os.rename(folder / f"new{number}", folder / f"old{number}")
    for number in range(FILES):
        os.unlink(folder / f"old{number}")


def _turn(work, folder, pids):
    cpu, began = sum(map(cpu_ns, pids)), time.monotonic_ns()
    work(folder)
    return time.monotonic_ns() - began, sum(map(cpu_ns, pids)) - cpu


def compare_turns(sides, work=create_rename_and_delete, rounds=15, turns=15):
    """Returns the median ratios of the wall time and of the CPU time, and prints them.

    `sides` lists (whether the feature is on, folder, pids). Two equal volumes differ by a few percent, so there should
    be two of each kind. They take short turns, because the speed of a machine changes within a second. Each is charged
    only during its turns, so that periodic work counts as it would on a volume that is always busy.
    """
    ratios = []
    for _ in range(rounds):
        times = {False: [], True: []}
        for is_on, folder, pids in sides * turns:
            times[is_on].append(_turn(work, folder, pids))
        ratios.append([sum(on) / sum(off) for on, off in zip(zip(*times[True]), zip(*times[False]))])
    wall, cpu = map(statistics.median, zip(*ratios))
    print(f"{work.__name__}: the feature adds {wall - 1:.1%} to the wall time and {cpu - 1:.1%} to the CPU time")
    return wall, cpu
