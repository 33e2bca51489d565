#!/usr/bin/env python3
"""Explores all states of one key in a versioned bucket (docs/internals/s3-versions.md).

    s3_versions.py [REQUESTS EVENTS]     checks the design, and then the design without each of its rules

The key begins with a null version. Gateways serve up to REQUESTS (3) uploads, deletions, deletions
by ID of one version or of all but the latest, legal holds and lifecycle passes, and each can die
before any step. Up to EVENTS (1) of these occur too:
a client repeats an interrupted request; versioning is suspended; a day passes; the bricks
lose power, and with it any subset of the unsynced steps; a mount replaces or removes the file; an
upload ends that began before versioning was enabled; a listing looks for the key in two reads.

The properties are in `fault`. Limits: each step is atomic, as the cluster translators promise. A
mount's change is synced at once. There are no writes in place, null markers, directories of keys,
pages of listings, wrong clocks or rules of the bricks.
"""
import gc
import sys
from collections import deque, namedtuple
from itertools import product

RULES = {
    "all-subvolumes": "the key's lock is on all subvolumes, so no step outlives it",
    "sync-before": "a sync precedes each step that removes a name, except between drops of covered entries",
    "sync-reply": "a sync precedes the reply",
    "condition": "a step replaces only the file that was examined",
    "condition-unversioned": "so does an upload that found no versioning",
    "link-anew": "a surplus entry is removed, and not used again",
    "restore-first": "a version gets the name before its marker is removed",
    "null-last": "the old null version is removed after the new one has the name",
    "live-first": "a listing reads the live names before those of the history",
    "keep-directory": "the key's directory stays while the key has a version",
}
# A file is (number, kind), where the kind is "version", "null" or "marker". Numbers rise with time.
Entry = namedtuple("Entry", "order file since is_old")
Disk = namedtuple("Disk", "current entries has_directory")
# `owed` has the versions that must exist, `allowed` what the name may lead to, `aged` the versions
# that have been noncurrent for a day, and `unlisted` those that a listing has yet to find.
State = namedtuple("State", "disk durable log request steps late number held events requests "
                            "owed allowed aged unlisted")
FIRST = (0, "null")
EVENTS = frozenset(["suspend", "day", "power", "mount", "unversioned", "listing", "repeat"])
REQUESTS_MAX, EVENTS_MAX = map(int, sys.argv[1:] or (3, 1))


def files(disk):
    return {entry.file for entry in disk.entries} | {disk.current} - {None}


def history(disk):
    """Returns the entries that are not surplus, the newest first."""
    newest = {entry.file: entry for entry in sorted(disk.entries) if entry.file != disk.current}
    return sorted(newest.values(), reverse=True)


def listed(disk):
    old = history(disk)
    latest = [disk.current] if disk.current else []
    if not latest and old and old[0].file[1] != "marker":
        latest = [(old[0].since, "marker")]
    return latest + [entry.file for entry in old]


def apply(disk, step, rules):
    """Returns None if the bricks refuse the step."""
    kind, entry = step[0], step[-1]
    if kind == "add" and (entry.file[1] == "marker" or entry.file in files(disk)):
        return disk._replace(entries=disk.entries | {entry}, has_directory=True)
    if kind == "drop":
        return disk._replace(entries=disk.entries - {entry})
    if kind == "prune":
        stays = disk.entries or (disk.current and "keep-directory" in rules)
        return disk if stays else disk._replace(has_directory=False)
    if kind == "add" or (step[1] != disk.current and "condition" in rules):
        return None
    if kind == "replace":
        return disk._replace(current=step[2])
    if entry in disk.entries:  # "restore"
        return disk._replace(current=entry.file, entries=disk.entries - {entry})
    return None


