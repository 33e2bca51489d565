#!/usr/bin/env python3
"""Explores the recovery of one dispersed stripe after a power loss (docs/internals/erasure-coding.md).

A client writes twice to a stripe, and syncs it. The stripe lies either within the synced part of the file or behind it.
All bricks lose power during any step, which each brick has taken or not. Each disk then has any chunk since its last
sync, and independently any version since its last sync. As many bricks as the redundancy may never return, and the
power may fail again during the rollback. Recovery must return a content that the stripe has had since the last
acknowledged sync. It may fail only if too few of the bricks that have returned were targets of that sync.

The program checks that the design has this property, and that it loses the property without any one of its rules.

The erasure code is that of the product, with chunks of one symbol. The model assumes that the file is not
truncated. write_epochs.py explores how a brick knows that it has lost writes.
"""

import sys
from collections import Counter
from collections.abc import Iterator
from enum import Enum
from functools import cache
from itertools import combinations, combinations_with_replacement, product
from typing import NamedTuple

Chunks = tuple[int, ...]
WRITES = 2


class Rule(Enum):
    NO_FIT = "fragments are never accepted because they fit the code"
    LOG_FIRST = "the undo log is synced before the write"
    DATA_FIRST = "the data is synced before the sync mark"
    LOG_LAST = "the undo log stays until the other bricks have the sync mark"
    WITNESS = "a sync that one of its targets lacks is rolled back"
    CONFIRM = "a sync that a target has missed is repeated without that target before the reply"
    FAIL_FIRST = "a rollback removes the sync mark before it changes the data"


class Disk(NamedTuple):
    """What a brick has after the power loss. `data` and `version` count the writes that they reflect."""
    data: int
    version: int
    is_marked: bool
    has_log: bool
    omits_first: bool = False  # the mark says that brick 0 was no target of the sync


class Workload(NamedTuple):
    bricks: int
    needed: int
    is_overwrite: bool
    contents: list[Chunks]  # the fragments at the start and after each write


class Step(NamedTuple):
    name: str
    disks: set[Disk]  # what a power loss during this step can leave on a brick
    is_acknowledged: bool = False
    first_disks: set[Disk] | None = None  # the same for brick 0, if it has missed the sync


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


def recover(workload: Workload, disks: dict[int, Disk], broken: Rule | None) -> Chunks | None:
    """Returns the fragments after recovery by the bricks that have returned, or None for EIO."""
    chunks = {brick: workload.contents[disk.data][brick] for brick, disk in disks.items()}
    marked = {brick for brick, disk in disks.items() if disk.is_marked}
    if synced := rebuild(workload, {brick: chunks[brick] for brick in marked}):
        return synced
    if broken is Rule.NO_FIT and not workload.is_overwrite and len(disks) == workload.bricks:
        if fitting := accept_fitting(workload, tuple(disks.values()), list(chunks.values())):
            return fitting
    witnesses = set(disks) - marked - ({0} if any(disks[brick].omits_first for brick in marked) else set())
    may_be_on_quorum = len(marked) + workload.bricks - len(disks) >= workload.needed
    if may_be_on_quorum and (not witnesses or broken is Rule.WITNESS):
        return None
    rolled_back = {}
    for brick, disk in disks.items():
        if disk.has_log or not workload.is_overwrite:
            rolled_back[brick] = workload.contents[0][brick]
        elif not disk.is_marked:  # without a log, the brick concludes that nothing was overwritten
            rolled_back[brick] = chunks[brick]
    return rebuild(workload, rolled_back)


def during_rollback(disk: Disk, broken: Rule | None) -> set[Disk]:
    """Returns what a second power loss can leave on a brick that is rolling back."""
    begun = disk if broken is Rule.FAIL_FIRST else disk._replace(is_marked=False)
    return {disk, begun, begun._replace(data=0), Disk(0, 0, False, False)}


def outcomes(workload: Workload, disks: tuple[Disk, ...], broken: Rule | None) -> Iterator[dict[int, Disk]]:
    """Yields the disks that a recovery can find, after one power loss or two."""
    everyone = range(workload.bricks)
    # With six bricks, the last two stand for any that stay away, and the power fails once.
    choices = [everyone, *(combinations(everyone, 2) if workload.bricks == 3 else [range(workload.needed)])]
    for returned in choices:
        found = {brick: disks[brick] for brick in returned}
        yield found
        if workload.bricks > 3 or recover(workload, found, broken) != workload.contents[0]:
            continue
        states = [during_rollback(disk, broken) if brick in found else {disk} for brick, disk in enumerate(disks)]
        for later, returned_again in product(product(*states), choices):
            yield {brick: later[brick] for brick in returned_again}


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
    repeated = {disk._replace(omits_first=broken is not Rule.CONFIRM) for disk in marked}
    yield Step("the repeated sync", marked | repeated, False, unmarked(WRITES, is_overwrite))
    yield Step("the reply to the repeated sync", repeated, True, unmarked(WRITES, is_overwrite))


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
            for disks in product(sorted(step.first_disks or possible), *[possible] * (workload.bricks - 1)):
                for found in outcomes(workload, disks, broken):
                    states += 1
                    result = recover(workload, found, broken)
                    may_fail = step.first_disks and len(set(found) - {0}) < workload.needed
                    if result not in allowed and (result or not may_fail):
                        outcome = f"{'wrong data' if result else 'EIO'} after a power loss during {step.name}"
                        return states, "\n    ".join(map(str, (outcome, workload, *found.items())))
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
