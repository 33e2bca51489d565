"""Namespaces: a test runs as a child of a small init in its own mount, network, uts and pid namespace.

When that init ends, by whatever means, the kernel kills every process of the test, unmounts what it
mounted and with that frees its loop devices. Nothing else is needed to clean up, and nothing that the
test does can touch the host's own mounts, addresses or daemons.
"""

import ctypes
import os
import shutil
import signal
import subprocess
import sys
import tempfile

_PR_SET_PDEATHSIG = 1
# Tests and daemons end processes with these signals on purpose.
_ORDERLY_SIGNALS = (signal.SIGKILL, signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGPIPE)
CRASH_NOTE = "a daemon has crashed"


def command(argv, own_network=True):
    """The command line that runs `argv` isolated. Killing it kills everything inside."""
    return [
        "unshare", "--mount", *(["--net"] if own_network else []), "--uts", "--pid", "--fork",
        "--kill-child=SIGKILL", "--mount-proc", "--propagation", "private",
        sys.executable, os.path.abspath(__file__), *map(str, argv),
    ]  # fmt: skip


def die_with_parent():
    """For preexec_fn: the isolated command ends when the process that started it does."""
    ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


def run_again(name, folder, *more, cgroup=None):
    """Runs this program once more, isolated, with `more` and `--inside SCRATCH` behind its arguments; SCRATCH is made in
    `folder` and removed afterwards. Gives its status. `cgroup` is the directory of a cgroup to run it in."""

    def prepare():
        die_with_parent()
        if cgroup:
            (cgroup / "cgroup.procs").write_text(str(os.getpid()))

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    scratch = tempfile.mkdtemp(prefix=name, dir=folder)
    try:
        argv = [sys.executable, sys.argv[0], *sys.argv[1:], "--inside", scratch, *more]
        return subprocess.run(command(argv), stdin=subprocess.DEVNULL, preexec_fn=prepare).returncode
    finally:
        # Mounts and processes went with the namespaces; what is left are plain files.
        shutil.rmtree(scratch, ignore_errors=True)


def _init(argv):
    """Runs `argv`, reaps orphaned daemons meanwhile and reports their crashes, and ends with its status."""
    for signum in (signal.SIGINT, signal.SIGTERM):
        signal.signal(signum, signal.SIG_IGN)  # the test itself gets Ctrl-C too, and tidies up
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    child = subprocess.Popen(argv, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
    while True:
        pid, status = os.wait()
        if pid == child.pid:
            return os.waitstatus_to_exitcode(status) & 0xFF
        if os.WIFSIGNALED(status) and os.WTERMSIG(status) not in _ORDERLY_SIGNALS:
            print(f"{CRASH_NOTE}: process {pid}, {signal.strsignal(os.WTERMSIG(status))}", flush=True)


if __name__ == "__main__":
    sys.exit(_init(sys.argv[1:]))
