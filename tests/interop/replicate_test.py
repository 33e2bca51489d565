"""Replicated volumes between the products: clients of both on one volume, and each product healing what
clients of the other one left behind."""

import itertools
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from interop import pairs
from interop.handover_test import bring_up, change, shut_down
from lib import copies, trees
from lib.brick_check import assert_sound
from lib.case import timeout
from lib.shell import wait_for

REPLICA = {"form": ("replica", "3"), "bricks": 3}
ARBITER = {"form": ("replica", "3", "arbiter", "1"), "bricks": 3}
TWO_SETS = {"form": ("replica", "3"), "bricks": 6}


def arbiter_of(form):
    return 2 if form is ARBITER else None


# -- clients of both on one volume ----------------------------------------------------------------


def check_clients(box, server, form):
    pair = pairs.Pair(box, server, **form)
    pairs.check_trees(pair)
    pairs.check_changes(pair)
    pairs.check_xattrs_and_acls(pair)
    pairs.check_range_locks(pair)
    assert_healed(pair.volume, form)


@timeout(700)
def test_clients_on_our_replica(box):
    check_clients(box, box.ours, REPLICA)


@timeout(700)
def test_clients_on_their_replica(box):
    check_clients(box, box.theirs, REPLICA)


@timeout(700)
def test_clients_on_our_arbiter(box):
    check_clients(box, box.ours, ARBITER)


@timeout(700)
def test_clients_on_their_arbiter(box):
    check_clients(box, box.theirs, ARBITER)


@timeout(700)
def test_clients_on_our_distributed_replica(box):
    check_clients(box, box.ours, TWO_SETS)


@timeout(700)
def test_clients_on_their_distributed_replica(box):
    check_clients(box, box.theirs, TWO_SETS)


# -- bricks that die while a client works ---------------------------------------------------------


# Our bricks write times up to a second later than data (storage/posix, MdataCache): one that is killed
# keeps older ones of what a writer has done just before.
_TIMES_AFTER_S = 1.5
TIMELESS = "work-"


def fill(mount):
    """What `change` of the handover test works on, but for its huge file."""
    (mount / "filled").mkdir()
    trees.make_rich_tree(mount / "filled", files=50)
    os.truncate(mount / "filled" / "sparse", 4 << 20)
    time.sleep(_TIMES_AFTER_S)


def seen(mount):
    """What the mount shows, but for times that bricks may have lost."""
    found = trees.manifest(mount.path)
    for name, entry in found.items():
        if name.startswith(TIMELESS):
            entry.pop("mtime_ns", None)
    return found


class Writer:
    """Works on the folder `root` without a pause, until stop(): makes, appends, renames, removes."""

    def __init__(self, root):
        self.root = root
        self.rounds = 0
        self.error = None
        self._goes_on = True
        root.mkdir()
        time.sleep(_TIMES_AFTER_S)
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        try:
            with open(self.root / "log", "ab", buffering=0) as log:
                while self._goes_on:
                    self._round(log)
        except OSError as error:
            self.error = error

    def _round(self, log):
        number = self.rounds
        folder = self.root / f"d{number % 7}"
        folder.mkdir(exist_ok=True)
        path = folder / f"f{number}"
        path.write_bytes(f"{number}".encode() * (number % 9 * 700))
        log.write(f"{number}\n".encode())
        if number % 3 == 1:
            path.rename(self.root / f"moved{number}")
        if number % 5 == 4:
            (self.root / f"moved{number // 5 * 3 + 1}").unlink(missing_ok=True)
        if number % 11 == 10:
            path.with_name("same").unlink(missing_ok=True)
            os.link(self.root / "log", path.with_name("same"))
        self.rounds += 1

    def await_rounds(self, count):
        target = self.rounds + count
        wait_for("the writer's work", lambda: self.error or self.rounds >= target, timeout_s=60)
        assert not self.error, f"after {self.rounds} rounds: {self.error}"

    def stop(self):
        self._goes_on = False
        self._thread.join(60)
        assert not self._thread.is_alive() and not self.error, self.error
        lines = (self.root / "log").read_text().split()
        assert lines == [str(number) for number in range(self.rounds)], "acknowledged lines are missing"


def work_while_a_brick_dies(volume, mount, index, mark):
    """Kills a brick in the middle of the client's work; gives what the client then sees."""
    writer = Writer(mount / f"{TIMELESS}{mark}")
    writer.await_rounds(20)
    volume.kill_brick(index=index)
    writer.await_rounds(20)
    change(mount, mark)
    writer.stop()
    return seen(mount)


def sets_of(volume, form):
    size = 3
    return [volume.bricks[at : at + size] for at in range(0, len(volume.bricks), size)]


def all_waiting(volume):
    return [f"{brick.name}: {name}" for brick in volume.bricks for name in copies.waiting(brick)]


