"""Concurrent writes to a dispersed file share their requests to the bricks, also with other features on."""

import os
import random
import signal

from lib import bitrot, fragments, quota
from lib.case import quick, timeout
from lib.shell import wait_for

SIX = {"form": ("disperse", "6", "redundancy", "2"), "bricks": 6}
BLOCK, BLOCKS = 4096, 512


def data_version(volume, name):
    """Each change after the first under a lock raises it by 1."""
    return int.from_bytes(os.getxattr(volume.bricks[0] / name, "trusted.ec.version")[:8], "big")


def overwrite(fd, content, blocks):
    for block in blocks:
        data = os.urandom(BLOCK)
        assert os.pwrite(fd, data, block * BLOCK) == BLOCK
        content[block * BLOCK:(block + 1) * BLOCK] = data


@quick
@timeout(120)
def test_waiting_writes_take_one_version_step(box):
    volume, mount = box.mounted_volume(volume_options=(("disperse.eager-lock-timeout", "60"),), **SIX)
    content = bytearray(os.urandom(BLOCKS * BLOCK))
    fd = os.open(mount / "image", os.O_RDWR | os.O_CREAT)
    os.write(fd, content)
    os.fsync(fd)
    before = data_version(volume, "image")
    # write-behind acknowledges the writes, and they queue up behind the one that this brick holds up.
    stopped = volume.brick_pid(0)
    os.kill(stopped, signal.SIGSTOP)
    try:
        overwrite(fd, content, random.sample(range(0, BLOCKS, 2), 100))
    finally:
        os.kill(stopped, signal.SIGCONT)
    os.fsync(fd)
    assert 1 <= data_version(volume, "image") - before <= 5
    os.close(fd)
    for index in (1, 4):
        volume.kill_brick(index=index)
    assert (volume.node.mount(volume.node, volume.name) / "image").read_bytes() == content


@timeout(300)
def test_random_writes_survive_killed_bricks_with_quota_and_checksums(box):
    volume, mount = box.mounted_volume(**SIX)
    quota.quota(volume, "enable")
    quota.quota(volume, "limit-usage", "/", "1GB")
    bitrot.enable(volume)
    content = bytearray(BLOCKS * BLOCK)
    fd = os.open(mount / "image", os.O_RDWR | os.O_CREAT)
    os.ftruncate(fd, len(content))
    for index in (0, 3):
        overwrite(fd, content, random.choices(range(BLOCKS), k=1000))
        volume.kill_brick(index=index)
    overwrite(fd, content, random.choices(range(BLOCKS), k=1000))
    os.fsync(fd)
    os.close(fd)
    volume.start("force")

    def is_healed():
        volume.node.gluster("volume", "heal", volume.name, check=False)
        return not fragments.waiting(volume.bricks)

    wait_for("the heal", is_healed, timeout_s=120)
    for index in (1, 2):
        volume.kill_brick(index=index)
    assert (volume.node.mount(volume.node, volume.name) / "image").read_bytes() == content
