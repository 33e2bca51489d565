"""`gluster volume bitrot`, and silent damage to the files of a brick."""

import json
import mmap
import os

from lib.shell import wait_for

BLOCK = 4096


def bitrot(volume, *words, **options):
    return volume.node.gluster("volume", "bitrot", volume.name, *words, **options)


def scrub_status(volume):
    """The report of each node."""
    return json.loads(bitrot(volume, "scrub", "status", "--json").stdout)["volBitrot"]["node"]


def total(volume, name):
    return sum(node[name] for node in scrub_status(volume))


def wait_until_idle(volume):
    def is_idle():
        return {brick["activity"] for node in scrub_status(volume) for brick in node["brick"]} == {"idle"}

    wait_for("idle scrubbers", is_idle, timeout_s=60, poll_s=0.2)


def enable(volume):
    bitrot(volume, "enable")
    bitrot(volume, "scrub-throttle", "aggressive")
    wait_until_idle(volume)


def scrub(volume):
    bitrot(volume, "scrub", "ondemand")
    wait_until_idle(volume)


def flip(path, offset):
    """Changes one bit of a file and keeps its times."""
    before = os.stat(path)
    with open(path, "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def read_direct(fd, offset, size=BLOCK):
    """Reads past the kernel's cache."""
    buffer = mmap.mmap(-1, size)
    return buffer[: os.preadv(fd, [buffer], offset)]
