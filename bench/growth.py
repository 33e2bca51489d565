"""Rows about how much data moves when a distributed volume gains a brick and loses it again."""

import itertools
import os
from argparse import Namespace
from pathlib import Path
from typing import Any

from lib import rebalance
from lib.volume import Volume
from network_rows import Samples
from rows import Row, Sample

_ORIGINAL = Path("/usr/share")


def _copy_names(target: Path, files: int) -> None:
    """Recreates the first files of the original tree without their contents, on which placement does not depend."""
    walk = ((Path(folder), name) for folder, _, names in os.walk(_ORIGINAL) for name in names)
    for folder, group in itertools.groupby(itertools.islice(walk, files), key=lambda entry: entry[0]):
        copy = target / folder.relative_to(_ORIGINAL)
        copy.mkdir(parents=True, exist_ok=True)
        for _, name in group:
            os.mknod(copy / name)


def _places(volume: Any) -> dict[str, Path]:
    return {name: brick for brick in volume.bricks for name in rebalance.data_files(brick)}


def _run_task(volume: Any, *words: str) -> None:
    volume.node.gluster("volume", *words, "start")
    wait = rebalance.wait_until_done if volume.node.product.is_ashlar else rebalance.wait_until_theirs_is_done
    end = wait(volume, *words)
    assert end["statusStr"] == "completed" and end["failures"] == "0", end


class Growth:
    """A volume of its own grows by one brick. The brick is then removed, and the volume is rebalanced again."""

    def __init__(self, bricks: int) -> None:
        self._bricks = bricks
        self.name = f"growth from {bricks} to {bricks + 1}"
        self.rows = [Row(f"{self.name}: files moved, relative to the ideal", "x"),
                     Row(f"{self.name}: fullest brick, relative to the mean", "x"),
                     Row(f"{self.name} and back: other bricks' files moved", "%")]

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        if not hasattr(contender, "volume"):
            return
        node = contender.volume.node
        store = contender.volume.brick.parent / f"growth{self._bricks}"
        store.mkdir()
        volume = Volume.create(node, store.name, store, bricks=self._bricks)
        mount = node.mount(node, volume.name)
        _copy_names(mount.path, options.sizes.growth_files)
        mount.unmount()

        before = _places(volume)
        rebalance.add_brick(volume)
        _run_task(volume, "rebalance", volume.name)
        grown = _places(volume)
        assert grown.keys() == before.keys(), "the rebalance has changed the set of files"
        mean = len(before) / len(volume.bricks)
        yield self.rows[0], Sample(sum(grown[name] != brick for name, brick in before.items()) / mean, {}, {})
        yield self.rows[1], Sample(max(map(list(grown.values()).count, volume.bricks)) / mean, {}, {})

        if self.rows[2] in wanted:
            words = ("remove-brick", volume.name, volume.brick_name(self._bricks))
            _run_task(volume, *words)
            node.gluster("volume", *words, "commit")
            removed = volume.bricks.pop()
            _run_task(volume, "rebalance", volume.name)
            shrunk = _places(volume)
            others = [name for name, brick in grown.items() if brick != removed]
            yield self.rows[2], Sample(100 * sum(shrunk[name] != grown[name] for name in others) / len(others), {}, {})
        volume.stop()
        node.gluster("volume", "delete", volume.name)
