"""What is mounted on a file or a directory of a volume stays mounted."""

import os
import time
from contextlib import contextmanager

from lib.case import Skipped, only_ashlar
from lib.shell import has_linux, run


@contextmanager
def inner_mounts(box, mount):
    """Mounts a file and a directory into the volume, and checks them at the end."""
    outside = box.local("outside")
    (outside / "conf").write_text("configured")
    (mount / "conf").touch()
    (mount / "cache").mkdir()
    pairs = [(outside / "conf", mount / "conf"), (outside, mount / "cache")]
    for pair in pairs:
        run(["mount", "--bind", *pair])
    try:
        yield
        time.sleep(2)  # the client notifies the kernel in the background
        assert (mount / "conf").read_text() == (mount / "cache/conf").read_text() == "configured"
    finally:
        for _, target in pairs:
            run(["umount", target], check=False)


def create_files(mount):
    (mount / "many").mkdir()
    for number in range(700):
        (mount / "many" / str(number)).touch()


def test_they_outlast_the_notifications_of_the_bricks(box):
    options = [("features.cache-invalidation", "on"), ("network.inode-lru-limit", "100")]
    volume, mount = box.mounted_volume(volume_options=options)
    other = volume.node.mount(volume.node, volume.name)
    with inner_mounts(box, mount):
        os.link(other / "conf", other / "link")
        create_files(other)


def test_they_outlast_locks_and_the_eviction_of_inodes(box):
    if not has_linux(6, 18):
        raise Skipped("the kernel cannot free only unused names")
    volume, mount = box.mounted_volume("lru-limit=200")
    only_ashlar(volume, "detaches a mount on a file that it evicts")
    with inner_mounts(box, mount):
        create_files(mount)
        run(["flock", mount / "lock", "true"])
