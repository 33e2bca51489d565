"""The memory of the CSI driver's processes. The image must have the driver (tools/build --csi)."""

import time
from argparse import Namespace
from pathlib import Path
from typing import Any

from costs.experiment import MIB, Values, experiment, sized
from lib import csi, trees
from lib.volume import Volume
from rows import Row


def _resident_mb(pid: int) -> float:
    """Includes the pages of shared libraries."""
    fields = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    return int(fields["VmRSS"].split()[0]) * 1024 / 1e6


@experiment("idle CSI driver", *(Row(role, "MB", at_most=50) for role in ("controller", "node plugin", "mounter")))
def idle_memory(box: Any, options: Namespace) -> Values:
    site = csi.Site(Volume.create(box.node(), form=("replica", "3"), bricks=3))
    worker = site.worker()
    for number in range(sized(options, 100, smoke=3)):
        claim = site.controller.create(f"pvc-{number}", mib=1024)
        worker.publish(claim, f"pod{number}")
    trees.make_tree(site.path(claim), sized(options, 100, smoke=20), bytes_max=2 * MIB)
    site.controller.delete(site.controller.create("clone", mib=1024, clone=claim))
    site.wait_until_emptied()
    time.sleep(2)
    for program in (site.controller, worker.plugin, worker.mounter):
        yield _resident_mb(program.process.pid)


EXPERIMENTS = [idle_memory]
