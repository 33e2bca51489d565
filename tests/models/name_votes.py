#!/usr/bin/env python3
"""Explores how three bricks decide one change of names (xlators/features/name-records/README.md).

The owner sends the change to all bricks or to two. Other clients decide it at any time, each through any quorum. Every
request reaches each brick separately, late or never, so any client can be paused or dead. One brick can lose its
records. All outcomes that clients see or report must be equal, and each brick must end with that outcome or be blamed.

The program checks that the design has this property, and that it loses the property without any one of its rules.

The model leaves out further changes, the steps of a rollback, older clients, and the daemon's removal of records.
A client stops if too few of its bricks have kept their records, where the product leaves the change to self-heal.
"""

import sys
from collections.abc import Iterator
from enum import Enum
from itertools import combinations, product
from typing import NamedTuple

Bricks = tuple[int, ...]
ALL: Bricks = (0, 1, 2)
QUORUMS = list(combinations(ALL, 2))
UNDECIDED, ABORTED, COMMITTED = range(3)
OWNER_BALLOT = 1


class Rule(Enum):
    HIDE = "a brick shows no undecided change"
    VOTE = "the owner needs a vote unless all bricks have carried out the change"
    FENCE = "a brick rejects the change after a promise"
    BALLOTS = "a brick rejects a vote below its promise"
    LATEST = "a client proposes the outcome of the latest vote"
    KEEP = "a change that every brick may have carried out is committed"
    BLAME = "the bricks that may lack a change are blamed before it is committed"
    INTACT = "a brick that has lost its records does not count"
    REMOVE = "records are removed only when all targets know the outcome"


class Brick(NamedTuple):
    is_changed: bool = False
    is_pending: bool = False
    promised: int = 0
    vote: tuple[int, int] = (0, UNDECIDED)
    outcome: int = UNDECIDED
    is_blamed: bool = False
    is_intact: bool = True


class Client(NamedTuple):
    """`request` goes to `bricks`, of which `asked` have received it. `outcome` is the one that it proposes or tells."""
    ballot: int
    request: str
    bricks: Bricks
    asked: Bricks = ()
    outcome: int = UNDECIDED
    done: Bricks = ()
    latest: tuple[int, int] = (0, UNDECIDED)


class State(NamedTuple):
    targets: Bricks
    clients: tuple[Client, ...]
    bricks: tuple[Brick, ...] = (Brick(),) * len(ALL)
    seen: frozenset[int] = frozenset()


def with_brick(bricks: Bricks, number: int) -> Bricks:
    return tuple(sorted((*bricks, number)))


def learn(brick: Brick, outcome: int) -> Brick:
    if brick.outcome or not (brick.is_pending or brick.promised):
        return brick
    is_rolled_back = brick.is_pending and outcome == ABORTED
    return brick._replace(is_changed=brick.is_changed and not is_rolled_back, is_pending=False, outcome=outcome)


def serve(client: Client, number: int, brick: Brick, broken: Rule | None) -> Iterator[tuple[Client, Brick]]:
    """Yields the results of one request. A request that the brick rejects is like one that is lost."""
    client = client._replace(asked=with_brick(client.asked, number))
    done = with_brick(client.done, number)
    if client.request == "learn":
        yield client, learn(brick, client.outcome)
    elif client.request == "remove" and not brick.is_pending:
        yield client, brick._replace(promised=0, vote=(0, UNDECIDED), outcome=UNDECIDED)
    elif not brick.is_intact and broken is not Rule.INTACT:
        return
    elif brick.outcome:
        if client.request == "promise":
            yield Client(client.ballot, "learn", ALL, outcome=brick.outcome), brick
    elif client.request == "change" and (not brick.promised or broken is Rule.FENCE):
        yield client._replace(done=done), brick._replace(is_changed=True, is_pending=True)
    elif client.request == "promise" and client.ballot > brick.promised:
        yield (client._replace(done=done if brick.is_pending else client.done, latest=max(client.latest, brick.vote)),
               brick._replace(promised=client.ballot))
    elif client.request == "vote":
        if brick.promised == client.ballot or (client.ballot, brick.promised) == (OWNER_BALLOT, 0) or (
                broken is Rule.BALLOTS):
            yield client, brick._replace(promised=client.ballot, vote=(client.ballot, client.outcome))


