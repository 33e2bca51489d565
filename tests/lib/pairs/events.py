"""What happens to the volume while its tree is changed and read."""

import errno
import os
import stat
import zlib

from lib import bitrot, rebalance
from lib.pairs.features import Bitrot
from lib.pairs.site import TREE, is_redundant
from lib.shell import wait_for


class Event:
    """Nothing happens. The test calls the methods in their order here.

    needs  the features that the event switches on
    """

    needs = ()
    needs_redundancy = False

    def first_store(self, box):
        """A disk for the first brick alone, or None."""

    def before_changes(self, site):
        pass

    def attempt(self, step):
        step()

    def after_changes(self, site):
        """A way of reading that needs a snapshot takes it next."""

    def before_reading(self, site):
        pass


class BrickDown(Event):
    needs_redundancy = True

    def before_changes(self, site):
        site.volume.kill_brick()
        if site.session:
            site.session.secondary.kill_brick()


class BrickFull(Event):
    """A change may fail with ENOSPC, and is then repeated with free space. A change that succeeds must last."""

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


class Rebalance(Event):
    def before_changes(self, site):
        rebalance.add_brick(site.volume, site.subvolume_size)
        site.node.gluster("volume", "rebalance", site.volume.name, "start", "force")

    def after_changes(self, site):
        report = rebalance.wait_until_done(site.volume, "rebalance", site.volume.name)
        assert (report["statusStr"], report["failures"]) == ("completed", "0"), report


class ReplaceBrick(Event):
    """One brick is replaced before the changes, and another one after a snapshot for reading has been taken."""

    needs_redundancy = True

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

    needs = (Bitrot,)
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
}
