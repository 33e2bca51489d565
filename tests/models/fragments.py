#!/usr/bin/env python3
"""Explores the recovery of one dispersed stripe after a power loss (docs/internals/erasure-coding.md).

A client writes twice to a stripe, and syncs it. The stripe lies either within the synced part of the file or behind it.
All bricks lose power during any step, which each brick has taken or not. Each disk then has any chunk since its last
sync, and independently any version since its last sync. Recovery must succeed, and must return a content that the
stripe has had since the last acknowledged sync.

The program checks that the design has this property, and that it loses the property without any one of its rules.

The erasure code is that of the product, with chunks of one symbol. The model assumes that all bricks return, that
recovery is not interrupted, and that the file is not truncated.
"""

import sys
from collections import Counter
from collections.abc import Iterator
from enum import Enum
from functools import cache
from itertools import combinations_with_replacement, product
from typing import NamedTuple

Chunks = tuple[int, ...]
WRITES = 2


class Rule(Enum):
    NO_FIT = "fragments are never accepted because they fit the code"
    LOG_FIRST = "the undo log is synced before the write"
    DATA_FIRST = "the data is synced before the sync mark"
    LOG_LAST = "the undo log stays until the other bricks have the sync mark"


class Disk(NamedTuple):
    """What a brick has after the power loss. `data` and `version` count the writes that they reflect."""
    data: int
    version: int
    is_marked: bool
    has_log: bool


class Workload(NamedTuple):
    bricks: int
    needed: int
    is_overwrite: bool
    contents: list[Chunks]  # the fragments at the start and after each write


class Step(NamedTuple):
    name: str
    disks: set[Disk]  # what a power loss during this step can leave on a brick
    is_acknowledged: bool = False


@cache
def multiply(a: int, b: int) -> int:
    """Multiplies in GF(2^8)."""
    if b == 0:
        return 0
    doubled = (a << 1) ^ (0x11D if a & 0x80 else 0)
    return (a if b & 1 else 0) ^ multiply(doubled, b >> 1)


@cache
def divide(a: int, b: int) -> int:
    return next(quotient for quotient in range(256) if multiply(quotient, b) == a)


def encode(stripe: list[int], bricks: int) -> Chunks:
    """Fragment i is the value at i + 1 of the polynomial whose coefficients are the chunks."""
    fragments = [0] * bricks
    for chunk in stripe:
        fragments = [multiply(value, brick + 1) ^ chunk for brick, value in enumerate(fragments)]
    return tuple(fragments)


@cache
def interpolate(points: tuple[tuple[int, int], ...], bricks: int) -> Chunks:
    fragments = [0] * bricks
    for brick, (source, value) in product(range(bricks), points):
        for other, _ in points:
            if other != source:
                value = multiply(value, divide((brick + 1) ^ (other + 1), (source + 1) ^ (other + 1)))
        fragments[brick] ^= value
    return tuple(fragments)


def rebuild(workload: Workload, sources: dict[int, int]) -> Chunks | None:
    """Returns all fragments, given the chunks of some bricks, or None if those are too few."""
    if len(sources) < workload.needed:
        return None
    return interpolate(tuple(sources.items())[:workload.needed], workload.bricks)


def accept_fitting(workload: Workload, disks: tuple[Disk, ...], chunks: list[int]) -> Chunks | None:
    """Breaks NO_FIT cautiously: more fragments than are needed must have one version, fit, and not be zeros."""
    version, _ = Counter(disk.version for disk in disks).most_common(1)[0]
    alike = [brick for brick, disk in enumerate(disks) if disk.version == version and version > 0]
    for omitted in (None, *alike):
        sources = {brick: chunks[brick] for brick in alike if brick != omitted}
        whole = rebuild(workload, sources) if len(sources) > workload.needed else None
        if whole and all(whole[brick] == chunk for brick, chunk in sources.items()):
            written = sum(whole[brick] == chunks[brick] != 0 for brick in alike)
            return whole if written == 0 or written >= workload.needed else None
    return None


