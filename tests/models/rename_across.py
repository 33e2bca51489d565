#!/usr/bin/env python3
"""Explores all states of `rename a b` across three subvolumes (docs/internals/distribution.md).

The file F has the name a, and G, if it exists, has the name b. Either can have a hard link c. All placements of the
files and of the hashed subvolumes are tried. The holder of the locks can die at any step, with a request on its way. A
subvolume can lose power, the layout can change, and a file can migrate. Other clients remove any name, and create a
file N as b.

In each state, a lookup that does not wait for the locks must return what an atomic rename would give, and so must the
repair under the locks. No file may stay hidden. The program checks that the design has no violation, and that it has
one without any single rule.

Each subvolume is atomic and up, and a lookup reads all subvolumes at one instant. A migration and the changes of other
clients are single, synced steps. There are no older clients.
"""

import sys
from collections import deque
from collections.abc import Iterator
from enum import Enum
from itertools import product
from typing import NamedTuple


class Rule(Enum):
    RESERVE = "b gets a linkto file, or G the record, before the commit"
    SYNC_BEFORE = "that step is synced before the commit"
    SYNC_COMMIT = "the commit is synced before anything is removed"
    SYNC_REMOVAL = "the removal of G is synced before the record is erased"
    RECORD = "no client uses or removes a file that has a record"
    COMMIT_LOCK = "a resolver takes locks on the subvolumes of the files, which ends late requests"
    MIGRATION = "a file with a record does not migrate"


A, B, C = NAMES = range(3)
PLACES = range(3)
# The events of one history: d is a death, p a power loss, l a new layout, m a migration, and n the creation of N.
EVENTS = {"": ("ddpln", "dpmn"), "F": ("dpm",), "G": ("dpm",)}

# An entry for each name: "F" is a file, "F*" one with the record, and ">F" a linkto file.
Directory = tuple[str, ...]
# The versions of a subvolume's directory, of which the first is durable.
Journal = tuple[Directory, ...]


class Step(NamedTuple):
    kind: str  # sync, commit, entry or xattr
    place: int
    name: int = A
    value: str = ""


class State(NamedTuple):
    journals: tuple[Journal, ...]
    hashed: tuple[int, ...]
    is_miss_final: bool
    steps: tuple[Step, ...]  # what the holder of the locks has yet to do
    late: Step | None
    truth: Directory
    replaced: str  # what a power loss that undoes the commit brings back
    events: str

    def entry(self, place: int, name: int) -> str:
        return self.journals[place][-1][name]

    def files(self, name: int) -> dict[str, int]:
        return {entry[0]: place for place in PLACES if (entry := self.entry(place, name)) and entry[0] != ">"}

    def with_journal(self, place: int, journal: Journal) -> "State":
        return self._replace(journals=(*self.journals[:place], journal, *self.journals[place + 1:]))

    def spend(self, event: str) -> "State":
        return self._replace(events=self.events.replace(event, "", 1))


def apply(state: State, step: Step) -> State:
    journal = state.journals[step.place]
    if step.kind == "sync":
        return state.with_journal(step.place, journal[-1:])
    entries = list(journal[-1])
    if step.kind == "entry":
        entries[step.name] = step.value
    elif step.kind == "xattr":
        entries = [step.value if entry[:1] == step.value[0] else entry for entry in entries]
    elif entries[A][:1] == "F":
        entries[A], entries[B] = "", entries[A]
        state = state._replace(truth=("", "F", state.truth[C]), replaced=state.truth[B])
    return state if tuple(entries) == journal[-1] else state.with_journal(step.place, (*journal, tuple(entries)))


def winner(state: State, name: int) -> str:
    """The file that a repair gives the name. Only the record lets F displace another file."""
    files = state.files(name)
    if "F" in files and state.entry(files["F"], name) == "F*":
        return "F"
    return max(files, default="")


def repair(state: State, name: int) -> list[Step]:
    file = winner(state, name)
    due = {place: ">" + file if file and place == state.hashed[name] else "" for place in PLACES}
    return [Step("entry", place, name, due[place]) for place in PLACES
            if place != state.files(name).get(file) and state.entry(place, name) != due[place]]


def resolution(state: State, broken: Rule | None) -> tuple[Step, ...]:
    """The steps of a resolver, with which a rename ends too."""
    home = state.files(B).get("F")
    removals = repair(state, B)
    steps = removals + repair(state, A)
    if steps and home is not None and broken is not Rule.SYNC_COMMIT:
        steps.insert(0, Step("sync", home))
    if broken is not Rule.SYNC_REMOVAL:
        # An earlier attempt may have made the removal.
        changed = {step.place for step in removals}
        steps += [Step("sync", place) for place in PLACES if place != home and
                  (place in changed or len({version[B] for version in state.journals[place]}) > 1)]
    steps += [Step("xattr", place, value=file) for file in "GF" for place in PLACES
              if file + "*" in state.journals[place][-1]]
    return tuple(steps)


def lookup(state: State, name: int, broken: Rule | None) -> str | None:
    """Returns the file, "" for ENOENT, or None if the lookup has to take the locks."""
    entry, files = state.entry(state.hashed[name], name), state.files(name)
    if not entry:
        return "" if state.is_miss_final or not any(state.entry(place, name) for place in PLACES) else None
    if entry[0] == ">":
        if entry[1] not in files:
            return None
        entry = state.entry(files[entry[1]], name)
    # The hard link is usable although its file has the record.
    return entry[0] if len(entry) == 1 or name == C or (broken is Rule.RECORD and entry == "F*") else None


