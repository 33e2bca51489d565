"""The time that gluster-clone takes for a large file on XFS."""

import os
from argparse import Namespace
from typing import Any

from costs.experiment import MIB, Experiment, Values, client_for, experiment, seconds_of, sized
from lib.clones import clone, used_bytes
from lib.disks import FORMS
from lib.volume import Volume
from rows import Row


def _clone(kind: str) -> Experiment:
    @experiment(f"clone, {kind}", Row("10 GiB", "s", at_most=2))
    def large_file(box: Any, options: Namespace) -> Values:
        piece, pieces = sized(options, 64, smoke=4) * MIB, sized(options, 160, smoke=5)
        node = box.node()
        form, bricks = FORMS[kind]
        volume = Volume.create(node, store=box.new_store(kind="xfs"), form=form, bricks=bricks)
        mount = client_for(node, options).mount(node, volume.name)
        # The source repeats one piece, so that it has many extents and needs no large disk.
        data = os.urandom(piece)
        (mount / "piece").write_bytes(data)
        with open(mount / "piece", "rb") as reader, open(mount / "source", "wb") as writer:
            for number in range(pieces):
                assert os.copy_file_range(reader.fileno(), writer.fileno(), piece, 0, number * piece) == piece
            os.fsync(writer.fileno())
        before = used_bytes(volume)
        yield seconds_of(clone, mount, mount / "source", mount / "clone")
        assert used_bytes(volume) - before < MIB
        with open(mount / "clone", "rb") as file:
            file.seek((pieces - 1) * piece)
            assert file.read() == data

    return large_file


EXPERIMENTS = [*map(_clone, ("single", "2x3", "2xdisperse"))]
