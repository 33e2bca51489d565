"""A mounted volume."""

import ctypes
import os
import signal
import subprocess

from lib.shell import is_alive, run, wait_for_daemon

_MNT_FORCE, _MNT_DETACH = 1, 2


class Mount:
    """One FUSE mount. `path` is its mount point; `node` the node whose client serves it."""

    def __init__(self, node, path):
        self.node = node
        self.path = path

    def __truediv__(self, name):
        return self.path / name

    def is_ready(self, name=""):
        """True when the mount answers a lookup that reaches the brick."""
        try:
            stat = ["stat", str(self.path / name)]
            return subprocess.run(stat, capture_output=True, timeout=5).returncode == 0
        except subprocess.TimeoutExpired:
            return False

    def mount_id(self):
        """MAJOR:MINOR, or None if nothing is mounted. It sends no request to the client."""
        with open("/proc/self/mountinfo") as table:
            ids = [line.split()[2] for line in table if line.split()[4] == str(self.path)]
        return ids[-1] if ids else None

    def state_directory(self):
        return self.node.file(f"/run/gluster/mounts/{self.mount_id()}")

    def client_pid(self):
        """The process that serves this mount. Without a state directory, it has the mount point as a word."""
        try:
            pid = int((self.state_directory() / "pid").read_text())
            if is_alive(pid):
                return pid
        except OSError:
            pass  # GlusterFS and earlier releases have none
        for pid in self.node.pids("glusterfs"):
            with open(f"/proc/{pid}/cmdline", "rb") as cmdline:
                if str(self.path).encode() in cmdline.read().split(b"\0"):
                    return pid
        raise AssertionError(f"no glusterfs process serves {self.path}")

    def log(self):
        """Text of the client's log; empty while there is none."""
        name = str(self.path).strip("/").replace("/", "-") + ".log"
        path = self.node.logs / name
        return path.read_text(errors="replace") if path.exists() else ""

    def unmount(self):
        """Unmounts and waits for the end of the client process."""
        try:
            pid = self.client_pid()
        except AssertionError:
            pid = None  # killed by the test
        run(["umount", self.path])
        self.node.sandbox.mounts.remove(self)
        if pid:
            wait_for_daemon("the client's end after umount", lambda: not is_alive(pid))

    def abandon(self):
        """Takes the mount away whatever its state: for cleaning up."""
        try:
            os.kill(self.client_pid(), signal.SIGKILL)
        except (AssertionError, ProcessLookupError):
            pass  # already gone
        # MNT_FORCE fails the requests that a holder of the mount would keep waiting. The program umount could not
        # start: a new process closes its copies of the test's open files, and that waits for the client.
        ctypes.CDLL(None).umount2(bytes(self.path), _MNT_FORCE | _MNT_DETACH)
        self.node.sandbox.mounts.remove(self)

    def drop_caches(self):
        """Makes the kernel forget the data and names it cached (machine-wide, harmless)."""
        os.sync()
        with open("/proc/sys/vm/drop_caches", "w") as control:
            control.write("3\n")