def plan(state, request, rules):
    """Returns the steps of a request that has just got the key's lock."""
    disk, number, (kind, target, _) = state.disk, state.number, request
    current, old = disk.current, history(disk)
    surplus = sorted(disk.entries - set(old))
    is_linked = any(entry.file == current for entry in surplus)
    reuses = is_linked and kind in ("put", "delete") and "link-anew" not in rules
    steps = [] if reuses else [("drop", entry) for entry in surplus]
    order = max([entry.order for entry in disk.entries], default=0) + 1
    if kind in ("put", "delete"):
        kept = Entry(order, current, number, False)
        if current and not reuses:
            steps.append(("add", kept))
        if kind == "delete":
            steps += [("replace", current, None)] if current else []
            steps.append(("add", Entry(order + 1, (number, "marker"), number, False)))
        elif "suspend" in state.events:
            steps.append(("replace", current, (number, "version")))
        else:
            nulls = [("drop", e) for e in old + [kept] if e.file and e.file[1] == "null"]
            upload = [("replace", current, (number, "null"))]
            steps += upload + nulls if "null-last" in rules else nulls + upload
    elif kind == "hold":
        steps += [("hold", target)] if target in files(disk) else []
    elif kind == "expire":
        steps += [("drop", e) for e in old if e.is_old and e.file != state.held]
    elif kind == "purge":
        steps += [("drop", e) for e in old if e.file in target and e.file != state.held]
    elif target != state.held:
        drop = [("drop", entry) for entry in old if entry.file == target]
        below = [entry for entry in old if entry.file != target][:1]
        if listed(disk)[:1] == [target] and below and below[0].file[1] != "marker":
            restore = [("restore", current, below[0])]
            steps += restore + drop if "restore-first" in rules else drop + restore
        else:
            steps += [("replace", current, None)] if target == current else drop
    # An entry is covered if a newer version or marker stays.
    covered = [("drop", e) for e in old if kind in ("expire", "purge") and [e.file] != listed(disk)[:1]]
    synced = []
    for before, step in zip([None] + steps, steps):
        shares_sync = before in covered and step in covered
        if step[0] in ("drop", "replace", "restore") and "sync-before" in rules and not shares_sync:
            synced.append(("sync",))
        synced.append(step)
    return tuple(synced + [("sync",)] * ("sync-reply" in rules) + [("prune",), ("reply",)])


def begin(state, request, rules):
    steps = plan(state, request, rules)
    names = {s[2] if s[0] == "replace" else s[2].file for s in steps if s[0] in ("replace", "restore")}
    kind, target, _ = request
    given_up = {"remove": {target}, "purge": target, "expire": state.aged}.get(kind, set())
    return state._replace(request=request, steps=steps, number=state.number + 1,
                          allowed=state.allowed | names, owed=state.owed - given_up)


def synced(state):
    """Also gives up the null versions that a durable one has replaced."""
    disk = state.disk
    newest = max([file for file in files(disk) if file[1] == "null"], default=FIRST)
    return state._replace(durable=disk, log=(), aged=state.aged - {disk.current},
                          owed=frozenset(f for f in state.owed if f[1] != "null" or f >= newest))


def perform(state, step, rules):
    disk = apply(state.disk, step, rules)
    return disk and state._replace(disk=disk, log=state.log + (step,) * (disk != state.disk))


def next_step(state, rules):
    step, rest = state.steps[0], state._replace(steps=state.steps[1:])
    if step[0] == "sync":
        return synced(rest)
    if step[0] == "hold":
        return synced(rest)._replace(held=step[1]) if step[1] in files(state.disk) else rest
    if step[0] != "reply":
        return perform(rest, step, rules) or begin(state, state.request, rules)
    kind, _, wanted = state.request
    current = state.disk.current
    is_new = kind == "put" and current and current[0] == state.number - 1
    return rest._replace(request=None, owed=state.owed | ({current} if is_new else set()),
                         allowed=frozenset([wanted or current]))


def from_outside(state, file):
    """Another client gives the name to `file`, and so destroys the current version."""
    lost, state = {state.disk.current}, synced(state)
    state = synced(state._replace(disk=state.disk._replace(current=file), number=state.number + 1))
    pending = state.allowed if state.steps else frozenset()
    return state._replace(allowed=pending | {file}, owed=(state.owed - lost) | {file} - {None},
                          request=state.request and state.request[:2] + (None,))


