#!/usr/bin/env python3
"""Explores how one of two replicas gets the right to work alone (docs/internals/two-replicas.md).

The program checks the design, and then the design without each of its rules.

Bricks A and B die, restart and pause any number of times. One may lose power while the other has
every write. Clients reach either brick or both. Messages between the bricks arrive in order, late
or never. One rename is sent to both bricks, and clients decide it through any quorum at any time.

The properties:
  * No client uses a brick alone that lacks an acknowledged write.
  * All clients see the same outcome of the rename.
  * A brick that has written alone can go on alone, also after a restart.
  * While only B fails, A can always begin to work alone.
  * Once failures end, both bricks can become current again.

The last run lets running bricks lose contact. It must fail, because no design for two hosts can
tell that from a death.

Limits: the volume is one object, and a heal is one step. A ballot is one step whose votes may reach
only one brick; name_votes.py covers late votes. The runs with the rename have
no power loss. There are no locks, caches, clocks, new disks or older clients. The product numbers its
notices to get the order that the inboxes have here.
"""
import sys
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

RULES = {
    "lead": "a client uses a brick alone only while that brick leads",
    "start": "a brick starts as waiting",
    "pause": "a brick that was paused becomes waiting",
    "fresh": "such a brick discards the messages that it has not read",
    "tell": "a brick tells the other one to wait before it leads",
    "tell-blame": "it does so before any blame too",
    "recheck": "it leads only if it is still current after the answer",
    "go-on": "it goes on without an answer from a dead brick",
    "only-current": "only a current brick goes on without an answer",
    "store": "the lead is stored on the disk",
    "erase": "the lead is erased from the disk before the other brick becomes current",
    "healed": "the other brick stays waiting while it is blamed",
    "hold": "it stays waiting while a client uses the leader alone",
    "votes": "it stays waiting while the leader has a record with a vote",
    "pending": "it stays waiting while it has an undecided record",
}
NAMES = "AB"
OLD, NEW = "old", "new"
MISSED, LOST = "missed", "lost"


class Brick(NamedTuple):
    life: str = "up"
    is_current: bool = True
    leads: bool = False
    has_mark: bool = False
    has_told: str = "no"  # Whether the other brick is known to wait.
    inbox: tuple[str, ...] = ()
    is_held: bool = False
    blames: bool = False
    lacks: str | None = None  # No brick knows this fact, or `is_sent`.
    is_unverified: bool = False
    is_sent: bool = False
    has_accepted: bool = False
    names: str = OLD
    is_pending: bool = False
    is_promised: bool = False
    vote: tuple[int, str | None] = (0, None)


class State(NamedTuple):
    bricks: tuple[Brick, ...]
    decided: str | None
    seen: frozenset[str]


class Run(NamedTuple):
    title: str
    failing: tuple[int, ...] = (0, 1)
    has_rename: bool = False
    has_arbiter: bool = False
    has_partitions: bool = False


Steps = Iterator[tuple[str, State]]
Predecessors = dict[State, list[tuple[str, State]]]
Finding = tuple[int, list[str] | None]
RUNS = (Run("writes"), Run("only B fails", failing=(1,)), Run("a rename", has_rename=True),
        Run("a rename with a thin arbiter", has_rename=True, has_arbiter=True))


def edit(state: State, i: int, **changes: Any) -> State:
    own = state.bricks[i]._replace(**changes)
    return state._replace(bricks=(state.bricks[0], own) if i else (own, state.bricks[1]))


def send(state: State, i: int, message: str) -> State:
    peer = state.bricks[1 - i]
    return edit(state, 1 - i, inbox=peer.inbox + (message,)) if peer.life != "down" else state


def disconnect(state: State) -> State:
    for i, brick in enumerate(state.bricks):
        state = edit(state, i, inbox=(), has_told="no" if brick.has_told == "asked" else brick.has_told)
    return state


def failures(state: State, i: int, run: Run) -> Steps:
    own, peer = state.bricks[i], state.bricks[1 - i]
    if own.life != "up" or i not in run.failing:
        return
    dead = edit(state, i, life="down", inbox=(), is_held=False, is_sent=False, has_told="no", is_current=False)
    yield "dies", dead
    if not run.has_arbiter:  # where a pause is like any other delay
        yield "pauses", edit(state, i, life="paused")
    if not run.has_rename and not peer.lacks:
        yield "loses power", edit(dead, i, lacks=LOST, is_unverified=True)


def returns(state: State, i: int, off: str | None) -> Steps:
    own = state.bricks[i]
    if own.life == "down":
        yield "starts", edit(disconnect(state), i, life="up", leads=own.has_mark,
                             is_current=own.has_mark or off == "start", has_told="yes" if own.has_mark else "no")
    if own.life == "paused":
        yield "resumes", edit(state if off == "fresh" else disconnect(state), i, life="up",
                              is_current=own.is_current if off == "pause" else own.leads)


def holds_back(brick: Brick, off: str | None) -> bool:
    """Whether this brick knows of a reason for the other one to wait."""
    return ((brick.blames and off != "healed") or (brick.is_held and off != "hold")
            or (brick.is_promised and off != "votes"))


