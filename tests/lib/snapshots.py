"""Snapshots, made and mounted through the product's own command line."""

import json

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