def heal(volume):
    """Waits until no brick's index names anything, and asks for heals meanwhile."""
    deadline = time.monotonic() + 60
    while all_waiting(volume):
        assert time.monotonic() < deadline, f"not healed after 60 s: {all_waiting(volume)[:10]}"
        volume.node.gluster("volume", "heal", volume.name, check=False)
        time.sleep(1)
    text = volume.node.gluster("volume", "heal", volume.name, "info").stdout
    assert text.count("Number of entries: 0") == len(volume.bricks), text


def assert_healed(volume, form):
    """Nothing waits, and the bricks of each set are equal and sound."""
    deadline = time.monotonic() + 10
    while waiting := all_waiting(volume):
        told = [line for brick in volume.bricks for line in copies.blames(brick)]
        assert time.monotonic() < deadline, f"still in the index: {waiting[:10]}, counted: {told[:10]}"
        time.sleep(0.2)
    time.sleep(2)  # our bricks write the times of directories to disk up to a second later
    for bricks in sets_of(volume, form):
        copies.assert_equal(bricks, arbiter_of(form), TIMELESS)
    for brick in volume.bricks:
        assert_sound(brick)


def check_deaths(box, server, client, form, indices=(0, 2), granular=True):
    """The server's daemon heals what a client of the other product wrote while bricks were dead.

    granular  whether clients note each changed name, or heal compares whole directories
    """
    pair = pairs.Pair(box, server, **form)
    if not granular:
        pair.node.gluster("volume", "heal", pair.volume.name, "granular-entry-heal", "disable")
    worker, witness = (pair.ours, pair.theirs) if client is box.ours else (pair.theirs, pair.ours)
    fill(worker)
    for index in indices:
        expected = work_while_a_brick_dies(pair.volume, worker, index, f"dead{index}")
        trees.assert_same(expected, seen(witness))
        pair.volume.start("force")
        heal(pair.volume)
        assert_healed(pair.volume, form)
        trees.assert_same(expected, seen(witness))


@timeout(300)
def test_they_heal_what_our_client_left(box):
    check_deaths(box, box.theirs, box.ours, REPLICA)


@timeout(300)
def test_they_heal_the_names_that_were_on_their_way_when_a_brick_died(box):
    pair = pairs.Pair(box, box.theirs, **REPLICA)
    is_dead = threading.Event()

    def make_names(folder):
        folder.mkdir()
        for number in itertools.takewhile(lambda _: not is_dead.is_set(), itertools.count()):
            os.mknod(folder / f"f{number}")

    with ThreadPoolExecutor(12) as pool:
        makers = [pool.submit(make_names, pair.ours / f"{TIMELESS}{n}") for n in range(12)]
        try:
            wait_for("the first names", (pair.volume.bricks[2] / f"{TIMELESS}11" / "f20").exists, timeout_s=60)
            pid = pair.volume.brick_pid(2)
            os.kill(pid, signal.SIGSTOP)
            time.sleep(0.3)
            os.kill(pid, signal.SIGKILL)
        finally:
            is_dead.set()
    for maker in makers:
        maker.result()
    wait_for("the brick's end", lambda: not pair.volume.is_brick_up(2))
    pair.volume.start("force")
    heal(pair.volume)
    first, _, last = ({path.relative_to(brick) for path in brick.glob(f"{TIMELESS}*/*")} for brick in pair.volume.bricks)
    assert first == last, first ^ last


@timeout(300)
def test_we_heal_what_their_client_left(box):
    check_deaths(box, box.ours, box.theirs, REPLICA)


@timeout(300)
def test_they_heal_an_arbiter_volume_without_noted_names(box):
    check_deaths(box, box.theirs, box.ours, ARBITER, indices=(0,), granular=False)


@timeout(300)
def test_we_heal_an_arbiter_volume_without_noted_names(box):
    check_deaths(box, box.ours, box.theirs, ARBITER, indices=(0,), granular=False)


# -- one product after the other ------------------------------------------------------------------


def hand_over(box, first, second):
    """What the one product left to be healed, the other one heals after an upgrade in place, and back."""
    volume, mount = box.mounted_volume("acl", server=first, **REPLICA)
    fill(mount)
    for product, index in ((second, 2), (first, 0)):
        mark = f"before-{product}"
        expected = work_while_a_brick_dies(volume, mount, index, mark)
        shut_down(volume, mount)
        assert all_waiting(volume), "nothing is left to be healed"
        mount = bring_up(volume, product)
        if product == box.theirs:
            # A file that was just written when the brick died has a mark there which no index of it names.
            volume.node.gluster("volume", "heal", volume.name, "full")
            wait_for("the end of all marks", lambda: not any(map(copies.blames, volume.bricks)), timeout_s=60)
        heal(volume)
        assert_healed(volume, REPLICA)
        trees.assert_same(expected, seen(mount))


@timeout(300)
def test_their_bricks_go_to_us_and_back(box):
    hand_over(box, box.theirs, box.ours)


@timeout(300)
def test_our_bricks_go_to_them_and_back(box):
    hand_over(box, box.ours, box.theirs)
