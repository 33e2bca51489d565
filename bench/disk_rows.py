"""Runs the workloads of `tools/bench --disks` on one form of volume, and counts the disks' reads and flushes."""

import functools
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import contenders
import slow_disks
from cost_tables import DiskSample
from disk_workloads import LIMIT_S, Step, make_steps
from lib.shell import run, wait_for
from lib.volume import Volume

VOLUMES = ("replica-3", "2x3", "disperse-4+2")
SAMPLE, FIGURES = DiskSample, ("time_ms", "reads", "flushes")

_AFTERMATH_S = 2  # the counts include the work that a product postpones for this long
_START_S = 6  # the daemons of a volume connect and look for work
_AGE_S = 150  # a brick treats files as new until its second checkpoint
_KILLED_BRICK = 2


class _Contender:
    """A mounted volume that has a disk for each brick."""

    def __init__(self, box: Any, options: Namespace, name: str, disks: list[slow_disks.SlowDisk]) -> None:
        self.name, self._disks = name, disks
        kind, settings = contenders.parse_name(name)
        product = contenders.managed_products(box, options)[kind]
        self._server = box.node(product)
        self._client = contenders.client_node(box, product, options.round_trip_us) or self._server
        self._volume = Volume(self._server, "bench", *(disk.path / "brick" for disk in disks))
        bricks = map(self._volume.brick_name, range(len(disks)))
        self._server.gluster("volume", "create", "bench", *contenders.FORMS[options.volume][0], *bricks, "force")
        if not product.is_ashlar:  # Ashlar's direct writes wait for the bricks by default
            self._volume.set("performance.strict-o-direct", "on")
        for key, value in settings:
            contenders.set_option(self._volume, key, value)

    def start(self) -> None:
        self._volume.start()
        time.sleep(_START_S)
        self._mount = self._client.mount(self._server, "bench")
        self._volume.wait_for_bricks(self._mount, len(self._disks))
        self.top: Path = self._mount.path / "w"
        if not self.top.exists():
            for directory in ("mail/tmp", "mail/new", "down"):
                (self.top / directory).mkdir(parents=True)
        wait_for("idle disks", self._is_idle, timeout_s=LIMIT_S)

    def _is_idle(self) -> bool:
        before = self.requests()
        time.sleep(1)
        return self.requests() == before

    def requests(self) -> tuple[int, int]:
        """The reads and the flushes of all disks."""
        reads, flushes = zip(*(disk.requests() for disk in self._disks))
        return sum(reads), sum(flushes)

    def prepare(self, step: Step, old_at: float) -> None:
        if step.needs == "empty caches":
            self._mount.unmount()
            self._volume.stop()
            _for_all(lambda disk: disk.remount(step.read_ahead_kib), self._disks)
            self.start()
        elif step.needs == "old files":
            run(["sh", "-c", "tar -c tree mirror | cat >/dev/null"], cwd=self.top, timeout_s=LIMIT_S)
            time.sleep(max(_AFTERMATH_S, old_at - time.monotonic()))
        elif step.needs == "a brick down":
            self._volume.kill_brick(index=_KILLED_BRICK)
            self._volume.wait_for_bricks(self._mount, len(self._disks) - 1)
            time.sleep(_AFTERMATH_S)

    def _needs_heal(self) -> bool:
        """Reads the bricks' indices, because GlusterFS's `heal info` can take longer than the heal."""
        entries = (entry for brick in self._volume.bricks for entry in (brick / ".glusterfs/indices/xattrop").iterdir())
        return any(not entry.name.startswith("xattrop-") for entry in entries)

    def heal(self) -> None:
        assert not self._volume.is_brick_up(_KILLED_BRICK), "the killed brick has returned too early"
        self._server.gluster("volume", "start", "bench", "force")
        for _ in range(LIMIT_S):
            if not self._needs_heal():
                return
            # GlusterFS may need a further pass, and refuses while it is not ready for one.
            self._server.gluster("volume", "heal", "bench", check=False)
            time.sleep(1)
        raise AssertionError(f"the heal of {self.name} does not finish")


def _for_all(action: Callable[[Any], object], items: list[Any]) -> None:
    with ThreadPoolExecutor(len(items)) as pool:
        list(pool.map(action, items))


def measure(box: Any, options: Namespace) -> Iterator[DiskSample]:
    """The contenders prepare for each step together, and then take turns."""
    is_smoke = options.size == "smoke"
    files, source = 20 if is_smoke else 200, box.local("source")
    steps = make_steps(source, files, image_mib=4 if is_smoke else 64)
    bricks = contenders.FORMS[options.volume][1]
    disks = slow_disks.make(box, slow_disks.MODELS[options.disks], bricks * len(options.contenders))
    rivals = [_Contender(box, options, name, disks[number * bricks:][:bricks])
              for number, name in enumerate(options.contenders)]
    old_at = time.monotonic() + (0 if is_smoke else _AGE_S)

    def sample(rival: _Contender, row: str, operations: int, work: Callable[[], object]) -> DiskSample:
        before, began = rival.requests(), time.monotonic()
        work()
        time_ms = 1000 * (time.monotonic() - began) / operations
        time.sleep(0 if is_smoke else _AFTERMATH_S)
        reads, flushes = ((now - then) / operations for now, then in zip(rival.requests(), before))
        print(f"{row:24}{time_ms:8.2f} ms{reads:8.2f} reads{flushes:8.2f} flushes  {rival.name}", flush=True)
        return DiskSample(options.volume, row, rival.name, time_ms, reads, flushes)

    _for_all(_Contender.start, rivals)
    for step in steps:
        _for_all(functools.partial(_Contender.prepare, step=step, old_at=old_at), rivals)
        for rival in rivals:
            yield sample(rival, step.name, step.operations, functools.partial(step.work, rival.top))
    for rival in rivals:
        yield sample(rival, "Heal", 2 * files, rival.heal)
        run(["diff", "-r", source / "tree", rival.top / "down/tree"], timeout_s=LIMIT_S)
