"""Storage classes: their commands, and where a file is."""

import json
import os

from lib import rebalance
from lib.shell import wait_for

DISPERSE3 = ("disperse", "3", "redundancy", "1")
DISPERSE6 = ("disperse", "6", "redundancy", "2")


def command(volume, *words, **options):
    return volume.node.gluster("volume", "class", volume.name, *words, **options)


def add_class(volume, name, count, geometry=(), store=None, nodes=()):
    """Adds `count` bricks, and returns their indexes. They are on the volume's node, or one on each of `nodes`."""
    store = store or volume.bricks[-1].parent
    added = range(len(volume.bricks), len(volume.bricks) + count)
    paths = [store / f"{name}{index + 1}" for index in added]
    if nodes:
        volume.hosts.update(zip(paths, nodes))
    names = [f"{node.address}:{path}" for node, path in zip(nodes or [volume.node] * count, paths)]
    volume.node.gluster("volume", "add-brick", volume.name, "class", name, *geometry, *names, "force")
    volume.bricks += paths
    wait_for("the new bricks", lambda: all(map(volume.is_brick_up, added)))
    return added


def listed(volume):
    return json.loads(command(volume, "list", "--json").stdout)["volClasses"]


def status(volume):
    return json.loads(command(volume, "status", "--json").stdout)["volClassRun"]["aggregate"]


def wait_for_run(volume):
    """Returns the counters of the run, which must complete without failures."""
    rebalance.wait_until_done(volume, "class", volume.name)
    report = status(volume)
    assert (report["statusStr"], report["failures"]) == ("completed", 0), report
    return report


def run(volume, *words):
    command(volume, "start", *words)
    return wait_for_run(volume)


def class_of(path):
    return os.getxattr(path, "glusterfs.class").decode()


def classes_on_bricks(volume, folder=""):
    """{path: class} of the files and shards in `folder`. The directory of a brick with a label begins with it."""
    found = {}
    for brick in volume.bricks:
        name = brick.name.rstrip("0123456789").replace("brick", "default")
        for path in rebalance.data_files(brick / folder):
            assert found.setdefault(path, name) == name, f"{path} is in two classes"
    return found
