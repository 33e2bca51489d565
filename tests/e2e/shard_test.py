"""Sharded volumes: large files in pieces, used by programs, while clients die and volumes grow."""

import hashlib
import os
import random
import threading
import time
import uuid

from lib import random_ops, workloads
from lib.case import only_ashlar, quick, timeout
from lib.images import Machine
from lib.rebalance import add_brick, check_bricks, wait_until_done
from lib.shell import run, wait_for
from lib.volume import Volume

MIB = 1 << 20
OPTIONS = (("features.shard", "on"), ("features.shard-block-size", "4MB"))
FRESH = "acl,attribute-timeout=0,entry-timeout=0"


def shards(volume):
    """Pieces and marks that are on the bricks."""
    found = []
    for brick in volume.bricks:
        for folder, _, files in os.walk(brick / ".shard"):
            found += [os.path.join(folder, name) for name in files if not is_linkto(os.path.join(folder, name))]
    return found


def is_linkto(path):
    try:
        return os.lstat(path).st_mode & 0o7777 == 0o1000
    except FileNotFoundError:
        return True  # it moves or goes


@quick
def test_a_large_file_is_one_file(box):
    volume, mount = box.mounted_volume(FRESH, (*workloads.COHERENT, *OPTIONS), bricks=2)
    other = volume.node.mount(volume.node, volume.name, FRESH)
    data = random.Random(1).randbytes(10 * MIB + 123)
    path, seen = mount / "image", other / "image"
    path.write_bytes(data)
    assert len(shards(volume)) == 2 and os.listdir(mount.path) == ["image"]
    assert seen.stat().st_size == len(data) and seen.stat().st_blocks * 512 >= len(data)
    assert seen.read_bytes() == data
    with open(path, "r+b", buffering=0) as file:
        file.seek(4 * MIB - 5)
        file.write(b"0123456789")
        os.fsync(file.fileno())
        data = data[: 4 * MIB - 5] + b"0123456789" + data[4 * MIB + 5 :]
        assert seen.read_bytes() == data
        os.ftruncate(file.fileno(), 8 * MIB)
        os.ftruncate(file.fileno(), 20 * MIB)
        assert os.lseek(file.fileno(), 9 * MIB, os.SEEK_HOLE) == 9 * MIB
    assert seen.read_bytes() == data[: 8 * MIB] + bytes(12 * MIB)
    with open(other / "image", "ab") as log:
        log.write(b"the end")
    assert path.stat().st_size == 20 * MIB + 7
    path.unlink()
    wait_for("the end of the pieces", lambda: not shards(volume))


@timeout(300)
def test_programs_work_on_it(box):
    volume, mount = box.mounted_volume("acl", OPTIONS, bricks=2)
    for kind in (workloads.GitClone, workloads.Sqlite):
        folder = mount / kind.__name__
        folder.mkdir()
        workload = kind(box, [mount])
        run(workload.run(folder), timeout_s=250)
        workload.verify(folder)


@timeout(600)
def test_two_clients_see_one_file_system(box):
    os.umask(0)
    volume, first = box.mounted_volume(FRESH, (*workloads.COHERENT, *OPTIONS), bricks=2)
    mounts = [first, volume.node.mount(volume.node, volume.name, FRESH)]
    (first / "ops").mkdir()
    random_ops.compare(box.local("ops"), [mount / "ops" for mount in mounts], 1, 800)


def grow_under_load(volume, mounts):
    """Adds bricks and rebalances while images are written: no byte may be wrong."""
    machines = [
        Machine(mount / f"image{number}{grows}", 48 * MIB, number, grows)
        for number, mount in enumerate(mounts)
        for grows in (False, True)
    ]
    for _ in range(2):
        time.sleep(2)
        add_brick(volume)
        volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
        done = wait_until_done(volume, "rebalance", volume.name)
        assert done["statusStr"] == "completed" and done["failures"] == "0", done
        assert int(done["files"]) > 0, done
    time.sleep(1)
    for machine in machines:
        machine.finish()


