"""What a rebalance costs each brick as the number of nodes grows."""

import os
import time
from collections import Counter
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from costs.experiment import Values
from lib.pool import PoolVolume, make_pool
from lib.rebalance import wait_until_done
from lib.shell import wait_for
from scale.frame import Cost, at_two_sizes
from scale.memory import Needs, processes

_DIRECTORIES = 60


def _requests(volume: Any) -> Counter[str]:
    """Returns the requests that all bricks have served, by their kind."""
    document = ElementTree.fromstring(volume.node.gluster("volume", "profile", volume.name, "info", "--xml").stdout)
    counts: Counter[str] = Counter()
    for fop in document.iterfind(".//cumulativeStats//fop"):
        counts[fop.findtext("name", "")] += int(fop.findtext("hits", "0"))
    return counts


@at_two_sizes("rebalance on more nodes", Cost("requests for each directory and brick", "requests", growth_at_most=1.5),
              Cost("syncs for each directory and brick", "requests", at_most=0.5, growth_at_most=1.5),
              Cost("time for each directory", "ms"), usual=30, smoke=20, needs=processes(3, largest=200))
def more_nodes(box: Any, count: int) -> Values:
    """The last node's brick is added to a volume whose directories have one file each."""
    nodes = make_pool(box, max(count, 2))
    volume = PoolVolume.across(nodes[:-1])
    mount = nodes[0].mount(nodes[0], volume.name)
    for number in range(_DIRECTORIES):
        (mount / f"d{number}").mkdir()
        (mount / f"d{number}/file").write_text("data")
    mount.unmount()
    nodes[0].gluster("volume", "profile", volume.name, "start")
    brick = box.new_store(kind="dir") / "brick"
    nodes[0].gluster("volume", "add-brick", volume.name, f"{nodes[-1].address}:{brick}", "force")
    wait_for("all bricks", lambda: volume.online() == len(nodes))
    before, began = _requests(volume), time.monotonic()
    nodes[0].gluster("volume", "rebalance", volume.name, "start")
    done = wait_until_done(volume, "rebalance", volume.name)
    taken_s = time.monotonic() - began
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    served = _requests(volume) - before
    yield served.total() / _DIRECTORIES / len(nodes)
    yield served["FSYNCDIR"] / _DIRECTORIES / len(nodes)
    yield 1000 * taken_s / _DIRECTORIES


def _flushes(bricks: list[Path]) -> int:
    """Returns the cache flushes that the bricks' disks have completed. Each journal commit needs one."""
    devices = [brick.stat().st_dev for brick in bricks]
    return sum(int(Path(f"/sys/dev/block/{os.major(one)}:{os.minor(one)}/stat").read_text().split()[15])
               for one in devices)


@at_two_sizes("rebalance of more directories",
              Cost("disk flushes for each directory and brick", "flushes", at_most=0.5), usual=3000, smoke=100,
              needs=Needs(largest=100_000, memory_kib=8))
def more_directories(box: Any, count: int) -> Values:
    """A third brick on XFS is added to a volume with empty directories, so no flush is due to a migration."""
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes[:-1], kind="xfs")
    mount = nodes[0].mount(nodes[0], volume.name)
    for number in range(count):
        (mount / f"d{number}").mkdir()
    mount.unmount()
    bricks = [*volume.bricks, box.new_store(kind="xfs") / "brick"]
    nodes[0].gluster("volume", "add-brick", volume.name, f"{nodes[-1].address}:{bricks[-1]}", "force")
    wait_for("all bricks", lambda: volume.online() == len(nodes))
    before = _flushes(bricks)
    nodes[0].gluster("volume", "rebalance", volume.name, "start")
    done = wait_until_done(volume, "rebalance", volume.name)
    assert done["statusStr"] == "completed" and done["failures"] == "0", done
    yield (_flushes(bricks) - before) / count / len(bricks)


EXPERIMENTS = [more_nodes, more_directories]
