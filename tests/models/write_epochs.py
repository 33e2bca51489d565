#!/usr/bin/env python3
"""Explores how one brick decides whether it has lost writes to a fragment (docs/internals/erasure-coding.md).

A client overwrites the unsynced end of a fragment while the brick makes checkpoints. The kernel writes the data and the
journal back at any time, and the power fails up to twice. Another brick of the set never returns, so this one is never
verified. It must vouch only for a fragment that matches its version, and for each one that a checkpoint has covered.

The program checks that the design has these properties, and that it loses one without any one of its rules.
"""

import sys
from collections.abc import Iterator
from enum import Enum
from typing import NamedTuple

WRITES, POWER_LOSSES, EPOCHS = 3, 2, 8


class Rule(Enum):
    COMMIT_FIRST = "a new epoch in the mark is committed before the write"
    BEGIN_FIRST = "the next epoch begins before the sync"
    KEEP_COUNTING = "an unverified brick records its checkpoints"
    KEEP_LOSSES = "a power loss adds to the lost epochs"


class Fragment(NamedTuple):
    """`data` and `version` count writes. Version 0 is the synced state, which ends before the data."""
    data: int = 0
    version: int = 0
    epoch: int = 0


class Brick(NamedTuple):
    cache: Fragment = Fragment()
    disk: Fragment = Fragment()
    current: int = 1
    stored: int = 1  # the first epoch that the recovery record does not show as synced
    lost: frozenset[int] = frozenset()
    checkpoint_step: int = 0
    power_losses: int = 0
    version_at_checkpoint: int = 0  # when the running checkpoint began
    is_covered: bool = True  # a whole checkpoint has followed the last write

    def vouches(self) -> bool:
        return self.cache.epoch not in self.lost


def continue_checkpoint(brick: Brick, broken: Rule | None) -> Brick:
    step = brick.checkpoint_step
    brick = brick._replace(checkpoint_step=(step + 1) % 3)
    if step == 0:
        brick = brick._replace(version_at_checkpoint=brick.cache.version)
    if step == (2 if broken is Rule.BEGIN_FIRST else 0):
        brick = brick._replace(current=brick.current + 1)
    if step == 1:
        brick = brick._replace(disk=brick.cache)
    if step == 2:
        brick = brick._replace(is_covered=brick.vouches() and brick.version_at_checkpoint == brick.cache.version)
        if not (brick.lost and broken is Rule.KEEP_COUNTING):
            brick = brick._replace(stored=brick.current)
    return brick


def successors(brick: Brick, broken: Rule | None) -> Iterator[tuple[str, Brick]]:
    cache, disk = brick.cache, brick.disk
    yield "write-back", brick._replace(disk=disk._replace(data=cache.data))
    yield "commit", brick._replace(disk=cache._replace(data=disk.data))
    if brick.current < EPOCHS:
        yield f"checkpoint step {brick.checkpoint_step + 1}", continue_checkpoint(brick, broken)
    if cache.version < WRITES and brick.vouches():
        commits = cache.version > 0 and cache.epoch != brick.current and broken is not Rule.COMMIT_FIRST
        yield "write", brick._replace(cache=Fragment(cache.version + 1, cache.version + 1, brick.current),
                                      disk=Fragment(disk.data, cache.version, brick.current) if commits else disk,
                                      is_covered=False)
    if brick.power_losses < POWER_LOSSES:
        first = max(brick.stored + 2, brick.current + 1)
        earlier = frozenset() if broken is Rule.KEEP_LOSSES else brick.lost
        yield "power loss", brick._replace(cache=disk, current=first, stored=first, checkpoint_step=0,
                                           lost=earlier | frozenset(range(brick.stored, first)),
                                           power_losses=brick.power_losses + 1)


def explore(broken: Rule | None) -> tuple[int, str | None]:
    """Returns the number of states visited, and the first violation."""
    seen = {Brick()}
    queue = [(Brick(), "the start")]
    for brick, history in queue:
        if brick.vouches() and brick.cache.version not in (0, brick.cache.data):
            return len(seen), f"wrong data after {history}"
        if brick.is_covered and not brick.vouches():
            return len(seen), f"a needless rollback after {history}"
        for event, following in successors(brick, broken):
            if following not in seen:
                seen.add(following)
                queue.append((following, f"{history}, {event}"))
    return len(seen), None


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
