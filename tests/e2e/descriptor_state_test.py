"""Requests whose meaning depends on the kernel's state: the flags of a descriptor or a rename, and the cached size."""

import fcntl
import mmap
import os
import subprocess
import tempfile

from lib.kinds import create, for_kinds
from lib.shell import wait_for

KINDS = ("single", "2x3", "disperse", "stripe", "sharded-replica3")


def two_mounts(box, kind, options=""):
    volume = create(box.node(), kind)
    return volume, *(volume.node.mount(volume.node, volume.name, options) for _ in range(2))


@for_kinds(*KINDS)
def only_appends_go_to_the_end(box, kind):
    volume, here, there = two_mounts(box, kind)
    (here / "file").write_bytes(b"a" * 8192)
    with open(here / "file", "a+b", buffering=0) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        with mmap.mmap(file.fileno(), 0) as mapping:
            mapping[:1] = b"M"
            mapping.flush()
        file.write(b"end")
        volume.set("performance.quick-read", "off")
        wait_for("the graph switch", lambda: "switched to graph" in here.log())
        fcntl.fcntl(file, fcntl.F_SETFL, 0)
        os.pwrite(file.fileno(), b"P", 1)
        assert os.copy_file_range(file.fileno(), file.fileno(), 1, 0, 2) == 1
    assert (there / "file").read_bytes() == b"MPM" + b"a" * 8189 + b"end"


@for_kinds(*KINDS)
def a_descriptor_appends_after_fcntl_has_set_the_flag(box, kind):
    _, here, there = two_mounts(box, kind)
    with open(here / "log", "wb", buffering=0) as file:
        file.write(b"1")
        fcntl.fcntl(file, fcntl.F_SETFL, os.O_APPEND)
        file.write(b"2")
        os.fsync(file.fileno())
        with open(there / "log", "ab") as other:
            other.write(b"3")
        file.write(b"4")
    assert (there / "log").read_bytes() == b"1234"
    with tempfile.TemporaryFile(dir=here.path, buffering=0) as deleted:
        fcntl.fcntl(deleted, fcntl.F_SETFL, os.O_APPEND)
        deleted.write(b"text")
        assert os.pread(deleted.fileno(), 9, 0) == b"text"


@for_kinds(*KINDS)
def of_two_clients_that_move_a_file_only_one_succeeds(box, kind):
    _, *mounts = two_mounts(box, kind)
    for number in range(30):
        (mounts[0] / f"job{number}").write_text("work")
        movers = [subprocess.Popen(["mv", mount / f"job{number}", mount / f"taken{number}.{index}"])
                  for index, mount in enumerate(mounts)]
        assert sorted(mover.wait() for mover in movers) == [0, 1]
    assert len(os.listdir(mounts[0].path)) == 30


def test_an_open_restores_the_size_after_a_short_read(box):
    _, here, there = two_mounts(box, "replica3", "entry-timeout=600,attribute-timeout=600")
    size = 1 << 20
    (there / "file").write_bytes(b"a" * size)
    with open(here / "file", "rb") as file:
        os.truncate(there / "file", 0)
        assert os.pread(file.fileno(), 4096, 0) == b""
    (there / "file").write_bytes(b"b" * size)
    source = os.open(here / "file", os.O_RDONLY)
    with tempfile.TemporaryFile() as copy:
        assert os.sendfile(copy.fileno(), source, 0, size) == size
    os.close(source)


def test_the_creator_of_a_worm_file_can_set_the_append_flag(box):
    _, mount = box.mounted_volume(volume_options=[("features.worm", "on")])
    with open(mount / "log", "wb", buffering=0) as file:
        fcntl.fcntl(file, fcntl.F_SETFL, os.O_APPEND)
        file.write(b"text")
    assert (mount / "log").read_bytes() == b"text"


def test_dirty_pages_are_not_a_hole(box):
    _, mount = box.mounted_volume()
    half = 1 << 20
    with open(mount / "file", "w+b", buffering=0) as file:
        file.truncate(2 * half)
        with mmap.mmap(file.fileno(), 0) as mapping:
            mapping[half] = 1
            assert 0 < os.lseek(file.fileno(), 0, os.SEEK_DATA) <= half
            mapping[0] = 1
            assert 0 < os.lseek(file.fileno(), 0, os.SEEK_HOLE) < half