def recover(workload: Workload, disks: tuple[Disk, ...], broken: Rule | None) -> Chunks | None:
    """Returns the fragments after recovery, or None for EIO."""
    chunks = [workload.contents[disk.data][brick] for brick, disk in enumerate(disks)]
    if synced := rebuild(workload, {brick: chunks[brick] for brick, disk in enumerate(disks) if disk.is_marked}):
        return synced
    if broken is Rule.NO_FIT and not workload.is_overwrite and (fitting := accept_fitting(workload, disks, chunks)):
        return fitting
    rolled_back = {}
    for brick, disk in enumerate(disks):
        if disk.has_log or not workload.is_overwrite:
            rolled_back[brick] = workload.contents[0][brick]
        elif not disk.is_marked:  # without a log, the brick concludes that nothing was overwritten
            rolled_back[brick] = chunks[brick]
    return rebuild(workload, rolled_back)


def steps(is_overwrite: bool, broken: Rule | None) -> Iterator[Step]:
    def unmarked(writes: int, has_log: bool) -> set[Disk]:
        return {Disk(data, version, False, has_log) for data, version in product(range(writes + 1), repeat=2)}

    for writes in range(1, WRITES + 1):
        without_log = unmarked(writes, False) if broken is Rule.LOG_FIRST else set()
        yield Step(f"write {writes}", unmarked(writes, is_overwrite) | without_log)
    oldest = 0 if broken is Rule.DATA_FIRST else WRITES
    keeps_log = is_overwrite and broken is not Rule.LOG_LAST
    marked = {Disk(data, WRITES, True, keeps_log) for data in range(oldest, WRITES + 1)}
    # One request syncs and marks a fragment, so other bricks may not have begun.
    yield Step("the sync", marked | unmarked(WRITES, is_overwrite))
    yield Step("the removal of the log", {Disk(WRITES, WRITES, True, log) for log in (is_overwrite, False)}, True)


def workloads(broken: Rule | None) -> Iterator[Workload]:
    for (bricks, needed), is_overwrite in product(((3, 2), (6, 4)), (False, True)):
        # Each write changes one chunk. Its position matters only for whether fragments fit by chance.
        for positions in combinations_with_replacement(range(needed if broken is Rule.NO_FIT else 1), WRITES):
            stripe = list(range(17, 17 + needed)) if is_overwrite else [0] * needed
            contents = [encode(stripe, bricks)]
            for position, value in zip(positions, (0x53, 0xCA)):
                stripe[position] = value
                contents.append(encode(stripe, bricks))
            yield Workload(bricks, needed, is_overwrite, contents)


def explore(broken: Rule | None) -> tuple[int, str | None]:
    """Returns the number of states visited, and the first violation."""
    states = 0
    for workload in workloads(broken):
        for step in steps(workload.is_overwrite, broken):
            allowed = workload.contents[-1:] if step.is_acknowledged else workload.contents
            # With six bricks, version 0 stands for all versions but the newest.
            newest = max(disk.version for disk in step.disks)
            possible = sorted(disk for disk in step.disks if workload.bricks == 3 or disk.version in (0, newest))
            for disks in product(possible, repeat=workload.bricks):
                states += 1
                result = recover(workload, disks, broken)
                if result not in allowed:
                    outcome = f"{'garbage' if result else 'EIO'} after a power loss during {step.name}"
                    return states, "\n    ".join(map(str, (outcome, workload, *disks)))
    return states, None


def main() -> int:
    failures = 0
    for broken in (None, *Rule):
        states, violation = explore(broken)
        has_failed = (violation is None) != (broken is None)
        failures += has_failed
        subject = f"without the rule that {broken.value}" if broken else "the design"
        print(f"{'FAIL' if has_failed else 'PASS'} {subject} ({states} states): {violation or 'no violation'}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
