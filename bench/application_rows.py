"""The rows of the workloads in applications.py: their rates, and their sequential round trips."""

import contextlib
import functools
import re
import subprocess
import sys
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import applications as apps
from lib.network import CountingClient
from network_rows import Samples
from rows import Row, Sample, watched

Kind = type[apps.Workload]

_SETTLE_S = 2  # after the installation, so that no file counts as one that is being changed

# The round trips that Ashlar should not exceed, by volume and condition.
_TARGETS: dict[tuple[str, str], dict[Kind, float]] = {
    ("replica-3", "default"): {
        apps.Compiler: 42, apps.GitClone: 5.8, apps.GitStatus: 1.2, apps.GitCheckout: 12, apps.Rsync: 7.2,
        apps.SqliteInsert: 14, apps.SqliteWalInsert: 4, apps.SqliteSelect: 1, apps.Pgbench: 3.2,
        apps.ImageWrite: 1.3, apps.ImageDsyncWrite: 1.3, apps.ImageHoleWrite: 3, apps.Append: 2.5,
        apps.ImageConcurrentWrite: 1.7,
    },
    ("replica-3", "write delegations"): {apps.Rsync: 1.5},
    ("2x3", "default"): {apps.Compiler: 48, apps.DataSet: 0.3, apps.Rsync: 11},
    ("2x3", "brick down"): {apps.Compiler: 80, apps.DataSet: 0.3},
    ("disperse-4+2", "default"): {
        apps.SqliteSelect: 1, apps.ImageWrite: 2.3, apps.ImageDsyncWrite: 2.3, apps.SharedRecords: 2.5,
    },
}
# By the contender's name and --brick-down.
_CONDITIONS = {("ashlar", False): "default", ("ashlar", True): "brick down",
               ("ashlar:performance.delegations=write", False): "write delegations"}


@contextlib.contextmanager
def _mounted(contender: Any, node: Any) -> Iterator[Any]:
    """After a failure the mount stays, because a program may still use it. It ends with the sandbox."""
    mount = contender.new_mount(node)
    yield mount
    mount.unmount()


class _Trial:
    """Implements applications.Trial, apart from `measure`."""

    sample: Sample

    def __init__(self, contender: Any, workload: apps.Workload, node: Any) -> None:
        self._contender, self._node = contender, node
        self._workload = workload
        self._mounts: list[Any] = []

    @contextlib.contextmanager
    def client(self) -> Iterator[Path]:
        with _mounted(self._contender, self._node) as mount:
            self._mounts.append(mount)
            yield mount.path / self._workload.directory

    @contextlib.contextmanager
    def witness(self) -> Iterator[Path]:
        with _mounted(self._contender, self._contender.server) as mount:
            yield mount.path / self._workload.directory


class _TimedTrial(_Trial):
    def pids(self) -> dict[str, list[int]]:
        return {**self._contender.pids(), "client": [mount.client_pid() for mount in self._mounts]}

    def measure(self, operations: int, work: Callable[[], float | None], threads: int = 1) -> None:
        def timed() -> tuple[float, int, dict[str, float]]:
            began = time.monotonic()
            took_s = work() or time.monotonic() - began
            return operations / took_s, operations, {}

        self.sample = watched(self, timed)


class _CountedTrial(_Trial):
    def __init__(self, contender: Any, workload: apps.Workload, link: Any, note: Callable[[str], None]) -> None:
        super().__init__(contender, workload, link.node)
        self._link, self._note = link, note

    def measure(self, operations: int, work: Callable[[], float | None], threads: int = 1) -> None:
        self._note(f"{operations} operations begin")
        count = self._link.round_trips(work)
        self._note(f"the operations have ended after {count} round trips")
        self.sample = Sample(count * threads / operations, {}, {})


