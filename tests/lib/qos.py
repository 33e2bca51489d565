"""`gluster volume qos`, and two users who read from a volume."""

import json
import mmap
import os
import time
from concurrent.futures import ThreadPoolExecutor

from lib.case import as_user
from lib.shell import wait_for
from lib.volume import Volume

RULED_USER, OTHER_USER = 1000, 1001
UNCACHED = [("performance.read-ahead-size", "0"), ("performance.delegations", "off")]


def qos(volume, *words, check=True):
    return volume.node.gluster("volume", "qos", volume.name, *words, check=check)


def rules(volume, verb):
    return json.loads(qos(volume, verb, "--json").stdout)["volQos"]["rule"]


def volume_with_rule(box, *rule, options=(), **layout):
    """Returns a volume and its mount. Both users have a file, and all bricks apply `rule` to RULED_USER."""
    volume = Volume.create(box.node(), options=[*UNCACHED, *options], **layout)
    mount = volume.node.mount(volume.node, volume.name)
    for uid in (RULED_USER, OTHER_USER):
        (mount / str(uid)).write_bytes(b"x" * (4 << 20))
        (mount / str(uid)).chmod(0o644)
    qos(volume, "set", "uid", RULED_USER, *rule)
    wait_for("the rule", lambda: len(rules(volume, "status")) == len(volume.bricks))
    return volume, mount


def count_reads(mount, uid, seconds, threads=1):
    """Reads that user's own file for some time, and returns the number of reads that ended within it."""
    result = mmap.mmap(-1, 8)
    directory, end = os.open(mount.path, os.O_PATH), time.monotonic() + seconds

    def read(_):
        descriptor = os.open(str(uid), os.O_RDONLY | os.O_DIRECT, dir_fd=directory)
        buffer, count = mmap.mmap(-1, 4096), 0
        while os.preadv(descriptor, [buffer], count * 37 % 1024 * 4096) and time.monotonic() < end:
            assert buffer[:] == b"x" * 4096
            count += 1
        return count

    def measure():
        with ThreadPoolExecutor(threads) as pool:
            result[:] = sum(pool.map(read, range(threads))).to_bytes(8, "little")

    as_user(uid, measure)
    os.close(directory)
    return int.from_bytes(result[:], "little")
