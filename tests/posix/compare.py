#!/usr/bin/env python3
"""Reads the POSIX table of several folders beside that of a local one.

    tests/posix/compare.py LOCAL NAME=FOLDER...     as root; all folders are empty or new ones are made in them
"""

import argparse
import fnmatch
import os
import re
import sys
import tempfile
import time
from pathlib import Path

_HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(_HERE), str(_HERE.parent)]

import rows  # noqa: E402
from rows import attributes, data, locks, names, opening, owners, renaming, times  # noqa: E402, F401


def answers_of(folder, quick=False, word=""):
    """The table as the file system of `folder` answers it; leaves nothing open."""
    place = tempfile.mkdtemp(prefix="posix-", dir=folder)
    os.chmod(place, 0o755)
    return rows.ask(place, quick, word)


def differences(expected, found):
    """[(row, what is expected, what was found)], for each row that is not the same."""
    broken = {row: answer for row, answer in expected.items() if row.endswith(rows.UNFINISHED)}
    assert not broken, f"the table does not work on the local file system: {broken}"
    all_rows = {**expected, **found}
    pairs = ((row, expected.get(row, "not asked"), found.get(row, "not asked")) for row in all_rows)
    return [(row, want, have) for row, want, have in pairs if want != have]


def explained():
    """The differences that docs/reference/posix.md gives reasons for: patterns of rows."""
    lines = (_HERE.parents[1] / "docs" / "reference" / "posix.md").read_text().splitlines()
    cells = [line.split("|")[1] for line in lines if line.startswith("| `")]
    return [pattern for cell in cells for pattern in re.findall("`([^`]+)`", cell)]


def sort_out(different):
    """Of `different`: those that no pattern explains, and the patterns that explain nothing."""
    patterns = {pattern: re.compile(fnmatch.translate(pattern)) for pattern in explained()}
    unexplained = [d for d in different if not any(p.match(d[0]) for p in patterns.values())]
    return unexplained, [text for text, p in patterns.items() if not any(p.match(d[0]) for d in different)]


def _short(answer):
    text = repr(answer)
    return text if len(text) <= 160 else f"{text[:160]}…"


def describe(different):
    return [f"{row}\n    local  {_short(want)}\n    here   {_short(have)}" for row, want, have in different]


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("local", help="a folder of a local file system: what it answers is right")
    parser.add_argument("others", nargs="*", metavar="NAME=FOLDER", help="folders of other file systems")
    parser.add_argument("--quick", action="store_true", help="only the fast subset")
    parser.add_argument("-k", dest="word", default="", help="only groups of rows with this word in their name")
    parser.add_argument("--all", action="store_true", help="print every row of the local table")
    options = parser.parse_args()
    start = time.monotonic()
    expected = answers_of(options.local, options.quick, options.word)
    print(f"local: {len(expected)} rows in {time.monotonic() - start:.1f} s")
    if options.all:
        print("\n".join(f"{row}: {_short(answer)}" for row, answer in expected.items()))
    for other in options.others:
        name, _, folder = other.partition("=")
        start = time.monotonic()
        found = answers_of(folder, options.quick, options.word)
        different = differences(expected, found)
        print("\n".join(describe(different)))
        print(f"{name}: {len(different)} of {len(found)} rows differ, {time.monotonic() - start:.1f} s")


if __name__ == "__main__":
    main()
