"""The time and the memory that `gluster volume check` needs for a volume without findings."""

import json
import os
import subprocess
from argparse import Namespace
from typing import Any

from costs.experiment import Values, experiment, seconds_of, sized
from lib import kinds
from lib.shell import run
from rows import Row

_FILES_PER_DIRECTORY = 200
_SHARD_BYTES = 4 << 20


@experiment("volume check", Row("time, relative to ls -lR", "x", at_most=1), Row("memory", "MiB", at_most=190))
def check_of_many_files(box: Any, options: Namespace) -> Values:
    volume = kinds.create(box.node(), "sharded-distribute")
    node, files = volume.node, sized(options, 200_000, smoke=2000)
    mount = node.mount(node, volume.name)
    for number in range(files):
        folder = mount / f"a{number // 10_000}" / f"b{number // _FILES_PER_DIRECTORY}"
        if number % _FILES_PER_DIRECTORY == 0:
            folder.mkdir(parents=True)
        descriptor = os.open(folder / f"file{number}", os.O_WRONLY | os.O_CREAT)
        if number % 100 == 0:
            os.pwrite(descriptor, b"in a shard", _SHARD_BYTES)
        os.close(descriptor)
    mount.unmount()

    listing_s = seconds_of(run, ["ls", "-lR", node.mount(node, volume.name).path])
    peaks_kib = []

    def check() -> None:
        words = [node.product.program("gluster"), "volume", "check", volume.name, "min-age", "0", "--json"]
        with node.start(words, stdout=subprocess.PIPE) as process:
            report = json.load(process.stdout)["volCheck"]
            peaks_kib.append(os.wait4(process.pid, 0)[2].ru_maxrss)  # it includes the children
        assert report["complete"] and not report["finding"] and report["objects"] >= files, report

    yield seconds_of(check) / listing_s
    yield peaks_kib[0] / 1024


EXPERIMENTS = [check_of_many_files]
