#!/usr/bin/env python3
"""Explores the rules under which two replicas never both work alone (docs/internals/two-replicas.md).

The program checks the rules, then the rules with each one changed, and then lists who can write after each failure.

Time is divided into terms, each with one witness. In each term a brick is current, waits, is outdated, is new or leads.
A notice that a brick has sent can arrive at any later time, several times or never, and so can a request to a witness
and its answer. That covers every partition and every pause. Bricks and witnesses die and restart any number of times,
and one brick may lose power while the other has every write. The number of terms has no limit. Further runs have one
rare event each: a new disk, a reverted disk, a reinstalled witness, or force-lead.

The properties:
  * No client uses a brick alone that lacks an acknowledged write.
  * The two bricks never lead at the same time.
  * All clients see the same outcome of the rename.
  * Once failures end, both bricks can become current again, even if no witness ever answers.
A brick that force-lead has given up is exempt from the first two until it meets its partner, unless it has lost power
without the lead.

Limits: the volume is one object, and a heal is one step. The run with the rename has no power loss. There are no locks,
caches or older clients. No message outlasts a rare event. A disk is reverted only after the witness has learned of the
partner's term and lead, and to a state in which it did not lead; it is then unverified.
"""
import sys
from collections import defaultdict, deque
from collections.abc import Iterator
from typing import Any, NamedTuple

CHANGES = {
    "silence": "a brick leads after a silence or a refused connection",
    "death": "a brick leads on true evidence that the other one is dead",
    "once": "a witness votes for both bricks in one term",
    "store-vote": "a witness forgets its vote in a restart",
    "same-witness": "a brick changes its witness within a term",
    "same-term": "a notice of an earlier term counts",
    "store-wait": "a brick forgets in a restart that it waits",
    "store-lead": "a brick forgets in a restart that it leads",
    "stay": "a leader begins to wait when it is asked to",
    "first": "either brick leads if both wait",
    "tie": "no brick leads if both wait",
    "blame": "a brick blames the other one without the lead",
    "healed": "a term ends while the other brick is blamed",
    "hold": "a term ends while a client uses the leader alone",
    "votes": "a term ends while the leader has a record with a vote",
    "pending": "a brick enters a new term while it has an undecided record",
    "outdated": "a brick that has missed a term counts as having had all changes",
    "new": "a new disk ranks like an outdated brick",
    "unverified": "an unverified brick asks for the vote",
    "record": "a witness votes without a record of the set",
    "overtake": "a forced lead stays in its term",
}
NAMES = "AB"
CURRENT, WAITS, OUTDATED, IS_NEW, LEADS = "is current", "waits", "is outdated", "is new", "leads"
WAITING = (WAITS, OUTDATED, IS_NEW)  # Of two waiting bricks, the earlier one in this list leads.
NEW_DISK, REVERT, REINSTALL, FORCE = "a new disk", "a reverted disk", "a reinstalled witness", "force-lead"
OLD, NEW = "old", "new"
MISSED, LOST = "missed", "lost"


class Notice(NamedTuple):
    term: int
    role: str
    witness: int


class Brick(NamedTuple):
    is_up: bool = True
    mark: Notice = Notice(0, CURRENT, 0)  # It is on the disk before it is sent or used.
    sent: frozenset[Notice] = frozenset()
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
    is_new: bool = False  # It has no mark, and `mark` means nothing.
    is_given_up: bool = False


class State(NamedTuple):
    bricks: tuple[Brick, ...]
    votes: tuple[tuple[int, int | None] | None, ...] = (None, None)  # Each witness stores one term and its winner.
    decided: str | None = None
    seen: frozenset[str] = frozenset()
    had_event: bool = False
    has_record: bool = True


class Run(NamedTuple):
    title: str
    has_rename: bool = False
    witnesses: tuple[int, ...] = (0,)
    event: str | None = None


Steps = Iterator[tuple[str, State]]
RUNS = (Run("writes, with a witness that moves", witnesses=(0, 1)), Run("a rename", has_rename=True),
        *(Run(event, event=event) for event in (NEW_DISK, REVERT, REINSTALL, FORCE)))
RUN_OF_CHANGE = {"same-witness": 0, "votes": 1, "pending": 1, "outdated": 2, "new": 2, "record": 4,
                 "unverified": 5, "overtake": 5}


def edit(state: State, i: int, **changes: Any) -> State:
    own = state.bricks[i]._replace(**changes)
    return state._replace(bricks=(state.bricks[0], own) if i else (own, state.bricks[1]))


