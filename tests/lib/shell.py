"""Running commands and waiting for conditions, with errors that say what was seen."""

import ctypes
import errno
import os
import subprocess
import time


class CommandFailed(AssertionError):
    """A command exited with another status than the test needs; carries all of its output."""

    def __init__(self, argv, result):
        self.result = result
        super().__init__(
            f"exit {result.returncode} from: {' '.join(map(str, argv))}\n"
            f"--- stdout\n{result.stdout}\n--- stderr\n{result.stderr}"
        )


class DaemonTimeout(AssertionError):
    """A daemon has not started, ended or connected in time. A busy machine can cause this."""


def run(argv, *, check=True, timeout_s=120, cwd=None, env=None, stdin=""):
    """Runs `argv` to its end and returns the CompletedProcess with text output.

    check  raise CommandFailed unless the exit status is 0
    env    variables added to ours
    """
    argv = [str(word) for word in argv]
    result = subprocess.run(
        argv,
        input=stdin,
        capture_output=True,
        text=True,
        errors="backslashreplace",
        timeout=timeout_s,
        cwd=cwd,
        env={**os.environ, **(env or {})},
    )
    if check and result.returncode != 0:
        raise CommandFailed(argv, result)
    return result


def unshare_descriptors():
    """Hides the files that this thread opens from the programs that other threads start.

    Such a program would close its copies of the descriptors, which flushes the files.
    """
    clone_files = 0x400
    assert ctypes.CDLL(None).unshare(clone_files) == 0


def wait_for(what, condition, *, timeout_s=30, poll_s=0.05, failure=AssertionError, expects_eio=False):
    """Polls until `condition()` is truthy and returns that value; fails naming `what`.

    An OSError of the condition counts as "not yet" (files that are still to appear). EIO does so only with
    `expects_eio`, because it usually shows a fault of the product.
    """
    deadline = time.monotonic() + timeout_s
    last_error = None
    while True:
        try:
            value = condition()
            if value:
                return value
        except OSError as error:
            if error.errno == errno.EIO and not expects_eio:
                raise
            last_error = error
        if time.monotonic() > deadline:
            reason = f" (last error: {last_error})" if last_error else ""
            raise failure(f"waited {timeout_s} s for {what}{reason}")
        time.sleep(poll_s)


def wait_for_daemon(what, condition, **options):
    """As wait_for, but the runner may retry a test that times out here. The condition must not depend on any data."""
    return wait_for(what, condition, failure=DaemonTimeout, **options)


def is_alive(pid):
    """True while the process runs; a zombie counts as dead."""
    try:
        with open(f"/proc/{pid}/stat") as stat:
            return stat.read().rpartition(")")[2].split()[0] not in ("Z", "X")
    except (FileNotFoundError, ProcessLookupError):
        return False


def has_linux(major, minor):
    """Whether the kernel has this version or a later one."""
    return tuple(map(int, os.uname().release.split("-")[0].split(".")[:2])) >= (major, minor)
