"""Servers of the distribution that hand a mounted volume on: Samba, and NFS-Ganesha with its FSAL for local files."""

import contextlib
import itertools
import os
import shutil
import signal
import subprocess
from pathlib import Path

from lib.case import Skipped
from lib.shell import is_alive, wait_for

_SMB = """[global]
server role = standalone server
map to guest = bad user
disable netbios = yes
smb ports = 445
load printers = no
printing = bsd
disable spoolss = yes
private dir = {state}
lock directory = {state}
state directory = {state}
cache directory = {state}
pid directory = {state}
ncalrpc dir = {state}/rpc
log file = {state}/log
[share]
path = {folder}
read only = no
guest ok = yes
{more}
"""

_NFS = """NFS_CORE_PARAM {{ Protocols = 3, 4; mount_path_pseudo = true; Enable_NLM = false; Enable_RQUOTA = false; }}
NFSv4 {{ Graceless = true; RecoveryRoot = {state}; }}
EXPORT {{
  Export_Id = 1; Path = {folder}; Pseudo = /share; Access_Type = RW; Squash = No_Root_Squash; SecType = sys;
  Protocols = 3, 4; Filesystem_Id = 99.1;
  {more}
}}
LOG {{ Default_Log_Level = EVENT; }}
"""


def gluster_vfs(volume):
    """The lines with which a share uses libgfapi."""
    return "\n".join(("vfs objects = acl_xattr glusterfs", "kernel share modes = no", f"glusterfs:volume = {volume.name}",
                      f"glusterfs:volfile_server = {volume.node.address}",
                      f"glusterfs:logfile = {volume.node.logs}/gfapi.log"))


def gluster_fsal(volume):
    """The block with which an export uses libgfapi."""
    return (f'FSAL {{ Name = GLUSTER; Hostname = "{volume.node.address}"; Volume = "{volume.name}"; '
            f'glfs_log = "{volume.node.logs}/gfapi.log"; }}')


class _Server:
    """A daemon on a node, in the foreground, with all its state in a folder of the sandbox.

    more  the lines that end the share or export, instead of `default_lines`
    """

    program, package = "", ""
    _numbers = itertools.count(1)

    def __init__(self, box, node, folder, more=None):
        if not shutil.which(self.program):
            raise Skipped(f"{self.package} is not installed: tools/install-deps --deep")
        self.node, self.state = node, box.local(f"{type(self).__name__.lower()}{next(self._numbers)}")
        self.config = self.state / "config"
        self.config.write_text(self.text.format(state=self.state, folder=folder, more=more or self.default_lines))
        self.output = self.state / "output"
        with open(self.output, "w") as output:
            self.process = node.start(self.command(), stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            wait_for(f"answers of {self.program}", self.answers, timeout_s=300)  # for emulated machines
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{self.log()[-4000:]}") from None

    def log(self):
        return "\n".join(path.read_text(errors="replace") for path in (self.output, self.state / "log") if path.exists())

    def stop(self):
        pids = self.node.pids(self.program)
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):  # it has ended with its client or its parent
                os.kill(pid, signal.SIGKILL)
        wait_for(f"the end of {self.program}", lambda: not any(map(is_alive, pids)))


class Samba(_Server):
    program, package, text = "smbd", "samba", _SMB
    default_lines = "force user = root"

    def command(self):
        return ["smbd", "--foreground", "--no-process-group", "-s", self.config]

    def answers(self):
        return self.client("pwd", check=False).returncode == 0

    def client_command(self):
        return ["smbclient", f"//{self.node.address}/share", "-N", "-s", self.config]

    def client(self, *commands, check=True):
        """Runs commands of smbclient in the share."""
        return self.node.run([*self.client_command(), "-c", "; ".join(commands)], check=check)


class Ganesha(_Server):
    program, package, text = "ganesha.nfsd", "nfs-ganesha with nfs-ganesha-vfs", _NFS
    default_lines = "FSAL { Name = VFS; }"

    def command(self):
        Path("/run/ganesha").mkdir(exist_ok=True)
        self.node.run(["mkdir", "-p", "/run/ganesha", "/run/rpcbind"])
        self.node.run(["rpcbind", "-w"], check=False)
        return ["ganesha.nfsd", "-F", "-f", self.config, "-L", self.state / "log", "-p", self.state / "pid"]

    def url(self, path=""):
        return f"nfs://{self.node.address}/share/{path}"

    def answers(self):
        return "NFS SERVER INITIALIZED" in self.log()  # A listing would fill its caches.
