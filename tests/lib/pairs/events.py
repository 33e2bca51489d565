"""What happens to the volume while its tree is changed and read."""

import errno
import os
import stat
import zlib

from lib import bitrot, classes, rebalance, restarts
from lib.pairs import witness, workload
from lib.pairs.features import switching_off
from lib.pairs.site import TREE, is_redundant
from lib.pool import connected, kill_host
from lib.shell import run, wait_for


class Event:
    """Nothing happens. The test calls the methods in their order here.

    needs, excludes  the names of the features that the event switches on, and of those that it cannot have
    needs_disk       whether the bricks must be on a LoopDisk
    stops_each_node  whether the bricks of a further class must be on different nodes too
    refusals         parts of the messages with which a volume check or a class run may refuse during the event
    write_errors     the errors that the manual permits for a write or fsync of the witness during the event
    listing_errors   the same for its listings
    """

    needs = excludes = options = refusals = write_errors = listing_errors = ()
    needs_redundancy = needs_disk = stops_each_node = False
    node_count = 1
    mount_options = "acl"

    def first_store(self, box):
        """A disk for the first brick alone, or None."""

    def second_host(self, site):
        """The host of the witness's second mount."""
        return site.client

    def before_changes(self, site):
        """The witness has begun."""

    def attempt(self, step):
        step()

    def halfway(self, site):
        """The first half of the changes has been made."""

    def after_changes(self, site):
        """The witness ends next, and then a way of reading that needs a snapshot takes it."""

    def before_reading(self, site):
        pass

    def before_recovery(self, site):
        """Removes whatever would keep the bricks from starting and from being healed."""


class BrickDown(Event):
    needs_redundancy = True
    refusals = ("is down",)

    def before_changes(self, site):
        site.volume.kill_brick()
        if site.session:
            site.session.secondary.kill_brick()


class UnhealedBrick(Event):
    """A brick misses the first half of the changes. It is back for the rest and for the reading, but is not healed."""

    needs_redundancy = True
    refusals = ("is down", "self-heal")

    def before_changes(self, site):
        site.node.gluster("volume", "heal", site.volume.name, "disable")
        if site.type == "disperse":
            site.set(("disperse.background-heals", "0"))
        site.volume.kill_brick()

    def halfway(self, site):
        site.start_bricks()

    def after_changes(self, site):
        assert any(site.volume.entries_to_heal()), "the brick has been healed"

    def before_recovery(self, site):
        site.node.gluster("volume", "heal", site.volume.name, "enable")


class LostNode(Event):
    """The node with the first brick and the writer's volfile server falls silent.

    Its host answers again after the first half of the changes, but runs no daemon until the tree has been read.
    """

    needs_redundancy = True
    node_count = 3
    refusals = ("is down", "not connected")
    options = (("network.ping-timeout", "5"),)

    def before_changes(self, site):
        self.lost = site.running_nodes.pop(0)
        run(["ip", "link", "set", f"veth{self.lost.index}", "down"])
        kill_host(self.lost)

    def halfway(self, site):
        run(["ip", "link", "set", f"veth{self.lost.index}", "up"])
        wait_for("the pool to miss the node", lambda: connected(site.node) == 1, timeout_s=60, poll_s=0.5)

    def before_recovery(self, site):
        self.lost.start_glusterd()
        wait_for("the node's return", lambda: all(connected(node) == 2 for node in site.nodes), poll_s=0.5)


class PowerLoss(Event):
    """The node and all bricks lose power after the first half of the changes, while the witness is writing."""

    needs_disk = True
    refusals = ("self-heal",)
    write_errors = listing_errors = (errno.ENOTCONN, errno.EIO)  # EIO while only an unverified replica is back

    def before_changes(self, site):
        workload.sync_all(site.writer / witness.FOLDER / "list")  # disperse discards what no program has synced
        site.disk.sync()  # for what the features have written

    def halfway(self, site):
        workload.sync_all(site.writer / TREE)
        kill_host(site.node)
        site.disk.cut_power()
        site.disk.unmount()
        site.disk.mount()
        site.node.start_glusterd()
        site.start_bricks()
        logs = [path.read_text(errors="replace") for path in site.node.logs.glob("bricks/*.log")]
        assert any("its file system has been mounted again" in log for log in logs), "no brick has lost power"

    def after_changes(self, site):
        site.heal()


class KilledClient(Event):
    """The writer's client is killed after the first half of the changes, and its supervisor starts another."""

    excludes = switching_off(["mount-resumption"])
    mount_options = "acl,supervise"
    write_errors = (errno.ENOTCONN, errno.EIO)

    def halfway(self, site):
        restarts.crash(site.writer)


