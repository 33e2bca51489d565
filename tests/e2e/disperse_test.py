"""Dispersed volumes: as many bricks as are redundant are lost while programs work, and get back what they
lack."""

import errno
import os
import threading
import time

from lib import fragments, random_ops, trees, workloads
from lib.case import timeout
from lib.shell import run, wait_for
from lib.volume import Volume

FRESH = "acl,entry-timeout=0,attribute-timeout=0"
THREE = {"form": ("disperse", "3", "redundancy", "1"), "bricks": 3}
SIX = {"form": ("disperse", "6", "redundancy", "2"), "bricks": 6}


def test_all_forms_are_made(box):
    node = box.node()
    forms = {
        "six": (("disperse", "6", "redundancy", "2"), 6, "Disperse", "1 x (4 + 2) = 6"),
        "data": (("disperse-data", "2", "redundancy", "1"), 3, "Disperse", "1 x (2 + 1) = 3"),
        "both": (("disperse", "3", "disperse-data", "2"), 6, "Distributed-Disperse", "2 x (2 + 1) = 6"),
        "plain": (("disperse",), 3, "Disperse", "1 x (2 + 1) = 3"),
    }
    for name, (form, bricks, kind, number) in forms.items():
        volume = Volume.create(node, name, form=form, bricks=bricks, start=False)
        assert volume.info()["Type"] == kind and volume.info()["Number of Bricks"] == number


def heal(volume, redundancy, mount):
    """Waits until nothing waits for heal; then every brick has what it should have."""

    def is_healed():
        if not fragments.waiting(volume.bricks):
            return True
        volume.node.gluster("volume", "heal", volume.name, check=False)
        return False

    wait_for("the heal", is_healed, timeout_s=60)
    size = int(volume.info()["Number of Bricks"].split("(")[1].split("+")[0]) + redundancy
    for at in range(0, len(volume.bricks), size):
        if size == len(volume.bricks):
            fragments.assert_right(mount.path, volume.bricks[at : at + size], redundancy)


class Worker(threading.Thread):
    """Writes, appends, and renames over others in a folder until told to stop; keeps what went wrong."""

    def __init__(self, folder, log):
        super().__init__()
        self._folder, self._log = folder, folder / log
        self._is_over = threading.Event()
        self.errors = []

    def run(self):
        number = 0
        try:
            while not self._is_over.is_set():
                self._work(number)
                number += 1
        except OSError as error:
            self.errors.append(f"{self._folder.name}, round {number}: {error}")
            return
        lines = self._log.read_text().split()
        if lines != [str(line) for line in range(number)]:
            self.errors.append(f"{self._log}: {len(lines)} of {number} acknowledged lines")

    def _work(self, number):
        path = self._folder / f"f{number % 20}"
        path.write_bytes(f"{number} ".encode() * (number % 7 * 900 + 1))
        with open(self._log, "ab") as log:
            log.write(f"{number}\n".encode())
        if number % 5 == 4:
            os.replace(path, self._folder / f"moved{number % 3}")

    def finish(self):
        self._is_over.set()
        self.join(60)
        assert not self.is_alive(), "a call hangs"
        return self.errors


@timeout(300)
def test_two_of_six_bricks_die_while_programs_work(box):
    volume, mount = box.mounted_volume(FRESH, **SIX)
    folders = [mount / f"w{number}" for number in range(2)]
    for folder in folders:
        folder.mkdir()
    for pair in ((0, 3), (4, 5)):
        workers = [Worker(folder, f"log{pair[0]}") for folder in folders]
        for worker in workers:
            worker.start()
        time.sleep(1)
        for index in pair:
            volume.kill_brick(index=index)
        time.sleep(2)
        volume.start("force")
        time.sleep(2)
        errors = [error for worker in workers for error in worker.finish()]
        assert not errors, errors
        # The next two may go only when these have everything: a file needs four bricks.
        heal(volume, 2, mount)


@timeout(300)
def test_a_tree_survives_any_two_bricks(box):
    volume, mount = box.mounted_volume(FRESH, **SIX)
    trees.make_rich_tree(mount / "tree", files=60)
    expected = trees.manifest(mount / "tree")
    for pair in ((0, 1), (2, 5)):
        for index in pair:
            volume.kill_brick(index=index)
        trees.assert_same(expected, trees.manifest(mount / "tree"))
        volume.start("force")
        time.sleep(4)
    heal(volume, 2, mount)


def test_too_few_bricks_serve_nothing(box):
    volume, mount = box.mounted_volume(FRESH, **THREE)
    (mount / "f").write_text("text")
    for index in (0, 2):
        volume.kill_brick(index=index)
    time.sleep(1)
    try:
        (mount / "f").read_text()
    except OSError as error:
        assert error.errno == errno.ENOTCONN, error
    else:
        raise AssertionError("one fragment of two made a file")
    volume.start("force")
    wait_for("the file", lambda: readable(mount / "f") == "text")


def readable(path):
    try:
        return path.read_text()
    except OSError:
        return None


def test_a_replaced_brick_is_filled(box):
    volume, mount = box.mounted_volume(FRESH, **THREE)
    trees.make_tree(mount / "tree", files=40)
    fresh = volume.brick.parent / "fresh"
    volume.node.gluster(
        "volume", "replace-brick", volume.name, volume.brick_name(1), f"{volume.node.address}:{fresh}",
        "commit", "force",
    )  # fmt: skip
    volume.bricks[1] = fresh
    wait_for("the tree", lambda: (fresh / "tree").is_dir(), timeout_s=60)
    heal(volume, 1, mount)


def test_heal_info_lists_what_a_brick_missed(box):
    volume, mount = box.mounted_volume(FRESH, **THREE)

    def info():
        return volume.node.gluster("volume", "heal", volume.name, "info").stdout

    wait_for("a clean index", lambda: info().count("Number of entries: 0") == 3)
    volume.kill_brick(index=2)
    (mount / "f").write_text("text")
    wait_for("the file", lambda: info().count("/f \n") == 2)
    volume.start("force")
    heal(volume, 1, mount)
    assert info().count("Number of entries: 0") == 3


@timeout(300)
def test_programs_work_on_distributed_groups(box):
    volume, mount = box.mounted_volume("acl", form=("disperse", "3", "redundancy", "1"), bricks=6)
    for kind in (workloads.GitClone, workloads.Sqlite):
        folder = mount / kind.__name__
        folder.mkdir()
        workload = kind(box, [mount])
        run(workload.run(folder), timeout_s=250)
        workload.verify(folder)


@timeout(600)
def test_two_clients_see_one_file_system(box):
    os.umask(0)
    volume, first = box.mounted_volume(FRESH, workloads.COHERENT, **THREE)
    mounts = [first, volume.node.mount(volume.node, volume.name, FRESH)]
    (first / "ops").mkdir()
    random_ops.compare(box.local("ops"), [mount / "ops" for mount in mounts], 1, 800)
