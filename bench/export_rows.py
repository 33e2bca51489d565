"""Small files through Samba and NFS-Ganesha. The gateway and its client run on the clients' host.

Every row but "read again" has a new gateway, which has cached nothing. GlusterFS has its option group for Samba.
"""

import os
import shutil
import sys
import time
from argparse import Namespace
from collections.abc import Iterator
from pathlib import Path
from tempfile import mkdtemp
from typing import Any

from application_rows import traced
from lib.network import CountingClient
from lib.reexport import Ganesha, Samba, gluster_fsal, gluster_vfs
from lib.shell import run
from rows import Row, Sample

_FOLDERS, _FILE_BYTES = 10, 2000
_LEASE_S = 5  # A gateway that is killed keeps its delegations for this long.
_STEPS = {
    "samba": ("write", "list", "read", "delete"),
    "samba on a mount": ("write", "list", "read", "delete"),
    "ganesha": ("write", "list", "read", "read again", "delete"),
}


class _Trial:
    """One tree on its way through one gateway.

    meter  a shell command that prints a number. The client runs it before and after its work.
    """

    def __init__(self, owner: Any, node: Any, files: int, meter: str) -> None:
        self._volume, self._node, self._files = owner.volume, node, files
        node.sandbox.scratch.chmod(0o755)  # Samba's guest must get through to the mounts and to Samba's state.
        self._local = Path(mkdtemp(dir=node.sandbox.scratch))
        self._local.chmod(0o755)
        self._share = self._local.name
        self._mark = f"{meter} >>{self._local}/readings"
        self._ganesha: Any = None
        for number in range(files):
            file = self._local / f"tree/d{number % _FOLDERS}/f{number}"
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(os.urandom(_FILE_BYTES))
        (self._local / "back").mkdir()
        (owner.path / self._share).mkdir()
        shutil.chown(owner.path / self._share, "nobody")

    def cost_of_a_file(self, gateway: str, step: str) -> float:
        if gateway == "ganesha":
            self._through_ganesha(step)
        else:
            self._through_samba(step, has_mount=gateway != "samba")
        before, after = map(float, (self._local / "readings").read_text().split()[-2:])
        return (after - before) / self._files

    def _through_samba(self, step: str, has_mount: bool) -> None:
        folder, lines = Path("/", self._share), gluster_vfs(self._volume)
        if has_mount:
            mount = self._node.mount(self._volume.node, self._volume.name, "acl")
            folder, lines = mount / self._share, "vfs objects = acl_xattr glusterfs_fuse"
        # The files' ACLs name the server's SID, which is in its private directory.
        server = Samba(self._node.sandbox, self._node, folder, f"{lines}\n[global]\nprivate dir = {self._local}")
        work = {"write": "mput tree", "list": "ls", "read": "lcd back\nmget tree", "delete": "recurse\ndeltree tree"}
        script = f"lcd {self._local}\nprompt\nrecurse\n!{self._mark}\n{work[step]}\n!{self._mark}\nls\n"
        output = self._node.run(server.client_command(), stdin=script, timeout_s=900).stdout
        assert "NT_STATUS" not in output, output
        assert output.count("\n  f") == self._files * {"list": 2, "delete": 0}.get(step, 1), output
        if step == "read":
            run(["diff", "-r", self._local / "tree", self._local / "back/tree"])
        server.stop()
        if has_mount:
            mount.unmount()
        time.sleep(_LEASE_S)

    def _through_ganesha(self, step: str) -> None:
        if step != "read again":
            self._ganesha = Ganesha(self._node.sandbox, self._node, f"/{self._share}", gluster_fsal(self._volume))
        time.sleep(1.5)  # Otherwise only fast contenders would still have their caches of one second.
        program = Path(__file__).resolve().with_name("nfs_files.py")
        self._node.run([sys.executable, "-B", program, self._node.address, step, self._local / "tree", self._mark],
                       timeout_s=900)
        if step != "read":
            self._ganesha.stop()
            time.sleep(_LEASE_S)


class Exports:
    """Rates, or the round trips that a link counts. The steps of a gateway build on each other, so all of them run."""

    def __init__(self, name: str, is_counted: bool) -> None:
        self.name, self._is_counted = name, is_counted
        self._rows = {gateway: [Row(f"{name}: {gateway} {step}", "RT/op" if is_counted else "files/s")
                                for step in steps] for gateway, steps in _STEPS.items()}
        self.rows = [row for rows in self._rows.values() for row in rows]
        self._owners: dict[Any, Any] = {}

    def _owner(self, contender: Any) -> Any:
        """A volume of its own keeps the options away from other rows."""
        if contender not in self._owners:
            owner = self._owners[contender] = contender.with_new_volume(None)
            owner.volume.set("features.cache-invalidation", "on")
            if contender.name.startswith("gluster"):
                shutil.copytree("/var/lib/glusterd/groups", owner.server.state / "groups", dirs_exist_ok=True)
                owner.volume.set("group", "samba")
        return self._owners[contender]

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Iterator[tuple[Row, Sample]]:
        if not hasattr(contender, "volume"):
            return
        owner = self._owner(contender)
        link = CountingClient(owner.server.sandbox, owner.server.product) if self._is_counted else None
        node, meter = (link.node, f"od -An -tu8 {link.counter}") if link else (contender.client, "date +%s.%N")
        for gateway, rows in self._rows.items():
            if not wanted.intersection(rows):
                continue
            trial = _Trial(owner, node, min(200, options.sizes.small_1), meter)
            with traced(link, options.trace if link else None, f"{contender.name} {gateway}") as note:
                for row, step in zip(rows, _STEPS[gateway]):
                    note(step)
                    cost = trial.cost_of_a_file(gateway, step)
                    yield row, Sample(cost if link else 1 / cost, {}, {})


EXPORTS, EXPORT_ROUND_TRIPS = Exports("export", is_counted=False), Exports("export round trips", is_counted=True)
