"""The cost of the records that make changes of names atomic."""

import functools
from argparse import Namespace
from pathlib import Path
from typing import Any

from costs.experiment import Values, client_for, experiment, sized
from costs.turns import FILES, SETTINGS, compare_turns, side_of
from lib.disks import DiskVolume
from rows import Row

_TIME_RATIO_MAX = 1 / 0.9  # a tenth of the rate


def _create(folder: Path) -> None:
    for number in range(FILES):
        (folder / f"new{number}").write_bytes(b"x" * 4096)


def _rename(folder: Path) -> None:
    for number in range(FILES):
        (folder / f"new{number}").rename(folder / f"old{number}")


def _delete(folder: Path) -> None:
    for number in range(FILES):
        (folder / f"old{number}").unlink()


_STEPS = {"create": _create, "rename": _rename, "delete": _delete}


def _prepare_for(step: str, folder: Path) -> None:
    for path in folder.iterdir():
        path.unlink()
    for name, work in _STEPS.items():
        if name == step:
            return
        work(folder)


def _measure(form: str, box: Any, options: Namespace) -> Values:
    node = box.node()
    client = client_for(node, options)
    sides = []
    for number, is_on in enumerate(SETTINGS):
        setting = ("debug.name-records", "on" if is_on else "off")
        volume = DiskVolume.on_disks(node, form, options=[setting], name=f"vol{number}")
        mount = client.mount(node, volume.name)
        volume.wait_for_bricks(mount, len(volume.bricks))
        (mount / "files").mkdir()
        sides.append(side_of(is_on, volume, mount, "files"))
    for step, work in _STEPS.items():
        yield from compare_turns(sides, rounds=sized(options, 7, 1), turns=sized(options, 3, 1), work=work,
                                 prepare=functools.partial(_prepare_for, step))


_ROWS = [row for step in _STEPS
         for row in (Row(f"{step}, time", "x", at_most=_TIME_RATIO_MAX), Row(f"{step}, CPU time", "x"))]
EXPERIMENTS = [experiment(f"atomic names on {name}", *_ROWS)(functools.partial(_measure, form))
               for name, form in (("replica 3", "replica3"), ("4+2", "disperse6"))]