@timeout(300)
def test_it_grows_while_images_are_written(box):
    """GlusterFS was known to corrupt images here."""
    volume, mount = box.mounted_volume("acl", OPTIONS, bricks=2)
    only_ashlar(volume, "loses track of files that move while they are used")
    grow_under_load(volume, [mount, volume.node.mount(volume.node, volume.name, "acl")])
    check_bricks(volume)


@timeout(300)
def test_an_image_survives_a_brick_and_is_healed(box):
    volume, mount = box.mounted_volume("acl", OPTIONS, form=("replica", "3"), bricks=3)
    machine = Machine(mount / "image", 48 * MIB, 1, False)
    for index in range(3):
        time.sleep(1)
        volume.kill_brick(index=index)
        time.sleep(1)
        volume.start("force")

        def is_healed():
            out = volume.node.gluster("volume", "heal", volume.name, "info").stdout
            return out.count("Number of entries: 0") == 3

        # While it is written there is always something to heal, and the next brick must not have the only whole copy.
        if index < 2:
            with machine.still():
                wait_for("the heal", is_healed, timeout_s=60)
    machine.finish()
    wait_for("the heal", is_healed, timeout_s=60)


class Fio:
    """Writes an image at random places and checks every block of it, over and over."""

    def __init__(self, folder, scratch):
        self.scratch = scratch  # fio writes there where a check failed
        self.image, self.end, self.passes, self.error = folder / "image.0.0", threading.Event(), 0, None
        self.command = ["fio", "--name=image", f"--directory={folder}", "--rw=randwrite", "--bsrange=4k-128k",
                        "--size=96m", "--ioengine=psync", "--verify=crc32c", "--verify_fatal=1", "--do_verify=1",
                        "--verify_backlog=128", "--allrandrepeat=0", "--fsync=200"]  # fmt: skip
        self.thread = threading.Thread(target=self._run)
        self.thread.start()

    def _run(self):
        while not self.end.is_set() and not self.error:
            try:
                run(self.command, timeout_s=300, cwd=self.scratch)
                self.passes += 1
            except Exception as error:
                self.error = error

    def finish(self):
        self.end.set()
        self.thread.join()
        assert not self.error, self.error
        assert self.passes > 2, f"{self.passes} passes prove nothing"


def digest(path):
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


@timeout(900)
def test_an_image_on_copies_is_right_whatever_happens(box):
    """The volume grows and is rebalanced while bricks die and are healed; then any brick may be away."""
    copies = 3
    volume, mount = box.mounted_volume("acl", OPTIONS, form=("replica", str(copies)), bricks=copies)
    only_ashlar(volume, "loses track of files that move while they are used")
    fio = Fio(mount.path, box.scratch)
    wait_for("the whole image", lambda: fio.passes > 0, timeout_s=200)

    def is_healed():
        out = volume.node.gluster("volume", "heal", volume.name, "info").stdout
        return out.count("Number of entries: 0") == len(volume.bricks)

    for round_ in range(2):
        add_brick(volume, copies)
        volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
        for index in (round_, copies + round_):
            volume.kill_brick(index=index)
            time.sleep(2)
            volume.start("force")
            time.sleep(3)
        done = wait_until_done(volume, "rebalance", volume.name)
        assert done["statusStr"] == "completed" and int(done["files"]) > 0, done
    fio.finish()
    wait_for("the heal", is_healed, timeout_s=120)
    expected = digest(fio.image)
    for away in range(copies):
        for index in range(away, len(volume.bricks), copies):
            volume.kill_brick(index=index)
        fresh = volume.node.mount(volume.node, volume.name, "acl")
        assert digest(fresh / fio.image.name) == expected, f"without brick {away + 1} of each set"
        volume.start("force")
        wait_for("the heal", is_healed, timeout_s=120)


@timeout(400)
def test_an_image_moves_to_and_fro_without_a_standstill(box):
    """Were mover and client to wait for each other, a brick would end that after a minute."""
    volume, mount = box.mounted_volume("acl", OPTIONS, form=("replica", "3"), bricks=3)
    only_ashlar(volume, "loses track of files that move while they are used")
    fio = Fio(mount.path, box.scratch)
    wait_for("the whole image", lambda: fio.passes > 0, timeout_s=200)
    add_brick(volume, 3)
    volume.kill_brick(index=1)
    tasks = [("rebalance", volume.name), ("remove-brick", volume.name, *map(volume.brick_name, (3, 4, 5)))]
    for words in tasks * 20:
        volume.node.gluster("volume", *words, "start")
        done = wait_until_done(volume, *words)
        assert done["statusStr"] == "completed" and done["failures"] == "0" and float(done["runtime"]) < 55, done
        volume.node.gluster("volume", *words, "stop")
    fio.finish()


