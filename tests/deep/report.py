"""The report of a release check: one JSON file with every run of every check and build of one commit, and with the
checks that were repeated on later commits."""

import json
import os
import re
from collections import Counter
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from deep.record import FAILED, NOT_RUN, OUTCOMES, PASSED, SKIPPED

BUILD = "build/"  # begins the name of a run that builds something
RUN = re.compile(r'\{\n *"name": .*?\n *\}', re.S)
GENERATED = re.compile(r"(<!-- begin of the results.*?-->\n).*?(<!-- end of the results -->)", re.S)


@dataclass
class Run:
    name: str
    outcome: str  # "not run" if it was interrupted
    cpu_s: float
    elapsed_s: float
    machine: str
    problems: list[str]  # the first lines of its log that report a failure or a skip


@dataclass
class Report:
    commit: str
    checks: dict[str, str]  # each check, with the build whose programs it tests
    runs: list[Run] = field(default_factory=list)
    later: list["Report"] = field(default_factory=list)  # each has only the checks that were repeated on its commit

    @staticmethod
    def from_json(saved: dict[str, Any]) -> "Report":
        return Report(saved["commit"], saved["checks"], [Run(**run) for run in saved["runs"]],
                      [Report.from_json(one) for one in saved["later"]])

    @staticmethod
    def load(path: Path) -> "Report":
        try:
            return Report.from_json(json.loads(path.read_text()))
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise ValueError(f"cannot read the report {path} ({error}); name another one with --file") from error

    def save(self, path: Path) -> None:
        parts = {part: self.cpu_s(names) for part, names in self.parts().items()}
        path.parent.mkdir(parents=True, exist_ok=True)
        with open(f"{path}.new", "w") as draft:
            text = json.dumps(asdict(self) | {"cpu_s_of_parts": parts}, indent=1)
            print(RUN.sub(lambda run: re.sub(r"\n *", " ", run[0]), text), file=draft)  # one line for each run
            draft.flush()
            os.fsync(draft.fileno())
        os.replace(draft.name, path)

    def merge(self, other: "Report") -> None:
        """Adds the runs that this report lacks."""
        if other.commit != self.commit:
            raise ValueError(f"a report of commit {other.commit} cannot be merged into one of commit {self.commit}")
        self.checks |= other.checks
        self.runs += [run for run in other.runs if run not in self.runs]
        for report in other.later:
            self.later_on(report.commit).merge(report)

    def later_on(self, commit: str) -> "Report":
        """Returns the part for a later commit, and adds it if it is new."""
        if commit not in (report.commit for report in self.later):
            self.later.append(Report(commit, {}))
        return next(report for report in self.later if report.commit == commit)

    def outcome(self, name: str) -> str:
        """Returns the outcome of the latest complete run. Only a pass supersedes a failure."""
        outcome = NOT_RUN
        for run in self.runs:
            if run.name == name and run.outcome != NOT_RUN and (outcome != FAILED or run.outcome == PASSED):
                outcome = run.outcome
        return outcome

    def final_outcome(self, name: str) -> str:
        """Returns the outcome on the latest commit that has run the check. Only a pass supersedes a failure."""
        return self.with_repetitions().outcome(name)

    def with_repetitions(self) -> "Report":
        """Returns one report with the checks and runs of all commits."""
        reports = (self, *self.later)
        return Report(self.commit, {name: build for report in reports for name, build in report.checks.items()},
                      [run for report in reports for run in report.runs])

    def machines(self) -> str:
        return "; ".join(dict.fromkeys(run.machine for run in self.runs)) or "no machine"

    def counts(self, names: list[str]) -> Counter[str]:
        return Counter(map(self.outcome, names))

    def cpu_s(self, names: list[str]) -> float:
        """Includes repeated runs, and what interrupted runs had completed."""
        return round(sum(run.cpu_s for run in self.runs if run.name in names), 1)

    def parts(self) -> dict[str, list[str]]:
        """Each build is a part of its own."""
        parts = {run.name: [run.name] for run in self.runs if run.name.startswith(BUILD)}
        for name in self.checks:
            parts.setdefault(name.partition("/")[0], []).append(name)
        return parts

    def row(self, title: str, names: list[str], has_builds: bool = True) -> str:
        checks = [name for name in names if name in self.checks]
        builds = ", ".join(dict.fromkeys(self.checks[name] for name in checks if has_builds))
        counts = self.counts(checks)
        cells = [str(counts[outcome]) if checks else "" for outcome in OUTCOMES]
        return "| " + " | ".join([title, builds, *cells, f"{self.cpu_s(names):,.0f}"]) + " |"

    def markdown(self) -> str:
        """Returns the whole account, for whoever runs the check."""
        parts = self.parts()
        names = [name for each in parts.values() for name in each]
        lines = [f"The release check of commit `{self.commit}` has run on {self.machines()}.", "",
                 "| Part | Build | Passed | Failed | Skipped | Not run | CPU seconds |",
                 "|---|---|--:|--:|--:|--:|--:|",
                 *(self.row(part.replace(BUILD, "Building: "), each) for part, each in parts.items()),
                 self.row("**Total**", names, has_builds=False)]
        have_failed = {run.name for run in self.runs if run.outcome == FAILED}
        exceptions: dict[str, list[str]] = {}
        for name in names:
            if (outcome := self.outcome(name)) not in (PASSED, NOT_RUN) or name in have_failed:
                title = "Passed only after a failure" if outcome == PASSED else outcome.capitalize()
                exceptions.setdefault(title, []).append(name)
        for title, each in sorted(exceptions.items()):
            lines += ["", f"{title}: {', '.join(each)}."]
        for report in self.later:
            for outcome in (PASSED, FAILED, SKIPPED):
                if each := [name for name in report.checks if report.outcome(name) == outcome]:
                    lines += ["", f"{outcome.capitalize()} on the later commit `{report.commit}`: {', '.join(each)}."]
        if repeats_s := sum(run.cpu_s for report in self.later for run in report.runs):
            lines += ["", f"The repetitions on later commits and their builds took {repeats_s:,.0f} CPU seconds."]
        return "\n".join(lines) + "\n"

    def manual_table(self) -> str:
        """Returns the final outcomes of each part, for users."""
        whole = self.with_repetitions()
        parts = {part: names for part, names in whole.parts().items() if not part.startswith(BUILD)}
        lines = [f"Systems: {whole.machines()}.", "",
                 "| Part | Passed | Failed | Skipped | Not run |", "|---|--:|--:|--:|--:|"]
        for title, names in (parts | {"**Total**": list(whole.checks)}).items():
            counts = whole.counts(names)
            lines.append("| " + " | ".join([title, *(str(counts[outcome]) for outcome in OUTCOMES)]) + " |")
        return "\n".join(lines) + "\n"

    def write_into(self, page: Path) -> None:
        text, found = GENERATED.subn(lambda marks: f"{marks[1]}\n{self.manual_table()}\n{marks[2]}", page.read_text())
        if not found:
            raise ValueError(f"{page} has lost the comments around its results; restore them from git")
        page.write_text(text)