class _Installation:
    """The files of all wanted workloads. With --brick-down, a brick is killed after they have been written.

    They stay for all rounds. They are on new volumes, so that the rows about rebalance and memory do not see them.
    """

    def __init__(self, contender: Any, options: Namespace, wanted: set[Row]) -> None:
        kinds = [kind for kind in apps.WORKLOADS if wanted & {RATES.row_of[kind], ROUND_TRIPS.row_of[kind]}]
        self.workloads = [kind(contender.server.sandbox, options.sizes.application_scale) for kind in kinds]
        self._contenders = {is_sharded: contender.with_new_volume(options.sizes.shard_mib if is_sharded else None)
                            for is_sharded in {kind.needs_shards for kind in kinds}}
        for workload in {workload.directory: workload for workload in self.workloads}.values():
            owner = self.contender_of(workload)
            with _mounted(owner, owner.server) as mount:
                workload.install(mount.path / workload.directory)
        time.sleep(_SETTLE_S)
        if options.brick_down:
            for owner in set(self._contenders.values()):
                owner.kill_one_brick()

    def contender_of(self, workload: apps.Workload) -> Any:
        return self._contenders[workload.needs_shards]


_installations: dict[Any, _Installation] = {}


def _installation(contender: Any, options: Namespace, wanted: set[Row]) -> _Installation:
    if contender not in _installations:
        _installations[contender] = _Installation(contender, options, wanted)
    return _installations[contender]


class Rates:
    """The pass-through is left out: it has no servers, and its mounts share no locks."""

    name = "applications"
    row_of = {kind: Row(f"app: {kind.name}", kind.unit) for kind in apps.WORKLOADS}
    rows = list(row_of.values())

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        if not hasattr(contender, "server"):
            return
        installation = _installation(contender, options, wanted)
        for workload in installation.workloads:
            if (row := self.row_of[type(workload)]) in wanted:
                trial = _TimedTrial(installation.contender_of(workload), workload, contender.client)
                workload.run(trial)
                yield row, trial.sample


@contextlib.contextmanager
def traced(link: Any, folder: str | None, title: str) -> Iterator[Callable[[str], None]]:
    """Lists the requests of the link's host in a file, and yields a function that adds a note to it."""
    if folder is None:
        yield lambda note: None
        return
    Path(folder).mkdir(parents=True, exist_ok=True)
    output = Path(folder).resolve() / (re.sub(r"\W+", "-", title) + ".txt")
    argv = [sys.executable, "-B", Path(__file__).resolve().with_name("trace_calls.py"), link.counter, output]
    with link.node.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout.readline() == "ready\n", "the capture did not start"
        yield functools.partial(print, file=process.stdin, flush=True)
    assert process.returncode == 0, "the capture has failed"


class RoundTrips:
    """The link counts, so the figures hardly depend on the machine and one round is enough.

    The link waits until every process is idle, which the daemons of the peers rarely are. It also changes the TCP
    settings of all hosts, so this group runs after all others.
    """

    name = "application round trips"
    row_of = {kind: Row(f"app round trips: {kind.name}", "RT/op") for kind in apps.WORKLOADS}
    rows = list(row_of.values())

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        if not hasattr(contender, "volume") or options.size == "smoke" and contender.name.startswith("gluster"):
            return
        installation = _installation(contender, options, wanted)
        link = CountingClient(contender.server.sandbox, contender.server.product)
        for workload in installation.workloads:
            if (row := self.row_of[type(workload)]) in wanted:
                with traced(link, options.trace, f"{contender.name} {workload.name}") as note:
                    trial = _CountedTrial(installation.contender_of(workload), workload, link, note)
                    workload.run(trial)
                yield row, trial.sample

    def targets(self, contender_name: str, options: Namespace) -> dict[Row, float]:
        condition = _CONDITIONS.get((contender_name, options.brick_down))
        if condition is None or options.size == "smoke":
            return {}
        return {self.row_of[kind]: most for kind, most in _TARGETS.get((options.volume, condition), {}).items()}


RATES, ROUND_TRIPS = Rates(), RoundTrips()
