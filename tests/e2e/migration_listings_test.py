"""A listing has each file exactly once while files migrate, or fails (docs/internals/distribution.md)."""

import ctypes
import errno
import itertools
import os
import struct
from concurrent.futures import ThreadPoolExecutor

from lib import classes, kinds, rebalance, s3
from lib.case import expect_errno, timeout
from lib.classes import add_class, command
from lib.gfapi_client import GfapiClient
from lib.kinds import for_kinds
from lib.volume import Volume

# Long names, so that a few files exceed what the C library, the kernel and libgfapi read at once.
NAMES = [f"{number:04}{'x' * 240}" for number in range(1200)]
# With a delegation, a mount would read the whole directory at once.
FAST = [("qos.background-share", "100"), ("rebalance.ensure-durability", "off"), ("performance.delegations", "off")]


def mount(volume):
    return volume.node.mount(volume.node, volume.name)


def fill(directory):
    directory.mkdir(exist_ok=True)
    for name in NAMES[:10]:
        (directory / name).symlink_to("somewhere")
    for name in NAMES[10:]:
        (directory / name).touch()


class SlowReaders:
    """Listings through a mount and through libgfapi that have read the first names, and wait."""

    def __init__(self, volume, count):
        self.entries = os.scandir(mount(volume) / "dir")
        self.names = [entry.name for entry in itertools.islice(self.entries, count)]
        self.program = GfapiClient(volume.node, volume.node, volume.name)
        assert self.program.ask("opendir", "/dir") == "ok"
        self.program_names = self.program.ask("readdir", count).split()[1:]

    def assert_complete(self):
        with self.entries, self.program:
            self.names += [entry.name for entry in self.entries]
            status, *rest = self.program.ask("readdir", 10 * len(NAMES)).split()
        assert sorted(name[:4] for name in self.names) == [name[:4] for name in NAMES]
        assert status == "ok"
        assert sorted(name[:4] for name in self.program_names + rest) == [".", "..", *(name[:4] for name in NAMES)]