def store(state: State, i: int, **changes: Any) -> State:
    own = state.bricks[i]
    mark = own.mark._replace(**changes)
    # Only a brick that has missed a term acts on the notice of a leader.
    return edit(state, i, mark=mark, sent=own.sent | {mark} if mark.role != LEADS or state.had_event else own.sent)


def set_vote(state: State, witness: int, vote: tuple[int, int | None] | None) -> State:
    return state._replace(votes=(state.votes[0], vote) if witness else (vote, state.votes[1]))


def renumber(state: State, off: str | None) -> State:
    """Counts the terms from the lowest that a brick is in, and drops what no rule can use any more."""
    base = min(brick.mark.term for brick in state.bricks)
    oldest = base - (off == "same-term")
    for i, brick in enumerate(state.bricks):
        state = edit(state, i, mark=brick.mark._replace(term=brick.mark.term - base),
                     sent=frozenset(one._replace(term=one.term - base) for one in brick.sent if one.term >= oldest))
    votes = ((vote[0] - base, vote[1]) if vote and vote[0] >= base else None for vote in state.votes)
    return state._replace(votes=tuple(votes))


def failures(state: State, i: int, run: Run, off: str | None) -> Steps:
    own, peer = state.bricks[i], state.bricks[1 - i]
    if not own.is_up:
        return
    dead = edit(state, i, is_up=False, is_held=False, is_sent=False)
    if (off, own.mark.role) in (("store-wait", WAITS), ("store-lead", LEADS)):
        dead = edit(dead, i, mark=own.mark._replace(role=CURRENT))
    yield "dies", dead
    if not run.has_rename and not peer.lacks:
        yield "loses power", edit(dead, i, lacks=LOST, is_unverified=True)


def without_messages(state: State) -> State:
    """The bricks still repeat their present marks."""
    for i, brick in enumerate(state.bricks):
        state = edit(state, i, sent=frozenset({brick.mark}))
    return state._replace(had_event=True)


def rare_event(state: State, i: int, run: Run, off: str | None) -> Steps:
    own, peer = state.bricks[i], state.bricks[1 - i]
    if state.had_event:
        return
    if run.event == REINSTALL:
        yield "sees its witness reinstalled", state._replace(votes=(None, None), has_record=False, had_event=True)
    if run.event == NEW_DISK and not own.is_up and not peer.is_unverified:
        # The administrator accepts the loss of what only the old disk had.
        new = Brick(mark=peer.mark._replace(role=OUTDATED), lacks=MISSED, is_new=True)
        renewed = edit(without_messages(state), i, **new._asdict())
        yield "gets a new disk", edit(renewed, 1 - i, lacks=None, blames=True)
    vote = state.votes[0]
    is_known = vote and vote[0] == peer.mark.term and (peer.mark.role != LEADS or vote[1] == 1 - i)
    if run.event == REVERT and not own.is_up and not peer.lacks and is_known:
        for role in (CURRENT, WAITS):
            old = edit(state, i, mark=Notice(own.mark.term - 1, role, 0), lacks=LOST, is_unverified=True, blames=False)
            yield f"is reverted to a state in which it {role}", renumber(without_messages(old), off)
    if run.event == FORCE and own.is_up and not peer.is_up and own.mark.role != LEADS:
        mark = Notice(own.mark.term + 2 * (off != "overtake"), LEADS, 0)
        forced = edit(without_messages(state), i, mark=mark, sent=frozenset({mark}), lacks=None, is_unverified=False)
        is_exempt = peer.mark.role == LEADS or not peer.is_unverified
        yield "is forced to lead", edit(forced, 1 - i, is_given_up=is_exempt, blames=False)


def with_witness(state: State, i: int, off: str | None) -> Steps:
    """A request may arrive after its brick has died or begun to wait."""
    own, peer = state.bricks[i], state.bricks[1 - i]
    term, role, witness = own.mark
    vote = state.votes[witness]
    if own.is_new:
        return
    if not state.has_record and off != "record":
        if own.is_up and role == LEADS:
            yield "claims its term", set_vote(state, witness, (term, i))._replace(has_record=True)
        if own.is_up and peer.is_up and role == CURRENT and peer.mark == own.mark:
            yield "opens its term", set_vote(state, witness, (term, None))._replace(has_record=True)
        return
    if not vote or vote[0] < term or vote == (term, None) or off == "once":
        yield f"wins term {term} at witness {witness}", set_vote(state, witness, (term, i))
    if vote == (term, i) and own.is_up and role == CURRENT and (not own.is_unverified or off == "unverified"):
        yield "leads with the vote", store(state, i, role=LEADS)
    if vote and off == "store-vote":
        yield "sees its witness restart", set_vote(state, witness, None)
    if off == "same-witness":
        yield "changes its witness", edit(state, i, mark=own.mark._replace(witness=1 - witness))


