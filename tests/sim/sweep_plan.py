"""Which operations the sweep runs on each layout, and with which faults.

Every layout runs every operation with a killed client, which leaves each prefix of the operation's requests on the
bricks. The other faults and the features run on the smallest layouts that have the code which they exercise.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

# The setup and the operation, in the commands of sweep/script.cc. The directory "d" exists.
OF_ANY_VOLUME = {
    "create": ("", "create d/a"),
    "mknod": ("", "mknod d/a"),
    "symlink": ("", "symlink d/a"),
    "mkdir": ("", "mkdir d/a"),
    "link": ("create d/a", "link d/a d/b"),
    "unlink": ("create d/a", "unlink d/a"),
    "unlink-link": ("create d/a,link d/a d/b", "unlink d/b"),
    "rmdir": ("mkdir d/a", "rmdir d/a"),
    "rename": ("mkdir d2,create d/a", "rename d/a d2/b"),
    "replace": ("create d/a,create d/b", "rename d/a d/b"),
    "rename-dir": ("mkdir d/a,create d/a/b", "rename d/a d/x"),
    "replace-dir": ("mkdir d/a,create d/a/b,mkdir d/x", "rename d/a d/x"),
    "chmod": ("create d/a", "chmod d/a"),
    "setxattr": ("create d/a", "setxattr d/a"),
    "chmod-dir": ("", "chmod d"),
    "removexattr-dir": ("setxattr d", "removexattr d"),
    "write": ("create d/a", "write d/a"),
    "append": ("create d/a", "append d/a"),
    "truncate": ("create d/a", "truncate d/a"),
}
# The name "x" belongs to another subvolume than "a" and "b".
ACROSS_SUBVOLUMES = {
    "link-across": ("create d/a", "link d/a d/x"),
    "rename-across": ("create d/a", "rename d/a d/x"),
    "replace-across": ("create d/a,create d/x", "rename d/a d/x"),
    "unlink-across": ("create d/a,rename d/a d/x", "unlink d/x"),
}
OPERATIONS = OF_ANY_VOLUME | ACROSS_SUBVOLUMES

# The operations that each feature carries out in its own way.
FEATURES = {
    "shard": ("create", "unlink", "replace", "write", "append", "truncate"),
    "bin": ("unlink", "unlink-link", "unlink-across"),
    "trash": ("unlink", "unlink-link", "replace", "truncate", "unlink-across"),
    "write": ("create", "mkdir", "symlink", "unlink", "rmdir", "replace", "chmod", "replace-across"),
}


class Layout(NamedTuple):
    has_subvolumes: bool
    faults: str  # See sweep/trial.h.
    faults_of_features: str = ""


LAYOUTS = {
    "distribute": Layout(True, "client"),
    "distribute2": Layout(True, "client links crash full", "client links brick"),
    "replica2": Layout(False, "client degraded brick"),
    "replica3": Layout(False, "client client+heal degraded links crash+heal full", "client"),
    "arbiter": Layout(False, "client brick"),
    "2x3": Layout(True, "client"),
    "disperse3": Layout(False, "client client+heal degraded links crash+heal full", "client"),
    "disperse6": Layout(False, "client"),
    "2xdisperse3": Layout(True, "client+heal"),
    "stripe": Layout(True, "client"),
    "classes": Layout(True, "client+heal"),
    "thin": Layout(False, "client degraded brick"),
    "2xthin": Layout(True, "client+heal"),
}


# These sweeps repeat a layout on bricks whose xattrs have the user form. They expect the same failures.
USER_FORM = ",user-xattrs"
SWEEPS = [*LAYOUTS, *(name + USER_FORM for name in ("replica3", "arbiter", "disperse3"))]


class Series(NamedTuple):
    """The trials of one operation with one fault, which comes at each point in turn."""

    volume: str  # LAYOUT[,FEATURE]
    fault: str
    operation: str

    def configuration(self) -> str:
        """Returns the value of the simulator's --volume."""
        has_read_delegations = self.volume != "stripe" and not self.volume.endswith(",write")
        return f"{self.volume},caches{',read' * has_read_delegations},defaults"

    def has_records(self) -> bool:
        """Returns whether the operation must leave the records of features/name-records."""
        return self.volume.removesuffix(",trash") in NON_ATOMIC and self.operation in OF_NAMES

    def text(self) -> str:
        """Returns the value of the simulator's --sweep."""
        setup, operation = OPERATIONS[self.operation]
        # A client asks for a write delegation only after a series of changes. The first deletion creates the bin,
        # which only the plain unlink needs to show.
        is_primed = self.volume.endswith(",write") or (self.volume.endswith(",bin") and self.operation != "unlink")
        commands = ("mkdir d", "create d/c,unlink d/c" if is_primed else "", setup)
        return f"{','.join(filter(None, commands))}:{operation}:{self.fault}"


# The files of these volumes are created with further xattrs, between which a brick can die.
CREATIONS = {"stripe": "stripe", "distribute2": "distribute2,shard"}

# These layouts repeat the changes of names without the records of features/name-records.
NON_ATOMIC = ("replica2", "replica3", "arbiter", "2x3", "disperse3", "disperse6")
OF_NAMES = [name for name, (_, operation) in OPERATIONS.items()
            if operation.split()[0] in ("create", "mknod", "symlink", "mkdir", "link", "unlink", "rmdir", "rename")]


def series_of(name: str) -> Iterator[Series]:
    layout = LAYOUTS[name]

    def combine(volume: str, faults: str, operations: Iterable[str]) -> Iterator[Series]:
        return (Series(volume, fault, operation) for fault in faults.split() for operation in operations
                if layout.has_subvolumes or operation in OF_ANY_VOLUME)

    yield from combine(name, layout.faults, OPERATIONS)
    if name in NON_ATOMIC:
        yield from combine(f"{name},non-atomic", layout.faults, OF_NAMES)
    if name in CREATIONS:
        yield Series(CREATIONS[name], "crash", "create")
    for feature, operations in FEATURES.items():
        yield from combine(f"{name},{feature}", layout.faults_of_features, operations)


def plan_of(sweep: str) -> list[Series]:
    """Returns the series of one of SWEEPS. The user form has no symbolic links and no write delegations."""
    return [series for series in series_of(sweep.removesuffix(USER_FORM))
            if not sweep.endswith(USER_FORM) or not (series.operation == "symlink" or series.volume.endswith(",write"))]