@for_kinds("distribute", "2x3", "2xdisperse")
def slow_listings_survive_remove_brick(box, kind):
    volume = kinds.create(box.node(), kind, FAST)
    fill(mount(volume) / "dir")
    readers = SlowReaders(volume, 650)
    words = ("remove-brick", "vol", *map(volume.brick_name, range(len(volume.bricks) // 2, len(volume.bricks))))
    volume.node.gluster("volume", *words, "start")
    assert int(rebalance.wait_until_done(volume, *words)["files"]) > 100
    readers.assert_complete()


@for_kinds("distribute", "2x3")
def a_library_listing_through_several_descriptors_survives_remove_brick(box, kind):
    volume = kinds.create(box.node(), kind, FAST)
    fill(mount(volume) / "dir")
    with GfapiClient(volume.node, volume.node, volume.name) as program:
        assert program.ask("opendir", "/dir") == "ok"
        names = program.ask("readdir", 650).split()[1:]
        words = ("remove-brick", "vol", *map(volume.brick_name, range(len(volume.bricks) // 2, len(volume.bricks))))
        volume.node.gluster("volume", *words, "start")
        assert int(rebalance.wait_until_done(volume, *words)["files"]) > 100
        while True:
            assert program.ask("reopendir", "/dir") == "ok"
            status, *part = program.ask("readdir", 100).split()
            assert status == "ok"
            if not part:
                break
            names += part
    assert sorted(name[:4] for name in names) == [".", "..", *(name[:4] for name in NAMES)]


def names_in_parts(directory, closes_late):
    """Lists as the kernel's NFS server does: through a new descriptor for each part, of which it drops the end."""
    libc, buffer, offset, fds = ctypes.CDLL(None, use_errno=True), ctypes.create_string_buffer(4096), 0, []
    try:
        while True:
            fds.append(os.open(directory, os.O_RDONLY))
            os.lseek(fds[-1], offset, os.SEEK_SET)
            size = libc.getdents64(fds[-1], buffer, len(buffer))
            if size < 0:
                raise OSError(ctypes.get_errno(), "getdents64")
            if size == 0:
                return
            if len(fds) > closes_late:
                os.close(fds.pop(0))
            at = 0
            while at < size * 3 / 4:
                _, offset, length = struct.unpack_from("QqH", buffer, at)
                yield buffer.raw[at + 19:].partition(b"\0")[0].decode()
                at += length
    finally:
        for fd in fds:
            os.close(fd)


@timeout(300)
def test_a_listing_through_several_descriptors_of_a_mount_is_complete_or_fails(box):
    volume = Volume.create(box.node(), bricks=2, options=FAST)
    top = mount(volume)
    fill(top / "dir")
    readers = [names_in_parts(mount(volume) / "dir", closes_late) for closes_late in (False, True)]
    begun = [list(itertools.islice(reader, 750)) for reader in readers]
    words = ("remove-brick", "vol", volume.brick_name(1))
    volume.node.gluster("volume", *words, "start")
    assert int(rebalance.wait_until_done(volume, *words)["files"]) > 100
    for names, reader in zip(begun, readers):
        assert sorted(name[:4] for name in [*names, *reader]) == [".", "..", *(name[:4] for name in NAMES)]
    volume.node.gluster("volume", *words, "stop")
    reader = names_in_parts(top / "dir", False)
    next(reader)
    rebalance.add_brick(volume)
    volume.wait_for_bricks(top, 3)
    expect_errno(errno.ESTALE, list, reader)


@for_kinds("distribute", "stripe")
def slow_listings_survive_a_rebalance(box, kind):
    volume = kinds.create(box.node(), kind, FAST)
    fill(mount(volume) / "dir")
    rebalance.add_brick(volume, 2)
    readers = SlowReaders(volume, 400)
    volume.node.gluster("volume", "rebalance", "vol", "start", "force")
    assert int(rebalance.wait_until_done(volume, "rebalance", "vol")["files"]) > 100
    readers.assert_complete()


@timeout(180)
def test_slow_listings_survive_runs_in_both_directions_and_a_restarted_brick(box):
    volume = Volume.create(box.node(), options=FAST)
    add_class(volume, "cold", 1)
    top = mount(volume)
    fill(top / "dir")
    command(volume, "rule", "add", "half", "cold", "name", "*[13579]x*")
    classes.run(volume)
    readers = SlowReaders(volume, 650)
    command(volume, "rule", "remove", "half")
    command(volume, "rule", "add", "others", "cold", "name", "*[02468]x*")
    assert classes.run(volume)["files"] > 200
    volume.kill_brick(index=1)
    volume.start("force")
    for one in box.mounts:
        volume.wait_for_bricks(one, 2)
    readers.assert_complete()


@timeout(180)
def test_listings_during_a_class_run(box):
    volume = Volume.create(box.node(), options=FAST[:1])
    add_class(volume, "ssd", 1)
    _, client = s3.with_bucket(volume)
    command(volume, "set", "/bucket", "ssd")
    bucket = mount(volume) / "bucket"
    names = NAMES[:400]
    for name in names:
        (bucket / name).touch()
    command(volume, "unset", "/bucket")
    listings = 0
    with ThreadPoolExecutor(1) as threads:
        moving = threads.submit(classes.run, volume)
        while not moving.done():
            assert sorted(name[:4] for name in os.listdir(bucket)) == [name[:4] for name in names]
            assert list(client.listing("/bucket")) == names
            listings += 1
    assert moving.result()["files"] == len(names) and listings > 1


def test_a_listing_fails_if_the_bricks_change(box):
    volume = Volume.create(box.node(), bricks=2)
    top = mount(volume)
    fill(top / "dir")
    with os.scandir(top / "dir") as entries:
        next(entries)
        rebalance.add_brick(volume)
        volume.wait_for_bricks(top, 3)
        expect_errno(errno.ESTALE, list, entries)
    assert sorted(os.listdir(top / "dir")) == NAMES
