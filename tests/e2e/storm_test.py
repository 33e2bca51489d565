"""Programs work while bricks, self-heal daemons and clients are killed -9 and come back, every few seconds.

Never are more bricks of a group down than its type permits, and others are taken only once what the last ones missed
is healed: so every file has enough good copies or fragments at any time, nobody may see an error, and in the end every
brick has what it should.
ASHLAR_STORM_SECONDS says how long; 10 minutes (600) is the real thing.
"""

import os
import random
import signal
import subprocess
import sys
import time
from pathlib import Path
from xml.etree import ElementTree

from lib import fragments, trees
from lib.case import timeout
from lib.shell import is_alive, run, wait_for
from lib.volume import Volume

SECONDS = int(os.environ.get("ASHLAR_STORM_SECONDS", "30"))
LIMIT = timeout(SECONDS + 300)
PROGRAMS = Path(__file__).resolve().parent / "programs"
HEALED_WITHIN_S = 60


class Disturber:
    """Kills processes of the volume one after the other; `step` is one kill and its return. `spare`: so many bricks may be
    down at a time."""

    def __init__(self, box, volume, spare):
        self.volume, self.spare = volume, spare
        self.rng = random.Random(7)
        self.counts = {"bricks": 0, "self-heal daemons": 0, "clients": 0}
        self.box = box
        self.victim = self._mount_victim()

    def step(self):
        self.rng.choice((self.kill_bricks, self.kill_bricks, self.kill_healer, self.kill_client))()

    def kill_bricks(self):
        for index in self.rng.sample(range(len(self.volume.bricks)), self.spare):
            self.counts["bricks"] += 1
            self.volume.kill_brick(index=index)
            time.sleep(self.rng.uniform(0.2, 3))
        self.volume.start("force")
        time.sleep(4)  # by now every client is connected again
        missed = self.pending()
        deadline = time.monotonic() + 120
        while missed := self._still_missed(missed):
            assert time.monotonic() < deadline, f"not healed after 120 s: {self._marks(missed)}"
            time.sleep(0.5)

    def _marks(self, missed):
        """What each brick notes of these objects."""
        lines = []
        for gfid, path in missed.items():
            for brick in self.volume.bricks:
                copy = brick / ".glusterfs" / gfid[0:2] / gfid[2:4] / gfid
                marks = run(["getfattr", "-d", "-e", "hex", "-m", "trusted.(afr|ec)", copy], check=False).stdout.split()[3:]
                lines.append(f"{path} {brick.name}: {os.path.lexists(copy)} {marks}")
        return "\n".join(lines)

    def _still_missed(self, missed):
        pending = self.pending()
        return {gfid: path for gfid, path in missed.items() if gfid in pending}

    def pending(self):
        """What any brick says has to be healed: {gfid: path}."""
        words = ("volume", "heal", self.volume.name, "info", "--xml")
        out = self.volume.node.gluster(*words).stdout
        return {file.get("gfid"): file.text for file in ElementTree.fromstring(out).iter("file")}

    def kill_healer(self):
        path = self.volume.node.file(f"/run/gluster/shd/{self.volume.name}/{self.volume.name}-shd.pid")
        pid = int(path.read_text())
        if is_alive(pid):
            self.counts["self-heal daemons"] += 1
            os.kill(pid, signal.SIGKILL)
        wait_for("another self-heal daemon", lambda: path.read_text().strip() not in ("", str(pid)))

    def _mount_victim(self):
        mount = self.volume.node.mount(self.volume.node, self.volume.name)
        folder = mount / f"victim-{self.counts['clients']}"
        folder.mkdir()
        argv = [sys.executable, PROGRAMS / "name_storm.py", folder, "1000000", "1"]
        self.worker = subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        return mount

    def kill_client(self):
        """In the middle of its work, which nobody looks at any more."""
        self.counts["clients"] += 1
        self.retire()
        self.victim = self._mount_victim()

    def retire(self):
        self.victim.abandon()
        self.worker.kill()
        self.worker.wait()


