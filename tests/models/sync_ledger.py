#!/usr/bin/env python3
"""Explores what a client's next fsync reports about one unsynced write (docs/internals/sync-ledger.md).

A set has two replicas. Bricks lose power and connections, heal copies whatever its source has, a translator syncs the
file on its own, and the client switches its graph, with or without the removal of one replica and the addition of
another. The fsync must succeed only if a good replica has the write. It may report a loss only if a brick that had the
write has lost it, and none of the others has had it throughout.

The program checks that the design has these properties, and that it loses one without any one of its rules. It also
shows why one known fault remains: the client cannot tell it from a harmless outage.
"""

import sys
from collections.abc import Iterator
from enum import Enum
from typing import NamedTuple

Data = Enum("Data", "NONE CACHED ON_DISK")
Account = Enum("Account", "SETTLED UNSYNCED LOST")


class Rule(Enum):
    INTERNAL_KEEPS = "a translator's own sync does not consume a report"
    MISSED_COUNTS = "the success of a brick that has missed the write proves nothing"
    ABSENT_REPORTS = "a known loss counts while its brick is unreachable"
    KEEP_ACCOUNTS = "the next graph takes over the accounts"
    KEEP_EPOCHS = "the next graph takes over the cache epochs"
    KEEP_MISSED = "the next graph learns which bricks have missed the write"
    NEW_HAS_MISSED = "a new brick has missed the write"
    SET_REPORTS = "the set reports the known loss of a removed brick that alone had the write"
    EXCUSE_UNSEEN = "a crash that the client has not seen is a known fault"
    TRUST_ABSENT = "an unreachable brick is not presumed to have crashed"


class Brick(NamedTuple):
    data: Data = Data.CACHED
    is_sink: bool = False
    is_reachable: bool = True
    has_new_epoch: bool = False  # the client has not seen it yet
    account: Account = Account.UNSYNCED
    has_missed: bool = False  # as the ledger records it
    is_original: bool = True  # it has received the write from the client, and still has it


class State(NamedTuple):
    bricks: tuple[Brick, ...]
    has_lost_copy: bool = False  # a power loss has struck a brick whose sync the client still awaited
    has_dropped_crash: bool = False  # such a brick was removed before the client saw it again
    is_due: bool = False  # the account of the set has a loss

    def with_brick(self, index: int, brick: Brick) -> "State":
        return self._replace(bricks=(*self.bricks[:index], brick, *self.bricks[index + 1:]))


MISSED = Brick(Data.NONE, is_sink=True, account=Account.SETTLED, has_missed=True, is_original=False)


def has_unseen_crash(brick: Brick) -> bool:
    return brick.has_new_epoch and brick.account is Account.UNSYNCED


def connect(brick: Brick) -> Brick:
    account = Account.LOST if has_unseen_crash(brick) else brick.account
    return brick._replace(is_reachable=True, has_new_epoch=False, account=account)


def lose_power(state: State, index: int) -> State:
    brick = state.bricks[index]
    state = state._replace(has_lost_copy=state.has_lost_copy or brick.account is Account.UNSYNCED)
    is_kept = brick.data is Data.ON_DISK
    return state.with_brick(index, brick._replace(
        data=brick.data if is_kept else Data.NONE, is_reachable=False, has_new_epoch=True,
        is_original=brick.is_original and brick.account is not Account.UNSYNCED))


def sync_internally(brick: Brick, broken: Rule | None) -> Brick:
    keeps = brick.account is Account.LOST and broken is not Rule.INTERNAL_KEEPS
    return brick._replace(data=Data.NONE if brick.data is Data.NONE else Data.ON_DISK,
                          account=Account.LOST if keeps else Account.SETTLED)


def inherit(brick: Brick, broken: Rule | None) -> Brick:
    return brick._replace(account=Account.SETTLED if broken is Rule.KEEP_ACCOUNTS else brick.account,
                          has_new_epoch=brick.has_new_epoch and broken is not Rule.KEEP_EPOCHS,
                          has_missed=brick.has_missed and broken is not Rule.KEEP_MISSED)


def switch_graph(state: State, broken: Rule | None) -> State:
    return state._replace(bricks=tuple(inherit(brick, broken) for brick in state.bricks))


def exchange(state: State, index: int, broken: Rule | None) -> State:
    old, other = state.bricks[index], state.bricks[1 - index]
    is_due = old.account is Account.LOST and other.has_missed and broken is not Rule.SET_REPORTS
    state = state._replace(has_dropped_crash=state.has_dropped_crash or has_unseen_crash(old),
                           is_due=state.is_due or is_due)
    return switch_graph(state, broken).with_brick(index, MISSED._replace(has_missed=broken is not Rule.NEW_HAS_MISSED))


def successors(state: State, broken: Rule | None) -> Iterator[tuple[str, State]]:
    yield "graph switch", switch_graph(state, broken)
    for index, (name, brick, other) in enumerate(zip("AB", state.bricks, reversed(state.bricks))):
        yield f"{name} loses power", lose_power(state, index)
        yield f"{name} disconnects", state.with_brick(index, brick._replace(is_reachable=False))
        yield f"{name} connects", state.with_brick(index, connect(brick))
        if brick.is_reachable:
            yield f"internal sync of {name}", state.with_brick(index, sync_internally(brick, broken))
        if other.is_sink:
            continue
        if brick.is_sink or (brick.data is Data.NONE and other.data is not Data.NONE):
            data = Data.NONE if other.data is Data.NONE else Data.ON_DISK
            yield f"heal of {name}", state.with_brick(index, brick._replace(data=data, is_sink=False))
        if brick.data is Data.NONE or other.data is not Data.NONE:  # nobody discards the only copy
            yield f"{name} is removed and added", exchange(state, index, broken)


def reports_loss(state: State, broken: Rule | None) -> bool:
    """The verdict of the fsync. It uses only what the client knows."""
    if state.is_due:
        return True
    for brick in state.bricks:
        has_missed = brick.has_missed and broken is not Rule.MISSED_COUNTS
        if brick.is_reachable and brick.account is not Account.LOST and not has_missed:
            return False
    for brick in state.bricks:
        if brick.account is Account.LOST and (brick.is_reachable or broken is not Rule.ABSENT_REPORTS):
            return True
        if brick.account is Account.UNSYNCED and not brick.is_reachable and broken is Rule.TRUST_ABSENT:
            return True
    return False


def violation_of_fsync(state: State, broken: Rule | None) -> str | None:
    good = [brick for brick in state.bricks if brick.is_reachable and not brick.is_sink]
    if not good:
        return None  # ENOTCONN
    if reports_loss(state, broken):
        is_false = not state.has_lost_copy or any(brick.is_original for brick in good)
        return "a false report" if is_false else None
    is_unseen = state.has_dropped_crash or any(map(has_unseen_crash, state.bricks))
    if all(brick.data is Data.NONE for brick in good) and (not is_unseen or broken is Rule.EXCUSE_UNSEEN):
        return "an unreported loss"
    return None


def explore(broken: Rule | None) -> tuple[int, str | None]:
    """Returns the number of states visited, and the first violation."""
    queue = [(State((Brick(), Brick())), "a write to both"), (State((Brick(), MISSED)), "a write to A")]
    seen = {state for state, _ in queue}
    for state, history in queue:
        if violation := violation_of_fsync(state, broken):
            return len(seen), f"{violation} after {history}"
        for event, following in successors(state, broken):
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