def successors(state, rules):
    disk = state.disk
    if state.steps:
        yield state.steps[0][0], next_step(state, rules)
        dead = state._replace(steps=())
        yield "gateway dies", dead
        if "all-subvolumes" not in rules and state.steps[0][0] in ("drop", "replace", "restore"):
            yield "lock is lost", dead._replace(late=state.steps[0])
    elif state.requests:
        versions = listed(disk)
        requests = [("put", None, None), ("delete", None, None), ("expire", None, None)]
        if len(versions) > 2:
            requests.append(("purge", frozenset(versions[1:]), None))
        for version in versions:
            # The removal of the latest marker, once that is durable, must bring the next version back.
            undoes = version == versions[0] and [v[1] == "marker" for v in versions[:2]] == [True, False]
            undoes = undoes and listed(state.durable) == versions
            requests.append(("remove", version, versions[1] if undoes else None))
            # A bucket with object lock has no null version, and mounts cannot change it.
            if version[1] == "version" and not state.held and {"mount", "suspend"} <= state.events:
                requests.append(("hold", version, None))
        for request in requests:
            yield request[:2], begin(state._replace(requests=state.requests - 1), request, rules)
    if state.late:
        done = state._replace(late=None)
        yield "late step", perform(done, state.late, rules) or done
    for event in sorted(state.events) if len(EVENTS - state.events) < EVENTS_MAX else ():
        after = state._replace(events=state.events - {event})
        may_change = not state.held and not (state.request and state.request[0] == "hold")
        if event == "repeat" and state.request and not state.steps:
            yield event, begin(after, state.request, rules)
        elif event == "suspend" and may_change and not state.steps:
            yield event, after
        elif event == "day" and not state.steps:
            entries = frozenset(entry._replace(is_old=True) for entry in disk.entries)
            after = after._replace(disk=disk._replace(entries=entries), aged=frozenset(files(disk)))
            yield event, synced(after)
        elif event == "power" and state.log:
            for choice in product((True, False), repeat=len(state.log)):
                left = state.durable
                for step, survives in zip(state.log, choice):
                    left = survives and apply(left, step, rules) or left
                yield (event, choice), synced(after._replace(disk=left, steps=(), unlisted=frozenset()))
        elif event == "mount" and may_change:
            yield "mount replaces", from_outside(after, (state.number, "version"))
            yield "mount removes", from_outside(after, None)
        elif event == "unversioned" and disk.current == FIRST:
            yield event, from_outside(after, (state.number, "null"))
        elif event == "unversioned" and "condition-unversioned" not in rules:
            yield event, after._replace(disk=disk._replace(current=(state.number, "null")))
        elif event == "listing" and files(disk) and not reads(disk, "live-first" in rules):
            yield event, after._replace(unlisted=frozenset(files(disk)))


def reads(disk, is_live):
    return disk.current if is_live else disk.has_directory


def fault(state, rules):
    disk = state.disk
    if state.held and state.held not in files(disk):
        return "a locked version is lost"
    if state.owed - files(disk):
        return "an acknowledged version is lost"
    if disk.current not in state.allowed:
        return "the key leads to the wrong version"
    if state.unlisted and not reads(disk, "live-first" not in rules):
        return "a listing misses the key"
    return None


def explore(rules):
    """Returns the number of states, and the shortest history that ends in a fault."""
    disk, none = Disk(FIRST, frozenset(), False), frozenset()
    first = State(disk, disk, (), None, (), None, 1, None, EVENTS, REQUESTS_MAX,
                  frozenset([FIRST]), frozenset([FIRST]), none, none)
    came_from, queue = {first: None}, deque([first])
    while queue:
        state = queue.popleft()
        if wrong := fault(state, rules):
            events = []
            while came_from[state]:
                state, event = came_from[state]
                events.insert(0, event if isinstance(event, str) else " ".join(map(str, filter(None, event))))
            return len(came_from), f"{wrong}: {', '.join(events)}"
        for event, after in successors(state, rules):
            after = after._replace(unlisted=after.unlisted & files(after.disk))
            if after not in came_from:
                came_from[after] = (state, event)
                queue.append(after)
    return len(came_from), None


def main():
    gc.disable()  # states have no cycles
    count, wrong = explore(set(RULES))
    print(f"the design: {count} states, {wrong or 'no fault'}", flush=True)
    is_right = not wrong
    for rule in RULES:
        _, wrong = explore(set(RULES) - {rule})
        print(f"without {rule}: {wrong or 'NO FAULT'}", flush=True)
        is_right = is_right and wrong
    return 0 if is_right else 1


if __name__ == "__main__":
    sys.exit(main())
