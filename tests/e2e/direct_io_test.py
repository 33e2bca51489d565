"""Mounts with direct-io-mode=enable: shared mappings, and writes of several threads (docs/internals/clients.md)."""

import mmap
import os
import platform
import re
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib.case import Skipped, only_ashlar
from lib.shell import run, wait_for
from lib.volume import Volume

PAGE = mmap.PAGESIZE


def _volume(box, linux):
    if tuple(map(int, re.findall(r"\d+", platform.release())[:2])) < linux:
        raise Skipped(f"needs Linux {linux[0]}.{linux[1]}")
    volume = Volume.create(box.node())
    only_ashlar(volume, "does not use this feature of the kernel")
    return volume


def _mount(volume):
    return volume.node.mount(volume.node, volume.name, "direct-io-mode=enable").path


def test_a_shared_mapping_agrees_with_reads_and_writes(box):
    volume = _volume(box, (6, 6))
    top, other = _mount(volume), _mount(volume)
    with open(top / "file", "w+b", buffering=0) as file:
        file.write(b"." * PAGE)
        with mmap.mmap(file.fileno(), PAGE) as mapped:
            mapped[0:1] = b"m"
            assert os.pread(file.fileno(), 3, 0) == b"m.."
            mapped[1:2] = b"n"
            os.pwrite(file.fileno(), b"w", 2)
            assert mapped[0:4] == b"mnw."
            mapped[3:4] = b"o"
    assert (other / "file").read_bytes() == b"mnwo".ljust(PAGE, b".")


def _expect_parallel_writes(volume, top, fd):
    os.ftruncate(fd, 2 * PAGE)
    waiting = Path(f"/sys/fs/fuse/connections/{os.minor(os.stat(top).st_dev)}/waiting")
    run(["mount", "-t", "fusectl", "none", "/sys/fs/fuse/connections"], check=False)
    brick = volume.brick_pid()
    with mmap.mmap(-1, PAGE) as data, ThreadPoolExecutor(2) as threads:
        data.write(b"x" * PAGE)
        os.pwrite(fd, data, 0)
        wait_for("the end of earlier requests", lambda: int(waiting.read_text()) == 0)
        os.kill(brick, signal.SIGSTOP)
        try:
            writes = [threads.submit(os.pwrite, fd, data, offset) for offset in (0, PAGE)]
            wait_for("two writes in the client", lambda: int(waiting.read_text()) == 2)
        finally:
            os.kill(brick, signal.SIGCONT)
        assert [write.result() for write in writes] == [PAGE, PAGE]
    assert (top / "file").read_bytes() == b"x" * (2 * PAGE)


def test_threads_write_to_one_file_in_parallel_with_o_direct(box):
    volume = _volume(box, (6, 2))
    top = _mount(volume)
    for flags in (os.O_CREAT | os.O_EXCL, 0):
        fd = os.open(top / "file", os.O_RDWR | os.O_DIRECT | os.O_DSYNC | flags)
        try:
            _expect_parallel_writes(volume, top, fd)
        finally:
            os.close(fd)
