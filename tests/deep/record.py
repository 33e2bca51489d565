"""The file tests/last-passed.tsv, which says for each check of the deep suite where it last passed."""

import subprocess
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

PATH = "tests/last-passed.tsv"
RESULTS_PAGE = "docs/reference/testing.md"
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


class Record:
    def __init__(self, root: Path, checks: Iterable[str]):
        """Reads the file. Checks that it lacks have not run, and rows of other checks are dropped."""
        self.root = root
        self.rows = {check: Row(check) for check in checks}
        lines = (root / PATH).read_text().splitlines() if (root / PATH).exists() else []
        for number, line in enumerate(lines[1:], start=2):
            fields = line.split("\t")
            if len(fields) != len(Row._fields) or fields[-1] not in OUTCOMES:
                raise ValueError(f"line {number} of {PATH} is damaged; delete it, and its check will run again")
            if fields[0] in self.rows:
                self.rows[fields[0]] = Row(*fields)

    def git(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["git", "-C", self.root, *words], capture_output=True, text=True)

    def clean_commit(self) -> str | None:
        """Returns the commit of the work tree, or None if the tree differs from it in more than the results."""
        status = self.git("status", "--porcelain", "--", ".", f":!{PATH}", f":!{RESULTS_PAGE}")
        return None if status.returncode or status.stdout else self.git("rev-parse", "--short=8", "HEAD").stdout.strip()

    def update(self, check: str, outcome: str, seconds: float, commit: str, build: str) -> None:
        row = self.rows[check]._replace(outcome=outcome, seconds=str(round(seconds)))
        self.rows[check] = row._replace(commit=commit, build=build) if outcome == PASSED else row
        self.save()

    def save(self) -> None:
        lines = ["\t".join(row) + "\n" for row in [Row._fields, *sorted(self.rows.values())]]
        draft = self.root / f"{PATH}.new"
        draft.write_text("".join(lines))
        draft.replace(self.root / PATH)

    def by_urgency(self, checks: Iterable[str]) -> list[str]:
        """Sorts checks: first those that have never run, then those that did not pass, then the oldest passes."""
        commits = self.git("log", "--topo-order", "--reverse", "--format=%H").stdout.split()
        position = {commit[:8]: index for index, commit in enumerate(commits)}
        rank = {NOT_RUN: 0, FAILED: 1, SKIPPED: 2, PASSED: 3}
        rows = [self.rows[check] for check in checks]
        rows.sort(key=lambda row: (rank[row.outcome], position.get(row.commit[:8], -1)))
        return [row.check for row in rows]

    def without_current_pass(self) -> list[Row]:
        """Returns the rows that a release must name, because they have not passed on the product's present code."""
        product = [".", *(f":!{path}" for path in NOT_PRODUCT)]
        commits = {row.commit for row in self.rows.values() if row.outcome == PASSED}
        current = {commit for commit in commits if self.git("diff", "--quiet", commit, "--", *product).returncode == 0}
        return sorted(row for row in self.rows.values() if row.outcome != PASSED or row.commit not in current)

    def table(self) -> str:
        """Returns the number of checks with each outcome, for each part of the suite, in Markdown."""
        parts: dict[str, Counter[str]] = {}
        for row in self.rows.values():
            parts.setdefault(row.check.partition("/")[0], Counter())[row.outcome] += 1
        lines = ["| Part | " + " | ".join(outcome.capitalize() for outcome in OUTCOMES) + " |", "|---|--:|--:|--:|--:|"]
        lines += [f"| `{part}` | " + " | ".join(str(counts[outcome]) for outcome in OUTCOMES) + " |"
                  for part, counts in parts.items()]
        return "\n".join(lines) + "\n"
