"""Other distributed file systems as contenders: MooseFS and CephFS, from Debian, through their FUSE clients.

Each keeps three copies of all data, on one server node and on the file system that also holds the
bricks. Apart from addresses, paths and the number of copies they have their default settings, except
that Ceph runs without authentication and without a manager daemon.
"""

import os
import subprocess
import uuid
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lib.shell import run, wait_for

_COPIES = 3
_START_S = 180


@dataclass
class PeerMount:
    """A peer's client, with the methods of lib.mount.Mount that the benchmark uses."""

    path: Path
    process: "subprocess.Popen[bytes]"

    def client_pid(self) -> int:
        return self.process.pid

    def unmount(self) -> None:
        wait_for(f"the unmount of {self.path}", lambda: run(["umount", self.path], check=False).returncode == 0)
        self.process.wait(60)


class Peer:
    """A contender as in contenders.py. `client` is the node that mounts; None means the server's node."""

    name = ""
    programs: tuple[str, ...] = ()
    has_copies = has_fragments = None  # the rows about heal and rebalance do not apply

    def __init__(self, box: Any, store: Path, client: Any) -> None:
        self.server = box.node(box.theirs, glusterd=False)
        self.client = client or self.server
        self._data = store / self.name
        self._data.mkdir()
        self._log: Path = self.server.logs / f"{self.name}.log"
        self._daemons: list[subprocess.Popen[bytes]] = []
        try:
            self._start()
        except (AssertionError, subprocess.TimeoutExpired) as error:
            raise AssertionError(f"{self.name} did not start; its log ends:\n{self._log_tail()}") from error

    def pids(self) -> dict[str, list[int]]:
        return {"client": [self._main_mount.client_pid()], "brick": [daemon.pid for daemon in self._daemons]}

    def remount(self) -> None:
        self._main_mount.unmount()
        self._mount()

    def new_mount(self, node: Any) -> PeerMount:
        path = node.sandbox.new_mount_point()
        process = self._spawn(node, self._mount_command(path))
        wait_for(f"the mount of {self.name}", lambda: os.path.ismount(path), timeout_s=_START_S)
        return PeerMount(path, process)

    def with_new_volume(self, shard_mib: int | None) -> "Peer":
        """A peer has only one file system, and always divides large files."""
        return self

    def kill_one_brick(self) -> None:
        """Kills the first daemon that stores data. It is the second that was started."""
        daemon = self._daemons.pop(1)
        daemon.kill()
        daemon.wait()

    def _start(self) -> None:
        """Starts the servers and mounts."""
        raise NotImplementedError

    def _mount_command(self, path: Path) -> list[object]:
        """The client, in the foreground."""
        raise NotImplementedError

    def _spawn(self, node: Any, argv: list[object]) -> "subprocess.Popen[bytes]":
        with open(self._log, "ab") as log:
            process: subprocess.Popen[bytes] = node.start(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return process

    def _serve(self, *argv: object) -> None:
        self._daemons.append(self._spawn(self.server, list(argv)))

    def _wait_for_port(self, port: int) -> None:
        listening = ["ss", "-Hltn", f"sport = :{port}"]
        wait_for(f"port {port}", lambda: self.server.run(listening).stdout, timeout_s=_START_S, poll_s=0.2)

    def _mount(self) -> None:
        self._main_mount = self.new_mount(self.client)
        self.path = self._main_mount.path

    def _log_tail(self) -> str:
        return self._log.read_text(errors="replace")[-2000:] if self._log.exists() else ""


class MooseFs(Peer):
    """One master and three chunk servers."""

    name = "moosefs"
    programs = ("mfsmaster", "mfschunkserver", "mfsmount")

    def _start(self) -> None:
        address = self.server.address
        (self._data / "exports").write_text("* / rw,alldirs,admin,maproot=0:0\n")
        master = self._configure("master", EXPORTS_FILENAME=self._data / "exports", TOPOLOGY_FILENAME="/dev/null")
        (master.parent / "metadata.mfs").write_text("MFSM NEW")
        self._serve("mfsmaster", "-f", "-c", master)
        self._wait_for_port(9420)
        for number in range(_COPIES):
            disk, disks = self._data / f"disk{number}", self._data / f"disks{number}"
            disk.mkdir()
            disks.write_text(f"{disk}\n")
            settings = {"MASTER_HOST": address, "HDD_CONF_FILENAME": disks, "CSSERV_LISTEN_PORT": 9422 + number}
            self._serve("mfschunkserver", "-f", "-c", self._configure(f"chunks{number}", **settings))
        self._mount()
        self.client.run(["mfssetgoal", _COPIES, self.path])
        wait_for("three chunk servers", self._stores_all_copies, timeout_s=_START_S, poll_s=0.5)

    def _configure(self, daemon: str, **settings: object) -> Path:
        home = self._data / daemon
        home.mkdir()
        settings |= {"WORKING_USER": "root", "WORKING_GROUP": "root", "DATA_PATH": home}
        (home / "settings").write_text("".join(f"{key} = {value}\n" for key, value in settings.items()))
        return home / "settings"

    def _stores_all_copies(self) -> bool:
        probe = self.path / "probe"
        probe.write_text("data")
        report: str = self.client.run(["mfsfileinfo", probe]).stdout
        probe.unlink()
        return report.count("status:VALID") == _COPIES

    def _mount_command(self, path: Path) -> list[object]:
        return ["mfsmount", "-f", "-H", self.server.address, path]


class CephFs(Peer):
    """One monitor, one metadata server and three BlueStore OSDs. A write needs all three."""

    name = "cephfs"
    programs = ("ceph-mon", "ceph-osd", "ceph-mds", "ceph-fuse")

    def _start(self) -> None:
        self._conf = self._data / "ceph.conf"
        settings = {
            "fsid": uuid.uuid4(),
            "mon_host": self.server.address,
            "public_addr": self.server.address,
            **{f"auth_{side}_required": "none" for side in ("cluster", "service", "client")},
            **{f"{daemon}_data": self._data / "$name" for daemon in ("mon", "osd", "mds")},
            "run_dir": self._data,
            "crash_dir": self._data,
            "log_file": self._log,
            "mon_cluster_log_file": self._log,
            "osd_pool_default_size": _COPIES,
            "osd_pool_default_min_size": _COPIES,
            "osd_crush_chooseleaf_type": 0,  # copies may share a host
            "bluestore_block_size": 5 << 30,
        }
        lines = [f"{key} = {value}" for key, value in settings.items()]
        self._conf.write_text("\n".join(["[global]", *lines, "[client]", "public_addr = 0.0.0.0", ""]))
        self._run("ceph-mon", "--mkfs", "-i", "a")
        self._serve("ceph-mon", "-c", self._conf, "-f", "-i", "a")
        self._wait_for_port(3300)
        for number in range(_COPIES):
            identity = uuid.uuid4()
            (self._data / f"osd.{number}").mkdir()
            self._run("ceph", "osd", "new", identity, number)
            self._run("ceph-osd", "--mkfs", "-i", number, "--osd-uuid", identity)
            self._serve("ceph-osd", "-c", self._conf, "-f", "-i", number)
        for pool in ("metadata", "data"):
            self._run("ceph", "osd", "pool", "create", pool, 16)
        self._run("ceph", "fs", "new", "bench", "metadata", "data")
        self._serve("ceph-mds", "-c", self._conf, "-f", "-i", "a")
        wait_for("the metadata server", lambda: "up:active" in self._run("ceph", "mds", "stat"), timeout_s=_START_S,
                 poll_s=2)
        self._mount()
        run(["dd", "if=/dev/zero", f"of={self.path}/probe", "count=1", "conv=fsync"], timeout_s=_START_S)
        (self.path / "probe").unlink()

    def kill_one_brick(self) -> None:
        """From now on a write needs two OSDs, which is Ceph's default."""
        for pool in ("metadata", "data"):
            self._run("ceph", "osd", "pool", "set", pool, "min_size", _COPIES - 1)
        super().kill_one_brick()
        wait_for("the monitor to miss the OSD", lambda: f"{_COPIES - 1} up" in self._run("ceph", "osd", "stat"),
                 timeout_s=_START_S, poll_s=1)

    def _run(self, program: str, *words: object) -> str:
        output: str = self.server.run([program, "-c", self._conf, *words], timeout_s=_START_S).stdout
        return output

    def _mount_command(self, path: Path) -> list[object]:
        return ["ceph-fuse", "-c", self._conf, "-f", path]


PEERS = {peer.name: peer for peer in (MooseFs, CephFs)}
