"""Reads of a brick on the client's own host go past the brick (docs/internals/local-transport.md), and see the same."""

import fcntl
import mmap
import os
import random
import re
import time

from lib.case import only_ashlar
from lib.volume import Volume

BLOCK = 4096
BLOCKS = 64


def read_direct(file, block):
    """A block, past the kernel's cache of the mount."""
    buffer = mmap.mmap(-1, BLOCK)
    assert os.preadv(file, [buffer], block * BLOCK) == BLOCK
    return bytes(buffer)


def near_reads(volume, mount):
    time.sleep(1.1)  # statedumps are named by the second
    return int(re.search(r"^near-reads=(\d+)", volume.statedump(mount.client_pid()), re.M)[1])


def make_file(volume, mount):
    only_ashlar(volume, "sends every read to the brick")
    content = [random.randbytes(BLOCK) for _ in range(BLOCKS)]
    (mount / "f").write_bytes(b"".join(content))
    return content, os.open(mount / "f", os.O_RDONLY | os.O_DIRECT)


def read_until_near(volume, mount, file, content):
    before = near_reads(volume, mount)
    for _ in range(10):
        for block, expected in enumerate(content):
            assert read_direct(file, block) == expected
    assert near_reads(volume, mount) > before, "no read went past the brick"


def test_they_see_what_others_write(box):
    volume, mount = box.mounted_volume()
    other = volume.node.mount(volume.node, volume.name)
    content, file = make_file(volume, mount)
    read_until_near(volume, mount, file, content)
    writer = os.open(other / "f", os.O_RDWR)
    for _ in range(200):
        block = random.randrange(BLOCKS)
        content[block] = random.randbytes(BLOCK)
        os.pwrite(writer, content[block], block * BLOCK)
        os.fsync(writer)
        assert read_direct(file, block) == content[block]
    os.ftruncate(writer, BLOCK)
    assert os.preadv(file, [mmap.mmap(-1, BLOCK)], BLOCK) == 0
    os.close(writer)
    os.close(file)


def test_they_stop_while_the_brick_has_revoked_them(box):
    """The test takes the lock that a brick takes after a failed write-back."""
    volume, mount = box.mounted_volume()
    content, file = make_file(volume, mount)
    read_until_near(volume, mount, file, content)
    with open(volume.bricks[0] / "f", "rb") as stored:
        fcntl.lockf(stored, fcntl.LOCK_SH, 1, 2**63 - 1)
        before = near_reads(volume, mount)
        for block, expected in enumerate(content):
            assert read_direct(file, block) == expected
        assert near_reads(volume, mount) == before
    os.close(file)


def test_clients_speak_over_unix_sockets(box):
    """And are served again when the brick comes back."""
    volume, mount = box.mounted_volume()
    only_ashlar(volume, "has no such links")

    def link():
        """1: there is one · 1 more: large payloads stay where they are."""
        time.sleep(1.1)  # statedumps are named by the second
        dump = volume.statedump(mount.client_pid())
        return sum(int(n) for n in re.findall(r"^near-(?:link|memory)=(\d)", dump, re.M))

    assert link() == 2
    (mount / "f").write_bytes(b"x" * 3_000_000)
    volume.kill_brick()
    volume.restart_brick()
    assert (mount / "f").read_bytes() == b"x" * 3_000_000
    assert link() == 2
    volume.set("client.near-links", "off")
    volume.kill_brick()
    volume.restart_brick()
    assert (mount / "f").read_bytes() == b"x" * 3_000_000
    assert link() == 0


def test_a_dead_brick_serves_none(box):
    volume, mount = box.mounted_volume()
    content, file = make_file(volume, mount)
    read_until_near(volume, mount, file, content)
    volume.kill_brick()
    reader = os.fork()
    if reader == 0:
        os._exit(0 if read_direct(file, 3) == content[3] else 1)
    time.sleep(1)
    assert os.waitpid(reader, os.WNOHANG) == (0, 0), "a read was answered without the brick"
    volume.restart_brick()
    assert os.waitpid(reader, 0)[1] == 0
    read_until_near(volume, mount, file, content)
    os.close(file)


def test_a_profile_counts_all_reads(box):
    volume, mount = box.mounted_volume()
    content, file = make_file(volume, mount)
    read_until_near(volume, mount, file, content)
    volume.node.gluster("volume", "profile", volume.name, "start")
    time.sleep(6)  # as long as a client may go on without asking the brick
    before = near_reads(volume, mount)
    for _ in range(4):
        for block in range(BLOCKS):
            assert read_direct(file, block) == content[block]
    assert near_reads(volume, mount) == before
    volume.node.gluster("volume", "profile", volume.name, "stop")
    os.close(file)


def test_they_can_be_switched_off(box):
    volume = Volume.create(box.node())
    volume.set("client.near-reads", "off")
    mount = volume.node.mount(volume.node, volume.name)
    content, file = make_file(volume, mount)
    for _ in range(4):
        for block in range(BLOCKS):
            assert read_direct(file, block) == content[block]
    assert near_reads(volume, mount) == 0
    os.close(file)
