"""Dispersed volumes keep what their disks have when an upgrade and a power loss come together.

The self-heal daemon is off until the end of each test, so that the marks of the previous release stay in place and the
client makes the decisions.
"""

import os
import signal
from collections.abc import Callable

from e2e.power_loss_test import content, sync_directory, write, write_back
from lib import fragments
from lib.case import timeout
from lib.disks import DiskVolume
from lib.mount import Mount
from lib.pool import probe
from lib.product import Product
from lib.sandbox import Sandbox
from lib.shell import run, wait_for
from upgrade.previous import previous_release

OPTIONS = (("cluster.brick-restart", "off"), ("cluster.disperse-self-heal-daemon", "disable"))
# The files in "unread" are not used between the upgrade and the next power loss.
DIRECTORIES = ("read", "unread")
# An append at this size begins a new stripe, and needs no undo log.
ALIGNED_BYTES = 20_480


class Rack:
    """A dispersed volume, and for each of its files the contents that it may have."""

    def __init__(self, box: Sandbox, form: str, file_system: str, servers: Product, client: Product) -> None:
        self.node = box.node(servers)
        self.client = box.node(client, glusterd=False)
        self.volume = DiskVolume.on_disks(self.node, form, file_system, OPTIONS)
        self.running = list(range(len(self.volume.bricks)))
        self.redundancy = len(self.running) // 3
        # The first content is the durable one, and the last is the latest.
        self.contents: dict[str, list[bytes]] = {}
        mount = self.mount()
        for directory in DIRECTORIES:
            (mount / directory).mkdir()
        sync_directory(mount.path)
        mount.unmount()

    def mount(self) -> Mount:
        mount = self.client.mount(self.node, self.volume.name)
        self.volume.wait_for_bricks(mount, len(self.running))
        return mount

    def write_files(self, prefix: str) -> None:
        """Writes synced files, files that are never synced, and synced files with an unsynced append."""
        mount = self.mount()
        for directory in DIRECTORIES:
            for kind in ("synced", "appended", "unsynced", "unsynced-log"):
                name = f"{directory}/{prefix}-{kind}"
                is_synced = kind in ("synced", "appended")
                data = content(name, ALIGNED_BYTES if kind in ("appended", "unsynced-log") else 30_001)
                write(mount / name, data, sync=os.fsync if is_synced else None)
                self.contents[name] = [data] if is_synced else [b"", data]
            sync_directory(mount / directory)
        mount.unmount()
        self.append(*(f"{directory}/{prefix}-appended" for directory in DIRECTORIES))

    def append(self, *names: str) -> None:
        mount = self.mount()
        for name in names:
            before = self.contents[name][-1]
            tail = content(f"{name} at {len(before)}", ALIGNED_BYTES)
            with open(mount / name, "r+b", buffering=0) as file:
                os.pwrite(file.fileno(), tail, len(before))
            self.contents[name].append(before + tail)
        mount.unmount()

    def require_latest(self, prefix: str) -> None:
        """From now on, these files must have all that was written to them."""
        for name, contents in self.contents.items():
            if f"/{prefix}-" in name:
                del contents[:-1]

    def write_checkpointed_files(self, prefix: str) -> None:
        self.write_files(prefix)
        self.stop_bricks(signal.SIGTERM)
        self.start_bricks()
        self.require_latest(prefix)

    def stop_bricks(self, signum: int) -> None:
        for index in self.running:
            self.volume.kill_brick(signum, index)

    def mount_disks(self) -> None:
        for index in self.running:
            if not self.volume.disks[index].path.is_mount():
                self.volume.disks[index].mount()

    def start_bricks(self) -> None:
        self.mount_disks()
        self.node.gluster("volume", "start", self.volume.name, "force", check=False)  # fails if a disk is dead
        wait_for("the bricks", lambda: all(map(self.volume.is_brick_up, self.running)), poll_s=0.3)

    def write_back_last_pages(self, index: int) -> None:
        """The fragments will have their full length after a power loss, so that only their marks reveal the loss."""
        for name in self.contents:
            fragment = self.volume.bricks[index] / name
            write_back(fragment, offset=max(fragment.stat().st_size - 1, 0))
        self.volume.disks[index].commit_journal()

    def lose_power(self) -> None:
        """All disks keep the marks of the unsynced writes, but only the first keeps all their data."""
        run(["sync", *(self.volume.brick / name for name in self.contents)])
        for index in self.running:
            self.write_back_last_pages(index)
        self.volume.lose_power(*self.running)

    def unverified(self) -> list[int]:
        return [index for index in self.running
                if "unverified 1" in (self.volume.bricks[index] / ".glusterfs/indices/recovery").read_text()]

    def install(self, release: Product) -> None:
        """The bricks must be down."""
        self.node.kill_glusterd(signal.SIGTERM)
        self.node.run([self.node.product.prefix / "libexec/ashlar/stop-bricks"], timeout_s=120)
        for node in (self.node, self.client):
            node.become(release)
        self.mount_disks()
        self.node.start_glusterd()
        self.start_bricks()

    def check(self, *directories: str) -> None:
        """Each file must have one of its contents, and must keep that one from now on."""
        mount = self.mount()
        wrong = {}
        for name, contents in self.contents.items():
            if os.path.dirname(name) in directories:
                data = (mount / name).read_bytes()
                if data not in contents:
                    wrong[name] = f"{len(data)} bytes that match none of {list(map(len, contents))}"
                elif data != contents[-1]:
                    print(f"{name} was rolled back to {len(data)} bytes")
                contents[:] = [data]
        assert not wrong, wrong
        mount.unmount()

    def check_power_loss(self) -> None:
        self.write_files("last")
        self.append("read/old-unsynced-log")
        self.lose_power()
        self.start_bricks()
        assert self.unverified() == self.running
        self.check(*DIRECTORIES)

    def check_heal(self) -> None:
        """Replaces a dead disk, and compares all fragments after the heal."""
        volume = self.volume
        volume.set("cluster.disperse-self-heal-daemon", "enable")
        if len(self.running) < len(volume.bricks):
            dead = volume.brick_name(-1)
            volume.bricks[-1] = self.node.sandbox.new_store() / "brick"
            self.node.gluster("volume", "replace-brick", volume.name, dead, volume.brick_name(-1), "commit", "force")
            self.running.append(len(self.running))
        volume.wait_until_healed(timeout_s=120)
        assert not self.unverified()
        self.check(*DIRECTORIES)
        mount = self.mount()
        fragments.assert_right(mount.path, volume.bricks, self.redundancy)
        mount.unmount()


