"""A tree that is shaped like source code, and the everyday commands that benchmarks and tests run on it."""

import os
import random
from dataclasses import dataclass
from pathlib import Path

from lib.shell import run

_ENTRIES_PER_DIRECTORY = 16
_SUBDIRECTORIES = 4
_MTIME = 1_600_000_000


@dataclass(frozen=True)
class Step:
    """A shell command, run in the parent of the tree. A cold step needs a new mount."""

    name: str
    command: str
    is_cold: bool = False


# $1 is the original tree and $1.tar its archive. `sync .` waits until the bricks have all changes.
_READ = 'test "$(tar -cf - tree | wc -c)" = "$(stat -c %s "$1.tar")"'
UNTAR = Step("untar", 'tar -xf "$1.tar" && sync .')
LIST = Step("ls -lR, cold", "ls -lR tree", is_cold=True)
READ = Step("read, cold", _READ, is_cold=True)
READ_AGAIN = Step("read again", _READ)
RSYNC = Step("rsync, nothing to do", 'changes=$(rsync -aiO "$1/" tree) && test -z "$changes"')
CHMOD = Step("chmod -R", "chmod -R go-r tree && sync .")
REMOVE = Step("rm -rf", "rm -rf tree && sync .")
STEPS = [UNTAR, LIST, READ, READ_AGAIN, RSYNC, CHMOD, REMOVE]


class Tree:
    """A local tree of `entries` entries in the empty directory `parent`, and its archive.

    Each directory has 15 files and up to 4 subdirectories. Sizes are spread logarithmically from
    256 bytes to 64 KiB. One file in 200 has 300 KiB, and one in 100 is a symbolic link.
    """

    def __init__(self, parent, entries):
        self.path, self.entries = Path(parent) / "tree", entries
        rng = random.Random(1)
        directories = [self.path]
        self.path.mkdir()
        for number in range(1, entries):
            path = directories[-1] / f"file{number}.c"
            if number % _ENTRIES_PER_DIRECTORY == 0:
                path = directories[(len(directories) - 1) // _SUBDIRECTORIES] / f"part{number}"
                path.mkdir()
                directories.append(path)
            elif number % 100 == 50:
                path.symlink_to(f"file{number - 1}.c")
            else:
                path.write_bytes(rng.randbytes(300 << 10 if number % 200 == 199 else int(2 ** rng.uniform(8, 16))))
        for path in [self.path, *self.path.rglob("*")]:
            os.utime(path, (_MTIME, _MTIME), follow_symlinks=False)
        run(["tar", "-cf", f"{self.path}.tar", "-C", parent, "tree"])

    def run(self, step, directory):
        """Runs the step on the copy of the tree in `directory`, and fails if its result is wrong."""
        run(["sh", "-c", step.command, "sh", self.path], cwd=directory, timeout_s=1800)