def start_work(box, folders):
    """Eight threads of names, two of one file's bytes, and fio, on two mounts in turns."""
    exerciser = box.compile("file_exerciser.c")
    storms = [[sys.executable, PROGRAMS / "name_storm.py", None, SECONDS, n] for n in range(8)]
    files = [[exerciser, "file", SECONDS, n] for n in range(2)]
    fio = ["fio", "--name=verify", "--rw=randwrite", "--bsrange=4k-64k", "--size=32m", "--ioengine=psync",
           "--verify=crc32c", "--verify_fatal=1", "--do_verify=1", "--time_based", f"--runtime={SECONDS}",
           "--verify_backlog=64", "--thread=0", "--directory=."]  # fmt: skip
    work = []
    for number, argv in enumerate([*storms, *files, fio]):
        folder = folders[number % len(folders)] / f"work-{number}"
        folder.mkdir()
        argv = [str(folder if word is None else word) for word in argv]
        log = open(box.scratch / f"work-{number}.log", "w+")
        work.append((argv, subprocess.Popen(argv, cwd=folder, stdout=log, stderr=log), log))
    return work


def expect_success(work):
    wrong = []
    for argv, process, log in work:
        status = process.wait(timeout=SECONDS + 120)
        log.seek(0)
        text = log.read()
        print(f"{' '.join(argv)[-60:]}: exit {status}: {text[-300:]}")
        if status != 0:
            wrong.append(f"{' '.join(argv)}: exit {status}: {text[-1000:]}")
    assert not wrong, "\n".join(wrong)


def expect_equal(volume, copies):
    """But for the times of the bricks' own files: what clients see stands in an xattr."""
    for first in range(0, len(volume.bricks), copies):
        pictures = [trees.manifest(brick, times=False, skip=(".glusterfs",)) for brick in volume.bricks[first : first + copies]]
        for picture in pictures[1:]:
            trees.assert_same(pictures[0], picture)


def set_aside(volume):
    """What lost its name on a brick while heal was at work; the round after the last heal removes it."""
    return [path for brick in volume.bricks for path in Path(brick).glob(".glusterfs-anonymous-inode-*/*")]


def expect_clean(volume):
    try:
        wait_for("heal to clean up", lambda: not set_aside(volume), timeout_s=HEALED_WITHIN_S, poll_s=0.5)
    except AssertionError as error:
        raise AssertionError("\n".join([str(error), *(_whereabouts(volume, path) for path in set_aside(volume))])) from None


def _whereabouts(volume, path):
    """What each brick has of an object that is set aside: paths, and how many links."""
    here = [f"{path}:"]
    for brick in volume.bricks:
        handles = list((Path(brick) / ".glusterfs").rglob(f"*{path.name}*"))
        here += [f"  {handle} has {handle.lstat().st_nlink} links" for handle in handles]
    return "\n".join(here)


def storm(box, bricks, form, spare, expect_right):
    node = box.node()
    volume = Volume.create(node, form=form, bricks=bricks, options=[("cluster.heal-timeout", "5")])
    mounts = [node.mount(node, volume.name) for _ in range(2)]
    disturber = Disturber(box, volume, spare)
    work = start_work(box, [mount.path for mount in mounts])
    while any(process.poll() is None for _, process, _ in work):
        assert all(process.poll() in (None, 0) for _, process, _ in work), expect_success(work)
        disturber.step()
        time.sleep(disturber.rng.uniform(0.2, 2))
    disturber.retire()
    print("killed", ", ".join(f"{count} {what}" for what, count in disturber.counts.items()))
    expect_success(work)
    wait_for("an empty heal info", lambda: not disturber.pending(), timeout_s=HEALED_WITHIN_S, poll_s=0.5)
    expect_clean(volume)
    expect_right(volume, mounts[0].path)
    for mount in mounts:
        mount.unmount()


@LIMIT
def test_3_copies(box):
    storm(box, 3, ("replica", "3"), 1, lambda volume, _: expect_equal(volume, 3))


@LIMIT
def test_2_groups_of_3_copies(box):
    storm(box, 6, ("replica", "3"), 1, lambda volume, _: expect_equal(volume, 3))


def expect_right_fragments(volume, mount):
    # Heal info omits a directory while the killed client's lock on it remains, or while heal holds that lock.
    wait_for("empty heal indices", lambda: not fragments.waiting(volume.bricks), timeout_s=HEALED_WITHIN_S, poll_s=0.5)
    fragments.assert_right(mount, volume.bricks, 2)


@LIMIT
def test_fragments_without_any_2(box):
    storm(box, 6, ("disperse", "6", "redundancy", "2"), 2, expect_right_fragments)
