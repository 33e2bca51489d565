"""Builds what the checks of the deep suite need, runs their commands, and counts their tests."""

import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from threading import Lock

from deep.record import FAILED, PASSED, SKIPPED

ROOT = Path(__file__).resolve().parents[2]
Word = str | Path
Counts = Counter[str]  # the number of tests with each outcome


class BuildFailed(Exception):
    """Fails the checks that need the build, and no others."""


def outcome_of(counts: Counts) -> str:
    """A check passes only if all of its tests have run and passed."""
    if counts[FAILED]:
        return FAILED
    return PASSED if counts[PASSED] and not counts[SKIPPED] else SKIPPED


def tallied(*argv: Word) -> Counts:
    """Runs a command that prints a PASS, FAIL or SKIP line for each test. One that prints none is a single test."""
    counts: Counts = Counter()
    with subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace") as child:
        for line in child.stdout or ():
            print(line, end="", flush=True)
            if outcome := {"PASS": PASSED, "FAIL": FAILED, "SKIP": SKIPPED}.get(line[:4]):
                counts[outcome] += 1
    if child.returncode != 0:
        return counts | Counter([FAILED])
    return counts or Counter([PASSED])


def summarized(*argv: Word, **environment: str) -> Counts:
    """Runs a command that writes its counts to the file after --summary."""
    with tempfile.NamedTemporaryFile("r") as summary:
        child = subprocess.run([*argv, "--summary", summary.name], stdin=subprocess.DEVNULL,
                               env=os.environ | environment)
        sums = json.loads(summary.read() or "{}")
    counts = Counter({outcome: sums.get(outcome, 0) for outcome in (PASSED, FAILED, SKIPPED)})
    has_only_skipped = counts[SKIPPED] and not counts[PASSED]  # for which tests/run.py fails too
    return counts | Counter([FAILED]) if child.returncode != 0 and not has_only_skipped else counts


@dataclass
class Runner:
    directory: Path
    is_develop: bool = False
    needs_csi: bool = False
    word: str = ""
    jobs: int = 1
    _built: dict[tuple[Word, ...], bool] = field(default_factory=dict)
    _building: Lock = field(default_factory=Lock)

    def build_once(self, tool: str, *words: Word) -> None:
        argv = (ROOT / "tools" / tool, *words)
        with self._building:
            if argv not in self._built:
                self._built[argv] = subprocess.run(argv, stdin=subprocess.DEVNULL).returncode == 0
        if not self._built[argv]:
            raise BuildFailed(" ".join(map(str, argv)))

    def build(self) -> Path:
        """Returns the directory in which the product and the tests have been built."""
        flags = [flag for flag, is_set in (("--develop", self.is_develop), ("--csi", self.needs_csi)) if is_set]
        self.build_once("build", "--tests", "--no-install", "--build", self.directory, *flags)
        return self.directory

    def beside(self, suffix: str) -> Path:
        return Path(f"{self.directory}-{suffix}")

    def previous(self, release: str, *flags: str) -> str:
        """Returns the image of an earlier release, or its packages."""
        words = (*flags, str(self.beside("previous")), release)
        self.build_once("build-previous", *words)
        return subprocess.check_output([ROOT / "tools/build-previous", *words], text=True).strip()

    def python_tests(self, build: Path, *words: str, **environment: str) -> Counts:
        return summarized(sys.executable, "-X", f"pycache_prefix={build}/pycache", ROOT / "tests/run.py", *words,
                          "--image", build / "stage", "--logs", build / "test-logs",
                          "-k", self.word, "--jobs", str(self.jobs), **environment)