def beginnings(broken: Rule | None) -> Iterator[State]:
    for hashed_a, hashed_b, victim, linked in product(PLACES, PLACES, (None, 0, 1), EVENTS):
        if victim is None and linked == "G":
            continue
        homes = {"F": 0, "G": victim or 0}
        hashed, truth = (hashed_a, hashed_b, 2), ("F", "" if victim is None else "G", linked)
        directories = [["", "", ""] for _ in PLACES]
        for name, file in enumerate(truth):
            if file:
                directories[hashed[name]][name] = ">" + file
                directories[homes[file]][name] = file
        steps = [Step("xattr", 0, value="F*")]
        reserve = Step("entry", hashed_b, B, ">F") if victim is None else Step("xattr", victim, value="G*")
        if reserve.place != 0 and broken is not Rule.RESERVE:
            steps += [reserve] if broken is Rule.SYNC_BEFORE else [reserve, Step("sync", reserve.place)]
        journals = tuple((tuple(directory),) for directory in directories)
        for events in EVENTS[linked]:
            yield State(journals, hashed, True, (*steps, Step("commit", 0)), None, truth, "", events)


def by_application(state: State, place: int, name: int, file: str) -> State:
    state = apply(apply(state, Step("entry", place, name, file)), Step("sync", place))
    return state._replace(truth=(*state.truth[:name], file, *state.truth[name + 1:]))


def migrations(state: State, broken: Rule | None) -> Iterator[tuple[str, State]]:
    """A migration moves all names of a file, and does not copy the record."""
    for file, target in product("FG", PLACES):
        names = [name for name in NAMES if file in state.files(name)]
        if not names or any(target in state.files(name).values() for name in names):
            continue
        source = state.files(names[0])[file]
        if broken is not Rule.MIGRATION and file + "*" in state.journals[source][-1]:
            continue
        after = state.spend("m")
        for name in names:
            after = apply(after, Step("entry", target, name, file))
            after = apply(after, Step("entry", source, name, ">" + file if source == state.hashed[name] else ""))
        yield f"{file} migrates to {target}", apply(apply(after, Step("sync", target)), Step("sync", source))


def power_losses(state: State) -> Iterator[tuple[str, State]]:
    for place, journal in enumerate(state.journals):
        for version in journal[:-1]:
            after = state.spend("p").with_journal(place, (version,))._replace(steps=())
            if state.late and state.late.place == place:
                after = after._replace(late=None)
            if version[A][:1] == "F" and journal[-1][B][:1] == "F":
                after = after._replace(truth=("F", state.replaced, state.truth[C]), replaced="")
            yield f"subvolume {place} loses power and has {version}", after


def other_clients(state: State, broken: Rule | None) -> Iterator[tuple[str, State]]:
    for name in NAMES:
        if file := lookup(state, name, broken):
            yield f"unlink {'abc'[name]}", by_application(state, state.files(name)[file], name, "")
    if "n" in state.events and lookup(state, B, broken) == "":
        yield "create b", by_application(state.spend("n"), state.hashed[B], B, "N")
    if "m" in state.events:
        yield from migrations(state, broken)
    for hashed in product(PLACES, PLACES, [state.hashed[C]]) if "l" in state.events else ():
        yield f"the layout becomes {hashed}", state.spend("l")._replace(hashed=hashed, is_miss_final=False)


def moves(state: State, broken: Rule | None) -> Iterator[tuple[Step | str, State]]:
    if state.steps:
        step = state.steps[0]
        yield step, apply(state, step)._replace(steps=state.steps[1:])
        if "d" in state.events:
            yield "the holder of the locks dies", state.spend("d")._replace(steps=(), late=state.late or step)
    # A brick releases a lock only after the holder's requests have ended.
    elif not state.late or (broken is Rule.COMMIT_LOCK and state.late.place not in state.hashed[:C]):
        yield "a client takes the locks", state._replace(steps=resolution(state, broken))
    if state.late:
        yield "the late request arrives", apply(state, state.late)._replace(late=None)
        yield "the late request is lost", state._replace(late=None)
    if "p" in state.events:
        yield from power_losses(state)
    if not state.steps and not state.late:
        yield from other_clients(state, broken)


def problem(state: State, broken: Rule | None) -> str | None:
    for name in NAMES:
        seen = lookup(state, name, broken)
        for way, file in (("lookup", seen), ("repair", winner(state, name))):
            if file is not None and file != state.truth[name]:
                return f"a {way} of {'abc'[name]} gives {file or 'nothing'}, not {state.truth[name] or 'nothing'}"
        if broken is None and seen is not None and len(state.files(name)) > 1:
            return "a file is hidden, and no lookup repairs that"
    return None


def explore(broken: Rule | None) -> tuple[int, str | None]:
    """Returns the number of states visited, and the first violation with the steps that lead to it."""
    origins: dict[State, tuple[State, Step | str] | None] = dict.fromkeys(beginnings(broken))
    queue = deque(origins)
    while queue:
        state = queue.popleft()
        if violation := problem(state, broken):
            trace = []
            while origin := origins[state]:
                state, move = origin
                trace.append(str(move))
            return len(origins), "\n    ".join([violation, f"{state.journals}, hashed {state.hashed}", *trace[::-1]])
        for move, after in moves(state, broken):
            if after not in origins:
                origins[after] = state, move
                queue.append(after)
    return len(origins), None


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