def between_bricks(state: State, i: int, run: Run, off: str | None) -> Steps:
    own, peer = state.bricks[i], state.bricks[1 - i]
    is_wanted = 1 - i in run.failing  # whether clients can lose the other brick
    has_room = len(peer.inbox) < 2
    if own.has_told == "no" and has_room and ((own.is_current and is_wanted) or peer.is_unverified):
        yield "tells the other to wait", send(edit(state, i, has_told="asked"), i, "wait")
    is_silent = peer.life != "up" or run.has_partitions
    if own.has_told == "asked" and is_silent and off != "go-on" and (own.is_current or off == "only-current"):
        unread = tuple(message for message in peer.inbox if message == "current" and peer.life == "paused")
        yield "gets no answer", edit(edit(disconnect(state), 1 - i, inbox=unread), i, has_told="yes")
    if (not own.leads and is_wanted and (own.has_told == "yes" or off == "tell")
            and (own.is_current or off == "recheck")):
        yield "takes the lead", edit(state, i, leads=True, has_mark=off != "store")
    if own.has_told != "asked" and not peer.inbox and not holds_back(own, off):
        ended = edit(state, i, leads=False, has_mark=own.has_mark and off == "erase", has_told="no")
        yield "declares the other current", send(ended, i, "current")
    if own.inbox:
        message, rest = own.inbox[0], edit(state, i, inbox=own.inbox[1:])
        if message == "wait":
            rest = send(edit(rest, i, is_current=False, leads=False, has_mark=False, is_held=False), i, "done")
        elif message == "done" and own.has_told == "asked":
            rest = edit(rest, i, has_told="yes")
        elif message == "current" and (not own.is_pending or off == "pending"):
            rest = edit(rest, i, is_current=True)
        yield f'reads "{message}"', rest


def with_thin_arbiter(state: State, i: int, off: str | None) -> Steps:
    """The mark stands for the thin arbiter's record, and is_held for a client's lease."""
    own, peer = state.bricks[i], state.bricks[1 - i]
    if not own.has_mark and not peer.has_mark:
        yield "gets the vote", edit(state, i, leads=True, has_mark=True)
    if own.has_mark and peer.life == "up" and not holds_back(own, off) and (not peer.is_pending or off == "pending"):
        yield "has the vote cleared", edit(state, i, leads=False, has_mark=False)


def clients_and_heal(state: State, i: int, run: Run, off: str | None) -> Steps:
    own, peer = state.bricks[i], state.bricks[1 - i]
    if own.is_held:
        yield "is no longer used alone", edit(state, i, is_held=False)
        if not run.has_rename:
            yield "takes a write alone", edit(edit(state, i, blames=True), 1 - i, lacks=peer.lacks or MISSED)
    elif (own.leads or off == "lead") and not own.is_unverified:
        yield "is used alone", edit(state, i, is_held=True)
    if peer.life != "up":
        return
    if peer.is_unverified and (own.has_told == "yes" or off == "tell-blame"):
        yield "blames the other for its power loss", edit(edit(state, i, blames=True), 1 - i, is_unverified=False)
    if own.blames and not (own.is_pending or peer.is_pending or peer.is_unverified):
        yield "heals the other", edit(edit(state, i, blames=False), 1 - i, lacks=None, names=own.names)


def quorums(state: State) -> list[tuple[int, ...]]:
    alone: list[tuple[int, ...]] = [(i,) for i, brick in enumerate(state.bricks)
                                    if brick.life == "up" and brick.is_held]
    return alone + [(0, 1)] * all(brick.life == "up" for brick in state.bricks)


def decide(state: State, outcome: str) -> State:
    return state._replace(decided=outcome, seen=state.seen | {outcome})


def ballots(state: State) -> Steps:
    """As NameTally::choose. A client decides a rename that it has sent, or whose record it meets."""
    for quorum in quorums(state):
        members = [state.bricks[i] for i in quorum]
        if state.decided and not any(brick.is_pending for brick in members):
            continue
        latest = max((brick.vote for brick in members), key=lambda vote: vote[0])[1]
        outcome = latest or (NEW if all(brick.names == NEW for brick in members) else OLD)
        promised = state
        for i, brick in enumerate(state.bricks):
            promised = edit(promised, i, is_promised=brick.is_promised or i in quorum,
                            vote=(min(brick.vote[0], 1), brick.vote[1]))
        who = " and ".join(NAMES[i] for i in quorum)
        voted = promised
        for i in quorum:
            voted = edit(voted, i, vote=(2, outcome))
            if len(quorum) == 2:
                yield f"a client proposes the {outcome} names to {who}, and only {NAMES[i]} votes", edit(
                    promised, i, vote=(2, outcome))
            elif outcome == NEW and not latest:
                voted = edit(voted, i, blames=True)
        yield f"a client decides for the {outcome} names on {who}", decide(voted, outcome)


