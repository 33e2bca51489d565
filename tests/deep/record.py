"""The record of the rotation, which says for each check of the deep suite where it last passed."""

import fcntl
import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

PATH = Path("/var/tmp/ashlar-checks/last-passed.tsv")
RESULTS_PAGE = "docs/reference/testing.md"
RESULTS_FILE = "tests/release-check.json"  # the report from which that page's table was generated
NONE = "-"
PASSED, FAILED, SKIPPED, NOT_RUN = OUTCOMES = ("passed", "failed", "skipped", "not run")
# A change of these paths leaves the product as it was.
NOT_PRODUCT = ("tests", "docs", "tools", ".github", ".ci", "*.md")


class Row(NamedTuple):
    check: str
    commit: str = NONE  # of the last pass
    build: str = NONE  # of the last pass
    seconds: str = NONE  # of the latest run
    outcome: str = NOT_RUN  # of the latest run


def git(root: Path, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", "-C", root, *words], capture_output=True, text=True)


def clean_commit(root: Path) -> str | None:
    """Returns the commit of the work tree, or None if the tree differs from it in more than the results."""
    status = git(root, "status", "--porcelain", "--", ".", f":!{RESULTS_PAGE}", f":!{RESULTS_FILE}")
    return None if status.returncode or status.stdout else git(root, "rev-parse", "HEAD").stdout[:12]


class Record:
    def __init__(self, root: Path, checks: Iterable[str], path: Path):
        """Reads the file. Checks that it lacks have not run."""
        self.root, self.path = root, path
        stored = self.read()
        self.rows = {check: stored.get(check, Row(check)) for check in checks}

    def read(self) -> dict[str, Row]:
        rows = {}
        lines = self.path.read_text().splitlines() if self.path.exists() else []
        for number, line in enumerate(lines[1:], start=2):
            fields = line.split("\t")
            if len(fields) != len(Row._fields) or fields[-1] not in OUTCOMES:
                raise ValueError(f"line {number} of {self.path} is damaged; delete it, and its check will run again")
            rows[fields[0]] = Row(*fields)
        return rows

    def git(self, *words: str) -> subprocess.CompletedProcess[str]:
        return git(self.root, *words)

    def update(self, check: str, outcome: str, seconds: float, commit: str, build: str) -> None:
        """Changes one row of the file, which other clones may be using too."""
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with open(f"{self.path}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            stored = self.read()
            row = stored.get(check, Row(check))._replace(outcome=outcome, seconds=str(round(seconds)))
            self.rows[check] = stored[check] = row._replace(commit=commit, build=build) if outcome == PASSED else row
            draft = Path(f"{self.path}.new")
            draft.write_text("".join("\t".join(row) + "\n" for row in [Row._fields, *sorted(stored.values())]))
            draft.replace(self.path)

    def by_urgency(self, checks: Iterable[str]) -> list[str]:
        """Sorts checks: first those that have never run, then those that did not pass, then the oldest passes."""
        commits = self.git("log", "--topo-order", "--reverse", "--format=%H").stdout.split()
        position = {commit[:8]: index for index, commit in enumerate(commits)}
        rank = {NOT_RUN: 0, FAILED: 1, SKIPPED: 2, PASSED: 3}
        rows = [self.rows[check] for check in checks]
        rows.sort(key=lambda row: (rank[row.outcome], position.get(row.commit[:8], -1)))
        return [row.check for row in rows]

    def without_current_pass(self) -> list[Row]:
        """Returns the rows of the checks that have not passed on the product's present code."""
        product = [".", *(f":!{path}" for path in NOT_PRODUCT)]
        commits = {row.commit for row in self.rows.values() if row.outcome == PASSED}
        current = {commit for commit in commits if self.git("diff", "--quiet", commit, "--", *product).returncode == 0}
        return sorted(row for row in self.rows.values() if row.outcome != PASSED or row.commit not in current)
