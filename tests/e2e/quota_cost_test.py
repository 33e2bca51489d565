"""The CPU time that quota adds to creating, renaming and deleting files."""

import json
import os
import uuid

from lib.case import alone, timeout
from lib.costs import compare_turns
from lib.quota import quota, rows
from lib.volume import Volume

DEPTH, LIMITS = 8, 1000


def set_limits(volume, paths):
    """Writes the configuration directly, which is faster than a command for each limit."""
    quota(volume, "enable")
    volume.node.kill_glusterd()
    file = volume.node.state / "vols" / volume.name / "quota.json"
    stored = json.loads(file.read_text())
    stored["fields"]["limits"] = [
        {"account": str(uuid.UUID(bytes=os.getxattr(volume.brick / path, "trusted.gfid"))), "hard": 1 << 40}
        for path in paths]
    file.write_text(json.dumps(stored))
    volume.node.start_glusterd()
    quota(volume, "recount")
    assert len(rows(volume, "list")) == len(paths)


@alone
@timeout(300)
def test_a_thousand_limits_cost_little(box):
    node = box.node()
    chain = ["/".join("d" * level) for level in range(1, DEPTH + 1)]
    paths = chain + [str(number) for number in range(LIMITS - DEPTH)]
    sides = []
    for number, is_limited in enumerate((False, True, True, False)):
        volume = Volume.create(node, f"vol{number}")
        mount = node.mount(node, volume.name)
        for path in paths:
            (mount / path).mkdir()
        sides.append((is_limited, mount / chain[-1], (volume.brick_pid(), mount.client_pid())))
        if is_limited:
            set_limits(volume, paths)
    _, cpu = compare_turns(sides)
    assert cpu < 1.05
