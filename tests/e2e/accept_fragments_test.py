"""An administrator accepts the fragments of a dispersed file that cannot be rolled back."""

import errno
import os

from lib import fragments
from lib.case import expect_errno
from lib.disks import DiskVolume


def accept(volume, path):
    return volume.node.gluster("volume", "heal", volume.name, "split-brain", "accept-fragments", path, check=False)


def assert_refused(result, reason):
    assert result.returncode != 0 and reason in result.stdout, result


def test_accepted_fragments_are_readable_and_redundant(box):
    volume, mount = box.mounted_volume(form=("disperse", "3", "redundancy", "1"), bricks=3)
    volume = DiskVolume(volume.node, volume.name, *volume.bricks)
    data = os.urandom(300_000)
    (mount / "image").write_bytes(data)
    mount.unmount()
    volume.wait_until_healed()
    assert_refused(accept(volume, "/image"), "enough good fragments")
    assert_refused(accept(volume, "/"), "not a regular file")
    assert_refused(accept(volume, "/missing"), "No such file")

    for brick in volume.bricks:
        os.setxattr(brick / "image", "trusted.ec.synced", b"\xff")  # a damaged mark vouches for nothing
    mount = volume.node.mount(volume.node, volume.name)
    expect_errno(errno.EIO, (mount / "image").read_bytes)
    assert accept(volume, "/image").stdout == "Healed /image.\n"
    assert (mount / "image").read_bytes() == data
    volume.wait_until_healed()
    fragments.assert_right(mount.path, volume.bricks, 1)


def test_a_volume_without_fragments_is_refused(box):
    volume, _ = box.mounted_volume()
    assert_refused(accept(volume, "/image"), "is not dispersed")
