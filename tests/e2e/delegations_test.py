"""Delegations on real mounts. Their round trips are counted in tests/unit/xlators/performance/delegations."""

import errno
import itertools
import os
import re
import signal
import tempfile
import time

from lib import restarts
from lib.case import expect_errno
from lib.gfapi_client import GfapiClient
from lib.kinds import for_kinds
from lib.shell import is_alive, wait_for
from lib.tree_workloads import CHMOD, READ, REMOVE, RSYNC, UNTAR, Tree
from lib.volume import Volume

UNCACHED = "attribute-timeout=0,entry-timeout=0"


def fops_since_last_call(volume):
    """The names of the fops that reached the bricks, apart from renewals and releases."""
    profile = volume.node.gluster("volume", "profile", volume.name, "info", "incremental").stdout
    return set(re.findall(r" ([A-Z]{3,})$", profile, re.M)) - {"IPC", "RELEASE", "RELEASEDIR", "FORGET"}


def test_a_second_read_reaches_no_brick_and_a_dead_holder_delays_for_the_lease(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    writer = volume.node.mount(volume.node, volume.name, name="writer")
    holder = volume.node.mount(volume.node, volume.name, UNCACHED + ",acl", name="holder")
    volume.node.gluster("volume", "profile", volume.name, "start")
    with tempfile.TemporaryDirectory() as scratch:
        tree = Tree(scratch, 100)
        tree.run(UNTAR, writer.path)
        time.sleep(2)  # the writer releases its locks
        tree.run(READ, holder.path)
        tree.run(RSYNC, holder.path)
        assert "READDIRP" in fops_since_last_call(volume)
        tree.run(READ, holder.path)
        tree.run(RSYNC, holder.path)
        assert not (fops := fops_since_last_call(volume)), fops
    (writer / "tree/file1.c").write_text("new")
    assert (holder / "tree/file1.c").read_text() == "new"
    os.listdir(holder / "tree/part16")
    os.kill(holder.client_pid(), signal.SIGKILL)
    began = time.monotonic()
    (writer / "tree/part16/file17.c").unlink()
    assert time.monotonic() - began > 1, "the bricks did not wait for the lease"
    holder.abandon()


def test_another_client_sees_what_was_changed_under_write_delegations(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3, options=[("performance.delegations", "write")])
    writer = volume.node.mount(volume.node, volume.name, name="writer")
    other = volume.node.mount(volume.node, volume.name, UNCACHED, name="other")
    with tempfile.TemporaryDirectory() as scratch:
        tree = Tree(scratch, 210)
        tree.run(UNTAR, writer.path)
        dump = volume.statedump(writer.client_pid())
        assert int(re.search(r"^logged-changes=(\d+)", dump, re.M).group(1)) > 150 and "failed-changes=0" in dump
        tree.run(RSYNC, other.path)
        tree.run(READ, other.path)
        time.sleep(5)  # the reader's lease ends
        tree.run(CHMOD, writer.path)
        assert (other / "tree/part16/file17.c").stat().st_mode & 0o44 == 0
        tree.run(REMOVE, writer.path)
    assert os.listdir(other.path) == []


@for_kinds("plain", "as-systemd")
def umount_waits_for_the_changes_under_write_delegations(box, kind):
    delays = [("debug.delay-gen", "posix"), ("delay-gen.delay-percentage", "100"),
              ("delay-gen.delay-duration", "500000"), ("delay-gen.enable", "symlink")]
    volume = Volume.create(box.node(), options=[("performance.delegations", "write"), *delays])
    node = volume.node
    mount = node.mount(node, volume.name)
    if kind == "as-systemd" and not node.product.is_packaged:
        helpers = box.local("helpers")
        (helpers / "umount.fuse.glusterfs").symlink_to(node.product.prefix / "sbin/umount.fuse.glusterfs")
        node.run(["mount", "--bind", helpers, os.path.realpath("/sbin")])
    client, made = mount.client_pid(), []
    (mount / "work").mkdir()
    for number in range(10):
        (mount / f"work/file{number}").write_bytes(b"data")

    def link():
        made.append(f"work/link{len(made)}")
        (mount / made[-1]).symlink_to("file0")
        return not (volume.brick / made[-1]).is_symlink()

    wait_for("a change that is acknowledged before the brick has it", link)
    node.run(["umount", mount.path, *(["-c"] if kind == "as-systemd" else [])])
    missing = [name for name in made if not (volume.brick / name).is_symlink()]
    box.mounts.remove(mount)
    wait_for("the end of the client", lambda: not is_alive(client))
    assert not missing


def sync(directory):
    fd = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def lose_an_rmdir(volume, mkdir_and_sync, rmdir):
    """Returns a directory whose removal the client has acknowledged, and the brick refuses."""
    numbers = itertools.count()

    def attempt():
        name = f"work/{next(numbers)}"
        mkdir_and_sync(name)
        (volume.brick / name / "unknown-to-the-client").touch()
        return rmdir(name) and name

    mkdir_and_sync("work")
    return wait_for("an rmdir under a write delegation", attempt)


@for_kinds("graph-switch", "restart", "both")
def fsync_reports_a_failed_change_after(box, kind):
    volume = Volume.create(box.node(), options=[("performance.delegations", "write")])
    mount = volume.node.mount(volume.node, volume.name)

    def mkdir_and_sync(name):
        (mount / name).mkdir()
        sync(mount / name)

    def rmdir(name):
        (mount / name).rmdir()  # wait_for() repeats an attempt that fails
        return True

    kept = lose_an_rmdir(volume, mkdir_and_sync, rmdir)
    if kind != "restart":
        volume.set("performance.quick-read", "off")
        wait_for("the graph switch", lambda: "switched to graph" in mount.log())
    if kind != "graph-switch":
        restarts.restart(mount)
    wait_for("the end of the kernel's negative entry", (mount / kept).exists)
    for directory in (mount.path, mount / "work", mount / kept):
        expect_errno(errno.EIO, sync, directory)
        sync(directory)


def test_libgfapi_reports_a_failed_change_after_a_graph_switch(box):
    volume = Volume.create(box.node(), options=[("performance.delegations", "write")])
    with GfapiClient(volume.node, volume.node, volume.name) as program:
        assert program.ask("opendir", "/") == "ok"

        def mkdir_and_sync(name):
            assert [program.ask("mkdir", name), program.ask("fsyncdir")] == ["ok", "ok"]

        lose_an_rmdir(volume, mkdir_and_sync, lambda name: program.ask("rmdir", name) == "ok")
        volume.set("performance.quick-read", "off")
        wait_for("the graph switch", lambda: program.ask("volfile-has", "performance/quick-read") == "no")
        assert [program.ask("fsyncdir"), program.ask("fsyncdir")] == ["EIO", "ok"]
