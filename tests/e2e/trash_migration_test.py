"""The trash keeps one complete copy of a file that is truncated or deleted while it migrates."""

import os
import stat

from lib import rebalance
from lib.kinds import create
from lib.shell import wait_for

DATA = os.urandom(4 << 20)


def check_trash_after(box, destroy):
    node = box.node()
    delays = [("debug.delay-gen", "locks"), ("delay-gen.enable", "read"), ("delay-gen.delay-percentage", "100"),
              ("delay-gen.delay-duration", "3000000")]
    volume = create(node, "single", [("features.trash", "on"), *delays])
    mount = node.mount(node, volume.name)
    (mount / "file").write_bytes(DATA)
    (mount / "file").chmod(0o640)
    rebalance.add_brick(volume)
    removal = ("remove-brick", volume.name, volume.brick_name(0))
    node.gluster("volume", *removal, "start")
    target = volume.bricks[1] / "file"
    wait_for("the incomplete target", lambda: target.exists() and target.stat().st_size > 0, poll_s=0.02)
    assert stat.S_IMODE(target.stat().st_mode) == stat.S_ISVTX

    destroy(mount / "file")
    volume.set("delay-gen.delay-duration", "1")
    for _ in range(2):  # the copy may appear after the first run has passed the trash
        rebalance.wait_until_done(volume, *removal)
        node.gluster("volume", *removal, "stop")
        node.gluster("volume", *removal, "start")
    assert rebalance.wait_until_done(volume, *removal)["statusStr"] == "completed"
    node.gluster("volume", *removal, "commit")
    kept = list((node.mount(node, volume.name) / ".trashcan").glob("file_*"))
    assert [(stat.S_IMODE(path.stat().st_mode), path.read_bytes() == DATA) for path in kept] == [(0o640, True)]


def test_a_migrating_file_is_truncated(box):
    check_trash_after(box, lambda path: os.truncate(path, 0))


def test_a_migrating_file_is_deleted(box):
    check_trash_after(box, os.unlink)