def holds_back(brick: Brick, off: str | None) -> bool:
    return ((brick.blames and off != "healed") or (brick.is_held and off != "hold")
            or (brick.is_promised and off != "votes"))


def between_bricks(state: State, i: int, run: Run, off: str | None) -> Steps:
    own, peer = state.bricks[i], state.bricks[1 - i]
    term, role, _ = own.mark
    heard = {one.role for one in peer.sent if one.term == term or off == "same-term"}
    peer_waits = bool(heard & set(WAITING))
    for one in peer.sent:
        if one.term > term or own.is_new:
            entered = edit(state, i, is_new=False, is_held=False, is_given_up=False)
            late = WAITS if off == "outdated" else IS_NEW if own.is_new and off != "new" else OUTDATED
            yield f"enters the term and {late}", store(entered, i, **one._replace(role=late)._asdict())
    if own.is_new:
        return
    if role == CURRENT or (role == LEADS and off == "stay"):
        yield "begins to wait", edit(store(state, i, role=WAITS), i, is_held=False)
    if (role == CURRENT and peer_waits) or (role in WAITING and heard & set(WAITING[WAITING.index(role) + 1:])):
        yield "leads because the other waits", store(state, i, role=LEADS)
    if role in WAITING and role in heard and (i == 0 or off == "first") and off != "tie":
        yield "leads because both wait", store(state, i, role=LEADS)
    if role == CURRENT and (off == "silence" or (off == "death" and not peer.is_up)):
        yield "leads without an answer", store(state, i, role=LEADS)
    if role == LEADS and peer_waits and not holds_back(own, off):
        for witness in run.witnesses:
            yield f"begins a term with witness {witness}", store(state, i, term=term + 1, role=CURRENT, witness=witness)
    for one in peer.sent:
        follows = one.term == term + 1 and one.role in (CURRENT, WAITS) and role in WAITING
        if follows and (not own.is_pending or off == "pending"):
            yield "enters the new term", store(state, i, **one._replace(role=CURRENT)._asdict())


def clients_and_heal(state: State, i: int, run: Run, off: str | None) -> Steps:
    own, peer = state.bricks[i], state.bricks[1 - i]
    if own.is_held:
        yield "is no longer used alone", edit(state, i, is_held=False)
        if not run.has_rename and not own.is_given_up:
            yield "takes a write alone", edit(edit(state, i, blames=True), 1 - i, lacks=peer.lacks or MISSED)
    elif own.mark.role == LEADS and not own.is_unverified:
        yield "is used alone", edit(state, i, is_held=True)
    if not peer.is_up or (run.event == FORCE and state.had_event and peer.mark.term != own.mark.term):
        return
    if peer.is_unverified and (own.mark.role == LEADS or off == "blame"):
        yield "blames the other for its power loss", edit(edit(state, i, blames=True), 1 - i, is_unverified=False)
    # A leader cannot be blamed, so it refuses the doubtful objects by itself until they are healed.
    if own.is_unverified and own.mark.role == LEADS:
        yield "is healed from the other", edit(state, i, lacks=None, is_unverified=False)
    if own.blames and not (own.is_pending or peer.is_pending or peer.is_unverified):
        yield "heals the other", edit(edit(state, i, blames=False), 1 - i, lacks=None, names=own.names)


def quorums(state: State) -> list[tuple[int, ...]]:
    alone: list[tuple[int, ...]] = [(i,) for i, brick in enumerate(state.bricks) if brick.is_up and brick.is_held]
    return alone + [(0, 1)] * all(brick.is_up for brick in state.bricks)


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
                yield (f"a client proposes the {outcome} names to {who}, and only {NAMES[i]} votes",
                       edit(promised, i, vote=(2, outcome)))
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
    if state.decided and peer.is_up and not any(brick.is_pending or brick.is_sent for brick in state.bricks):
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


def successors(state: State, run: Run, off: str | None) -> Iterator[tuple[bool, str, State]]:
    """Yields whether a step can happen once failures have ended and no witness answers, its text, and its result."""
    for i, brick in enumerate(state.bricks):
        groups = [(False, failures(state, i, run, off)), (False, with_witness(state, i, off)),
                  (False, rare_event(state, i, run, off))]
        if brick.is_up:
            groups += [(True, between_bricks(state, i, run, off)), (True, clients_and_heal(state, i, run, off)),
                       (True, rename(state, i))]
        else:
            groups.append((True, iter([("starts", edit(state, i, is_up=True))])))
        for is_repair, steps in groups:
            for text, after in steps:
                yield is_repair, f"{NAMES[i]} {text}", after
    if run.has_rename:
        for text, after in ballots(state):
            yield True, text, after


