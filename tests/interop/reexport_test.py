"""A mounted volume is handed on to Windows and NFS clients, as GlusterFS's users do it."""

import os
import sys
import time
from pathlib import Path

from lib import rebalance
from lib.case import alone, timeout
from lib.reexport import Ganesha, Samba, gluster_fsal
from lib.shell import wait_for

_PROGRAMS = Path(__file__).resolve().parents[1] / "e2e" / "programs"


def _files(box):
    """A big and a small local file."""
    folder = box.local("files")
    (folder / "big").write_bytes(os.urandom(9_000_000))
    (folder / "small").write_text("small\n")
    return folder


@timeout(180)
def test_samba_serves_a_mount(box):
    volume, mount = box.mounted_volume("acl")
    files = _files(box)
    server = Samba(box, mount.node, mount.path)
    server.client("mkdir docs", "cd docs", f"put {files}/big big", f"put {files}/small \"with blank.txt\"")
    assert (mount / "docs" / "big").read_bytes() == (files / "big").read_bytes()
    (mount / "docs" / "made here").write_text("from the mount")
    listing = server.client("cd docs", "ls").stdout
    assert all(name in listing for name in ("big", "with blank.txt", "made here")), listing
    server.client("cd docs", f"get big {files}/back", "rename big bigger", 'del "with blank.txt"')
    assert (files / "back").read_bytes() == (files / "big").read_bytes()
    assert sorted(os.listdir(mount / "docs")) == ["bigger", "made here"]
    # One client has the file open for itself: the other one is told so, and gets it afterwards.
    held = server.client("cd docs", "open bigger", "lock 1 rw 0 0x100", "unlock 1 0 0x100", "close 1", check=False)
    assert "NT_STATUS" not in held.stdout, held.stdout
    server.client("cd docs", "del bigger", 'del "made here"', "cd ..", "rmdir docs")
    assert os.listdir(mount.path) == []
    server.stop()


@timeout(180)
@alone
def test_ganesha_serves_a_mount(box):
    volume, mount = box.mounted_volume("nfs-export")
    files = _files(box)
    (mount / "docs").mkdir()
    server = Ganesha(box, mount.node, mount.path)
    for name in ("big", "small"):
        server.node.run(["nfs-cp", files / name, server.url(f"docs/{name}")])
        assert (mount / "docs" / name).read_bytes() == (files / name).read_bytes()
        server.node.run(["nfs-cp", server.url(f"docs/{name}"), files / f"{name}-back"])
        assert (files / f"{name}-back").read_bytes() == (files / name).read_bytes()
    (mount / "docs" / "file").write_text("from the mount")
    assert server.node.run(["nfs-cat", server.url("docs/file")]).stdout == "from the mount"
    listing = server.node.run(["nfs-ls", server.url("docs")]).stdout
    assert all(name in listing for name in ("big", "small", "file")), listing
    server.node.run([sys.executable, _PROGRAMS / "nfs_work.py", server.node.address, "/share", mount / "docs" / "file"])
    assert sorted(os.listdir(mount / "docs")) == ["big", "renamed", "small"]
    mount.drop_caches()  # the kernel forgets what its handles led to
    assert server.node.run(["nfs-cat", server.url("docs/small")]).stdout == "small\n"
    server.stop()


def _sizes(server):
    lines = server.node.run(["nfs-ls", server.url("docs?version=4")]).stdout.splitlines()
    return {name: int(size) for *_, size, name in map(str.split, lines)}


@timeout(180)
def test_ganesha_learns_of_changes_to_what_a_delegation_has_answered(box):
    """The bricks send no upcalls here, and Ganesha's own cache does not expire."""
    volume, mount = box.mounted_volume()
    (mount / "docs").mkdir()
    (mount / "docs/file").write_text("old")
    server = Ganesha(box, mount.node, '"/"', f"Attr_Expiration_Time = 3600; {gluster_fsal(volume)}")
    assert _sizes(server) == {"file": 3}
    time.sleep(5)  # The lease of an idle client would have ended.
    (mount / "docs/file").write_text("longer")
    (mount / "docs/new").touch()
    wait_for("the changes", lambda: _sizes(server) == {"file": 6, "new": 0})
    server.stop()


@timeout(180)
def test_ganesha_learns_of_changes_after_a_graph_switch(box):
    volume, mount = box.mounted_volume("", (("features.cache-invalidation", "on"),))
    (mount / "docs").mkdir()
    (mount / "docs/file").write_text("old")
    server = Ganesha(box, mount.node, '"/"', f"Attr_Expiration_Time = 3600; {gluster_fsal(volume)}")
    assert _sizes(server) == {"file": 3}
    rebalance.add_brick(volume)
    log = Path(volume.node.logs) / "gfapi.log"
    wait_for("Ganesha's graph switch", lambda: "switched to graph" in log.read_text())
    (mount / "docs/file").write_text("longer")
    (mount / "docs/new").touch()
    wait_for("the changes", lambda: _sizes(server) == {"file": 6, "new": 0})
    server.stop()
