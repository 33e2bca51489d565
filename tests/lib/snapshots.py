"""Snapshots, made and mounted through the product's own command line."""

import json
import os
import random
from concurrent.futures import ThreadPoolExecutor

from lib.shell import wait_for


def snapshot(node, *words, **options):
    """Runs `gluster snapshot`; see Node.gluster."""
    return node.gluster("snapshot", *words, **options)


def take(volume, name, activate=False):
    """Takes a snapshot with exactly that name."""
    snapshot(volume.node, "create", name, volume.name, "no-timestamp")
    if activate:
        snapshot(volume.node, "activate", name)


def names(node, *volume):
    """The names of the complete snapshots, oldest first."""
    return json.loads(snapshot(node, "list", *volume, "--json").stdout)["snapList"]["snapshot"]


def mount_snapshot(volume, name, node=None, options=""):
    """Mounts an active snapshot on `node`, by default on the volume's."""
    return (node or volume.node).mount(volume.node, f"snaps/{name}/{volume.name}", options)


def copies(brick, kind="snaps"):
    """The snapshots, or with "clones" the clones, in a brick directory, finished or not."""
    return sorted(path.name for path in (brick / ".glusterfs" / kind).glob("*"))


def wait_for_copies(volume, count, timeout_s=40):
    """Waits until each brick holds `count` snapshots and nothing unfinished."""

    def is_clean(brick):
        found = copies(brick)
        return len(found) == count and not any("." in name for name in found)

    wait_for(f"{count} snapshots on each brick", lambda: all(map(is_clean, volume.bricks)), timeout_s=timeout_s)


def write_random(path, mib):
    with open(path, "wb") as file:
        for _ in range(mib):
            file.write(random.randbytes(1 << 20))
        file.flush()
        os.fsync(file.fileno())


def changes_during_a_snapshot(volume, mount, files, image_mib):
    """Fills the volume and takes a snapshot. Until that is complete, it yields functions that each make one change."""
    (mount / "many").mkdir()
    for number in range(files):
        (mount / f"many/{number}").write_bytes(b"x" * 1000)
    write_random(mount / "image", image_mib)
    image = os.open(mount / "image", os.O_WRONLY)

    def overwrite():
        os.pwrite(image, b"y" * 4096, random.randrange(image_mib << 20))
        os.close(os.dup(image))  # waits for write-behind

    def rename():
        name = mount / f"many/{random.randrange(files)}"
        name.rename(mount / "aside")
        (mount / "aside").rename(name)

    with ThreadPoolExecutor(1) as thread:
        created = thread.submit(snapshot, volume.node, "create", "snap", volume.name, "no-timestamp", timeout_s=900)
        while not created.done():
            yield random.choice([overwrite, rename])
        created.result()
    os.close(image)