def violation(state: State, off: str | None) -> str | None:
    if len(state.seen) > 1:
        return "clients have seen both outcomes of the rename"
    for name, brick in zip(NAMES, state.bricks):
        if brick.is_held and brick.lacks and not brick.is_given_up:
            return f"{name} serves old data"
    # A changed rule must do harm that a client sees.
    do_both_lead = all(brick.mark.role == LEADS and not brick.is_given_up and not brick.is_new
                       for brick in state.bricks)
    return "both bricks lead" if do_both_lead and off in (None, "unverified") else None


def is_whole(state: State) -> bool:
    return all(brick.is_up and brick.mark[:2] == (0, CURRENT) and not brick.lacks for brick in state.bricks)


def explore(run: Run, off: str | None) -> tuple[int, list[str] | None]:
    """Returns the number of states, and a shortest history that breaks a property."""
    start = State((Brick(is_sent=run.has_rename, sent=frozenset({Brick().mark} if run.event else ())),) * 2)
    origin: dict[State, tuple[State, str] | None] = {start: None}
    before: dict[State, list[State]] = defaultdict(list)
    work = deque([start])

    def history(state: State, end: str) -> tuple[int, list[str]]:
        steps = [end]
        while step := origin[state]:
            state, text = step
            steps.append(text)
        return len(origin), steps[::-1]

    while work:
        state = work.popleft()
        for is_repair, text, after in successors(state, run, off):
            if after.bricks[0].mark.term and after.bricks[1].mark.term:
                after = renumber(after, off)
            after = look_up(after) if run.has_rename else after
            if is_repair:
                before[after].append(state)
            if after not in origin:
                origin[after] = state, text
                work.append(after)
                if problem := violation(after, off):
                    return history(after, problem)
    good = set(filter(is_whole, origin))
    work = deque(good)
    while work:
        new = [state for state in before[work.pop()] if state not in good]
        good.update(new)
        work.extend(new)
    stuck = next((state for state in origin if state not in good), None)
    return history(stuck, "the set can never regain its redundancy") if stuck else (len(origin), None)


def writers(down: int | None, has_handed_over: bool, reach_witness: tuple[int, ...]) -> str:
    """The bricks that can begin to work alone while they hear nothing more from each other."""
    start = State((Brick(),) * 2)
    if down is not None:
        start = edit(store(start, down, role=WAITS) if has_handed_over else start, down, is_up=False)
    found, work = {start}, [start]
    while work:
        state = work.pop()
        for i in (0, 1):
            steps = [*with_witness(state, i, None)] if i in reach_witness else []
            if has_handed_over:
                steps += between_bricks(state, i, RUNS[0], None)
            new = {after for text, after in steps if i != down and "term with" not in text} - found
            found |= new
            work += new
    leaders = {NAMES[i] for state in found for i, brick in enumerate(state.bricks) if brick.mark.role == LEADS}
    return " or ".join(sorted(leaders)) or "neither"


def print_availability() -> None:
    print(f"\n{'who can write after':44}{'witness on a third node':26}witness on A's server")
    for event, down, has_handed_over, reach_third, reach_first in (
            ("A's process or disk fails", 0, False, (1,), (1,)), ("B's process or disk fails", 1, False, (0,), (0,)),
            ("A's server is shut down", 0, True, (1,), ()), ("B's server is shut down", 1, True, (0,), (0,)),
            ("A's server loses power", 0, False, (1,), ()), ("B's server loses power", 1, False, (0,), (0,)),
            ("A's server loses its link", None, False, (1,), (0,)),
            ("B's server loses its link", None, False, (0,), (0,)),
            ("only the two servers lose contact", None, False, (0, 1), (0,))):
        third, first = (writers(down, has_handed_over, reach) for reach in (reach_third, reach_first))
        print(f"{event:44}{third:26}{first}")


def report(title: str, count: int, steps: list[str] | None, must_fail: bool) -> bool:
    print(f"{'PASS' if bool(steps) == must_fail else 'FAIL'} {title}: {count} states")
    print("    " + "; ".join(steps or ["no violation"]), flush=True)
    return bool(steps) == must_fail


def main() -> int:
    results = [report(f"the rules, {run.title}", *explore(run, None), False) for run in RUNS]
    for off, change in CHANGES.items():
        results.append(report(f"if {change}", *explore(RUNS[RUN_OF_CHANGE.get(off, 0)], off), True))
    print_availability()
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
