""".snaps directories, and the comparison of snapshots."""

import contextlib
import errno
import json
import os
import random
import signal

from lib import trees
from lib.case import expect_errno, timeout
from lib.gfapi_client import GfapiClient
from lib.shell import run, wait_for
from lib.users import User

USS = (("features.uss", "on"),)


def take(volume, name, *words):
    """Takes and activates a snapshot, and returns its whole name."""
    node = volume.node
    node.gluster("snapshot", "create", name, volume.name, *words)
    name, = (one for one in node.gluster("snapshot", "list").stdout.split() if one.startswith(name))
    node.gluster("snapshot", "activate", name)
    return name


def wait_for_snapshots(directory, names):
    def are_listed():
        with contextlib.suppress(OSError):
            return os.listdir(directory / ".snaps") == names

    wait_for(f"the snapshots {names}", are_listed, poll_s=0.3)


def check_snaps(volume, mount, write_error=errno.EROFS):
    """Works with a client of either product. `write_error` is that of an open for writing."""
    top = mount / "top"
    top.mkdir()
    trees.make_tree(top, 60)
    (top / "link").symlink_to("d0")
    (top / "secret").write_text("secret")
    (top / "secret").chmod(0o600)
    (top / "public").write_text("public")
    expected = trees.manifest(top)
    take(volume, "monday", "no-timestamp")
    run(["rm", "-rf", top / "d0", top / "public"])
    (top / "secret").chmod(0o644)
    top = top.rename(mount / "renamed")
    wait_for_snapshots(top, ["monday"])
    old = top / ".snaps/monday"
    trees.assert_same(expected, trees.manifest(old))
    assert ".snaps" not in os.listdir(top) and os.listdir(mount / ".snaps/monday") == ["top"]
    with User(1000).acting():
        assert (old / "public").read_text() == "public"
        expect_errno(errno.EACCES, (old / "secret").read_text)
    for change in ((old / "new").touch, (old / "public").unlink, (old / "new").mkdir, lambda: (old / "public").chmod(0),
                   lambda: (old / "public").rename(top / "public"), (top / ".snaps").rmdir):
        expect_errno(errno.EROFS, change)
    expect_errno(write_error, (old / "public").write_text, "new")
    run(["cp", "-a", old / "public", top])
    assert (top / "public").read_text() == "public"
    return top


@timeout(300)
def test_users_read_snapshots_in_every_directory(box):
    volume, mount = box.mounted_volume("acl", USS, bricks=2)
    node = volume.node
    top = check_snaps(volume, mount)
    (top / "later").mkdir()
    assert os.listdir(top / "later/.snaps") == []
    with GfapiClient(node, node, volume.name) as client:
        assert client.ask("getxattr", "/renamed/.snaps/monday/d0/../secret", "glusterfs.gfid.string") == "ok"
        assert client.ask("mkdir", "/renamed/.snaps/monday/new") == "EROFS"
    assert volume.processes("snapd") == {"Snapshot Daemon": True}
    os.kill(int(node.file("/run/gluster/vols/vol/vol-snapd.pid").read_text()), signal.SIGKILL)
    (top / "meanwhile").write_text("the volume works")
    wait_for_snapshots(top, ["monday"])
    with open(top / ".snaps/monday/public", "rb", buffering=0) as file:
        node.gluster("snapshot", "deactivate", "monday")
        wait_for_snapshots(top, [])
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)  # the kernel may have kept the pages
        expect_errno(errno.ESTALE, file.read)
    volume.set("auth.reject", node.address)
    assert "auth.addr.snapd-vol.reject" in (node.state / "vols/vol/vol-snapd.vol").read_text()


def objects_in(root):
    """{inode number: (path, parent's inode number, name, what a modification changes)}"""
    found = {}
    for path in root.rglob("*"):
        status = path.lstat()
        state = (status.st_mode, path.is_file() and path.read_bytes())
        found[status.st_ino] = (f"/{path.relative_to(root)}", path.parent.stat().st_ino, path.name, state)
    return found


@timeout(600)
def test_the_difference_of_two_snapshots_is_exact(box):
    volume, mount = box.mounted_volume(bricks=2)
    node, draws = volume.node, random.Random(1)

    def place():
        return mount.path.joinpath(*draws.choices("ab", k=draws.randrange(3)), draws.choice("abcdefgh"))

    def change(count):
        for _ in range(count):
            with contextlib.suppress(OSError):
                draws.choice((
                    lambda: place().write_bytes(draws.randbytes(9)), lambda: place().mkdir(), lambda: place().mkdir(),
                    lambda: place().rmdir(), lambda: place().unlink(), lambda: place().rename(place())))()
        return objects_in(mount.path)

    before = change(300)
    take(volume, "one", "no-timestamp")
    after = change(int(os.environ.get("ASHLAR_DIFF_OPERATIONS", "1000")))
    take(volume, "two", "no-timestamp")
    expected = {f"- {before[number][0]}" for number in before.keys() - after.keys()}
    expected |= {f"+ {after[number][0]}" for number in after.keys() - before.keys()}
    renamed_back = set()  # only their ctime differs
    for number in before.keys() & after.keys():
        old, new = before[number], after[number]
        if old[1:3] != new[1:3]:
            expected.add(f"R {old[0]} -> {new[0]}")
        if old[3] != new[3]:
            expected.add(f"M {new[0]}")
        elif old[1:3] == new[1:3] and new[3][1]:
            renamed_back.add(f"M {new[0]}")
    lines = node.gluster("snapshot", "diff", "one", "two").stdout.splitlines()
    assert set(lines) - renamed_back == expected and {"+", "-", "R"} <= {line[0] for line in lines}, lines
    document = json.loads(node.gluster("snapshot", "diff", "one", "two", "--json").stdout)
    assert len(document["snapDiff"]["change"]) == len(lines)
    assert node.gluster("snapshot", "diff", "two", "two").stdout == ""
    node.gluster("snapshot", "deactivate", "one")
    for name, why in (("one", "not active"), ("none", "does not exist")):
        assert why in node.gluster("snapshot", "diff", name, "two", check=False).stderr
