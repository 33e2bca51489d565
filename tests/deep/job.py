"""Runs one step of a release check in a process group of its own, so that it can be timed and interrupted."""

import contextlib
import functools
import os
import platform
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple, NoReturn

from deep.record import FAILED, NOT_RUN, PASSED, SKIPPED
from deep.report import Run
from deep.runner import Counts, outcome_of

STATUSES = {PASSED: 0, FAILED: 1, SKIPPED: 77}
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)
CLEANUP_S = 30
PROBLEMS_MAX = 20


class Step(NamedTuple):
    """A check or a build."""

    name: str
    run: Callable[[], Counts]
    needs: tuple["Step", ...] = ()  # builds; a check tests the programs of the first
    is_parallel: bool = False


@functools.cache
def machine() -> str:
    """Names the system, the kernel and the compiler of the packages."""
    gcc = subprocess.check_output(["g++", "-dumpfullversion"], text=True).strip()
    system = platform.freedesktop_os_release()["PRETTY_NAME"]
    return f"{system} for {platform.machine()}, with Linux {platform.release().partition('-')[0]} and GCC {gcc}"


def exit_after_children(*_: object) -> NoReturn:
    """The children have received the same signal. Waiting lets them clean up, and counts their CPU time."""
    with contextlib.suppress(ChildProcessError):
        while True:
            os.wait()
    os._exit(STATUSES[FAILED])


class Job:
    def __init__(self, step: Step, log: Path) -> None:
        self.step, self.log, self.began = step, log, time.monotonic()
        self.interrupted_at: float | None = None
        self.has_failed_earlier = False  # than the interruption, which itself causes failures
        with log.open("w") as output:
            signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)  # until the child has its own handlers
            self.pid = os.fork()
            if self.pid == 0:
                self.run_as_child(output.fileno())
            os.setpgid(self.pid, self.pid)
            signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)

    def run_as_child(self, output: int) -> NoReturn:
        outcome = FAILED
        try:
            os.setpgid(0, 0)
            for number in STOP_SIGNALS:
                signal.signal(number, exit_after_children)
            signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
            for target, source in enumerate((os.open(os.devnull, os.O_RDONLY), output, output)):
                os.dup2(source, target)
            sys.stdout = sys.stderr = open(output, "w", buffering=1)
            outcome = outcome_of(self.step.run())
        except Exception as error:
            traceback.print_exc()
            print(f"FAIL {error}")
        finally:
            os._exit(STATUSES[outcome])

    def interrupt(self) -> None:
        """Asks the processes to end. A later call kills them if they have had enough time."""
        if self.interrupted_at is None:
            self.interrupted_at = time.monotonic()
            self.has_failed_earlier = b"\nFAIL" in b"\n" + self.log.read_bytes()
            os.killpg(self.pid, signal.SIGTERM)
        elif time.monotonic() > self.interrupted_at + CLEANUP_S:
            os.killpg(self.pid, signal.SIGKILL)

    def result(self) -> Run | None:
        """Returns None while the step runs."""
        pid, status, usage = os.wait4(self.pid, os.WNOHANG)
        if pid == 0:
            return None
        outcome = {code: name for name, code in STATUSES.items()}.get(os.waitstatus_to_exitcode(status), FAILED)
        if self.interrupted_at is not None:
            outcome = FAILED if self.has_failed_earlier else NOT_RUN
        lines = self.log.read_text(errors="replace").splitlines()
        problems = [line[:300] for line in lines if line.startswith(("FAIL", "SKIP"))][:PROBLEMS_MAX]
        if outcome == FAILED and not problems:
            problems = lines[-3:]
        return Run(self.step.name, outcome, round(usage.ru_utime + usage.ru_stime, 1),
                   round(time.monotonic() - self.began, 1), machine(), problems)
