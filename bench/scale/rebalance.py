"""What a rebalance costs each brick as the number of nodes grows."""

import time
from collections import Counter
from typing import Any
from xml.etree import ElementTree

from costs.experiment import Values
from lib.pool import PoolVolume, make_pool
from lib.rebalance import wait_until_done
from lib.shell import wait_for
from scale.frame import Cost, at_two_sizes

_DIRECTORIES = 60


def _requests(volume: Any) -> Counter[str]:
    """Returns the requests that all bricks have served, by their kind."""
    document = ElementTree.fromstring(volume.node.gluster("volume", "profile", volume.name, "info", "--xml").stdout)
    counts: Counter[str] = Counter()
    for fop in document.iterfind(".//cumulativeStats//fop"):
        counts[fop.findtext("name", "")] += int(fop.findtext("hits", "0"))
    return counts


@at_two_sizes("rebalance on more nodes", Cost("requests for each directory and brick", "requests", growth_at_most=1.5),
              Cost("syncs for each directory and brick", "requests", growth_at_most=1.5),
              Cost("time for each directory", "ms"), usual=30, smoke=20)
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


EXPERIMENTS = [more_nodes]
