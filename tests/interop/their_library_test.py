"""Programs with GlusterFS's libgfapi on our bricks, as in a pool whose servers have moved first.

That library looks up "." and ".." on the bricks when its caches are off or have expired, and it opens
directories with OPEN.
"""

import os
import time

from interop.gfapi_programs_test import GANESHA_MODULE, QEMU_BLOCK, SAMBA_MODULE
from lib import gfapi, kinds
from lib.kinds import for_kinds
from lib.reexport import Ganesha, Samba

CACHES = {"cached": (), "uncached": [(f"performance.{name}", "off") for name in ("stat-prefetch", "quick-read")]}
CACHE_EXPIRY_S = 1.5

# Prints the inode numbers of paths, and of ".." below a directory that it knows only by its handle.
PROGRAM = """
import ctypes, os, struct, sys, time
from ctypes import c_void_p
api = ctypes.CDLL("libgfapi.so.0", use_errno=True)
api.glfs_new.restype = api.glfs_h_create_from_handle.restype = api.glfs_h_lookupat.restype = c_void_p
fs, found = c_void_p(api.glfs_new(b"vol")), ctypes.create_string_buffer(512)
api.glfs_set_volfile_server(fs, b"tcp", sys.argv[1].encode(), 24007)
api.glfs_set_logging(fs, b"/dev/null", 0)
assert api.glfs_init(fs) == 0, os.strerror(ctypes.get_errno())
directory = c_void_p(api.glfs_h_create_from_handle(fs, bytes.fromhex(sys.argv[2]), 16, found))
assert api.glfs_h_lookupat(fs, directory, b"..", found, 0), os.strerror(ctypes.get_errno())
print(struct.unpack_from("Q", found, 8)[0])
for path in sys.argv[4:]:
    time.sleep(float(sys.argv[3]))
    assert api.glfs_stat(fs, path.encode(), found) == 0, (path, os.strerror(ctypes.get_errno()))
    print(struct.unpack_from("Q", found, 8)[0])
sys.stdout.flush()
os._exit(0)
"""


class Setting:
    """A volume of ours with a mount of ours, and a host with GlusterFS's library."""

    def __init__(self, box, caches, kind="replica3"):
        self.volume = kinds.create(box.node(box.ours), kind, CACHES[caches])
        self.server = self.volume.node
        self.mount = self.server.mount(self.server, self.volume.name)
        self.client = box.node(box.theirs, glusterd=False)
        self.pause_s = CACHE_EXPIRY_S if caches == "cached" else 0
        (self.mount / "outer/inner").mkdir(parents=True)
        (self.mount / "outer/file").write_text("from the mount")


def check_dots(setting):
    mount = setting.mount
    gfid = os.getxattr(setting.volume.brick / "outer/inner", "trusted.gfid").hex()
    paths = (".", "/..", "/outer/..", "/outer/.", "/outer/inner/..")
    out = setting.client.run(["python3", "-c", PROGRAM, setting.server.address, gfid, setting.pause_s, *paths]).stdout
    outer = (mount / "outer").stat().st_ino
    assert list(map(int, out.split())) == [outer, 1, 1, 1, outer, outer]


@for_kinds(*CACHES)
def dots_are_resolved(box, kind):
    check_dots(Setting(box, kind))


@for_kinds("distribute", "disperse")
def dots_are_resolved_without_caches(box, kind):
    check_dots(Setting(box, "uncached", kind))


@for_kinds(*CACHES)
def qemu(box, kind):
    setting = Setting(box, kind)
    gfapi.check_library(setting.client, QEMU_BLOCK)
    url = f"gluster://{setting.server.address}/vol/outer/disk.qcow2"
    setting.client.run(["qemu-img", "create", "-f", "qcow2", url, "10M"])
    steps = ["write -P 7 1M 64k", f"sleep {int(setting.pause_s * 1000)}", "read -P 7 1M 64k"]
    out = setting.client.run(["qemu-io", "-f", "qcow2", *(word for step in steps for word in ("-c", step)), url]).stdout
    assert "read 65536/65536" in out and "failed" not in out, out
    setting.client.run(["qemu-img", "check", setting.mount / "outer/disk.qcow2"])


@for_kinds(*CACHES)
def samba(box, kind):
    setting = Setting(box, kind)
    gfapi.check_library(setting.client, SAMBA_MODULE)
    lines = ["force user = root", "vfs objects = glusterfs", "kernel share modes = no", "glusterfs:volume = vol",
             f"glusterfs:volfile_server = {setting.server.address}", "glusterfs:logfile = /dev/null"]
    server = Samba(box, setting.client, "/", "\n".join(lines))
    local = box.local("files") / "file"
    steps = ["ls", "mkdir made", f"get outer/file {local}", f"put {local} made/copy", "ls made/*"]
    out = server.client(*(word for step in steps for word in (step, f"!sleep {setting.pause_s}"))).stdout
    assert "NT_STATUS" not in out and "copy" in out, out
    assert (setting.mount / "made/copy").read_text() == "from the mount"
    server.stop()


@for_kinds(*CACHES)
def ganesha(box, kind):
    setting = Setting(box, kind)
    gfapi.check_library(setting.client, GANESHA_MODULE)
    lines = f'FSAL {{ Name = GLUSTER; Hostname = "{setting.server.address}"; Volume = "vol"; glfs_log = "/dev/null"; }}'
    server = Ganesha(box, setting.client, "/", lines)
    time.sleep(setting.pause_s)
    assert "inner" in setting.client.run(["nfs-ls", server.url("outer") + "?version=4"]).stdout
    time.sleep(setting.pause_s)
    assert setting.client.run(["nfs-cat", server.url("outer/file") + "?version=4"]).stdout == "from the mount"
    server.stop()