@timeout(200)
def test_an_image_grows_while_its_only_brick_starts_again(box):
    volume, mount = box.mounted_volume("acl", OPTIONS)
    only_ashlar(volume, "fails writes when a brick goes away")
    machines = [Machine(mount / f"image{grows}", 48 * MIB, 1, grows) for grows in (False, True)]
    for _ in range(5):
        time.sleep(0.7)
        volume.kill_brick()
        volume.restart_brick()
    time.sleep(1)
    for machine in machines:
        machine.finish()


@timeout(200)
def test_files_find_room_while_a_disk_fills_up(box):
    """What a client knows of free space is old before the next piece is made."""
    node, disks = box.node(), [box.scratch / f"disk{number}" for number in range(2)]
    for disk in disks:
        disk.mkdir()
        run(["mount", "-t", "tmpfs", "-o", "size=300m", "tmpfs", disk])
    volume = Volume(node, "vol", *(disk / "brick" for disk in disks))
    node.gluster("volume", "create", volume.name, volume.brick_name(0), volume.brick_name(1), "force")
    for option in (OPTIONS[0], ("features.shard-block-size", "20MB"), ("cluster.min-free-disk", "20%")):
        volume.set(*option)
    volume.start()
    mount = node.mount(node, volume.name)
    (disks[0] / "other").write_bytes(bytes(190 * MIB))  # 50 MiB more, and it counts as full
    files = {f"f{number}": random.Random(number).randbytes(60 * MIB) for number in range(5)}
    for name, data in files.items():
        with open(mount / name, "wb") as file:
            file.write(data)
            os.fsync(file.fileno())
    for name, data in files.items():
        assert (mount / name).read_bytes() == data, name


@timeout(200)
def test_removed_files_leave_nothing_though_the_client_dies(box):
    volume, mount = box.mounted_volume("acl", OPTIONS, bricks=2)
    survivor = volume.node.mount(volume.node, volume.name, "acl")
    for number in range(5):
        with open(mount / f"f{number}", "wb") as file:
            for at in range(0, 200 * MIB, 4 * MIB):
                os.pwrite(file.fileno(), b"x", at)
            os.fsync(file.fileno())
    assert len(shards(volume)) == 5 * 49
    for number in range(5):
        os.unlink(mount / f"f{number}")
    os.kill(mount.client_pid(), 9)
    assert os.listdir(survivor.path) == []
    fresh = volume.node.mount(volume.node, volume.name, "acl")
    wait_for("the end of the pieces", lambda: not shards(volume), timeout_s=100)
    assert os.listdir(fresh.path) == []


def test_names_that_a_crash_left_without_a_gfid_are_adopted(box):
    """A brick sets the gfid after it has created the object. No application looks these names up."""
    volume, mount = box.mounted_volume(FRESH, OPTIONS, bricks=1)
    hidden = volume.bricks[0] / ".shard"
    (mount / "image").write_bytes(b"start")
    os.truncate(mount / "image", 9 * MIB)
    gfid = uuid.UUID(bytes=os.getxattr(volume.bricks[0] / "image", "trusted.gfid"))
    (hidden / ".remove_me").mkdir(parents=True)
    for name in (f"{gfid}.1", f".remove_me/{gfid}"):
        (hidden / name).touch()
    time.sleep(1.1)  # the brick takes a younger object for one that is being created
    other = volume.node.mount(volume.node, volume.name, FRESH)
    assert (other / "image").read_bytes() == b"start".ljust(9 * MIB, b"\0")
    with open(other / "image", "r+b") as file:
        file.seek(4 * MIB)
        file.write(b"shard")
    assert (hidden / f"{gfid}.1").read_bytes() == b"shard"
    os.unlink(other / "image")
    wait_for("the removal of the shards", lambda: not shards(volume))
