"""Rows that count messages: the client's RPC calls to all bricks, and the kernel's requests to the client."""

import contextlib
import functools
import os
import subprocess
import sys
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from lib import tree_workloads
from lib.shell import run
from network_rows import Samples, original_tree
from rows import FILE_BYTES, Row, Sample

_FILES = 200
_DIRECTORIES = 40
_WRITTEN_MIB = 8
_SETTLE_S = 1.5  # releases and delayed unlocks follow the work, and belong to it
_TRACEPOINT = "fuse:fuse_request_send"
_TRACING = Path("/sys/kernel/tracing")


@contextlib.contextmanager
def call_counter(node: Any) -> Iterator[Callable[[], int]]:
    """Yields a function that returns how many calls the node has sent on its new connections."""
    argv = [sys.executable, Path(__file__).with_name("count_calls.py")]
    with node.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout.readline() == "ready\n", "the capture did not start"

        def calls() -> int:
            print(file=process.stdin, flush=True)
            return int(process.stdout.readline())

        yield calls


@functools.cache
def _has_tracepoint() -> bool:
    """The benchmark has its own mount namespace, so tracefs does not stay mounted."""
    if not os.path.ismount(_TRACING):
        run(["mount", "-t", "tracefs", "tracefs", _TRACING], check=False)
    exists = (_TRACING / "events" / _TRACEPOINT.replace(":", "/")).exists()
    if not exists:
        print(f"FUSE requests are not counted: this kernel has no tracepoint {_TRACEPOINT}", flush=True)
    return exists


def _fuse_requests(mount: Path, work: Callable[[], object]) -> int | None:
    """Calls `work`, and returns the number of requests that the mount got meanwhile."""
    if not _has_tracepoint():
        work()
        return None
    # A stat of the mount would be a request, and would fill the caches of a cold client.
    lines = map(str.split, Path("/proc/self/mountinfo").read_text().splitlines())
    major, minor = next(words[2] for words in lines if words[4] == str(mount)).split(":")
    argv = ["perf", "stat", "-a", "-x,", "--log-fd", "1", "-e", _TRACEPOINT,
            "--filter", f"connection == {int(major) << 20 | int(minor)}", "sh", "-c", "echo ready; cat"]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as perf:
        assert perf.stdout and perf.stdout.readline() == "ready\n", "perf did not start"
        work()
        return int(perf.communicate()[0].split(",")[0])


def _list_with_xattrs(folder: Path) -> None:
    """Makes the calls of `ls -l` in coreutils 9.4 and later."""
    for name in os.listdir(folder):
        os.lstat(folder / name)
        os.listxattr(folder / name, follow_symlinks=False)


def _create(folder: Path) -> None:
    folder.mkdir()
    for number in range(_FILES):
        (folder / f"file{number}").write_bytes(bytes(FILE_BYTES))
    run(["sync", folder])


def _make_directories(folder: Path) -> None:
    for number in range(_DIRECTORIES):
        (folder / f"directory{number}").mkdir()
    run(["sync", folder])


def _write(path: Path, *words: str) -> None:
    run(["fio", "--name=count", f"--filename={path}", f"--size={_WRITTEN_MIB}m", "--fallocate=none", "--end_fsync=1",
         *words], timeout_s=900)


# (name, operations, needs a new mount, work in the benchmark's directory)
_STEPS: list[tuple[str, int, bool, Callable[[Path], object]]] = [
    ("create 4K", _FILES, False, lambda top: _create(top / "files")),
    ("first ls -l", _FILES, True, lambda top: run(["ls", "-l", top / "files"])),
    ("first listing with llistxattr", _FILES, True, lambda top: _list_with_xattrs(top / "files")),
    ("mkdir", _DIRECTORIES, False, lambda top: _make_directories(top / "files")),
    ("stream write, MiB", _WRITTEN_MIB, False, lambda top: _write(top / "data", "--rw=write", "--bs=128k")),
    ("random write 4K, depth 16", (_WRITTEN_MIB << 20) // FILE_BYTES, False,
     lambda top: _write(top / "data", "--rw=randwrite", "--bs=4k", "--direct=1", "--ioengine=libaio", "--iodepth=16")),
]
_NAMES = [name for name, *_ in _STEPS] + [step.name for step in tree_workloads.STEPS]


class Counts:
    """Messages for each operation. They hardly depend on the machine, so one round is enough."""

    name = "counts"
    rows = [Row(f"counts: {kind}, {name}", "per op") for kind in ("RPCs", "FUSE requests") for name in _NAMES]

    def run(self, contender: Any, options: Namespace, wanted: set[Row]) -> Samples:
        if not hasattr(contender, "volume") or options.round_trip_us is None:
            return  # the peers have other protocols, and a local client sends no packets
        tree = original_tree(options.inside, options.sizes.tree_entries)
        steps = _STEPS + [(step.name, tree.entries, step.is_cold, functools.partial(tree.run, step))
                          for step in tree_workloads.STEPS]
        with call_counter(contender.client) as calls:
            contender.remount()
            (contender.path / self.name).mkdir()
            for index, (_, operations, is_cold, work) in enumerate(steps):
                if is_cold:
                    contender.remount()
                    time.sleep(_SETTLE_S)
                before = calls()
                requests = _fuse_requests(contender.path, functools.partial(self._settled, work, contender.path))
                yield self.rows[index], Sample((calls() - before) / operations, {}, {})
                if requests is not None:
                    yield self.rows[len(steps) + index], Sample(requests / operations, {}, {})
        run(["rm", "-rf", contender.path / self.name], timeout_s=900)

    def _settled(self, work: Callable[[Path], object], mount: Path) -> None:
        work(mount / self.name)
        time.sleep(_SETTLE_S)
