"""What the quick tests need from the machine. The needs are those of tools/check-machine.

A test is left out only if it declares a need here, or with `lib.case.needs`, and the machine lacks that need.
"""

import argparse
import textwrap
from collections import Counter
from collections.abc import Collection, Iterable
from fnmatch import fnmatchcase

ALL = ("root", "xattrs", "namespaces", "fuse", "loop")
OF_END_TO_END_TESTS = ("root", "xattrs", "namespaces", "fuse")

# Patterns of Meson's tests that are not started without the need.
PROGRAMS = {
    "root": ["index"],  # its directories have the mode 0600
    "xattrs": ["cluster-sim*", "georep-sim*"],
    "namespaces": ["retries"],
}
# (need, program, pattern) of the cases of GoogleTest that are not started, because they continue after a skip.
CASES = [
    ("xattrs", "posix", "ComputedChecksumsTest.*"),
    ("xattrs", "changelog", "ChangelogTest.AScanFindsWhatChangedWhileTheClockWasBehind"),
    ("xattrs", "shard", "ShardTest.NoFailureLosesWhatWasAcknowledged"),
    ("xattrs", "distribute", "LongTask.JobsMigrateAllFilesOfDirectoriesThatAreOnAllNodes"),
]
# Any other case declares its need by skipping with a reason that starts like one of these.
SKIP_REASONS = {
    "root": ("only root can",),
    "xattrs": ("needs root", "no trusted.* attributes here"),
}


def add_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--without", action="append", default=[], choices=ALL, metavar="NEED",
                        help=f"leave out the tests that need this: {', '.join(ALL)}")


def of_program(name: str, lacking: Collection[str]) -> str | None:
    """Returns the first of the lacking needs that a test of Meson has."""
    return next((need for need in lacking for pattern in PROGRAMS.get(need, []) if fnmatchcase(name, pattern)), None)


def of_skip(reason: str, lacking: Collection[str]) -> str | None:
    """Returns the first of the lacking needs that explains a skip."""
    return next((need for need in lacking if reason.startswith(SKIP_REASONS.get(need, ()))), None)


def of_end_to_end_test(test: object, lacking: Collection[str]) -> str | None:
    """Returns the first of the lacking needs that a test function has."""
    return next((need for need in (*OF_END_TO_END_TESTS, *getattr(test, "needs", ())) if need in lacking), None)


def report(left_out: Iterable[tuple[str, str]]) -> None:
    """Prints a paragraph for each need. `left_out` has the need and the program or file of each test."""
    counts = Counter(left_out)
    for need in ALL:
        if names := sorted(f"{name} ({count})" for (lacked, name), count in counts.items() if lacked == need):
            print(textwrap.fill(f"LEFT OUT for lack of {need}: {', '.join(names)}", 120, subsequent_indent="     ",
                                break_on_hyphens=False))
