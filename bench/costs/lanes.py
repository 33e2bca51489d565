"""The most small operations that one mount or one brick can serve, and what lifts that limit.

A process serves them on one lane (docs/internals/many-cores.md). A limit is the number of operations for each second of
CPU time of the busiest lane, which is the rate that a machine with a core for each process could reach.
"""

import contextlib
import json
import os
import subprocess
import time
from argparse import Namespace
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from costs.experiment import MIB, Values, client_for, experiment, sized
from lib import gfapi
from lib.shell import run
from lib.volume import Volume
from rows import FILE_BYTES, Row

_THREADS, _DEPTH = 8, 64
_APPLICATIONS = _BRICKS = 4
_LANES = ("glusterfs", "glusterfsd", "gfapi-lane", "ashlar-lane", "ashlar-standby")  # names of threads
_SETTLE_S = 2.5  # a client does not keep the pages of a younger file


def _lane_time_s(pid: int) -> float:
    threads = [one for one in Path(f"/proc/{pid}/task").iterdir() if (one / "comm").read_text().strip() in _LANES]
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9


def _limits(work: Callable[[], int], *roles: list[int]) -> list[float]:
    """Runs `work`, which returns its number of operations, and returns the limit of each list of processes."""
    before = {pid: _lane_time_s(pid) for pids in roles for pid in pids}
    operations = work()
    return [operations / max(_lane_time_s(pid) - before[pid] for pid in pids) for pids in roles]


def _brick_pids(volume: Any) -> list[int]:
    return [volume.brick_pid(index) for index in range(len(volume.bricks))]


def _small_files(options: Namespace, phase: str, folder: Path, files: int) -> int:
    folder.mkdir(exist_ok=True)
    run([options.programs / "smallfile", phase, folder, files, _THREADS, FILE_BYTES], timeout_s=900)
    return files


def _write_image(options: Namespace, path: Path) -> None:
    with open(path, "wb") as file:
        file.write(os.urandom(MIB) * sized(options, 16, smoke=1))
        os.fsync(file.fileno())


def _fio(options: Namespace, mode: str, *words: str) -> list[str]:
    return ["fio", "--name=lanes", f"--rw={mode}", "--bs=4k", f"--iodepth={_DEPTH}", "--norandommap", "--time_based",
            f"--size={sized(options, 16, smoke=1)}m", f"--runtime={sized(options, 4000, smoke=200)}ms", "--thread",
            "--output-format=json", *words]


def _operations(fio_output: str) -> int:
    job = json.loads(fio_output[fio_output.index("{"):])["jobs"][0]
    assert not job["error"], f"fio failed: {fio_output}"
    return int(job["read"]["total_ios"] + job["write"]["total_ios"])


def _random_io(options: Namespace, mode: str, image: Path) -> int:
    return _operations(run(_fio(options, mode, "--ioengine=libaio", "--direct=1", f"--filename={image}")).stdout)


def _side_by_side(work: Callable[[Path], int], paths: Sequence[Path]) -> int:
    with ThreadPoolExecutor(len(paths)) as pool:
        return sum(pool.map(work, paths))


@experiment("limit of one lane",
            *(Row(f"{work}, {role}", "ops/s") for work in ("create 4K", "random write 4K", "random read 4K")
              for role in ("mount", "brick")),
            Row("read a cached file, mount", "ops/s"), Row("look up a missing name, mount", "ops/s"))
def one_lane(box: Any, options: Namespace) -> Values:
    """The volume is replica 3."""
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    mount = client_for(volume.node, options).mount(volume.node, volume.name)
    client, bricks = [mount.client_pid()], _brick_pids(volume)
    files, cached_files = sized(options, 8000, smoke=80), sized(options, 800, smoke=80)
    _small_files(options, "create", mount / "cached", cached_files)
    yield from _limits(lambda: _small_files(options, "create", mount / "new", files), client, bricks)
    _write_image(options, mount / "image")
    for mode in ("randwrite", "randread"):
        yield from _limits(lambda: _random_io(options, mode, mount / "image"), client, bricks)
    time.sleep(_SETTLE_S)
    for phase in ("read", "miss"):
        def repeat(times: int) -> int:
            return sum(_small_files(options, phase, mount / "cached", cached_files) for _ in range(times))

        repeat(2)
        yield from _limits(lambda: repeat(sized(options, 20, smoke=1)), client)


@experiment("limit of several lanes, create 4K", Row("one mount", "ops/s"), Row("one brick", "ops/s"),
            Row("a mount for each of four applications", "ops/s"), Row("four bricks on one disk", "ops/s"))
def creates(box: Any, options: Namespace) -> Values:
    """Four applications create files on a volume without redundancy."""
    server, files = box.node(), sized(options, 2000, smoke=40)
    client = client_for(server, options)

    def limits(name: str, mounts: int, bricks: int) -> list[float]:
        volume = Volume.create(server, name, bricks=bricks)
        mounted = [client.mount(server, name) for _ in range(mounts)]
        folders = [mounted[number % mounts] / str(number) for number in range(_APPLICATIONS)]
        return _limits(lambda: _side_by_side(lambda folder: _small_files(options, "create", folder, files), folders),
                       [mount.client_pid() for mount in mounted], _brick_pids(volume))

    yield from limits("plain", mounts=1, bricks=1)
    yield limits("mounts", mounts=_APPLICATIONS, bricks=1)[0]
    yield limits("bricks", mounts=1, bricks=_BRICKS)[1]


@experiment("limit of several lanes, random read 4K", Row("one mount", "ops/s"),
            Row("a mount for each of four applications", "ops/s"), Row("libgfapi in each of them", "ops/s"))
def reads(box: Any, options: Namespace) -> Values:
    """Four applications read from one brick."""
    volume = Volume.create(box.node())
    client = client_for(volume.node, options)
    mounted = [client.mount(volume.node, volume.name) for _ in range(_APPLICATIONS)]
    for number, mount in enumerate(mounted):
        _write_image(options, mount / str(number))
    for mounts in (1, _APPLICATIONS):
        images = [mounted[number % mounts] / str(number) for number in range(_APPLICATIONS)]
        yield from _limits(lambda: _side_by_side(lambda image: _random_io(options, "randread", image), images),
                           [mount.client_pid() for mount in mounted])
    gfapi.check_library(client, "/usr/bin/fio")
    argv = _fio(options, "randread", "--ioengine=gfapi_async", "--direct=1", f"--volume={volume.name}",
                f"--brick={volume.node.address}")
    programs = [client.start([*argv, f"--filename={number}"], stdout=subprocess.PIPE, text=True)
                for number in range(_APPLICATIONS)]
    busiest_s = 0.0
    while running := [program for program in programs if program.poll() is None]:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a thread has just ended
            busiest_s = max(busiest_s, *(_lane_time_s(program.pid) for program in running))
        time.sleep(0.05)
    yield sum(_operations(program.communicate()[0]) for program in programs) / busiest_s


EXPERIMENTS = [one_lane, creates, reads]
