"""Runs the steps of a release check, and adds each result to the report as soon as it is known."""

import signal
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from deep.job import STOP_SIGNALS, Job, Step
from deep.record import NOT_RUN, OUTCOMES, PASSED
from deep.report import BUILD, Report

POLL_S = 0.05


def builds_of(steps: list[Step]) -> dict[str, str]:
    return {step.name: step.needs[0].name.removeprefix(BUILD) if step.needs else "own" for step in steps}


def open_report(path: Path, commit: str, steps: list[Step]) -> Report:
    """Continues the report in this file, or begins one."""
    if not path.exists():
        return Report(commit, builds_of(steps))
    report = Report.load(path)
    if report.commit != commit:
        raise ValueError(f"{path} is the report of commit {report.commit}; check that commit out, or name another file")
    return report


def due_steps(steps: list[Step], report: Report, names: list[str]) -> list[Step]:
    """Returns the checks that have not run or, if checks or parts are named, those of them that have not passed."""
    if not names:
        return [step for step in steps if report.outcome(step.name) == NOT_RUN]
    parts = {step.name: step.name.partition("/")[0] for step in steps}
    if unknown := sorted(set(names) - {*parts, *parts.values()}):
        raise ValueError(f"the release check has no '{unknown[0]}'; name a check, or one of the parts "
                         + ", ".join(dict.fromkeys(parts.values())))
    return [step for step in steps
            if (step.name in names or parts[step.name] in names) and report.outcome(step.name) != PASSED]


def repeat_on(commit: str, report: Report, steps: list[Step], names: list[str]) -> tuple[Report, list[Step]]:
    """Returns the part of the report for a later commit, and the checks to run there.

    Without names, these are the checks that have failed or were skipped, and have not passed since.
    """
    later = report.later_on(commit)
    due = (due_steps(steps, later, names) if names
           else [step for step in steps if report.final_outcome(step.name) not in (PASSED, NOT_RUN)])
    later.checks |= builds_of(due)
    return later, due


def summarize(report: Report) -> int:
    """Prints the results, and returns the exit status, which is 0 only if every check has passed in the end."""
    names = {name for one in (report, *report.later) for name in one.checks}
    counts = Counter(map(report.final_outcome, names))
    print(report.markdown())
    print(", ".join(f"{counts[outcome]} {outcome}" for outcome in OUTCOMES))
    return 0 if counts[PASSED] == len(names) else 1


@dataclass
class Scheduler:
    report: Report  # of the commit that is checked out
    save: Callable[[], None]
    logs: Path
    jobs: int
    deadline: float  # on the monotonic clock
    clean_commit: Callable[[], str | None]
    stop_reason: str = ""
    _running: list[Job] = field(default_factory=list)
    _tried_builds: set[str] = field(default_factory=set)

    def run(self, steps: list[Step]) -> None:
        self.logs.mkdir(parents=True, exist_ok=True)
        self.save()
        handlers = {number: signal.signal(number, self.stop_at_signal) for number in (*STOP_SIGNALS, signal.SIGHUP)
                    if signal.getsignal(number) != signal.SIG_IGN}
        try:
            for step in steps:
                self.start(step)
            self.wait_until_at_most(0)
        finally:
            for job in self._running:
                job.interrupt()
            for number, handler in handlers.items():
                signal.signal(number, handler)

    def stop_at_signal(self, *_: object) -> None:
        self.stop_reason = "it was interrupted"

    def is_stopping(self) -> bool:
        if not self.stop_reason and time.monotonic() > self.deadline:
            self.stop_reason = "its time is up"
        return bool(self.stop_reason)

    def is_built(self, build: Step) -> bool:
        """Runs each build once, even if the report has it, because the report may come from another machine."""
        if build.name not in self._tried_builds:
            if not self.start(build):
                return False
            self._tried_builds.add(build.name)
        return self.report.outcome(build.name) == PASSED

    def start(self, step: Step) -> bool:
        """Returns whether the step has started. It does not if one of its builds has failed."""
        if self.is_stopping() or not all(map(self.is_built, step.needs)):
            return False
        self.wait_until_at_most(self.jobs - 1 if step.is_parallel else 0)
        if self.is_stopping():
            return False
        number = 1 + sum(run.name == step.name for run in self.report.runs)
        log = self.logs / f"{step.name.replace('/', '-')}.{number}.log"
        print(f"== {step.name} writes to {log}", flush=True)
        self._running.append(Job(step, log))
        if not step.is_parallel:
            self.wait_until_at_most(0)
        return True

    def wait_until_at_most(self, count: int) -> None:
        while len(self._running) > count:
            time.sleep(POLL_S)
            for job in list(self._running):
                if run := job.result():
                    self._running.remove(job)
                    if self.clean_commit() != self.report.commit:
                        run.outcome, self.stop_reason = NOT_RUN, "the tree has changed (see git status)"
                    self.report.runs.append(run)
                    self.save()
                    print(f"== {run.name} {run.outcome} after {run.elapsed_s:.0f} s, with {run.cpu_s:.0f} CPU seconds",
                          *run.problems, sep="\n   ", flush=True)
                elif self.is_stopping():
                    job.interrupt()
