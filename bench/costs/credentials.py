"""The cost of a secured pool, whose clients connect with TLS."""

from argparse import Namespace
from typing import Any

from costs.checksums import compare_files_and_streams
from costs.experiment import Values, client_for, experiment
from costs.turns import SETTINGS, side_of
from lib.credentials import authorize
from lib.disks import DiskVolume
from rows import Row


@experiment("secured pool", Row("small files, time", "x"), Row("small files, CPU time", "x"),
            Row("stream, time", "x"), Row("stream, CPU time", "x"))
def secured_pool(box: Any, options: Namespace) -> Values:
    nodes = {is_on: box.node() for is_on in (False, True)}
    nodes[True].gluster("pool", "secure")
    sides = []
    for number, is_on in enumerate(SETTINGS):
        node = nodes[is_on]
        volume = DiskVolume.on_disks(node, "single", name=f"vol{number}")
        credential = f"credential={authorize(volume, 'bench')}" if is_on else ""
        sides.append(side_of(is_on, volume, client_for(node, options).mount(node, volume.name, credential)))
    return compare_files_and_streams(sides, options)


EXPERIMENTS = [secured_pool]
