#!/usr/bin/env python3
"""Explores who decides changes of names that wait for each other (xlators/features/name-records/README.md).

name_votes.py shows that any client may decide a change at any time. This model shows when one has to, so a decision is
a single step here. Up to three changes of different owners reach the bricks in any order. Each brick holds a change
back while it has a pending one that conflicts with it. A read-only client looks at the first change, and so does a
thread of that change's owner. That owner can become read-only, or pause for ever.

Every run must end with all changes decided and all requests answered. A change may be aborted only if its owner is
silent or has become read-only, or if the change is in a deadlock. The program checks that the design has these
properties, and that it loses one of them without any one of its rules.
"""

import sys
from collections.abc import Iterator
from enum import Enum
from itertools import permutations
from typing import NamedTuple

CHANGES = (0, 1, 2)  # Their IDs.
WATCHED = 0
Pairs = frozenset[tuple[int, int]]


class Rule(Enum):
    ALIVE = "a client leaves a change to an owner that answers pings"
    PROOF = "a change overtakes another only in a cycle"
    CYCLE = "a change overtakes one with a lower ID that waits for it"
    CHAIN = "the search for a cycle follows further changes"
    ROOM = "a waiting request does not keep the brick from reading its connection"
    FINISH = "an owner that has become read-only may report its outcomes"
    DAEMON = "the daemon decides for a silent owner when a read-only client waits"


class State(NamedTuple):
    bricks: int
    conflicts: Pairs  # The first change waits while the second is pending.
    arrived: Pairs = frozenset()  # (change, brick), like `done`
    done: Pairs = frozenset()
    decided: frozenset[int] = frozenset()
    owner: str = "at work"  # Of the watched change; or "read-only" or "silent".
    own_lookup_waits: bool = False
    is_needless: bool = False  # A change has been aborted without a reason.


def blockers(state: State, change: int, brick: int) -> set[int]:
    return {other for other in CHANGES if (other, brick) in state.done and other not in state.decided and
            (change, other) in state.conflicts}


def awaited(state: State, change: int) -> set[int]:
    held = [brick for brick in range(state.bricks) if (change, brick) in state.arrived - state.done]
    return set() if change in state.decided else {other for brick in held for other in blockers(state, change, brick)}


def awaited_in_chain(state: State, change: int) -> set[int]:
    found = awaited(state, change)
    for _ in CHANGES:
        found |= {other for one in found for other in awaited(state, one)}
    return found


def is_complete(state: State, change: int) -> bool:
    return all((change, brick) in state.done for brick in range(state.bricks))


def decide(state: State, change: int) -> State:
    has_reason = (change == WATCHED and state.owner != "at work") or change in awaited_in_chain(state, change)
    return state._replace(decided=state.decided | {change},
                          is_needless=state.is_needless or not (is_complete(state, change) or has_reason))


def steps_of_owner(state: State, change: int, broken: Rule | None) -> Iterator[State]:
    owner = state.owner if change == WATCHED else "at work"
    is_shut_out = change == WATCHED and state.own_lookup_waits and broken is Rule.ROOM
    if owner == "silent" or is_shut_out:
        return
    missing = [brick for brick in range(state.bricks) if (change, brick) not in state.arrived]
    if owner == "at work":
        yield from (state._replace(arrived=state.arrived | {(change, brick)}) for brick in missing)
    if owner == "read-only" and broken is Rule.FINISH:
        return
    if is_complete(state, change) or (owner == "read-only" and missing):
        yield decide(state, change)
    for other in awaited(state, change):
        in_cycle = change in (awaited(state, other) if broken is Rule.CHAIN else awaited_in_chain(state, other))
        gives_way = other < change and broken is not Rule.CYCLE and (in_cycle or broken is Rule.PROOF)
        if gives_way or (other == WATCHED and state.owner == "silent"):
            yield decide(state, other)


def required_steps(state: State, broken: Rule | None) -> Iterator[State]:
    """Yields the steps that happen sooner or later."""
    for change in set(CHANGES) - state.decided:
        yield from steps_of_owner(state, change, broken)
        for brick in range(state.bricks):
            if (change, brick) in state.arrived - state.done and not blockers(state, change, brick):
                yield state._replace(done=state.done | {(change, brick)})
    if is_pending(state, WATCHED):
        if (state.owner == "silent" and broken is not Rule.DAEMON) or broken is Rule.ALIVE:
            yield decide(state, WATCHED)


def is_pending(state: State, change: int) -> bool:
    return change not in state.decided and any((change, brick) in state.done for brick in range(state.bricks))


def optional_steps(state: State) -> Iterator[State]:
    if state.bricks > 2:  # These runs are there for cycles of three changes, and would be too large with more.
        return
    if state.owner == "at work":
        yield from (state._replace(owner=owner) for owner in ("read-only", "silent"))
    if is_pending(state, WATCHED):
        yield state._replace(own_lookup_waits=True)


def explore(broken: Rule | None) -> tuple[int, State | None]:
    """Returns the number of states visited, and the first violation."""
    work = [State(2, frozenset(permutations(CHANGES, 2))), State(2, frozenset({(0, 1), (1, 0), (1, 2), (2, 1)})),
            State(3, frozenset({(0, 1), (1, 2), (2, 0)})), State(3, frozenset({(1, 0), (2, 1), (0, 2)}))]
    visited = set(work)
    while work:
        state = work.pop()
        required = list(required_steps(state, broken))
        if state.is_needless or (not required and any(is_pending(state, change) for change in CHANGES)):
            return len(visited), state
        work += (found := {*required, *optional_steps(state)} - visited)
        visited |= found
    return len(visited), None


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
