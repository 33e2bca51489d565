"""Finds out whether a process of a sandbox has crashed."""

from pathlib import Path

from lib.isolate import CRASH_NOTE

# The client of a supervised mount is the only daemon that the sandbox's init does not reap.
_SUPERVISOR_NOTE = "has ended unexpectedly"


def _lines_with(note, path):
    return [line for line in path.read_text(errors="replace").splitlines() if note in line]


def of_daemons(scratch):
    """One line for each daemon that a fatal signal has ended. A daemon that was killed does not count."""
    return _lines_with(CRASH_NOTE, Path(scratch) / "output")


def of_supervised_clients(scratch):
    """One line for each client that its supervisor has lost, including those that were killed."""
    return [line for log in Path(scratch).glob("node*/log/*.log") for line in _lines_with(_SUPERVISOR_NOTE, log)]