def rename(state: State, i: int) -> Steps:
    own, peer = state.bricks[i], state.bricks[1 - i]
    if own.is_sent:
        missed = edit(state, i, is_sent=False)
        yield "never gets the rename", missed
        if not own.is_promised and own.names == OLD:
            done = edit(missed, i, names=NEW, is_pending=True, has_accepted=True)
            yield "carries out the rename", decide(done, NEW) if peer.has_accepted else done
    if own.is_pending and state.decided:
        yield "learns the outcome", edit(state, i, is_pending=False, names=state.decided)
    if state.decided and peer.life == "up" and not any(brick.is_pending or brick.is_sent for brick in state.bricks):
        yield "removes its record", edit(state, i, is_promised=False, vote=(0, None))


def look_up(state: State) -> State:
    """Adds what a lookup returns. While the rename is on its way, the old names prove nothing."""
    seen = set(state.seen)
    for quorum in quorums(state):
        if not any(state.bricks[i].is_pending for i in quorum):
            seen |= {state.bricks[i].names for i in quorum if len(quorum) == 1 or not state.bricks[1 - i].blames}
    if any(brick.is_sent for brick in state.bricks) and OLD not in state.seen:
        seen.discard(OLD)
    return state._replace(seen=frozenset(seen))


def successors(state: State, run: Run, off: str | None) -> Iterator[tuple[str, str, State]]:
    """Yields the kind of each step, its text and its result."""
    for i, brick in enumerate(state.bricks):
        groups = [("failure", failures(state, i, run)), ("return", returns(state, i, off))]
        if brick.life == "up":
            lead = with_thin_arbiter(state, i, off) if run.has_arbiter else between_bricks(state, i, run, off)
            groups += [("work", lead), ("work", clients_and_heal(state, i, run, off)), ("work", rename(state, i))]
        for kind, steps in groups:
            for text, after in steps:
                yield kind, f"{NAMES[i]} {text}", after
    if run.has_rename:
        for text, after in ballots(state):
            yield "work", text, after


def violation(state: State) -> str | None:
    if len(state.seen) > 1:
        return "clients have seen both outcomes of the rename"
    for name, brick in zip(NAMES, state.bricks):
        if brick.life == "up" and brick.is_held and brick.lacks:
            return f"{name} serves old data"
    return None


def has_lost_lead(state: State) -> bool:
    return any(own.life == "up" and peer.lacks == MISSED and not own.leads
               for own, peer in (state.bricks, state.bricks[::-1]))


def first_stuck(states: Iterable[State], before: Predecessors, is_goal: Callable[[State], bool],
                kinds: tuple[str, ...]) -> State | None:
    """The first state from which no steps of these kinds lead to a goal."""
    good = {state for state in states if is_goal(state)}
    work = list(good)
    while work:
        for kind, state in before[work.pop()]:
            if kind in kinds and state not in good:
                good.add(state)
                work.append(state)
    return next((state for state in states if state not in good), None)


def explore(run: Run, off: str | None) -> Finding:
    """Returns the number of states, and a shortest history that breaks a property."""
    start = State((Brick(is_sent=run.has_rename),) * 2, None, frozenset())
    origin: dict[State, tuple[State, str] | None] = {start: None}
    before: Predecessors = defaultdict(list)
    work = deque([start])

    def history(state: State, end: str) -> Finding:
        steps = [end]
        while step := origin[state]:
            state, text = step
            steps.append(text)
        return len(origin), steps[::-1]

    while work:
        state = work.popleft()
        for kind, text, after in successors(state, run, off):
            after = look_up(after) if run.has_rename else after
            before[after].append((kind, state))
            if after not in origin:
                origin[after] = state, text
                work.append(after)
                if problem := violation(after):
                    return history(after, problem)

    def is_whole(state: State) -> bool:
        return all(brick.life == "up" and not brick.has_mark and not brick.lacks
                   and (brick.is_current or run.has_arbiter) for brick in state.bricks)

    if stuck := next(filter(has_lost_lead, origin), None):
        return history(stuck, "the only brick with all writes refuses to work alone")
    if stuck := first_stuck(origin, before, is_whole, ("work", "return")):
        return history(stuck, "the set can never regain its redundancy")
    if run.failing == (1,) and (stuck := first_stuck(origin, before, lambda one: one.bricks[0].is_held, ("work",))):
        return history(stuck, "A cannot work alone")
    return len(origin), None


def report(title: str, count: int, steps: list[str] | None, must_fail: bool) -> bool:
    print(f"{'PASS' if bool(steps) == must_fail else 'FAIL'} {title}: {count} states")
    print("    " + "; ".join(steps or ["no violation"]), flush=True)
    return bool(steps) == must_fail


def main() -> int:
    results = [report(f"the design, {run.title}", *explore(run, None), False) for run in RUNS]
    for off, rule in RULES.items():
        runs = RUNS[2:] if off in ("votes", "pending") else RUNS[1:2] if off == "go-on" else RUNS[:1]
        results += [report(f"{run.title}, without the rule that {rule}", *explore(run, off), True) for run in runs]
    results.append(report("the limit: running bricks lose contact", *explore(Run("", has_partitions=True), None), True))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