def proceed(state: State, client: Client, broken: Rule | None) -> Iterator[tuple[Client, State]]:
    """Yields the next requests that the answers so far allow."""
    is_owner = client.ballot == OWNER_BALLOT

    def send(request: str, outcome: int, blames: bool = False) -> tuple[Client, State]:
        bricks = tuple(brick._replace(is_blamed=True) if blames and number not in client.done else brick
                       for number, brick in enumerate(state.bricks))
        # With rivals, the search would be too large if it went on after a decision. After the removal of the records,
        # a client's decision has no effect, so only that of the owner counts as seen.
        stops = request == "learn" and len(state.clients) > 2
        is_seen = stops or (request == "learn" and is_owner)
        return (Client(client.ballot, request, () if stops else client.bricks, outcome=outcome),
                state._replace(bricks=state.bricks if broken is Rule.BLAME else bricks,
                               seen=state.seen | {outcome} if is_seen else state.seen))

    if client.request == "change":
        yield send("vote", ABORTED)
    if len(client.asked) < 2:
        return
    if client.request == "change":
        yield send("learn" if client.done == ALL or broken is Rule.VOTE else "vote", COMMITTED, blames=True)
    elif client.request == "promise":
        if client.latest[1] and broken is not Rule.LATEST:
            yield send("vote", client.latest[1])
        elif state.targets == ALL and client.done == client.asked and broken is not Rule.KEEP:
            yield send("vote", COMMITTED, blames=True)
        else:
            yield send("vote", ABORTED)
    elif client.request == "vote":
        yield send("learn", client.outcome)
    elif client.request == "learn" and is_owner and (client.asked == state.targets or broken is Rule.REMOVE):
        yield send("remove", UNDECIDED)


def successors(state: State, may_lose: bool, broken: Rule | None) -> Iterator[State]:
    for at, client in enumerate(state.clients):
        steps = list(proceed(state, client, broken))
        for number in set(client.bricks) - set(client.asked):
            steps += [(served, state._replace(bricks=(*state.bricks[:number], brick, *state.bricks[number + 1:])))
                      for served, brick in serve(client, number, state.bricks[number], broken)]
        for changed, after in steps:
            yield after._replace(clients=(*state.clients[:at], changed, *state.clients[at + 1:]))
    owner = state.clients[0]
    if owner.request == "change":
        yield state._replace(clients=(Client(OWNER_BALLOT, "dead", ()), *state.clients[1:]))
    if may_lose and state.bricks[0].is_intact:  # The comparison after a power loss repairs it, as if it were blamed.
        yield state._replace(bricks=(Brick(is_blamed=True, is_intact=False), *state.bricks[1:]))


def observe(state: State, broken: Rule | None) -> State:
    """Adds what a lookup through any quorum returns. While the change is on its way, the old names prove nothing."""
    seen = set(state.seen)
    for quorum in QUORUMS:
        bricks = [state.bricks[number] for number in quorum]
        if all(brick.is_intact and (not brick.is_pending or broken is Rule.HIDE) for brick in bricks):
            seen |= {COMMITTED if brick.is_changed else ABORTED for brick in bricks
                     if not brick.is_blamed and (brick.is_changed or state.clients[0].request != "change")}
    if COMMITTED in seen and any(not brick.is_changed and not brick.is_blamed for brick in state.bricks):
        seen.add(ABORTED)
    return state._replace(seen=frozenset(seen))


def explore(broken: Rule | None) -> tuple[int, State | None]:
    """Returns the number of states visited, and the first violation."""
    single = [((quorum,), True) for quorum in QUORUMS]
    rivals = [(((0, 1), (1, 2)), False), (((1, 2), (0, 1)), False)]
    states = 0
    for (quorums, may_lose), targets in product([*single, *rivals], (ALL, (0, 1))):
        others = (Client(OWNER_BALLOT + 1 + at, "promise", quorum) for at, quorum in enumerate(quorums))
        work = [State(targets, (Client(OWNER_BALLOT, "change", targets), *others))]
        visited = set(work)
        while work:
            states += 1
            for after in successors(work.pop(), may_lose, broken):
                if after in visited or (after := observe(after, broken)) in visited:
                    continue
                if len(after.seen) > 1:
                    return states, after
                visited.add(after)
                work.append(after)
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
