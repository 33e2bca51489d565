"""The requests that delegations save, while all bricks are up and while one is down."""

import os
import time
from argparse import Namespace
from pathlib import Path
from typing import Any

from costs.experiment import Values, experiment, sized
from counts import call_counter
from lib import network
from lib.volume import Volume
from rows import FILE_BYTES, Row

_BRICKS = 6
_SETTLE_S = 2  # delayed unlocks and releases follow the work


def _read_all(folder: Path, expected: dict[str, bytes]) -> None:
    assert {path.name: path.read_bytes() for path in folder.iterdir()} == expected
    time.sleep(_SETTLE_S)


@experiment("caching, second read of small files on 2 x 3",
            Row("all bricks up", "requests", at_most=100), Row("one brick down", "requests", at_most=100))
def second_read(box: Any, options: Namespace) -> Values:
    """Every third file is written again before each row, so that it blames the brick that is down."""
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=_BRICKS)
    writer = volume.node.mount(volume.node, volume.name)
    client = network.remote_node(box, options.round_trip_us or 0)
    contents = {f"file{number}": os.urandom(FILE_BYTES) for number in range(sized(options, 500, smoke=100))}
    (writer / "files").mkdir()
    for name, content in contents.items():
        (writer / "files" / name).write_bytes(content)
    with call_counter(client) as calls:
        reader = client.mount(volume.node, volume.name)
        for bricks in (_BRICKS, _BRICKS - 1):
            if bricks < _BRICKS:
                volume.kill_brick()
            for mount in (writer, reader):
                volume.wait_for_bricks(mount, bricks)
            for name in list(contents)[::3]:
                contents[name] = os.urandom(FILE_BYTES)
                (writer / "files" / name).write_bytes(contents[name])
            time.sleep(2 * _SETTLE_S)  # a recall makes the reader leave the directory alone for a while
            _read_all(reader / "files", contents)
            before = calls()
            _read_all(reader / "files", contents)
            yield calls() - before


EXPERIMENTS = [second_read]
