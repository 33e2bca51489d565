"""An interrupted rename takes effect completely or not at all, and the first outcome that a client sees is final."""

import contextlib
import errno
import itertools
import os
import re
import time
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

from lib.case import expect_errno, quick, timeout
from lib.pool_faults import health
from lib.rename_link import ADDRESS, OPTIONS, RenameLink
from lib.shell import wait_for
from lib.snapshots import copies, snapshot
from lib.volume import Volume

INTERRUPTIONS = 500
PROGRAMS = 60


def write_synced(path, text):
    with path.open("w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


class Program:
    """Works in a directory of its own, in which `files` are the expected names with their contents."""

    def __init__(self, number, mount):
        self.tag = f"p{number:03}"
        self.saves = number % 2 == 1
        # The kernel runs only one rename between directories at a time.
        self.stages = ("new/", "cur/", "done/") if number == 0 else ("new.", "cur.", "done.")
        self.files, self.move = {}, None
        for stage in self.stages:
            (mount / self.tag / os.path.dirname(stage)).mkdir(parents=True, exist_ok=True)

    def prepare(self, mount, turn):
        """Chooses the next rename. It saves a new version of the state, or moves a job to its next stage."""
        new, current, done = (stage + self.tag for stage in self.stages)
        if self.saves:
            self.move = (f"{self.tag}.tmp", self.tag)
        else:
            self.move = (current, done) if current in self.files else (new, current)
        if self.saves or self.move[0] not in self.files:
            self.files[self.move[0]] = f"{self.tag} in turn {turn}"
            write_synced(mount / self.tag / self.move[0], self.files[self.move[0]])

    def rename(self, mount):
        """Returns whether the rename was acknowledged."""
        try:
            os.rename(*(mount / self.tag / name for name in self.move))
        except OSError as error:
            assert error.errno in (errno.ENOTCONN, errno.ECONNABORTED), error
            return False
        return True

    def read(self, mount):
        folder = mount / self.tag
        files = [path for path in folder.rglob("*") if not path.is_dir()]
        return {str(path.relative_to(folder)): path.read_text() for path in files}

    def observe(self, mount, is_acknowledged):
        """Returns whether the rename has taken effect."""
        renamed = dict(self.files)
        renamed[self.move[1]] = renamed.pop(self.move[0])
        found = self.read(mount)
        assert found == renamed or (found == self.files and not is_acknowledged), (self.move, self.files, found)
        self.files = found
        return found == renamed


class Client:
    """A mount that reaches each brick through a RenameLink."""

    def __init__(self, volume, ports, seed, node=None):
        self.volume, self.node = volume, node or volume.node
        self.links = [RenameLink(server.address, lambda index=index: ports[index], seed + index)
                      for index, server in enumerate(getattr(volume, "nodes", [volume.node] * len(ports)))]
        self.mount = self._mount()

    def _mount(self):
        options = (f"xlator-option={self.volume.name}-client-{index}.{option}" for index, link in enumerate(self.links)
                   for option in (f"remote-host={ADDRESS}", f"remote-port={link.port}"))
        return self.node.mount(self.volume.node, self.volume.name, ",".join(options))

    def withhold(self, share):
        for link in self.links:
            link.share_withheld = share

    def stuck_programs(self):
        return {re.findall(rb"p\d{3}", request)[0].decode() for link in self.links for request in link.withheld}

    def cut(self):
        for link in self.links:
            link.withheld = []
            link.cut()

    def restart(self):
        self.mount.abandon()
        self.cut()
        self.mount = self._mount()

    def close(self):
        self.mount.abandon()
        for link in self.links:
            link.close()


def ports_of(volume):
    status = ElementTree.fromstring(volume.node.gluster("volume", "status", volume.name, "--xml").stdout)
    ports = {node.findtext("path"): node.findtext("port") for node in status.iter("node")}
    return [int(ports[str(brick)]) for brick in volume.bricks]


def is_healed(volume):
    volume.node.gluster("volume", "heal", volume.name, check=False)  # the daemon may still be connecting
    info = volume.node.gluster("volume", "heal", volume.name, "info").stdout
    return info.count("Number of entries: 0") == len(volume.bricks)


def interrupt_renames(threads, programs, victim, other, fault):
    """Runs one rename of each program, most of them on the victim. Returns the outcomes of the interrupted ones."""
    calls = {one: threads.submit(one.rename, (other if number % 10 == 9 else victim).mount)
             for number, one in enumerate(programs)}
    wait_for("the renames to return or to hang", timeout_s=120,
             condition=lambda: {one.tag for one in programs if not calls[one].done()} <= victim.stuck_programs())
    stuck = victim.stuck_programs()
    victim.withhold(0)
    fault()
    acknowledged = [calls[one].result() for one in programs]
    time.sleep(1.1)  # for the caches of the other client
    outcomes = threads.map(lambda one, is_done: one.observe(other.mount, is_done), programs, acknowledged)
    return [is_renamed for one, is_renamed in zip(programs, outcomes) if one.tag in stuck]


def run_queue(box, form, bricks):
    volume = Volume.create(box.node(), form=form.split(), bricks=bricks, options=OPTIONS)
    ports, outcomes = ports_of(volume), []
    with ThreadPoolExecutor(PROGRAMS) as threads, contextlib.ExitStack() as stack:
        victim, other = (stack.enter_context(contextlib.closing(Client(volume, ports, seed))) for seed in (0, 10))
        programs = [Program(number, victim.mount) for number in range(PROGRAMS)]
        for turn in itertools.takewhile(lambda _: len(outcomes) < INTERRUPTIONS, itertools.count()):
            def fault():
                if turn % 3 == 2:
                    ports[turn // 3 % bricks] = 0  # keeps the clients away if glusterd restarts the brick
                    volume.kill_brick(index=turn // 3 % bricks)
                (victim.cut if turn % 4 == 1 else victim.restart)()

            list(threads.map(lambda one: one.prepare(victim.mount, turn), programs))
            time.sleep(1.1)
            victim.withhold(1.5 / bricks)
            outcomes += interrupt_renames(threads, programs, victim, other, fault)
            volume.start("force")
            ports[:] = ports_of(volume)
            for client in (victim, other):
                volume.wait_for_bricks(client.mount, bricks)
            wait_for("heal", lambda: is_healed(volume), timeout_s=180)
            for program, found in zip(programs, threads.map(lambda one: one.read(victim.mount), programs)):
                assert found == program.files, (turn, program.move, program.files, found)
            victim, other = other, victim
    assert True in outcomes and False in outcomes
    expected = {f"{one.tag}/{name}": 2 for one in programs for name in one.files}  # a name and a handle
    for brick in volume.bricks:
        files = (path for path in brick.glob("p*/**/*") if path.is_file())
        assert {str(path.relative_to(brick)): path.stat().st_nlink for path in files} == expected, brick


@timeout(1200)
def test_a_queue_on_replicas_loses_and_doubles_no_job(box):
    run_queue(box, "replica 3", 3)


@timeout(1200)
def test_a_queue_with_an_arbiter_loses_and_doubles_no_job(box):
    run_queue(box, "replica 3 arbiter 1", 3)


@timeout(1200)
def test_a_dispersed_queue_loses_and_doubles_no_job(box):
    run_queue(box, "disperse 6 redundancy 2", 6)


def test_a_snapshot_has_a_rename_on_all_bricks_or_on_none(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3, options=OPTIONS)
    with ThreadPoolExecutor() as threads, contextlib.closing(Client(volume, ports_of(volume), 0)) as client:
        def rename_until_failure():
            for number in itertools.count():
                os.rename(client.mount / f"job{number}", client.mount / f"job{number + 1}")

        def warns(name):
            ran = snapshot(volume.node, "create", name, volume.name)
            return "not finished a change of names" in ran.stdout + ran.stderr

        write_synced(client.mount / "job0", "job")
        client.links[0].delay_s = 0.15  # so that most of the time only two bricks have the last rename
        renames = threads.submit(rename_until_failure)
        assert not any(warns(f"busy{number}") for number in range(3))
        for copy in copies(volume.brick):
            assert len({job.name for one in volume.bricks for job in one.glob(f".glusterfs/snaps/{copy}/job*")}) == 1
        client.links[0].share_withheld = 1
        wait_for("a rename to hang", lambda: client.links[0].withheld)
        assert warns("stuck") and not renames.done()


def fill(path):
    with path.open("wb", buffering=0) as file:
        while True:
            file.write(bytes(1 << 20))


def test_a_deletion_from_a_full_volume_makes_room_at_once(box):
    node = box.node()
    for name, form, reserve in ("copies", "replica 3", "1"), ("fragments", "disperse 3", "0"):
        volume = Volume(node, name, *(box.new_store(size_mib=64, kind="ext4") / "brick" for _ in range(3)))
        node.gluster("volume", "create", name, *form.split(), *map(volume.brick_name, range(3)), "force")
        volume.set("storage.reserve", reserve)
        volume.start()
        first, second = node.mount(node, name), node.mount(node, name)
        for number in range(2):
            write_synced(first / f"old{number}", "x" * (16 << 20))
        for number, writer in enumerate((first, second)):
            expect_errno(errno.ENOSPC, fill, first / f"filler{number}")
            (first / f"old{number}").unlink()
            write_synced(writer / f"new{number}", "y" * (2 << 20))


@quick
def test_health_says_why_renames_are_not_atomic(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "3"), bricks=3)

    def reason():
        return health(node)[1]["volumes"][0]["sets"][0]["names_not_atomic"]

    (node.mount(node, volume.name) / "made").mkdir()
    assert reason() is None
    older = node.mount(node, volume.name, "xlator-option=*-replicate-*.ashlar.name-records=off")
    assert f"pid {older.client_pid()} " in reason()
    older.unmount()
    wait_for("the bricks to notice the unmount", lambda: reason() is None)
    volume.set("features.trash", "on")
    assert reason() is None
    assert "has no effect" in node.gluster("volume", "set", volume.name, "cluster.atomic-names", "off").stderr
    (node.mount(node, volume.name, "xlator-option=*-replicate-*.ashlar.atomic-names=off") / "too").mkdir()
    assert reason() is None
    for key, value in ("cluster.quorum-type", "none"), ("debug.name-records", "off"):
        volume.set(key, value)
        assert f"not atomic in volume vol, because {key} " in node.gluster("health", check=False).stdout
