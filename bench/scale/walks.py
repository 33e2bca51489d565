"""The walks over all files of a brick: their system calls, their order on the disk, and their memory."""

import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

from costs.experiment import Experiment, Values, seconds_of
from lib import bitrot, prefill, quota, snapshots
from lib.shell import wait_for
from scale import volumes
from scale.frame import Cost, at_two_sizes, is_traced, peak_mib

# XFS reads inodes of 512 bytes in clusters of 16 KiB.
_INODES_PER_CLUSTER = 32
# The handle of a file, or the name that it has from prefill.
_FILE = re.compile(r'(?:[0-9a-f]{2}/([0-9a-f-]{36})|["/](f[0-9]+))"')
# A scan of the journal's reader returns the files that changed within a minute before its time.
_AGING_S = 62


def _scrub(volume: Any) -> None:
    bitrot.bitrot(volume, "scrub", "ondemand")
    wait_for("the scrub", lambda: _is_scrubber_idle(volume), timeout_s=3600, poll_s=0.5)


def _is_scrubber_idle(volume: Any) -> bool:
    return {brick["activity"] for node in bitrot.scrub_status(volume) for brick in node["brick"]} == {"idle"}


def _prepare_scrub(volume: Any) -> None:
    for verb in ("disable", "enable"):
        bitrot.bitrot(volume, verb)
    bitrot.bitrot(volume, "scrub-throttle", "aggressive")
    wait_for("the checksums", lambda: _is_scrubber_idle(volume), timeout_s=3600, poll_s=0.5)


def _finished_counts(volume: Any) -> int:
    return sum(len(re.findall(r"counted \d+ objects", log.read_text()))
               for log in (volume.node.logs / "bricks").glob("*.log"))


def _count_after(*words: str) -> Callable[[Any], None]:
    def count(volume: Any) -> None:
        wanted = _finished_counts(volume) + len(volume.bricks)
        quota.quota(volume, *words)
        wait_for("the count", lambda: _finished_counts(volume) >= wanted, timeout_s=3600, poll_s=0.2)

    return count


def _check(volume: Any) -> None:
    volume.node.gluster("volume", "check", volume.name, "min-age", "0", timeout_s=3600)


def _capture(volume: Any) -> None:
    snapshots.snapshot(volume.node, "create", f"s{time.time_ns()}", volume.name, timeout_s=3600)


def _prepare_journal_scan(volume: Any) -> None:
    """The journal begins after the time for which the reader asks, so the bricks must scan."""
    time.sleep(_AGING_S)
    volume.since_s = int(time.time())
    time.sleep(2)
    volume.set("changelog.changelog", "on")
    wait_for("the journals", lambda: all(any(brick.glob(".glusterfs/journal/*")) for brick in volume.bricks))


def _scan_for_journal(volume: Any) -> None:
    volume.node.run(["glusterfind", "query", volume.name, "/run/changes", "--since-time", volume.since_s],
                    timeout_s=3600)


def _walk(name: str, kind: str, walk: Callable[[Any], None], prepare: Callable[[Any], None] | None,
          **layout: Any) -> Experiment:
    """The order is that in which the first brick first touches each file. `layout` goes to filled_volume()."""

    @at_two_sizes(f"{name} on {kind}", Cost("changes of the inode cluster", "per file", at_most=0.2),
                  Cost("file system calls", "per file"), Cost("brick's memory", "MiB"), Cost("rate", "files/s"),
                  usual=100_000, smoke=200, needs=volumes.needs_of(kind, data_kib=4))
    def measure(box: Any, files: int) -> Values:
        volume, gfids = volumes.filled_volume(box, kind, files, b"old", **layout)
        inodes = {str(gfid): os.stat(prefill.handle_of(volume.brick, gfid)).st_ino for gfid in gfids}
        inodes |= {f"f{number}": inodes[str(gfid)] for number, gfid in enumerate(gfids)}
        volume.start()
        if prepare:
            prepare(volume)
        seconds, pid = seconds_of(walk, volume), volume.brick_pid()
        with tempfile.NamedTemporaryFile("r") as trace:
            words = ["strace", "-f", "-qq", "-s", "256", "-e", "trace=%file,getdents64", "-o", trace.name]
            with subprocess.Popen([*words, f"--attach={pid}"]) as tracer:
                try:
                    wait_for("strace", lambda: is_traced(pid))
                    walk(volume)
                finally:
                    tracer.send_signal(signal.SIGINT)
            calls = [line for line in trace if "resumed>" not in line]
        touched = (match[1] or match[2] for line in calls if (match := _FILE.search(line)))
        order = dict.fromkeys(inodes[file] for file in touched if file in inodes)
        clusters = [inode // _INODES_PER_CLUSTER for inode in order]
        assert len(clusters) == files
        yield sum(first != second for first, second in zip(clusters, clusters[1:])) / files
        yield len(calls) / files
        yield peak_mib(pid)
        yield files / seconds
        volume.stop()

    return measure


EXPERIMENTS = [experiment for kind in ("single", *volumes.KINDS) for experiment in (
    _walk("scrub", kind, _scrub, _prepare_scrub),
    _walk("quota count", kind, _count_after("recount"), _count_after("enable")),
    _walk("volume check", kind, _check, None))]
# None of these depends on the kind of the volume.
EXPERIMENTS += [_walk("snapshot", "single", _capture, None),
                _walk("snapshot of one ext4 directory", "single", _capture, None,
                      file_system="ext4", files_per_directory=sys.maxsize),
                _walk("journal scan", "single", _scan_for_journal, _prepare_journal_scan)]
