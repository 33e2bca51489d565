"""Delegations on real mounts. Their round trips are counted in tests/unit/xlators/performance/delegations."""

import os
import re
import signal
import tempfile
import time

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
