"""A node: one machine's worth of private state (mounts, address, host name) inside a sandbox."""

import contextlib
import glob
import os
import signal
import subprocess
import time
from pathlib import Path

from lib import xattr_form
from lib.mount import Mount
from lib.private_usr import PrivateUsr
from lib.shell import CommandFailed, is_alive, run, wait_for_daemon


class Node:
    """Runs one product. Has its own /run, /var/lib/glusterd, /var/log/glusterfs and address.

    state    the directory behind /var/lib/glusterd; survives kills of the daemon
    logs     the directory behind /var/log/glusterfs
    address  IPv4 address on the sandbox's bridge
    """

    def __init__(self, sandbox, product, index):
        self.sandbox = sandbox
        self.product = product
        self.index = index
        self.name = f"node{index}"
        self.address = sandbox.address or f"10.98.0.{index}"
        self._net = [] if sandbox.address else ["-n"]
        base = sandbox.scratch / self.name
        self.state, self.logs = base / "lib", base / "log"
        for folder in (self.state, self.logs):
            folder.mkdir(parents=True)
        self._holder = subprocess.Popen(
            ["unshare", "-m", *self._net, "-u", "--propagation", "unchanged", "sleep", "infinity"]
        )
        wait_for_daemon("a node's namespaces", self._has_own_namespaces)
        self._connect()
        has_packages = product.is_packaged or sandbox.ours.is_packaged
        self.private_usr = PrivateUsr(self, base / "usr") if has_packages else None
        self._mount_state()

    def _has_own_namespaces(self):
        mine, theirs = (os.readlink(f"/proc/{p}/ns/uts") for p in ("self", self._holder.pid))
        return mine != theirs

    def _connect(self):
        self.run(["hostname", self.name])
        if not self._net:
            return
        pid, link = self._holder.pid, f"veth{self.index}"
        peer = ["peer", "name", "eth0", "netns", str(pid)]
        run(["ip", "link", "add", link, "type", "veth", *peer])
        run(["ip", "link", "set", link, "master", "br0", "up"])
        self.run(["ip", "link", "set", "lo", "up"])
        self.run(["ip", "addr", "add", f"{self.address}/24", "dev", "eth0"])
        self.run(["ip", "link", "set", "eth0", "up"])

    def _mount_state(self):
        self.run(["mount", "-t", "tmpfs", "tmpfs", "/run"])
        for target, source in (("/var/lib/glusterd", self.state), ("/var/log/glusterfs", self.logs)):
            # /var/lib and /var/log may lack the folder where GlusterFS was never installed.
            os.makedirs(target, exist_ok=True)
            self.run(["mount", "--bind", source, target])
        if self.product.image and not self.product.is_packaged:
            self.run(["mount", "--bind", self.product.installed(), self.product.prefix])

    def products(self):
        return {self.product}

    def become(self, product):
        """Installs another product on this machine: an upgrade in place. Nothing may be running."""
        for program in ("glusterd", "glusterfsd", "glusterfs"):
            # A process of that name can briefly outlive a killed glusterd.
            wait_for_daemon(f"the end of {program}", lambda program=program: not self.pids(program))
        if self.product.image and not self.product.is_packaged:
            self.run(["umount", self.product.prefix])
        self.install(product)

    def install(self, product):
        """Replaces the product's files. Running processes keep their programs, as they do when packages are upgraded."""
        if self.product.is_packaged or product.is_packaged:
            self.private_usr.replace(self.product, product)
        self.product = product
        if product.image and not product.is_packaged:
            self.run(["mount", "--bind", product.installed(), product.prefix])

    def enter(self, argv):
        """The command line that runs `argv` inside the node."""
        return ["nsenter", "-t", str(self._holder.pid), "-m", "-r", *self._net, "-u", "--", *map(str, argv)]

    def run(self, argv, **options):
        """Runs a command inside the node; see lib.shell.run."""
        return run(self.enter(argv), env=self.product.environment(), **options)

    def start(self, argv, **options):
        """Starts a command inside the node and returns its Popen."""
        env = {**os.environ, **self.product.environment()}
        return subprocess.Popen(self.enter(argv), env=env, **options)

    def file(self, path):
        """A file of the node's own view (say /run/gluster/x), for reading from the test."""
        return Path(f"/proc/{self._holder.pid}/root{path}")

    # -- glusterd -------------------------------------------------------------------------------

    def start_glusterd(self, arguments=(), launcher=None):
        """Starts the management daemon and waits until its CLI gets answers.

        launcher  the start of the command line, which sets the privileges; by default lib.xattr_form decides
        """
        if launcher is None:
            launcher = xattr_form.as_in_container() if xattr_form.is_user() else []
        self.run([*launcher, self.product.program("glusterd"), "-p", "/run/glusterd.pid", *arguments])
        wait_for_daemon("glusterd's answers", lambda: self.gluster("volume", "list", check=False).returncode == 0)

    def glusterd_pid(self):
        return int(self.file("/run/glusterd.pid").read_text())

    def kill_glusterd(self, signum=signal.SIGKILL):
        """Kills the management daemon and waits until it is gone; bricks go on."""
        pid = self.glusterd_pid()
        os.kill(pid, signum)
        # Its pid file stays locked until its last thread has left the kernel.
        wait_for_daemon("glusterd's end", lambda: not is_alive(pid) and len(glob.glob(f"/proc/{pid}/task/*")) <= 1)

    def gluster(self, *words, check=True, stdin="", timeout_s=130, options=("--mode=script",)):
        """Runs the operator's command; returns the CompletedProcess."""
        argv = [self.product.program("gluster"), *options, *words]
        done = self.run(argv, check=check, stdin=stdin, timeout_s=timeout_s)
        if xattr_form.is_user() and words[:2] == ("volume", "create") and done.returncode == 0:
            assert xattr_form.NOTE in done.stdout + done.stderr, "the volume does not have the user form"
        if words[:2] == ("volume", "create") and done.returncode == 0 and not self.sandbox.keeps_default_access:
            self._open_volume(words[2])
        return done

    def _open_volume(self, name):
        """A volume of other software gets the options that its upgrade needs."""
        is_current = self.product is self.sandbox.ours
        self.gluster("volume", "set", name, "auth.allow", "*")
        if not is_current:
            self.gluster("volume", "set", name, "server.allow-insecure", "on")

    # -- mounts ---------------------------------------------------------------------------------

    def mount(self, server, volume, options="", name=None):
        """Mounts `volume` (or volume/sub/dir) of the node `server`; visible to every node.

        options  as for -o; name  of the mount point, for tests that look at logs
        Raises CommandFailed when mount.glusterfs fails.
        """
        point = self.sandbox.new_mount_point(name)
        argv = [self.product.program("mount.glusterfs"), f"{server.address}:/{volume}", point]
        if options:
            argv += ["-o", options]
        try:
            self.run(argv)
            if not os.path.ismount(point):  # a helper that fails without saying so by its status
                raise AssertionError(f"mount.glusterfs ended with 0 but {point} is not mounted")
        except (CommandFailed, AssertionError):
            if os.path.ismount(point):
                self.run(["umount", "-l", point], check=False)
            raise
        mount = Mount(self, point)
        self.sandbox.mounts.append(mount)
        return mount

    def pids(self, program):
        """Pids of the node's processes whose argv[0] has the base name `program`."""
        mine = os.readlink(f"/proc/{self._holder.pid}/ns/net")
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                words = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")
                if os.readlink(f"/proc/{pid}/ns/net") == mine and is_alive(pid):
                    if os.path.basename(words[0].decode()) == program:
                        found.append(int(pid))
            except OSError:
                continue  # ended meanwhile
        return found

    def signal_all(self, program, signum):
        """Sends a signal to the node's processes of `program`, except those that end first."""
        for pid in self.pids(program):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signum)

    def stop(self):
        """Ends the node's processes, gently first; the namespace would end them anyway."""
        programs = ("glusterd", "glusterfsd", "glusterfs")
        pids = [pid for program in programs for pid in self.pids(program)]
        for signum in (signal.SIGTERM, signal.SIGKILL):
            for pid in pids:
                if is_alive(pid):
                    with contextlib.suppress(ProcessLookupError):  # it may have ended just now
                        os.kill(pid, signum)
            deadline = time.monotonic() + 3
            while any(map(is_alive, pids)) and time.monotonic() < deadline:
                time.sleep(0.02)
        self._holder.kill()
        self._holder.wait()
