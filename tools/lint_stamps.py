"""Records in ccache's directory which files have passed a linter, so that no clone has to lint them again."""

import functools
import hashlib
import os
import subprocess
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

BATCH_FILES = 100


def directory() -> Path:
    return Path(subprocess.check_output(["ccache", "--get-config", "cache_dir"], text=True).strip()) / "ashlar-lint"


@functools.cache
def version_of(program: str) -> str:
    lines = subprocess.check_output([program, "--version"], text=True).splitlines()
    return "\n".join(line for line in lines if "Host CPU" not in line)


def contents(paths: Iterable[str]) -> list[tuple[str, bytes]]:
    return [(path, hashlib.sha256(Path(path).read_bytes()).digest()) for path in sorted(paths)]


class Linter:
    """A command that takes files. `inputs` are the other files that its verdict depends on, such as its settings."""

    def __init__(self, command: list[str], inputs: Iterable[str]) -> None:
        self.command = command
        self.settings = repr((command, version_of(command[0]), contents(inputs)))
        self.stamps = directory()
        self.stamps.mkdir(parents=True, exist_ok=True)

    def stamp_for(self, files: Iterable[str]) -> Path:
        return self.stamps / hashlib.sha256(repr((self.settings, contents(files))).encode()).hexdigest()

    def run(self, files: list[str], stamps: list[Path], folder: str = ".") -> bool:
        """Runs the command unless all the stamps exist, and creates them if it passes."""
        if all(stamp.exists() for stamp in stamps):
            return True
        if subprocess.run([*self.command, *files], cwd=folder).returncode != 0:
            return False
        for stamp in stamps:
            stamp.touch()
        return True

    def check_each(self, files: list[str]) -> bool:
        """For a linter that judges each file by itself. It reads only the files that have not passed."""
        due = [path for path in files if not self.stamp_for([path]).exists()]
        batches = [due[first:first + BATCH_FILES] for first in range(0, len(due), BATCH_FILES)]
        with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            outcomes = list(pool.map(lambda batch: self.run(batch, [self.stamp_for([one]) for one in batch]), batches))
        return all(outcomes)

    def check_together(self, files: list[str]) -> bool:
        """For a linter that follows imports. It reads all the files if one of them has changed."""
        return not files or self.run(files, [self.stamp_for(files)])