def a_clean_stop(rack: Rack) -> None:
    rack.stop_bricks(signal.SIGTERM)
    for disk in rack.volume.disks:
        disk.unmount()
    rack.require_latest("recent")


def killed_bricks(rack: Rack) -> None:
    rack.stop_bricks(signal.SIGKILL)
    rack.require_latest("recent")


def a_power_loss(rack: Rack) -> None:
    rack.lose_power()


def a_power_loss_of_one_brick(rack: Rack) -> None:
    rack.write_back_last_pages(0)
    rack.volume.lose_power(0)
    rack.start_bricks()
    assert rack.unverified() == [0]
    a_clean_stop(rack)


def lose_power_and_a_disk(rack: Rack) -> None:
    """The other bricks stay unverified, and receive more files."""
    rack.lose_power()
    rack.running.pop()
    rack.start_bricks()
    rack.write_checkpointed_files("degraded")
    assert rack.unverified() == rack.running


def a_power_loss_with_a_dead_disk(rack: Rack) -> None:
    lose_power_and_a_disk(rack)
    rack.stop_bricks(signal.SIGTERM)


def two_power_losses_with_a_dead_disk(rack: Rack) -> None:
    """The marks of the later files have the token of the first loss, which must not vouch for them."""
    rack.lose_power()
    rack.running.pop()
    rack.start_bricks()
    rack.write_files("degraded")
    rack.lose_power()


def add_upgrade_test(event: Callable[[Rack], None], form: str, file_system: str) -> None:
    @timeout(300)
    def test(box: Sandbox) -> None:
        release = previous_release()
        rack = Rack(box, form, file_system, release, release)
        rack.write_checkpointed_files("old")
        rack.write_files("recent")
        event(rack)
        rack.install(box.ours)
        rack.check("read")
        rack.check_power_loss()
        rack.check_heal()

    test.__name__ = f"test_upgrade_after_{event.__name__}_{form}_{file_system}"
    globals()[test.__name__] = test


add_upgrade_test(a_clean_stop, "disperse", "xfs")
add_upgrade_test(killed_bricks, "disperse", "xfs")
add_upgrade_test(a_power_loss, "disperse", "xfs")
add_upgrade_test(a_power_loss, "disperse", "btrfs")
add_upgrade_test(a_power_loss_of_one_brick, "disperse", "ext4")
add_upgrade_test(a_power_loss_with_a_dead_disk, "disperse", "xfs")
add_upgrade_test(a_power_loss_with_a_dead_disk, "disperse6", "ext4")
add_upgrade_test(two_power_losses_with_a_dead_disk, "disperse", "xfs")


def check_mixed_releases(box: Sandbox, servers: Product, client: Product) -> None:
    """One brick loses power, and later all do."""
    rack = Rack(box, "disperse", "xfs", servers, client)
    rack.write_files("recent")
    a_power_loss_of_one_brick(rack)
    rack.start_bricks()
    rack.check(*DIRECTORIES)
    rack.check_heal()
    rack.volume.set("cluster.disperse-self-heal-daemon", "disable")
    rack.write_checkpointed_files("old")
    rack.check_power_loss()
    rack.check_heal()


@timeout(300)
def test_a_previous_client_on_current_bricks(box: Sandbox) -> None:
    check_mixed_releases(box, box.ours, previous_release())


@timeout(300)
def test_a_current_client_on_previous_bricks(box: Sandbox) -> None:
    check_mixed_releases(box, previous_release(), box.ours)


@timeout(300)
def test_a_previous_client_keeps_the_files_between_two_power_losses_of_current_bricks(box: Sandbox) -> None:
    rack = Rack(box, "disperse6", "xfs", box.ours, previous_release())
    rack.write_checkpointed_files("old")
    rack.write_files("recent")
    lose_power_and_a_disk(rack)
    rack.check("read")
    rack.check_power_loss()
    rack.check_heal()


def check_downgrade(box: Sandbox, heals_first: bool) -> None:
    """The second node is never upgraded, so the first one may go back."""
    rack = Rack(box, "disperse", "xfs", previous_release(), previous_release())
    probe(rack.node, box.node(previous_release()))
    rack.stop_bricks(signal.SIGTERM)
    rack.install(box.ours)
    rack.write_files("recent")
    rack.lose_power()
    rack.start_bricks()
    assert rack.unverified() == rack.running
    if heals_first:
        rack.check_heal()
    rack.stop_bricks(signal.SIGTERM)
    rack.install(previous_release())
    rack.check(*DIRECTORIES)
    rack.check_heal()


@timeout(300)
def test_bricks_go_back_to_the_previous_release_after_their_heal(box: Sandbox) -> None:
    check_downgrade(box, heals_first=True)


@timeout(300)
def test_bricks_go_back_to_the_previous_release_while_they_are_unverified(box: Sandbox) -> None:
    check_downgrade(box, heals_first=False)
