"""Follows docs/guide/failover.md, and cuts the power of a server while its clients write."""

import contextlib
import errno
import os
import shutil
import signal
import threading
import time
from pathlib import Path

from lib.case import Skipped
from lib.export_clients import NfsClient
from lib.manual import ROOT, SERVERS, Site
from lib.pool import set_link
from lib.shell import run, wait_for

ADDRESS = "10.0.0.100"
_BLOCK_BYTES = 20_000


def _block(number):
    return b"%09d\n" % number * (_BLOCK_BYTES // 10)


class _Writer(threading.Thread):
    """Writes and verifies one numbered block after another. `times` has the end of each."""

    def __init__(self):
        super().__init__(daemon=True)
        self.times, self._failure, self._is_ending = [], None, threading.Event()
        self.start()

    def run(self):
        try:
            while not self._is_ending.wait(0.2):
                if self.store(len(self.times)):
                    self.times.append(time.monotonic())
        except (OSError, AssertionError) as failure:
            self._failure = failure

    def await_progress(self):
        goal = len(self.times) + 4
        wait_for(f"progress of {type(self).__name__}", lambda: self._failure or len(self.times) >= goal, timeout_s=180)
        assert not self._failure, repr(self._failure)

    def finish(self):
        """Returns the longest pause in seconds."""
        self._is_ending.set()
        self.join()
        assert not self._failure, repr(self._failure)
        return max(after - before for before, after in zip(self.times, self.times[1:]))


class _NfsWriter(_Writer):
    """Keeps the handles of a directory and of a file, and accepts no error but "try again later"."""

    def __init__(self):
        self._client = NfsClient(ADDRESS, "/data/nfs", version=3)
        self._log = self._client.create("/log")
        super().__init__()

    def store(self, number):
        client = self._client
        try:
            new = client.create(f"/{number}")
            for file, offset in ((self._log, number * _BLOCK_BYTES), (new, 0)):
                client.write(file, offset, _block(number))
                assert client.read(file, offset, _BLOCK_BYTES) == _block(number)
            client.close(new)
        except OSError as error:
            if error.errno != errno.EAGAIN:
                raise
            return False
        return True


class _SmbWriter(_Writer):
    """Repeats a file whose connection has failed, as a program must."""

    def __init__(self, folder):
        self._folder = folder
        super().__init__()

    def store(self, number):
        (self._folder / "out").write_bytes(_block(number))
        done = run(["smbclient", f"//{ADDRESS}/data", "-s", "/dev/null", "-p", "445", "-U", "nobody%secret", "-c",
                    f"put out smb/{number}; get smb/{number} back"], cwd=self._folder, check=False)
        if done.returncode != 0 or "NT_STATUS" in done.stdout + done.stderr:
            print(time.strftime("%T"), "smbclient:", done.stdout.strip(), done.stderr.strip(), flush=True)
            return False
        assert (self._folder / "back").read_bytes() == _block(number)
        return True


def _equip(node):
    node.run(["ip", "address", "add", f"10.0.0.{node.index}/24", "dev", "eth0"])
    for folder in ("/var/lib/ctdb", "/var/lib/samba", "/var/cache/samba", "/var/log/samba", "/var/lib/nfs"):
        node.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", folder])
    node.run(["bash", "-c", "mkdir /var/lib/ctdb/{persistent,state,volatile} /var/lib/samba/private"])
    node.run(["cp", "-r", f"{node.product.prefix}/share/ashlar/failover", "/root"])
    for name in ("service", "systemctl"):
        node.run(["cp", ROOT / "tests/e2e/programs/services.sh", f"/usr/sbin/{name}"])


def _beside_services(node, *argv, **options):
    namespaces = f"/proc/{node.file('/run/services.pid').read_text().strip()}/ns"
    return node.run(["nsenter", f"--pid={namespaces}/pid_for_children", f"--mount={namespaces}/mnt", *argv], **options)


def _has_address(node):
    return f"{ADDRESS}/" in node.run(["ip", "address"]).stdout


def _cut_power(node):
    """No packet and no unsynced block leaves the host any more."""
    set_link(node, False)
    node.run(["xfs_io", "-x", "-c", "shutdown", "/srv/disk1"])
    network = os.readlink(f"/proc/{node.glusterd_pid()}/ns/net")
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # it has ended
            if os.readlink(process / "ns/net") == network and process != node.file("/").parent:
                os.kill(int(process.name), signal.SIGKILL)


def _set_up(box):
    if not all(map(shutil.which, ("ctdbd", "smbd", "ganesha.nfsd"))):
        raise Skipped("CTDB, Samba or NFS-Ganesha is not installed: tools/install-deps --deep")
    site = Site(box)
    site.follow("docs/guide/quick-start.md")
    run(["ip", "address", "add", "10.0.0.254/24", "dev", "br0"])
    servers = [site.nodes[name] for name in SERVERS]
    for node in servers:
        _equip(node)
    site.follow("docs/guide/failover.md")
    wait_for("healthy servers", timeout_s=240, poll_s=2,
             condition=lambda: _beside_services(servers[0], "ctdb", "nodestatus", "all", check=False).returncode == 0)
    _beside_services(servers[0], "smbpasswd", "-s", "-a", "nobody", stdin="secret\nsecret\n")
    servers[0].run(["mkdir", "-m", "777", "/srv/data/share/nfs", "/srv/data/share/smb"])
    return servers, site.nodes["client1"].file("/mnt/data/share")


def lose_the_active_server(box):
    """Checks all data, and returns the longest pauses of the NFS client and of the SMB client, in seconds.

    The server is also CTDB's leader, so the others have to wait until the bricks release its lock.
    """
    servers, share = _set_up(box)
    leader = int(_beside_services(servers[0], "ctdb", "leader").stdout)
    active = servers.pop(leader)
    wait_for("the public address", lambda: any(map(_has_address, (active, *servers))), poll_s=1)
    if not _has_address(active):
        _beside_services(active, "ctdb", "moveip", ADDRESS, leader)
    wait_for("the NFS server", timeout_s=120, poll_s=1,
             condition=lambda: run(["nfs-ls", f"nfs://{ADDRESS}/data"], check=False).returncode == 0)
    writers = {"nfs": _NfsWriter(), "smb": _SmbWriter(box.local("smb"))}
    for writer in writers.values():
        writer.await_progress()
    wait_for("CTDB's record of the NFS connection", timeout_s=90, poll_s=2,
             condition=lambda: ":2049" in _beside_services(servers[0], "ctdb", "gettickles", ADDRESS).stdout)
    assert _has_address(active)
    print(time.strftime("%T"), active.name, "loses power", flush=True)
    _cut_power(active)
    for writer in writers.values():
        writer.await_progress()
    assert sum(map(_has_address, servers)) == 1
    pauses = [writer.finish() for writer in writers.values()]
    for folder, writer in writers.items():
        for number in range(len(writer.times)):
            assert (share / folder / str(number)).read_bytes() == _block(number), (folder, number)
    assert (share / "nfs/log").read_bytes().startswith(b"".join(map(_block, range(len(writers["nfs"].times)))))
    return pauses