class BrickFull(Event):
    """A change may fail with ENOSPC, and is then repeated with free space. A change that succeeds must last."""

    write_errors = (errno.ENOSPC,)

    def first_store(self, box):
        self.store = box.new_store(size_mib=600, kind="xfs")
        return self.store

    def before_changes(self, site):
        site.had_no_room = not is_redundant(site.type)
        self._fill()

    def attempt(self, step):
        if not self._succeeds(step):
            self._free()
            wait_for("a change to succeed with free space", lambda: self._succeeds(step), poll_s=0.5)
            self._fill()

    def after_changes(self, site):
        self._free()

        def create_files():
            for number in range(16):  # enough to reach each subvolume
                (site.writer / f"room{number}").write_text("x")

        wait_for("the brick to notice its free space", lambda: self._succeeds(create_files), poll_s=0.5)

    @staticmethod
    def _succeeds(step):
        try:
            step()
        except OSError as error:
            assert error.errno == errno.ENOSPC, f"a full brick gives {error}"
            return False
        return True

    def _fill(self):
        with open(self.store / "filler", "wb") as file:
            length = 0
            for size in (32 << 20, 1 << 20, 4096):
                while self._succeeds(lambda: os.posix_fallocate(file.fileno(), length, size)):
                    length += size

    def _free(self):
        os.truncate(self.store / "filler", 0)


def _wait_for_migration(site, *words):
    report = rebalance.wait_until_done(site.volume, *words)
    assert (report["statusStr"], report["failures"]) == ("completed", "0") and int(report["files"]) > 0, report


class Rebalance(Event):
    refusals = ("rebalance", "remove-brick")
    listing_errors = (errno.ESTALE,)  # when the bricks change

    def before_changes(self, site):
        rebalance.add_brick(site.volume, site.subvolume_size)
        site.node.gluster("volume", "rebalance", site.volume.name, "start", "force")

    def after_changes(self, site):
        _wait_for_migration(site, "rebalance", site.volume.name)


class RemoveBrick(Rebalance):
    """A new subvolume is filled during the first half of the changes and removed during the second one.

    Its files thus move twice. The file that the witness has locked never gets there, so it does not prevent the commit.
    """

    def halfway(self, site):
        super().after_changes(site)
        self.leaving = range(len(site.volume.bricks))[-site.subvolume_size:]
        self.words = ("remove-brick", site.volume.name, *map(site.volume.brick_name, self.leaving))
        site.witness.grow_idle_files()
        site.node.gluster("volume", *self.words, "start")

    def after_changes(self, site):
        _wait_for_migration(site, *self.words)
        site.node.gluster("volume", *self.words, "commit")
        del site.volume.bricks[self.leaving.start:]


class ClassRun(Event):
    """All files move to another class during the first half of the changes, and back during the second one.

    The feature starts the runs.
    """

    needs = ("classes",)

    def before_changes(self, site):
        for name in (TREE, witness.FOLDER):
            classes.command(site.volume, "set", f"/{name}", "cold")

    def halfway(self, site):
        self._assert_class(site, "cold")
        site.witness.grow_idle_files()
        for name in (TREE, witness.FOLDER):
            classes.command(site.volume, "unset", f"/{name}")

    def after_changes(self, site):
        self._assert_class(site, "default")

    @staticmethod
    def _assert_class(site, wanted):
        """It looks at the bricks, because a lookup would tell the writer's client where the files are."""
        found = classes.classes_on_bricks(site.volume, witness.FOLDER)
        assert {found[name] for name in (*witness.IDLE, *witness.BUSY)} == {wanted}, found
        assert found["locked"] == "default"


class ReplaceBrick(Event):
    """One brick is replaced before the changes, and another one after a snapshot for reading has been taken."""

    needs_redundancy = True
    refusals = ("self-heal",)

    def before_changes(self, site):
        self._replace(site, 0)

    def after_changes(self, site):
        site.heal()

    def before_reading(self, site):
        self._replace(site, 1)
        site.heal()

    @staticmethod
    def _replace(site, index):
        volume = site.volume
        old = volume.brick_name(index)
        volume.bricks[index] = site.store / f"new{index + 1}"
        site.node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(index), "commit", "force")
        wait_for("the new brick", lambda: volume.is_brick_up(index))


class CorruptReplica(Event):
    """One copy of every file and shard is damaged on its brick: a bit changes, or its end is cut off."""

    needs = ("bitrot",)
    needs_redundancy = True

    def after_changes(self, site):
        site.heal()
        holders = 2 if site.type == "arbiter" else site.set_size
        damaged = 0
        for index, brick in enumerate(site.volume.bricks):
            for path in (*(brick / TREE).rglob("*"), *(brick / ".shard").glob("*.*")):
                status, choice = path.lstat(), zlib.crc32(os.fsencode(path.name))
                is_data = stat.S_ISREG(status.st_mode) and status.st_size > 0 and status.st_nlink == 2
                if is_data and choice % holders == index % site.set_size:
                    self._damage(path, status, is_cut=choice % 5 == 0)
                    damaged += 1
        assert damaged > 10

    @staticmethod
    def _damage(path, status, is_cut):
        if is_cut:
            os.truncate(path, status.st_size // 8192 * 4096)
            os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))
        else:
            bitrot.flip(path, status.st_size - 1)


EVENTS = {
    "none": Event,
    "brick-down": BrickDown,
    "brick-full": BrickFull,
    "rebalance": Rebalance,
    "replace-brick": ReplaceBrick,
    "corrupt-replica": CorruptReplica,
    "remove-brick": RemoveBrick,
    "class-run": ClassRun,
    "lost-node": LostNode,
    "power-loss": PowerLoss,
    "killed-client": KilledClient,
    "unhealed-brick": UnhealedBrick,
}
