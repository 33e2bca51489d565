"""A new or emptied brick is filled without `heal full`, however granular-entry-heal was set."""

import os
import shutil

from lib.case import quick
from lib.rolling import power_off
from lib.shell import wait_for
from lib.volume import Volume


def fills(box, setting, replica, change):
    """change  takes the volume and a new brick's directory; returns the directory that must fill"""
    node = box.node()
    volume = Volume.create(node, form=("replica", str(replica)), bricks=replica)
    words = ["volume", "heal", volume.name, "granular-entry-heal", setting]
    wait_for("the heal daemon to accept the setting", lambda: node.gluster(*words, check=False).returncode == 0)
    mount = node.mount(node, volume.name)
    names = ("top", "a/b/deep")
    (mount / "a/b").mkdir(parents=True)
    for name in names:
        (mount / name).write_text(name)
    mount.unmount()  # so that no lookup heals anything
    brick = change(volume, volume.brick.parent / "new")
    wait_for("the files on the new brick", lambda: all((brick / n).read_text() == n for n in names), timeout_s=60)


def replace_brick(volume, new):
    words = [volume.brick_name(1), f"{volume.node.address}:{new}", "commit", "force"]
    volume.node.gluster("volume", "replace-brick", volume.name, *words)
    return new


def reset_brick(volume, _):
    name = volume.brick_name(1)
    volume.node.gluster("volume", "reset-brick", volume.name, name, "start")
    shutil.rmtree(volume.bricks[1])
    volume.node.gluster("volume", "reset-brick", volume.name, name, name, "commit", "force")
    return volume.bricks[1]


def add_brick(volume, new):
    volume.node.gluster("volume", "add-brick", volume.name, "replica", "3", f"{volume.node.address}:{new}", "force")
    return new


@quick
def test_replace_brick_after_enable(box):
    fills(box, "enable", 3, replace_brick)


def test_replace_brick_after_disable(box):
    fills(box, "disable", 3, replace_brick)


def test_reset_brick_after_enable(box):
    fills(box, "enable", 3, reset_brick)


def test_add_brick_after_enable(box):
    fills(box, "enable", 2, add_brick)


def test_a_restart_of_glusterd_does_not_claim_an_empty_directory(box):
    """The directory may be the mount point of a disk that is not mounted."""
    node = box.node()
    volume = Volume.create(node, form=("replica", "3"), bricks=3)
    power_off([node])
    volume.bricks[0].rename(volume.bricks[0].with_name("unmounted"))
    volume.bricks[0].mkdir()
    node.start_glusterd()
    wait_for("the other bricks", lambda: volume.is_brick_up(1) and volume.is_brick_up(2))
    assert os.listxattr(volume.bricks[0]) == [] and not volume.is_brick_up(0)
